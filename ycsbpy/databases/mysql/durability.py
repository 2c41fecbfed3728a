"""Determines how durable a write is when MySQL or MariaDB acknowledges it.

The server's settings alone can be misleading:

- The binary log may be enabled, but skip the write because of a filter that most users cannot see.
- Semi-synchronous replication may be enabled, but have fallen back to asynchronous after a timeout.

So these two features count only if the server's counters show that they were used during the phase.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.common.watcher import CounterConversionTable, format_settings_for_report
from ycsbpy.measure.server_info import DatabaseSetup

if TYPE_CHECKING:
    from collections.abc import Mapping

_FLUSH_LOG_VARIABLE, _REDO_LOG_VARIABLE = "innodb_flush_log_at_trx_commit", "Innodb_redo_log_enabled"
_REPLICA_COUNT_VARIABLES = {
    "master": "rpl_semi_sync_master_wait_for_slave_count",
    "source": "rpl_semi_sync_source_wait_for_replica_count",
}
"""The variable that holds the number of semi-synchronous replicas to wait for, in MySQL's old and new terminology."""
_ENGINES_WITHOUT_FSYNC = ("MEMORY", "MyISAM")
_SINGLE_NODE_STORAGE_ENGINES = (*_ENGINES_WITHOUT_FSYNC, "InnoDB", "Aria", "ROCKSDB")
"""The storage engines that store rows locally. Others, such as NDB and Spider, may store them on other servers."""
_CLOUD_VERSION_SUFFIXES = ("-google", "-azure")
"""The server version suffixes that identify Cloud SQL and Azure. Like RDS, these services may mirror the disk to
another zone, so the number of copies of a write is unknown."""

DURABILITY_COUNTERS: CounterConversionTable = {
    **dict.fromkeys(("Binlog_cache_use", "Binlog_stmt_cache_use", "Binlog_bytes_written"), ("binlog_use", 1)),
    **{f"Rpl_semi_sync_{role}_yes_tx": ("commits_with_replica", 1) for role in _REPLICA_COUNT_VARIABLES},
    **{f"Rpl_semi_sync_{role}_no_tx": ("commits_without_replica", 1) for role in _REPLICA_COUNT_VARIABLES},
}
STATUS_VARIABLES = (
    *DURABILITY_COUNTERS,
    _REDO_LOG_VARIABLE,
    "wsrep_cluster_size",
    *(f"Rpl_semi_sync_{role}_clients" for role in _REPLICA_COUNT_VARIABLES),
)
DURABILITY_VARIABLES = (
    *(_FLUSH_LOG_VARIABLE, "innodb_flush_method", "flush", "log_bin", "sql_log_bin", "sync_binlog"),
    *("group_replication_group_name", "aurora_version", "basedir", "version"),
    *_REPLICA_COUNT_VARIABLES.values(),
    *(f"rpl_semi_sync_{role}_enabled" for role in _REPLICA_COUNT_VARIABLES),
)


class _LogSyncPolicy(NamedTuple):
    """Whether a commit waits until a log (the redo log or the binary log) is synced to disk, and the server settings
    that decide this."""

    waits_for_sync: bool | None
    settings: Mapping[str, str]


