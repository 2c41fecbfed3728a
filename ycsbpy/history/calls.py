"""Reads and writes history files, which log database calls for the linearizability check.

Each line is a JSON object for one call, which reads or replaces a whole record. Its ``value`` is a short hash of the
record, or ``null`` if there is no record. Times are in nanoseconds of one monotonic clock.

A call is logged only when it ends, so the file of a killed run lacks the writes that were in flight. Reads of their
values would look like violations. To make such files recognisable, a complete history ends with a marker line.
"""

import json
import math
from contextlib import closing
from hashlib import blake2b
from typing import TYPE_CHECKING, Any, NamedTuple, TextIO

from ycsbpy.config.input_files import MIB, numbered_lines, path_for_display
from ycsbpy.config.json_lines import field_error, get_enum_field, get_field_of_type, parse_json_object
from ycsbpy.errors import UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.ops import Outcome
from ycsbpy.processes.memory_limit import memory_limit

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ycsbpy.ops import Row


_END_MARKER_LINE = '{"kind": "end"}\n'
_HISTORY_FILE_FORMAT = VersionedFormat("history")
_IS_WRITE_BY_KIND = {"read": False, "write": True}
_OUTCOME_BY_NAME = {outcome.name.lower(): outcome for outcome in Outcome}
_MEMORY_BYTES_PER_HISTORY_CALL = 1000  # a generous estimate of the memory used during the check


class LoggedOperation(NamedTuple):
    """A logged read or write of one record, as input for the linearizability check.

    - ``value``: a hash of the record that was read or written; ``None`` if there was no record.
    - ``ended_ns``: infinite for a write whose outcome is unknown, because it can take effect at any later time.
    - ``may_have_applied``: False for a write that certainly did not take effect.
    """

    key: str
    is_write: bool
    value: str | None
    began_ns: float
    ended_ns: float
    may_have_applied: bool = True


def hash_row(row: Row | None) -> str | None:
    """Return a 64-bit hash of all fields of a record, or ``None`` if there is no record."""
    if row is None:
        return None
    digest = blake2b(digest_size=8)
    for name, value in row.items():
        digest.update(b"%d:%b%d:" % (len(name), name.encode(), len(value)))
        digest.update(value)
    return digest.hexdigest()


def write_call(
    file: TextIO, kind: str, key: bytes, value: str | None, began_ns: int, ended_ns: int, outcome: Outcome
) -> None:
    """Append one database call as a JSON line to the log for the linearizability check. ``kind`` is ``read`` or
    ``write``."""
    line: dict[str, object] = {"kind": kind, "key": key.decode("utf-8", "backslashreplace"), "value": value}
    line |= {
        "began_ns": began_ns,
        "ended_ns": ended_ns,
        "outcome": outcome.name.lower(),
        **_HISTORY_FILE_FORMAT.version_field,
    }
    file.write(json.dumps(line) + "\n")


def write_end_marker(file: TextIO) -> None:
    """Write the final line, which marks a history file as complete."""
    file.write(_END_MARKER_LINE)


def read_history(path: Path) -> tuple[list[LoggedOperation], bool]:
    """Read a history file, and return ``(calls, is_complete)``. Raises ``UsageError`` if the file is not a history.

    Two kinds of reads cannot be checked, and are skipped:

    - Reads that failed.
    - In the incomplete file of a killed run, reads of a value whose write was not logged.
    """
    with closing(numbered_lines(path, MIB)) as lines:
        return _parse_logged_operations(lines, path_for_display(path))


def _parse_logged_operations(lines: Iterator[tuple[int, str]], name: str) -> tuple[list[LoggedOperation], bool]:
    calls: list[LoggedOperation] = []
    max_calls = memory_limit() // _MEMORY_BYTES_PER_HISTORY_CALL
    for number, line in lines:
        members = None
        try:
            members = parse_json_object(line)
            _HISTORY_FILE_FORMAT.check_version(members, f"{name}:{number}")
            if str(members.get("kind")).lower() == "end":
                for later, _ in lines:
                    raise UsageError(f"{name}:{later}: the history ends before this line; check each history by itself")
                return calls, True
            call = _parse_call(members)
        except ValueError as error:
            if members is None and calls and not line.endswith("\n"):
                break  # the recording process was killed while it wrote this line
            raise UsageError(f"{name}:{number}: not a call of a history: {error}") from None
        if call is not None:
            calls.append(call)
        if len(calls) > max_calls:
            raise UsageError(f"{name}: too many calls; the limit with the memory here is {max_calls:,}")
    written = {(call.key, call.value) for call in calls if call.is_write}
    return [call for call in calls if (call.key, call.value) in written], False


def _parse_nanoseconds(line: dict[str, Any], name: str) -> int:
    text = line.get(name)
    is_quoted = isinstance(text, str) and text.isdecimal() and len(text) <= 20  # usual for numbers of 64 bits
    expected = "a number of nanoseconds"
    number = int(line[name]) if is_quoted else get_field_of_type(line, name, (int, float), expected)
    if not abs(number) < 2**64:  # also NaN
        raise field_error(line, name, expected)
    return int(number)


def _parse_call(line: dict[str, Any]) -> LoggedOperation | None:
    writes, outcome = (
        get_enum_field(line, "kind", _IS_WRITE_BY_KIND),
        get_enum_field(line, "outcome", _OUTCOME_BY_NAME),
    )
    if not writes and outcome not in (Outcome.OK, Outcome.NOT_FOUND):
        return None
    began, ended = _parse_nanoseconds(line, "began_ns"), _parse_nanoseconds(line, "ended_ns")
    if ended < began:
        raise ValueError("the call ends before it begins")
    key = str(get_field_of_type(line, "key", (str, int), "a string"))
    value = (
        None if line.get("value", "") is None else str(get_field_of_type(line, "value", (str, int), "a string or null"))
    )
    unknown = outcome is Outcome.UNKNOWN
    return LoggedOperation(key, writes, value, began, math.inf if unknown else ended, outcome is not Outcome.FAILED)
