"""The TiKV driver based on ``tikv-client`` 0.0.4, the Rust client library with Python bindings.

The library has these limitations:

- It has no wheels for our versions of Python, so users must build it.
- It lacks TLS, API V2, TTLs, compare-and-swap, reverse scans, request batching, and one-phase and async commit.
- It copies keys and values byte by byte, at about 20 ns per byte, while holding the GIL.
- It always fetches a timestamp before a transactional read.
- It waits only 1.5 s for another transaction's lock, and then fails with ``locked``. ``txn.retries`` applies.
- It wrongly rolls back another client's async commit if that client was interrupted and left its locks behind. Set
  ``tikv.async_commit=false`` on other clients to prevent this.

The driver works around the following problems.

*Connections.* A ``RawClient`` has one connection per store. The driver uses ``tikv.conncount`` clients round-robin.

*Timeouts.* The library allows a fixed 2 s per request, and up to ten requests per call. The driver cancels the call
after ``tikv.timeout``. A cancelled write is ``UNKNOWN``.

*Silent retries.* The library retries after at least 2 ms, and reports only the last error, as text. A write that fails
after that long may have had an earlier attempt that was applied. Its outcome is therefore ``UNKNOWN``, unless the
request itself was invalid (for example, too large).

*Incomplete scans.* After a leader change or split, scans treat the Region as empty until a get or put refreshes the
library's Region cache. If a scan fails, is short or starts at another key, the driver repeats it with ycsbpy's pure
Python client and refreshes the cache with a get. A Region skipped in the middle of a full-length result is not
detected; ``tikv.driver=python`` avoids this.

*Partial commits.* If a Region has no leader, or the first connection to it fails, the library omits that Region's
writes but reports success. The driver reads all written records back at the commit timestamp. If any are missing, the
result is ``UNKNOWN`` (``unconfirmed_commit``).

*Panics.* The library panics if an open transaction is discarded. The driver always commits or rolls back, even after a
cancellation.
"""

import asyncio
import contextlib
import itertools
import re
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar

from tikv_client.asynchronous import RawClient, TransactionClient

from ycsbpy.databases.tikv.client.errors import (
    LOCK_LOST_FAILURE,
    LOST_RESPONSE_FAILURE,
    PD_UNREACHABLE_FAILURE,
    Failure,
    WriteOutcome,
    classify_grpc_status,
    classify_region_error,
    classify_store_error,
    result_from_failures,
    snake_case,
)
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.region_client import MAX_SCAN_ROWS, CallFailed
from ycsbpy.databases.tikv.driver import TikvDriver
from ycsbpy.databases.tikv.library_access import RawKeyValueApi, TxnKeyValueApi
from ycsbpy.databases.tikv.python_driver import check_table, new_calls
from ycsbpy.drivers.access import CONFLICT_ERRORS, WRITE_CONFLICT, KeyValueApi, Pair
from ycsbpy.drivers.server_names import meets_requirement
from ycsbpy.drivers.write_overlay import UncommittedWrites
from ycsbpy.errors import DriverError, NotSupportedError
from ycsbpy.ops import Outcome
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Container, Iterable, Iterator, Mapping, Sequence

    from ycsbpy.clock import Clock
    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.client.raw_client import RawKvClient

_FIRST_BACKOFF_NS = 2_000_000
_MAX_CONCURRENT_CONNECTS = 8

_ROLLBACK_TIMEOUT_S = 1.0

