"""The errors that a load retries, by their names in ``Result.error``. All other errors are permanent."""

from ycsbpy.drivers.access import CONFLICT_ERRORS, AccessError
from ycsbpy.errors import ClusterError

NOT_IDEMPOTENT_ERROR_NAME, READ_MODIFY_WRITE_ERROR_NAME = "not_repeatable", "changes_what_it_read"
"""The error names for writes that are unsafe to repeat: a non-idempotent statement, and a read-modify-write of a key. A
resumed load rejects them, because the interrupted load may already have applied them."""
ALWAYS_RETRIED_ERRORS = CONFLICT_ERRORS | {
    "connection_lost", "timeout",
    # MySQL and TiDB
    "lock_deadlock", "lock_wait_timeout", "query_interrupted", "mysql_8002", "mysql_8005", "mysql_8022", "mysql_8028",
    "pd_timeout", "region_unavailable", "resolve_lock_timeout", "schema_changed", "schema_out_of_date", "tikv_busy",
    "tikv_timeout", "mysql_8027", "mysql_9002", "mysql_9003", "mysql_9004", "mysql_9005",
    "mysql_3101", "mysql_8252", "mysql_9008", "mysql_9010", "mysql_9011", "checkread", "table_def_changed",
    "need_reprepare",
    # PostgreSQL
    "deadlock_detected", "lock_not_available", "serialization", "statement_completion_unknown",
    # Redis and etcd
    "busy", "loading", "tryagain", "too_many_requests",
    # MongoDB
    "ingress_request_rate_limit_exceeded", "lock_timeout", "read_concern_majority_not_available_yet",
    # SQLite
    "sqlite_locked_sharedcache",
    # TiKV, whose drivers have retried most of these until the operation's timeout
    "commit_ts_expired", "deadline_exceeded", "epoch_not_match", "key_not_in_region", "locked",
    "max_timestamp_not_synced", "not_leader", "proposal_dropped", "proposal_in_merging_mode", "region_not_found",
    "region_not_initialized", "request_discarded", "server_is_busy", "stale_command", "undetermined_result",
}  # fmt: skip
"""The errors that a load always retries, such as timeouts and deadlocks.

Other transient errors can also mean a wrong address or setting. A load retries those only after a successful operation
has shown that the setup works.
"""

READ_ONLY_ERRORS = frozenset({
    "mysql_1792", "mysql_1836", "option_prevents_statement",  # MySQL
    "read_only_sqltransaction",  # PostgreSQL
    "readonly",  # Redis
    "not_writable_primary",  # MongoDB
})  # fmt: skip
"""The errors of a server that accepts no writes. They are transient if the same address has accepted a write before."""

TRANSIENT_ERRORS = ALWAYS_RETRIED_ERRORS | READ_ONLY_ERRORS | {
    "no_connection", "not_sent", "unavailable",
    # MySQL: a Galera node that is not ready, and a statement timeout. TiDB reports many TiKV errors as unknown_error.
    "unknown_com_error", "mysql_1969", "unknown_error",
    "mysql_9001",  # ProxySQL has no server
    "mysql_3100",  # a member of Group Replication is leaving or joining its group
    "mysql_8249", "mysql_8251",  # TiDB cannot get a resource group from PD
    # PostgreSQL
    "query_canceled",
    # Redis
    "clusterdown", "masterdown", "noreplicas",
    # MongoDB
    "exceeded_time_limit", "failed_to_satisfy_read_preference", "host_unreachable", "interrupted_at_shutdown",
    "interrupted_due_to_repl_state_change", "network_timeout", "not_primary_no_secondary_ok",
    "not_primary_or_secondary", "primary_stepped_down", "shutdown_in_progress",
    "socket_exception", "write_concern_failed", "write_concern_timeout", "host_not_found", "stale_config",
    "network_interface_exceeded_time_limit",
    # TiKV
    "call_failed", "grpc_cancelled", "grpc_unknown", "is_witness", "mismatch_peer_id", "no_leader", "no_region",
    "no_timestamp", "pd_error", "pd_unreachable", "recovery_in_progress", "region_error", "store_not_match",
    "store_silent", "store_unreachable", "txn_aborted", "read_index_not_ready",
}  # fmt: skip
"""The errors that indicate a temporary failure, and that a load therefore retries.

Before the load's first successful operation, only ``ALWAYS_RETRIED_ERRORS`` are retried. At that point, an error such
as "read only" suggests a wrong address or setting rather than an outage.
"""


class DatabaseCallError(ClusterError):
    """A call outside the measurement has failed, such as a write of metadata. ``error_name`` is as in ``Result.error``,
    or empty if the database has not named the error."""

    def __init__(self, text: str, error_name: str = "") -> None:
        super().__init__(text)
        self.error_name = error_name


def database_error_name(error: BaseException | None) -> str:
    """Return the name of the database error that has caused an exception, or an empty string if it is unknown."""
    while error is not None:
        if isinstance(error, DatabaseCallError):
            return error.error_name
        if isinstance(error, AccessError):
            return error.result.error
        error = error.__cause__
    return ""
