"""Analyses a scenario's Redis commands: their names, their keys, whether they write, and whether they are allowed.

Most of this comes from the server's reply to ``COMMAND``, which also covers the commands of modules.
"""

import asyncio
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from hiredis import ReplyError

from ycsbpy._native.channels import encode_argument, encode_command
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError, NotSupportedError, UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.redis.router import ServerConnections

CommandArgs = tuple[object, ...] | list[object]

ATOMICITY_ADVICE = 'write a script with EVAL, or one pipeline: db.command([("MULTI",), …, ("EXEC",)])'

_SCRIPT_COMMANDS = ("EVAL", "EVALSHA", "FCALL", "EVAL_RO", "EVALSHA_RO", "FCALL_RO")
_COMMANDS_WITH_SUBCOMMANDS = ("CLIENT", "CONFIG", "FUNCTION", "SCRIPT")
_STREAM_READ_COMMANDS = ("XREAD", "XREADGROUP")
"""The stream reads, which block only with the option ``BLOCK``."""
_COMMANDS_RETURNING_POSITION = ("ZRANK", "ZREVRANK", "LPOS", "BITPOS")
"""Read commands that return an index or rank. For these, a reply of 0 means "found", not "missing"."""
_KEYLESS_READ_COMMANDS = frozenset(
    {"MULTI", "EXEC", "PING", "ECHO", "TIME", "INFO", "ROLE", "CONFIG GET", "SCRIPT EXISTS", "FUNCTION LIST"}
    | {"CLIENT ID", "CLIENT INFO", "CLIENT LIST", "CLUSTER INFO", "CLUSTER KEYSLOT", "MEMORY STATS", "SLOWLOG GET"}
)
"""Read-only commands that access no key. They must be listed here, because Redis does not flag them as ``readonly``."""
_COMMON_READ_COMMANDS = """
    GET MGET STRLEN EXISTS TYPE TTL PTTL SCAN DBSIZE HGET HMGET HGETALL HLEN HSCAN LRANGE LLEN SMEMBERS
    SISMEMBER SCARD SSCAN ZRANGE ZREVRANGE ZRANGEBYSCORE ZSCORE ZRANK ZREVRANK ZCARD ZCOUNT ZSCAN XRANGE XLEN""".split()  # noqa: SIM905  shorter
"""Common read commands. Used when ``COMMAND`` is unavailable because of a proxy or an ACL."""

_BLOCKING_COMMANDS = {
    **{f"B{name}": f"write {name}" for name in ("LPOP", "RPOP", "LMPOP", "LMOVE", "RPOPLPUSH", "ZPOPMIN", "ZPOPMAX")},
    "BZMPOP": "write ZMPOP",
    "WAIT": "leave it out",
    "WAITAOF": "leave it out, and set the server's appendfsync to always",
}
_SUBSCRIBE_ADVICE = "write PUBLISH alone, or read a stream with XREAD"
_LOGIN_ADVICE = "set redis.username and redis.password"
_CONNECTION_STATE_COMMANDS = {
    **{f"{kind}{verb}": _SUBSCRIBE_ADVICE for kind in ("", "P", "S") for verb in ("SUBSCRIBE", "UNSUBSCRIBE")},
    **dict.fromkeys(("WATCH", "UNWATCH", "DISCARD"), ATOMICITY_ADVICE),
    **dict.fromkeys(("AUTH", "HELLO"), _LOGIN_ADVICE),
    **dict.fromkeys(("READONLY", "READWRITE", "ASKING"), "ycsbpy sends each command to the master of its key"),
    **dict.fromkeys(("QUIT", "RESET", "MONITOR", "SYNC", "PSYNC", "REPLCONF", "SCRIPT DEBUG"), "use redis-cli for it"),
    **{f"CLIENT {name}": "leave it out" for name in ("REPLY", "TRACKING", "CACHING", "NO-TOUCH", "NO-EVICT")},
    "SELECT": "set redis.db",
}


