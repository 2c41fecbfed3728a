"""Calls an operation's function without a database, and records what it sends as a plan for the native engine.

The hot path is in ``ext/bindings/sql_plan.pxi``. Whatever a plan cannot express raises ``NeedsPython``.
"""

import dis
import threading
from typing import TYPE_CHECKING, NoReturn

from ycsbpy._native.engine import NeedsPython, SqlPlanRecorder
from ycsbpy.drivers.access import ISOLATION_LEVELS
from ycsbpy.drivers.engine_adapter import PlannedStatement
from ycsbpy.drivers.named_text import NamedText, TransactionTexts, make_named_text, name_of
from ycsbpy.drivers.sessions import StatementCountersByText
from ycsbpy.measure.statement_names import statement_name
from ycsbpy.scenario.db import Db
from ycsbpy.scenario.fake_session import FakeSqlSession
from ycsbpy.scenario.step_executor import exception_text, result_of_exception

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence
    from types import CodeType

    from ycsbpy._native.workload import Draw
    from ycsbpy.drivers.sessions import SessionFactory
    from ycsbpy.scenario.definition import AsyncUserFunction, RegisteredFunction

type PlannedCall = tuple[str | NamedText, tuple[object, ...]]
"""A statement with its values."""

FOUND_AND_CHANGED = 3
"""``kFoundRows | kChangedRows`` of ``ext/servers/sql/plan.hpp``."""
_NO_STATEMENT = 0xFFFFFFFF
_MAX_STATEMENTS = 25_000
_MAX_EVENTS = 100
_HANDLER_OPCODE = dis.opmap["PUSH_EXC_INFO"]
"""Each handler of ``except``, ``finally`` and ``with`` begins with this instruction."""


class StatementTable:
    """Numbers the statements of all operations. The engine's threads may add to it too."""

    def __init__(self, sessions: SessionFactory) -> None:
        self.sessions = sessions
        self.statements: list[PlannedStatement] = []
        self.failure_names: set[str] = set()
        self.lock = threading.Lock()


class PlannedOperation:
    """One of a scenario's operations, and the statements that it has sent so far."""

    def __init__(
        self,
        kind: int,
        step: RegisteredFunction,
        function: AsyncUserFunction,
        draw_of: Callable[[int], Draw],
        table: StatementTable,
    ) -> None:
        """``function`` is the step's function with its parameters bound."""
        self.kind = kind
        self.step = step
        self.function = function
        self.draw_of = draw_of
        self.table = table
        self.known: dict[str | NamedText, tuple[int, int]] = {}
        """The index and the number of values of each text that the function has sent."""
        self.named_texts: dict[object, NamedText] = {}
        """The first unprepared text of a name stands for all others, which are planned as its only value."""
        self.events: set[str] = set()
        self._names = StatementCountersByText()
        self._begin_indexes: list[int] | None = None if step.transaction else []
        self.commit = _NO_STATEMENT
        self.rollback = _NO_STATEMENT
        if step.transaction:
            end = step.transaction.end if isinstance(step.transaction, TransactionTexts) else "COMMIT"
            self.commit = self._add_ending(end)
            self.rollback = self._add_ending("ROLLBACK")

    def begin_indexes(self) -> list[int]:
        """Return the statements that begin the transaction. Their source line is that of the first call."""
        if self._begin_indexes is None:
            self._begin_indexes = [self._add(text) for text in self._statements_to_begin()]
        return self._begin_indexes

    def _statements_to_begin(self) -> Sequence[str | NamedText]:
        if isinstance(self.step.transaction, TransactionTexts):
            return [self.step.transaction.begin]
        isolation = "" if self.step.transaction is True else str(self.step.transaction)
        if isolation and isolation not in ISOLATION_LEVELS:
            raise NeedsPython("has a transaction of the key-value API")
        return self.table.sessions.statements_to_begin(isolation)

    def add_call(self, text: str | NamedText) -> tuple[int, int]:
        if (value_count := self.table.sessions.value_count_for_engine(text)) is None:
            raise NeedsPython("sends a statement that is no plain query or write")
        if len(self.table.statements) >= _MAX_STATEMENTS:
            raise NeedsPython(f"sends more than {_MAX_STATEMENTS:,} different statements")
        self.known[text] = self._add(text), value_count
        return self.known[text]

    def _add_ending(self, text: str | NamedText) -> int:
        name = statement_name(name_of(text))
        self.table.statements.append(PlannedStatement(text, self.kind, is_in_transaction=True, name=name, places=()))
        return len(self.table.statements) - 1

    def _add(self, text: str | NamedText) -> int:
        with self.table.lock:
            name = self._names.add_statement(name_of(text))
            self.table.sessions.note_statement(name, text)
            places = tuple(sorted(self._names.call_sites[name]))
            self.table.statements.append(PlannedStatement(text, self.kind, bool(self.step.transaction), name, places))
            return len(self.table.statements) - 1


