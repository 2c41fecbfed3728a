"""Derives the errors and warnings of a phase, such as failed operations or missing rows.

They follow only from the facts of the phase, so the same rules apply to every database.
"""

from collections import Counter
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.missed_target import (
    detect_missed_target_rate,
    op_counts_without_lost_workers,
    popular_keys_warning,
)
from ycsbpy.measure.call_counts import EMPTY_READS_EVENT, READS_WITH_DATA_EVENT, count_missing_rows, reads_rows
from ycsbpy.measure.facts import JobFacts, count_misses, facts_of
from ycsbpy.measure.outages.stalls import stall_warning
from ycsbpy.measure.phase_counts import EMPTY_READS
from ycsbpy.measure.problems import PROBLEM_KIND_BY_DIAGNOSIS, Problem, ProblemKind, make_problem, worst_first
from ycsbpy.measure.script_errors import describe_script_errors
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.summary import describe_wrong_data
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.ops import READING_KINDS, TOTAL, OpKind
from ycsbpy.runner.run_problems import (
    MIN_FAILURES_TO_ASSUME_SCRIPT_BUG,
    describe_top_error,
    describe_top_retried_error,
    failed_operations_problem,
    missing_records_problem,
    stall_timeout_s,
    suspected_script_errors,
)
from ycsbpy.runner.stop import INCOMPLETE_STEP, INTERRUPT, MISTAKE, NO_PROGRESS
from ycsbpy.wording import format_count, format_rate, format_seconds

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

_KINDS_THAT_STORE_NOTHING = READING_KINDS | {OpKind.DELETE.name, OpKind.BATCH_DELETE.name}
_MISSING_ROWS_TO_WARN_FRACTION = 0.01

_MIN_LATE_WAIT_SHARE = 0.02
_MIN_LATE_WAIT_TO_P90_RATIO = 5
"""A shorter wait is the tail of a store that is slow for all operations."""
_MAX_NAMES = 3


def find_problems(summary: Summary, job: JobFacts | None = None) -> tuple[Problem, ...]:
    """Return the errors and warnings of a phase, the most severe first. Some may supersede others."""
    facts, job = facts_of(summary), job or JobFacts()
    problems = [_wrong_data_problem(summary), _early_stop_problem(summary, is_planned=job.is_stop_planned)]
    if script_errors := find_script_errors(summary):  # they invalidate the metrics
        return worst_first([*script_errors, *filter(None, problems), *facts.observed])
    problems += [
        None if summary.integrity_missing else missing_records_problem(facts.limits, summary.by_kind),
        *_restart_and_eviction_problems(summary),
        _detect_recording_without_data(summary) or _detect_always_empty_reads(summary),
        _missing_rows_problem(summary),
        _empty_reads_problem(summary),
        _detect_load_without_writes(summary),
        failed_operations_problem(facts.limits, op_counts_without_lost_workers(summary), summary.errors, summary.calls),
        stall_warning(summary),
        detect_missed_target_rate(summary, was_baseline_faster=job.was_baseline_faster),
        _late_responses_warning(summary),
        popular_keys_warning(summary),
        *(verdict.problem for verdict in summary.objectives),
    ]
    delays = (one for one in facts.observed if one.kind == ProblemKind.DELAYED_BY_PYTHON)  # they explain the others
    return worst_first([*delays, *filter(None, problems), *facts.observed])


def has_failed(summary: Summary) -> bool:
    """Whether a phase will fail its job, apart from its SLOs. A job asks this to decide how to go on."""
    return any(problem.exit_code for problem in find_problems(summary))


def find_script_errors(summary: Summary) -> list[Problem]:
    """Return an error message for each bug in the user's script that makes the phase's results invalid."""
    limits = facts_of(summary).limits
    names = suspected_script_errors(limits, summary.by_kind, summary.errors)
    if summary.stopped_by == MISTAKE:  # perhaps in only one of the workers
        return describe_script_errors(summary, names or summary.by_kind)
    is_enough = sum(summary.by_kind[name].done for name in names) >= MIN_FAILURES_TO_ASSUME_SCRIPT_BUG
    is_certain = is_enough or limits.is_load or not summary.accounting.ok
    return describe_script_errors(summary, names) if is_certain else []


