"""Splits the latency of database calls into server, network and client time, for all databases except TiKV.

Server time comes from the server's statistics, and network time from the number of round trips. Client delays are
estimated from the latency that these two leave unexplained.
"""

import math
from collections import defaultdict
from typing import TYPE_CHECKING

from ycsbpy.diagnosis.client_waits import add_client_side_delays, with_latency_components
from ycsbpy.diagnosis.common_findings import SLOW_ROUND_TRIP_NS
from ycsbpy.measure.call_counts import BEGINNINGS
from ycsbpy.measure.waits import WAIT_CATEGORY_BY_ACTIVITY
from ycsbpy.runner.contention import conflict_fraction

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.diagnosis.call_profiles import StatementProfile
    from ycsbpy.diagnosis.server_metrics import ServerMetrics
    from ycsbpy.measure.diagnosis import Breakdown
    from ycsbpy.measure.summary import Summary


def compute_server_latency_breakdowns(server: ServerMetrics) -> tuple[Breakdown, ...]:
    """Return a latency breakdown for each operation type, with the time in database calls split into server, network
    and client time."""
    times_work = any(name.startswith(("running_s", "command_s")) for name in server.counters.growth)
    has_samples = server.sampled_waits.samples and not server.counters.is_tidb  # TiDB's samples show only locks
    unexplained_part = "unexplained" if has_samples or times_work else "server"
    return add_client_side_delays(
        [_break_down_call_latency(each, server, unexplained_part) for each in server.phase_metrics.latency_breakdowns],
        server.phase_metrics.summary,
        unexplained_part,
    )


def _break_down_call_latency(breakdown: Breakdown, server: ServerMetrics, unexplained_part: str) -> Breakdown:
    calls = [call for call in server.phase_metrics.statement_profiles if call.operation == breakdown.operation]
    parts: defaultdict[str, float] = defaultdict(float)
    for call in calls:
        for activity, ns in server.execution_and_wait_times[call].items():
            parts[WAIT_CATEGORY_BY_ACTIVITY[activity]] += ns / breakdown.count
    server.refine_server_time(parts)
    left_ns = max(0.0, breakdown.of("rest") - sum(parts.values()))
    parts["network"] = min(left_ns, _estimate_round_trips(calls, server) * server.round_trip_ns)
    parts[unexplained_part] = left_ns - parts["network"]
    # An attempt that ended in a conflict counts entirely as conflict time.
    lost = conflict_fraction(server.phase_metrics.summary, breakdown.operation)
    lost_ns = lost * (breakdown.of("rest") - parts["lock_waits"])
    kept = {part: ns if part == "lock_waits" else ns * (1 - lost) for part, ns in parts.items()}
    return with_latency_components(breakdown, {**kept, "locks": breakdown.of("locks") + lost_ns, "rest": 0})


def count_round_trips(calls: Sequence[StatementProfile], summary: Summary) -> float:
    """Return the mean number of requests in the operation that makes these calls, or 0 if they were not counted.

    Only a scenario's run counts them. Its load merges the calls of a batch.
    """
    counts = summary.calls.get(calls[0].operation) if calls else None
    if not counts or summary.phase == "load":
        return 0.0
    if any(text.startswith(BEGINNINGS) for text in counts.statements):  # BEGIN and ROLLBACK are no calls of ``db``
        requests = sum(each.count for each in counts.statements.values())
    else:  # a pipeline is one call with several commands
        commits = sum(call.call_stats.count for call in calls if call.is_commit)
        requests = min(sum(call.call_stats.count for call in calls), counts.calls + commits)
    return requests / calls[0].parent_operation_count


def _estimate_round_trips(calls: Sequence[StatementProfile], server: ServerMetrics) -> float:
    """Estimate the number of sequential round trips per operation. Those of a batch do not grow with its size."""
    if not calls:
        return 0.0
    first = calls[0]
    min_trips = 1.0
    max_trips: float = server.counters.requests_per_record.get(first.operation.removeprefix("BATCH_"), 1)
    if counted := count_round_trips(calls, server.phase_metrics.summary):
        max_trips = counted
        # Calls at once.
        min_trips = min(
            max_trips,
            sum(call.time_in_statement_ns / call.mean_ns for call in calls if call.time_in_statement_ns)
            / first.parent_operation_count,
        )
    if server.round_trip_ns < SLOW_ROUND_TRIP_NS:
        return min_trips
    return max(min_trips, min(max_trips, math.floor(first.parent_operation_min_ns / server.round_trip_ns + 0.25)))