@dataclass(frozen=True, slots=True)
class CommandInfo:
    """The properties of a Redis command that do not depend on its arguments."""

    name: str
    """The uppercase command name, including any subcommand, such as ``SCRIPT LOAD``."""
    only_reads: bool = False
    is_blocking: bool = False
    key_index: int = 0
    """The argument index of the first key. 0 if there is no key, or if the key follows ``keyword_before_key``."""
    numkeys_arg_index: int = 0
    """The argument index of ``numkeys``, as in ``EVAL``. 0 if there is no such argument."""
    keyword_before_key: bytes = b""

    @property
    def is_script(self) -> bool:
        return self.name in _SCRIPT_COMMANDS

    @property
    def is_cacheable_by_name(self) -> bool:
        """Whether the first word alone identifies the command, so that this ``CommandInfo`` can be cached under that
        word.

        False if later arguments matter too, as in ``CONFIG GET`` or ``XREAD BLOCK``.
        """
        return " " not in self.name and self.name not in (*_COMMANDS_WITH_SUBCOMMANDS, *_STREAM_READ_COMMANDS)

    @property
    def returns_position(self) -> bool:
        return self.name in _COMMANDS_RETURNING_POSITION

    def first_key(self, args: CommandArgs) -> bytes | None:
        """Return the command's first key, which selects the cluster node."""
        index = self.key_index
        if self.keyword_before_key:
            capitals = [encode_argument(arg).upper() for arg in args]
            index = capitals.index(self.keyword_before_key) + 1 if self.keyword_before_key in capitals else 0
        if not 0 < index < len(args):
            return None
        if self.numkeys_arg_index and encode_argument(args[self.numkeys_arg_index]) == b"0":
            return None
        return encode_argument(args[index])


class CommandTable:
    """A lookup table of Redis commands, filled from the server's ``COMMAND`` reply. If that reply is unavailable, every
    command except well-known reads is assumed to write."""

    def __init__(self) -> None:
        self.is_loaded = False
        self._infos: dict[str, CommandInfo] = {}
        self._with_subcommands = set(_COMMANDS_WITH_SUBCOMMANDS)

    @property
    def was_fetched_from_server(self) -> bool:
        """Whether the server has listed its commands. Proxies do not."""
        return bool(self._infos)

    async def load_from_server(self, masters: Sequence[ServerConnections]) -> None:
        """Load the table from the first master that responds to ``COMMAND``."""
        for master in masters:
            if not self._infos:
                with suppress(AttributeError, IndexError, KeyError, TypeError, ValueError):  # unexpected reply format
                    self._add_commands(await _fetch_commands(master))
        self.is_loaded = True

    def find(self, args: CommandArgs) -> CommandInfo:
        """Return the properties of a Redis command.

        Clients share one connection, so ``UsageError`` is raised for blocking commands (``BLPOP``) and for commands
        that change connection state (``SELECT``).
        """
        name = _uppercase_name(args[0])
        if " " in name:
            raise UsageError('pass each word of a command as an argument of its own, as in db.command("GET", key)')
        if name in self._with_subcommands and len(args) > 1:
            name = f"{name} {_uppercase_name(args[1])}"
        info = self._infos.get(name) or _guess_command_info(name)
        _check_safe_on_shared_connection(info, args)
        if name in self._with_subcommands:  # the server will report the missing subcommand
            return replace(info, name=f"{name} …")
        return info

    def _add_commands(self, entries: Sequence[Any]) -> None:
        for name, _arity, flags, key_index, *further in entries:
            _tips, key_specifications, subcommands, *_ = further[3:] or (None, None, None)  # since Redis 7
            info = CommandInfo(
                _uppercase_name(name).replace("|", " "), b"readonly" in flags, b"blocking" in flags, key_index
            )
            if info.name in _KEYLESS_READ_COMMANDS:
                info = replace(info, only_reads=True)
            if info.is_script:
                info = replace(info, key_index=3, numkeys_arg_index=2)
            elif key_specifications and not key_index:
                info = _with_key_position_from_spec(info, _flat_pairs_to_dict(key_specifications[0]))
            self._infos[info.name] = info
            if subcommands:
                self._with_subcommands.add(info.name)
                self._add_commands(subcommands)


def check_command_or_pipeline(arguments: CommandArgs) -> None:
    """Validate the arguments of ``db.command`` without a server, for dry runs."""
    pipeline = arguments[0] if len(arguments) == 1 and isinstance(arguments[0], list) else [arguments]
    for args in pipeline:
        check_command_args(args)
        encode_command(args)
    check_multi_exec_pairs([CommandTable().find(args).name for args in pipeline])


