"""Defines the errors and warnings that explain why a run failed, or why its metrics may be misleading.

These messages appear at the top of a report and in its JSON fields ``problems`` and ``warnings``. The worst one
determines the exit code.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import StrEnum, auto
from typing import TYPE_CHECKING, Self

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.errors import (
    ClusterError,
    DataIntegrityError,
    Inconclusive,
    Interrupted,
    ObjectiveMissed,
    RunError,
    YcsbpyError,
)
from ycsbpy.measure.diagnosis import KEYS_EVICTED_RULE_ID, SERVER_RESTARTED_RULE_ID

if TYPE_CHECKING:
    from collections.abc import Iterable


class ProblemKind(StrEnum):
    """All kinds of problems and warnings. Code must branch on the kind, never on a title or a message.

    Each member is defined as (value, meaning) or (value, meaning, title). Reports store the value, so it must never
    change. The title defaults to the value, capitalised and with spaces. ``docgen/problems.py`` refers to members by
    their names in lower case.
    """

    heading: str
    """The title shown for problems of this kind."""
    meaning: str

    def __new__(cls, value: str, meaning: str, heading: str = "") -> Self:
        kind = str.__new__(cls, value)
        kind._value_, kind.meaning, kind.heading = value, meaning, heading or value.replace("_", " ").capitalize()
        return kind

    # found in the metrics of a phase
    WRONG_DATA = "wrong_data", "A record does not have the value that was written."
    INTERRUPTED = "interrupted", "The command received Ctrl-C or SIGTERM."
    GAVE_UP = "gave_up", "No operation succeeded for --give-up-after, or a load got only permanent errors."
    LOAD_INCOMPLETE = "load_incomplete", "The load ended before all its records or steps were written."
    RECORDS_NOT_FOUND = "records_not_found", "More operations found no record than allowmisses allows."
    NOTHING_FOUND = "nothing_found", "An operation of a scenario only reads, and never found anything."
    NOTHING_WRITTEN = "nothing_written", "A load has ended without errors, but none of its operations wrote a record."
    ROWS_NOT_FOUND = "rows_not_found", "A scenario has counted statements as missing rows."
    EMPTY_READS = "empty_reads", "A plugin or a binding of go-ycsb returned neither a record nor an error."
    OPERATIONS_FAILED = "operations_failed", "More operations failed than --allow-errors allows."
    OUTCOME_UNKNOWN = "outcome_unknown", "More writes got no response than --allow-errors allows."
    NO_ANSWERS = "no_answers", "For a second or more, operations waited and none got a response.", "No responses"
    TARGET_MISSED = "target_missed", "The run was slower than its target rate."
    LATE_RESPONSES = "late_responses", "The wait for a few last operations has lowered the throughput."
    OBJECTIVE_MISSED = "objective_missed", "The run missed an SLO, or has no data to evaluate it.", "SLO missed"
    SERVER_RESTARTED = "server_restarted", "The server's counters show a restart during the phase."
    KEYS_EVICTED = "keys_evicted", "The server's counters show that it evicted keys during the phase."
    # the course of a run
    INCOMPLETE = "incomplete", "The run was killed, and ycsbpy report has recovered a part of it."
    STOPPED = "stopped", "The run missed an SLO for the time of --slo-abort."
    BINDING_FAILED = "binding_failed", "A binding of go-ycsb has panicked, hung, or failed to close."
    COMMAND_FAILED = "command_failed", "A command of --during has failed."
    NOT_SETTLED = "not_settled", "The run ended before the commands of --during and their effects were over."
    NOT_AFFECTED = "not_affected", "A store that joined, left or failed served none of the run's requests."
    WRITE_CONFLICTS = "write_conflicts", "Transactions had conflicts, which are allowed when run as go-ycsb."
    EQUAL_VALUES = "equal_values", "Updates write unchanged values, and the database skips such writes."
    SLOWER_UPDATES = "slower_updates", "After a miss, updates in Redis first checked that their record exists."
    NOT_A_BENCHMARK = "not_a_benchmark", "The stores were embedded ones."
    TIME_LINE_INCOMPLETE = "time_line_incomplete", "A full temporary folder cut the time line short."
    WARNING = "warning", "A line without a title, mostly about a setting that may not be intended."
    # the client
    TOO_FEW_CLIENTS = "too_few_clients", "At their latency, the clients cannot reach the rate.", "Target out of reach"
    FEW_CLIENTS = "few_clients", "Operations do not always find a free client."
    DELAYED_BY_PYTHON = "delayed_by_python", "Operations waited for Python's thread.", "Delayed by Python"
    # connections to a server
    CONNECTIONS_LOST = "connections_lost", "Connections to a server broke or timed out."
    LOGINS_REJECTED = "logins_rejected", "A server turned new connections away, for example because it had too many."
    CONNECTIONS_RENEWED = "connections_renewed", "Clients reconnected after signs of a failover."
    SERVER_LEFT_OUT = "server_left_out", "One of several servers was unreachable; the others got its load."
    MEMBER_LEFT_OUT = "member_left_out", "A member of etcd was unreachable; the others got its load."
    STORE_UNREACHABLE = "store_unreachable", "A store of TiKV did not respond for a while."
    NOT_CANCELLED = "not_cancelled", "Requests that the client abandoned may still run in the server."
    SETTINGS_NOT_KEPT = "settings_not_kept", "A SET in before_run does not reach the clients' connections."
    STATEMENTS_NOT_KEPT = (
        "statements_not_kept",
        "A scenario has more statements than the prepared statement cache holds.",
        "Statement cache full",
    )
    # several load generators
    WORKER_LOST = "worker_lost", "A worker has ended without a complete result."
    SHARD_MISSING = "shard_missing", "A shard has measured nothing."
    STARTED_LATE = "started_late", "A load generator has missed the common start."
    ENDED_EARLY = "ended_early", "Some load generators were stopped before the others."
    NOT_TOGETHER = "not_together", "The load generators began more than a second apart."
    # the table
    NOT_LOADED = "not_loaded", "The table lacks the records that the run needs."
    LOAD_UNFINISHED = "load_unfinished", "The load of the table did not end."
    SCHEMA_CHANGED = "schema_changed", "The scenario's schema or after_load was edited after the load."
    LOAD_COMPLETE = "load_complete", "A resumed load had nothing left to write."
    LOAD_NOT_CHECKED = "load_not_checked", "Connections broke in a load, and its records are unchecked."
    OTHER_KEYS = "other_keys", "The table was loaded with keys that this run does not ask for."
    NO_DESCRIPTION = "no_description", "A cache or a logical replica has no manifest for the table.", "No manifest"
    NOTES_EVICTED = "notes_evicted", "A cache has evicted ycsbpy's metadata for the table.", "Metadata evicted"
    RECORDS_LOST = "records_lost", "Records that the database acknowledged to a load are gone."
    RECORDS_IN_DOUBT = "records_in_doubt", "It is not known which records earlier runs added or deleted."
    RECORDS_EXPIRE = "records_expire", "The records were loaded with a time to live, so reads may miss them."
    WRITES_LOST = "writes_lost", "The database has lost writes that it had acknowledged."
    SPLIT_BRAIN = "split_brain", "Two servers accept writes: new connections do not see what old ones write."
    WRITES_UNKNOWN = "writes_unknown", "The probes of --check-writes are unreadable, or may be missing by design."
    WRITES_NOT_CHECKED = "writes_not_checked", "A run saw signs of a restart or failover, without --check-writes."
    TABLE_LOST = "table_lost", "The table was dropped, replaced or lost during the command."
    TABLE_EMPTIED = "table_emptied", "The run went on deleting when no record was left."
    SHARED_TABLE = "shared_table", "Another run inserts into the table or deletes from it."
    CHECK_FAILED = "check_failed", "A scenario's check does not hold after the run."
    NOT_PROVEN = "not_proven", "A check after the run could not be made, or chaos failed one or injected no fault."
    # the safety of a cluster
    CHECK_OVERRIDDEN = "check_overridden", "A safety check failed, and the command ran with --force."
    DISK_ALMOST_FULL = "disk_almost_full", "The job was stopped before a store or etcd's quota was full."
    FILES_LEFT = "files_left", "An ingest has uploaded files in vain, and the stores may still have them."
    # replays
    TRACE_DAMAGED = "trace_damaged", "The trace has a line that cannot be read."
    TRACE_REPEATED = "trace_repeated", "The part of the trace that was read had too few operations."
    POPULAR_KEYS = "popular_keys", "Requests waited for earlier ones on the same key."
    # capacity searches
    THIS_CLIENT_IS_THE_LIMIT = "this_client_is_the_limit", "The client cannot generate a higher rate."
    NOT_HELD = "not_held", "The last target rate that was tested at length missed the SLOs."
    RARE_STALLS = "rare_stalls", "A few seconds with stalls decided the result."
    WIDE_INTERVAL = "wide_interval", "The search was too short to narrow the result down."
    # sweeps
    FAILED = "failed", "A run of the sweep could not be made, or nothing in it succeeded."
    UNFINISHED = "unfinished", "Some runs of the sweep have not been made yet."
    NOT_READABLE = "not_readable", "The report of a run of the sweep cannot be read."
    LIMITED_BY_THE_CLIENT = "limited_by_the_client", "The client was the bottleneck in some variants."
    BUSY_MACHINE = "busy_machine", "The machine of the client and the server had no idle CPU core."
    UNEQUAL_WRITES = "unequal_writes", "The servers' guarantees for writes differ, or may differ.", "Unequal durability"
    UNEQUAL_SERVERS = "unequal_servers", "The servers differ in settings that affect the results."
    UNEQUAL_RUNS = "unequal_runs", "The runs differ in something that the sweep did not vary."
    SKIPPED = "skipped", "A suite has left out a workload that a database cannot run."
    SAME_WORK = "same_work", "Variants differ only in a setting that has no effect."
    DIFFERENT_PATHS = "different_paths", "Some variants ran in the native engine, and others in Python."
    # reports and their comparison
    GOT_SLOWER = "got_slower", "A --fail-on regression is proven, or the run missed its target rate.", "Regression"
    NOT_COMPARED = "not_compared", "The new runs cannot be compared with the old ones, as after different work."
    INCONCLUSIVE = "inconclusive", "A --fail-on regression cannot be ruled out."
    BASELINE_KEPT = "baseline_kept", "The run did not pass, so it was saved beside its baseline, not over it."
    FILE_NOT_WRITTEN = "file_not_written", "An output file could not be written."
    OLD_REPORT = "old_report", "The report has schema 1, which lacks some metrics."
    NO_TIME_LINE = "no_time_line", "Reports of schema 1 were merged, so the result has no time line."


class ProblemCause(StrEnum):
    """The values of ``Problem.cause``, as stored in reports.

    ``SCRIPT_ERROR`` means that operations failed because of a bug in the user's scenario. ``OUTAGE`` marks a warning
    that the account of an outage also gives, so results do not show it again. The others are reasons why a run missed
    its target rate.
    """

    LOAD_GENERATOR = auto()
    NO_SERVER_RESPONSES = "no_answers"
    PYTHON_TOO_SLOW = "python"
    CLIENT_CPU = auto()
    SENT_LATE = auto()
    CONTENTION = auto()
    POPULAR_KEYS = auto()
    TOO_FEW_CLIENTS = "few_clients"
    CLUSTER = auto()
    UNKNOWN = auto()
    SCRIPT_ERROR = "mistake"
    OUTAGE = auto()


PROBLEM_KIND_BY_DIAGNOSIS = {
    SERVER_RESTARTED_RULE_ID: ProblemKind.SERVER_RESTARTED,
    KEYS_EVICTED_RULE_ID: ProblemKind.KEYS_EVICTED,
}
"""The warning to show when the diagnosis detects a server restart or evicted keys, by the detecting rule's name."""

