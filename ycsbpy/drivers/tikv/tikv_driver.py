"""The common part of the TiKV drivers: rows on top of keys and values, and opening a cluster.

With ``tikv.type=txn``, each operation is one transaction, also if it has several records. A transaction that meets a
write conflict is repeated up to ``txn.retries`` times.

With ``tikv.type=raw``, UPDATE reads the row, changes fields and writes it back, like go-ycsb's raw binding. This is not
atomic: if two clients update a record at the same time, one update may be lost. Unlike in go-ycsb, an update fails if
its read fails, and does not create a missing record. After a failed read nothing is written, so the update is
``FAILED``, never ``UNKNOWN``.

A subclass connects a client library, gives access to keys with it (``access``), and converts the library's exceptions
to ``Failure`` (``tikv_errors``).
"""

from __future__ import annotations

import asyncio
import importlib.metadata
import textwrap
from abc import abstractmethod
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.clock import NS_PER_SECOND, SystemClock
from ycsbpy.config import TikvSettings
from ycsbpy.config.tls import connection_problem
from ycsbpy.drivers.access import DONE, Access
from ycsbpy.drivers.base import Driver, modified
from ycsbpy.drivers.rowcodec import RowCodec, field_names, record_key, table_prefix, table_range
from ycsbpy.drivers.tikv.keyspace import DEFAULT_KEYSPACE
from ycsbpy.drivers.tikv.pd_directory import PdDirectory
from ycsbpy.drivers.tikv.tikv_errors import LOST_ATTEMPT, WRITE_CONFLICT, Failure, Proof, failed
from ycsbpy.errors import ClusterError, NotSupportedError, PropertyError, YcsbpyError
from ycsbpy.ops import Outcome, Result
from ycsbpy.processes.open_files import raise_file_limit

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Self

    from ycsbpy.clock import Clock
    from ycsbpy.config import Config
    from ycsbpy.ops import Operation, Row

__all__ = ["OPEN_SECONDS", "RETRY_SECONDS", "TikvDriver"]

OPEN_SECONDS = 10.0
"""The time limit of ``open`` in seconds."""

RETRY_SECONDS = 5.0
"""How long ``open`` tries again after a failure that may pass."""

