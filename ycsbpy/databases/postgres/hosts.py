"""Chooses the host of each new PostgreSQL connection, and whether to use TLS. This applies to both asyncpg connections
and native engine connections."""

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.databases.postgres.login import ConnectAttempt, RejectedBeforeAuthError, ServerRoleMismatchError
from ycsbpy.databases.postgres.settings import LoginRefusedError
from ycsbpy.databases.sql.dialect import NoTlsError, NoUsableHostError
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError
from ycsbpy.drivers.leader_reads import must_read_from_leader

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.postgres.settings import PostgresSettings, ServerAddress


class HostSelector:
    """Connects to the first host that responds and has the required role.

    Hosts are tried in order. Without load balancing, the last working host comes first, so all connections go to one
    server, and only the first connection waits for an unresponsive host.
    """

    def __init__(self, settings: PostgresSettings, explain_error: Callable[[Exception], str]) -> None:
        self._settings, self._explain_error = settings, explain_error
        self._roles = (
            ("standby", "any")
            if settings.target_session_attrs == "prefer-standby"
            else (settings.target_session_attrs,)
        )
        self._uses_tls: dict[ServerAddress, bool] = {}
        """Whether each server is reached over TLS, as decided by the first connection to it."""
        self._round_robin_index = 0
        self._wrong_role: set[ServerAddress] = set()
        """The servers with the wrong role. Round-robin skips them, so that the others share the load evenly."""
        self.last_success: ConnectAttempt | None = None
        """The most recent successful connection attempt."""
        attempts = len(self._roles) * len(settings.servers)
        self.timeout_s = settings.connect_timeout_s if attempts == 1 else attempts * settings.connect_timeout_s + 1
        """The overall timeout that the caller must apply to ``connect``."""

    async def connect[T](self, log_in: Callable[[ConnectAttempt], Awaitable[T]]) -> T:
        """Call ``log_in`` for each server until it succeeds. If all fail, the error lists the reason for each
        server."""
        settings, servers = self._settings, self._servers_to_try()
        if len(servers) == len(self._roles) == 1:
            return await self._connect_to(servers[0], settings.target_session_attrs, log_in)
        reasons: dict[ServerAddress, str] = {}
        down: list[ServerAddress] = []
        cause: Exception | None = None
        for role in self._acceptable_roles():
            for server in [server for server in servers if server not in down]:
                try:
                    async with asyncio.timeout(settings.connect_timeout_s):
                        connection = await self._connect_to(server, role, log_in)
                except UnsupportedByNativeEngineError:
                    raise
                except ServerRoleMismatchError as error:
                    reasons[server] = str(error)
                    if role in self._roles:
                        self._wrong_role.add(server)
                except TimeoutError:
                    reasons[server] = f"no response within {settings.connect_timeout_s:.3g} s"
                    down.append(server)
                except Exception as error:  # noqa: BLE001  the next server may work
                    reasons[server] = self._explain_error(error)
                    cause = error
                    down.append(server)
                else:
                    self._wrong_role.discard(server)
                    for missing in down if settings.load_balance_hosts else ():
                        current_connection_log().record_excluded_server(f"pg at {missing}", reasons[missing])
                    return connection
        raise NoUsableHostError("; ".join(f"{server}: {reason}" for server, reason in reasons.items())) from cause

    async def find_unavailable(self, log_in: Callable[[ConnectAttempt], Awaitable[None]]) -> list[str]:
        """Call ``log_in`` for each server, and describe those for which it fails."""
        unavailable = []
        for server in self._settings.servers:
            try:
                async with asyncio.timeout(self._settings.connect_timeout_s):
                    await self._connect_to(server, "any", log_in)
            except TimeoutError:
                unavailable.append(f"pg at {server}: no response within {self._settings.connect_timeout_s:.3g} s")
            except Exception as error:  # noqa: BLE001  any failure keeps the load from this server
                unavailable.append(f"pg at {server}: {self._explain_error(error)}")
        return unavailable

    def _acceptable_roles(self) -> tuple[str, ...]:
        """Return the server roles that a new connection accepts, such as ``primary`` or ``any``, in order of
        preference.

        The roles come from ``target_session_attrs``, with one exception. When load balancing over all hosts, a
        connection that must read up-to-date data prefers the primary.
        """
        if self._settings.load_balance_hosts and self._roles == ("any",) and must_read_from_leader():
            return "primary", "any"
        return self._roles

    def _servers_to_try(self) -> list[ServerAddress]:
        servers = list(self._settings.servers)
        if self._settings.load_balance_hosts:
            fitting = [server for server in servers if server not in self._wrong_role] or servers
            first, self._round_robin_index = self._round_robin_index % len(fitting), self._round_robin_index + 1
            return list(dict.fromkeys([*fitting[first:], *fitting[:first], *servers]))
        if self.last_success is not None:
            servers.remove(self.last_success.server)
            servers.insert(0, self.last_success.server)
        return servers

    async def _connect_to[T](
        self, server: ServerAddress, role: str, log_in: Callable[[ConnectAttempt], Awaitable[T]]
    ) -> T:
        """Log in to one server. With ``sslmode`` ``prefer`` or ``allow``, retry a rejected login with TLS toggled."""
        order = (False,) if server.unix_socket_path else self._settings.use_tls_per_attempt
        if server in self._uses_tls:
            order = (self._uses_tls[server],)
        rejections: dict[str, None] = {}
        for uses_tls in order:
            attempt = ConnectAttempt(server, self._settings.login.tls if uses_tls else None, role)
            try:
                connection = await log_in(attempt)
            except RejectedBeforeAuthError as error:
                rejections[str(error)] = None
            except NoTlsError:
                if len(order) == 1:
                    raise
            else:
                self._uses_tls[server], self.last_success = uses_tls, attempt
                return connection
        reason = "; ".join(rejections)
        if not any(order) and not server.unix_socket_path and "pg_hba.conf" in reason:
            reason += "; if the server requires TLS, set pg.sslmode=require"
        raise LoginRefusedError(reason)