BUSY_MACHINE_TITLE = ProblemKind.BUSY_MACHINE.heading
"""The title shown when the client and the servers share a machine that has no idle CPU core."""

_ERRORS_BY_SEVERITY = (DataIntegrityError, Interrupted, ClusterError, RunError, ObjectiveMissed, Inconclusive)
"""The errors that a run can end with, the worst first."""


@dataclass(frozen=True, slots=True)
class Problem:
    """An error or warning about a run, shown at the top of its result.

    - ``title``: a heading of two or three words.
    - ``text``: one line with the likely reason and what to do.
    - ``exit_code``: the exit code that the problem causes; 0 for a warning.
    - ``kind``: a stable identifier, such as ``target_missed``. By default, it is derived from the title.
    - ``cause``: the reason, for some kinds. Examples are ``few_clients`` for a missed target rate, ``mistake`` for
      failures caused by a bug in the scenario, and ``outage`` for a warning that one of the ``impacts`` explains.

    Programs should test ``kind``, because titles and texts can be reworded.
    """

    title: str
    text: str
    exit_code: int = 0
    kind: str = ""
    cause: str = ""
    _subject: str = field(default="", repr=False, compare=False)
    """The server, store or worker, if there can be one problem of this kind for each."""

    def __post_init__(self) -> None:
        for name in ("title", "text"):  # they can quote drivers, servers and files
            object.__setattr__(self, name, sanitize_for_output(getattr(self, name)))
        object.__setattr__(self, "kind", str(self.kind) or self.title.lower().replace(" ", "_"))
        object.__setattr__(self, "cause", str(self.cause))

    def __str__(self) -> str:
        return f"{self.title}: {self.text}"

    def error(self) -> YcsbpyError | None:
        """Return the problem as an exception; ``None`` for a warning."""
        if not self.exit_code:
            return None
        return next((kind for kind in _ERRORS_BY_SEVERITY if kind.exit_code == self.exit_code), RunError)(str(self))