class _ReplicationPolicy(NamedTuple):
    """How many servers have a write when it is acknowledged (0 if unknown), and the settings that decide this."""

    servers_acknowledging_write: int
    settings: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class DurabilitySettings:
    """The settings that determine the durability of acknowledged writes to one table.

    ``storage_engine`` is the table's storage engine, and ``system_variables`` are the benchmark's session variables.
    """

    storage_engine: str
    system_variables: Mapping[str, str]
    status_variables: Mapping[str, str]

    def configured_durability(self) -> DatabaseSetup:
        """Return what the server's settings promise for an acknowledged write: whether it is synced to disk, and how
        many servers have it."""
        if "aurora_version" in self.system_variables:  # it has its own storage
            return DatabaseSetup()
        engine, binlog, copies = self._engine_sync_policy(), self._binlog_sync_policy(), self._replication_policy()
        return DatabaseSetup(
            syncs=binlog.waits_for_sync or engine.waits_for_sync,
            copies=copies.servers_acknowledging_write,
            write_settings={**engine.settings, **binlog.settings, **copies.settings},
            only_leader_syncs=copies.servers_acknowledging_write > 1,
        )

    def drop_unconfirmed_guarantees(self, setup: DatabaseSetup, counter_deltas: Mapping[str, float]) -> DatabaseSetup:
        """Correct the configured durability (``setup``) with the server's counters. The binary log and semi-synchronous
        replication count only if the counters show that they were used.

        For example, semi-synchronous replication may be enabled although no commit of the phase waited for a replica.
        """
        if setup.syncs and not self._engine_sync_policy().waits_for_sync and not counter_deltas.get("binlog_use"):
            setup = replace(setup, syncs=None)
        role = self._semi_sync_role()
        if not role or self._is_replica_count_unknown():
            return setup
        with_replica, alone = counter_deltas.get("commits_with_replica"), counter_deltas.get("commits_without_replica")
        if setup.copies == 1:
            return replace(setup, copies=0) if with_replica else setup
        if not alone:
            return setup if with_replica else replace(setup, copies=0)
        settings = {**setup.write_settings, f"Rpl_semi_sync_{role}_no_tx": f"+{alone:.0f}"}
        return replace(setup, copies=0 if with_replica or not setup.copies else 1, write_settings=settings)

    def _engine_sync_policy(self) -> _LogSyncPolicy:
        if self.storage_engine != "InnoDB":
            never_waits = self.storage_engine in _ENGINES_WITHOUT_FSYNC and not self._is_on("flush")
            return _LogSyncPolicy(False if never_waits else None, {"ENGINE": self.storage_engine or "unknown"})
        if self.status_variables.get(_REDO_LOG_VARIABLE) == "OFF":
            return _LogSyncPolicy(waits_for_sync=False, settings={_REDO_LOG_VARIABLE: "OFF"})
        if self.system_variables.get("innodb_flush_method") == "nosync":
            return _LogSyncPolicy(waits_for_sync=False, settings={"innodb_flush_method": "nosync"})
        return _LogSyncPolicy(
            self.system_variables.get(_FLUSH_LOG_VARIABLE) in ("1", "3"),
            format_settings_for_report([_FLUSH_LOG_VARIABLE], self.system_variables),
        )

    def _binlog_sync_policy(self) -> _LogSyncPolicy:
        if not self._is_on("log_bin"):
            return _LogSyncPolicy(waits_for_sync=False, settings={})
        if not self._is_on("sql_log_bin"):
            return _LogSyncPolicy(waits_for_sync=False, settings={"sql_log_bin": "OFF"})
        return _LogSyncPolicy(
            self.system_variables.get("sync_binlog") == "1",
            format_settings_for_report(["sync_binlog"], self.system_variables),
        )

    def _replication_policy(self) -> _ReplicationPolicy:
        if self._is_replica_count_unknown():
            return _ReplicationPolicy(0, {})
        if not (role := self._semi_sync_role()):
            return _ReplicationPolicy(1, {})
        settings, clients = {f"rpl_semi_sync_{role}_enabled": "ON"}, f"Rpl_semi_sync_{role}_clients"
        if self.status_variables.get(clients) == "0":
            return _ReplicationPolicy(1, {**settings, clients: "0"})
        return _ReplicationPolicy(1 + int(self.system_variables.get(_REPLICA_COUNT_VARIABLES[role], 1)), settings)

    def _is_replica_count_unknown(self) -> bool:
        """Return whether the number of replicas is unknown, as with Galera, Group Replication or mirrored cloud
        disks."""
        is_galera = self.status_variables.get("wsrep_cluster_size", "0") != "0"
        is_group = bool(self.system_variables.get("group_replication_group_name"))
        is_rds = self.system_variables.get("basedir", "").startswith("/rdsdbbin/")
        may_mirror_disk = is_rds or any(
            word in self.system_variables.get("version", "") for word in _CLOUD_VERSION_SUFFIXES
        )
        return is_galera or is_group or may_mirror_disk or self.storage_engine not in _SINGLE_NODE_STORAGE_ENGINES

    def _semi_sync_role(self) -> str:
        """Return ``master`` or ``source``, as used in the server's variable names, if semi-synchronous replication is
        on; otherwise an empty string."""
        if not (self._is_on("log_bin") and self._is_on("sql_log_bin")):
            return ""
        return next((role for role in _REPLICA_COUNT_VARIABLES if self._is_on(f"rpl_semi_sync_{role}_enabled")), "")

    def _is_on(self, variable: str) -> bool:
        return self.system_variables.get(variable) == "ON"