def _detect_recording_without_data(summary: Summary) -> Problem | None:
    """Return a problem if none of the reads of an imported scenario has found anything."""
    events = [counts.events for counts in summary.calls.values()]
    empty = sum(each.get(EMPTY_READS_EVENT, 0) for each in events)
    if not empty or any(each.get(READS_WITH_DATA_EVENT) for each in events):
        return None
    allowed = facts_of(summary).limits.allowed_misses
    text = f"none of {empty:,} recorded reads found anything; run on a copy of the application's data"
    return make_problem(
        ProblemKind.ROWS_NOT_FOUND, text, is_warning=allowed is not None and allowed.allows(empty, empty)
    )


def _detect_always_empty_reads(summary: Summary) -> Problem | None:
    """Return a warning if a read-only scenario operation never found any data.

    Operations that also write are exempt, because they may read absent keys on purpose.
    """
    succeeded = {name: counts for name, counts in summary.calls.items() if name in summary.series}
    names = sorted(name for name, counts in succeeded.items() if counts.finds_nothing and not counts.bytes_written)
    if not names:
        return None
    what = "no read found its key, so the run measured only misses; --dry-run shows the keys"
    if any(reads_rows(succeeded[name]) for name in names):
        what = "no query returned a row, so the run measured only empty results; --dry-run shows the values"
    return make_problem(ProblemKind.NOTHING_FOUND, f"in {', '.join(names)}, {what}")


def _missing_rows_problem(summary: Summary) -> Problem | None:
    """Return a problem if a scenario's statements found no row, which is less work for the server.

    If that is allowed, a noticeable share still gets a warning.
    """
    missing, statements = count_missing_rows(summary.calls)
    text = f"{missing:,} of {statements:,} statements found no row, so the server did less work"
    if summary.phase != "load" and not facts_of(summary).limits.allows_misses(missing, statements):
        advice = "load the table again with -p dropdata=true, or accept that with -p allowmisses=100%"
        return make_problem(ProblemKind.ROWS_NOT_FOUND, f"{text}; {advice}")
    if missing > _MISSING_ROWS_TO_WARN_FRACTION * statements:
        return make_problem(
            ProblemKind.ROWS_NOT_FOUND, f"{text}; the IDs have gaps, or a run has deleted rows", is_warning=True
        )
    return None


def _empty_reads_problem(summary: Summary) -> Problem | None:
    """Return a problem if a plugin or a binding called reads successful that had no record. They count as misses."""
    if not summary.empty_reads:
        return None
    share, (misses, lookups) = EMPTY_READS.ratio(summary, summary.accounting), count_misses(summary.by_kind)
    text = f"{share.part:,} of {share.whole:,} lacked a record, which is missing, or which the driver does not return"
    if facts_of(summary).limits.allows_misses(misses + summary.empty_reads, lookups):
        return make_problem(ProblemKind.EMPTY_READS, text, is_warning=True)
    advice = "load the table, or accept that with -p allowmisses=100%"
    return make_problem(ProblemKind.EMPTY_READS, f"{text}; {advice}")


def _detect_load_without_writes(summary: Summary) -> Problem | None:
    """Return a problem if a load only read, deleted, or changed records that do not exist."""
    kinds = {kind: outcomes for kind, outcomes in summary.by_kind.items() if outcomes.done}
    has_written = any(outcomes.ok for kind, outcomes in kinds.items() if kind not in _KINDS_THAT_STORE_NOTHING)
    has_other_problem = summary.stopped_by or summary.accounting.failed or summary.accounting.unknown
    if summary.phase != "load" or not kinds or has_written or has_other_problem:
        return None
    text = f"the load sent only {' and '.join(kinds)}; draw must return inserts if phase == ycsbpy.Phase.LOAD"
    allowed, done = facts_of(summary).limits.allowed_misses, summary.accounting.done
    is_allowed = allowed is not None and allowed.allows(done, done)
    return make_problem(ProblemKind.NOTHING_WRITTEN, text, is_warning=is_allowed)


