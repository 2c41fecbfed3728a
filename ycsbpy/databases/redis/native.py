"""The engine adapter for Redis (``ext/servers/redis/``). Each master of a cluster has its own connection pool."""

import asyncio
import threading
from contextvars import copy_context
from typing import TYPE_CHECKING

from hiredis import ReplyError

from ycsbpy.databases.common.records import is_json_safe_name, json_unsupported_reason
from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
from ycsbpy.databases.redis.connection import RedisConnector, check_login_reply
from ycsbpy.databases.redis.layouts import record_key
from ycsbpy.databases.redis.router import classify_error, parse_node_address
from ycsbpy.drivers.engine_adapter import RecordEncodingLimits
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError
from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.redis.properties import Address, RedisSettings
    from ycsbpy.databases.redis.router import Router
    from ycsbpy.drivers.engine_adapter import RequiredWorkloadFeatures
    from ycsbpy.ops import Operation, Result

_MAX_LINE_BYTES = 4096


class RedisAdapter(NativeEngineServerAdapter):
    codec_name = "redis"

    def __init__(self, config: Config, settings: RedisSettings, router: Router) -> None:
        self.product_name = "redis"
        self.server_label = router.masters()[0].connector.server_label
        self.reconnect_tracker = router.renewals
        self.call_timeout_s, self.connect_timeout_s = settings.call_timeout_s, settings.connect_timeout_s
        self._config, self._settings, self._router = config, settings, router
        self._is_hash = config.text("redis.datatype") == "hash"
        self._lock = threading.Lock()
        self._addresses: list[Address] = []
        """The Redis node's address for each of the engine's connection pools, by pool index."""
        self._active_pools: set[int] = set()
        """The indexes of the connection pools in use: one for each master, and one for each target of a redirect."""
        self._slot_ranges: list[int] = []
        self._update_slot_ranges()

    def why_workload_is_unsupported(self, work: RequiredWorkloadFeatures) -> str:
        if self._settings.is_cluster and work.batch_size > 1:
            return "a batch is divided among the nodes of the cluster"
        if not self._is_hash and (reason := json_unsupported_reason(self._config)):
            return reason
        return super().why_workload_is_unsupported(work)

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        return RecordEncodingLimits(
            configured_field_names=field_names(self._config),
            is_supported_field_name=lambda name: self._is_hash or is_json_safe_name(name),
            unsupported_batch_reason=self._unsupported_batch_reason,
        )

    def _unsupported_batch_reason(self, rows: Sequence[Operation]) -> str:
        """Return the reason why the native engine cannot send this batch, or an empty string if it can.

        The engine may reorder updates, so a batch must not update one key twice with different sets of fields. It is
        allowed if each update sets just one of the record's several fields, as in the built-in workloads.
        """
        if rows[0].kind not in (OpKind.UPDATE, OpKind.READ_MODIFY_WRITE):
            return ""
        first_fields: dict[bytes, list[str]] = {}
        for row in rows:
            fields = list(row.values or ())
            first = first_fields.setdefault(row.key, fields)
            if fields != first and not len(fields) == len(first) == 1 < self._config.integer("fieldcount"):
                return "updates one key twice, with different fields"
        return ""

    def pool_sizes(self, clients: int, threads: int) -> Mapping[int, int]:
        size = self._settings.connections_per_master(clients, len(self._router.masters()))
        with self._lock:
            return dict.fromkeys(self._active_pools, size)

    async def prepare_to_connect(self) -> None:
        self._loop, self._context = asyncio.get_running_loop(), copy_context()

    async def log_in(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        connector = RedisConnector(self._settings, self._addresses[pool], self.reconnect_tracker)
        if pool not in self._active_pools:
            raise ClusterError(f"{connector.server_label} is no longer a master")
        await log_in(login_socket, connector)
        return [pool]

    def classify_error(self, code: str, message: str) -> Result | None:
        return classify_error(ReplyError(message))

    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        settings = self._settings
        if topic == "settings":
            flags = (self._is_hash, settings.pool_size == 0, settings.is_cluster)
            return [record_key(self.table, b""), *map(int, flags), settings.max_redirects, *self._slot_ranges]
        redirecting_pool, node = args
        address = parse_node_address(node.decode(errors="replace"), self._addresses[int(redirecting_pool)])
        if address is None:
            return []
        with self._lock:
            pool = self._pool_index_of(address)
            self._active_pools.add(pool)
        self._loop.call_soon_threadsafe(self._on_redirect, context=self._context)
        return [pool]

    def on_connection_lost(self, pool: int) -> None:
        if self._settings.is_cluster:
            self._router.schedule_slot_refresh(self._on_slots_refreshed)  # a replica may have taken over

    def _on_redirect(self) -> None:
        self._resize_pools()
        self._router.schedule_slot_refresh(self._on_slots_refreshed)

    def _on_slots_refreshed(self) -> None:
        if self._update_slot_ranges():
            self._resize_pools()
            self.connections.broadcast_to_threads(self._slot_ranges)

    def _resize_pools(self) -> None:
        self.connections.update_pools(self.pool_sizes(self.connections.clients, self.connections.threads))

    def _update_slot_ranges(self) -> bool:
        """Copy the router's slot ranges, and return whether they have changed."""
        with self._lock:
            ranges = [(first, end, self._pool_index_of(address)) for first, end, address in self._router.slot_ranges()]
            words = [number for each in ranges for number in each]
            if words == self._slot_ranges:
                return False
            self._slot_ranges, self._active_pools = words, {pool for _, _, pool in ranges}
        return True

    def _pool_index_of(self, address: Address) -> int:
        if address not in self._addresses:
            self._addresses.append(address)
        return self._addresses.index(address)


async def log_in(login_socket: LoginSocket, connector: RedisConnector) -> None:
    """Open a native engine connection to the connector's server, and log in. Raises ``ClusterError``."""
    host, port = connector.node
    try:
        await login_socket.connect((host, port) if port else host)
        if connector.tls is not None:
            await login_socket.start_tls(connector.tls, host)
        for command in connector.login_commands():
            await login_socket.send(command)
            check_login_reply(command, await _read_status_reply(login_socket))
    except (OSError, ReplyError) as error:
        raise ClusterError(
            f"cannot connect to {connector.server_label}: {connector.explain_connect_error(error)}"
        ) from error


async def _read_status_reply(login_socket: LoginSocket) -> bytes | ReplyError:
    line = b""
    while not line.endswith(b"\r\n"):
        line += await login_socket.receive(1)
        if line[:1] not in b"+-" or len(line) > _MAX_LINE_BYTES:
            raise ConnectionError("it does not speak the protocol of Redis")
    if line.startswith(b"-"):
        return ReplyError(line[1:-2].decode(errors="replace"))
    return line[1:-2]
