"""Plans a scenario's operations ahead of time, so that the native engine can run them without Python in between.

A plan has the statements that an operation sends if each finds its rows. If one does not, and the function has asked
about that, the engine has the function called again with the results so far. So an operation does exactly what it does
in a coroutine. ``test_planned_operations.py`` compares the two.
"""

import asyncio
import random
import threading
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy._native.engine import NeedsPython
from ycsbpy.drivers.engine_adapter import SqlPlanner, UnsupportedByNativeEngineError
from ycsbpy.drivers.named_text import is_literal, text_of
from ycsbpy.ops import error_name_for_exception
from ycsbpy.scenario.missing_awaits import detect_missing_awaits
from ycsbpy.scenario.plan_recorder import FOUND_AND_CHANGED, PlannedOperation, PlanRecorder, StatementTable
from ycsbpy.scenario.script import source_file_of, source_location_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy._native.workload import OperationChooser, OperationRngFactory
    from ycsbpy.drivers.named_text import NamedText
    from ycsbpy.ops import Phase
    from ycsbpy.scenario.db import TableHandle
    from ycsbpy.scenario.definition import AsyncUserFunction, RegisteredFunction, Scenario
    from ycsbpy.scenario.plan_recorder import PlannedCall

_CALLS_PER_KNOWN_STATEMENT, _MAX_CALLS_WITHOUT_NEWS = 40, 100_000
"""The search for an operation's statements ends after so many calls without a new one. Any that it misses are prepared
at their first use."""
_MAX_RANDOM_PATHS, _MAX_CALLS_ON_RANDOM_PATHS = 300, 10_000
"""These limit the search for branches that only empty results lead to."""
_RARE_REPLANS = 0.01
"""Above this share of the operations, it is cheaper to plan both outcomes ahead than to have the engine ask."""


class ScenarioPlanner(SqlPlanner):
    def __init__(
        self,
        scenario: Scenario,
        functions: Mapping[int, tuple[RegisteredFunction, AsyncUserFunction]],
        chooser: OperationChooser,
        table: TableHandle,
        source: OperationRngFactory,
    ) -> None:
        """``functions`` has the phase's operations by kind, with their parameters bound. Raises
        ``UnsupportedByNativeEngineError`` if the scenario needs Python."""
        if not scenario._traits.uses_no_global_state:  # noqa: SLF001  ours
            raise UnsupportedByNativeEngineError("the scenario does not declare traits(stateless=True)")
        if scenario._connect_steps:  # noqa: SLF001  ours
            raise UnsupportedByNativeEngineError("the scenario has on_connect")
        statements = StatementTable(table.backend)
        self.statements = statements.statements
        self.failure_names = statements.failure_names
        self.max_retries = table.max_retries
        self.file_name = Path(source_file_of(next(iter(functions.values()))[0].function)).name
        self.operation_names = {kind: step.name for kind, (step, _) in functions.items()}
        self._operations = {
            kind: PlannedOperation(kind, step, function, source.rng_for_operation, statements)
            for kind, (step, function) in functions.items()
        }
        self._recorders = {kind: PlanRecorder(operation) for kind, operation in self._operations.items()}
        self._spare_recorders: dict[int, list[PlanRecorder]] = {kind: [] for kind in functions}
        self._only_kind = next(iter(functions)) if len(functions) == 1 else 0
        self._choose = chooser.draw
        self._plans = self._replans = 0
        self._are_replans_common = False

    async def try_operations(self) -> None:
        has_ended = threading.Event()
        try:  # the thread has no event loop, so a function cannot start a task
            trials = [await asyncio.to_thread(_Trial, operation, has_ended) for operation in self._operations.values()]
        finally:
            has_ended.set()
        calls = (call for trial in trials for call in trial.examples.values())
        self.examples = [(text_of(text), values) for text, values in calls if not is_literal(text)]
        self.steps_to_prepare = b"".join(trial.steps_to_prepare for trial in trials)
        self.prepared_text_count = len({text for trial in trials for text in trial.prepared_texts})

    def plan(self, phase: Phase, number: int) -> tuple[int, bytes, bytes | None] | str:
        kind = self._only_kind or self._choose(phase, number).kind
        recorder = self._recorders[kind]
        self._plans += 1
        try:
            plan = recorder.record(number)
            is_worth_both = self._are_replans_common and recorder.assumption_count == 1
            return kind, plan, self._plan_alternative(recorder, number) if is_worth_both else None
        except NeedsPython as reason:
            return f"({self.operation_names[kind]}) {reason}"

    def _plan_alternative(self, recorder: PlanRecorder, number: int) -> bytes | None:
        """Return the steps that follow if the only assumption is wrong, unless they depend on more than that."""
        results = bytes([FOUND_AND_CHANGED] * recorder.last_assumed_call)
        steps = recorder.record_rest(number, results + bytes([FOUND_AND_CHANGED ^ recorder.last_assumed_bit]))
        return None if recorder.has_used_found_result else steps

    def replan(self, kind: int, number: int, results: bytes) -> bytes:
        self._replans += 1
        self._are_replans_common |= self._replans > _RARE_REPLANS * self._plans
        self.on_replan()
        operation = self._operations[kind]
        spare = self._spare_recorders[kind]
        try:
            recorder = spare.pop()
        except IndexError:
            recorder = PlanRecorder(operation)
        try:
            return recorder.record_rest(number, results)
        except NeedsPython as reason:  # too late, because the operation has begun in the engine
            problem = f"after an empty result, {operation.step.name} {reason}"
            self.leave_rest_to_python(problem)
            detail = f"{source_location_of(operation.step.function)}: {problem}; add -p engine=python"
            return recorder.record_failure(error_name_for_exception("UsageError"), detail)
        finally:
            spare.append(recorder)


