"""``Scenario``: what a user declares. Mistakes in a declaration raise ``UsageError`` at once."""

from __future__ import annotations

import inspect
import math
import re
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Literal, TypeVar, cast, overload

from ycsbpy.config.masking import remember
from ycsbpy.config.properties import find_property
from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind, shown
from ycsbpy.drivers.access import ISOLATION_LEVELS
from ycsbpy.errors import UsageError
from ycsbpy.ops import TOTAL
from ycsbpy.scenario.expected import checked_names

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = [
    "MOST_RECORDS",
    "RETRIES",
    "Function",
    "Scenario",
    "Step",
    "checked_mode",
    "checked_tables",
    "checked_weight",
]

Function = Callable[..., Coroutine[Any, Any, Any]]
Count = int | Callable[..., int]
Weight = float | Callable[..., float]
Decorated = TypeVar("Decorated", bound=Function)
Mode = (
    bool | Literal["optimistic", "pessimistic", "read uncommitted", "read committed", "repeatable read", "serializable"]
)

MOST_RECORDS = 2**56
"""In one load step."""
RETRIES = 100
"""How often a transaction is repeated, unless ``txn.retries`` says otherwise."""

_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,39}")
_KINDS = {bool: Kind.BOOL, int: Kind.INT, float: Kind.FLOAT, str: Kind.TEXT}
_MOST_OPERATIONS = _MOST_LOAD_STEPS = 100
_SEED_STRIDE = 0x9E37_79B9_7F4A_7C15


@dataclass(frozen=True, slots=True)
class Step:
    """An operation, a load step or a check. ``arguments`` are those of its function after ``db`` and ``draw``."""

    name: str
    function: Function
    arguments: tuple[inspect.Parameter, ...]
    transaction: Mode = False
    weight: float = 1
    expected: frozenset[str] = frozenset()
    count: int | Step | None = None
    """The records of a load step, or the function that returns their number; ``None`` for ``recordcount``."""
    writes: bool = False
    """Whether a function of ``before_run`` may write."""
    weight_function: Step | None = None
    """Returns the weight for the parameters of a command. ``weight`` is then the one for their defaults."""
    transaction_function: Step | None = None
    """Returns ``transaction`` for the parameters of a command."""


async def _write_nothing(_db: object, _draw: object) -> None:
    pass


_ONLY_SCHEMA = Step("no_load_step", _write_nothing, ())
"""Stands in for the load step of a scenario whose tables begin empty, so that a load creates them."""


