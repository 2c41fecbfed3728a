"""Calls from Python for the native engine. ``ycsbpy.drivers.access`` says what they do.

A call begins when it is made, not when it is awaited. The calls of one pass of the event loop go to the engine
together, and those that have ended come back together.
"""

from asyncio import AbstractEventLoop
from collections.abc import Awaitable, Iterable, Mapping
from types import ModuleType
from typing import Self, final

@final
class Caller:
    """Passes calls from an event loop to the ``Engine`` that has it as its source. ``contract`` is the module
    ``ycsbpy.drivers.access``, for its exceptions. ``timeout_ns`` is the age at which a transaction fails."""

    def __new__(cls, loop: AbstractEventLoop, contract: ModuleType, timeout_ns: int) -> Self: ...
    def flush(self) -> None:
        """Pass on the calls now, not at the end of the event loop's pass."""

    def close(self, problem: str) -> None:
        """Let all open and later calls fail with this message. The engine must have ended."""

    @property
    def in_flight(self) -> int:
        """The number of calls that have not ended, without rollbacks and heartbeats."""

    @property
    def waited_ns(self) -> int:
        """How long answers have waited for Python in all, after the engine had them."""

@final
class Access:
    """The table whose keys in requests begin with ``prefix`` and are below ``end``. ``ttl`` is the default of puts."""

    def __new__(
        cls,
        caller: Caller,
        prefix: bytes,
        end: bytes,
        *,
        is_txn: bool,
        atomic: bool,
        read_timestamps: bool,
        ttl: int,
    ) -> Self: ...
    def get(self, key: bytes, *, to_write: bool = False) -> Awaitable[bytes | None]: ...
    def get_many(self, keys: Iterable[bytes], *, to_write: bool = False) -> Awaitable[dict[bytes, bytes]]: ...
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
    def counted_as(self, kind: int) -> Access: ...
    def begin(self, *, pessimistic: bool = False) -> Transaction: ...

@final
class Transaction:
    def get(self, key: bytes, *, to_write: bool = False) -> Awaitable[bytes | None]: ...
    def get_many(self, keys: Iterable[bytes], *, to_write: bool = False) -> Awaitable[dict[bytes, bytes]]: ...
    def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> Awaitable[list[tuple[bytes, bytes]]]: ...
    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Awaitable[None]: ...
    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Awaitable[None]: ...
    def delete(self, key: bytes) -> Awaitable[None]: ...
    def delete_many(self, keys: Iterable[bytes]) -> Awaitable[None]: ...
    def commit(self) -> Awaitable[None]: ...
    def rollback(self) -> Awaitable[None]: ...
