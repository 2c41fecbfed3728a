"""The pure Python TiKV driver, built on grpcio. It supports every CPython version and every TiKV setting of ycsbpy.

It uses about 100 times as much CPU per operation as the C++ driver. ``tikv.driver=auto`` falls back to it if the C++
driver is not built.
"""

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.databases.tikv.client.data_kind import reject_mixing_raw_and_txn
from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome, snake_case
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_client import PdClient, credentials
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.raw_client import RawKvClient
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.databases.tikv.driver import TikvDriver
from ycsbpy.errors import DriverError
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.clock import Clock
    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.client.lock_resolver import LockResolver
    from ycsbpy.databases.tikv.txn.client import TxnClient
    from ycsbpy.drivers.access import KeyValueApi

_API_VERSIONS = {"V1": 0, "V1TTL": 0, "V2": 2}
"""The API version to set in requests. Clusters with V1TTL accept only requests with V1."""

_PROBE_READ_TIMEOUT_S = 3.0


def new_calls(
    settings: TikvSettings, codec: KeyCodec, connections: int = 1, directory: PdDirectory | None = None
) -> RawKvClient:
    """Create an unconnected client for TiKV's raw API.

    ``directory`` is used to look up Regions in PD, and is closed together with the client. Raises ``DriverError`` if a
    certificate cannot be read.
    """
    return RawKvClient(
        directory or PdDirectory(settings, codec),
        codec,
        credentials(settings),
        column_family="" if settings.cf == "default" else settings.cf,
        ttl=settings.ttl,
        connections=connections,
    )


async def check_table(settings: TikvSettings, table: str, client: PdClient | None = None) -> None:
    """Raise ``PropertyError`` if the table has raw data but ``tikv.type`` is ``txn``, or the reverse.

    ``client`` is an optional PD connection to reuse, and is not closed.
    """
    if settings.apiversion != "V1" or settings.cf != "default":
        return
    calls = new_calls(settings, KeyCodec(), directory=PdDirectory(settings, KeyCodec(), client))
    deadline = asyncio.get_running_loop().time() + min(_PROBE_READ_TIMEOUT_S, settings.timeout_seconds)
    try:
        await reject_mixing_raw_and_txn(calls, table, deadline, is_txn=settings.type == "txn")
    finally:
        await calls.close()


class TikvPythonDriver(TikvDriver):
    """The pure Python TiKV driver. ``batches`` declares that it sends multi-record operations as batch requests."""

    name: ClassVar[str] = "python"
    package: ClassVar[str] = "ycsbpy"
    batches: ClassVar[bool] = True

    def __init__(self, settings: TikvSettings, fields: Sequence[str], table: str, clock: Clock | None = None) -> None:
        super().__init__(settings, fields, table, clock)
        self._calls: RawKvClient | None = None
        self._txn_client: TxnClient | None = None
        self._pd: PdClient | None = None
        self.codec = KeyCodec(_API_VERSIONS[settings.apiversion], is_txn=settings.type == "txn")
        """The key codec. Its keyspace ID is set by ``open``."""

    def describe(self) -> Mapping[str, str]:
        info = {**super().describe(), "client": f"ycsbpy {__version__}, Python"}
        if self.codec.api_version:
            info["keyspace"] = f"{self.settings.keyspace} ({self.codec.keyspace_id})"
        return info

    async def _connect(self, key: bytes) -> None:
        self._pd = PdClient(self.settings)
        directory = self.directory()
        await asyncio.to_thread(directory.find_leader)  # fails at once if PD refuses the connection
        if self.codec.api_version:
            number = await asyncio.to_thread(directory.keyspace, self.settings.keyspace)
            self.codec = replace(self.codec, keyspace_id=number)
        seconds = min(_PROBE_READ_TIMEOUT_S, self.settings.timeout_seconds)
        deadline = asyncio.get_running_loop().time() + seconds
        try:
            if self.codec.is_txn:
                self._txn_client = self._new_txn_client()
                await (await self._txn_client.begin(deadline)).get(key)
            else:
                self._calls = new_calls(self.settings, self.codec, self.settings.conncount, self.directory())
                await self._calls.get(key, deadline)
        except CallFailed as error:  # an earlier failure explains more than the timeout that followed it
            raise CallFailed([each for each in error.failures if each.name != "timeout"] or error.failures) from None
        await check_table(self.settings, self._table, self._pd)

    def use_reserve(self) -> None:
        """Allow transactions to write to almost full disks, so that they can delete data to free space. The driver must
        be open."""
        if self._txn_client is not None:
            self._txn_client.regions.may_use_disk_reserve = True

    def lock_resolver(self) -> LockResolver:
        """Create a lock resolver for the native engine. The caller must close it."""
        from ycsbpy.databases.tikv.txn.lock_thread import LockResolverThread

        return LockResolverThread(self._new_txn_client)

    async def _disconnect(self) -> None:
        calls, self._calls = self._calls, None
        if calls is not None:
            await calls.close()
        transactions, self._txn_client = self._txn_client, None
        if transactions is not None:
            await transactions.close()
        pd, self._pd = self._pd, None
        if pd is not None:
            pd.close()

    def directory(self) -> PdDirectory:
        """Create a client that looks up Regions and stores over this driver's PD connection. The caller must close
        it."""
        return PdDirectory(self.settings, self.codec, self._pd)

    @property
    def calls(self) -> RawKvClient:
        """The raw KV client. Raises ``DriverError`` if the driver is not open."""
        if self._calls is None:
            raise self._not_open_error()
        return self._calls

    def _not_open_error(self) -> DriverError:
        return DriverError(f"{self.name}: the driver is not open")

    def _new_txn_client(self) -> TxnClient:
        from ycsbpy.databases.tikv.txn.client import TxnClient
        from ycsbpy.databases.tikv.txn.commit import CommitOptions

        if self._pd is None:
            raise self._not_open_error()
        return TxnClient(
            self.directory(),
            self.codec,
            credentials(self.settings),
            self._pd,
            options=CommitOptions(self.settings.async_commit, self.settings.one_pc, self.settings.txn_timestamps),
            connections=self.settings.conncount,
        )

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> KeyValueApi:
        """Return the raw or transactional key-value API for a table."""
        from ycsbpy.databases.tikv.library_access import RawKeyValueApi, TxnKeyValueApi

        seconds = self.settings.timeout_seconds
        if self._txn_client is None:
            return RawKeyValueApi(self.calls, table, seconds, atomic=atomic)
        return TxnKeyValueApi(self._txn_client, table, seconds, read_timestamps=read_timestamps)

    def failure(self, error: Exception) -> Failure:
        """Classify a request's exception by whether a write may have been applied."""
        if isinstance(error, CallFailed):
            return error.failures[-1]
        return Failure(snake_case(type(error).__name__), WriteOutcome.MAYBE_APPLIED, str(error))
