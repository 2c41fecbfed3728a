"""The base class of the TiKV drivers, which opens a cluster and stores rows as keys and values.

With ``tikv.type=txn``, each operation is one transaction, even if it has several records. After a write conflict, a
transaction is retried up to ``txn.retries`` times.

With ``tikv.type=raw``, UPDATE reads the row, changes fields and writes it back, as go-ycsb does. This is not atomic, so
concurrent updates can be lost. Unlike in go-ycsb, nothing is written if the read fails or finds no record. After a
failed read, the update's outcome is therefore ``FAILED``, never ``UNKNOWN``.

Each subclass wraps one client library: it connects, reads and writes keys, and translates the library's exceptions.
"""

import asyncio
import importlib.metadata
import textwrap
import time
from abc import abstractmethod
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from functools import lru_cache, partial
from typing import TYPE_CHECKING, ClassVar

from ycsbpy._native.workload import ReadResultDecoder
from ycsbpy.clock import NS_PER_SECOND, SystemClock
from ycsbpy.config import TikvSettings
from ycsbpy.config.tls import explain_connection_error
from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome, snake_case
from ycsbpy.databases.tikv.client.keyspace import DEFAULT_KEYSPACE, KeyCodec
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.storage_api import check_api_version
from ycsbpy.databases.tikv.client.store_probes import StoreSurvey, can_elect_new_leader, survey_stores
from ycsbpy.drivers.access import AccessError, KeyValueApi, KeyValueReadWriteApi
from ycsbpy.drivers.base import Driver, modified
from ycsbpy.drivers.rowcodec import RowCodec, field_names, record_key, table_prefix
from ycsbpy.errors import ClusterError, DriverError, NotSupportedError, PropertyError, YcsbpyError
from ycsbpy.ops import OpKind, Outcome, Result
from ycsbpy.processes.open_files import raise_file_limit

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Self

    from ycsbpy.clock import Clock
    from ycsbpy.config import Config
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter
    from ycsbpy.ops import Operation, Row

OPEN_SECONDS = 10.0
"""The timeout for connecting to the cluster. While waiting for a leader election, ``tikv.timeout`` applies if it is
longer."""

RETRY_SECONDS = 5.0
"""How long the driver keeps retrying to connect to the cluster after transient errors."""

_CONNECT_RETRY_PAUSE_S = 0.1
_NOT_FOUND_RESULT = Result(Outcome.NOT_FOUND)
_OK = Outcome.OK
_OK_RESULT = Result(_OK)
_READ, _UPDATE, _INSERT = OpKind.READ, OpKind.UPDATE, OpKind.INSERT  # enum lookups are slow
_OPERATION_ERRORS = (AccessError, DriverError, TypeError)
"""The exceptions that become a failed ``Result``.

``DriverError`` (closed driver) and ``TypeError`` (key or value is not ``bytes``) are raised before anything is sent.
"""
_NON_RETRYABLE_CONNECT_ERRORS = frozenset(
    {
        "pd_unreachable",
        "not_bootstrapped",
        "permission_denied",
        "grpc_unimplemented",
        "grpc_unauthenticated",
        "api_version_not_matched",
        "invalid_key_mode",
    }
)
"""Failures at ``open`` that are not retried, because waiting does not help."""

_ERRORS_FIXED_BY_ELECTION = frozenset({"store_unreachable", "connection_lost", "timeout", "store_silent", "not_leader"})
"""Failures at ``open`` that a leader election can fix."""

_OPEN_ERROR_MESSAGES = {
    "pd_unreachable": "no PD responds at {pd}",
    "not_bootstrapped": "the cluster of PD {pd} is not bootstrapped: no TiKV store has joined it yet",
    "store_unreachable": "PD at {pd} responds, but a TiKV store cannot be reached",
    "timeout": "the cluster of PD {pd} did not respond in time",
}

KeyValueOperation = Callable[[KeyValueReadWriteApi], Awaitable[list[Result]]]