_PAUSE_SECONDS = 0.1
_MISSING = Result(Outcome.NOT_FOUND)
_SAME_FOR_ALL = frozenset({"ttl_not_enabled", "invalid_cf", "api_version_not_matched", "invalid_key_mode"})
_HOPELESS = frozenset(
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

_SENTENCES = {
    "pd_unreachable": "no PD answers at {pd}",
    "not_bootstrapped": "the cluster of PD {pd} is not bootstrapped: no TiKV store has joined it yet",
    "store_unreachable": "PD at {pd} answers, but a TiKV store cannot be reached",
    "timeout": "the cluster of PD {pd} did not answer in time",
}

Work = Callable[[Access], Awaitable[list[Result]]]


class TikvDriver(Driver):
    """Stores rows in TiKV. Each subclass uses one client library.

    A ``deadline`` is a time on the running event loop's clock. A call that exceeds it raises ``TimeoutError``.
    """

    needs_tikv: ClassVar[bool] = True
    package: ClassVar[str]
    """The name of the library's distribution, for the report."""
    repeated: ClassVar[frozenset[str]] = frozenset({WRITE_CONFLICT})
    """The errors after which ``txn.retries`` applies. They prove that nothing was committed."""

    def __init__(self, settings: TikvSettings, fields: Sequence[str], table: str, clock: Clock | None = None) -> None:
        """Raises ``PropertyError`` if the table's name cannot be used in TiKV's keys."""
        table_prefix(table)
        self.settings = settings
        self._table = table
        self._codec = RowCodec(fields)
        self._clock = SystemClock() if clock is None else clock

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls.from_settings(TikvSettings.from_config(config), config)

    @classmethod
    def from_settings(cls, settings: TikvSettings, config: Config) -> Self:
        """Create a driver, not yet connected, from the settings for TiKV and the names of the table and its fields."""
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
        """The properties that this driver does not support, each with the reason and what to do instead."""
        refused = {}
        if settings.keyspace != DEFAULT_KEYSPACE and settings.apiversion != "V2":
            refused["tikv.keyspace"] = "there are keyspaces only in API V2; write tikv.apiversion=V2"
        return refused

    # -- implemented by subclasses

    @abstractmethod
    async def _connect(self, key: bytes) -> None:
        """Create the clients. Each reads ``key``, so that it is connected to the cluster. This raises the library's
        exceptions."""

    @abstractmethod
    async def _disconnect(self) -> None:
        """Close all clients, if there are any."""

    @abstractmethod
    async def _begin(self, deadline: float) -> Access:
        """Begin an operation. With ``tikv.type=txn``, this is a transaction. This raises the library's exceptions."""

    @abstractmethod
    def failure(self, error: Exception) -> Failure:
        """Convert an exception of the library, or a ``TimeoutError``, to the failure of the last attempt."""

    # -- the contract

    async def open(self) -> None:
        """Raises ``ClusterError`` within ``OPEN_SECONDS`` if the cluster cannot be used.

        Some failures are retried, because a cluster that has just started may have no leader for a moment.
        """
        raise_file_limit()  # each connection is an open file
        started = self._clock.now_ns()
        try:
            async with asyncio.timeout(OPEN_SECONDS):
                while (failure := await self._try_to_connect()) is not None:
                    late = self._clock.now_ns() - started > RETRY_SECONDS * NS_PER_SECOND
                    if late or failure.name in _HOPELESS:
                        raise self._cluster_error(failure)
                    await asyncio.sleep(_PAUSE_SECONDS)
        except TimeoutError:
            await self._disconnect()
            raise self._cluster_error(Failure("timeout", Proof.NOTHING)) from None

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

    def _cluster_error(self, failure: Failure) -> ClusterError:
        sentence = _SENTENCES.get(failure.name, f"the cluster of PD {{pd}} cannot be used: {failure.name}")
        line = sentence.format(pd=",".join(self.settings.pd))
        if failure.name == "not_bootstrapped":  # the text of PD's error adds nothing
            return ClusterError(line)
        address, problem = connection_problem(failure.detail, tls=self.settings.ca is not None)
        detail = textwrap.shorten(f"{address}: {problem}" if address else problem, 200, placeholder=" …")
        if detail.startswith(line):
            return ClusterError(detail)
        return ClusterError(f"{line}: {detail}" if detail else line)

    async def close(self) -> None:
        await self._disconnect()

    @property
    def modifies_in_two_calls(self) -> bool:
        return self.settings.type != "txn"

    def describe(self) -> Mapping[str, str]:
        return {
            "client": f"{self.package} {importlib.metadata.version(self.package)}",
            "pd": ",".join(self.settings.pd),
            "connections per store": str(self.settings.conncount),
        }

    def directory(self) -> PdDirectory:
        """Create a directory for this driver's keys. The caller must close it."""
        return PdDirectory(self.settings)

    def unreachable_stores(self) -> Sequence[tuple[int, str]]:
        directory = self.directory()
        try:
            return directory.unreachable_stores()
        finally:
            directory.close()

    # -- rows

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        async def read(access: Access) -> list[Result]:
            return [self._row_read(await access.get(record_key(table, key)), fields)]

        return (await self._perform(read, 1))[0]

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        if count < 1:
            return Result(Outcome.OK, rows=())
        start, end = table_range(table, start_key)

        async def scan(access: Access) -> list[Result]:
            pairs = await access.scan(start, end, count)
            try:
                rows = [self._codec.decode(value, fields) for _, value in pairs]
            except ValueError as error:
                return [_bad_row(error)]
            return [Result(Outcome.OK, rows=rows, keys=[key[len(table_prefix(table)) :] for key, _ in pairs])]

        return (await self._perform(scan, 1))[0]

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        stored_key, value = record_key(table, key), self._codec.encode(values)

        async def insert(access: Access) -> list[Result]:
            return [await access.put(stored_key, value)]

        return (await self._perform(insert, 1))[0]

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        async def update(access: Access) -> list[Result]:
            return [await self._update(access, record_key(table, key), values)]

        return (await self._perform(update, 1))[0]

    async def delete(self, table: str, key: bytes) -> Result:
        async def delete(access: Access) -> list[Result]:
            return [await access.delete(record_key(table, key))]

        return (await self._perform(delete, 1))[0]

    async def read_modify_write(
        self, table: str, key: bytes, fields: Sequence[str] | None, values: Mapping[str, bytes]
    ) -> Result:
        if self.modifies_in_two_calls:
            return await super().read_modify_write(table, key, fields, values)
        stored_key = record_key(table, key)

        async def modify(access: Access) -> list[Result]:
            old = await access.get(stored_key, to_write=True)
            read = self._row_read(old, fields)
            if old is None or read.outcome is not Outcome.OK:
                return [read]
            return [(await self._merge(access, stored_key, old, values))._replace(row=read.row)]

        return (await self._perform(modify, 1))[0]

    async def change(
        self, table: str, keys: Sequence[bytes], change: Callable[[Sequence[Row]], Sequence[Row]]
    ) -> Result:
        wanted = [record_key(table, key) for key in keys]

        async def work(access: Access) -> list[Result]:
            stored = await access.get_many(wanted, to_write=True)
            if any(key not in stored for key in wanted):
                return [_MISSING]
            try:
                rows = change([self._codec.decode(stored[key], None) for key in wanted])
                new = {key: self._codec.merge(stored[key], row) for key, row in zip(wanted, rows, strict=True)}
            except ValueError as error:
                return [_bad_row(error)]
            return [await access.put_many(new)]

        return (await self._perform(work, 1))[0]

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        keys = [record_key(table, row.key) for row in rows]

        async def read(access: Access) -> list[Result]:
            stored = await access.get_many(keys)
            return [self._row_read(stored.get(key), row.fields) for key, row in zip(keys, rows, strict=True)]

        return await self._perform(read, len(rows))

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        pairs = {record_key(table, row.key): self._codec.encode(row.values or {}) for row in rows}

        async def insert(access: Access) -> list[Result]:
            return [await access.put_many(pairs)] * len(rows)

        return await self._perform(insert, len(rows))

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        """Several changes to the same key are applied in order."""

        async def update(access: Access) -> list[Result]:
            return await self._update_all(access, table, rows)

        return await self._perform(update, len(rows))

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        keys = [record_key(table, row.key) for row in rows]

        async def delete(access: Access) -> list[Result]:
            return [await access.delete_many(keys)] * len(rows)

        return await self._perform(delete, len(rows))

    async def batch_read_modify_write(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        if self.modifies_in_two_calls:
            return await super().batch_read_modify_write(table, rows)

        async def modify(access: Access) -> list[Result]:
            stored = await access.get_many([record_key(table, row.key) for row in rows], to_write=True)
            reads = [self._row_read(stored.get(record_key(table, row.key)), row.fields) for row in rows]
            existing = [row for row, read in zip(rows, reads, strict=True) if read.outcome is Outcome.OK]
            return modified(reads, await self._update_all(access, table, existing) if existing else ())

        return await self._perform(modify, len(rows))

    async def _update(self, access: Access, key: bytes, values: Mapping[str, bytes]) -> Result:
        old = await access.get(key, to_write=True)
        return _MISSING if old is None else await self._merge(access, key, old, values)

    async def _merge(self, access: Access, key: bytes, old: bytes, values: Mapping[str, bytes]) -> Result:
        try:
            new = self._codec.merge(old, values)
        except ValueError as error:
            return _bad_row(error)
        return await access.put(key, new)

    async def _update_all(self, access: Access, table: str, rows: Sequence[Operation]) -> list[Result]:
        keys = [record_key(table, row.key) for row in rows]
        stored = dict(await access.get_many(keys, to_write=True))
        changed: dict[bytes, bytes] = {}
        results: list[Result] = []
        for key, row in zip(keys, rows, strict=True):
            if key not in stored:
                results.append(_MISSING)
                continue
            try:
                changed[key] = stored[key] = self._codec.merge(stored[key], row.values or {})
                results.append(DONE)
            except ValueError as error:
                results.append(_bad_row(error))
        if changed:
            written = await access.put_many(changed)
            results = [written if result is DONE else result for result in results]
        return results

    # -- operations

    async def _perform(self, work: Work, count: int) -> list[Result]:
        """Do the work of one operation on ``count`` records, and return a result for each."""
        deadline, retries = asyncio.get_running_loop().time() + self.settings.timeout_seconds, self.settings.txn_retries
        while True:
            results = await self._try(work, count, deadline)
            if not retries or not any(r.outcome is Outcome.FAILED and r.error in self.repeated for r in results):
                return results
            retries -= 1

    async def _try(self, work: Work, count: int, deadline: float) -> list[Result]:
        access: Access | None = None
        try:
            access = await self._begin(deadline)
            results = await work(access)
        except BaseException as error:
            if access is not None:
                await access.rollback()
            if not isinstance(error, Exception):
                raise
            return [failed([self.failure(error)], write=False)] * count
        ended = await access.commit()
        if ended.outcome is Outcome.OK:
            return results
        return [ended._replace(row=result.row) if result.outcome is Outcome.OK else result for result in results]

    async def all_written(self, call: Awaitable[None]) -> Result:
        """The result for each record of a batch. The records may be in several Regions, and the error is that of one
        Region. So the records are ``FAILED`` only if the error refuses the request itself."""
        try:
            await call
        except Exception as error:  # noqa: BLE001  converts the library's exceptions to results
            failure = self.failure(error)
            return failed([failure] if failure.name in _SAME_FOR_ALL else [LOST_ATTEMPT, failure], write=True)
        return DONE

    def _row_read(self, value: bytes | None, fields: Sequence[str] | None) -> Result:
        if value is None:
            return _MISSING
        try:
            return Result(Outcome.OK, self._codec.decode(value, fields))
        except ValueError as error:
            return _bad_row(error)


def _bad_row(error: ValueError) -> Result:
    return Result(Outcome.FAILED, error="bad_row", detail=str(error))
