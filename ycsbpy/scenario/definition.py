"""The ``Scenario`` class, with which users declare a custom workload. An invalid declaration raises ``UsageError``
immediately."""

from __future__ import annotations

import inspect
import math
import re
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal, cast, overload

from ycsbpy.config.masking import register_secrets
from ycsbpy.config.properties import find_property
from ycsbpy.config.property_class import Property
from ycsbpy.config.user_code import signature_of
from ycsbpy.config.values import Kind, format_value
from ycsbpy.drivers.access import ISOLATION_LEVELS
from ycsbpy.drivers.named_text import TransactionTexts
from ycsbpy.errors import UsageError
from ycsbpy.ops import TOTAL
from ycsbpy.scenario.expected import validate_expected_errors

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

AsyncUserFunction = Callable[..., Coroutine[Any, Any, Any]]
RecordCountOrCallback = int | Callable[..., int]
OperationWeight = float | Callable[..., float]
TransactionMode = (
    bool | Literal["optimistic", "pessimistic", "read uncommitted", "read committed", "repeatable read", "serializable"]
)

MAX_RECORDS_PER_LOAD_STEP = 2**56
DEFAULT_TXN_RETRIES = 100
"""The maximum number of transaction retries, unless ``txn.retries`` is set."""

_VALID_IDENTIFIER_PATTERN = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,39}")
_PROPERTY_KIND_BY_TYPE = {bool: Kind.BOOL, int: Kind.INT, float: Kind.FLOAT, str: Kind.TEXT}
_MAX_DECLARED_OPERATIONS = _MAX_LOAD_STEPS = 100
_SEED_OFFSET_PER_LOAD_STEP = 0x9E37_79B9_7F4A_7C15


@dataclass(frozen=True, slots=True)
class RegisteredFunction:
    """A user's function that was registered with a ``Scenario`` decorator, together with the decorator's options.

    - ``arguments``: the function's arguments that ycsbpy fills in by name, such as ``recordcount``.
    - ``transaction``: whether the function runs in a transaction, or the locking mode or isolation level to use.
    - ``weight``: an operation's relative frequency with the default settings.
    - ``expected``: the names of the database errors that do not count as failures.
    - ``reads_values``: whether an operation may read the values in the rows of ``db.sql``.
    """

    name: str
    function: AsyncUserFunction
    arguments: tuple[inspect.Parameter, ...]
    transaction: TransactionMode | TransactionTexts = False
    weight: float = 1
    expected: frozenset[str] = frozenset()
    reads_values: bool = True
    count: int | RegisteredFunction | None = None
    """A load step's record count, or a function that returns it; ``None`` means ``recordcount``."""
    writes: bool = False
    """Whether this function may write to the database. Applies only to functions registered with
    ``@scenario.before_run``."""
    weight_function: RegisteredFunction | None = None
    """An optional callback that computes the operation's relative frequency from the workload's settings."""
    _transaction_mode_callback: RegisteredFunction | None = None
    """A callback that decides, from the script's parameters, whether the operation runs in a transaction, and with
    which isolation level or locking mode."""
    _argument_values_callback: RegisteredFunction | None = None
    """A callback that lists the items to process after loading, such as the tables to index. The user's ``after_load``
    function is called once per item."""


@dataclass(frozen=True, slots=True)
class ScenarioOptions:
    """Optional information that helps ycsbpy run a scripted workload, such as its batch sizes and key ranges.
    ``Scenario.traits`` documents the fields."""

    uses_no_global_state: bool = False
    params_selecting_existing_tables: Sequence[str] = ()
    table_size_callback: RegisteredFunction | None = None
    primary_key_bounds_callback: RegisteredFunction | None = None
    batch_size_by_load_function: Mapping[str, int] = field(default_factory=dict)
    overrides_when_loading_subset: Mapping[str, bool | float | str] = field(default_factory=dict)
    operations_that_insert_rows: Collection[str] | None = None
    operations_that_delete_rows: Collection[str] = ()
    operation_counted_for_tpmc: str = ""
    parameter_validator: RegisteredFunction | None = None


async def _no_op_load_function(_db: object, _draw: object) -> None:
    pass


_NO_OP_DATA_LOADER = RegisteredFunction("no_load_step", _no_op_load_function, ())
"""A no-op data-loading function. It is used if a scenario script defines none, so that ``ycsbpy load`` still creates
the tables."""


