"""Sends key-value calls from Python to the native TiKV engine. ``ycsbpy.drivers.access`` documents the calls.

A call begins when it is made, not when it is awaited. The calls of one event loop iteration go to the engine together,
and completed calls come back together.
"""

from asyncio import AbstractEventLoop
from collections.abc import Awaitable, Iterable, Mapping
from types import ModuleType
from typing import Self, final

@final
class TikvCallSender:
    """Passes key-value calls from an asyncio event loop to the C++ TiKV client, ``TikvLoadGenerator``.

    - ``contract``: the module ``ycsbpy.drivers.access``, which defines the exceptions to raise.
    - ``overlay_class``: ``UncommittedWrites``, which shows a transaction its own writes in scans.
    - ``timeout_ns``: the maximum duration of a transaction.
    """

    def __new__(cls, loop: AbstractEventLoop, contract: ModuleType, overlay_class: type, timeout_ns: int) -> Self: ...
    def flush(self) -> None:
        """Send the queued calls to the engine now, instead of at the end of the event loop iteration."""

    def close(self, problem: str) -> None:
        """Fail all pending and future calls with this error message. The engine must have stopped."""

    @property
    def pending_call_count(self) -> int:
        """The number of pending calls, excluding rollbacks and heartbeats."""

    @property
    def total_event_loop_lag_ns(self) -> int:
        """The total time that completed calls have waited for Python to process their results."""

@final
class TikvTableClient:
    """Reads and writes one TiKV table through the native engine.

    The table's stored keys begin with ``prefix`` and are below ``end``. ``ttl`` is the default time to live of puts.
    ``counted_as`` returns a copy whose request times are reported under the given operation type.
    """

    def __new__(
        cls,
        caller: TikvCallSender,
        prefix: bytes,
        end: bytes,
        *,
        is_txn: bool,
        atomic: bool,
        read_timestamps: bool,
        ttl: int,
    ) -> Self: ...
    def get(self, key: bytes, *, for_update: bool = False) -> Awaitable[bytes | None]: ...
    def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> Awaitable[dict[bytes, bytes]]: ...
    def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> Awaitable[list[tuple[bytes, bytes]]]: ...
    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Awaitable[None]: ...
    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Awaitable[None]: ...
    def delete(self, key: bytes) -> Awaitable[None]: ...
    def delete_many(self, keys: Iterable[bytes]) -> Awaitable[None]: ...
    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Awaitable[tuple[bool, bytes | None]]: ...
    def counted_as(self, kind: int) -> TikvTableClient: ...
    def begin(self, *, pessimistic: bool = False) -> Transaction: ...

@final
class Transaction:
    """A TiKV transaction on the native engine. Writes are buffered until the commit."""
    def get(self, key: bytes, *, for_update: bool = False) -> Awaitable[bytes | None]: ...
    def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> Awaitable[dict[bytes, bytes]]: ...
    def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> Awaitable[list[tuple[bytes, bytes]]]: ...
    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Awaitable[None]: ...
    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Awaitable[None]: ...
    def delete(self, key: bytes) -> Awaitable[None]: ...
    def delete_many(self, keys: Iterable[bytes]) -> Awaitable[None]: ...
    def commit(self) -> Awaitable[None]: ...
    def rollback(self) -> Awaitable[None]: ...
