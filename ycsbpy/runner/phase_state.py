"""The shared state and final statistics of the clients in one benchmark phase.

Clients run as asyncio tasks (``coroutines.py``), on OS threads (``threads.py``) or in C++ (``engine.py``).
``phases.py`` selects one of these implementations, and turns the statistics into a summary.
"""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import ReturnedData
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.collector import ErrorLog, new_latency_recorder
from ycsbpy.measure.script_errors import ScriptErrorResult
from ycsbpy.ops import OpKind, Outcome, Result
from ycsbpy.runner.batches import BatchedWorkload, check_batch_support
from ycsbpy.runner.dispenser import OperationDispenser
from ycsbpy.runner.empty_reads import EmptyReads
from ycsbpy.runner.pacing import Schedule, make_send_schedule
from ycsbpy.runner.python_delays import ThreadStopwatch
from ycsbpy.runner.retries import InsertRetrier
from ycsbpy.workload.base import hooks_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from contextlib import AbstractContextManager

    from ycsbpy._native.recording import LatencyRecorder
    from ycsbpy._native.workload import CurrentDbHandleHolder, DbCallCounters
    from ycsbpy.clock import Clock
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.measure.count_types import Attempts, ClientLoad
    from ycsbpy.measure.sinks import MeasurementSinks
    from ycsbpy.ops import Operation
    from ycsbpy.runner.phase_turns import PhaseTurns
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.python_delays import EventLoopDelayDetector, GilContentionWatch, SlowOpGenerationDetector
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.workload.base import Workload

NOT_STARTED_RESULT = Result(Outcome.FAILED, error="not_started")
"""The result of an operation that was generated but not started, because the phase ended first."""


@dataclass(frozen=True, slots=True)
class FinalClientStats:
    """The end time and client-side statistics of a phase, once all its clients have finished."""

    ended_ns: int
    """When the last operation ended; the start of the phase if there was none."""
    request_attempts: Attempts | None = None
    client_cpu_usage: ClientLoad | None = None
    client_bottleneck_detector: EventLoopDelayDetector | SlowOpGenerationDetector | GilContentionWatch | None = None
    """The monitor that reports whether Python delayed the operations."""
    has_lacked_clients: bool = False
    """Whether an operation was due while all clients that may start on demand were busy."""
    started_clients: int = 0


class PhaseState:
    """The settings, schedule, counters and latency recorders that all clients of a benchmark phase share. Creating this
    object starts the phase's clock."""

    def __init__(
        self,
        plan: PhasePlan,
        workload: Workload,
        driver: Driver | SyncDriver,
        clock: Clock,
        stop: StopSignal,
        sinks: MeasurementSinks,
        *,
        in_engine: bool = False,
        origin_ns: int | None = None,
        turns: PhaseTurns | None = None,
    ) -> None:
        """Create the schedule, counters and latency recorders of a benchmark phase that starts at ``origin_ns`` (by
        default, now).

        Pass ``in_engine=True`` if the clients run in C++. Operations are then batched there, rather than in Python.
        With ``turns``, the phase has no deadline, because the sweep ends it.
        """
        self.plan = plan
        self.workload = workload
        self.driver = driver
        self.turns = turns
        self.stopwatch = ThreadStopwatch() if turns is None else turns.stopwatch
        if not in_engine:
            self.set_python_workload(workload)
        self.clock = clock
        self.stop = stop
        now_ns = clock.now_ns()
        self.origin_ns = now_ns if origin_ns is None else origin_ns
        self.started_wall_ns = clock.wall_ns() - (now_ns - self.origin_ns)
        times = plan.trace_schedule or make_send_schedule(plan)
        schedule = None if times is None else Schedule(times, self.origin_ns)
        deadline = None
        if plan.time_limit_s is not None and turns is None:
            deadline = self.origin_ns + round(plan.time_limit_s * NS_PER_SECOND)
        self.dispenser = OperationDispenser(plan.shard_operation_count, schedule, deadline, plan.shard, plan.catch_up)
        paced = schedule is not None
        sinks.on_phase_start(self.started_wall_ns, self.origin_ns, paced=paced)
        self.recorder: LatencyRecorder = new_latency_recorder(
            paced=paced, samples=sinks.samples, names=self.workload.kind_names
        )
        self.inner_recorder: LatencyRecorder = new_latency_recorder(
            paced=paced, samples=sinks.samples if sinks.logs_read_modify_write_steps else None
        )
        """Records the reads and updates inside of read-modify-writes."""
        self.errors = ErrorLog(self.workload.kind_names)
        self.checks = DbResponseVerifier(self.errors)
        self.empty_reads = EmptyReads(driver)
        self.returned = ReturnedData()
        self.call_counters: dict[str, DbCallCounters] = {}
        """The database call statistics of each scenario operation, by operation name."""
        self.scenario_clients: list[CurrentDbHandleHolder] = []
        self.retries: InsertRetrier | None = None
        if plan.insert_retries.max_retries or plan.insert_retries.backoff_delays_s:
            self.retries = InsertRetrier(plan, workload, clock, deadline)

    def set_python_workload(self, workload: Workload) -> None:
        """Set the workload that the Python clients run. If batching is on, the workload's operations are grouped into
        batches."""
        hooks = hooks_of(workload)
        self.generates_ops_lazily = hooks.generates_ops_lazily
        if self.plan.batch_size > 1 and hooks.load_step_sizes is None:  # steps form their own blocks
            check_batch_support(self.driver, workload)
            workload = BatchedWorkload(workload, self.plan.batch_size, self.plan.max_operations)
        self.workload = workload

    def waking_at_turns(self, wake_clients: Callable[[], object]) -> AbstractContextManager[None]:
        """Return a context in which ``wake_clients`` is called at the start of each turn, if the phase has turns."""
        return nullcontext() if self.turns is None else self.turns.waking(wake_clients)

    def call_counts(self) -> dict[str, CallCounts]:
        """Return a snapshot of the database call statistics for each scenario operation that has run."""
        return {
            name: _snapshot_call_counts(tally)
            for name, tally in self.call_counters.items()
            if any(tally.db_call_stats.values())
        }

    def operations_in_flight(self) -> dict[object, str]:
        """Map the ``Db`` handle of each running scenario operation to the operation's name."""
        names: dict[object, str] = {tally: name for name, tally in self.call_counters.items()}
        running = (client.db for client in self.scenario_clients if client.db is not None)
        return {db: names.get(db._db_call_counters, "") for db in running}  # noqa: SLF001  hidden from users

    def record_dropped_operation(self, operation: Operation, due_ns: int) -> None:
        """Record an operation as dropped because it is too far behind schedule, along with how long it waited."""
        now_ns = self.clock.now_ns()
        self.recorder.record_unsent_operation(operation.kind, due_ns, now_ns)
        if operation.kind == OpKind.READ_MODIFY_WRITE:
            self.inner_recorder.record_unsent_operation(OpKind.READ, due_ns, now_ns)
            self.inner_recorder.record_unsent_operation(OpKind.UPDATE, due_ns, now_ns)


