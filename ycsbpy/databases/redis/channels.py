"""Provides native connections for a scenario's Redis commands, and classifies their errors."""

import re
from typing import TYPE_CHECKING

from hiredis import ReplyError

from ycsbpy._native.channels import NativeRedisConnection
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.databases.common.connections import Connector, SharedConnection, one_line_message
from ycsbpy.databases.common.login_socket import LoginSocket
from ycsbpy.databases.redis.connection import RedisConnector
from ycsbpy.databases.redis.native import log_in
from ycsbpy.databases.redis.router import classify_error
from ycsbpy.drivers.sessions import MAX_RESULT_BYTES, StatementError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from ycsbpy.databases.redis.router import Router, ServerConnections
    from ycsbpy.databases.redis.scenario_commands import CommandInfo


_SCENARIO_BUG_ERROR_CODES = ("err", "wrongtype", "noscript", "crossslot", "noperm", "nogroup", "busygroup", "busykey")
_BAD_ARGUMENTS_PATTERN = re.compile(r"ERR (unknown (sub)?command|wrong number of arguments|syntax error|value is not)")
_PROXY_ERROR_PATTERN = re.compile(r"connection|timed? ?out|upstream|backend", re.IGNORECASE)
"""Matches the ``ERR`` replies with which a proxy reports that it lost the server's response."""
_LUA_NOT_APPLIED_ERROR_PATTERN = re.compile(
    r"(NOSCRIPT|MOVED|ASK|CROSSSLOT|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|LOADING|BUSY|EXECABORT|READONLY|OOM) "
    r"|NOPERM .*'(eval|evalsha|fcall)' command"
    r"|ERR (Error compiling|Function not found|Number of keys|wrong number of arguments for '(eval|fcall))"
)
"""Matches the errors which prove that a Lua script wrote nothing. ``OOM`` is among them, because Redis checks its
memory limit only before a script's first write."""
_HINT_BY_ERROR = {
    "moved": "for a cluster, set redis.mode=cluster, or a higher redis.max_redirects",
    "crossslot": "give its keys the same tag in braces, as in {user7}:name",
    "tryagain": "its slot is moving, and only some of its keys have arrived",
    "noscript": "a server forgets scripts at a restart or failover; EVAL always works",
}


class ConnectionSet(dict["ServerConnections", SharedConnection[NativeRedisConnection]]):
    """A set of connections, one for each server, created on first use. ``seconds`` is the timeout of a call."""

    def __init__(self, router: Router, seconds: float) -> None:
        super().__init__()
        self._router, self._seconds = router, seconds

    def __missing__(self, server: ServerConnections) -> SharedConnection[NativeRedisConnection]:
        assert isinstance(server.connector, RedisConnector)
        self[server] = SharedConnection(_ChannelConnector(server.connector, self._router, self._seconds))
        return self[server]

    def close(self) -> None:
        for connection in self.values():
            connection.close()


class _ChannelConnector(Connector[NativeRedisConnection]):
    def __init__(self, connector: RedisConnector, router: Router, call_seconds: float) -> None:
        self._connector, self._router, self._call_seconds = connector, router, call_seconds
        self.server_label, self.connect_timeout_s, self.reconnect_tracker = (
            connector.server_label,
            connector.connect_timeout_s,
            connector.reconnect_tracker,
        )

    async def connect(self) -> NativeRedisConnection:
        wire = LoginSocket()
        try:
            await log_in(wire, self._connector)
            return NativeRedisConnection(
                wire.native_socket,
                wire.fd,
                self.server_label,
                seconds=self._call_seconds,
                max_bytes=MAX_RESULT_BYTES,
                errors=self,
            )
        except BaseException:
            wire.close()
            self._router.refresh_slots_after_failure()
            raise

    def abort(self, connection: NativeRedisConnection) -> None:
        connection.close()

    def close_when_idle(self, connection: NativeRedisConnection) -> None:
        connection.close_when_idle()

    def is_open(self, connection: NativeRedisConnection) -> bool:
        return connection.is_open

    # -- called by the connections

    def parse_error_reply(self, text: bytes, /) -> ReplyError:
        return ReplyError(text.decode(errors="replace"))

    def make_connection_lost_error(self, error: str, detail: str, was_sent: bool, /) -> StatementError:
        outcome = Outcome.UNKNOWN if was_sent else Outcome.FAILED
        return StatementError(outcome, error, sanitize_for_output(detail), is_script_error=error == "result_too_large")


def to_statement_error(info: CommandInfo, error: Exception, *, is_from_redis: bool) -> StatementError:
    """Convert a Redis error reply or a connection failure to the ``StatementError`` that the scenario sees.

    Pass ``is_from_redis=False`` if there may be a proxy. A proxy can report an error even though Redis applied the
    write. After an unrecognised error, the write's outcome is then reported as unknown.
    """
    if isinstance(error, StatementError):
        outcome = Outcome.FAILED if info.only_reads else error.result.outcome
        return StatementError(outcome, error.result.error, error.result.detail, is_script_error=error.is_script_error)
    result, text = classify_error(error), one_line_message(error)
    assert result is not None
    outcome, is_script_error = result.outcome, result.error in _SCENARIO_BUG_ERROR_CODES
    if info.is_script:
        outcome = Outcome.FAILED if _LUA_NOT_APPLIED_ERROR_PATTERN.match(text) else Outcome.UNKNOWN
    elif outcome is Outcome.UNKNOWN:
        is_script_error = bool(_BAD_ARGUMENTS_PATTERN.match(text)) or (
            is_from_redis and not _PROXY_ERROR_PATTERN.search(text)
        )
        outcome = Outcome.FAILED if is_script_error else Outcome.UNKNOWN
    hint = f" ({_HINT_BY_ERROR[result.error]})" if result.error in _HINT_BY_ERROR else ""
    detail = f"{info.name}: {text}{hint}"
    return StatementError(
        Outcome.FAILED if info.only_reads else outcome, result.error, detail, is_script_error=is_script_error
    )
