"""Stores each record as a JSON string. An update reads the record first, unless it replaces all fields."""

from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE
from ycsbpy.databases.common.records import (
    BAD_RECORD_RESULT,
    NOT_FOUND_RESULT,
    OK_RESULT,
    from_json,
    to_json,
    update_json,
)
from ycsbpy.databases.redis.connection import encode_command
from ycsbpy.databases.redis.layouts import UNCONFIRMED_WRITE_RESULT, RecordLayout
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.redis.layouts import RecordWrite


class JsonStringLayout(RecordLayout):
    def encode_read_command(self, key: bytes, fields: Sequence[str] | None) -> bytes:
        return encode_command((b"GET", key))

    def parse_read_reply(self, reply: Any, fields: Sequence[str] | None) -> Result:
        return NOT_FOUND_RESULT if reply is None else self._fields.build_read_result(from_json(reply), fields)

    async def insert(self, writes: Sequence[RecordWrite]) -> list[Result]:
        commands = [(key, encode_command((b"SET", key, to_json(values)))) for key, values in writes]
        return [
            _parse_set_reply(reply, UNCONFIRMED_WRITE_RESULT)
            for reply in await self._router.send_all(WRITE_OUTCOME_IF_NO_RESPONSE, commands)
        ]

    async def update(self, writes: Sequence[RecordWrite]) -> list[Result]:
        keys = list({key: None for key, values in writes if not self._has_all_fields(values)})
        replies = await self._router.send_all(
            READ_OUTCOME_IF_NO_RESPONSE, [(key, self.encode_read_command(key, None)) for key in keys]
        )
        stored = dict(zip(keys, replies, strict=True))
        texts = []
        for key, values in writes:
            text = _apply_update(stored[key], values) if key in stored else to_json(values)
            if key in stored:
                stored[key] = text  # later writes in the batch build on this one
            texts.append((key, text))
        commands = [(key, encode_command((b"SET", key, text, b"XX"))) for key, text in texts if isinstance(text, bytes)]
        results = (
            _parse_set_reply(reply, NOT_FOUND_RESULT)
            for reply in await self._router.send_all(WRITE_OUTCOME_IF_NO_RESPONSE, commands)
        )
        return [next(results) if isinstance(text, bytes) else text for _, text in texts]


def _parse_set_reply(reply: object, if_nil: Result) -> Result:
    """Convert the reply to ``SET`` to a ``Result``. Return ``if_nil`` for a nil reply, which ``SET … XX`` gives if the
    key does not exist."""
    if reply == b"OK":
        return OK_RESULT
    if reply is None:
        return if_nil
    return reply if isinstance(reply, Result) else UNCONFIRMED_WRITE_RESULT


def _apply_update(stored: bytes | Result | None, values: Mapping[str, bytes]) -> bytes | Result:
    if stored is None:
        return NOT_FOUND_RESULT
    if isinstance(stored, Result):
        return stored
    return update_json(stored, values) or BAD_RECORD_RESULT
