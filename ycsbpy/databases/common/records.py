"""Records in databases without a schema: the order of their fields, and go-ycsb's JSON for Redis and etcd."""

from __future__ import annotations

import json
import re
from binascii import a2b_base64, b2a_base64
from typing import TYPE_CHECKING

from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.ops import Row

__all__ = [
    "DONE",
    "MISSING",
    "NO_RECORD",
    "Fields",
    "changed_json",
    "from_json",
    "json_obstacle",
    "needs_no_escapes",
    "to_json",
]

DONE, MISSING = Result(Outcome.OK), Result(Outcome.NOT_FOUND)
NO_RECORD = Result(Outcome.FAILED, error="bad_row", detail="the stored value is not a record in go-ycsb's layout")

_to_text = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode


class Fields:
    """The configured fields. A record may also have others, which follow them."""

    def __init__(self, config: Config) -> None:
        names = field_names(config)
        self._blank = dict.fromkeys(names, b"")
        self._positions = {name: position for position, name in enumerate(names)}

    def row(self, found: dict[str, bytes], wanted: Sequence[str] | None) -> Row:
        """The fields that were found, in order; only the ``wanted`` ones unless that is ``None``."""
        if wanted is None and len(whole := self._blank | found) == len(found):
            return whole
        names = [name for name in (found if wanted is None else wanted) if name in found]
        names.sort(key=lambda name: self._positions.get(name, len(self._positions)))
        return {name: found[name] for name in names}

    def result(self, found: dict[str, bytes] | None, wanted: Sequence[str] | None) -> Result:
        """The result of a read. ``found`` is ``None`` for a value that is no record."""
        return NO_RECORD if found is None else Result(Outcome.OK, self.row(found, wanted))


def in_base64(values: Mapping[str, bytes]) -> dict[str, str]:
    return {name: b2a_base64(value, newline=False).decode() for name, value in values.items()}


def json_obstacle(config: Config) -> str:
    """Why the native engine cannot read and write these records as JSON; an empty string if it can."""
    if needs_no_escapes(config.text("fieldnameprefix")):
        return ""
    return "fieldnameprefix has characters that JSON may escape"


def needs_no_escapes(name: str) -> bool:
    """Whether each encoder of JSON writes the name of a field as it is."""
    return re.fullmatch(r"[\w .:-]*", name, re.ASCII) is not None


def to_json(values: Mapping[str, bytes]) -> bytes:
    """An object with the values in base64."""
    return _to_text(in_base64(values)).encode()


def from_json(data: bytes) -> dict[str, bytes] | None:
    """The reverse of ``to_json``; ``None`` if the data are something else."""
    try:
        return {name: a2b_base64(text, strict_mode=True) for name, text in json.loads(data.decode()).items()}
    except (ValueError, TypeError, AttributeError, RecursionError):
        return None


def changed_json(data: bytes, values: Mapping[str, bytes]) -> bytes | None:
    """The result of ``to_json`` with some fields changed; ``None`` if the data are no object."""
    try:
        return _to_text(json.loads(data.decode()) | in_base64(values)).encode()
    except (ValueError, TypeError, RecursionError):
        return None
