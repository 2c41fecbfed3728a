"""Sends a scenario's commands to Redis.

All clients share one connection to each server. A client's pipeline is written as a whole, with no other client's
commands in between.

In a cluster, a pipeline is split into sub-pipelines, each sent to the master that owns its keys. A sub-pipeline is
resent only after a redirect or ``TRYAGAIN``.
"""

from __future__ import annotations

import asyncio
import copy
import itertools
from dataclasses import dataclass
from time import monotonic_ns
from typing import TYPE_CHECKING, Any, Self

from ycsbpy._native.channels import CountedCommand, RedisSender, count_replies, encode_argument, encode_command
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.common.calls import take_connection
from ycsbpy.databases.redis.channels import ConnectionSet, to_statement_error
from ycsbpy.databases.redis.rename_check import KeyRenameValidator
from ycsbpy.databases.redis.router import classify_error, slot_of
from ycsbpy.databases.redis.scenario_commands import (
    ATOMICITY_ADVICE,
    CommandTable,
    check_command_args,
    check_multi_exec_pairs,
)
from ycsbpy.drivers.call_sites import MAX_CALL_SITE_SAMPLES
from ycsbpy.drivers.catalog import UNMEASURED_S
from ycsbpy.drivers.scenario_tables import ACTIVE_DESTRUCTIVE_SQL_GUARD
from ycsbpy.drivers.sessions import (
    READ_ONLY_HOOK_MESSAGE,
    Session,
    SessionFactory,
    StatementCountersByText,
    StatementError,
)
from ycsbpy.errors import ClusterError, NotSupportedError, UsageError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy._native.channels import NativeRedisConnection, RedisRequest
    from ycsbpy.databases.redis.properties import RedisSettings
    from ycsbpy.databases.redis.router import Router, ServerConnections
    from ycsbpy.databases.redis.scenario_commands import CommandArgs

NO_TRANSACTIONS_MESSAGE = f"Redis cannot roll a transaction back; leave out transaction=, and {ATOMICITY_ADVICE}"

_MAX_CACHED_COMMANDS = 1000
_ASKING_COMMAND = encode_command(["ASKING"])
_TRYAGAIN_ERROR = "TRYAGAIN Multiple keys request during rehashing of slot"
"""The error with which a Redis Cluster node rejects a command without executing it, so that a retry is safe.

The whole text must match, because other ``TRYAGAIN`` errors can come from a Lua script that has already written.
"""
_INITIAL_BACKOFF_S, _MAX_BACKOFF_S = 0.001, 0.1
_BROADCAST_COMMANDS = frozenset(
    {"DBSIZE", "KEYS", "SCAN", "FLUSHALL", "FLUSHDB", "CONFIG SET", "SCRIPT LOAD", "SCRIPT FLUSH"}
    | {"FUNCTION LOAD", "FUNCTION DELETE", "FUNCTION FLUSH"}
)
"""Commands that go to every master of a cluster, because each node applies them only to itself."""


@dataclass(slots=True)
class _PerServerPipeline:
    """The commands of a pipeline that are sent to one server as a unit."""

    server: ServerConnections
    commands: list[CountedCommand]
    encoded_commands: bytes
    sizes: list[int]
    """The size of each encoded command."""
    routing_key: bytes = b""
    """The key whose hash slot selects the cluster node for these commands."""

    @classmethod
    def join(
        cls, server: ServerConnections, commands: list[CountedCommand], encoded: list[bytes], key: bytes = b""
    ) -> Self:
        return cls(server, commands, b"".join(encoded), list(map(len, encoded)), key)


