"""Reports etcd members that were unreachable during all or part of a phase."""

from typing import TYPE_CHECKING

from ycsbpy.databases.common.watcher import ServerStatsMonitor
from ycsbpy.databases.etcd.counters import read_etcd_stats
from ycsbpy.measure.facts import with_observed
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.proto.etcdpb_pb2 import MemberListRequest

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.etcd.members import MemberConnections
    from ycsbpy.measure.summary import Summary


class MemberWatcher(ServerStatsMonitor):
    """Reads etcd's metrics during a benchmark phase. Warns about unreachable members, because the other members then
    received their load."""

    def __init__(self, members: MemberConnections, send: Callable[[object], Awaitable[object]]) -> None:
        super().__init__(lambda: read_etcd_stats(members.connectors, send), lambda: send(MemberListRequest()))
        self._members = members

    async def read_baseline_stats(self, *, reads: bool) -> None:
        for member in self._members.connected_members():
            member.connect_error = ""
        await super().read_baseline_stats(reads=reads)

    async def add_stats_to_summary(self, summary: Summary) -> Summary:
        members = self._members.connectors
        reasons = [member.connect_error for member in members if member.connect_error]
        summary = await super().add_stats_to_summary(summary)
        if not reasons or len(members) == 1:
            return summary
        text = f"{len(reasons)} of {len(members)} in etcd.endpoints got no calls for some or all of the time: "
        problem = make_problem(ProblemKind.MEMBER_LEFT_OUT, text + "; ".join(reasons))
        return with_observed(summary, problem)
