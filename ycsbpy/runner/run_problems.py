"""The problems that the runner must notice while a phase runs, such as too many failed operations or missing records.

``conclusion`` applies the same rules to the result, and has all others.
"""

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import AllowedErrors, printable
from ycsbpy.drivers.access import CONFLICT_ERRORS
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.facts import count_misses
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.script_errors import always_failing_operations, format_rejected_statements, source_location
from ycsbpy.ops import is_error_from_python_exception
from ycsbpy.runner.driver_calls import INTERRUPTED_ERROR_NAME

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.count_types import Attempts, ErrorCount
    from ycsbpy.measure.facts import Limits

CACHE_MISSES_HINT = "for a cache that evicts, write -p allowmisses=100%"

_NOT_FOUND_HINT_BY_OPERATION = {
    "READ": "; -p absentreadfraction=SHARE asks for misses",
    "UPDATE": "; -p blindupdates=true writes without a load",
}
_ADVICE_BY_ERROR = {"ttl_not_enabled": " (TTLs need a cluster with storage.enable-ttl = true)"}
_MAX_EXCEPTION_CHARS = 160

MIN_FAILURES_TO_ASSUME_SCRIPT_BUG = 10
"""The number of failures without any success after which an operation counts as broken."""


def suspected_script_errors(
    limits: Limits, by_kind: Mapping[str, Accounting], errors: Sequence[ErrorCount]
) -> list[str]:
    """Return the names of the scenario operations that have so far always failed because of a bug in the script. Empty
    if ``--allow-errors`` is set."""
    if limits.allowed_errors.count or limits.allowed_errors.percent:
        return []
    return always_failing_operations(by_kind, errors, is_load=limits.is_load)


def missing_records_problem(
    limits: Limits, by_kind: Mapping[str, Accounting], *, is_running: bool = False
) -> Problem | None:
    """Return a problem if too many reads found no record. ``is_running`` gives the short text for a phase that is
    still running."""
    if not limits.has_too_many_misses(by_kind):
        return None
    misses, lookups = count_misses(by_kind)
    counts = f"{misses:,} of {lookups:,} operations"
    if is_running:
        return make_problem(ProblemKind.RECORDS_NOT_FOUND, f"{counts} so far; is the table loaded?")
    if limits.miss_advice:
        return make_problem(ProblemKind.RECORDS_NOT_FOUND, f"{counts} found no record: {limits.miss_advice}")
    missed = {kind.removeprefix("BATCH_") for kind, outcomes in by_kind.items() if outcomes.not_found}
    on_purpose = _NOT_FOUND_HINT_BY_OPERATION.get(missed.pop(), "") if len(missed) == 1 else ""
    other_keys = "recordcount is too large, or it was loaded with another insertorder, keyprefix or profile"
    if count_lookups_on_empty_table(limits, by_kind):
        reason = f"load the table first, with ycsbpy load; if it has records, perhaps {other_keys}"
    elif limits.allowed_misses == AllowedErrors():
        reason = "none may be missing; if the table has lost them, load it again"
    else:
        reason = (
            "perhaps nothing was loaded into this table, its load was interrupted (load --resume continues it), "
            + other_keys
        )
    text = f"{counts} found no record: {reason}{on_purpose}; {CACHE_MISSES_HINT}"
    return make_problem(ProblemKind.RECORDS_NOT_FOUND, text)


def count_lookups_on_empty_table(limits: Limits, by_kind: Mapping[str, Accounting]) -> int:
    """Return the number of "not found" results if the table seems not to have been loaded, and otherwise 0.

    The table seems not loaded if every lookup missed, or if it is known to have been empty when the run began.
    Operation types that never miss, such as inserts and blind updates, are ignored.
    """
    missing = sum((outcomes for outcomes in by_kind.values() if outcomes.not_found), Accounting())
    return missing.not_found if limits.starts_with_empty_table or not missing.ok else 0