def check_command_args(args: object) -> None:
    """Raise ``UsageError`` unless the command is a non-empty tuple or list."""
    if not isinstance(args, (tuple, list)):
        raise UsageError(
            'a list is a pipeline of commands, such as [("GET", key), ("TTL", key)]; for one command, write '
            "db.command(*words)"
        )
    if not args:
        raise UsageError('db.command needs the words of a command, as in db.command("GET", key)')


def check_multi_exec_pairs(names: Sequence[str]) -> None:
    """Raise ``UsageError`` unless each ``MULTI`` has an ``EXEC``. An open one would queue other clients' commands."""
    markers = [name for name in names if name in ("MULTI", "EXEC")]
    if markers != ["MULTI", "EXEC"] * (len(markers) // 2):
        raise NotSupportedError(
            f"MULTI and EXEC must be in one call, as clients share a connection; {ATOMICITY_ADVICE}"
        )


async def _fetch_commands(server: ServerConnections) -> Sequence[Any]:
    """Fetch the reply to ``COMMAND``, or an empty list on failure. Uses a temporary connection, because twemproxy
    disconnects on this command."""
    with suppress(ClusterError, OSError, ReplyError):
        connection = await server.connector.connect_with_timeout()
        try:
            async with asyncio.timeout(server.connector.connect_timeout_s):
                return list(await connection.execute("COMMAND"))
        finally:
            connection.abort()
    return []


def _check_safe_on_shared_connection(info: CommandInfo, args: CommandArgs) -> None:
    name = info.name
    if name in _CONNECTION_STATE_COMMANDS:
        advice = _CONNECTION_STATE_COMMANDS[name]
        raise NotSupportedError(f"{name} would change a connection that clients share; {advice}")
    if name in ("MULTI", "EXEC") and len(args) > 1:  # the server would refuse it, and go on without a transaction
        raise UsageError(f"{name} takes no arguments; {ATOMICITY_ADVICE}")
    if name in _STREAM_READ_COMMANDS:
        names = [_uppercase_name(arg) for arg in args]
        options = names[4:] if name == "XREADGROUP" and names[1:2] == ["GROUP"] else names
        if "STREAMS" in options and "BLOCK" in options[: options.index("STREAMS")]:
            raise NotSupportedError(f"{name} would block a connection that clients share; leave out BLOCK")
    elif name in _BLOCKING_COMMANDS or info.is_blocking:
        advice = _BLOCKING_COMMANDS.get(name, "use a non-blocking command")
        raise NotSupportedError(f"{name} would block a connection that clients share; {advice}")


def _uppercase_name(arg: object) -> str:
    return printable(encode_argument(arg).upper().decode(errors="replace"))


def _guess_command_info(name: str) -> CommandInfo:
    """Guess the properties of a command that ``COMMAND`` did not list. Guessing the key's position wrongly only costs a
    cluster redirect."""
    if name in _SCRIPT_COMMANDS:
        return CommandInfo(name, only_reads=name.endswith("_RO"), key_index=3, numkeys_arg_index=2)
    if name in _KEYLESS_READ_COMMANDS:
        return CommandInfo(name, only_reads=True)
    return CommandInfo(name, only_reads=name in _COMMON_READ_COMMANDS, key_index=1)


def _with_key_position_from_spec(info: CommandInfo, specification: dict[bytes, Any]) -> CommandInfo:
    search = _flat_pairs_to_dict(_flat_pairs_to_dict(specification[b"begin_search"])[b"spec"])
    keys = _flat_pairs_to_dict(_flat_pairs_to_dict(specification[b"find_keys"])[b"spec"])
    if b"keyword" in search:
        return replace(info, keyword_before_key=search[b"keyword"].upper())
    if b"index" in search and b"keynumidx" in keys:
        first = search[b"index"]
        return replace(info, key_index=first + keys[b"firstkey"], numkeys_arg_index=first + keys[b"keynumidx"])
    return info


def _flat_pairs_to_dict(pairs: Sequence[Any]) -> dict[bytes, Any]:
    return dict(zip(pairs[::2], pairs[1::2], strict=True))