class PlanRecorder(SqlPlanRecorder):
    """Records the plans of one operation, one at a time."""

    def __init__(self, operation: PlannedOperation) -> None:
        super().__init__(operation.known, _SOME_ROWS)
        self.operation = operation
        self.db = _NoSession().make_db(_PlanningDb)
        vars(self.db).update(sql=self.sql, sql_as=self.sql_as, on_event=self.on_event)

    def record(self, number: int, results: bytes = b"") -> bytes:
        """Return the plan of an operation or, given the ``results`` of its first calls, the steps after them."""
        operation = self.operation
        self.start(number, operation.kind, operation.rollback, results)
        try:
            running = operation.function(self.db, operation.draw_of(number)).__await__()
            for _ in running:
                running.close()
                raise NeedsPython("awaits something other than db.sql")
        except (Exception, SystemExit) as error:  # noqa: BLE001  the scenario's
            if not (results and isinstance(error, AssertionError)):  # it may be the fault of the made-up results
                raise NeedsPython(
                    f"raises an exception when planned ({exception_text(operation.step, error)})"
                ) from None
            failure = result_of_exception(operation.step, error)
            self._fail(failure.error, failure.detail)
        else:
            if operation.commit != _NO_STATEMENT:
                self.add_statement(operation.commit)
        if not self.call_count:
            raise NeedsPython("sends no statement")
        return self.steps()

    def record_rest(self, number: int, results: bytes) -> bytes:
        """Return the steps after the calls that the operation is known to make first."""
        steps = self.record(number, results)
        if self.call_count < len(results):
            raise NeedsPython("depends on more than its arguments")
        return steps

    def record_failure(self, name: str, detail: str) -> bytes:
        """Return a step that ends the operation with a script error."""
        self._start_without_header()
        self._fail(name, detail)
        return self.steps()

    def record_statements(self, examples: Iterable[PlannedCall]) -> bytes:
        """Return a step for each of these calls, which the operation must have made."""
        self._start_without_header()
        for text, values in examples:
            self.add_statement(self.operation.known[text][0], values)
        return self.steps()

    def sql_as(self, name: str, text: str, /, *values: object, prepare: bool = False, secret: bool = False) -> object:
        key = (name, text) if prepare else name
        statement = self.operation.named_texts.get(key)
        if statement is None or (not prepare and (values or "\0" in text)):
            statement = make_named_text(name, text, values, prepare=prepare, secret=secret)
            self.operation.named_texts[key] = statement
        return self.sql(statement, *values) if prepare else self.sql(statement, text)

    def _start_without_header(self) -> None:
        self.start(0, 0, 0, b"\0")

    def _fail(self, name: str, detail: str) -> None:
        self.operation.table.failure_names.add(name)
        self.add_failure(name, detail)

    def on_event(self, event: str, amount: int) -> None:
        if event not in self.operation.events:
            if len(self.operation.events) >= _MAX_EVENTS:
                raise NeedsPython("counts too many events")
            self.operation.events.add(event)
        self.add_event(event, amount)

    # -- called by the native part

    def on_first_call(self) -> None:
        for index in self.operation.begin_indexes():
            self.add_statement(index)

    def on_new_statement(self, text: str | NamedText) -> tuple[int, int]:
        return self.operation.add_call(text)

    def why_function_needs_python(self, code: CodeType) -> str:
        """Judge a function that awaits a statement by its whole code, because a call reaches only some branches."""
        if _HANDLER_OPCODE in code.co_code[::2]:  # in the engine, a failed statement ends the attempt
            return "awaits a statement in a function with try or with"
        if "type" in code.co_names:  # a planned result cannot notice this call
            return "awaits a statement in a function that uses type"
        return ""


class _SomeRows:
    """The ``changed`` of a statement that has changed rows, but nobody knows how many. It allows only a truth test."""

    def _refuse(self, *_: object) -> NoReturn:
        raise NeedsPython("uses the number of changed rows")

    def __getattribute__(self, name: str) -> object:
        """Refuse only what an ``int`` has, because tools that inspect all objects of a module come here too."""
        if name == "__class__":  # for ``isinstance``
            return int
        getattr(1, name)  # raises AttributeError for any other name
        return _SomeRows._refuse(self)

    __eq__ = __lt__ = __le__ = __gt__ = __ge__ = __hash__ = __repr__ = __format__ = _refuse
    __index__ = __neg__ = __pos__ = __abs__ = __invert__ = __round__ = __trunc__ = _refuse
    __add__ = __sub__ = __mul__ = __truediv__ = __floordiv__ = __mod__ = __divmod__ = __pow__ = _refuse
    __radd__ = __rsub__ = __rmul__ = __rtruediv__ = __rfloordiv__ = __rmod__ = __rdivmod__ = __rpow__ = _refuse
    __and__ = __or__ = __xor__ = __lshift__ = __rshift__ = _refuse
    __rand__ = __ror__ = __rxor__ = __rlshift__ = __rrshift__ = _refuse


_SOME_ROWS = _SomeRows()


class _NoSession(FakeSqlSession):
    async def sql(self, _text: str, _values: tuple[object, ...]) -> NoReturn:
        raise NeedsPython("bypasses db.sql")

    def _key_value_api(self) -> NoReturn:
        raise NeedsPython("uses the key-value API")


class _PlanningDb(Db):
    """The ``db`` of a ``PlanRecorder``, which replaces ``sql`` and ``sql_as`` with its own methods."""

    on_event: Callable[[str, int], None]

    @property
    def client(self) -> NoReturn:
        raise NeedsPython("uses db.client")

    def transaction(
        self, work: Callable[..., object], /, *arguments: object, pessimistic: bool | None = None, isolation: str = ""
    ) -> NoReturn:
        raise NeedsPython("uses db.transaction")

    def count(self, event: str, amount: int = 1) -> None:
        super().count(event, amount)  # only checks the arguments
        self.on_event(event, amount)