_QUOTED_STRING_PATTERN = re.compile(r'"(?:[^"\\]|\\.)*"')
_REGION_ERROR_KIND_PATTERN = re.compile(r"\b(\w+): Some\(")
_ERROR_PATTERNS: Sequence[tuple[re.Pattern[str], Callable[[re.Match[str]], Failure]]] = tuple(
    (re.compile(pattern, re.DOTALL), make)
    for pattern, make in (
        (r"\bconflict: Some\(", lambda _: Failure(WRITE_CONFLICT, WriteOutcome.NOT_APPLIED)),
        (
            r"\blocked: Some\(|^Failed to resolve lock",
            lambda match: Failure("locked", WriteOutcome.NOT_APPLIED, match.string),
        ),
        (r"\bPessimisticLockNotFound\b", lambda _: LOCK_LOST_FAILURE),
        (
            r'\b(retryable|abort): "[^"]|\btxn_lock_not_found: Some\(',
            lambda match: Failure("txn_aborted", WriteOutcome.NOT_APPLIED, match.string),
        ),
        (r"is undetermined$", lambda match: Failure("undetermined_result", WriteOutcome.MAYBE_APPLIED, match.string)),
        (r"^Region error: (?P<error>.*)", lambda match: _parse_region_error(match["error"])),
        (r'KvError \{ message: "(?P<text>.*)" \}', lambda match: classify_store_error(match["text"])),
        (r"^Kv error\. (?P<text>.*)", lambda match: classify_store_error(match["text"])),
        (
            r'^gRPC api error: status: (?P<status>\w+), message: "(?P<text>(?:[^"\\]|\\.)*)"',
            lambda match: classify_grpc_status(match["status"], match["text"]),
        ),
        # only when connecting
        (r"^gRPC error: ", lambda _: Failure("store_unreachable", WriteOutcome.NOT_APPLIED)),
        (r"PD cluster failed to respond|failed to connect to \[", lambda _: PD_UNREACHABLE_FAILURE),
        (r"not bootstrapped", lambda _: Failure("not_bootstrapped", WriteOutcome.NOT_APPLIED)),
        (r"/src/pd/\w+\.rs:\d+\]: (?P<text>.*)",
         lambda match: Failure("pd_error", WriteOutcome.NOT_APPLIED, match["text"])),
        (r"^Leader of region \d+ is not found", lambda _: Failure("no_leader", WriteOutcome.NOT_APPLIED)),
        (r"^Region (is not found for|\d+ is not found)", lambda _: Failure("no_region", WriteOutcome.NOT_APPLIED)),
    )
)  # fmt: skip
"""Patterns for classifying tikv-client's error messages. After an unlisted error, a write may have been applied."""

_NOT_COMMITTED_ERRORS = frozenset({WRITE_CONFLICT, LOCK_LOST_FAILURE.name, "locked", "txn_aborted"})
"""Errors which prove that a transaction was not committed, even if earlier responses were lost."""


