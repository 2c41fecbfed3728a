"""The contract between ycsbpy and a database client.

A driver wraps one client library. There are two base classes with the same methods: ``Driver``, whose methods are
coroutines (one event loop, any number of concurrent calls), and ``SyncDriver``, whose methods block (one OS thread per
client of the workload). Use the one that suits the library; the runner accepts both. A driver must define ``read``,
``insert``, ``update`` and ``delete``. All other members are optional.

The rules for drivers, which ``ycsbpy.testing.driver_contract`` checks:

1. *Database failures are not raised.* Each call returns a ``Result``. Its outcome is ``NOT_FOUND`` for a missing
   record, ``FAILED`` for a failure, or ``UNKNOWN`` for a write whose response was lost. A write may only be ``FAILED``
   if it certainly did not take effect, because it was rejected or never sent. If the client library retried, this must
   hold for every attempt: the error of the last attempt proves nothing about an earlier one whose response was lost.
   Reads and scans are never ``UNKNOWN``.
2. *OK means success.* ``OK`` for a write means that the database acknowledged it.
3. *Retries must not hide a lost response.* If a write's response is lost, the client library may send the write
   again. The result is ``OK`` only if the database acknowledges that retry. A reply such as "already exists" is not
   enough.
4. ``update`` changes the named fields and keeps the others. If the record does not exist, the result is ``NOT_FOUND``
   and no record is created, unless ``data_limits`` declares ``upserts``.
5. ``insert`` writes the whole record and replaces an existing one. ``delete`` of a missing record may be ``OK``:
   several databases, including TiKV, do not report this case.
6. ``scan`` returns up to ``count`` records in key order, starting with ``start_key`` itself, and never leaves the
   table. It may also return the keys (``Result.keys``); the shell shows them.
7. Keys and values are ``bytes`` and are stored unchanged. Rows are returned with their fields in the configured order,
   and with only those in ``fields`` if it is not ``None``.
8. ``open`` connects. If it cannot, it raises ``DriverError`` or ``ClusterError`` with a one-line message within
   seconds. ``close`` may be called more than once, even after ``open`` failed.
9. ``from_config`` raises ``NotSupportedError`` for properties that the driver does not support. It never ignores them.
10. A driver with ``batches`` has calls for several records at once (``batch.size``). They return one ``Result`` per
    record, in order, and the rules above apply to each. If the library has only one response for the whole batch, a
    record is ``FAILED`` only if no record can have been written. If two rows have the same key, the later one wins.
11. A driver declares missing features and size limits in ``data_limits``. Rules 6 and 7 apply within these limits.
"""

from __future__ import annotations

import inspect
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.config.user_code import signature_of
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from typing import Self

    from ycsbpy.config import Config, Property
    from ycsbpy.drivers.access import KeyValueApi
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.ops import Operation, Row

_NO_SCANS = Result(Outcome.FAILED, error="not_supported", detail="the driver has no method scan")


class _DefaultName:
    """Gives a driver its class's name, unless any of its base classes has a ``name``."""

    def __get__(self, instance: object, owner: type[DriverBase]) -> str:
        return getattr(super(DriverBase, owner if instance is None else instance), "name", owner.__name__)


class DriverBase(ABC):
    """The base of ``Driver`` and ``SyncDriver``: a name, driver-specific properties, and creation from the
    configuration."""

    name: ClassVar[str]
    """The driver's name in reports and messages; by default, the name of its class."""

    needs_tikv: ClassVar[bool] = False
    """Whether the driver connects to the TiKV cluster at ``tikv.pd``. If ``tikv.pd`` is not set, ycsbpy finds or starts
    a cluster."""

    has_server: ClassVar[bool] = False
    """Whether the database is a separate server rather than embedded in this process.

    The report uses this flag to interpret a client thread at full CPU usage. It names Python as the bottleneck only if
    the flag is true, because an embedded database could be using that CPU time itself.
    """

    keeps_data: ClassVar[bool] = True
    """Whether records remain after the process ends. If not, a run first loads them, which is not measured."""

    batches: ClassVar[bool] = False
    """Whether the driver implements the ``batch_*`` methods. If not, ``batch.size`` is rejected."""

    data_limits: ClassVar[DataLimits] = DataLimits()
    """The missing features and the size limits of the driver and its database."""

    properties: ClassVar[Sequence[Property]] = ()
    """Driver-specific properties. When the driver is selected, they are validated like built-in properties.

    Import ``Property`` and ``Kind`` from ``ycsbpy.config``.
    """

    @classmethod
    def from_config(cls, config: Config) -> Self:
        """Create a driver, not yet connected. Raises ``NotSupportedError`` for properties that it does not support.

        By default, the class is called without arguments.
        """
        try:
            signature_of(cls).bind()
        except TypeError as error:
            raise UsageError(f"{cls.__name__}(): {error}; pass it in a class method from_config(config)") from None
        return cls()

    def describe(self) -> Mapping[str, str]:
        """Return details for the report, such as client and server versions, addresses and connections. Called after
        ``open``."""
        return {}

    def catalog(self) -> Catalog | None:
        """Return the ``Catalog`` that manages the open driver's tables, or ``None``.

        Without a catalog, a load cannot save its record count and format in the database, and ``--resume`` and ``drop``
        are unavailable. TiKV drivers get a catalog automatically, and need not override this method.
        """
        return None

    @property
    def modifies_in_two_calls(self) -> bool:
        """Whether ``read_modify_write`` has its default implementation, which calls ``read`` and then ``update``. If
        so, the two calls can be timed separately."""
        own = getattr(type(self), "read_modify_write", None)
        return own in (Driver.read_modify_write, SyncDriver.read_modify_write)

    @property
    def unwrapped(self) -> DriverBase:
        """The underlying driver if this one is a wrapper, otherwise the driver itself."""
        return self

    def unreachable_stores(self) -> Sequence[tuple[int, str]]:
        """Return the id and address of each database server that is currently unreachable.

        ycsbpy calls this method to explain why a benchmark has stalled. It runs on a separate thread, and may take a
        few seconds.
        """
        return ()


