"""Calls a load step that has no batch log, and repeats its records if that is safe."""

from dataclasses import replace
from types import MethodType
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.transient_errors import NOT_IDEMPOTENT_ERROR_NAME, READ_MODIFY_WRITE_ERROR_NAME
from ycsbpy.scenario.db import Db
from ycsbpy.scenario.idempotent_db import make_idempotent_db

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.ops import Operation, Result
    from ycsbpy.scenario.idempotent_db import RetrySafeTableHandle
    from ycsbpy.scenario.step_executor import ScriptedOperationExecutor

_SAMPLED_RECORDS = 64


class StepRepeater:
    """Runs the operations of one load step. An operation that may have run before can make only idempotent calls.

    The calls of the step's first records are sampled, to learn early whether the step can be repeated.
    """

    def __init__(
        self,
        make_executor: Callable[[RetrySafeTableHandle], ScriptedOperationExecutor],
        table: RetrySafeTableHandle,
        batch_size: int,
        on_unrepeatable: Callable[[], None],
        *,
        may_have_run: bool,
    ) -> None:
        self._strict, self._on_unrepeatable, self._may_have_run = table, on_unrepeatable, may_have_run
        self._checks: RetrySafeTableHandle | None = None
        """The handle that checks the calls of the operation that starts next, if any."""
        self._executor = make_executor(replace(table, make_db=self._make_db))
        self.load = MethodType(self._load, self._executor)
        """Runs an operation. It is bound to the executor, because the runner finds the call counters there."""
        self._samples_left = max(1, _SAMPLED_RECORDS // batch_size)
        self._sampled_calls: set[int] = set()
        self.first_operation: Operation | None = None
        self.unknown_results: dict[int, Result] = {}
        """The records whose write had an unknown outcome: maps each record number to the first such result."""
        self.non_idempotent_records: set[int] = set()

    def _load(self, _executor: object, operation: Operation) -> Awaitable[Result]:
        if operation.number in self.unknown_results:
            return self._retry(operation)
        self._checks = self._strict if self._may_have_run else None
        if self._samples_left:
            self._samples_left -= 1
            self.first_operation = self.first_operation or operation
            self._checks = replace(self._strict, allows_call=self._sample_call)
        return self._executor.execute(operation)

    def _make_db(self, table: RetrySafeTableHandle, calls: Any) -> Db:
        return Db(table, calls) if self._checks is None else make_idempotent_db(self._checks, calls)

    def _sample_call(self, call: object, is_idempotent: bool) -> bool:
        self._sampled_calls.add(hash(repr(call)))
        if not is_idempotent:
            self._on_unrepeatable()
        return is_idempotent or not self._may_have_run

    def _was_sampled(self, call: object, is_idempotent: bool) -> bool:
        return is_idempotent and hash(repr(call)) in self._sampled_calls

    async def _retry(self, operation: Operation) -> Result:
        result = await self.repeat(operation)
        return self.unknown_results[operation.number] if operation.number in self.non_idempotent_records else result

    async def repeat(self, operation: Operation) -> Result:
        """Run an operation again. It fails at a call that is not idempotent."""
        result = await self._execute_again(operation, self._strict)
        if result.error in (NOT_IDEMPOTENT_ERROR_NAME, READ_MODIFY_WRITE_ERROR_NAME):
            self.non_idempotent_records.add(operation.number)
            self._on_unrepeatable()
        return result

    def repeat_first_operation(self) -> Awaitable[Result]:
        """Test whether the step is deterministic. This fails before it sends anything new, such as a ``uuid4()``."""
        assert self.first_operation is not None
        return self._execute_again(self.first_operation, replace(self._strict, allows_call=self._was_sampled))

    def _execute_again(self, operation: Operation, checks: RetrySafeTableHandle) -> Awaitable[Result]:
        if checks.has_session_per_client:
            checks.backend.resumes_load = True  # MongoDB then skips the documents that exist
        self._checks = checks
        return self._executor.execute(operation)