class TikvDriver(Driver):
    """Stores rows in TiKV. Each subclass uses one client library.

    A subclass sets ``reads_from_followers`` if it supports follower reads (``tikv.replica_read``).
    """

    needs_tikv = True
    engine_adapter_class: ClassVar[Callable[..., NativeEngineAdapter] | None] = None
    reads_from_followers: ClassVar[bool] = False
    package: ClassVar[str]
    """The client library's package name, shown in the report."""

    def __init__(self, settings: TikvSettings, fields: Sequence[str], table: str, clock: Clock | None = None) -> None:
        """Create an unconnected driver. Raises ``PropertyError`` if the table's name cannot be used in TiKV's keys."""
        table_prefix(table)
        self.settings = settings
        self.field_names = fields
        self._table = table
        self._codec = RowCodec(fields, any_names=True)
        self._decode_read = ReadResultDecoder(
            fields, found=_OK_RESULT, missing=_NOT_FOUND_RESULT, bad_row=_bad_row_result
        ).to_result
        self._is_txn = settings.type == "txn"
        self._access = lru_cache(maxsize=256)(lambda table, kind: self.access(table).counted_as(kind))
        self._clock = SystemClock() if clock is None else clock
        self.codec = KeyCodec(is_txn=self._is_txn)
        self._notify: Callable[[str], None] = lambda _: None

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls.from_settings(TikvSettings.from_config(config), config)

    @classmethod
    def from_settings(cls, settings: TikvSettings, config: Config) -> Self:
        """Create an unconnected driver. ``settings`` has the TiKV options, and ``config`` supplies the table name and
        field names."""
        if not settings.pd:
            raise config.error("tikv.pd", "is not set; write HOST:PORT of PD")
        for name, reason in cls.refusals(settings).items():
            raise NotSupportedError(f"{name}: {reason}")
        try:
            return cls(settings, field_names(config), config.text("table"))
        except PropertyError as error:
            raise config.error(error.name, error.reason) from None

    @classmethod
    def refusals(cls, settings: TikvSettings) -> Mapping[str, str]:
        """Return the settings that this driver cannot honour, as a map from property name to error message."""
        refused = {}
        if settings.keyspace != DEFAULT_KEYSPACE and settings.apiversion != "V2":
            refused["tikv.keyspace"] = "there are keyspaces only in API V2; write tikv.apiversion=V2"
        if settings.replica_read != "leader" and not cls.reads_from_followers:
            refused["tikv.replica_read"] = f"{cls.name} reads only from leaders; write tikv.driver=native"
        return refused

    # -- implemented by subclasses

    @abstractmethod
    async def _connect(self, key: bytes) -> None:
        """Create the clients, and connect each by reading ``key``. Raises the library's own exceptions."""

    @abstractmethod
    async def _disconnect(self) -> None:
        """Close all clients, if there are any."""

    @abstractmethod
    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> KeyValueApi: ...

    @abstractmethod
    def failure(self, error: Exception) -> Failure:
        """Convert an exception of the client library, or a ``TimeoutError``, to a ``Failure``.

        If the library retried the request, the result describes only the last attempt.
        """

    # -- the Driver interface

    def reports_waits_to(self, say: Callable[[str], None]) -> None:
        """Set the callback that shows a message to the user when connecting is delayed by a leader election."""
        self._notify = say

    async def open(self) -> None:
        """Connect to the TiKV cluster.

        Raises ``ClusterError`` within ``OPEN_SECONDS`` if the cluster is unusable, and ``PropertyError`` if the
        settings do not match the cluster. Transient errors are retried, because a new cluster may briefly have no
        Region leader. If the leader is on a dead store, the timeout is extended to ``tikv.timeout`` to allow for an
        election. If no store responds after ``RETRY_SECONDS``, the error names their addresses.
        """
        raise_file_limit()  # each connection is an open file
        started, began = self._clock.now_ns(), asyncio.get_running_loop().time()
        awaits_election, failure = False, None
        stores = StoreSurvey()
        limit = asyncio.timeout(OPEN_SECONDS)

        async def give_up_if_no_store_responds() -> None:
            nonlocal stores
            await asyncio.sleep(RETRY_SECONDS)
            stores = await survey_stores(self.settings)
            if stores.are_all_silent and not limit.expired():
                limit.reschedule(began)

        survey = asyncio.create_task(give_up_if_no_store_responds())  # a client library may wait without an error
        try:
            async with limit:
                while (failure := await self._try_to_connect()) is not None:
                    check_api_version(failure, self.settings)
                    if failure.name in _NON_RETRYABLE_CONNECT_ERRORS:
                        raise self._to_cluster_error(failure, StoreSurvey())
                    if not awaits_election and await self._should_await_election(failure):
                        awaits_election = True
                        limit.reschedule(began + max(OPEN_SECONDS, self.settings.timeout_seconds))
                    if not awaits_election and self._clock.now_ns() - started > RETRY_SECONDS * NS_PER_SECOND:
                        await survey
                        raise self._to_cluster_error(failure, stores)
                    await asyncio.sleep(_CONNECT_RETRY_PAUSE_S)
        except TimeoutError:
            survey.cancel()
            await self._disconnect()
            raise self._to_cluster_error(failure or Failure("timeout", WriteOutcome.MAYBE_APPLIED), stores) from None
        finally:
            survey.cancel()

    async def _try_to_connect(self) -> Failure | None:
        try:
            await self._connect(record_key(self._table, b""))
        except YcsbpyError:
            await self._disconnect()
            raise
        except Exception as error:  # noqa: BLE001  converts the library's exceptions to results
            await self._disconnect()
            return self.failure(error)
        return None

    async def _should_await_election(self, failure: Failure) -> bool:
        """Return whether a leader election could fix this connection error, so that the driver should keep retrying. If
        so, notify the user of the delay."""
        if failure.name not in _ERRORS_FIXED_BY_ELECTION:
            return False
        region = None
        with closing(self.directory()) as directory, suppress(ClusterError):
            region = await asyncio.to_thread(directory.region, self.codec.add_prefix(record_key(self._table, b"")))
        must_be_gone = failure.name == "store_unreachable"  # if the port is open, TLS has failed, and would again
        if region is None or not await can_elect_new_leader(region, self.settings, must_be_gone=must_be_gone):
            return False
        seconds = max(OPEN_SECONDS, self.settings.timeout_seconds)
        store = region.leader.store
        self._notify(f"store {store} does not respond; waiting up to {seconds:g} s for the election of a new leader")
        return True

    def _to_cluster_error(self, failure: Failure, stores: StoreSurvey) -> ClusterError:
        pd = ",".join(self.settings.pd)
        sentence = _OPEN_ERROR_MESSAGES.get(failure.name, f"the cluster of PD {{pd}} cannot be used: {failure.name}")
        line = sentence.format(pd=pd)
        if stores.are_all_silent:
            line = f"PD at {pd} responds, but {stores.describe_silent_stores()}"
        elif stores.silent_addresses:
            line += f", and {stores.describe_silent_stores()}"
        if failure.name == "not_bootstrapped":  # the text of PD's error adds nothing
            return ClusterError(line)
        address, problem = explain_connection_error(failure.detail, tls=self.settings.ca is not None)
        detail = textwrap.shorten(f"{address}: {problem}" if address else problem, 200, placeholder=" …")
        if detail.startswith(line):
            return ClusterError(detail)
        return ClusterError(f"{line}: {detail}" if detail else line)

    async def close(self) -> None:
        self._access.cache_clear()
        await self._disconnect()

    @property
    def modifies_in_two_calls(self) -> bool:
        """Whether a read-modify-write is a separate read and update, rather than one transaction."""
        return self.settings.type != "txn"

    def describe(self) -> Mapping[str, str]:
        return {
            "client": f"{self.package} {importlib.metadata.version(self.package)}",
            "pd": ",".join(self.settings.pd),
            "tls": "off" if self.settings.tls_files is None else "on",
            "connections per store": str(self.settings.conncount),
        }

    def directory(self) -> PdDirectory:
        """Create a ``PdDirectory`` that looks up Regions for this driver's keys. The caller must close it."""
        return PdDirectory(self.settings, self.codec)

    def unreachable_stores(self) -> Sequence[tuple[int, str]]:
        directory = self.directory()
        try:
            return directory.unreachable_stores()
        finally:
            directory.close()

    # -- rows

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        try:
            return self._decode_read(await self._access(table, _READ).get(key), fields)
        except _OPERATION_ERRORS as error:
            return _result_of_error(error)

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        try:
            pairs = await self._access(table, OpKind.SCAN).scan(start_key, b"", count)
            rows = [self._codec.decode(value, fields) for _, value in pairs]
        except _OPERATION_ERRORS as error:
            return _result_of_error(error)
        except ValueError as error:
            return _bad_row_result(error)
        return Result(_OK, rows=rows, keys=[key for key, _ in pairs])

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes], ttl: int | None = None) -> Result:
        """Write a record. ``ttl`` overrides ``tikv.ttl``."""
        try:
            value = self._codec.encode(values)
            if self._is_txn:
                return await self._run_operation(table, _INSERT, partial(_put, key, value, ttl))
            await self._access(table, _INSERT).put(key, value, ttl=ttl)
        except _OPERATION_ERRORS as error:
            return _result_of_error(error)
        return _OK_RESULT

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        async def update(calls: KeyValueReadWriteApi) -> Result:
            old = await calls.get(key, for_update=True)
            return _NOT_FOUND_RESULT if old is None else await self._merge_and_put(calls, key, old, values)

        return await self._run_operation(table, _UPDATE, update)

    async def delete(self, table: str, key: bytes) -> Result:
        return await self._run_operation(table, OpKind.DELETE, lambda calls: _result_of_write(calls.delete(key)))

    async def read_modify_write(
        self, table: str, key: bytes, fields: Sequence[str] | None, values: Mapping[str, bytes]
    ) -> Result:
        if self.modifies_in_two_calls:
            return await super().read_modify_write(table, key, fields, values)

        async def modify(calls: KeyValueReadWriteApi) -> Result:
            old = await calls.get(key, for_update=True)
            read = self._decode_read(old, fields)
            if old is None or read.outcome is not _OK:
                return read
            return (await self._merge_and_put(calls, key, old, values))._replace(row=read.row)

        return await self._run_operation(table, OpKind.READ_MODIFY_WRITE, modify)

    async def change(
        self, table: str, keys: Sequence[bytes], change: Callable[[Sequence[Row]], Sequence[Row]]
    ) -> Result:
        """Read several records, compute their new field values with the callback ``change``, and write the records
        back. This is atomic only with ``tikv.type=txn``."""

        async def work(calls: KeyValueReadWriteApi) -> Result:
            stored = await calls.get_many(keys, for_update=True)
            if any(key not in stored for key in keys):
                return _NOT_FOUND_RESULT
            try:
                rows = change([self._codec.decode(stored[key], None) for key in keys])
                new = {key: self._codec.merge(stored[key], row) for key, row in zip(keys, rows, strict=True)}
            except ValueError as error:
                return _bad_row_result(error)
            await calls.put_many(new)
            return _OK_RESULT

        return await self._run_operation(table, OpKind.READ_MODIFY_WRITE, work)

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        try:
            stored = await self._access(table, OpKind.BATCH_READ).get_many([row.key for row in rows])
        except _OPERATION_ERRORS as error:
            return [_result_of_error(error)] * len(rows)
        return [self._decode_read(stored.get(row.key), row.fields) for row in rows]

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        async def insert(calls: KeyValueReadWriteApi) -> Result:
            await calls.put_many({row.key: self._codec.encode(row.values or {}) for row in rows})
            return _OK_RESULT

        return [await self._run_operation(table, OpKind.BATCH_INSERT, insert)] * len(rows)

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        """Update several records. Changes to the same key are applied in order."""

        async def update(calls: KeyValueReadWriteApi) -> list[Result]:
            return await self._apply_updates_to_stored_rows(
                calls, rows, await calls.get_many([row.key for row in rows], for_update=True)
            )

        return await self._run_batch_operation(table, OpKind.BATCH_UPDATE, update, len(rows))

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        keys = [row.key for row in rows]
        return [
            await self._run_operation(
                table, OpKind.BATCH_DELETE, lambda calls: _result_of_write(calls.delete_many(keys))
            )
        ] * len(rows)

    async def batch_read_modify_write(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        if self.modifies_in_two_calls:
            return await super().batch_read_modify_write(table, rows)

        async def modify(calls: KeyValueReadWriteApi) -> list[Result]:
            stored = await calls.get_many([row.key for row in rows], for_update=True)
            reads = [self._decode_read(stored.get(row.key), row.fields) for row in rows]
            existing = [row for row, read in zip(rows, reads, strict=True) if read.outcome is _OK]
            return modified(reads, await self._apply_updates_to_stored_rows(calls, existing, stored))

        return await self._run_batch_operation(table, OpKind.BATCH_READ_MODIFY_WRITE, modify, len(rows))

    async def _merge_and_put(
        self, calls: KeyValueReadWriteApi, key: bytes, old: bytes, values: Mapping[str, bytes]
    ) -> Result:
        try:
            new = self._codec.merge(old, values)
        except ValueError as error:
            return _bad_row_result(error)
        await calls.put(key, new)
        return _OK_RESULT

    async def _apply_updates_to_stored_rows(
        self, calls: KeyValueReadWriteApi, rows: Sequence[Operation], stored: dict[bytes, bytes]
    ) -> list[Result]:
        changed: dict[bytes, bytes] = {}
        results: list[Result] = []
        for row in rows:
            if row.key not in stored:
                results.append(_NOT_FOUND_RESULT)
                continue
            try:
                changed[row.key] = stored[row.key] = self._codec.merge(stored[row.key], row.values or {})
                results.append(_OK_RESULT)
            except ValueError as error:
                results.append(_bad_row_result(error))
        if changed:
            try:
                await calls.put_many(changed)
            except AccessError as error:
                if self._is_txn:
                    raise
                return _results_of_failed_write(results, error)
        return results

    # -- operations

    async def _run_operation(
        self, table: str, kind: OpKind, work: Callable[[KeyValueReadWriteApi], Awaitable[Result]]
    ) -> Result:
        if not self._is_txn:
            try:
                return await work(self._access(table, kind))
            except _OPERATION_ERRORS as error:
                return _result_of_error(error)

        async def work_with_list(calls: KeyValueReadWriteApi) -> list[Result]:
            return [await work(calls)]

        return (await self._run_batch_operation(table, kind, work_with_list, 1))[0]

    async def _run_batch_operation(self, table: str, kind: OpKind, work: KeyValueOperation, count: int) -> list[Result]:
        """Run one operation on ``count`` records, in a transaction if configured. Return a result for each record."""
        try:
            access = self._access(table, kind)
            return await (self._run_transaction(access, work, count) if self._is_txn else work(access))
        except _OPERATION_ERRORS as error:
            return [_result_of_error(error)] * count

    async def _run_transaction(self, access: KeyValueApi, work: KeyValueOperation, count: int) -> list[Result]:
        settings = self.settings
        deadline, retries = time.monotonic() + settings.timeout_seconds, settings.txn_retries
        while True:
            transaction = access.begin(pessimistic=settings.pessimistic)
            results = [_OK_RESULT] * count
            try:
                results = await work(transaction)
                await transaction.commit()
            except AccessError as error:
                if not (error.is_conflict and retries and time.monotonic() < deadline):
                    return _results_of_failed_write(results, error)
                retries -= 1
            else:
                return results
            finally:
                await transaction.rollback()


def _bad_row_result(error: ValueError) -> Result:
    return Result(Outcome.FAILED, error="bad_row", detail=str(error))


def _result_of_error(error: Exception) -> Result:
    if isinstance(error, AccessError):
        return error.result
    return Result(Outcome.FAILED, error=snake_case(type(error).__name__), detail=str(error))


def _put(key: bytes, value: bytes, ttl: int | None, calls: KeyValueReadWriteApi) -> Awaitable[Result]:
    return _result_of_write(calls.put(key, value, ttl=ttl))


async def _result_of_write(call: Awaitable[None]) -> Result:
    await call
    return _OK_RESULT


def _results_of_failed_write(results: Sequence[Result], error: AccessError) -> list[Result]:
    """Return the result of each record in a batch whose write failed with ``error``.

    ``results`` are the results that a successful write would have given. Each success is replaced by the error. Other
    results, such as "not found", are kept, because those records were not part of the write.
    """
    return [error.result._replace(row=result.row) if result.outcome is _OK else result for result in results]
