"""Monitors a running phase: reports problems early, and stops the phase on a stall, an empty table or a script
error."""

import math
import threading
from collections import Counter
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS
from ycsbpy.errors import YcsbpyError
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.script_errors import SCRIPT_ERROR_RATE_TO_ABORT_RUN
from ycsbpy.measure.summary import LostStore
from ycsbpy.ops import Phase
from ycsbpy.runner.run_problems import (
    MIN_FAILURES_TO_ASSUME_SCRIPT_BUG,
    count_lookups_on_empty_table,
    describe_top_retried_error,
    failed_operations_problem,
    missing_records_problem,
    stall_timeout_s,
    suspected_script_errors,
)
from ycsbpy.runner.stop import INTERRUPT, LOW_DISK, MISSING_RECORDS, MISTAKE, NO_PROGRESS
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.measure.count_types import Attempts, ErrorCount
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.stop import StopSignal

    UnreachableStoresFinder = Callable[[], Sequence[tuple[int, str]]]

    InFlightOperationsGetter = Callable[[], Mapping[object, str]]

MIN_OPS_TO_DETECT_MISSING_DATA = 100
"""The number of operations after which the fraction of missing records is checked."""

STALL_THRESHOLD_NS = 2 * NS_PER_SECOND
"""How long a phase may go without a successful operation before ycsbpy checks for unreachable TiKV stores."""

SCRIPT_ERRORS_TO_ABORT_SLOW_RUN, MISSING_ROWS_TO_ABORT_SLOW_RUN, LOWER_STOP_THRESHOLDS_AFTER_NS = (
    3,
    10,
    3 * NS_PER_SECOND,
)
"""Thresholds for aborting a broken benchmark promptly, even if it sends few requests. Once it has run for 3 seconds, 3
script errors (normally 10) or 10 missing records (normally 100) are enough."""

PERMANENT_ERRORS_LIMIT_S = 3
"""How long a load continues while it gets nothing but permanent errors."""

SHUTDOWN_GRACE_PERIOD_NS = 5 * NS_PER_SECOND
"""How long to wait for stalled operations after Ctrl-C or SIGTERM. It is well below Docker's 10 s grace period, so that
the report is written before a container is killed."""