class Driver(DriverBase):
    """A database driver whose methods are coroutines. All calls are made on one event loop."""

    any_loop: ClassVar[bool] = False
    """Whether calls may be made on an event loop other than the one that ran ``open``."""

    async def open(self) -> None:
        """Connect to the database."""

    async def expect_clients(self, count: int) -> None:
        """Prepare for a phase with ``count`` clients, for example by opening connections.

        The time is not measured. Raises the same errors as ``open``.
        """

    async def close(self) -> None:
        """Disconnect and release all resources."""

    @abstractmethod
    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        """Read one record; the result is ``NOT_FOUND`` if it does not exist. ``fields=None`` reads all fields."""

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        """Read up to ``count`` records in key order. If there are none, the result is ``OK`` with an empty list.

        Without this method, workloads with scans are refused.
        """
        return _NO_SCANS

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

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> KeyValueApi:
        """Return the key-value API for a table, which scenarios need. The driver must be open.

        ``atomic`` selects TiKV's atomic mode for raw writes, which compare-and-swap requires.

        If ``read_timestamps`` is false, a ``get`` outside a transaction may simply read the newest value. On TiKV, this
        saves the request to PD for a snapshot timestamp.
        """
        raise NotSupportedError(f"the driver {self.name} has no key-value API, which scenarios need")

    async def change(
        self, table: str, keys: Sequence[bytes], change: Callable[[Sequence[Row]], Sequence[Row]]
    ) -> Result:
        """Read several records, compute new field values, and write them back.

        The callback ``change`` takes the rows that were read, and returns the fields to update in each. It raises
        ``ValueError`` for an invalid row.

        A driver with transactions does all this atomically. Otherwise, other clients may write in between, and if only
        some writes succeed, the outcome is ``UNKNOWN``.
        """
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
        """Read a batch of records, given each row's ``key`` and ``fields``."""
        raise NotImplementedError

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Insert a batch of records, given each row's ``key`` and ``values``."""
        raise NotImplementedError

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Update a batch of records, given each row's ``key`` and ``values``."""
        raise NotImplementedError

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Delete a batch of records, given each row's ``key``."""
        raise NotImplementedError

    async def batch_read_modify_write(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Read all records, then update those that exist."""
        reads = await self.batch_read(table, rows)
        existing = [row for row, read in zip(rows, reads, strict=True) if read.outcome is Outcome.OK]
        return modified(reads, await self.batch_update(table, existing) if existing else ())


class SyncDriver(DriverBase):
    """A database driver whose methods block. Each client of the workload calls it from its own OS thread.

    To open connections before the measurement starts, a subclass may define ``expect_clients(count)``, which receives
    the number of clients.
    """

    def open(self) -> None: ...

    def close(self) -> None: ...

    @abstractmethod
    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result: ...

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return _NO_SCANS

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
    """Combine the read and write results of a batch of read-modify-writes. ``written`` has one result for each
    successful read."""
    left = iter(written)
    return [next(left)._replace(row=read.row) if read.outcome is Outcome.OK else read for read in reads]


for _name, _method in vars(SyncDriver).items():
    if inspect.isfunction(_method) and not _method.__doc__:
        _method.__doc__ = getattr(Driver, _name, _method).__doc__
DriverBase.name = _DefaultName()  # type: ignore[assignment]