def make_problem(
    kind: ProblemKind, text: str, exit_code: int = 0, *, cause: ProblemCause | None = None, subject: str = ""
) -> Problem:
    """Create a problem with the standard title for its kind."""
    return Problem(kind.heading, text, exit_code, kind, cause or "", subject)


def problem_group_key(problem: Problem) -> tuple[str, str, str]:
    """Return a key that is the same for the problems with which several load generators report one event."""
    return problem.kind, problem.cause, problem._subject  # noqa: SLF001  hidden from users


def quote_problem(problem: Problem, source: str, remark: str = "") -> Problem:
    """Return a problem of one load generator or report, for a result that merges several."""
    return replace(problem, text=f"{source}: {problem.text}{remark}")


def has_problem(problems: Iterable[Problem], kind: str) -> bool:
    """Whether one of the problems is of this kind."""
    return any(problem.kind == kind for problem in problems)


def worst_first(problems: Iterable[Problem]) -> tuple[Problem, ...]:
    """Remove duplicates, and sort by severity: warnings come last."""
    ranks = {kind.exit_code: rank for rank, kind in enumerate(_ERRORS_BY_SEVERITY)} | {0: len(_ERRORS_BY_SEVERITY)}
    failed = ranks[RunError.exit_code]
    return tuple(sorted(dict.fromkeys(problems), key=lambda problem: ranks.get(problem.exit_code, failed)))
