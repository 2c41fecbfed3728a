"""Stores each record as a JSON string. An update reads the record first, unless it replaces all fields."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.calls import READS, WRITES
from ycsbpy.databases.common.records import DONE, MISSING, NO_RECORD, changed_json, from_json, to_json
from ycsbpy.databases.redis.connection import packed
from ycsbpy.databases.redis.layouts import UNCONFIRMED, Layout
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.redis.layouts import Write

__all__ = ["Strings"]


class Strings(Layout):
    def read(self, key: bytes, fields: Sequence[str] | None) -> bytes:
        return packed((b"GET", key))

    def result(self, reply: Any, fields: Sequence[str] | None) -> Result:
        return MISSING if reply is None else self._fields.result(from_json(reply), fields)

    async def insert(self, writes: Sequence[Write]) -> list[Result]:
        commands = [(key, packed((b"SET", key, to_json(values)))) for key, values in writes]
        return [_result_of_set(reply, UNCONFIRMED) for reply in await self._router.send_all(WRITES, commands)]

    async def update(self, writes: Sequence[Write]) -> list[Result]:
        keys = list({key: None for key, values in writes if not self._is_whole(values)})
        replies = await self._router.send_all(READS, [(key, self.read(key, None)) for key in keys])
        stored = dict(zip(keys, replies, strict=True))
        texts = []
        for key, values in writes:
            text = _changed_record(stored[key], values) if key in stored else to_json(values)
            if key in stored:
                stored[key] = text  # later writes in the batch build on this one
            texts.append((key, text))
        commands = [(key, packed((b"SET", key, text, b"XX"))) for key, text in texts if isinstance(text, bytes)]
        results = (_result_of_set(reply, MISSING) for reply in await self._router.send_all(WRITES, commands))
        return [next(results) if isinstance(text, bytes) else text for _, text in texts]


def _result_of_set(reply: object, if_nil: Result) -> Result:
    """Convert the reply to ``SET`` to a ``Result``."""
    if reply == b"OK":
        return DONE
    if reply is None:
        return if_nil
    return reply if isinstance(reply, Result) else UNCONFIRMED


def _changed_record(stored: bytes | Result | None, values: Mapping[str, bytes]) -> bytes | Result:
    if stored is None:
        return MISSING
    if isinstance(stored, Result):
        return stored
    return changed_json(stored, values) or NO_RECORD
