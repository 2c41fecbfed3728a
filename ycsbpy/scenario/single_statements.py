"""A fast path for built-in benchmarks in which each operation is one SQL statement, such as sysbench's
``point_select``.

The operation's Python function runs against a fake database, which captures the statement. The C++ engine then sends
the statement, and checks whether it found a row. This takes half the CPU time of running each operation as a coroutine.

Only stateless functions that ignore the returned values qualify. They are listed here by hand.
``test_single_statements.py`` runs each with and without the fast path.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from ycsbpy._native.channels import Rows
from ycsbpy.drivers.call_sites import record_call_site
from ycsbpy.drivers.engine_adapter import SingleStatementOperation
from ycsbpy.scenario.builtin_identity import builtin_scenario_version
from ycsbpy.scenario.db import Db
from ycsbpy.scenario.definition import DEFAULT_TXN_RETRIES
from ycsbpy.scenario.fake_session import FakeSqlSession
from ycsbpy.scenario.step_executor import bind_parameters, result_of_exception

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy._native.workload import OperationRngFactory
    from ycsbpy.drivers.engine_adapter import SqlCall
    from ycsbpy.ops import Phase
    from ycsbpy.scenario.definition import AsyncUserFunction, RegisteredFunction, Scenario
    from ycsbpy.scenario.load_config import DataLoadingConfig

__all__ = ["SINGLE_STATEMENT_OPERATIONS", "make_single_statement_operation"]

SINGLE_STATEMENT_OPERATIONS = {
    "oltp": ("point_select", "update_index", "update_non_index", "delete"),
    "tpcb": ("select_only",),
}
"""For each built-in benchmark, the operations that consist of a single SQL statement."""


def make_single_statement_operation(
    scenario: Scenario, config: DataLoadingConfig, step: RegisteredFunction, kind: int, source: OperationRngFactory
) -> SingleStatementOperation | None:
    """Convert a built-in operation that sends exactly one SQL statement, such as ``point_select``, to a form that the
    C++ engine can run. Return ``None`` for any other operation."""
    if builtin_scenario_version(config.source) is None or step.name not in SINGLE_STATEMENT_OPERATIONS.get(
        scenario.name, ()
    ):
        return None
    function = bind_parameters(step, scenario, config)
    empty, failure = _EmptyResultSession(), None
    db = empty.make_db(Db)
    try:
        next(function(db, source.rng_for_operation(0)).__await__(), None)
    except AssertionError as error:
        failure = result_of_exception(step, error)
    if empty.statements != 1:  # as with index_updates=2
        return None
    counters = db._db_call_counters  # noqa: SLF001  hidden from users
    assert counters is not None
    return SingleStatementOperation(
        name=step.name,
        operation_type_id=kind,
        generate_sql_call=empty.make_db(_StatementCapturingDb).statement_generator(function, source),
        source_location=empty.locations.pop(),
        events_to_count_on_empty_result=Counter(counters.custom_event_counts),
        failure_if_no_rows=failure,
        max_retries=config.integer("txn.retries") if config.was_set("txn.retries") else DEFAULT_TXN_RETRIES,
    )


class _EmptyResultSession(FakeSqlSession):
    """Returns no rows, to observe how an operation handles an empty result."""

    def __init__(self) -> None:
        self.statements = 0
        self.locations: set[str] = set()

    async def sql(self, _text: str, _values: tuple[object, ...]) -> Rows:
        self.statements += 1
        record_call_site(self.locations)
        return Rows()


class _StatementCapturingDb(Db):
    """Captures SQL statements instead of sending them. It returns a dummy row, so that the caller's "row found" check
    passes.

    It overrides ``sql`` instead of having a fake session, because counting the call would add half a microsecond to
    each measured operation.
    """

    _captured_statement: SqlCall

    def __init__(self, table: object, calls: object) -> None:
        self._one_row = Rows([()])
        self._one_row.changed = 1

    async def sql(self, text: str, /, *values: Any) -> Rows:
        self._captured_statement = (text, *values)
        return self._one_row

    def statement_generator(
        self, function: AsyncUserFunction, source: OperationRngFactory
    ) -> Callable[[Phase, int], SqlCall]:
        draw_of = source.rng_for_operation

        def generate_statement(_phase: Phase, number: int) -> SqlCall:
            next(function(self, draw_of(number)).__await__(), None)  # it never has to wait
            return self._captured_statement

        return generate_statement