class PhaseMonitor:
    """Monitors one phase for stalls, errors and missing records. Call ``check_for_stalls_and_errors`` once per window,
    with monotonic times."""

    def __init__(
        self,
        plan: PhasePlan,
        stop: StopSignal,
        observer: ProgressObserver,
        now_ns: int,
        unreachable: UnreachableStoresFinder | None = None,
        in_flight: InFlightOperationsGetter = dict,
    ) -> None:
        """Set up the monitor. ``unreachable`` returns the id and address of each unreachable store, and may block."""
        self._plan = plan
        self._limits = plan.limits
        self._stop = stop
        self._observer = observer
        self._reported_kinds: set[str] = set()
        self._script_errors = _UserScriptBugDetector(in_flight, is_load=plan.phase == Phase.LOAD)
        self._stores = _StoreOutages(observer)
        self._probe = None if unreachable is None else _ReachabilityProbe(unreachable)
        self._began_ns = self._last_success_ns = self._last_poll_ns = now_ns
        self._succeeded = self._errors = self._affected = 0
        self._stalled_ns = 0
        self._permanent_errors = _PermanentErrorStreak()
        self._gave_up: list[Problem] = []

    def check_for_stalls_and_errors(
        self,
        now_ns: int,
        by_kind: Mapping[str, Accounting],
        started_operations: int,
        errors: Sequence[ErrorCount],
        lost: Sequence[LostStore] = (),
        attempts: Attempts | None = None,
    ) -> None:
        """Check the phase's counters, report new problems, and stop the phase if necessary.

        ``by_kind`` counts finished operations and ``started_operations`` started ones. ``lost`` lists the stores that
        the native engine cannot reach.
        """
        ended = sum(by_kind.values(), Accounting())
        use_low_rate_limits = now_ns - self._began_ns >= LOWER_STOP_THRESHOLDS_AFTER_NS
        if self._plan.aborts_if_table_empty and self._do_results_suggest_empty_table(
            by_kind, started_operations - ended.done, use_low_rate_limits=use_low_rate_limits
        ):
            self._stop_once(MISSING_RECORDS)
        elif ended.done >= MIN_OPS_TO_DETECT_MISSING_DATA:
            self._report_once(missing_records_problem(self._limits, by_kind, is_running=True))
        if failing := suspected_script_errors(self._limits, by_kind, errors):
            failures = {name: by_kind[name].done for name in failing}
            if self._script_errors.should_stop(
                failures,
                started_operations,
                SCRIPT_ERRORS_TO_ABORT_SLOW_RUN if use_low_rate_limits else MIN_FAILURES_TO_ASSUME_SCRIPT_BUG,
            ):
                self._stop_once(MISTAKE)
        else:
            self._report_once(failed_operations_problem(self._limits, ended, errors, is_running=True))
        self._measure_stall(now_ns, ended, started_operations)
        self._stores.update(now_ns, [*self._probe_unreachable_stores(), *lost])
        plan = self._plan
        if plan.stops_on_permanent_errors and self._stop.reason in ("", LOW_DISK):
            self._stop_if_errors_are_permanent(now_ns, errors, attempts)
        limit_ns = stall_timeout_s(self._limits, ended, errors) * NS_PER_SECOND
        if plan.time_limit_s and now_ns - self._began_ns > (plan.time_limit_s + plan.give_up_after_s) * NS_PER_SECOND:
            # A driver may never end its last operations.
            limit_ns = limit_ns or plan.give_up_after_s * NS_PER_SECOND
        if (
            plan.insert_retries.backoff_delays_s
            and self._stalled_ns >= STALL_THRESHOLD_NS
            and (why := describe_top_retried_error(attempts))
        ):
            until = f"it gives up after {limit_ns / NS_PER_SECOND:g} s" if limit_ns else "it does not give up"
            self._report_once(
                make_problem(ProblemKind.NO_ANSWERS, f"the load makes no progress, and retries{why}; {until}")
            )
        if self._stop.reason == INTERRUPT or self._gave_up:
            limit_ns = min(limit_ns or SHUTDOWN_GRACE_PERIOD_NS, SHUTDOWN_GRACE_PERIOD_NS)
        if limit_ns and self._stalled_ns >= limit_ns:
            self._stop.request(NO_PROGRESS)  # the next call repeats this, which interrupts operations in flight

    def problems(self, now_ns: int) -> list[Problem]:
        """Return the permanent error that stopped the phase, if any, and each outage of a TiKV store."""
        return self._gave_up + self._stores.problems(now_ns)

    def _stop_if_errors_are_permanent(
        self, now_ns: int, errors: Sequence[ErrorCount], attempts: Attempts | None
    ) -> None:
        if error := self._permanent_errors.update(
            now_ns, errors, attempts, has_success=self._last_success_ns == now_ns
        ):
            text = f"only permanent errors for {PERMANENT_ERRORS_LIMIT_S} s; {error}"
            self._gave_up = [make_problem(ProblemKind.GAVE_UP, text.removesuffix(": "))]
            self._stop_once(NO_PROGRESS)

    def _do_results_suggest_empty_table(
        self, by_kind: Mapping[str, Accounting], in_flight: int, *, use_low_rate_limits: bool
    ) -> bool:
        # A hit may take longer than a miss.
        min_misses = max(
            in_flight, MISSING_ROWS_TO_ABORT_SLOW_RUN if use_low_rate_limits else MIN_OPS_TO_DETECT_MISSING_DATA
        )
        return (
            count_lookups_on_empty_table(self._limits, by_kind) >= min_misses
            and missing_records_problem(self._limits, by_kind) is not None
        )

    def _stop_once(self, reason: str) -> None:
        if not self._stop.reason:  # a second request would interrupt the operations in flight
            self._stop.request(reason)

    def _measure_stall(self, now_ns: int, ended: Accounting, started_operations: int) -> None:
        """Update how long the database has been stalled. Any successful operation resets this time to 0.

        The time grows only while operations are in flight or failing, so the idle gaps of a low target rate are not
        mistaken for a stall.
        """
        succeeded, errors = ended.ok + ended.not_found, ended.failed + ended.unknown
        if succeeded > self._succeeded:
            self._stalled_ns, self._last_success_ns, self._affected = 0, now_ns, 0
        elif started_operations > ended.done or errors > self._errors:
            self._stalled_ns += now_ns - self._last_poll_ns
            self._affected += errors - self._errors
        self._succeeded, self._errors, self._last_poll_ns = succeeded, errors, now_ns
        self._in_flight = started_operations - ended.done

    def _probe_unreachable_stores(self) -> list[LostStore]:
        """Return the TiKV stores that do not respond to a direct probe. Stores are probed only while no operation
        succeeds.

        The operations' errors are not enough: if a Region has no leader, they do not name the store that is down.
        """
        if self._probe is None or self._stalled_ns < STALL_THRESHOLD_NS:
            return []
        affected = self._affected + self._in_flight
        return [
            LostStore(store_id, address, self._last_success_ns, affected)
            for store_id, address in self._probe.poll_unreachable_stores()
        ]

    def _report_once(self, problem: Problem | None) -> None:
        if problem is not None and problem.kind not in self._reported_kinds:
            self._reported_kinds.add(problem.kind)
            self._observer.problem(problem)


