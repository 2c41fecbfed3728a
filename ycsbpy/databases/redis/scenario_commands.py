"""What ycsbpy must know about a user's command: its name, its key, whether it writes, and whether it is allowed.

The server's answer to ``COMMAND`` says most of this, also for the commands of modules.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from hiredis import ReplyError

from ycsbpy._native.channels import command_word, packed_command
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError, NotSupportedError, UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.redis.router import Server

__all__ = ["ATOMIC_ADVICE", "CommandInfo", "CommandTable", "Words", "check_call", "check_multi", "check_words"]

Words = tuple[object, ...] | list[object]

ATOMIC_ADVICE = 'write a script with EVAL, or one pipeline: db.command([("MULTI",), …, ("EXEC",)])'

_SCRIPTS = ("EVAL", "EVALSHA", "FCALL", "EVAL_RO", "EVALSHA_RO", "FCALL_RO")
_WITH_SUBCOMMANDS = ("CLIENT", "CONFIG", "FUNCTION", "SCRIPT")
_STREAM_READS = ("XREAD", "XREADGROUP")
"""They block only with the option ``BLOCK``."""
_POSITIONS = ("ZRANK", "ZREVRANK", "LPOS", "BITPOS")
"""For these reads, 0 is something that was found."""
_CHANGE_NOTHING = frozenset(
    {"MULTI", "EXEC", "PING", "ECHO", "TIME", "INFO", "ROLE", "CONFIG GET", "SCRIPT EXISTS", "FUNCTION LIST"}
    | {"CLIENT ID", "CLIENT INFO", "CLIENT LIST", "CLUSTER INFO", "CLUSTER KEYSLOT", "MEMORY STATS", "SLOWLOG GET"}
)
"""Redis marks a command as read-only only if it reads keys."""
_USUAL_READS = """GET MGET STRLEN EXISTS TYPE TTL PTTL SCAN DBSIZE HGET HMGET HGETALL HLEN HSCAN LRANGE LLEN SMEMBERS
    SISMEMBER SCARD SSCAN ZRANGE ZREVRANGE ZRANGEBYSCORE ZSCORE ZRANK ZREVRANK ZCARD ZCOUNT ZSCAN XRANGE XLEN""".split()  # noqa: SIM905  shorter
"""For a proxy, or a user who has no right to ``COMMAND``."""

_BLOCKING = {
    **{f"B{name}": f"write {name}" for name in ("LPOP", "RPOP", "LMPOP", "LMOVE", "RPOPLPUSH", "ZPOPMIN", "ZPOPMAX")},
    "BZMPOP": "write ZMPOP",
    "WAIT": "leave it out",
    "WAITAOF": "leave it out, and set the server's appendfsync to always",
}
_NO_SUBSCRIPTIONS = "write PUBLISH alone, or read a stream with XREAD"
_NO_LOGIN = "set redis.username and redis.password"
_CHANGE_THE_CONNECTION = {
    **{f"{kind}{verb}": _NO_SUBSCRIPTIONS for kind in ("", "P", "S") for verb in ("SUBSCRIBE", "UNSUBSCRIBE")},
    **dict.fromkeys(("WATCH", "UNWATCH", "DISCARD"), ATOMIC_ADVICE),
    **dict.fromkeys(("AUTH", "HELLO"), _NO_LOGIN),
    **dict.fromkeys(("READONLY", "READWRITE", "ASKING"), "ycsbpy sends each command to the master of its key"),
    **dict.fromkeys(("QUIT", "RESET", "MONITOR", "SYNC", "PSYNC", "REPLCONF", "SCRIPT DEBUG"), "use redis-cli for it"),
    **{f"CLIENT {name}": "leave it out" for name in ("REPLY", "TRACKING", "CACHING", "NO-TOUCH", "NO-EVICT")},
    "SELECT": "set redis.db",
}


@dataclass(frozen=True, slots=True)
class CommandInfo:
    """What is known about one command of Redis, whatever its arguments are."""

    name: str
    """In capitals, and with its subcommand, such as ``SCRIPT LOAD``."""
    only_reads: bool = False
    blocks: bool = False
    key_place: int = 0
    """The place of its first key among its words; 0 if it has none, or if that follows the ``key_mark``."""
    key_count_place: int = 0
    """The place of the word that says how many keys follow, as in ``EVAL``; 0 if there is none."""
    key_mark: bytes = b""

    @property
    def is_script(self) -> bool:
        return self.name in _SCRIPTS

    @property
    def is_known_by_first_word(self) -> bool:
        """Whether its further words cannot make it another command, or one that is refused."""
        return " " not in self.name and self.name not in (*_WITH_SUBCOMMANDS, *_STREAM_READS)

    def has_found(self, reply: object) -> bool:
        """Whether the reply to a read shows that its key, field or member exists. ``TTL`` denies that with -2."""
        if type(reply) is bytes:
            return True
        if type(reply) is list:
            return reply.count(None) < len(reply)
        return reply is not None and (reply not in (0, -2) or self.name in _POSITIONS)

    def key_of(self, words: Words) -> bytes | None:
        """The first key, which decides about the node of a cluster."""
        place = self.key_place
        if self.key_mark:
            capitals = [command_word(word).upper() for word in words]
            place = capitals.index(self.key_mark) + 1 if self.key_mark in capitals else 0
        if not 0 < place < len(words):
            return None
        if self.key_count_place and command_word(words[self.key_count_place]) == b"0":
            return None
        return command_word(words[place])


class CommandTable:
    """The commands of the server. Until ``read`` has an answer, each one but the usual reads counts as a write."""

    def __init__(self) -> None:
        self.was_read = False
        self._infos: dict[str, CommandInfo] = {}
        self._with_subcommands = set(_WITH_SUBCOMMANDS)

    @property
    def is_of_server(self) -> bool:
        """Whether the server has listed its commands, as a proxy does not."""
        return bool(self._infos)

    async def read(self, masters: Sequence[Server]) -> None:
        """Ask the masters in turn, until one lists its commands."""
        for master in masters:
            if not self._infos:
                with suppress(AttributeError, IndexError, KeyError, TypeError, ValueError):  # it has another form
                    self._add(await _listed_commands(master))
        self.was_read = True

    def find(self, words: Words) -> CommandInfo:
        """Look up a command. Raises ``UsageError`` for a command that would harm the connection, which all clients
        share."""
        name = _name(words[0])
        if " " in name:
            raise UsageError('pass each word of a command as an argument of its own, as in db.command("GET", key)')
        if name in self._with_subcommands and len(words) > 1:
            name = f"{name} {_name(words[1])}"
        info = self._infos.get(name) or _guess_info(name)
        _check_harmless(info, words)
        if name in self._with_subcommands:  # the subcommand is missing, which the server will say
            return replace(info, name=f"{name} …")
        return info

    def _add(self, entries: Sequence[Any]) -> None:
        for name, _arity, flags, key_place, *further in entries:
            _tips, key_specifications, subcommands, *_ = further[3:] or (None, None, None)  # since Redis 7
            info = CommandInfo(_name(name).replace("|", " "), b"readonly" in flags, b"blocking" in flags, key_place)
            if info.name in _CHANGE_NOTHING:
                info = replace(info, only_reads=True)
            if info.is_script:
                info = replace(info, key_place=3, key_count_place=2)
            elif key_specifications and not key_place:
                info = _with_movable_key(info, _as_dict(key_specifications[0]))
            self._infos[info.name] = info
            if subcommands:
                self._with_subcommands.add(info.name)
                self._add(subcommands)


def check_call(arguments: Words) -> None:
    """Raise what ``db.command`` would raise on any server for these arguments. This is for dry runs."""
    pipeline = arguments[0] if len(arguments) == 1 and isinstance(arguments[0], list) else [arguments]
    for words in pipeline:
        check_words(words)
        packed_command(words)
    check_multi([CommandTable().find(words).name for words in pipeline])


def check_words(words: object) -> None:
    """Raise ``UsageError`` unless this has the form of a command."""
    if not isinstance(words, (tuple, list)):
        raise UsageError(
            'a list is a pipeline of commands, such as [("GET", key), ("TTL", key)]; for one command, write '
            "db.command(*words)"
        )
    if not words:
        raise UsageError('db.command needs the words of a command, as in db.command("GET", key)')


def check_multi(names: Sequence[str]) -> None:
    """Raise ``UsageError`` unless each ``MULTI`` has its ``EXEC``. The commands of other clients would be queued."""
    marks = [name for name in names if name in ("MULTI", "EXEC")]
    if marks != ["MULTI", "EXEC"] * (len(marks) // 2):
        raise NotSupportedError(f"MULTI and EXEC must be in one call, as clients share a connection; {ATOMIC_ADVICE}")


async def _listed_commands(server: Server) -> Sequence[Any]:
    """The answer to ``COMMAND``, or nothing. It has a connection of its own, because twemproxy closes that."""
    with suppress(ClusterError, OSError, ReplyError):
        connection = await server.connector.connected()
        try:
            async with asyncio.timeout(server.connector.seconds):
                return list(await connection.demand("COMMAND"))
        finally:
            connection.abort()
    return []


def _check_harmless(info: CommandInfo, words: Words) -> None:
    name = info.name
    if name in _CHANGE_THE_CONNECTION:
        advice = _CHANGE_THE_CONNECTION[name]
        raise NotSupportedError(f"{name} would change a connection that clients share; {advice}")
    if name in ("MULTI", "EXEC") and len(words) > 1:  # the server would refuse it, and go on without a transaction
        raise UsageError(f"{name} takes no arguments; {ATOMIC_ADVICE}")
    if name in _STREAM_READS:
        names = [_name(word) for word in words]
        options = names[4:] if name == "XREADGROUP" and names[1:2] == ["GROUP"] else names
        if "STREAMS" in options and "BLOCK" in options[: options.index("STREAMS")]:
            raise NotSupportedError(f"{name} would block a connection that clients share; leave out BLOCK")
    elif name in _BLOCKING or info.blocks:
        advice = _BLOCKING.get(name, "use a non-blocking command")
        raise NotSupportedError(f"{name} would block a connection that clients share; {advice}")


def _name(word: object) -> str:
    return printable(command_word(word).upper().decode(errors="replace"))


def _guess_info(name: str) -> CommandInfo:
    """Describe a command that the server has not listed. If the guess of the key is wrong, the cluster redirects the
    command."""
    if name in _SCRIPTS:
        return CommandInfo(name, only_reads=name.endswith("_RO"), key_place=3, key_count_place=2)
    if name in _CHANGE_NOTHING:
        return CommandInfo(name, only_reads=True)
    return CommandInfo(name, only_reads=name in _USUAL_READS, key_place=1)


def _with_movable_key(info: CommandInfo, specification: dict[bytes, Any]) -> CommandInfo:
    search = _as_dict(_as_dict(specification[b"begin_search"])[b"spec"])
    keys = _as_dict(_as_dict(specification[b"find_keys"])[b"spec"])
    if b"keyword" in search:
        return replace(info, key_mark=search[b"keyword"].upper())
    if b"index" in search and b"keynumidx" in keys:
        first = search[b"index"]
        return replace(info, key_place=first + keys[b"firstkey"], key_count_place=first + keys[b"keynumidx"])
    return info


def _as_dict(pairs: Sequence[Any]) -> dict[bytes, Any]:
    return dict(zip(pairs[::2], pairs[1::2], strict=True))
