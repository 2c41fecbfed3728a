"""Stores each record as a Redis hash.

A write is usually one ``HSET``, which returns the number of fields that it created. Two cases need further commands:

- An insert finds that fields already existed. It has overwritten an old record, whose extra fields must be deleted.
- An update finds that all its fields are new. If the record did not exist, ``HSET`` has created a stray hash, which
  must be deleted.
"""

import asyncio
from itertools import chain
from time import monotonic
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE
from ycsbpy.databases.common.records import NOT_FOUND_RESULT, OK_RESULT
from ycsbpy.databases.redis.connection import encode_command
from ycsbpy.databases.redis.layouts import RecordLayout, parse_count_reply
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.common.records import RecordFieldSorter
    from ycsbpy.databases.redis.layouts import RecordWrite
    from ycsbpy.databases.redis.router import KeyAndEncodedCommand, Router

_EXISTENCE_CHECKS_AFTER_NOT_FOUND = 1000
"""The number of updates that take a slower, safer path after an update has hit a missing key.

The safer path checks that the key exists before sending ``HSET``. Otherwise, ``HSET`` would create a partial record,
which readers could see until the driver deletes it.
"""
_STRAY_HASH_DELETE_TIMEOUT_S = 0.2
"""How long an existence check waits for a possibly stray Redis hash to disappear, before accepting it as a record.

A stray hash appears when a client updates a missing record with ``HSET``. That client deletes it shortly afterwards.
"""
_MAX_STRAY_HASH_DELETE_ATTEMPTS = 3
_MAX_REMEMBERED_MISSING_KEYS = 10_000
_KEY_EXISTENCE_POLL_INTERVAL_S = 0.002
_NO_FIELDS_RESULT = Result(Outcome.FAILED, error="no_fields", detail="a hash cannot be empty")


def parse_hash_reply(reply: list[bytes]) -> dict[str, bytes] | None:
    """Convert an ``HGETALL`` reply to a dict. Return ``None`` if a field name is not UTF-8."""
    try:
        return dict(zip(map(bytes.decode, reply[::2]), reply[1::2], strict=True))
    except ValueError:
        return None


