"""Finds the clusters of a sweep once, and keeps an embedded one running for all its runs."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.jobs.connection import driver_of
from ycsbpy.jobs.existing_table import is_empty
from ycsbpy.jobs.find_cluster import cluster_for
from ycsbpy.jobs.guard import Guard

if TYPE_CHECKING:
    from collections.abc import Sequence
    from contextlib import AsyncExitStack

    from ycsbpy.config import Config
    from ycsbpy.experiment.plan import Case
    from ycsbpy.jobs.find_cluster import Cluster
    from ycsbpy.jobs.job import Say

__all__ = ["Clusters"]


class Clusters:
    """Embedded clusters stop when ``stack`` closes. Raw and transactional variants each get their own."""

    def __init__(self, stack: AsyncExitStack, say: Say) -> None:
        self._stack, self._say = stack, say
        self._found: dict[tuple[object, ...], Cluster] = {}

    async def check(self, cases: Sequence[Case], *, may_be_down: bool) -> None:
        """Raise ``UsageError`` if a variant would harm its cluster, and ``ClusterError`` if no cluster answers."""
        places, errors = {_place(case): case for case in cases}, []
        kinds: dict[str, str] = {}
        for place, case in places.items():
            tikv = driver_of(case.job)[1]
            try:
                cluster = await self._stack.enter_async_context(cluster_for(case.config, tikv, self._say))
                if tikv is None and case.has_tables:  # only to see whether the server answers
                    await asyncio.to_thread(is_empty, case.database, case.config)
            except ClusterError as error:
                if tikv is not None and not case.config.items("tikv.pd"):
                    raise
                errors.append(error)
                continue
            self._found[place] = cluster
            if (tikv := cluster.tikv) is None:
                continue
            guard = Guard(cluster, lambda _: None)  # each run warns
            guard.check_writes()
            await guard.check_raw_keys(case.config.text("table"))
            identity = cluster.facts.get("cluster_id", cluster.facts["pd"])
            if kinds.setdefault(identity, tikv.type) != tikv.type and tikv.apiversion != "V2" and not guard.is_own():
                guard.refuse("raw and transactional variants harm each other's data", "use two clusters, or API V2")
        if len(errors) == len(places) and not may_be_down:
            raise errors[0]
        for reason in errors:
            self._say(f"warning: {reason}")

    def config(self, case: Case) -> Config:
        """The configuration of a variant, with the address of its cluster."""
        cluster = self._found.get(_place(case))
        if cluster is None or cluster.tikv is None:
            return case.config
        return case.config.with_value("tikv.pd", cluster.facts["pd"], "the sweep")

    def ends_with_sweep(self, case: Case) -> bool:
        """Whether the cluster of a variant was started for this sweep."""
        return _place(case) in self._found and self._found[_place(case)].fresh


def _place(case: Case) -> tuple[object, ...]:
    return (*case.server, *map(case.config.value, ("tikv.pd", "tikv.type", "tikv.apiversion", "tikv.cf")))