def _snapshot_call_counts(tally: DbCallCounters) -> CallCounts:
    locations = getattr(tally.statements, "call_sites", {})
    statements = {
        text: _snapshot_statement_counts(each, locations.get(text, ()))
        for text, each in tally.statements.items()
        if each.count
    }
    key_calls = {
        name: _snapshot_statement_counts(each, each.places)
        for name, each in tally.stats_by_kv_method.items()
        if each.count
    }
    if key_calls.keys() == {"commit"}:  # an SQL commit, already counted among the statements
        key_calls = {}
    events, expected = dict(tally.custom_event_counts), dict(tally.expected_error_counts)
    return CallCounts(
        **_sum_call_counters(tally), events=events, expected=expected, statements=statements, key_calls=key_calls
    )


def _sum_call_counters(tally: DbCallCounters) -> dict[str, Any]:
    """Return the total calls, keys and bytes for one operation type, including the keys and bytes of its SQL
    statements."""
    sums = dict(tally.db_call_stats)
    for name in ("keys_found", "keys_absent", "bytes_read", "bytes_written", "rows_changed"):
        sums[name] += sum(getattr(counts, name) for counts in tally.statements.values())
    return sums


def _snapshot_statement_counts(counts: Any, locations: Iterable[str]) -> StatementCounts:
    return StatementCounts(counts.count, counts.failed, counts.sum_ns, counts.max_ns, tuple(sorted(locations)))


class DbResponseVerifier:
    """Verifies the data that operations return, and logs their errors.

    ``violations`` is the number of responses with wrong data, and ``missing_records`` that of the reads which lacked a
    required record. If the C++ engine does the verification instead, its counts are copied here.
    """

    def __init__(self, errors: ErrorLog) -> None:
        self._errors = errors
        self.violations = 0
        self.missing_records = 0
        self.violation_example = ""

    def verify_and_log_errors(self, workload: Workload, operation: Operation, result: Result) -> Result:
        """Verify an operation's result, and log any error. Return the result, or a failure if the data is wrong.

        Some workloads read nonexistent keys on purpose. For those reads, "not found" counts as a success. Their
        ``operation.kind`` is changed, to give them a separate line in the report.
        """
        if workload.checks and result.outcome in (Outcome.OK, Outcome.NOT_FOUND):
            result = self._verify(workload, operation, result)
        if workload.absent_share and workload.asks_for_absent(operation):
            operation.kind = len(workload.kind_names) - 1
            result = Result(Outcome.OK) if result.outcome is Outcome.NOT_FOUND else result
        if result.outcome in (Outcome.FAILED, Outcome.UNKNOWN):
            name, is_script_error = str(result.error or "unnamed"), isinstance(result, ScriptErrorResult)
            self._errors.add(operation.kind, result.outcome, name, str(result.detail), is_script_error=is_script_error)
        return result

    def _verify(self, workload: Workload, operation: Operation, result: Result) -> Result:
        """Count each wrong or missing record. Only a wrong one fails the operation."""
        if isinstance(workload, BatchedWorkload):
            checked = workload.check_rows(operation)
        else:
            checked = [(result, workload.check(operation, result))]
        for found, violation in checked:
            if not violation:
                continue
            self.violation_example = self.violation_example or violation
            if found.outcome is Outcome.NOT_FOUND and found.row is None:
                self.missing_records += 1
            else:
                self.violations += 1
                result = Result(Outcome.FAILED, error="wrong_data", detail=violation)
        return result