class RedisSessionFactory(SessionFactory):
    """Creates the sessions of a scenario on Redis, and holds their shared connections and command cache."""

    def __init__(self, settings: RedisSettings, router: Router) -> None:
        self.router, self.command_table = router, CommandTable()
        self.is_cluster, self.redirects = settings.is_cluster, settings.max_redirects
        self.only_server = None if self.is_cluster else router.master_for_key(b"")
        self.call_timeout_s = self.connect_seconds = settings.call_timeout_s
        self.statement_counters = StatementCountersByText()
        self.command_cache: dict[object, CountedCommand] = {}
        """The cache of validated commands, keyed by the name as the user wrote it."""
        self.multi_exec_cache: dict[object, CountedCommand] = {}
        """A separate cache for ``MULTI`` and ``EXEC``, which are valid only in a pipeline and without arguments."""
        self._max_connection_sets = settings.pool_size or 1
        self.connection_sets = [ConnectionSet(router, self.call_timeout_s)]
        self._round_robin = itertools.count()
        self.idle_connection_sets: list[ConnectionSet] = []
        """The connection sets that no operation is using. Only filled with ``redis.pool_size``."""
        self._unmeasured_connections = ConnectionSet(router, max(self.call_timeout_s, UNMEASURED_S))
        self.only_reads = False
        self.rename_check: KeyRenameValidator | None = None

    def session(self) -> RedisSession:
        if self.idle_connection_sets:
            return RedisSession(self, self.idle_connection_sets.pop(0), self.idle_connection_sets)
        return RedisSession(self, self.connection_sets[next(self._round_robin) % len(self.connection_sets)])

    def check_isolation_supported(self, isolation: str) -> None:
        raise NotSupportedError(NO_TRANSACTIONS_MESSAGE)

    def counted_as(self, kind: int) -> Self:
        other = copy.copy(self)
        other.statement_counters, other.command_cache, other.multi_exec_cache = StatementCountersByText(), {}, {}
        return other

    def clone_with_long_timeout(self, *, only_reads: bool) -> Self:
        other = self.counted_as(0)
        other.call_timeout_s, other.only_reads = max(self.call_timeout_s, UNMEASURED_S), only_reads
        other.connection_sets, other.idle_connection_sets = [self._unmeasured_connections], []
        if (guard := ACTIVE_DESTRUCTIVE_SQL_GUARD.get()) is not None and not guard.permissions.may_remove_user_objects:
            other.rename_check = KeyRenameValidator(guard.permissions)
        return other

    async def connect(self, clients: int) -> None:
        await self.command_table.load_from_server(self.router.masters())
        while len(self.connection_sets) < min(clients, self._max_connection_sets):
            self.connection_sets.append(ConnectionSet(self.router, self.call_timeout_s))
        self.idle_connection_sets[:] = self.connection_sets if len(self.connection_sets) > 1 else []
        for connections, master in itertools.product(self.connection_sets, self.router.masters()):
            await connections[master].open()

    def close(self) -> None:
        for connections in (*self.connection_sets, self._unmeasured_connections):
            connections.close()

    def resolve_command(self, args: CommandArgs) -> CountedCommand:
        """Validate a Redis command, and return its metadata along with the object that records its latencies.

        Frequently used commands are cached by name, so that later calls can skip validation. Raises ``UsageError`` if
        the command is not allowed.
        """
        info = self.command_table.find(args)
        if self.only_reads and not info.only_reads:
            advice = f"write {info.name}_RO" if info.is_script else f"{info.name} is not known to be read-only"
            raise UsageError(f"{READ_ONLY_HOOK_MESSAGE}; {advice}")
        command = CountedCommand(info, self.statement_counters.counter_for_statement(info.name))
        if info.name in ("MULTI", "EXEC"):
            self.multi_exec_cache[args[0]] = command
        elif self.rename_check is not None:
            self.rename_check.check(info, args)
        elif (
            len(self.command_cache) < _MAX_CACHED_COMMANDS
            and command.stats.count >= MAX_CALL_SITE_SAMPLES  # other source lines may send it too
            and info.is_cacheable_by_name
            and not (self.is_cluster and info.name in _BROADCAST_COMMANDS)
        ):
            self.command_cache[args[0]] = command
        return command