class Scenario:
    """The workload of your application: named operations, load steps, parameters and checks.

    ``name`` is also the default table. A load step without a ``count`` has ``recordcount`` records. The data are
    transactional if a step has ``transaction``, or with ``transactions``; otherwise they are raw. Without
    ``read_timestamps``, a ``get`` of transactional data outside a transaction asks PD for no timestamp. ``atomic`` is
    TiKV's mode for raw data that ``compare_and_swap`` needs. ``properties`` are further defaults, such as
    ``{"threadcount": 64}``.

    ``tables`` names what the schema and the load create with ``db.sql`` or ``db.command``: tables, collections, or
    prefixes of keys on Redis. ``drop`` deletes them, and the other objects that the schema has created in SQL. If the
    names depend on parameters, pass a function that returns the names; its arguments are filled by name.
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
        self.tables = () if callable(tables) else checked_tables(tables)
        self._tables_function = _plain_step("tables", tables) if callable(tables) else None
        self._has_tables = bool(tables)
        self.read_timestamps = read_timestamps
        self.atomic = atomic
        self.properties = {"table": name, "recordcount": recordcount, "operationcount": 1000, **(properties or {})}
        self.parameters: dict[str, Property] = {}
        self._parameter_defaults: dict[str, object] = {}
        self._subset_parameters: set[str] = set()
        self._derived: dict[str, Step] = {}
        self.operations: dict[str, Step] = {}
        self._load_steps: dict[str, Step] = {}
        self._after_load_steps: dict[str, Step] = {}
        self.checks: dict[str, Step] = {}
        self.schema_steps: dict[str, Step] = {}
        self.lookups: dict[str, Step] = {}
        self._connect_steps: dict[str, Step] = {}
        self._drop_steps: dict[str, Step] = {}
        self._transactions = transactions

    def __repr__(self) -> str:
        return f"<scenario {self.name}: {', '.join(self.operations) or 'no operations'}>"

    @property
    def has_transactions(self) -> bool:
        """Whether the scenario is written for transactional data."""
        steps = (*self.load_steps, *self.operations.values())
        return self._transactions or any(step.transaction or step.transaction_function for step in steps)

    @property
    def loads_in_blocks(self) -> bool:
        """Whether an operation of the load has several records, as it has for the tables of a schema."""
        return bool(self.schema_steps) and self._has_tables

    @property
    def _loads_records(self) -> bool:
        """Whether a load does more than to create empty tables."""
        return bool(self._load_steps)

    @property
    def load_steps(self) -> list[Step]:
        """The load steps in their order."""
        if not self._load_steps and (self.schema_steps or self._after_load_steps):
            return [_ONLY_SCHEMA]
        return list(self._load_steps.values())

    @property
    def load_step(self) -> Step | None:
        """The first load step."""
        return next(iter(self.load_steps), None)

    def _seed_of(self, step: Step, seed: int) -> int:
        """The seed of a step's draws. The records with one number in two load steps must not draw the same."""
        place = self.load_steps.index(step) if step in self.load_steps else 0
        return (seed + place * _SEED_STRIDE) % 2**64 if place else seed

    @property
    def _resets(self) -> list[Step]:
        """The functions of ``before_run`` that write."""
        return [step for step in self.lookups.values() if step.writes]

    @property
    def steps(self) -> list[Step]:
        """All functions that were declared."""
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
        """Declare a parameter, which ``-p NAME=VALUE`` sets. It has the type of its default. Each function with an
        argument of this name gets its value.

        If the load uses the parameter, runs and checks must have the same value. ``subset`` allows them a lower value.
        Use it for a parameter that counts parts of the data, such as warehouses."""
        _check_name(name, "a parameter")
        if find_property(name.lower()) is not None:
            raise UsageError(f"{name} is a property of ycsbpy: use it without declaring it, or choose another name")
        if type(default) not in _KINDS or (choices and not isinstance(default, str)):
            wanted = "a str, because it has choices" if choices else "a bool, int, float or str"
            raise UsageError(f"{name}: the default must be {wanted}, not {default!r:.40}")
        if subset:
            if type(default) is not int:
                raise UsageError(f"{name}: the default must be an int, because it has subset, not {default!r:.40}")
            self._subset_parameters.add(name)
        remember(name, shown(default))
        self._parameter_defaults[name] = default
        kind = Kind.CHOICE if choices else _KINDS[type(default)]
        try:
            self.parameters[name] = Property(
                name, kind, shown(default), meaning, choices=tuple(choices), minimum=minimum, maximum=maximum
            )
        except ValueError as error:
            raise UsageError(str(error)) from None

    def derive(self, name: str, function: Callable[..., object]) -> None:
        """Declare a value that is computed from parameters before the clock starts. Each function with an argument of
        this name gets it. ``function`` is a plain function or a class, whose arguments are filled by name; it is called
        several times, and can raise ``UsageError`` to refuse the parameters."""
        _check_name(name, "a derived value")
        if name in ("db", "draw") or name in self._derived or find_property(name.lower()) is not None:
            raise UsageError(f"{name} is already a property or another argument; choose another name")
        if not callable(function) or inspect.iscoroutinefunction(function):
            raise UsageError(f"{name}: derive needs a plain function or a class, not {function!r:.40}")
        step = _plain_step(name, function)
        if name in self._inputs_of([step]):
            raise UsageError(f"{name} cannot be derived from itself")
        self._derived[name] = step
        self._check_derived_names()

    def _check_derived_names(self) -> None:
        for name in self._derived:
            if name in self.parameters or name in self.lookups:
                raise UsageError(f"{name} is a parameter or a function of before_run, so it cannot also be derived")

    def _inputs_of(self, steps: Iterable[Step]) -> list[str]:
        """The argument names of these steps, including the arguments of the derived values that the steps use."""
        names = [argument.name for step in steps for argument in step.arguments]
        if derived := [self._derived[name] for name in names if name in self._derived]:
            names += self._inputs_of(derived)
        return list(dict.fromkeys(names))

    @overload
    def operation(self, function: Decorated, /) -> Decorated: ...
    @overload
    def operation(
        self,
        /,
        *,
        weight: Weight = 1,
        transaction: Mode | Callable[..., Mode] = False,
        name: str = "",
        expect: Sequence[str] = (),
    ) -> Callable[[Decorated], Decorated]: ...
    def operation(
        self,
        function: Function | None = None,
        /,
        *,
        weight: Weight = 1,
        transaction: Mode | Callable[..., Mode] = False,
        name: str = "",
        expect: Sequence[str] = (),
    ) -> Callable[..., Any]:
        """Decorate ``async def NAME(db, draw)``. A run chooses its operations by their ``weight``, which
        ``-p weight.NAME=N`` changes. It can be a function of parameters that were declared before, such as
        ``lambda writes: 5 if writes else 0``.

        With ``transaction``, the function is one transaction, and is called again with the same draws after a conflict.
        Write ``"optimistic"``, ``"pessimistic"``, or ``True`` to let ``tikv.pessimistic`` decide. With ``db.sql``,
        write an isolation level such as ``"serializable"``, or ``True`` for the server's default. Like the weight, it
        can be a function of parameters.

        ``expect`` names refusals of the server that are no failures, such as ``"duplicate_key"``. They are counted. One
        that the function does not catch ends the operation, and rolls its transaction back.
        """

        def add(function: Function) -> Function:
            step = _make_step(function, ("db", "draw"), name, transaction=False)
            _check_name(step.name, "an operation")
            step = self._with_transaction(self._with_weight(step, weight), transaction)
            step = replace(step, expected=checked_names(expect, step.name))
            if step.name.upper() == TOTAL:
                raise UsageError(f"{step.name}: results use this name for all operations together; choose another")
            _add_step(self.operations, step)
            if len(self.operations) > _MOST_OPERATIONS:
                raise UsageError(f"a scenario can have at most {_MOST_OPERATIONS} operations")
            return function

        return add if function is None else add(function)

    def _with_weight(self, step: Step, weight: Weight) -> Step:
        if not callable(weight):
            return replace(step, weight=checked_weight(weight, step.name))
        function = _plain_step(f"the weight of {step.name}", weight)
        usual = checked_weight(self._call_with_defaults(function), step.name)
        return replace(step, weight=usual, weight_function=function)

    def _with_transaction(self, step: Step, transaction: Mode | Callable[..., Mode]) -> Step:
        if not callable(transaction):
            return replace(step, transaction=checked_mode(transaction, step.name))
        function = _plain_step(f"the transaction of {step.name}", transaction)
        usual = checked_mode(self._call_with_defaults(function), step.name)
        return replace(step, transaction=usual, transaction_function=function)

    def _call_with_defaults(self, function: Step) -> object:
        defaults = {}
        for argument in function.arguments:
            if argument.name in self.parameters:
                defaults[argument.name] = self._parameter_defaults[argument.name]
            elif argument.default is argument.empty:
                raise UsageError(f"{function.name}: declare the parameter {argument.name} before the operation")
        return function.function(**defaults)

    @overload
    def load(self, function: Decorated, /) -> Decorated: ...
    @overload
    def load(self, /, *, transaction: Mode = False, count: Count | None = None) -> Callable[[Decorated], Decorated]: ...
    def load(
        self, function: Function | None = None, /, *, transaction: Mode = False, count: Count | None = None
    ) -> Callable[..., Any]:
        """Decorate ``async def NAME(db, draw)``, which writes the record ``draw.number``, with any number of keys. It
        is called for each number below ``count``, in any order; ``--resume`` may repeat some.

        ``count`` is a number, or a function such as ``lambda recordcount: recordcount // 10``, whose arguments are
        filled by name. The default is ``recordcount``. A step begins when those declared before it are complete.
        """

        def add(function: Function) -> Function:
            step = _make_step(function, ("db", "draw"), "", transaction)
            _check_name(step.name, "a load step")
            if step.name.upper() == TOTAL:
                raise UsageError(f"{step.name}: results use this name for all steps together; choose another")
            _add_step(self._load_steps, replace(step, count=_make_count(count, step.name)))
            if len(self._load_steps) > _MOST_LOAD_STEPS:
                raise UsageError(f"a scenario can have at most {_MOST_LOAD_STEPS} load steps")
            return function

        return add if function is None else add(function)

    def after_load(self, function: Decorated, /) -> Decorated:
        """Decorate ``async def NAME(db)``, which is called once after the load steps, outside a transaction, to build
        indexes for example. The load is complete only after it, and ``--resume`` calls it again until it is."""
        _add_step(self._after_load_steps, _make_step(function, ("db",), "", transaction=False))
        return function

    def schema(self, function: Decorated, /) -> Decorated:
        """Decorate ``async def NAME(db)``, which creates the scenario's ``tables``. A load calls it first."""
        _add_step(self.schema_steps, _make_step(function, ("db",), "", transaction=False))
        return function

    @overload
    def before_run(self, function: Decorated, /) -> Decorated: ...
    @overload
    def before_run(self, /, *, writes: bool = False) -> Callable[[Decorated], Decorated]: ...
    def before_run(self, function: Function | None = None, /, *, writes: bool = False) -> Callable[..., Any]:
        """Decorate ``async def NAME(db)``, which reads what the operations need, such as the ids of an application's
        customers. It is called before the clock starts. Each operation with an argument ``NAME`` gets its result.

        With ``writes``, it may change the data, as a reset does. It is then called before those that only read, and
        once for the whole run, however many workers that has."""

        def add(function: Function) -> Function:
            step = replace(_make_step(function, ("db",), "", transaction=False), writes=writes)
            if step.name in self.parameters or find_property(step.name.lower()) is not None:
                raise UsageError(f"{step.name} is a parameter or a property already; choose another name")
            _add_step(self.lookups, step)
            return function

        return add if function is None else add(function)

    def before_drop(self, function: Decorated, /) -> Decorated:
        """Decorate ``async def NAME(db)``, which removes what a drop does not know, such as a role. It is called only
        when ycsbpy deletes the scenario's data. A statement that a table still blocks is repeated after the tables are
        gone. One whose object does not exist, or is somebody else's, is skipped."""
        _add_step(self._drop_steps, _make_step(function, ("db",), "", transaction=False))
        return function

    def on_connect(self, function: Decorated, /) -> Decorated:
        """Decorate ``async def NAME(db)``, which sets up a session of an SQL server, as with ``SET``. It is called on
        each connection of the clients of a load or a run, also on one that replaces a lost one."""
        _add_step(self._connect_steps, _make_step(function, ("db",), "", transaction=False))
        return function

    @overload
    def check(self, function: Decorated, /) -> Decorated: ...
    @overload
    def check(self, /) -> Callable[[Decorated], Decorated]: ...
    def check(self, function: Function | None = None, /) -> Callable[..., Any]:
        """Decorate ``async def NAME(db)``, which reads the data and asserts what must hold. It may return a line about
        what it has seen. ``verify data``, ``run --check`` and ``chaos`` call it."""
        if function is None:
            return self.check
        _add_step(self.checks, _make_step(function, ("db",), "", transaction=False))
        return function