class Scenario:
    """A custom workload that models your application. Use its decorators to register Python functions that create
    tables, load data, run operations and verify the data.

    General options:

    - ``name``: the workload's name, which is also its default table.
    - ``recordcount``: the default number of records that each ``@scenario.load`` function writes.
    - ``properties``: other default settings, such as ``{"threadcount": 64}``.

    For SQL, MongoDB and Redis commands:

    - ``tables``: the names of the tables, collections or key prefixes that you create. To compute the names from
      parameters, pass a function that takes those parameters by name. ``ycsbpy drop`` deletes the tables, and any other
      SQL objects that your ``@scenario.schema`` functions created.

    For the key-value API:

    - ``transactions``: use the transactional API instead of the raw one. Passing ``transaction=True`` to any decorator
      implies this.
    - ``read_timestamps``: whether a ``get`` outside a transaction first fetches a timestamp from TiKV's PD. Applies
      only to the transactional API.
    - ``atomic``: use TiKV's atomic mode for raw data, which ``compare_and_swap`` needs.
    """

    def __init__(
        self,
        name: str,
        *,
        recordcount: int = 1000,
        tables: Sequence[str] | Callable[..., Sequence[str]] = (),
        transactions: bool = False,
        read_timestamps: bool = True,
        atomic: bool = False,
        properties: Mapping[str, object] | None = None,
    ) -> None:
        self.name = name
        self.tables = () if callable(tables) else validate_table_names(tables)
        self._tables_function = _wrap_parameter_callback("tables", tables) if callable(tables) else None
        self._has_tables = bool(tables)
        self.read_timestamps = read_timestamps
        self.atomic = atomic
        self.properties = {"table": name, "recordcount": recordcount, "operationcount": 1000, **(properties or {})}
        self.parameters: dict[str, Property] = {}
        self._parameter_defaults: dict[str, object] = {}
        self._subset_parameters: set[str] = set()
        self._derived: dict[str, RegisteredFunction] = {}
        self.operations: dict[str, RegisteredFunction] = {}
        self._load_steps: dict[str, RegisteredFunction] = {}
        self._after_load_steps: dict[str, RegisteredFunction] = {}
        self.checks: dict[str, RegisteredFunction] = {}
        self.schema_steps: dict[str, RegisteredFunction] = {}
        self.lookups: dict[str, RegisteredFunction] = {}
        self._connect_steps: dict[str, RegisteredFunction] = {}
        self._drop_steps: dict[str, RegisteredFunction] = {}
        self._transactions = transactions
        self._traits = ScenarioOptions()

    def __repr__(self) -> str:
        return f"<scenario {self.name}: {', '.join(self.operations) or 'no operations'}>"

    @property
    def has_transactions(self) -> bool:
        """Whether the scenario uses transactions: it was created with ``transactions=True``, or one of its functions
        has the ``transaction`` option."""
        steps = (*self.load_steps, *self.operations.values())
        return self._transactions or any(step.transaction or step._transaction_mode_callback for step in steps)  # noqa: SLF001  ours

    @property
    def loads_in_blocks(self) -> bool:
        """Whether the initial data is written in batches ("blocks") rather than record by record. True if the scenario
        creates its own tables (``@scenario.schema``) and lists them in ``tables``."""
        return bool(self.schema_steps) and self._has_tables

    @property
    def _loads_records(self) -> bool:
        """Whether a load writes records, rather than only creating empty tables."""
        return bool(self._load_steps)

    @property
    def load_steps(self) -> list[RegisteredFunction]:
        """The functions that write the initial data (``@scenario.load``), in the order in which they run."""
        if not self._load_steps and (self.schema_steps or self._after_load_steps):
            return [_NO_OP_DATA_LOADER]
        return list(self._load_steps.values())

    @property
    def load_step(self) -> RegisteredFunction | None:
        """The first data-loading function registered with ``@scenario.load``."""
        return next(iter(self.load_steps), None)

    def _step_seed(self, step: RegisteredFunction, seed: int) -> int:
        """Derive a separate random seed for each data-loading function, so that two functions do not generate the same
        values."""
        index = self.load_steps.index(step) if step in self.load_steps else 0
        return (seed + index * _SEED_OFFSET_PER_LOAD_STEP) % 2**64 if index else seed

    @property
    def _before_run_hooks_that_write(self) -> list[RegisteredFunction]:
        """The ``before_run`` hooks that write to the database."""
        return [step for step in self.lookups.values() if step.writes]

    @property
    def steps(self) -> list[RegisteredFunction]:
        """All of the scenario's load steps, hooks, operations and checks."""
        named = (self.schema_steps, self.lookups, self._connect_steps, self.operations, self.checks, self._drop_steps)
        return [
            *self.load_steps,
            *self._after_load_steps.values(),
            *(step for steps in named for step in steps.values()),
        ]

    def parameter(
        self,
        name: str,
        default: bool | float | str,
        meaning: str = "",
        *,
        minimum: float | None = None,
        maximum: float | None = None,
        choices: Sequence[str] = (),
        subset: bool = False,
    ) -> None:
        """Declare a parameter, which ``-p NAME=VALUE`` sets. The parameter has the type of its default, and is passed
        to each function that has an argument of this name.

        If the load uses the parameter, later runs and checks must use the same value. With ``subset=True``, they may
        also use a lower value: for example, load 100 warehouses and run on 10 of them.
        """
        _check_name(name, "a parameter")
        if find_property(name.lower()) is not None:
            raise UsageError(f"{name} is a property of ycsbpy: use it without declaring it, or choose another name")
        if type(default) not in _PROPERTY_KIND_BY_TYPE or (choices and not isinstance(default, str)):
            wanted = "a str, because it has choices" if choices else "a bool, int, float or str"
            raise UsageError(f"{name}: the default must be {wanted}, not {default!r:.40}")
        if subset:
            if type(default) is not int:
                raise UsageError(f"{name}: the default must be an int, because it has subset, not {default!r:.40}")
            self._subset_parameters.add(name)
        register_secrets(name, format_value(default))
        self._parameter_defaults[name] = default
        kind = Kind.CHOICE if choices else _PROPERTY_KIND_BY_TYPE[type(default)]
        try:
            self.parameters[name] = Property(
                name, kind, format_value(default), meaning, choices=tuple(choices), minimum=minimum, maximum=maximum
            )
        except ValueError as error:
            raise UsageError(str(error)) from None

    def derive(self, name: str, function: Callable[..., object]) -> None:
        """Declare a value that is computed from the workload's settings before the measurement starts.

        For example, ``derive("districts", lambda warehouses: 10 * warehouses)`` reads the parameter ``warehouses``.
        Your decorated functions can then take an argument ``districts`` to receive the result.

        ``function`` is a plain function or a class, and may be called more than once. It can raise ``UsageError`` to
        reject the settings.
        """
        _check_name(name, "a derived value")
        if name in ("db", "draw") or name in self._derived or find_property(name.lower()) is not None:
            raise UsageError(f"{name} is already a property or another argument; choose another name")
        if not callable(function) or inspect.iscoroutinefunction(function):
            raise UsageError(f"{name}: derive needs a plain function or a class, not {function!r:.40}")
        step = _wrap_parameter_callback(name, function)
        if name in self._argument_names([step]):
            raise UsageError(f"{name} cannot be derived from itself")
        self._derived[name] = step
        self._check_argument_name_clashes()

    def _check_argument_name_clashes(self) -> None:
        for name in self._derived:
            if name in self.parameters or name in self.lookups:
                raise UsageError(f"{name} is a parameter or a function of before_run, so it cannot also be derived")

    def _argument_names(self, steps: Iterable[RegisteredFunction]) -> list[str]:
        """Return the names of all inputs that the given user functions depend on.

        These are the functions' argument names. If an argument is a computed value (``Scenario.derive``), the inputs of
        that computation are included too.
        """
        names = [argument.name for step in steps for argument in step.arguments]
        if derived := [self._derived[name] for name in names if name in self._derived]:
            names += self._argument_names(derived)
        return list(dict.fromkeys(names))

    @overload
    def operation[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT: ...
    @overload
    def operation[AsyncFunctionT: AsyncUserFunction](
        self,
        /,
        *,
        weight: OperationWeight = 1,
        transaction: TransactionMode | Callable[..., TransactionMode] = False,
        name: str = "",
        expect: Sequence[str] = (),
        reads_values: bool = True,
    ) -> Callable[[AsyncFunctionT], AsyncFunctionT]: ...
    def operation(
        self,
        function: AsyncUserFunction | None = None,
        /,
        *,
        weight: OperationWeight = 1,
        transaction: TransactionMode | Callable[..., TransactionMode] = False,
        name: str = "",
        expect: Sequence[str] = (),
        reads_values: bool = True,
    ) -> Callable[..., Any]:
        """Register a function as a benchmark operation. Decorate ``async def NAME(db, draw)``, where ``db`` is the
        database handle and ``draw`` generates random values.

        ``weight`` is the operation's relative frequency, which ``-p weight.NAME=N`` overrides.

        ``transaction`` runs the function as one transaction, which is retried with the same random values after a
        conflict:

        - With SQL, pass an isolation level such as ``"serializable"``, or ``True`` for the server's default.
        - With the key-value API, pass ``"optimistic"``, ``"pessimistic"``, or ``True`` to follow ``tikv.pessimistic``.

        ``weight`` and ``transaction`` can be functions of parameters that were declared earlier, such as ``lambda
        writes: 5 if writes else 0``.

        ``expect`` names server errors that are counted but do not fail the operation, such as ``"duplicate_key"``. If
        the function does not catch such an error, the operation ends and its transaction is rolled back.

        ``reads_values=False`` declares that the function reads no values from the rows of ``db.sql``, although it may
        test whether there are any. Rows are then not decoded, and the native engine can run the operation if the
        scenario is ``stateless``.
        """

        def add(function: AsyncUserFunction) -> AsyncUserFunction:
            step = _inspect_user_function(function, ("db", "draw"), name, transaction=False)
            _check_name(step.name, "an operation")
            step = self._with_transaction_mode(self._with_weight(step, weight), transaction)
            step = replace(step, expected=validate_expected_errors(expect, step.name), reads_values=reads_values)
            if step.name.upper() == TOTAL:
                raise UsageError(f"{step.name}: results use this name for all operations together; choose another")
            _add_step(self.operations, step)
            if len(self.operations) > _MAX_DECLARED_OPERATIONS:
                raise UsageError(f"a scenario can have at most {_MAX_DECLARED_OPERATIONS} operations")
            return function

        return add if function is None else add(function)

    def _with_weight(self, step: RegisteredFunction, weight: OperationWeight) -> RegisteredFunction:
        if not callable(weight):
            return replace(step, weight=validate_weight(weight, step.name))
        function = _wrap_parameter_callback(f"the weight of {step.name}", weight)
        default_value = validate_weight(self._call_with_default_parameters(function), step.name)
        return replace(step, weight=default_value, weight_function=function)

    def _with_transaction_mode(
        self, step: RegisteredFunction, transaction: TransactionMode | Callable[..., TransactionMode]
    ) -> RegisteredFunction:
        if not callable(transaction):
            return replace(step, transaction=validate_transaction_mode(transaction, step.name))
        function = _wrap_parameter_callback(f"the transaction of {step.name}", transaction)
        default_value = validate_transaction_mode(self._call_with_default_parameters(function), step.name)
        return replace(step, transaction=default_value, _transaction_mode_callback=function)

    def _call_with_default_parameters(self, function: RegisteredFunction) -> object:
        defaults = {}
        for argument in function.arguments:
            if argument.name in self.parameters:
                defaults[argument.name] = self._parameter_defaults[argument.name]
            elif argument.default is argument.empty:
                raise UsageError(f"{function.name}: declare the parameter {argument.name} before the operation")
        return function.function(**defaults)

    @overload
    def load[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT: ...
    @overload
    def load[AsyncFunctionT: AsyncUserFunction](
        self, /, *, transaction: TransactionMode = False, count: RecordCountOrCallback | None = None
    ) -> Callable[[AsyncFunctionT], AsyncFunctionT]: ...
    def load(
        self,
        function: AsyncUserFunction | None = None,
        /,
        *,
        transaction: TransactionMode = False,
        count: RecordCountOrCallback | None = None,
    ) -> Callable[..., Any]:
        """Declare a function that writes one record of the initial data. A record may span several rows or keys.

        Decorate ``async def NAME(db, draw)``. ``db`` is the database handle, and ``draw`` is a random value generator.
        ``draw.number`` is the number of the record to write, starting at 0.

        ``count`` is the number of records; by default, the setting ``recordcount``. It can also be a callback, such as
        ``lambda recordcount: recordcount // 10``.

        Records are written in any order, and ``--resume`` may write some again. Several load functions run one after
        another.
        """

        def add(function: AsyncUserFunction) -> AsyncUserFunction:
            step = _inspect_user_function(function, ("db", "draw"), "", transaction)
            _check_name(step.name, "a load step")
            if step.name.upper() == TOTAL:
                raise UsageError(f"{step.name}: results use this name for all steps together; choose another")
            _add_step(self._load_steps, replace(step, count=_parse_record_count(count, step.name)))
            if len(self._load_steps) > _MAX_LOAD_STEPS:
                raise UsageError(f"a scenario can have at most {_MAX_LOAD_STEPS} load steps")
            return function

        return add if function is None else add(function)

    @overload
    def after_load[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT: ...
    @overload
    def after_load[AsyncFunctionT: AsyncUserFunction](
        self, /, *, for_each: Callable[..., Iterable[object]]
    ) -> Callable[[AsyncFunctionT], AsyncFunctionT]: ...
    def after_load(
        self, function: AsyncUserFunction | None = None, /, *, for_each: Callable[..., Iterable[object]] | None = None
    ) -> Callable[..., Any]:
        """Declare a function that runs after the data is loaded, for example to build indexes.

        Decorate ``async def NAME(db)``, which is called once, outside a transaction. If it fails, the load is
        incomplete, and ``--resume`` calls it again.

        To call it once per item, decorate ``async def NAME(db, item)`` and pass a callback such as ``for_each=lambda:
        ["orders", "stock"]``. The callback can take the scenario's parameters by name. Up to ``min(threadcount, 16)``
        items are processed in parallel.
        """

        def add(function: AsyncUserFunction) -> AsyncUserFunction:
            step = _inspect_user_function(
                function, ("db",) if for_each is None else ("db", "item"), "", transaction=False
            )
            _add_step(
                self._after_load_steps,
                replace(step, _argument_values_callback=_validate_optional_callback("for_each", for_each)),
            )
            return function

        return add if function is None else add(function)

    def schema[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT:
        """Declare a function that creates the scenario's tables. Decorate ``async def NAME(db)``; a load calls it
        before writing any records."""
        _add_step(self.schema_steps, _inspect_user_function(function, ("db",), "", transaction=False))
        return function

    @overload
    def before_run[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT: ...
    @overload
    def before_run[AsyncFunctionT: AsyncUserFunction](
        self, /, *, writes: bool = False
    ) -> Callable[[AsyncFunctionT], AsyncFunctionT]: ...
    def before_run(self, function: AsyncUserFunction | None = None, /, *, writes: bool = False) -> Callable[..., Any]:
        """Declare a hook that fetches data for the operations, such as the ids of customers.

        Decorate ``async def NAME(db)``, which is called before the measurement starts. Its result is passed to each
        operation that has an argument ``NAME``.

        Pass ``writes=True`` for a hook that changes the database, for example to reset a table. Such a hook runs before
        the read-only hooks, and only once per run, regardless of the number of workers.
        """

        def add(function: AsyncUserFunction) -> AsyncUserFunction:
            step = replace(_inspect_user_function(function, ("db",), "", transaction=False), writes=writes)
            if step.name in self.parameters or find_property(step.name.lower()) is not None:
                raise UsageError(f"{step.name} is a parameter or a property already; choose another name")
            _add_step(self.lookups, step)
            return function

        return add if function is None else add(function)

    def before_drop[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT:
        """Declare a cleanup function for database objects that ``ycsbpy drop`` would leave behind, such as a role.

        Decorate ``async def NAME(db)``, which is called just before ycsbpy drops the tables.

        You can drop an object that a table still uses: ycsbpy postpones that statement until the tables are gone.
        Objects that do not exist or belong to someone else are skipped.
        """
        _add_step(self._drop_steps, _inspect_user_function(function, ("db",), "", transaction=False))
        return function

    def on_connect[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT:
        """Set up each SQL session, for example with ``SET``. Decorate ``async def NAME(db)``, which is called on every
        client connection of a load or a run, also after a reconnect."""
        _add_step(self._connect_steps, _inspect_user_function(function, ("db",), "", transaction=False))
        return function

    @overload
    def check[AsyncFunctionT: AsyncUserFunction](self, function: AsyncFunctionT, /) -> AsyncFunctionT: ...
    @overload
    def check[AsyncFunctionT: AsyncUserFunction](self, /) -> Callable[[AsyncFunctionT], AsyncFunctionT]: ...
    def check(self, function: AsyncUserFunction | None = None, /) -> Callable[..., Any]:
        """Declare a consistency check by decorating ``async def NAME(db)``. The function reads the data and asserts
        their invariants. It may return a short message to show if the check passes. The commands ``verify data``, ``run
        --check`` and ``chaos`` run the checks."""
        if function is None:
            return self.check
        _add_step(self.checks, _inspect_user_function(function, ("db",), "", transaction=False))
        return function

    def traits(
        self,
        *,
        stateless: bool = False,
        external: Sequence[str] = (),
        find_size: AsyncUserFunction | None = None,
        key_ranges: Callable[..., Mapping[str, Sequence[int]]] | None = None,
        batch_sizes: Mapping[str, int] | None = None,
        partial_load: Mapping[str, bool | float | str] | None = None,
        growing: Sequence[str] | None = None,
        shrinking: Sequence[str] = (),
        tpmc: str = "",
        validate: Callable[..., Sequence[str] | None] | None = None,
    ) -> None:
        """Give ycsbpy optional hints about this workload. Call this once, at the end of your script.

        Hints for running the benchmark:

        - ``stateless``: True if your functions depend only on their arguments, and change only the database. ycsbpy can
          then run them in several processes, and call them with a fake database to find the SQL to prepare.
        - ``growing``: the names of the operations that add rows; by default, all. In a series of runs (``ycsbpy
          sweep``), the data is reloaded after such operations.
        - ``shrinking``: the names of the operations that delete rows which later runs need.
        - ``tpmc``: the name of the operation to report as tpmC, TPC-C's transactions per minute.
        - ``validate``: a callback that checks the settings. It receives ``"load"`` or ``"run"``, and returns warnings
          or raises ``UsageError``.

        Hints for loading data:

        - ``key_ranges``: a callback that returns the maximum of each primary key column, by table. For example,
          ``{"stock": [10, 500]}`` means keys from (1, 1) to (10, 500). ycsbpy uses this to spread the writes, and to
          split tables in advance (``--pre-split``).
        - ``batch_sizes``: the records per batch for each ``@scenario.load`` function, such as ``{"orders": 100}``. With
          more than 16 clients, batches are smaller.
        - ``partial_load``: the parameter values to use when a command loads only part of the data (``--shard`` or
          ``insertstart``). Such a command cannot run ``@scenario.after_load`` functions. Choose values with which your
          script needs none, for example by creating its indexes first.

        Hints for using tables that another tool, such as sysbench, has created:

        - ``external``: the names of your parameters that select such tables. If the user changes one, ycsbpy never
          loads or drops the tables.
        - ``find_size``: a callback ``async def NAME(db, given)`` that queries the size of tables that ycsbpy did not
          load. It returns settings, such as ``{"recordcount": 10000}``. ``given`` names the settings that the user
          chose; those are not overwritten.

        Every callback can also take your script's parameters as named arguments.
        """
        batch_sizes, partial_load = batch_sizes or {}, partial_load or {}
        for names, declared, noun in (
            ([*external, *partial_load], self.parameters, "parameter"),
            ([*batch_sizes], self._load_steps, "load step"),
            ([*(growing or ()), *shrinking, *filter(None, [tpmc])], self.operations, "operation"),
        ):
            if unknown := [name for name in names if name not in declared]:
                raise UsageError(f"traits: no {noun} {unknown[0]!r:.50} was declared before this line")
        if not all(isinstance(size, int) and size > 0 for size in batch_sizes.values()):
            raise UsageError("traits: each of batch_sizes must be a whole number, 1 or more")
        self._traits = ScenarioOptions(
            uses_no_global_state=stateless,
            params_selecting_existing_tables=external,
            table_size_callback=None
            if find_size is None
            else _inspect_user_function(find_size, ("db", "given"), "", transaction=False),
            primary_key_bounds_callback=_validate_optional_callback("key_ranges", key_ranges),
            batch_size_by_load_function=batch_sizes,
            overrides_when_loading_subset=partial_load,
            operations_that_insert_rows=growing,
            operations_that_delete_rows=shrinking,
            operation_counted_for_tpmc=tpmc,
            parameter_validator=_validate_optional_callback("validate", validate),
        )


def _inspect_user_function(
    function: AsyncUserFunction, positional: tuple[str, ...], name: str, transaction: TransactionMode
) -> RegisteredFunction:
    if not callable(function):
        raise UsageError(f"{function!r:.40} is not a function; name the decorator's arguments, as in weight=20")
    name = name or str(getattr(function, "__name__", ""))
    arguments = tuple(signature_of(function).parameters.values())
    if not inspect.iscoroutinefunction(function) or len(arguments) < len(positional):
        raise UsageError(f"write async def {name}({', '.join(positional)})")
    named = (one for one in arguments[len(positional) :] if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD))
    return RegisteredFunction(name, function, tuple(named), validate_transaction_mode(transaction, name))


def validate_transaction_mode(transaction: object, name: str) -> TransactionMode:
    """Return a decorator's ``transaction=`` argument unchanged, or raise ``UsageError`` if it is not a bool, a locking
    mode or an isolation level."""
    is_of_pgbench = isinstance(transaction, TransactionTexts)
    if not is_of_pgbench and transaction not in (False, True, "optimistic", "pessimistic", *ISOLATION_LEVELS):
        raise UsageError(
            f'{name}: transaction must be True, "optimistic", "pessimistic" or an isolation level such as '
            f'"serializable", not {transaction!r:.40}'
        )
    return cast("TransactionMode", transaction)


def validate_weight(weight: object, name: str) -> float:
    """Return an operation's weight as a float, or raise ``UsageError`` if it is invalid."""
    if not isinstance(weight, int | float) or not 0 <= weight < math.inf:
        raise UsageError(f"{name}: weight must be a number, 0 or more, not {weight!r:.40}")
    return float(weight)


def _parse_record_count(count: RecordCountOrCallback | None, name: str) -> int | RegisteredFunction | None:
    if count is None or (isinstance(count, int) and 0 <= count <= MAX_RECORDS_PER_LOAD_STEP):
        return count
    if not callable(count) or inspect.iscoroutinefunction(count):
        raise UsageError(
            f"{name}: count must be a whole number, 0 or more, or a plain function such as "
            f"lambda recordcount: recordcount // 10, not {count!r:.40}"
        )
    return _wrap_parameter_callback(f"the count of {name}", count)


def _wrap_parameter_callback(name: str, function: Callable[..., object]) -> RegisteredFunction:
    """Store a user's callback together with its argument names. The names select the settings to pass: ``lambda
    warehouses: …`` will receive the setting ``warehouses``."""
    arguments = signature_of(function).parameters.values()
    named = (one for one in arguments if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD))
    return RegisteredFunction(name, cast("AsyncUserFunction", function), tuple(named))


def _validate_optional_callback(name: str, function: Callable[..., object] | None) -> RegisteredFunction | None:
    if function is not None and (not callable(function) or inspect.iscoroutinefunction(function)):
        raise UsageError(f"{name} must be a plain function that takes parameters by name, not {function!r:.40}")
    return None if function is None else _wrap_parameter_callback(name, function)


def validate_table_names(tables: object) -> tuple[str, ...]:
    """Return the ``tables=`` names without duplicates. Raises ``UsageError`` unless they are a list of names."""
    names = list(tables) if isinstance(tables, Iterable) and not isinstance(tables, str) else None
    if names is None or not all(isinstance(name, str) and name for name in names):
        raise UsageError(f'tables must be a list of names, such as ["account"], not {tables!r:.40}')
    return tuple(dict.fromkeys(names))


def _add_step(steps: dict[str, RegisteredFunction], step: RegisteredFunction) -> None:
    """Register a scenario function under its name. Raises ``UsageError`` if a file defines the name twice.

    In a notebook, the new function replaces the old one, so that cells can be rerun.
    """
    if step.name in steps and "__file__" in getattr(step.function, "__globals__", ()):
        raise UsageError(f"{step.name} is defined twice")
    steps[step.name] = step


def _check_name(name: str, what: str) -> None:
    if not _VALID_IDENTIFIER_PATTERN.fullmatch(name):
        raise UsageError(f"{name!r:.50} cannot be the name of {what}; use up to 40 ASCII letters, digits and _")