class RedisSession(RedisSender, Session):
    """Sends the Redis commands of one scenario operation.

    The base class sends commands that are known already, if their connection is open. The other cases are here.
    """

    _sessions: RedisSessionFactory
    _connections: ConnectionSet
    _pipeline_type = _PerServerPipeline

    # -- called by the native part

    def _cluster_node_for(self, command: CountedCommand, args: CommandArgs) -> ServerConnections:
        return self._sessions.router.master_for_key(command.info.first_key(args) or b"")

    def _check_multi_exec_pairs(self, commands: list[CountedCommand]) -> None:
        check_multi_exec_pairs([command.info.name for command in commands])

    async def _handle_failure(
        self, part: _PerServerPipeline, request: RedisRequest, began_ns: int, is_pipeline: bool
    ) -> Any:
        """Finish a call that got an error reply or lost its connection. After a redirect, it may still succeed."""
        replies = await self._collect_replies([part], [request], began_ns)
        return replies if is_pipeline else replies[0]

    async def _validate_and_send(self, args: CommandArgs) -> Any:
        """Validate and send any Redis command or pipeline, and return the reply.

        Opens connections as needed. In a cluster, commands such as ``FLUSHALL`` are sent to all masters.
        """
        sessions = self._sessions
        if not sessions.command_table.is_loaded:
            await sessions.command_table.load_from_server(sessions.router.masters())
        if len(args) == 1 and isinstance(args[0], list):
            return await self._send_subpipelines(self._split_pipeline(args[0]))
        check_command_args(args)
        command = sessions.resolve_command(args)
        if sessions.is_cluster and command.info.name in _BROADCAST_COMMANDS:
            return await self._broadcast(command, args)
        [reply] = await self._send_subpipelines(self._split_pipeline([args]))
        return reply

    # --

    @property
    def has_committed(self) -> bool:
        return self._possible_write_count > 0

    def _key_value_unsupported_error(self) -> NotSupportedError:
        return NotSupportedError('Redis has no key-value API; write db.command("GET", key) and the like')

    # -- routing

    def _split_pipeline(self, pipeline: Sequence[Any]) -> list[_PerServerPipeline]:
        sessions = self._sessions
        commands, packed = [], []
        for args in pipeline:
            check_command_args(args)
            packed.append(encode_command(args))
            marker = sessions.multi_exec_cache.get(args[0]) if len(args) == 1 else None
            commands.append(marker or sessions.command_cache.get(args[0]) or sessions.resolve_command(args))
        names = [command.info.name for command in commands]
        if "MULTI" in names or "EXEC" in names:
            check_multi_exec_pairs(names)
        if sessions.only_server is not None:
            return [_PerServerPipeline.join(sessions.only_server, commands, packed)] if commands else []
        if not _BROADCAST_COMMANDS.isdisjoint(names):
            name = min(_BROADCAST_COMMANDS.intersection(names))
            raise NotSupportedError(f"{name} goes to all masters of a cluster; send it alone, not in a pipeline")
        keys = [command.info.first_key(args) for command, args in zip(commands, pipeline, strict=True)]
        parts = []
        for unit in _split_at_multi_exec_blocks(names):
            key = _routing_key(keys[unit])
            master = sessions.router.master_for_key(key)
            parts.append(_PerServerPipeline.join(master, commands[unit], packed[unit], key))
        return parts

    async def _broadcast(self, command: CountedCommand, args: CommandArgs) -> Any:
        """Send a command to each master of a cluster, and merge the replies as if from a single server."""
        masters, name = self._sessions.router.masters(), command.info.name
        if name == "SCAN":
            return await self._scan_cluster(command, args, masters)
        replies = await self._send_subpipelines(
            [_PerServerPipeline.join(master, [command], [encode_command(args)]) for master in masters]
        )
        if name == "DBSIZE":
            return sum(replies)
        return [key for keys in replies for key in keys] if name == "KEYS" else replies[0]

    async def _scan_cluster(
        self, command: CountedCommand, args: CommandArgs, masters: Sequence[ServerConnections]
    ) -> Any:
        """Run one step of a cluster-wide ``SCAN``. The user's cursor encodes a master's index and that master's
        cursor."""
        if len(args) < 2 or not encode_argument(args[1]).isdigit():
            raise UsageError("SCAN needs a cursor: 0, or the one from its last response")
        cursor, number = divmod(int(encode_argument(args[1])), len(masters))
        part = _PerServerPipeline.join(masters[number], [command], [encode_command([args[0], cursor, *args[2:]])])
        [(next_cursor, keys)] = await self._send_subpipelines([part])
        if int(next_cursor) == 0:
            number = (number + 1) % len(masters)
        return [b"%d" % (int(next_cursor) * len(masters) + number), keys]

    # -- sending

    async def _send_subpipelines(self, parts: Sequence[_PerServerPipeline]) -> list[Any]:
        """Send each sub-pipeline to its Redis server. Return the replies of all commands in order, or raise the first
        error."""
        began_ns = monotonic_ns()
        channels = []
        for part in parts:  # nothing is sent before all servers are reached
            channels.append(self._connections[part.server].take_idle() or await self._connect(part))  # noqa: PERF401  awaits
        exchanges = []
        for part, channel in zip(parts, channels, strict=True):
            exchanges.append(channel.send_commands(part.encoded_commands, len(part.commands)))
            for command in part.commands:
                self._possible_write_count += command.may_write
        return await self._collect_replies(parts, exchanges, began_ns)

    async def _collect_replies(
        self, parts: Sequence[_PerServerPipeline], exchanges: Sequence[RedisRequest], began_ns: int
    ) -> list[Any]:
        """Await the replies to the sub-pipelines that were sent, follow cluster redirects, and record statistics."""
        replies: list[Any] = []
        failures: list[StatementError] = []
        for part, exchange in zip(parts, exchanges, strict=True):
            try:
                response = await exchange
            except StatementError as lost:
                response = self._handle_lost_connection(part, lost)
                failures += self._record_failed_commands(part, response)
            else:
                if exchange.has_errors:
                    response = await self._follow_redirects(part, response)
                    if _is_tryagain(response) and _is_last_request_to_hash_slot(part, parts):
                        response = await self._retry_after_tryagain(part, response, began_ns)
                    failures += self._record_failed_commands(part, response)
                part.commands[0].stats.bytes_read += exchange.bytes_read
            replies += response
        _update_command_stats(parts, replies, monotonic_ns() - began_ns, has_failed=bool(failures))
        if failures:
            first, *others = failures
            first.more_errors_from_same_call = [other for other in others if other.result.error != "execabort"]
            raise first
        return replies

    async def _connect(self, part: _PerServerPipeline) -> NativeRedisConnection:
        try:
            return await take_connection(self._connections[part.server], self._sessions.connect_seconds)
        except ClusterError as error:
            raise StatementError(Outcome.FAILED, "no_connection", str(error)) from None

    def _handle_lost_connection(self, part: _PerServerPipeline, error: StatementError) -> list[Any]:
        """Handle a lost connection, and return ``error`` as the reply to each command."""
        self._connections[part.server].take_idle()  # counts the lost connection, also if no further call needs one
        self._sessions.router.refresh_slots_after_failure()
        return [error] * len(part.commands)

    async def _follow_redirects(self, part: _PerServerPipeline, replies: list[Any]) -> list[Any]:
        """Resend a sub-pipeline to the node that a ``MOVED`` or ``ASK`` reply names, and return the final replies.

        Resending is safe, because a node executes neither a redirected command nor the rest of its ``MULTI`` block.
        """
        sessions = self._sessions
        for _ in range(sessions.redirects if sessions.is_cluster else 0):
            redirect = (
                sessions.router.resolve_redirect(part.server, _first_error(replies)) if _was_rejected(replies) else None
            )
            if redirect is None:
                break
            part.server = redirect.server
            replies = await self._send_again(part, needs_asking=redirect.needs_asking)
        return replies

    async def _retry_after_tryagain(self, part: _PerServerPipeline, replies: list[Any], began_ns: int) -> list[Any]:
        """Resend multi-key commands that got ``TRYAGAIN`` during a slot migration, until they are accepted or time out.

        Each retry starts at the node that replied last, and follows any redirects from there.
        """
        end_ns, pause_s = began_ns + self._sessions.connect_seconds * NS_PER_SECOND, _INITIAL_BACKOFF_S
        while _is_tryagain(replies) and monotonic_ns() + pause_s * NS_PER_SECOND < end_ns:
            await asyncio.sleep(pause_s)
            pause_s = min(2 * pause_s, _MAX_BACKOFF_S)
            replies = await self._follow_redirects(part, await self._send_again(part, needs_asking=False))
        return replies

    async def _send_again(self, part: _PerServerPipeline, *, needs_asking: bool) -> list[Any]:
        first = [_ASKING_COMMAND] if needs_asking else []
        try:
            channel = await self._connect(part)
            response = await channel.send_commands(
                b"".join([*first, part.encoded_commands]), len(first) + len(part.commands)
            )
        except StatementError as lost:
            return self._handle_lost_connection(part, lost)
        return list(response[len(first) :])

    def _record_failed_commands(self, part: _PerServerPipeline, replies: Sequence[Any]) -> list[StatementError]:
        """Add the failed commands of a sub-pipeline to the statistics, and return their errors.

        ``EXECABORT`` errors come last, because they only result from another command's error.
        """
        sessions, failures = self._sessions, []
        results = _unpack_multi_exec_replies([command.info.name for command in part.commands], replies)
        for command, result in zip(part.commands, results, strict=True):
            if (error := _first_error(result)) is None:
                continue
            failure = to_statement_error(
                command.info, error, is_from_redis=sessions.command_table.was_fetched_from_server
            )
            failures.append(failure)
            command.stats.failed += 1
            if failure.result.outcome is Outcome.FAILED and error is result:  # a nested error means a partial success
                self._possible_write_count -= command.may_write
            if (refused := classify_error(error)) is not None and sessions.router.renewals.is_failover_error(refused):
                sessions.router.renewals.record_failover_error(part.server.connector.server_label, refused.detail)
        return sorted(failures, key=lambda failure: failure.result.error == "execabort")