def _make_step(function: Function, first: tuple[str, ...], name: str, transaction: Mode) -> Step:
    if not callable(function):
        raise UsageError(f"{function!r:.40} is not a function; name the decorator's arguments, as in weight=20")
    name = name or str(getattr(function, "__name__", ""))
    arguments = tuple(inspect.signature(function).parameters.values())
    if not inspect.iscoroutinefunction(function) or len(arguments) < len(first):
        raise UsageError(f"write async def {name}({', '.join(first)})")
    named = (one for one in arguments[len(first) :] if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD))
    return Step(name, function, tuple(named), checked_mode(transaction, name))


def checked_mode(transaction: object, name: str) -> Mode:
    """Raises ``UsageError`` for what cannot be the ``transaction`` of a step."""
    if transaction not in (False, True, "optimistic", "pessimistic", *ISOLATION_LEVELS):
        raise UsageError(
            f'{name}: transaction must be True, "optimistic", "pessimistic" or an isolation level such as '
            f'"serializable", not {transaction!r:.40}'
        )
    return cast("Mode", transaction)


def checked_weight(weight: object, name: str) -> float:
    """Raises ``UsageError`` for what cannot be the weight of an operation."""
    if not isinstance(weight, int | float) or not 0 <= weight < math.inf:
        raise UsageError(f"{name}: weight must be a number, 0 or more, not {weight!r:.40}")
    return float(weight)


