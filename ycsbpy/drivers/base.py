"""The contract between ycsbpy and a database client.

A driver wraps one client library. There are two forms with the same methods: ``Driver``, whose methods are coroutines
(one event loop, any number of calls at the same time), and ``SyncDriver``, whose methods block (one OS thread per
client of the workload). Write the form that suits the library; the runner accepts both.

The rules for drivers, which ``ycsbpy.testing.driver_contract`` checks:

1. *Database failures are not raised.* Each call returns a ``Result``. Its outcome is ``NOT_FOUND`` for a missing
   record, ``FAILED`` for a failure, or ``UNKNOWN`` for a write whose answer was lost. A write may only be ``FAILED`` if
   it certainly did not take effect, because it was refused or never sent. If the client library retried, this must hold
   for every attempt: the error of the last attempt proves nothing about an earlier one whose answer was lost. Reads and
   scans are never ``UNKNOWN``.
2. *OK means success.* ``OK`` for a write means that the database acknowledged it.
3. *Retries do not change the meaning.* A client library may retry internally. But if the answer to the first attempt
   was lost, the result must not become ``OK`` because the second attempt found the record. (It may be ``OK`` if the
   second attempt wrote the same data again and was acknowledged.)
4. ``update`` changes the named fields and keeps the others. If the record does not exist, the result is ``NOT_FOUND``
   and no record is created.
5. ``insert`` writes the whole record and replaces an existing one. ``delete`` of a missing record may be ``OK``:
   several databases, including TiKV, do not report this case.
6. ``scan`` returns up to ``count`` records in key order, starting with ``start_key`` itself, and never leaves the
   table. It may also return the keys (``Result.keys``); the shell shows them.
7. Keys and values are ``bytes`` and are stored unchanged. Rows are returned with their fields in the configured order,
   and with only those in ``fields`` if it is not ``None``.
8. ``open`` connects. If it cannot, it raises ``DriverError`` or ``ClusterError`` with a message of one line within
   seconds. ``close`` may be called more than once, also after ``open`` failed.
9. ``from_config`` raises ``NotSupportedError`` for properties that the driver does not support. It never ignores them.
10. A driver with ``batches`` has calls for several records at once (``batch.size``). They return one ``Result`` per
    record, in order, and the rules above apply to each. If the library has only one answer for the whole batch, a
    record is ``FAILED`` only if no record can have been written. If two rows have the same key, the later one wins.
11. A driver declares in ``data_limits`` what it lacks or cannot hold. Rules 6 and 7 apply within these limits.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.deprecated import keep_old_names
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Outcome, Result
from ycsbpy.plugin_members import OwnDefault

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from typing import Self

    from ycsbpy.config import Config, Property
    from ycsbpy.drivers.access import Access
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.ops import Operation, Row

__all__ = ["Driver", "DriverBase", "SyncDriver", "modified"]


class DriverBase(ABC):
    """The common part of both forms: a name, the driver's own properties, and creation from the configuration."""

    name: ClassVar[str]
    """The name on the command line: ``ycsbpy run NAME`` or ``-p tikv.driver=NAME``."""

    needs_tikv: ClassVar[bool] = False
    """Whether the driver connects to the TiKV cluster of ``tikv.pd``. Without this property, a cluster is found or
    started."""

    has_server: ClassVar[bool] = False
    """Whether the database works in other processes, as TiKV does. A busy thread is then Python's fault, and the
    result says so."""

    keeps_data: ClassVar[bool] = True
    """Whether records remain after the process ends. If not, a run first loads them, which is not measured."""

    batches: ClassVar[bool] = False
    """Whether the driver has calls for several records. Without them, ``batch.size`` is refused."""

    data_limits: ClassVar[DataLimits] = DataLimits()
    """What the driver lacks, or its database cannot hold."""

    properties: ClassVar[Sequence[Property]] = ()
    """Properties that only this driver reads. While it is used, they are checked like ycsbpy's own."""

    @classmethod
    @abstractmethod
    def from_config(cls, config: Config) -> Self:
        """Create a driver, not yet connected. Raises ``NotSupportedError`` for properties that it does not support."""

    def describe(self) -> Mapping[str, str]:
        """Facts for the report, available after ``open``: versions of client and server, addresses, connections."""
        return {}

    def catalog(self) -> Catalog | None:
        """The tables of the database, while the driver is open. Without them, tables have no description, and there is
        no ``--resume`` and no ``drop``. A driver that ``needs_tikv`` gets TiKV's without this method."""
        return None

    @property
    def modifies_in_two_calls(self) -> bool:
        """Whether a read-modify-write is a read and an update, which can then be measured separately."""
        own = getattr(type(self), "read_modify_write", None)
        return own in (Driver.read_modify_write, SyncDriver.read_modify_write)

    @property
    def unwrapped(self) -> DriverBase:
        """The driver that reaches the database: this one, unless it only passes calls on."""
        return self

    def unreachable_stores(self) -> Sequence[tuple[int, str]]:
        """The database servers that cannot be reached now, by id and address. This is called on a separate thread while
        no operation succeeds, and may take some seconds."""
        return ()