def _update_command_stats(
    parts: Sequence[_PerServerPipeline], replies: list[Any], ns: int, *, has_failed: bool
) -> None:
    """Record statistics for a pipeline's commands, dividing the elapsed time evenly among them."""
    ns_each, first = ns // max(1, len(replies)), 0
    for part in parts:
        end = first + len(part.commands)
        count_replies(part.commands, part.sizes, replies[first:end], ns_each, has_failed)
        first = end


def _was_rejected(replies: Sequence[Any]) -> bool:
    """Return ``True`` if Redis rejected the request as a whole. ``replies`` belong to one command, or to one ``MULTI``
    … ``EXEC`` block."""
    return isinstance(replies[-1], Exception) and (len(replies) == 1 or replies[0] == b"OK")


def _is_tryagain(replies: Sequence[Any]) -> bool:
    return _was_rejected(replies) and str(_first_error(replies)) == _TRYAGAIN_ERROR


def _is_last_request_to_hash_slot(part: _PerServerPipeline, parts: Sequence[_PerServerPipeline]) -> bool:
    """Return whether the sub-pipeline ``part`` is the last one in ``parts`` that uses its hash slot.

    Only the last one may be retried. Retrying an earlier one could reorder the commands on a key.
    """
    return part is next(other for other in reversed(parts) if slot_of(other.routing_key) == slot_of(part.routing_key))


