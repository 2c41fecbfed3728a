"""Finds out when MySQL and MariaDB acknowledge a write to one table in our session.

The settings of the binary log and of semi-synchronous replication do not show whether they apply to a write. Filters
are hidden from most users, and a source that has waited too long goes on alone. So the counters of the phase must
confirm these settings.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.common.watcher import Table, chosen
from ycsbpy.measure.server_facts import Setup

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["COUNTERS", "STATUS", "VARIABLES", "Writes"]

_FLUSH, _REDO_LOG = "innodb_flush_log_at_trx_commit", "Innodb_redo_log_enabled"
_REPLICAS_TO_WAIT_FOR = {
    "master": "rpl_semi_sync_master_wait_for_slave_count",
    "source": "rpl_semi_sync_source_wait_for_replica_count",
}
"""The name of this variable, for the old and the new word for a source."""
_NEVER_SYNCED = ("MEMORY", "MyISAM")
_ON_THIS_SERVER = (*_NEVER_SYNCED, "InnoDB", "Aria", "ROCKSDB")
"""Other engines, such as NDB and Spider, may keep their rows on other servers."""
_CLOUD_VERSIONS = ("-google", "-azure")
"""Like RDS, Cloud SQL and Azure can mirror the disk into another zone."""

COUNTERS: Table = {
    **dict.fromkeys(("Binlog_cache_use", "Binlog_stmt_cache_use", "Binlog_bytes_written"), ("binlog_use", 1)),
    **{f"Rpl_semi_sync_{role}_yes_tx": ("commits_with_replica", 1) for role in _REPLICAS_TO_WAIT_FOR},
    **{f"Rpl_semi_sync_{role}_no_tx": ("commits_without_replica", 1) for role in _REPLICAS_TO_WAIT_FOR},
}
STATUS = (
    *COUNTERS,
    _REDO_LOG,
    "wsrep_cluster_size",
    *(f"Rpl_semi_sync_{role}_clients" for role in _REPLICAS_TO_WAIT_FOR),
)
VARIABLES = (
    *(_FLUSH, "innodb_flush_method", "flush", "log_bin", "sql_log_bin", "sync_binlog"),
    *("group_replication_group_name", "aurora_version", "basedir", "version"),
    *_REPLICAS_TO_WAIT_FOR.values(),
    *(f"rpl_semi_sync_{role}_enabled" for role in _REPLICAS_TO_WAIT_FOR),
)


class _Syncs(NamedTuple):
    """Whether a write waits for a sync of one log, and the settings that decide this."""

    waits: bool | None
    settings: Mapping[str, str]


class _Copies(NamedTuple):
    """How many servers have a write when it is acknowledged (0 if unknown), and the settings that decide this."""

    servers: int
    settings: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Writes:
    """The settings that decide when a write to one table is acknowledged.

    ``engine`` is that of the table, and ``variables`` are those of our session."""

    engine: str
    variables: Mapping[str, str]
    status: Mapping[str, str]

    def setup(self) -> Setup:
        """What the settings promise."""
        if "aurora_version" in self.variables:  # it has its own storage
            return Setup()
        engine, binlog, copies = self._engine_syncs(), self._binlog_syncs(), self._copies()
        return Setup(
            syncs=binlog.waits or engine.waits,
            copies=copies.servers,
            write_settings={**engine.settings, **binlog.settings, **copies.settings},
            only_leader_syncs=copies.servers > 1,
        )

    def confirm(self, setup: Setup, growth: Mapping[str, float]) -> Setup:
        """Take back those promises that the growth of the ``COUNTERS`` does not bear out."""
        if setup.syncs and not self._engine_syncs().waits and not growth.get("binlog_use"):
            setup = replace(setup, syncs=None)
        role = self._semi_sync_role()
        if not role or self._may_have_other_copies():
            return setup
        with_replica, alone = growth.get("commits_with_replica"), growth.get("commits_without_replica")
        if setup.copies == 1:
            return replace(setup, copies=0) if with_replica else setup
        if not alone:
            return setup if with_replica else replace(setup, copies=0)
        settings = {**setup.write_settings, f"Rpl_semi_sync_{role}_no_tx": f"+{alone:.0f}"}
        return replace(setup, copies=0 if with_replica or not setup.copies else 1, write_settings=settings)

    def _engine_syncs(self) -> _Syncs:
        if self.engine != "InnoDB":
            never_waits = self.engine in _NEVER_SYNCED and not self._is_on("flush")
            return _Syncs(False if never_waits else None, {"ENGINE": self.engine or "unknown"})
        if self.status.get(_REDO_LOG) == "OFF":
            return _Syncs(waits=False, settings={_REDO_LOG: "OFF"})
        if self.variables.get("innodb_flush_method") == "nosync":
            return _Syncs(waits=False, settings={"innodb_flush_method": "nosync"})
        return _Syncs(self.variables.get(_FLUSH) in ("1", "3"), chosen([_FLUSH], self.variables))

    def _binlog_syncs(self) -> _Syncs:
        if not self._is_on("log_bin"):
            return _Syncs(waits=False, settings={})
        if not self._is_on("sql_log_bin"):
            return _Syncs(waits=False, settings={"sql_log_bin": "OFF"})
        return _Syncs(self.variables.get("sync_binlog") == "1", chosen(["sync_binlog"], self.variables))

    def _copies(self) -> _Copies:
        if self._may_have_other_copies():
            return _Copies(0, {})
        if not (role := self._semi_sync_role()):
            return _Copies(1, {})
        settings, clients = {f"rpl_semi_sync_{role}_enabled": "ON"}, f"Rpl_semi_sync_{role}_clients"
        if self.status.get(clients) == "0":
            return _Copies(1, {**settings, clients: "0"})
        return _Copies(1 + int(self.variables.get(_REPLICAS_TO_WAIT_FOR[role], 1)), settings)

    def _may_have_other_copies(self) -> bool:
        """Whether a write may reach other servers in a way that is not counted here."""
        is_galera = self.status.get("wsrep_cluster_size", "0") != "0"
        is_group = bool(self.variables.get("group_replication_group_name"))
        is_rds = self.variables.get("basedir", "").startswith("/rdsdbbin/")
        may_mirror_disk = is_rds or any(word in self.variables.get("version", "") for word in _CLOUD_VERSIONS)
        return is_galera or is_group or may_mirror_disk or self.engine not in _ON_THIS_SERVER

    def _semi_sync_role(self) -> str:
        """The server's word for a source, if our writes are meant to wait for a replica; otherwise empty."""
        if not (self._is_on("log_bin") and self._is_on("sql_log_bin")):
            return ""
        return next((role for role in _REPLICAS_TO_WAIT_FOR if self._is_on(f"rpl_semi_sync_{role}_enabled")), "")

    def _is_on(self, variable: str) -> bool:
        return self.variables.get(variable) == "ON"
