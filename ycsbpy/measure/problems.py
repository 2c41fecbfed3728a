"""Defines the errors and warnings that explain why a run failed, or why its metrics may be misleading.

These messages appear at the top of a report and in its JSON fields ``problems`` and ``warnings``. The worst one
determines the exit code.
"""

from dataclasses import dataclass, field, replace
from enum import StrEnum, auto
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.errors import (
    ClusterError,
    DataIntegrityError,
    Inconclusive,
    Interrupted,
    ObjectiveMissed,
    RunError,
    UsageError,
    YcsbpyError,
)
from ycsbpy.measure.diagnosis import KEYS_EVICTED_RULE_ID, SERVER_RESTARTED_RULE_ID

if TYPE_CHECKING:
    from collections.abc import Iterable


class _Kind(NamedTuple):
    """The declaration of a ``ProblemKind``, from which its row in the manual is generated too."""

    value: str
    """Reports store it, so it must never change."""
    error: type[YcsbpyError] | None = None
    """The error whose exit code such a problem causes; ``None`` for a warning."""
    title: str = ""
    """By default the value, capitalised and with spaces."""
    link: str = ""
    """Where the manual explains it, relative to ``docs/reference/``."""
    exit_codes: str = ""
    """The manual's words for the exit code, if it depends on the case."""


