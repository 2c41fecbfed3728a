"""Finds the TiKV cluster that a command should use, or starts an embedded one."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.drivers.database_names import describe_other_address
from ycsbpy.errors import NoClusterError, NotSupportedError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.config import Config
    from ycsbpy.config.settings import TikvSettings
    from ycsbpy.jobs.job import Notify


@dataclass(slots=True)
class Cluster:
    """The TiKV cluster that a job uses, with its connection settings. A cluster that was newly started for the job has
    no records yet."""

    discovery_details: dict[str, str]
    config: Config
    tikv_settings: TikvSettings
    is_newly_started: bool = False

    @property
    def is_tikv_emulator(self) -> bool:
        """Whether the cluster is ycsbpy's small TiKV emulator for learning and tests, rather than real TiKV. The
        emulator is recognised by PD's version string."""
        return self.is_newly_started or "+ycsbpy" in self.discovery_details.get("version", "")


@asynccontextmanager
async def find_or_start_cluster(
    config: Config, tikv: TikvSettings, notify: Notify, *, may_start: bool = True, is_judged: bool = False
) -> AsyncIterator[Cluster]:
    """Find the cluster that the user names or that runs on this machine, or start one for the job.

    No cluster is started if its results could pass for those of the database that the user meant.
    """
    from ycsbpy.databases.tikv.playground.locate import ClusterSource, find_tikv_cluster

    located = await find_tikv_cluster(tikv.pd, tls=tikv.tls_files)
    info = {"kind": located.kind.value, "why": located.selection_reason, "pd": ",".join(located.endpoints)}
    info |= {name: str(fact) for name, fact in located.details_for_report.items()}
    if located.kind is not ClusterSource.EMBEDDED:
        if located.kind is not ClusterSource.USER_SPECIFIED:
            # One file may serve several databases, and a link always names its database.
            if not config.is_through_link and (mistake := describe_other_address(config.unknown_options)):
                raise NoClusterError(f"no --pd given; {mistake}")
            notify(located.selection_reason)
        config = config.with_value("tikv.pd", ",".join(located.endpoints), located.kind.value)
        yield Cluster(info, config, replace(tikv, pd=located.endpoints))
        return
    if mistake := describe_other_address(config.unknown):
        raise NoClusterError(f"{located.selection_reason}; {mistake}")
    if config.is_through_link or is_judged:
        needer = "an SLO or a gate" if is_judged else "a script of go-ycsb or YCSB"
        raise NoClusterError(
            f"{located.selection_reason}, and {needer} gets no temporary cluster; name yours with --pd HOST:PORT, "
            "or start one: ycsbpy playground -d"
        )
    if not may_start:
        advice = "name yours with --pd HOST:PORT, or start one that keeps its records: ycsbpy playground -d"
        raise NoClusterError(f"{located.selection_reason}; {advice}")
    if tikv.apiversion == "V2":
        reason = "the embedded cluster has no keyspaces; set -p tikv.pd= to a cluster with API V2"
        raise NotSupportedError(f"tikv.apiversion=V2: {located.selection_reason}, and {reason}")
    from ycsbpy.minicluster import MiniCluster

    async with MiniCluster() as cluster:
        await asyncio.to_thread(cluster.wait_replicated)
        notify(f"{located.selection_reason}: started {cluster.describe()} (not a benchmark)")
        config = config.with_value("tikv.pd", ",".join(cluster.endpoints), located.kind.value)
        info |= {"pd": ",".join(cluster.endpoints), "stores": str(len(cluster.stores)), "note": "not a benchmark"}
        yield Cluster(info, config, replace(tikv, pd=tuple(cluster.endpoints)), is_newly_started=True)