class TikvClientDriver(TikvDriver):
    """The TiKV driver that uses ``tikv-client``, the Python bindings of the Rust client. See the module docstring for
    its limitations."""

    name: ClassVar[str] = "tikv-client"
    package: ClassVar[str] = "tikv-client"
    batches: ClassVar[bool] = True

    def __init__(self, settings: TikvSettings, fields: Sequence[str], table: str, clock: Clock | None = None) -> None:
        super().__init__(settings, fields, table, clock)
        self._round_robin: Iterator[Any] = iter(())
        self._scanner: RawKvClient | None = None

    @classmethod
    def refusals(cls, settings: TikvSettings) -> Mapping[str, str]:
        """Return an error message for each setting that tikv-client does not support, by property name."""
        refused = dict(super().refusals(settings))
        if not meets_requirement("tikv-client>=0.0.4"):  # pip chooses 0.0.3, whose failures we would misjudge
            refused["tikv.driver"] = "tikv-client is older than 0.0.4; build that version, or write tikv.driver=native"
        if settings.apiversion == "V2":  # clusters with V1TTL accept requests of V1
            refused["tikv.apiversion"] = "tikv-client supports only V1 and V1TTL; write tikv.driver=python"
        if settings.ca is not None:
            refused["tikv.ca"] = "tikv-client has no TLS; write tikv.driver=python"
        if settings.ttl:
            refused["tikv.ttl"] = "tikv-client has no time to live; write tikv.driver=python"
        if settings.type == "txn" and (settings.one_pc or settings.async_commit):
            refused["tikv.one_pc" if settings.one_pc else "tikv.async_commit"] = (
                "tikv-client always commits in two phases; write tikv.one_pc=false and tikv.async_commit=false, or "
                "tikv.driver=python"
            )
        return refused

    async def _connect(self, key: bytes) -> None:
        at_once = asyncio.Semaphore(_MAX_CONCURRENT_CONNECTS)

        async def connect_one() -> Any:
            async with at_once:
                if self.settings.type == "txn":
                    transactions = await TransactionClient.connect(list(self.settings.pd))
                    transaction = await transactions.begin()
                    try:
                        await transaction.get(key)
                    finally:
                        await transaction.rollback()
                    return transactions
                client = await RawClient.connect(list(self.settings.pd))
                await client.get(key, cf=self.settings.cf)
                return client

        clients = [await connect_one()]  # connect one client first, so that an unreachable cluster is tried only once
        clients += await asyncio.gather(*(connect_one() for _ in range(self.settings.conncount - 1)))
        self._round_robin = itertools.cycle(clients)
        await check_table(self.settings, self._table)

    async def _disconnect(self) -> None:
        self._round_robin = iter(())  # the client has no close(); its connections close when the last reference is gone
        scanner, self._scanner = self._scanner, None
        if scanner is not None:
            await scanner.close()

    def next_client(self) -> Any:
        try:
            return next(self._round_robin)
        except StopIteration:
            raise DriverError("tikv-client: the driver is not open") from None

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> KeyValueApi:
        """Return the raw or transactional key-value API for a table."""
        seconds = self.settings.timeout_seconds
        if self.settings.type == "txn":
            return TxnKeyValueApi(self, table, seconds, read_timestamps=True, conflicts={*CONFLICT_ERRORS, "locked"})
        if atomic:
            raise _unsupported_error("compare-and-swap")
        return RawKeyValueApi(_RawClientAdapter(self), table, seconds, atomic=False)

    async def begin(self, deadline: float, *, is_pessimistic: bool, is_latest: bool) -> _Transaction:
        client = self.next_client()
        beginning = asyncio.ensure_future(client.begin(pessimistic=is_pessimistic))

        async def begun() -> Any:
            await asyncio.wait([beginning])
            return beginning.result()

        try:
            transaction = await self.answer(begun(), deadline)
        except BaseException:
            beginning.add_done_callback(_roll_back_abandoned_txn)
            raise
        return _Transaction(self, client, transaction, deadline, is_pessimistic=is_pessimistic)

    async def answer(self, call: Awaitable[Any], deadline: float, *, proofs: Container[str] = ()) -> Any:
        """Await a tikv-client call until the deadline, and convert its errors to ``CallFailed``.

        tikv-client retries silently, so a failed write normally counts as possibly applied. ``proofs`` names the
        errors, such as a write conflict, which guarantee that nothing was written.
        """
        started = self._clock.now_ns()
        try:
            async with asyncio.timeout_at(deadline):
                return await call
        except Exception as error:  # noqa: BLE001  the client raises nothing more special
            failure = self.failure(error)
            is_proof = failure.name in proofs or self._clock.now_ns() - started < _FIRST_BACKOFF_NS
            raise CallFailed([failure] if is_proof else [LOST_RESPONSE_FAILURE, failure]) from None

    async def scan_again(
        self, client: Any, start: bytes, end: bytes, count: int, deadline: float, *, keys_only: bool
    ) -> list[Pair]:
        """Repeat a possibly incomplete scan with ycsbpy's own Python client.

        tikv-client silently skips a Region's rows if its cached location of the Region is stale. This method also
        refreshes that cache.
        """
        if self._scanner is None:
            self._scanner = new_calls(self.settings, KeyCodec())
        repeated, _ = await asyncio.gather(
            self._scanner.scan(start, end, count, deadline, keys_only=keys_only),
            self._refresh_region_route(client, start, deadline),
        )
        return repeated

    async def _refresh_region_route(self, client: Any, key: bytes, deadline: float) -> None:
        with contextlib.suppress(Exception):  # the call only updates the client's route
            async with asyncio.timeout_at(deadline):
                await client.get(key, cf=self.settings.cf)

    def failure(self, error: Exception) -> Failure:
        """Classify a tikv-client exception by whether a write may have been applied."""
        if type(error) is Exception:
            return text_failure(str(error))
        if isinstance(error, TimeoutError):
            return Failure("timeout", WriteOutcome.MAYBE_APPLIED)
        if isinstance(error, CallFailed):
            return error.failures[-1]
        return Failure(snake_case(type(error).__name__), WriteOutcome.MAYBE_APPLIED, str(error))


