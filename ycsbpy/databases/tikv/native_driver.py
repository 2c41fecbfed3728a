"""The native TiKV driver, which sends requests from C++ (``ext/tikv/worker``) without holding the GIL.

Normally, the C++ engine runs a whole benchmark phase. Workloads that need each result in Python, such as scenarios,
instead pass single calls to an engine thread (``create_native_transport``).

Opening the cluster and resolving transaction locks are left to the base class, the pure Python driver.
"""

import asyncio
from importlib.util import find_spec
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.tikv.client.pd_client import read_pem
from ycsbpy.databases.tikv.native.client_size import (
    CLIENTS_PER_CONNECTION,
    StoreSize,
    choose_connections,
    choose_threads,
)
from ycsbpy.databases.tikv.native.engine import BackgroundNativeEngine, TikvEngine
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.drivers import access as contract
from ycsbpy.drivers.engine_adapter import (
    EnginePlan,
    NativeEngineAdapter,
    NativeLoadGenerator,
    RecordEncodingLimits,
    RequiredWorkloadFeatures,
)
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.drivers.write_overlay import UncommittedWrites
from ycsbpy.errors import DriverError
from ycsbpy.processes.shared_limits import WORKER_COUNT, max_engine_threads
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy._native.calls import TikvCallSender
    from ycsbpy._native.engine import OperationQueue, TikvLoadGenerator
    from ycsbpy._native.workload import OperationSource
    from ycsbpy.config import TikvSettings


class _TikvEngineAdapter(NativeEngineAdapter):
    def __init__(self, driver: TikvNativeDriver) -> None:
        self._driver = driver

    def why_workload_is_unsupported(self, work: RequiredWorkloadFeatures) -> str:
        if self._driver.settings.pessimistic:
            return "the engine leaves the steps of pessimistic transactions to Python"
        return ""

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        return RecordEncodingLimits(configured_field_names=self._driver.field_names, stores_extra_field_names=True)

    async def inspect_servers(self, requests: int) -> None:
        await self._driver.learn_store_size(requests)

    def is_server_size_assumed(self) -> bool:
        return self._driver.store_size.is_assumed

    def create_load_generator(
        self, source: OperationSource | OperationQueue, table: str, plan: EnginePlan
    ) -> NativeLoadGenerator:
        driver = self._driver
        start, end = map(driver.codec.add_prefix, table_range(table, b""))
        threads = plan.threads or driver.settings.native_threads
        if not threads:
            threads = choose_threads(_requests_of(plan), max_engine_threads(), driver.store_size, WORKER_COUNT.get())
        engine = driver.new_engine(source, plan._replace(threads=threads), key_prefix=start, key_end=end)
        return TikvEngine(engine, driver, table)

    def create_native_transport(self, table: str, clients: int) -> NativeLoadGenerator:
        return TikvEngine(
            self._driver.new_engine(self._driver.caller, EnginePlan(clients=clients)), self._driver, table
        )

    async def route_driver_requests_through(self, engine: NativeLoadGenerator) -> None:
        await self._driver.serve_with(engine)

    def total_response_pickup_delay_ns(self) -> int:
        return self._driver.caller.total_event_loop_lag_ns


