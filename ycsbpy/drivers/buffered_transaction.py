"""Transactions that buffer their writes until the commit, as TiKV's do. Used for SQL servers and etcd."""

from abc import abstractmethod
from typing import TYPE_CHECKING

from ycsbpy.drivers.access import WRITE_CONFLICT, AccessError, Transaction, require_bytes, unsupported_call_error
from ycsbpy.drivers.write_overlay import UncommittedWrites
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.drivers.access import Pair


def validate_and_sort_keys(keys: Iterable[bytes]) -> list[bytes]:
    """Return the distinct keys, sorted. Raises ``TypeError`` if a key is not ``bytes``."""
    return sorted({require_bytes(key, "key") for key in keys})


def validate_and_sort_key_values(pairs: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """Return a copy sorted by key. Raises ``TypeError`` if a key or value is not ``bytes``."""
    return {key: require_bytes(pairs[key], "value") for key in validate_and_sort_keys(pairs)}


def write_conflict_error() -> AccessError:
    return AccessError(Outcome.FAILED, WRITE_CONFLICT, "another transaction has changed one of its keys")


class BufferedTransaction(Transaction):
    """A transaction that buffers its writes and makes them visible to its own reads.

    Subclasses implement snapshot reads, locking and the commit. They receive keys in sorted order.
    """

    def __init__(self, *, pessimistic: bool) -> None:
        self._pessimistic = pessimistic
        self._writes: dict[bytes, bytes | None] = {}
        """The buffered writes. A value of ``None`` deletes the key."""
        self._locked: set[bytes] = set()
        self._overlay = UncommittedWrites()
        """The values that override the snapshot: buffered writes, and the newest values of locked keys."""
        self._has_ended = False

    @abstractmethod
    async def _read(self, keys: Sequence[bytes]) -> dict[bytes, bytes]:
        """Read the keys from the snapshot."""

    @abstractmethod
    async def _scan(self, start: bytes, end: bytes, count: int, *, reverse: bool, keys_only: bool) -> list[Pair]:
        """Scan the snapshot, ignoring buffered writes."""

    async def _lock(self, keys: Sequence[bytes]) -> dict[bytes, bytes]:
        """Lock the keys, including absent ones, and return their values.

        A database without locks only reads the keys, and must verify at the commit that they are unchanged.
        """
        return await self._read(keys)

    @abstractmethod
    async def _commit(self) -> None: ...

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        return (await self.get_many([key], for_update=for_update)).get(key)

    async def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> dict[bytes, bytes]:
        self._check_open()
        wanted, known = validate_and_sort_keys(keys), self._overlay.values
        if for_update and self._pessimistic and (unlocked := [key for key in wanted if key not in self._locked]):
            newest = await self._lock(unlocked)
            self._locked.update(unlocked)
            self._overlay.update({key: newest.get(key) for key in unlocked if key not in known})
        found = {key: value for key in wanted if (value := known.get(key)) is not None}
        if unknown := [key for key in wanted if key not in known]:
            found |= await self._read(unknown)
        return found

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        self._check_open()
        return await self._overlay.scan(self._scan, start, end, count, reverse=reverse, keys_only=keys_only)

    async def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> None:
        await self.put_many({key: value}, ttl=ttl)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        if ttl:
            raise NotSupportedError("a transaction cannot give a time to live; leave out ttl")
        self._buffer_writes(validate_and_sort_key_values(pairs))

    async def delete(self, key: bytes) -> None:
        await self.delete_many([key])

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        self._buffer_writes(dict.fromkeys(validate_and_sort_keys(keys)))

    async def commit(self) -> None:
        self._check_open()
        self._has_ended = True
        await self._commit()

    async def rollback(self) -> None:
        self._has_ended = True

    def _buffer_writes(self, values: Mapping[bytes, bytes | None]) -> None:
        self._check_open()
        self._writes.update(values)
        self._overlay.update(values)

    def _check_open(self) -> None:
        if self._has_ended:
            raise unsupported_call_error("ended")