def _restart_and_eviction_problems(summary: Summary) -> list[Problem]:
    """Return warnings if the server's metrics show that it restarted or evicted keys."""
    events = (finding for finding in summary.findings if finding.rule in PROBLEM_KIND_BY_DIAGNOSIS)
    return [
        make_problem(PROBLEM_KIND_BY_DIAGNOSIS[event.rule], f"{event.evidence}. {event.advice}") for event in events
    ]


def _wrong_data_problem(summary: Summary) -> Problem | None:
    if not (text := describe_wrong_data(summary)):
        return None
    return make_problem(ProblemKind.WRONG_DATA, text)


def _early_stop_problem(summary: Summary, *, is_planned: bool) -> Problem | None:
    """Return a problem if the phase ended before it was complete. A planned stop fails only a load."""
    outcomes = summary.accounting
    limits = facts_of(summary).limits
    observed = facts_of(summary).observed
    if summary.stopped_by == INTERRUPT and not is_planned:
        return make_problem(ProblemKind.INTERRUPTED, "the results cover only the time before the interruption")
    if gave_up := next((problem for problem in observed if problem.kind == ProblemKind.GAVE_UP), None):
        return gave_up
    if summary.stopped_by == NO_PROGRESS:
        causes = [problem for problem in observed if problem.kind == ProblemKind.STORE_UNREACHABLE]
        why = f"; {causes[0].text}" if causes else describe_top_error(summary.errors, summary.calls)
        limit_s = stall_timeout_s(limits, outcomes, summary.errors) or limits.give_up_after_s
        text = (
            f"nothing succeeded for {limit_s:g} s{why or describe_top_retried_error(summary.attempts)}; "
            "see --give-up-after"
        )
        return make_problem(ProblemKind.GAVE_UP, text)
    if summary.stopped_by == INCOMPLETE_STEP:
        text = (
            "a step is not complete, so the later steps were not "
            f"begun{describe_top_error(summary.errors, summary.calls)}"
        )
        return make_problem(ProblemKind.LOAD_INCOMPLETE, text)
    if summary.stopped_by and limits.is_load:
        records = "records" if summary.batch == 1 else "batches of records"
        why = "the time limit (maxexecutiontime)" if summary.stopped_by == "time limit" else "the load was stopped"
        text = f"{outcomes.ok:,} of {outcomes.planned:,} {records} were loaded before {why}"
        if summary.records_by_kind:
            text = f"{summary.records:,} records were loaded before {why}"
        return make_problem(ProblemKind.LOAD_INCOMPLETE, text)
    return None


def _late_responses_warning(summary: Summary) -> Problem | None:
    """Name the operations that ended long after the last one was sent, and give the throughput without that wait."""
    if TOTAL not in summary.series:
        return None
    shortest_ns = max(
        NS_PER_SECOND,
        _MIN_LATE_WAIT_SHARE * summary.elapsed_ns,
        _MIN_LATE_WAIT_TO_P90_RATIO * summary.series[TOTAL].service.value_at_percentile(90),
    )
    if not summary.windows or summary.last_service_ns < shortest_ns:  # avoids reading the windows of a long run
        return None
    index = get_time_series_cache(summary.windows)
    sending = range(index.sending_window_count)
    sent_ns = index.ends_ns[sending[-1]]
    late: Counter[str] = Counter()
    for number in index.windows_between(sent_ns + 1.5 * NS_PER_SECOND, summary.elapsed_ns):
        for name, part in summary.windows[number].series.items():
            late[operation_name_of(name)] += part.count
    if not late.total() or summary.elapsed_ns - sent_ns < shortest_ns:
        return None
    names = ", ".join(f"{count:,} {name}" for name, count in (+late).most_common(_MAX_NAMES))
    early_rate = summary.records * sum(index.successes[: sending.stop]) / summary.accounting.ok / index.seconds(sending)
    text = (
        f"the {summary.phase} waited until {format_seconds(summary.seconds)} for "
        f"{format_count(late.total(), 'operation')} ({names}{', …' * (len(+late) > _MAX_NAMES)}); its throughput is "
        f"{format_rate(summary.throughput)} per second with this wait, and {format_rate(early_rate)} in the "
        f"{format_seconds(sent_ns / NS_PER_SECOND)} before"
    )
    return make_problem(ProblemKind.LATE_RESPONSES, text)