class ProblemKind(StrEnum):
    """All kinds of problems and warnings. Code must branch on the kind, never on a title or a message.

    The manual shows the docstring of each member as its meaning.
    """

    heading: str
    """The title shown for problems of this kind."""
    exit_code: int
    link: str
    exit_codes: str

    def __new__(cls, value: str, *details: Any) -> Self:
        kind = str.__new__(cls, value)
        kind._value_ = value
        declaration = _Kind(value, *details)
        kind.heading = declaration.title or value.replace("_", " ").capitalize()
        kind.exit_code = declaration.error.exit_code if declaration.error else 0
        kind.link, kind.exit_codes = declaration.link, declaration.exit_codes
        return kind

    # found in the metrics of a phase
    WRONG_DATA = _Kind("wrong_data", DataIntegrityError)
    """A record does not have the value that was written."""
    INTERRUPTED = _Kind("interrupted", Interrupted)
    """The command received Ctrl-C or SIGTERM."""
    GAVE_UP = _Kind("gave_up", RunError)
    """No operation succeeded for --give-up-after, or a load got only permanent errors."""
    LOAD_INCOMPLETE = _Kind(
        "load_incomplete",
        RunError,
        link="../guide/large-tables.md#load-and-resume",
        exit_codes="1; 4 if the database failed in `after_load`, 130 after Ctrl-C",
    )
    """The load ended before all its records or steps were written."""
    RECORDS_NOT_FOUND = _Kind("records_not_found", RunError, link="tables.md#missing-records")
    """More operations found no record than allowmisses allows."""
    NOTHING_FOUND = _Kind("nothing_found")
    """An operation of a scenario only reads, and never found anything."""
    NOTHING_WRITTEN = _Kind(
        "nothing_written", RunError, link="tables.md#missing-records", exit_codes="1, or 0 if misses are allowed"
    )
    """A load has ended without errors, but none of its operations wrote a record."""
    ROWS_NOT_FOUND = _Kind(
        "rows_not_found", RunError, link="tables.md#missing-records", exit_codes="1, or 0 if misses are allowed"
    )
    """A scenario has counted statements as missing rows."""
    EMPTY_READS = _Kind(
        "empty_reads", RunError, link="tables.md#missing-records", exit_codes="1, or 0 if misses are allowed"
    )
    """A plugin or a binding of go-ycsb returned neither a record nor an error."""
    OPERATIONS_FAILED = _Kind("operations_failed", RunError)
    """More operations failed than --allow-errors allows."""
    OUTCOME_UNKNOWN = _Kind("outcome_unknown", RunError)
    """More writes got no response than --allow-errors allows."""
    NO_ANSWERS = _Kind("no_answers", title="No responses", link="outages.md#when-the-server-stops-responding")
    """For a second or more, operations waited and none got a response."""
    TARGET_MISSED = _Kind("target_missed", link="../guide/target-rates.md#choose-the-number-of-clients")
    """The run was slower than its target rate."""
    LATE_RESPONSES = _Kind("late_responses", link="../guide/target-rates.md#the-share-of-the-target")
    """The wait for a few last operations has lowered the throughput."""
    OBJECTIVE_MISSED = _Kind(
        "objective_missed", ObjectiveMissed, title="SLO missed", link="../guide/target-rates.md#set-slos"
    )
    """The run missed an SLO, or has no data to evaluate it."""
    SERVER_RESTARTED = _Kind("server_restarted")
    """The server's counters show a restart during the phase."""
    KEYS_EVICTED = _Kind("keys_evicted", link="tables.md#caches")
    """The server's counters show that it evicted keys during the phase."""
    # the course of a run
    INCOMPLETE = _Kind("incomplete", RunError, link="formats.md#recover-the-results-of-a-killed-run")
    """The run was killed, and ycsbpy report has recovered a part of it."""
    STOPPED = _Kind("stopped", ObjectiveMissed, link="../guide/target-rates.md#set-slos")
    """The run missed an SLO for the time of --slo-abort."""
    BINDING_FAILED = _Kind("binding_failed", RunError, link="../databases/go-ycsb-bindings.md")
    """A binding of go-ycsb has panicked, hung, or failed to close."""
    COMMAND_FAILED = _Kind("command_failed", RunError, link="../guide/failover.md#when-something-goes-wrong")
    """A command of --during has failed."""
    NOT_SETTLED = _Kind("not_settled", RunError, link="../guide/failover.md#when-something-goes-wrong")
    """The run ended before the commands of --during and their effects were over."""
    NOT_AFFECTED = _Kind("not_affected", link="../guide/failover.md#read-the-result")
    """A store that joined, left or failed served none of the run's requests."""
    WRITE_CONFLICTS = _Kind("write_conflicts", link="../coming-from/go-ycsb.md#keep-your-existing-scripts")
    """Transactions had conflicts, which are allowed when run as go-ycsb."""
    EQUAL_VALUES = _Kind("equal_values")
    """Updates write unchanged values, and the database skips such writes."""
    SLOWER_UPDATES = _Kind("slower_updates", link="../databases/redis.md")
    """After a miss, updates in Redis first checked that their record exists."""
    NOT_A_BENCHMARK = _Kind("not_a_benchmark")
    """The stores were embedded ones."""
    TIME_LINE_INCOMPLETE = _Kind("time_line_incomplete")
    """A full temporary folder cut the time line short."""
    WARNING = _Kind("warning")
    """A line without a title, mostly about a setting that may not be intended."""
    # the client
    TOO_FEW_CLIENTS = _Kind(
        "too_few_clients", title="Target out of reach", link="../guide/target-rates.md#choose-the-number-of-clients"
    )
    """At their latency, the clients cannot reach the rate."""
    FEW_CLIENTS = _Kind("few_clients", link="../guide/target-rates.md#choose-the-number-of-clients")
    """Operations do not always find a free client."""
    DELAYED_BY_PYTHON = _Kind(
        "delayed_by_python", title="Delayed by Python", link="scenarios.md#when-python-is-the-bottleneck"
    )
    """Operations waited for Python's thread."""
    # connections to a server
    CONNECTIONS_LOST = _Kind("connections_lost", link="outages.md")
    """Connections to a server broke or timed out."""
    LOGINS_REJECTED = _Kind("logins_rejected", link="outages.md")
    """A server turned new connections away, for example because it had too many."""
    CONNECTIONS_RENEWED = _Kind("connections_renewed", link="outages.md")
    """Clients reconnected after signs of a failover."""
    SERVER_LEFT_OUT = _Kind("server_left_out", link="outages.md")
    """One of several servers was unreachable; the others got its load."""
    MEMBER_LEFT_OUT = _Kind("member_left_out", link="outages.md")
    """A member of etcd was unreachable; the others got its load."""
    STORE_UNREACHABLE = _Kind("store_unreachable")
    """A store of TiKV did not respond for a while."""
    NOT_CANCELLED = _Kind("not_cancelled", link="outages.md#statement-cancellation")
    """Requests that the client abandoned may still run in the server."""
    SETTINGS_NOT_KEPT = _Kind("settings_not_kept", link="custom-sql.md#set-session-variables")
    """A SET in before_run does not reach the clients' connections."""
    STATEMENTS_NOT_KEPT = _Kind(
        "statements_not_kept", title="Statement cache full", link="custom-sql.md#statements-and-parameters"
    )
    """A scenario has more statements than the prepared statement cache holds."""
    # several load generators
    WORKER_LOST = _Kind("worker_lost", RunError, link="../guide/workers.md")
    """A worker has ended without a complete result."""
    SHARD_MISSING = _Kind("shard_missing", RunError, link="../guide/workers.md")
    """A shard has measured nothing."""
    STARTED_LATE = _Kind("started_late", link="../guide/workers.md")
    """A load generator has missed the common start."""
    ENDED_EARLY = _Kind("ended_early", link="../guide/workers.md")
    """Some load generators were stopped before the others."""
    NOT_TOGETHER = _Kind("not_together", link="../guide/workers.md")
    """The load generators began more than a second apart."""
    # the table
    NOT_LOADED = _Kind("not_loaded")
    """The table lacks the records that the run needs."""
    LOAD_UNFINISHED = _Kind(
        "load_unfinished",
        link="../guide/large-tables.md#load-and-resume",
        exit_codes="0, or 1 if a worker cannot resume its part",
    )
    """The load of the table did not end."""
    SCHEMA_CHANGED = _Kind("schema_changed", link="tables.md#incomplete-empty-or-changed-tables")
    """The scenario's schema or after_load was edited after the load."""
    LOAD_COMPLETE = _Kind("load_complete")
    """A resumed load had nothing left to write."""
    LOAD_NOT_CHECKED = _Kind("load_not_checked", RunError, link="../guide/large-tables.md#load-and-resume")
    """Connections broke in a load, and its records are unchecked."""
    OTHER_KEYS = _Kind("other_keys")
    """The table was loaded with keys that this run does not ask for."""
    NO_DESCRIPTION = _Kind("no_description", title="No manifest", link="tables.md#caches")
    """A cache or a logical replica has no manifest for the table."""
    NOTES_EVICTED = _Kind("notes_evicted", title="Metadata evicted", link="tables.md#caches")
    """A cache has evicted ycsbpy's metadata for the table."""
    RECORDS_LOST = _Kind("records_lost", RunError, link="../guide/large-tables.md#load-and-resume")
    """Records that the database acknowledged to a load are gone."""
    RECORDS_IN_DOUBT = _Kind("records_in_doubt", link="tables.md#runs-that-insert-or-delete-records")
    """It is not known which records earlier runs added or deleted."""
    RECORDS_EXPIRE = _Kind("records_expire", link="../databases/tikv.md#records-that-expire")
    """The records were loaded with a time to live, so reads may miss them."""
    WRITES_LOST = _Kind(
        "writes_lost",
        DataIntegrityError,
        link="../guide/failover.md#check-for-lost-writes",
        exit_codes="3 in a run; 0 in a load, which then checks its records",
    )
    """The database has lost writes that it had acknowledged."""
    SPLIT_BRAIN = _Kind("split_brain", DataIntegrityError, link="../guide/failover.md#check-for-lost-writes")
    """Two servers accept writes: new connections do not see what old ones write."""
    WRITES_UNKNOWN = _Kind("writes_unknown", RunError, link="../guide/failover.md#check-for-lost-writes")
    """The probes of --check-writes are unreadable, or may be missing by design."""
    WRITES_NOT_CHECKED = _Kind("writes_not_checked", link="../guide/failover.md#check-for-lost-writes")
    """A run saw signs of a restart or failover, without --check-writes."""
    TABLE_LOST = _Kind("table_lost", RunError, link="tables.md#concurrent-commands-on-one-table")
    """The table was dropped, replaced or lost during the command."""
    TABLE_EMPTIED = _Kind("table_emptied", RunError, link="tables.md#runs-that-insert-or-delete-records")
    """The run went on deleting when no record was left."""
    SHARED_TABLE = _Kind(
        "shared_table",
        RunError,
        link="tables.md#concurrent-commands-on-one-table",
        exit_codes="1; 0 if one of the runs was started through a link, or with --force",
    )
    """Another run inserts into the table or deletes from it."""
    CHECK_FAILED = _Kind("check_failed", DataIntegrityError, link="scenarios.md#checks")
    """A scenario's check does not hold after the run."""
    NOT_PROVEN = _Kind(
        "not_proven",
        RunError,
        link="scenarios.md#checks",
        exit_codes="3 for wrong data, otherwise 1 or 4; 0 if the run was stopped",
    )
    """A check after the run could not be made, or chaos failed one or injected no fault."""
    # the safety of a cluster
    CHECK_OVERRIDDEN = _Kind("check_overridden", link="safety.md")
    """A safety check failed, and the command ran with --force."""
    DISK_ALMOST_FULL = _Kind("disk_almost_full", ClusterError, link="safety.md")
    """The job was stopped before a store or etcd's quota was full."""
    MEMORY_ALMOST_FULL = _Kind("memory_almost_full", ClusterError, link="safety.md")
    """The job was stopped before Redis reached its maxmemory."""
    FILES_LEFT = _Kind("files_left", link="loads.md#ingest-sst-files")
    """An ingest has uploaded files in vain, and the stores may still have them."""
    # replays
    TRACE_DAMAGED = _Kind("trace_damaged", UsageError, link="traces.md")
    """The trace has a line that cannot be read."""
    TRACE_REPEATED = _Kind("trace_repeated", link="traces.md")
    """The part of the trace that was read had too few operations."""
    POPULAR_KEYS = _Kind("popular_keys", link="traces.md")
    """Requests waited for earlier ones on the same key."""
    # capacity searches
    THIS_CLIENT_IS_THE_LIMIT = _Kind(
        "this_client_is_the_limit",
        link="../guide/capacity.md#troubleshooting",
        exit_codes="0, or 1 if no rate could be tested",
    )
    """The client cannot generate a higher rate."""
    NOT_HELD = _Kind("not_held", link="../guide/capacity.md#troubleshooting")
    """The last target rate that was tested at length missed the SLOs."""
    RARE_STALLS = _Kind("rare_stalls", link="../guide/capacity.md#troubleshooting")
    """A few seconds with stalls decided the result."""
    WIDE_INTERVAL = _Kind("wide_interval", link="../guide/capacity.md#troubleshooting")
    """The search was too short to narrow the result down."""
    # sweeps
    FAILED = _Kind("failed", RunError, link="../guide/sweep.md#the-result", exit_codes="1, or 4 if the database failed")
    """A run of the sweep could not be made, or nothing in it succeeded."""
    UNFINISHED = _Kind("unfinished", Interrupted, link="../guide/sweep.md#the-result")
    """Some runs of the sweep have not been made yet."""
    NOT_READABLE = _Kind("not_readable", RunError)
    """The report of a run of the sweep cannot be read."""
    LIMITED_BY_THE_CLIENT = _Kind("limited_by_the_client", link="../guide/sweep.md#the-result")
    """The client was the bottleneck in some variants."""
    BUSY_MACHINE = _Kind("busy_machine")
    """The machine of the client and the server had no idle CPU core."""
    UNEQUAL_WRITES = _Kind("unequal_writes", title="Unequal durability", link="diagnosis.md#durability")
    """The servers' guarantees for writes differ, or may differ."""
    UNEQUAL_SERVERS = _Kind("unequal_servers", link="diagnosis.md#durability")
    """The servers differ in settings that affect the results."""
    UNEQUAL_RUNS = _Kind("unequal_runs")
    """The runs differ in something that the sweep did not vary."""
    SKIPPED = _Kind("skipped")
    """A suite has left out a workload that a database cannot run."""
    SAME_WORK = _Kind("same_work", link="../guide/sweep.md#the-result")
    """Variants differ only in a setting that has no effect."""
    DIFFERENT_PATHS = _Kind("different_paths")
    """Some variants ran in the native engine, and others in Python."""
    # reports and their comparison
    GOT_SLOWER = _Kind(
        "got_slower", ObjectiveMissed, title="Regression", link="../guide/compare.md#gate-ci-on-a-regression"
    )
    """A --fail-on regression is proven, or the run missed its target rate."""
    COSTS_MORE = _Kind("costs_more", ObjectiveMissed, link="../guide/cost.md")
    """A --fail-on limit on the pages, rows or log that the server counts is provably exceeded."""
    NOT_COMPARED = _Kind(
        "not_compared",
        ObjectiveMissed,
        link="../guide/compare.md#gate-ci-on-a-regression",
        exit_codes="5 with `--fail-on`, otherwise 0",
    )
    """The new runs cannot be compared with the old ones, as after different work."""
    INCONCLUSIVE = _Kind(
        "inconclusive",
        Inconclusive,
        link="../guide/compare.md#gate-ci-on-a-regression",
        exit_codes="6, or 0 with `--allow-inconclusive`",
    )
    """A --fail-on regression cannot be ruled out."""
    BASELINE_KEPT = _Kind("baseline_kept", link="../guide/compare.md#gate-ci-on-a-regression")
    """The run did not pass, so it was saved beside its baseline, not over it."""
    FILE_NOT_WRITTEN = _Kind("file_not_written", RunError, link="formats.md#a-full-disk")
    """An output file could not be written."""
    OLD_REPORT = _Kind("old_report")
    """The report has schema 1, which lacks some metrics."""
    NO_TIME_LINE = _Kind("no_time_line")
    """Reports of schema 1 were merged, so the result has no time line."""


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
    kind: ProblemKind,
    text: str,
    exit_code: int | None = None,
    *,
    is_warning: bool = False,
    cause: ProblemCause | None = None,
    subject: str = "",
) -> Problem:
    """Create a problem with the title and the exit code of its kind.

    ``exit_code`` replaces the kind's, as with that of a caught error. ``is_warning`` is for a case that fails nothing.
    """
    if exit_code is None:
        exit_code = kind.exit_code
    return Problem(kind.heading, text, 0 if is_warning else exit_code, kind, cause or "", subject)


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