class HashLayout(RecordLayout):
    def __init__(self, router: Router, fields: RecordFieldSorter, names: Sequence[str]) -> None:
        super().__init__(router, fields, names)
        self._expects_existing_record = True
        """Whether the next insert probably replaces a record. If so, the insert pipelines an ``HKEYS`` to find old
        fields to delete."""
        self._existence_checks_left = 0
        self._has_partial_records = False
        self._undo_deadlines: dict[bytes, float] = {}
        """For each missing key that an update's ``HSET`` has created: the time until which concurrent updates of that
        key may still be undoing their writes."""

    def encode_read_command(self, key: bytes, fields: Sequence[str] | None) -> bytes:
        return encode_command((b"HMGET", key, *fields) if fields else (b"HGETALL", key))

    def parse_read_reply(self, reply: Any, fields: Sequence[str] | None) -> Result | None:
        if not fields:
            return self._fields.build_read_result(parse_hash_reply(reply), fields) if reply else NOT_FOUND_RESULT
        found = {name: value for name, value in zip(fields, reply, strict=True) if value is not None}
        return self._fields.build_read_result(found, fields) if found else None

    async def insert(self, writes: Sequence[RecordWrite]) -> list[Result]:
        if not all(values for _, values in writes):
            return [(await self.insert([(key, values)]))[0] if values else _NO_FIELDS_RESULT for key, values in writes]
        last, last_values = {key: index for index, (key, _) in enumerate(writes)}, dict(writes)
        listed_keys = [
            key
            for key, values in last_values.items()
            if self._expects_existing_record or not self._has_all_fields(values)
        ]
        commands = [*map(_encode_hset, writes), *((key, encode_command((b"HKEYS", key))) for key in listed_keys)]
        replies = await self._router.send_all(WRITE_OUTCOME_IF_NO_RESPONSE, commands)
        stored_names = dict(zip(listed_keys, replies[len(writes) :], strict=True))
        results = [
            count if type(count) is Result else OK_RESULT for count in map(parse_count_reply, replies[: len(writes)])
        ]
        for key, index in last.items():
            if results[index] is not OK_RESULT:
                continue
            values, names = last_values[key], stored_names.get(key)
            is_old = replies[index] < len(values) or (isinstance(names, list) and len(names) > len(values))
            self._undo_deadlines.pop(key, None)
            self._expects_existing_record = is_old or not self._has_all_fields(values)
            if is_old:
                results[index] = await self._delete_leftover_hash_fields(key, values, names)
        return results

    async def _delete_leftover_hash_fields(self, key: bytes, values: Mapping[str, bytes], names: Any) -> Result:
        if names is None:
            names = await self._router.send(READ_OUTCOME_IF_NO_RESPONSE, key, encode_command((b"HKEYS", key)))
        if type(names) is Result:
            return _with_unknown_outcome(names)
        if others := [name for name in names if name.decode(errors="replace") not in values]:
            (reply,) = await self._write([(key, encode_command((b"HDEL", key, *others)))])
            if type(reply) is Result:
                return _with_unknown_outcome(reply)
        return OK_RESULT

    async def update(self, writes: Sequence[RecordWrite]) -> list[Result]:
        unsuccessful: dict[bytes, Result] = {}
        if self._existence_checks_left > 0:
            self._existence_checks_left -= len(writes)
            unsuccessful = await self._find_missing_records(list({key: None for key, _ in writes}))
        sent = [(key, values) for key, values in writes if key not in unsuccessful]
        replies = await self._write(list(map(_encode_hset, sent)))
        if not unsuccessful and not any(replies):
            return [OK_RESULT] * len(writes)
        left = iter(replies)
        results = [unsuccessful.get(key) or next(left) for key, _ in writes]
        if added := _fields_created_by_writes(sent, replies):
            unsuccessful |= await self._undo_updates_of_missing_records(added)
        pairs = zip(writes, results, strict=True)
        return [result if type(result) is Result else unsuccessful.get(key, OK_RESULT) for (key, _), result in pairs]

    async def _write(self, commands: Sequence[KeyAndEncodedCommand]) -> list[int | Result]:
        return list(map(parse_count_reply, await self._router.send_all(WRITE_OUTCOME_IF_NO_RESPONSE, commands)))

    async def _undo_updates_of_missing_records(self, added: dict[bytes, dict[str, bytes]]) -> dict[bytes, Result]:
        """Delete the stray hashes that ``HSET`` created when it updated records that did not exist.

        For each key in ``added``:

        1. Delete the fields that ``HSET`` created. Clients that updated the key concurrently do the same.
        2. If the key then disappears, report the record as not found. (Redis removes empty hashes.)
        3. Otherwise, the record did exist and the update was valid, so write the fields again.

        Return the result of each update that failed or found no record, by key.
        """
        unsuccessful: dict[bytes, Result] = {}
        for _ in range(_MAX_STRAY_HASH_DELETE_ATTEMPTS):
            self._existence_checks_left = _EXISTENCE_CHECKS_AFTER_NOT_FOUND
            if len(self._undo_deadlines) > _MAX_REMEMBERED_MISSING_KEYS:
                self._undo_deadlines.clear()
            self._undo_deadlines |= dict.fromkeys(added, monotonic() + _STRAY_HASH_DELETE_TIMEOUT_S)
            commands = [(key, encode_command((b"HDEL", key, *values))) for key, values in added.items()]
            for key, reply in zip(added, await self._write(commands), strict=True):
                if type(reply) is Result:
                    unsuccessful[key] = _with_unknown_outcome(reply)
            unsuccessful |= await self._find_missing_records([key for key in added if key not in unsuccessful])
            again = [(key, values) for key, values in added.items() if key not in unsuccessful]
            replies = await self._write(list(map(_encode_hset, again)))
            unsuccessful |= {
                key: reply for (key, _), reply in zip(again, replies, strict=True) if type(reply) is Result
            }
            added = _fields_created_by_writes(again, replies)
            if not added or self._has_partial_records:
                break
        return unsuccessful

    async def _find_missing_records(self, keys: Sequence[bytes]) -> dict[bytes, Result]:
        """Check which records exist. Map each missing key to ``NOT_FOUND_RESULT``, and each failed check to its error.

        A key can exist only briefly: a client that updates a missing record creates it with ``HSET``, and then deletes
        it. So if a hash lacks fields or was recently missing, wait a moment to see whether it disappears.

        If an incomplete hash stays, the table really has such records, and later calls do not wait.
        """
        unsuccessful: dict[bytes, Result] = {}
        deadline = monotonic() + _STRAY_HASH_DELETE_TIMEOUT_S
        while True:
            lengths = await self._router.send_all(
                READ_OUTCOME_IF_NO_RESPONSE, [(key, encode_command((b"HLEN", key))) for key in keys]
            )
            uncertain, now = [], monotonic()
            for key, length in zip(keys, lengths, strict=True):
                if type(length) is Result:
                    unsuccessful[key] = length
                elif not length:
                    unsuccessful[key] = NOT_FOUND_RESULT
                    self._existence_checks_left = _EXISTENCE_CHECKS_AFTER_NOT_FOUND
                elif length < len(self._field_names) and now > deadline:
                    self._has_partial_records = True
                elif length < len(self._field_names) or now < self._undo_deadlines.get(key, 0):
                    uncertain.append(key)
            if not uncertain or self._has_partial_records:
                return unsuccessful
            keys = uncertain
            await asyncio.sleep(_KEY_EXISTENCE_POLL_INTERVAL_S)


def _encode_hset(write: RecordWrite) -> tuple[bytes, bytes]:
    key, values = write
    return key, encode_command((b"HSET", key, *chain.from_iterable(values.items())))


def _fields_created_by_writes(writes: Sequence[RecordWrite], replies: Sequence[Any]) -> dict[bytes, dict[str, bytes]]:
    """Return the hash fields that a batch of ``HSET`` commands certainly created, as ``{key: {field: last value}}``.

    ``HSET`` returns only the number of new fields. If it sets three fields and returns 3, all are new. If it returns 2,
    it is unknown which are new, so they are omitted.
    """
    by_key: dict[bytes, list[tuple[Mapping[str, bytes], int]]] = {}
    for (key, values), reply in zip(writes, replies, strict=True):
        if type(reply) is not Result:
            by_key.setdefault(key, []).append((values, reply))
    added = {}
    for key, changes in by_key.items():
        last = {name: value for values, _ in changes for name, value in values.items()}
        if sum(count for _, count in changes) < len(last):
            last = {name: last[name] for values, count in changes if count == len(values) for name in values}
        if last:
            added[key] = last
    return added


def _with_unknown_outcome(failure: Result) -> Result:
    return failure._replace(outcome=Outcome.UNKNOWN)