def _unsupported_error(what: str) -> NotSupportedError:
    return NotSupportedError(f"tikv-client has no {what}; write tikv.driver=native")


async def _scan(source: Any, start: bytes, end: bytes, count: int, *, keys_only: bool, **more: str) -> list[Pair]:
    if keys_only:
        return [(key, b"") for key in await source.scan_keys(start, end, count, **more)]
    return list(await source.scan(start, end, count, **more))


class _RawClientAdapter:
    """Adapts tikv-client's raw API to ``RawKvClientProtocol``."""

    def __init__(self, driver: TikvClientDriver) -> None:
        self._driver = driver
        self._client = driver.next_client
        self._await_call = driver.answer
        self._cf = driver.settings.cf

    async def get(self, key: bytes, deadline: float) -> bytes | None:
        value: bytes | None = await self._await_call(self._client().get(key, cf=self._cf), deadline)
        return value

    async def get_many(self, keys: Iterable[bytes], deadline: float) -> dict[bytes, bytes]:
        return dict(await self._await_call(self._client().batch_get(list(dict.fromkeys(keys)), cf=self._cf), deadline))

    async def scan(
        self, start: bytes, end: bytes, count: int, deadline: float, *, reverse: bool, keys_only: bool
    ) -> list[Pair]:
        if reverse:
            raise _unsupported_error("reverse scans")
        client = self._client()
        if count <= MAX_SCAN_ROWS:  # the client refuses longer scans
            with contextlib.suppress(CallFailed):  # this client does not retry scans
                scan = _scan(client, start, end, count, keys_only=keys_only, cf=self._cf)
                pairs: list[Pair] = await self._await_call(scan, deadline)
                if len(pairs) == count:
                    first_key, _ = pairs[0]
                    if first_key == start:
                        return pairs
        return await self._driver.scan_again(client, start, end, count, deadline, keys_only=keys_only)

    async def put(self, key: bytes, value: bytes, deadline: float, *, ttl: int | None, atomic: bool) -> None:
        if ttl:
            raise _unsupported_error("time to live")
        await self._await_call(self._client().put(key, value, cf=self._cf), deadline)

    async def put_many(self, pairs: Mapping[bytes, bytes], deadline: float, *, ttl: int | None, atomic: bool) -> None:
        if ttl:
            raise _unsupported_error("time to live")
        await self._await_call(self._client().batch_put(dict(pairs), cf=self._cf), deadline)

    async def delete(self, key: bytes, deadline: float, *, atomic: bool) -> None:
        await self._await_call(self._client().delete(key, cf=self._cf), deadline)

    async def delete_many(self, keys: Iterable[bytes], deadline: float, *, atomic: bool) -> None:
        await self._await_call(self._client().batch_delete(list(keys), cf=self._cf), deadline)

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, deadline: float, *, ttl: int | None
    ) -> tuple[bool, bytes | None]:
        raise _unsupported_error("compare-and-swap")


class UnconfirmedCommit(Exception):  # noqa: N818  its name becomes that of the result's error
    """Raised when tikv-client reports a successful commit, but reading the records back does not confirm it. The
    library can silently omit writes to an unreachable Region."""


