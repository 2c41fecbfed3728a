"""Ends a job at the first operation whose fields do not fit its SQL table, before that operation is sent."""

import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from ycsbpy.ops import Operation, OpKind, Phase
    from ycsbpy.workload.base import Workload

_NO_COLUMN = -1
"""The length of a missing column, which is too short even for an empty value."""
# Constants, because a union would be built anew for each operation.
_VALUES_TYPES = (dict, Mapping)
_FIELDS_TYPES = (list, tuple)


def count_characters(value: object) -> int:
    """Return the room that a value needs in a text column. The driver reports a value of a wrong type."""
    return len(value.decode(errors="replace")) if isinstance(value, bytes | bytearray) else 0


def format_declaration(workload: Workload, names: Iterable[str], length: int) -> str:
    """Return the line that declares these fields, in a form that works with the imports of the class's module."""
    spellings = {name.lower(): name for name in names}
    arguments = [json.dumps(name, ensure_ascii=not name.isprintable()) for name in spellings.values()]
    if length:
        arguments.append(f"length={length}")
    call = f"Fields({', '.join(arguments)})"
    if "ycsbpy" in getattr(workload.draw, "__globals__", ()):
        return f"fields = ycsbpy.{call}"
    return f"from ycsbpy import Fields; fields = {call}"


class FieldCheck:
    """Compares the fields of operations with a table's columns. Any thread may use it."""

    def __init__(
        self,
        table: str,
        writable: Mapping[str, int],
        readable: Collection[str],
        advise: Callable[[Mapping[str, int]], str],
    ) -> None:
        """``writable`` has the length of each column that operations may write. All names are in lower case.

        ``advise`` gets the fields of all operations so far, each with its longest value, and returns the way forward.
        """
        self._table = table
        self._writable = writable
        self._readable = readable
        self._advise = advise
        self._longest: dict[str, int] = {}
        """The characters of each field's longest value that has passed the check."""
        self._read: set[str] = set()

    def check(self, operation: Operation) -> None:
        """Raise ``UsageError`` if the table cannot serve an operation. The driver reports whatever else is invalid."""
        values = getattr(operation, "values", None)
        if values is not None and isinstance(values, _VALUES_TYPES):
            for name, value in values.items():
                if type(value) is not bytes or len(value) > self._longest.get(name, _NO_COLUMN):
                    self._check_values(values)
                    break
        fields = getattr(operation, "fields", None)
        if fields is not None and isinstance(fields, _FIELDS_TYPES) and not self._read.issuperset(fields):
            self._check_fields_to_read([name for name in fields if isinstance(name, str)])

    def _check_values(self, values: Mapping[str, bytes]) -> None:
        lengths = {name: count_characters(value) for name, value in values.items() if isinstance(name, str)}
        for name, length in lengths.items():
            room = self._writable.get(name.lower(), _NO_COLUMN)
            if room == _NO_COLUMN:
                raise self._make_error(f"writes the undeclared field {printable(name)}", lengths)
            if length > room:
                what = f"writes {length:,} characters to {printable(name)}, which holds {room:,}"
                raise self._make_error(what, lengths)
        for name, length in lengths.items():
            self._longest[name] = max(length, self._longest.get(name, 0))

    def _check_fields_to_read(self, fields: list[str]) -> None:
        missing = [name for name in fields if name.lower() not in self._readable]
        if missing:
            raise self._make_error(f"reads the undeclared field {printable(missing[0])}", dict.fromkeys(missing, 0))
        self._read.update(fields)

    def _make_error(self, what: str, lengths: Mapping[str, int]) -> UsageError:
        used = self._longest.copy()
        for name, length in lengths.items():
            used[name] = max(length, used.get(name, 0))
        return UsageError(f"an operation on {self._table} {what}; {self._advise(used)}")


class CheckedWorkload:
    """Stands in for a workload during one phase, and passes each of its operations to a ``FieldCheck``."""

    def __init__(self, workload: Workload, field_check: FieldCheck) -> None:
        self._workload = workload
        self._field_check = field_check
        # Clients use these for each operation, and ``__getattr__`` is slow.
        self.checks = workload.checks
        self.completed = workload.completed

    def __getattr__(self, name: str) -> Any:
        return getattr(self._workload, name)

    def draw(self, phase: Phase, number: int) -> Operation:
        operation = self._workload.draw(phase, number)
        self._field_check.check(operation)
        return operation

    def draw_as(self, kind: OpKind, phase: Phase, number: int) -> Operation:
        operation = self._workload.draw_as(kind, phase, number)
        self._field_check.check(operation)
        return operation

    def for_thread(self) -> CheckedWorkload:
        copy = inherit_table_override(self._workload, self._workload.for_thread())
        return CheckedWorkload(copy, self._field_check)
