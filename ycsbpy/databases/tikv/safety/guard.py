"""Safety checks that reject work which would harm a TiKV cluster or its other users (``docs/reference/safety.md``)."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.client.keyspace import TIDB_RESERVED_TABLES, KeyCodec
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.storage_api import probe_whether_ttl_disabled
from ycsbpy.databases.tikv.driver import TikvDriver
from ycsbpy.databases.tikv.playground.benchmark_feed import find_playground_by_pd
from ycsbpy.databases.tikv.python_driver import new_calls
from ycsbpy.databases.tikv.safety.txn_detection import detect_txn_data
from ycsbpy.drivers.force import is_forced, refuse_unless_forced
from ycsbpy.errors import ClusterError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.databases.tikv.find_cluster import Cluster
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.measure.problems import Problem

_CLUSTER_SAFETY_CHECK_TIMEOUT_S, _ADVISORY_CHECK_TIMEOUT_S = 10.0, 1.0
"""The timeouts for querying the cluster during a safety check.

A check that can reject the job waits 10 s, which ``tikv.timeout`` can extend. A check that can only warn gives up after
1 s.
"""
_WAITING_MESSAGE_DELAY_S = 3.0


@dataclass(frozen=True, slots=True)
class ClusterSafetyChecker:
    """Checks that a job will not harm a TiKV cluster or its existing data.

    A failed check raises ``UsageError``. If the check is overridden, for example by ``--force``, it calls
    ``warning_callback`` instead.
    """

    cluster: Cluster
    warning_callback: Callable[[Problem], None]
    driver: DriverBase | None = None
    """An open driver, whose connection to PD the checks can share."""
    notify: Callable[[str], None] = field(default=lambda _: None)

    def new_pd_lookup_client(self) -> PdDirectory:
        """Create a client that looks up the cluster's Regions and stores in PD. The caller must close it."""
        if isinstance(self.driver, TikvDriver) and self.driver.settings == self.cluster.tikv_settings:
            return self.driver.directory()
        return PdDirectory(self.cluster.tikv_settings)

    @property
    def has_force_flag(self) -> bool:
        return is_forced(self.cluster.config)

    def reject_unless_forced(
        self, danger: str, advice: str, kind: type[UsageError | ClusterError] = UsageError
    ) -> None:
        """Raise an error for a failed check, or only warn if the user gave ``--force``."""
        self.warning_callback(refuse_unless_forced(self.cluster.config, danger, advice, kind))

    def reject_damaging_writes(self, table: str = "") -> None:
        """Reject writes that would damage the cluster, unless the user gave ``--force``:

        - Writes to the key range in which TiDB keeps its schema.
        - Raw writes to a transactional column family. TiKV's resolved-ts worker mistakes them for transaction data, and
          panics.
        """
        tikv = self.cluster.tikv_settings
        if (name := table.partition(":")[0]) in TIDB_RESERVED_TABLES:
            self.reject_unless_forced(
                f'TiDB keeps its schema in the keys that begin with "{name}:"', "choose another table"
            )
        if tikv.cf != "default" and not self.cluster.is_newly_started:
            danger = f"tikv.cf={tikv.cf}: raw writes to this column family crash TiKV's stores"
            self.reject_unless_forced(danger, "write tikv.cf=default")

    async def check_raw_access_is_safe(self, table: str, *, splits: bool = False) -> None:
        """Reject use of the raw API on a cluster that has transactional data.

        With API V1, both kinds of data share Regions, and TiKV may split a large or hot Region at a raw key.
        Transactional clients cannot decode such a Region boundary, so they lose access to the Region.
        """
        tikv = self.cluster.tikv_settings
        if tikv.type == "txn" or tikv.apiversion == "V2" or self.cluster.is_newly_started:
            return
        # For elections.
        seconds = (
            _ADVISORY_CHECK_TIMEOUT_S
            if self.has_force_flag
            else max(_CLUSTER_SAFETY_CHECK_TIMEOUT_S, tikv.timeout_seconds)
        )
        # The embedded stores of release 0.1 raised the safe point without any transaction, and playgrounds keep it.
        trusts_safe_point = not (self.cluster.is_tikv_emulator and self._is_playground())
        near = f"{table}:".encode(errors="replace")
        waiting = f"waiting up to {seconds:g} s for Regions that may have transactional data …"
        timer = asyncio.get_running_loop().call_later(_WAITING_MESSAGE_DELAY_S, self.notify, waiting)
        try:
            signs = await detect_txn_data(
                tikv, near, seconds, check_gc_safe_point=trusts_safe_point, directory=self.new_pd_lookup_client()
            )
        finally:
            timer.cancel()
        if signs.description:
            cause = "splitting it at raw keys makes" if splits else "raw calls can make"
            danger = f"this cluster has transactional data ({signs.description}), and {cause} them unreadable"
            self.reject_unless_forced(danger, "write -p tikv.type=txn, or use a cluster with API V2")
        elif signs.inconclusive_reason:
            danger = (
                "cannot tell whether this cluster has transactional data, "
                f"which raw calls harm: {signs.inconclusive_reason}"
            )
            self.reject_unless_forced(danger, "try again when it is healthy", ClusterError)

    async def check_ttl_supported(self, table: str, *, by_workload: bool) -> None:
        """Raise ``UsageError`` if ``tikv.ttl`` or the workload sets a TTL, but the cluster does not support TTLs."""
        tikv = self.cluster.tikv_settings
        if tikv.type == "txn" or tikv.apiversion == "V2" or not (tikv.ttl or by_workload):
            return
        calls = new_calls(tikv, KeyCodec(), directory=self.new_pd_lookup_client())
        try:
            if await probe_whether_ttl_disabled(
                calls, f"{table}:".encode(errors="replace"), _CLUSTER_SAFETY_CHECK_TIMEOUT_S
            ):
                writer = "this workload writes" if by_workload else f"tikv.ttl={tikv.ttl} writes"
                raise UsageError(
                    f"{writer} with a time to live, which this cluster does not have; it needs a new cluster with "
                    "storage.enable-ttl = true, or with API V2"
                )
        finally:
            await calls.close()

    def _is_playground(self) -> bool:
        pd = self.cluster.tikv_settings.pd
        return all(find_playground_by_pd([address, address.replace("localhost:", "127.0.0.1:")]) for address in pd)