def _split_at_multi_exec_blocks(names: Sequence[str]) -> Iterator[slice]:
    """Yield the indivisible slices of a pipeline: single commands, and blocks from ``MULTI`` to ``EXEC``."""
    first = 0
    while first < len(names):
        last = names.index("EXEC", first) if names[first] == "MULTI" else first
        yield slice(first, last + 1)
        first = last + 1


def _routing_key(keys: Sequence[bytes | None]) -> bytes:
    """Return the routing key for a group of commands. Raises ``UsageError`` if the keys are in different slots."""
    present = [key for key in keys if key is not None]
    if len(present) > 1 and len(set(map(slot_of, present))) > 1:
        raise UsageError("in a cluster, the keys from MULTI to EXEC need the same tag in braces, as in {user7}:name")
    return present[0] if present else b""


def _unpack_multi_exec_replies(names: Sequence[str], replies: Sequence[Any]) -> list[Any]:
    """Return the replies with each ``QUEUED`` replaced by that command's result from ``EXEC``."""
    results = list(replies)
    for unit in _split_at_multi_exec_blocks(names):
        queued = [index for index in range(unit.start + 1, unit.stop - 1) if replies[index] == b"QUEUED"]
        exec_reply = replies[unit.stop - 1]
        if queued and isinstance(exec_reply, list) and len(exec_reply) == len(queued):
            results[unit.stop - 1] = None
            for index, result in zip(queued, exec_reply, strict=True):
                results[index] = result
        elif isinstance(exec_reply, Exception):
            for index in queued:
                results[index] = exec_reply
    return results


def _first_error(reply: object) -> Exception | None:
    if isinstance(reply, list):
        return next(filter(None, map(_first_error, reply)), None)
    return reply if isinstance(reply, Exception) else None
