"""Connects the native engine (``ext/servers/etcd``) to etcd. Each engine thread has one connection to each member.

Health checks and logins are done in Python, and the engine reuses the resulting auth token.
"""

from typing import TYPE_CHECKING

import grpc

from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.databases.common.records import is_json_safe_name, json_unsupported_reason
from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
from ycsbpy.databases.etcd.catalog import MAX_TXN_BYTES, MAX_TXN_REQUESTS
from ycsbpy.databases.etcd.members import KEY_NOT_FOUND_MESSAGE, STALE_TOKEN_ERRORS, classify_status
from ycsbpy.drivers.engine_adapter import RecordEncodingLimits
from ycsbpy.drivers.leader_reads import must_read_from_leader
from ycsbpy.drivers.rowcodec import field_names, table_range
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.etcd.members import MemberConnections
    from ycsbpy.drivers.engine_adapter import RequiredWorkloadFeatures
    from ycsbpy.ops import Result

_MIN_CLIENTS_PER_THREAD = 256
"""The minimum number of clients per engine thread. A thread's clients share system calls, so a thread with fewer
clients uses more CPU per operation."""


class EtcdAdapter(NativeEngineServerAdapter):
    codec_name = "etcd"
    fails_on_any_connect_error = False

    def __init__(self, members: MemberConnections, config: Config) -> None:
        self._members = members
        self._config = config
        self._serializable = config.boolean("etcd.serializable_reads") and not must_read_from_leader()
        self.product_name = "etcd"
        self.server_label = "etcd at " + ",".join(member.address for member in members.connectors)
        self.call_timeout_s = config.number("etcd.timeout")
        # Health check, new channel, and engine connection.
        self.connect_timeout_s = 3 * members.connector.connect_timeout_s

    def why_workload_is_unsupported(self, work: RequiredWorkloadFeatures) -> str:
        return super().why_workload_is_unsupported(work) or json_unsupported_reason(self._config)

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        return RecordEncodingLimits(
            configured_field_names=field_names(self._config), is_supported_field_name=is_json_safe_name
        )

    def thread_count_for_clients(self, clients: int) -> int:
        return max(1, min(super().thread_count_for_clients(clients), clients // _MIN_CLIENTS_PER_THREAD))

    def pool_sizes(self, clients: int, threads: int) -> Mapping[int, int]:
        return {0: threads * len(self._members.connectors)}

    async def log_in(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        member = self._members.connectors[connection_index % len(self._members.connectors)]
        token = await self._members.fetch_auth_token(member)
        try:
            await login_socket.connect((member.host, member.port))
            if member.tls is not None:
                await login_socket.start_tls(member.tls, member.host, http2=True)
        except OSError as error:
            member.connect_error = f"cannot connect to {member.server_label}: {one_line_message(error)}"
            raise ClusterError(member.connect_error) from None
        needs_login = STALE_TOKEN_ERRORS if member.login.name else ()
        return member.address, member.tls is not None, token, round(member.connect_timeout_s * 1000), *needs_login

    def classify_error(self, code: str, message: str) -> Result | None:
        """Convert a gRPC error that the native engine received to a ``Result``.

        The first word of ``code`` is the gRPC status, such as ``UNAVAILABLE``. ``message`` is needed too, because the
        status alone does not show whether a write was applied.
        """
        return classify_status(grpc.StatusCode[code.partition(" ")[0]], message)

    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        prefix, end = table_range(self.table, b"")
        return prefix, end, self._serializable, MAX_TXN_REQUESTS, MAX_TXN_BYTES, KEY_NOT_FOUND_MESSAGE