class _Transaction:
    """Adapts a tikv-client transaction to ``TikvTransactionProtocol``."""

    def __init__(
        self, driver: TikvClientDriver, client: Any, transaction: Any, deadline: float, *, is_pessimistic: bool
    ) -> None:
        self._await_call = partial(driver.answer, deadline=deadline, proofs=_NOT_COMMITTED_ERRORS)
        self._client = client
        self._transaction = transaction
        self._is_pessimistic = is_pessimistic
        self._write_buffer = UncommittedWrites()
        self._written = self._write_buffer.values

    async def get(self, key: bytes) -> bytes | None:
        value: bytes | None = await self._await_call(self._transaction.get(key))
        return value

    async def get_for_update(self, key: bytes) -> bytes | None:
        if not self._is_pessimistic or key in self._written:  # the client's call does not see own writes
            return await self.get(key)
        value: bytes | None = await self._await_call(self._transaction.get_for_update(key))
        return value

    async def get_many(self, keys: Iterable[bytes]) -> dict[bytes, bytes]:
        return dict(await self._await_call(self._transaction.batch_get(list(dict.fromkeys(keys)))))

    async def get_many_for_update(self, keys: Iterable[bytes]) -> dict[bytes, bytes]:
        if not self._is_pessimistic:
            return await self.get_many(keys)
        wanted = list(dict.fromkeys(keys))
        found = dict(await self._await_call(self._transaction.batch_get_for_update(wanted)))
        return {key: value for key in wanted if (value := self._written.get(key, found.get(key))) is not None}

    async def scan(self, start: bytes, end: bytes, count: int, *, reverse: bool, keys_only: bool) -> list[Pair]:
        if reverse:
            raise _unsupported_error("reverse scans")
        end = self._write_buffer.tighten_scan_end(start, end, count)
        pairs: list[Pair] = []
        while len(pairs) < count and start < end:
            limit = min(count - len(pairs), MAX_SCAN_ROWS)
            page = await self._await_call(_scan(self._transaction, start, end, limit, keys_only=keys_only))
            pairs += page
            if len(page) < limit:
                break
            last_key, _ = page[-1]
            start = last_key + b"\0"
        return pairs

    async def put(self, key: bytes, value: bytes) -> None:
        await self._await_call(self._transaction.put(key, value))
        self._write_buffer.update({key: value})

    async def delete(self, key: bytes) -> None:
        await self._await_call(self._transaction.delete(key))
        self._write_buffer.update({key: None})

    async def commit(self) -> None:
        try:
            await self._await_call(self._commit())
        except CallFailed as error:
            if result_from_failures(error.failures, write=True).outcome is Outcome.FAILED:
                await self.rollback()  # the client leaves its locks
            raise

    async def _commit(self) -> None:
        committed_at = await self._transaction.inner.commit()
        if not self._written:
            return
        try:
            pairs = await self._client.snapshot(committed_at, pessimistic=False).batch_get(list(self._written))
        except Exception as error:
            raise UnconfirmedCommit(str(error)) from error
        stored = dict(pairs)
        lost = sum(stored.get(key) != value for key, value in self._written.items())
        if lost:
            raise UnconfirmedCommit(f"{lost} of {format_count(len(self._written), 'written record')} cannot be found")

    async def rollback(self) -> None:
        with contextlib.suppress(Exception):
            async with asyncio.timeout(_ROLLBACK_TIMEOUT_S):
                await self._transaction.rollback()


def _roll_back_abandoned_txn(txn_future: asyncio.Future[Any]) -> None:
    """Roll back a transaction whose ``begin`` completed after the caller had timed out or was cancelled."""
    if not txn_future.cancelled() and txn_future.exception() is None:
        txn_future.get_loop().create_task(txn_future.result().rollback())


def text_failure(text: str) -> Failure:
    """Parse a tikv-client error message into an error name and whether the write may have been applied. If the library
    retried, the result covers only the last attempt."""
    for pattern, make in _ERROR_PATTERNS:
        if match := pattern.search(text):
            return make(match)
    return Failure("error", WriteOutcome.MAYBE_APPLIED, text)


def _parse_region_error(text: str) -> Failure:
    """Parse Rust's debug output of an ``errorpb.Error`` into a ``Failure``. If tikv-client does not know the kind of
    error, the output contains only the message."""
    message = _QUOTED_STRING_PATTERN.search(text)
    kind = _REGION_ERROR_KIND_PATTERN.search(_QUOTED_STRING_PATTERN.sub("", text))
    return classify_region_error(kind[1] if kind else "", message[0][1:-1] if message else "")