class _Trial(PlanRecorder):
    """Calls an operation before the phase, to find its statements and anything that needs Python."""

    def __init__(self, operation: PlannedOperation, is_cancelled: threading.Event) -> None:
        super().__init__(operation)
        self.examples: dict[object, PlannedCall] = {}
        self._calls: list[PlannedCall] = []
        self._is_cancelled = is_cancelled
        try:
            if operation.step.expected:
                raise NeedsPython("has expect=")
            with detect_missing_awaits() as client:
                client.db = self.db
                usual = [(text, values) for text, values in self._find_statements() if not is_literal(text)]
                self._try_empty_results()
            if self.db._pending_script_error is not None:  # noqa: SLF001  hidden from users
                raise NeedsPython("does not await a call")
        except NeedsPython as reason:
            raise UnsupportedByNativeEngineError(f"{operation.step.name} {reason}") from None
        self.prepared_texts = {text for text, _ in usual}
        self.steps_to_prepare = self.record_statements(usual)

    def _find_statements(self) -> list[PlannedCall]:
        """Return the statements that the operation sends if it finds its rows."""
        usual: dict[object, PlannedCall] = {}
        number = calls_without_news = 0
        while calls_without_news <= min(_CALLS_PER_KNOWN_STATEMENT * len(usual), _MAX_CALLS_WITHOUT_NEWS):
            plan = self.record(number)
            known = len(usual)
            usual.update((_shape(call), call) for call in self._calls)
            calls_without_news += len(self._calls)
            if len(usual) > known:
                calls_without_news = 0
                if self.record(number) != plan:
                    raise NeedsPython("depends on more than its arguments")
            number += 1
        return list(usual.values())

    def _try_empty_results(self) -> None:
        """Call the operation with random results, of which about half, or only about one, are empty. So a branch shows
        whether it takes several empty results, or one after many others."""
        choices = random.Random(0)  # noqa: S311  no secret
        longest, calls = self.call_count, 0
        for number in range(_MAX_RANDOM_PATHS):
            empty_share = 1 / 2 if number % 2 else 1 / longest
            weights = (empty_share / 2,) * FOUND_AND_CHANGED + (1 - empty_share,)  # for each combination of the bits
            self.record(number, bytes(choices.choices(range(len(weights)), weights, k=longest)))
            longest = max(longest, self.call_count)
            calls += longest
            if calls > _MAX_CALLS_ON_RANDOM_PATHS:
                break

    def record(self, number: int, results: bytes = b"") -> bytes:
        if self._is_cancelled.is_set():
            raise NeedsPython("was interrupted")
        self._calls = []
        return super().record(number, results)

    def sql(self, text: str | NamedText, /, *values: object) -> Any:
        result = super().sql(text, *values)
        self.examples.setdefault(_shape((text, values)), (text, values))
        self._calls.append((text, values))
        return result


def _shape(call: PlannedCall) -> object:
    text, values = call
    return text, *map(type, values)