class _PermanentErrorStreak:
    """Detects a period in which requests keep failing, with neither a success nor a transient error between them."""

    def __init__(self) -> None:
        self._since_ns: int | None = None
        self._failed, self._retried = Counter[str](), Counter[str]()

    def update(self, now_ns: int, errors: Sequence[ErrorCount], attempts: Attempts | None, *, has_success: bool) -> str:
        """Take the phase's totals. Once the period is long enough, return the error's name and message."""
        failed = sum((Counter({error.error: error.count}) for error in errors), Counter[str]())
        retried = Counter(attempts.failed if attempts else {})
        newly_failed, newly_retried = failed - self._failed, retried - self._retried
        self._failed, self._retried = failed, retried
        if has_success or not TRANSIENT_ERRORS.isdisjoint(newly_failed + newly_retried):
            self._since_ns = None
        elif newly_failed or newly_retried["disk_full"]:  # the engine retries this error of TiKV until its timeout
            self._since_ns = now_ns if self._since_ns is None else self._since_ns
            if now_ns - self._since_ns >= PERMANENT_ERRORS_LIMIT_S * NS_PER_SECOND:
                texts = (f"{one.error}: {one.example}" for one in errors if newly_failed[one.error])
                return next(texts, "disk_full: a store has less free space than its storage.reserve-space")
        return ""


class _ReachabilityProbe:
    """Repeatedly checks which stores cannot be reached, on a background thread."""

    def __init__(self, unreachable: UnreachableStoresFinder) -> None:
        self._unreachable = unreachable
        self._thread: threading.Thread | None = None
        self._latest: Sequence[tuple[int, str]] = ()

    def poll_unreachable_stores(self) -> Sequence[tuple[int, str]]:
        """Return the latest list of unreachable stores, and start the next check if none is running."""
        if self._thread is None or not self._thread.is_alive():
            self._thread = threading.Thread(target=self._check_stores, daemon=True)
            self._thread.start()
        return self._latest

    def _check_stores(self) -> None:
        try:
            self._latest = self._unreachable()
        except YcsbpyError, RuntimeError:  # PD is unresponsive, or this process is exiting
            self._latest = ()


class _StoreOutages:
    """Tracks the current and past outages of TiKV stores during a phase, and reports each new outage."""

    def __init__(self, observer: ProgressObserver) -> None:
        self._observer = observer
        self._lost: dict[int, LostStore] = {}
        self._recovered: list[Problem] = []

    def update(self, now_ns: int, lost: Sequence[LostStore]) -> None:
        now_lost: dict[int, LostStore] = {}
        for store in lost:  # the probe and the engine may both report it, and the probe forgets when others succeed
            known = now_lost.get(store.store_id) or self._lost.get(store.store_id, store)
            now_lost[store.store_id] = store._replace(operations=max(store.operations, known.operations))
        for store_id in [*self._lost]:
            if store_id not in now_lost:
                self._recovered.append(_unreachable_store_problem(self._lost.pop(store_id), now_ns, "was"))
        for store_id, store in now_lost.items():
            if store_id not in self._lost:
                self._observer.problem(_unreachable_store_problem(store, now_ns, "has been"))
        self._lost = now_lost

    def problems(self, now_ns: int) -> list[Problem]:
        return [
            *self._recovered,
            *(_unreachable_store_problem(store, now_ns, "has been") for store in self._lost.values()),
        ]


def _unreachable_store_problem(store: LostStore, now_ns: int, was_or_has_been: str) -> Problem:
    seconds = max(0, now_ns - store.since_ns) / NS_PER_SECOND
    operations = f"{format_count(store.operations, 'operation')} affected"
    text = f"store {store.store_id} at {store.address} {was_or_has_been} unreachable for {seconds:.0f} s; {operations}"
    return make_problem(ProblemKind.STORE_UNREACHABLE, text, subject=store.address)


class _UserScriptBugDetector:
    """Decides whether to abort a phase because a bug in the user's script makes operations fail. The callback
    ``in_flight`` returns the running operations and their names.

    To avoid false alarms, operations that are still running are assumed to succeed. Failures tend to finish first, so
    counting only finished operations would overstate the failure rate.
    """

    def __init__(self, in_flight: InFlightOperationsGetter, *, is_load: bool) -> None:
        self._in_flight = in_flight
        self._is_load = is_load
        self._calls_to_wait_for: dict[str, set[object]] = {}
        """For each always-failing operation, the calls that were in flight when its failures were first seen. These
        calls could still succeed, so they must finish before the phase is stopped."""

    def should_stop(self, failures: Mapping[str, int], begun: int, min_failures: int) -> bool:
        """Whether to abort the phase because of bugs in the user's script.

        Aborting takes at least ``min_failures`` failures. Except during data loading, the failures must also be a
        significant fraction of all operations.

        - ``failures``: the failure count of each script function that has never succeeded.
        - ``begun``: the number of operations started.
        """
        in_flight, failed = self._in_flight(), 0
        for name, count in failures.items():
            running = {operation for operation, its_name in in_flight.items() if its_name == name}
            if running.isdisjoint(self._calls_to_wait_for.setdefault(name, running)):
                failed += count
        if self._is_load:
            return failed >= min_failures
        # In a small sample, a rare operation can exceed the threshold by chance. The margin is over 4 standard
        # deviations.
        beyond_chance = SCRIPT_ERROR_RATE_TO_ABORT_RUN / 2 * begun + math.sqrt(begun)
        return failed >= max(min_failures, SCRIPT_ERROR_RATE_TO_ABORT_RUN * begun, beyond_chance)