class TikvNativeDriver(TikvPythonDriver):
    name: ClassVar[str] = "native"
    engine_adapter_class = _TikvEngineAdapter
    reads_from_followers: ClassVar[bool] = True

    store_size = StoreSize()
    _has_asked_stores = False
    _request_sender: TikvCallSender | None = None
    _background_engine: BackgroundNativeEngine | None = None

    @classmethod
    def refusals(cls, settings: TikvSettings) -> Mapping[str, str]:
        """Return an error message for each setting that this driver does not support, by property name."""
        refused = dict(super().refusals(settings))
        if find_spec("ycsbpy._native.engine") is None:
            refused["tikv.driver"] = "the native engine is not built; reinstall ycsbpy"
        elif settings.ca is not None and not _is_built_with_tls():
            refused["tikv.ca"] = "native was built without OpenSSL, so it has no TLS; write tikv.driver=python"
        return refused

    @property
    def column_family(self) -> str:
        """The column family; empty for the default one."""
        return "" if self.settings.cf == "default" else self.settings.cf

    @property
    def tls(self) -> tuple[bytes, bytes, bytes]:
        """The contents of the CA, certificate and key files; empty if they are not set."""
        ca, cert, key = map(read_pem, (self.settings.ca, self.settings.cert, self.settings.key))
        return ca or b"", cert or b"", key or b""

    @property
    def transactions(self) -> tuple[bool, bool, int] | None:
        """The transaction options for the engine, as ``(one_pc, async_commit, retries)``, or ``None`` for the raw
        API."""
        settings = self.settings
        return (settings.one_pc, settings.async_commit, settings.txn_retries) if settings.type == "txn" else None

    # -- engines

    async def learn_store_size(self, requests: int) -> None:
        """Ask the stores for their size, if the engine for so many requests depends on it. The answer holds as long as
        the driver exists, so that all phases of a job get the same rule."""
        is_fixed = self.settings.native_threads and not self.settings.chooses_connections
        if self._has_asked_stores or is_fixed or requests <= CLIENTS_PER_CONNECTION:
            return
        from ycsbpy.databases.tikv.native.store_size import fetch_store_size

        self.store_size = await asyncio.to_thread(fetch_store_size, self.settings)
        self._has_asked_stores = True

    def new_engine(
        self,
        source: OperationSource | OperationQueue | TikvCallSender,
        plan: EnginePlan,
        *,
        key_prefix: bytes = b"",
        key_end: bytes = b"",
    ) -> TikvLoadGenerator:
        """Create a native engine for this cluster."""
        from ycsbpy._native.engine import TikvLoadGenerator

        settings = self.settings
        connections = settings.conncount
        if settings.chooses_connections:
            connections = choose_connections(_requests_of(plan), self.store_size, WORKER_COUNT.get())
        try:
            return TikvLoadGenerator(
                source,
                plan,
                key_prefix=key_prefix,
                key_end=key_end,
                connections=connections,
                batch_limit=settings.batchsize,
                timeout_ns=round(settings.timeout_seconds * NS_PER_SECOND),
                column_family=self.column_family.encode(),
                api_version=self.codec.api_version,
                keyspace_id=self.codec.keyspace_id,
                ttl=settings.ttl,
                tls=self.tls,
                transactions=self.transactions,
                replica_read=settings.replica_read,
                txn_timestamps=settings.txn_timestamps,
            )
        except RuntimeError as error:  # certificates that OpenSSL does not take
            raise DriverError(f"native: {error}") from None

    # -- calls from Python

    @property
    def caller(self) -> TikvCallSender:
        """The queue through which Python sends calls to the engine. Raises ``DriverError`` if the driver is not
        open."""
        if self._request_sender is None:
            from ycsbpy._native.calls import TikvCallSender

            if self._pd is None:
                raise self._not_open_error()
            timeout_ns = round(self.settings.timeout_seconds * NS_PER_SECOND)
            self._request_sender = TikvCallSender(asyncio.get_running_loop(), contract, UncommittedWrites, timeout_ns)
        return self._request_sender

    async def serve_with(self, engine: NativeLoadGenerator) -> None:
        """Route this driver's key-value calls, such as ``get`` and ``put``, through ``engine``. The engine that handled
        them before is closed."""
        before, self._background_engine = self._background_engine, BackgroundNativeEngine(engine, self.caller)
        if before is not None:
            await before.close()

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> contract.KeyValueApi:
        """Return the key-value API for a table, starting the native engine if necessary."""
        from ycsbpy._native.calls import TikvTableClient

        start, end = map(self.codec.add_prefix, table_range(table, b""))
        if self._background_engine is None:
            self._background_engine = BackgroundNativeEngine(
                TikvEngine(self.new_engine(self.caller, EnginePlan()), self, table), self.caller
            )
        return TikvTableClient(
            self.caller,
            start,
            end,
            is_txn=self.codec.is_txn,
            atomic=atomic,
            read_timestamps=read_timestamps,
            ttl=self.settings.ttl,
        )

    async def _connect(self, key: bytes) -> None:
        """Connect to the cluster, then close Python's store connections, because the native engine opens its own."""
        await super()._connect(key)
        await (self.calls if self._txn_client is None else self._txn_client.regions).disconnect()

    async def _disconnect(self) -> None:
        if self._background_engine is not None:
            await self._background_engine.close(at_once=self.caller.pending_call_count != 0)
        if self._request_sender is not None:
            self._request_sender.close("the driver was closed")
        self._background_engine = self._request_sender = None
        await super()._disconnect()

    def describe(self) -> Mapping[str, str]:
        connections = "by the clients and the stores" if self.settings.chooses_connections else self.settings.conncount
        return {
            **super().describe(),
            "client": f"ycsbpy {__version__}",
            "engine": f"native, batches of up to {self.settings.batchsize}",
            "connections per store": f"{connections}, but at least one for each OS thread",
        }


def _requests_of(plan: EnginePlan) -> int:
    """Return how many records the clients of an engine keep in flight."""
    return plan.clients * plan.batch_size


def _is_built_with_tls() -> bool:
    from ycsbpy._native.engine import HAS_TLS

    return HAS_TLS
