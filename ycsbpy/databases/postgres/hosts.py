"""Chooses the host of a new connection to PostgreSQL, and whether it has TLS. Both paths share one such choice."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.databases.postgres.login import Attempt, NotAdmittedError, WrongRoleError
from ycsbpy.databases.sql.dialect import NoTlsError
from ycsbpy.drivers.connection_log import connection_log
from ycsbpy.drivers.native_path import NeedsPythonError
from ycsbpy.drivers.own_reads import reads_the_leader

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.postgres.settings import PostgresSettings, Server

__all__ = ["Hosts"]

T = TypeVar("T")


class Hosts:
    """Makes connections to the first host that answers and has the wanted role. Hosts are tried in their order. Unless
    they share the load, the last one that has worked comes first, so that all connections go to one server, and only
    the first waits for a silent one."""

    def __init__(self, settings: PostgresSettings, why_not: Callable[[Exception], str]) -> None:
        self._settings, self._why_not = settings, why_not
        self._roles = ("standby", "any") if settings.wanted_role == "prefer-standby" else (settings.wanted_role,)
        self._uses_tls: dict[Server, bool] = {}
        """The first connection to a server decides for all."""
        self._turn = 0
        self._wrong_role: set[Server] = set()
        """These take no turn, so that the others share the load evenly."""
        self.latest: Attempt | None = None
        """How the last connection was made."""
        attempts = len(self._roles) * len(settings.servers)
        self.seconds = settings.server_seconds if attempts == 1 else attempts * settings.server_seconds + 1
        """The time limit that the caller of ``connect`` has to set."""

    async def connect(self, log_in: Callable[[Attempt], Awaitable[T]]) -> T:
        """Call ``log_in`` until it succeeds. If it never does, the error has the reason for each server."""
        settings, servers = self._settings, self._in_order()
        if len(servers) == len(self._roles) == 1:
            return await self._connect_to(servers[0], settings.wanted_role, log_in)
        reasons: dict[Server, str] = {}
        down: list[Server] = []
        for role in self._roles_now():
            for server in [server for server in servers if server not in down]:
                try:
                    async with asyncio.timeout(settings.server_seconds):
                        connection = await self._connect_to(server, role, log_in)
                except NeedsPythonError:
                    raise
                except WrongRoleError as error:
                    reasons[server] = str(error)
                    if role in self._roles:
                        self._wrong_role.add(server)
                except TimeoutError:
                    reasons[server] = f"no response within {settings.server_seconds:.3g} s"
                    down.append(server)
                except Exception as error:  # noqa: BLE001  the next server may work
                    reasons[server] = self._why_not(error)
                    down.append(server)
                else:
                    self._wrong_role.discard(server)
                    for missing in down if settings.spreads_load else ():
                        connection_log().left_out(f"pg at {missing}", reasons[missing])
                    return connection
        raise ConnectionError("; ".join(f"{server}: {reason}" for server, reason in reasons.items()))

    def _roles_now(self) -> tuple[str, ...]:
        """The roles to look for, in their order. Our own checks do not share the load with a standby, which may lag."""
        if self._settings.spreads_load and self._roles == ("any",) and reads_the_leader():
            return "primary", "any"
        return self._roles

    def _in_order(self) -> list[Server]:
        servers = list(self._settings.servers)
        if self._settings.spreads_load:
            fitting = [server for server in servers if server not in self._wrong_role] or servers
            first, self._turn = self._turn % len(fitting), self._turn + 1
            return list(dict.fromkeys([*fitting[first:], *fitting[:first], *servers]))
        if self.latest is not None:
            servers.remove(self.latest.server)
            servers.insert(0, self.latest.server)
        return servers

    async def _connect_to(self, server: Server, role: str, log_in: Callable[[Attempt], Awaitable[T]]) -> T:
        """Log in to one server. With ``sslmode`` ``prefer`` or ``allow``, a server that refuses one choice about TLS
        gets the other."""
        order = (False,) if server.socket else self._settings.tls_order
        if server in self._uses_tls:
            order = (self._uses_tls[server],)
        refusals: dict[str, None] = {}
        for uses_tls in order:
            attempt = Attempt(server, self._settings.login.tls if uses_tls else None, role)
            try:
                connection = await log_in(attempt)
            except NotAdmittedError as error:
                refusals[str(error)] = None
            except NoTlsError:
                if len(order) == 1:
                    raise
            else:
                self._uses_tls[server], self.latest = uses_tls, attempt
                return connection
        reason = "; ".join(refusals)
        if not any(order) and not server.socket and "pg_hba.conf" in reason:
            reason += "; if the server requires TLS, set pg.sslmode=require"
        raise ConnectionError(reason)