class Driver(DriverBase):
    """A client whose methods are coroutines. All calls are made on one event loop."""

    any_loop: ClassVar[bool] = False
    """Whether calls may also be made on another event loop than that of ``open``."""

    @abstractmethod
    async def open(self) -> None:
        """Connect."""

    async def expect_clients(self, count: int) -> None:
        """A phase with this many clients is about to begin. Connections that are made now are not measured. Raises the
        errors of ``open``."""

    @abstractmethod
    async def close(self) -> None:
        """Disconnect and release all resources."""

    @abstractmethod
    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        """Read one record; the result is ``NOT_FOUND`` if it does not exist. ``fields=None`` reads all fields."""

    @abstractmethod
    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        """Read up to ``count`` records in key order. Without any, the result is ``OK`` with an empty list."""

    @abstractmethod
    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        """Write a whole record."""

    @abstractmethod
    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        """Change some fields of an existing record."""

    @abstractmethod
    async def delete(self, table: str, key: bytes) -> Result:
        """Remove a record."""

    async def read_modify_write(
        self, table: str, key: bytes, fields: Sequence[str] | None, values: Mapping[str, bytes]
    ) -> Result:
        """Read a record, then update it. The result has the row that was read. The report counts this as one
        operation."""
        read = await self.read(table, key, fields)
        if read.outcome is not Outcome.OK:
            return read
        written = await self.update(table, key, values)
        return written._replace(row=read.row)

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> Access:
        """Calls on the keys and values of a table, while the driver is open. Scenarios need them.

        ``atomic`` is TiKV's atomic mode for raw writes, which compare-and-swap needs. Without ``read_timestamps``, a
        ``get`` outside of a transaction may take the newest value without asking for a timestamp."""
        raise NotSupportedError(f"the driver {self.name} has no key-value API, which scenarios need")

    async def change(
        self, table: str, keys: Sequence[bytes], change: Callable[[Sequence[Row]], Sequence[Row]]
    ) -> Result:
        """Read records, and update them with the fields that ``change`` returns for their rows. ``change`` raises
        ``ValueError`` if it cannot use a row.

        A driver with transactions does all of this in one. Otherwise, other clients may write in between, and
        ``UNKNOWN`` may mean that a part was written."""
        reads = [await self.read(table, key, None) for key in keys]
        for read in reads:
            if read.outcome is not Outcome.OK:
                return read
        rows = change([read.row or {} for read in reads])
        written = [await self.update(table, key, row) for key, row in zip(keys, rows, strict=True)]
        worst = max(written, key=lambda result: result.outcome)
        is_partial = any(result.outcome is not worst.outcome for result in written)
        return worst._replace(outcome=Outcome.UNKNOWN) if is_partial else worst

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Like ``read`` for each row, with its ``key`` and ``fields``."""
        raise NotImplementedError

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Like ``insert`` for each row, with its ``key`` and ``values``."""
        raise NotImplementedError

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Like ``update`` for each row, with its ``key`` and ``values``."""
        raise NotImplementedError

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Like ``delete`` for each row, with its ``key``."""
        raise NotImplementedError

    async def batch_read_modify_write(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Read all records, then update those that exist."""
        reads = await self.batch_read(table, rows)
        existing = [row for row, read in zip(rows, reads, strict=True) if read.outcome is Outcome.OK]
        return modified(reads, await self.batch_update(table, existing) if existing else ())


class SyncDriver(DriverBase):
    """A client whose methods block. Each client of the workload calls it from its own OS thread. It may have a
    blocking ``expect_clients``, like that of ``Driver``."""

    @abstractmethod
    def open(self) -> None: ...

    @abstractmethod
    def close(self) -> None: ...

    @abstractmethod
    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result: ...

    @abstractmethod
    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result: ...

    @abstractmethod
    def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result: ...

    @abstractmethod
    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result: ...

    @abstractmethod
    def delete(self, table: str, key: bytes) -> Result: ...

    def read_modify_write(
        self, table: str, key: bytes, fields: Sequence[str] | None, values: Mapping[str, bytes]
    ) -> Result:
        """Read a record, then update it, as in ``Driver.read_modify_write``."""
        read = self.read(table, key, fields)
        if read.outcome is not Outcome.OK:
            return read
        written = self.update(table, key, values)
        return written._replace(row=read.row)

    # -- as in ``Driver``

    def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        raise NotImplementedError

    def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        raise NotImplementedError

    def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        raise NotImplementedError

    def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        raise NotImplementedError

    def batch_read_modify_write(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        reads = self.batch_read(table, rows)
        existing = [row for row, read in zip(rows, reads, strict=True) if read.outcome is Outcome.OK]
        return modified(reads, self.batch_update(table, existing) if existing else ())


def modified(reads: Sequence[Result], written: Sequence[Result]) -> list[Result]:
    """The results of a batch of read-modify-writes: ``written`` has the results for the records that ``reads``
    found."""
    left = iter(written)
    return [next(left)._replace(row=read.row) if read.outcome is Outcome.OK else read for read in reads]


for _name in ("modifies_in_two_calls", "unwrapped"):
    setattr(DriverBase, _name, OwnDefault(getattr(DriverBase, _name)))
keep_old_names(__name__)