def _make_count(count: Count | None, name: str) -> int | Step | None:
    if count is None or (isinstance(count, int) and 0 <= count <= MOST_RECORDS):
        return count
    if not callable(count) or inspect.iscoroutinefunction(count):
        raise UsageError(
            f"{name}: count must be a whole number, 0 or more, or a plain function such as "
            f"lambda recordcount: recordcount // 10, not {count!r:.40}"
        )
    return _plain_step(f"the count of {name}", count)


def _plain_step(name: str, function: Callable[..., object]) -> Step:
    """The step of a function that gets only parameters, and no ``db``."""
    arguments = inspect.signature(function).parameters.values()
    named = (one for one in arguments if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD))
    return Step(name, cast("Function", function), tuple(named))


def checked_tables(tables: object) -> tuple[str, ...]:
    """The names of ``tables=``, each once. Raises ``UsageError`` if they are no list of names."""
    names = list(tables) if isinstance(tables, Iterable) and not isinstance(tables, str) else None
    if names is None or not all(isinstance(name, str) and name for name in names):
        raise UsageError(f'tables must be a list of names, such as ["account"], not {tables!r:.40}')
    return tuple(dict.fromkeys(names))


def _add_step(steps: dict[str, Step], step: Step) -> None:
    """Add a step. In a file, a second step of the same name is a mistake. In a notebook it replaces the first, because
    its cell was run again."""
    if step.name in steps and "__file__" in getattr(step.function, "__globals__", ()):
        raise UsageError(f"{step.name} is defined twice")
    steps[step.name] = step


def _check_name(name: str, what: str) -> None:
    if not _NAME.fullmatch(name):
        raise UsageError(f"{name!r:.50} cannot be the name of {what}; use up to 40 ASCII letters, digits and _")