def failed_operations_problem(
    limits: Limits,
    outcomes: Accounting,
    errors: Sequence[ErrorCount],
    calls: Mapping[str, CallCounts] | None = None,
    *,
    is_running: bool = False,
) -> Problem | None:
    """Return a problem if more operations failed than ``--allow-errors`` permits.

    - ``calls``: a scenario's database call statistics. If given, the message can advise on transaction conflicts.
    - ``is_running``: whether to use the short message for live output.
    """
    if limits.allowed_errors.allows(outcomes.failed + outcomes.unknown, outcomes.done):
        return None
    kind, count, more = ProblemKind.OPERATIONS_FAILED, outcomes.failed, ""
    if not outcomes.failed:
        kind, count = ProblemKind.OUTCOME_UNKNOWN, outcomes.unknown
    elif outcomes.unknown:
        more = f", and {outcomes.unknown:,} with an unknown outcome"
    if is_running:
        return make_problem(kind, f"{count:,} of {outcomes.done:,} so far{more}{describe_top_error(errors)}")
    text = f"{count:,} of {outcomes.done:,}{more}{describe_top_error(errors, calls)}"
    rejected = format_rejected_statements(errors, calls or {}, is_load=limits.is_load)
    text += rejected
    if raised := next(filter(_is_scenario_exception, errors), None):  # do not suggest allowing a script error
        if (location := printable(raised.example, _MAX_EXCEPTION_CHARS)) not in text:
            text += f"; also {location}"
    elif not rejected or not limits.is_load:
        text += f"; --allow-errors sets how many may fail (now {limits.allowed_errors})"
    return make_problem(kind, text)


def late_start_problem(late_ns: int) -> Problem:
    """Build the warning that this load generator started ``late_ns`` later than the agreed time."""
    text = f"{late_ns / NS_PER_SECOND:,.1f} s after the common start, so the load was lower until then"
    return make_problem(ProblemKind.STARTED_LATE, f"{text}; choose a later --start-at")


def commonest_error(errors: Iterable[ErrorCount]) -> ErrorCount | None:
    """Find the most frequent error, and return its first entry in ``errors``.

    Entries are grouped by error name. Exceptions from the user's script are also grouped by source line.
    """
    same_errors: dict[tuple[str, str], list[ErrorCount]] = {}
    for error in errors:
        location = source_location(error.example) if _is_scenario_exception(error) else ""
        same_errors.setdefault((error.error, location), []).append(error)
    if not same_errors:
        return None
    return max(same_errors.values(), key=lambda same: sum(error.count for error in same))[0]


def describe_top_error(errors: Sequence[ErrorCount], calls: Mapping[str, CallCounts] | None = None) -> str:
    """Describe the most frequent error, as in ``; the most frequent error: timeout``. Return an empty string if there
    were no errors other than interruptions.

    For an exception in the user's script, the text includes the source line. For a well-known error, it includes
    advice. Pass the call statistics, ``calls``, to get advice on transaction conflicts too.
    """
    first = commonest_error(count for count in errors if count.error != INTERRUPTED_ERROR_NAME)
    if first is None:
        return ""
    text = first.error + _ADVICE_BY_ERROR.get(first.error, "")
    if first.error == "disk_full" and "store ids [" in first.example:  # SQL servers have an error of this name too
        text += " (a store has less free space than its storage.reserve-space)"
    if first.error in CONFLICT_ERRORS and calls is not None:
        text += f" ({_advice_on_conflict(first.error, calls.get(first.kind))})"
    if _is_scenario_exception(first):
        text = printable(first.example, _MAX_EXCEPTION_CHARS)
    return f"; the most frequent error: {text}"


def describe_top_retried_error(attempts: Attempts | None) -> str:
    """Describe the most frequent error among retried attempts."""
    failed = attempts.failed if attempts else {}
    return f"; the most frequent error: {max(failed, key=failed.__getitem__)}" if failed else ""


def _advice_on_conflict(name: str, calls: CallCounts | None) -> str:
    """Return advice on handling the transaction conflict error ``name``. ``calls`` has the failed operation's
    transaction and retry counts, or is ``None`` for a standard YCSB workload."""
    if calls is None:
        return "on TiKV, txn.retries says how often such a transaction is retried"
    expect = f'expect=["{name}"] if that is a normal outcome'
    if calls.repeated_transactions:
        return f"although transactions were retried; let fewer clients compete for the same rows, or write {expect}"
    if calls.transactions:
        return f"nothing was retried, because it failed outside the transaction, or txn.retries is 0; write {expect}"
    return f"nothing was retried: set txn.retries above 0, or write transaction=True, and with it {expect}"


def _is_scenario_exception(error: ErrorCount) -> bool:
    return error.is_mistake and is_error_from_python_exception(error.error)


def stall_timeout_s(limits: Limits, outcomes: Accounting, errors: Sequence[ErrorCount]) -> float:
    """Return how long a phase may continue without a successful operation; 0 for no limit."""
    has_permanent_error = any(
        one.error not in TRANSIENT_ERRORS and one.error != INTERRUPTED_ERROR_NAME for one in errors
    )
    if limits.max_outage_s is None or not outcomes.ok + outcomes.not_found or (limits.is_load and has_permanent_error):
        return limits.give_up_after_s
    return limits.max_outage_s
