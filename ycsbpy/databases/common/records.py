"""Helpers for storing YCSB records in schemaless databases. They sort a record's fields, and encode it in the JSON
format that go-ycsb uses for Redis and etcd."""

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

OK_RESULT, NOT_FOUND_RESULT = Result(Outcome.OK), Result(Outcome.NOT_FOUND)
BAD_RECORD_RESULT = Result(
    Outcome.FAILED, error="bad_row", detail="the stored value is not a record in go-ycsb's layout"
)

_encode_json = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode


class RecordFieldSorter:
    """Puts a record's fields into the configured order. Unconfigured fields come last."""

    def __init__(self, config: Config) -> None:
        names = field_names(config)
        self._blank = dict.fromkeys(names, b"")
        self._positions = {name: position for position, name in enumerate(names)}

    def ordered_row(self, found: dict[str, bytes], wanted: Sequence[str] | None) -> Row:
        """Return the ``found`` fields in order, restricted to ``wanted`` unless that is ``None``."""
        if wanted is None and len(whole := self._blank | found) == len(found):
            return whole
        names = [name for name in (found if wanted is None else wanted) if name in found]
        names.sort(key=lambda name: self._positions.get(name, len(self._positions)))
        return {name: found[name] for name in names}

    def build_read_result(self, found: dict[str, bytes] | None, wanted: Sequence[str] | None) -> Result:
        """Build a read's result from the stored fields (``found``), keeping only the ``wanted`` fields, if given. The
        read fails if ``found`` is ``None``, which means an undecodable record."""
        return BAD_RECORD_RESULT if found is None else Result(Outcome.OK, self.ordered_row(found, wanted))


def encode_base64_values(values: Mapping[str, bytes]) -> dict[str, str]:
    return {name: b2a_base64(value, newline=False).decode() for name, value in values.items()}


def json_unsupported_reason(config: Config) -> str:
    """Return an error message if the configured field names may need escaping in JSON, which the native engine does not
    support. Otherwise return an empty string."""
    if is_json_safe_name(config.text("fieldnameprefix")):
        return ""
    return "fieldnameprefix has characters that JSON may escape"


def is_json_safe_name(name: str) -> bool:
    """Return whether every JSON encoder writes this field name without escapes."""
    return re.fullmatch(r"[\w .:-]*", name, re.ASCII) is not None


def to_json(values: Mapping[str, bytes]) -> bytes:
    """Encode a record as a JSON object with base64 values."""
    return _encode_json(encode_base64_values(values)).encode()


def from_json(data: bytes) -> dict[str, bytes] | None:
    """Decode a record written by ``to_json``. Return ``None`` if the data has another format."""
    try:
        return {name: a2b_base64(text, strict_mode=True) for name, text in json.loads(data.decode()).items()}
    except ValueError, TypeError, AttributeError, RecursionError:
        return None


def update_json(data: bytes, values: Mapping[str, bytes]) -> bytes | None:
    """Update fields in a JSON-encoded record. Return ``None`` if the data is not a JSON object."""
    try:
        return _encode_json(json.loads(data.decode()) | encode_base64_values(values)).encode()
    except ValueError, TypeError, RecursionError:
        return None
