"""How a record is stored under its key, as in go-ycsb: the commands, and what their replies mean.

A write that needs several steps is a script, so that it takes one round trip and no other client comes between them.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from itertools import chain
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.servers.records import MISSING, from_json, in_base64, to_json
from ycsbpy.drivers.servers.redis.connection import packed

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.drivers.servers.records import Fields
    from ycsbpy.ops import Result

__all__ = ["Hashes", "Layout", "Strings", "from_pairs", "record_key"]

# HSET comes before DEL, because Redis checks its limit of memory only at the first write of a script.
_INSERT_HASH = b"""local function set()
for i=1,#ARGV,1000 do redis.call('HSET',KEYS[1],unpack(ARGV,i,math.min(i+999,#ARGV))) end end
set()
if redis.call('HLEN',KEYS[1])>#ARGV/2 then redis.call('DEL',KEYS[1]) set() end
return 1"""
_UPDATE_HASH = b"""if redis.call('EXISTS',KEYS[1])==0 then return 0 end
for i=1,#ARGV,2 do redis.call('HSET',KEYS[1],ARGV[i],ARGV[i+1]) end
return 1"""
_UPDATE_STRING = b"""local text=redis.call('GET',KEYS[1])
if not text then return 0 end
local row=cjson.decode(text)
for i=1,#ARGV,2 do row[ARGV[i]]=ARGV[i+1] end
redis.call('SET',KEYS[1],cjson.encode(row))
return 1"""


def record_key(table: str, key: bytes) -> bytes:
    return b"%s/%s" % (table.encode(errors="surrogateescape"), key)


def from_pairs(reply: list[bytes]) -> dict[str, bytes] | None:
    """The reply of ``HGETALL``; ``None`` if a name is no text."""
    try:
        return dict(zip(map(bytes.decode, reply[::2]), reply[1::2], strict=True))
    except ValueError:
        return None


class Layout(ABC):
    """The reply of a write is 0 if its record is missing."""

    def __init__(self, fields: Fields) -> None:
        self._fields = fields

    @abstractmethod
    def read(self, key: bytes, fields: Sequence[str] | None) -> bytes: ...

    @abstractmethod
    def result(self, reply: Any, fields: Sequence[str] | None) -> Result | None:
        """What the reply of ``read`` means. ``None`` if the record either lacks these fields or does not exist."""

    @abstractmethod
    def insert(self, key: bytes, values: Mapping[str, bytes]) -> bytes: ...

    @abstractmethod
    def update(self, key: bytes, values: Mapping[str, bytes]) -> bytes: ...


class Hashes(Layout):
    def read(self, key: bytes, fields: Sequence[str] | None) -> bytes:
        return packed((b"HMGET", key, *fields) if fields else (b"HGETALL", key))

    def result(self, reply: Any, fields: Sequence[str] | None) -> Result | None:
        if not fields:
            return self._fields.result(from_pairs(reply), fields) if reply else MISSING
        found = {name: value for name, value in zip(fields, reply, strict=True) if value is not None}
        return self._fields.result(found, fields) if found else None

    def insert(self, key: bytes, values: Mapping[str, bytes]) -> bytes:
        return packed((b"EVAL", _INSERT_HASH, b"1", key, *chain.from_iterable(values.items())))

    def update(self, key: bytes, values: Mapping[str, bytes]) -> bytes:
        return packed((b"EVAL", _UPDATE_HASH, b"1", key, *chain.from_iterable(values.items())))


class Strings(Layout):
    def read(self, key: bytes, fields: Sequence[str] | None) -> bytes:
        return packed((b"GET", key))

    def result(self, reply: Any, fields: Sequence[str] | None) -> Result:
        return MISSING if reply is None else self._fields.result(from_json(reply), fields)

    def insert(self, key: bytes, values: Mapping[str, bytes]) -> bytes:
        return packed((b"SET", key, to_json(values)))

    def update(self, key: bytes, values: Mapping[str, bytes]) -> bytes:
        return packed((b"EVAL", _UPDATE_STRING, b"1", key, *chain.from_iterable(in_base64(values).items())))
