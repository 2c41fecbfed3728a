"""Decides which Redis commands are idempotent, and thus safe to send again when an interrupted data load is resumed."""

from __future__ import annotations

from typing import Any

from ycsbpy._native.channels import encode_argument
from ycsbpy.databases.redis.scenario_commands import CommandArgs, CommandTable, check_command_args

_IDEMPOTENT_WRITES = frozenset(
    """SET SETEX PSETEX SETNX MSET MSETNX SETBIT SETRANGE HSET HMSET HSETNX SADD ZADD GEOADD PFADD JSON.SET BF.ADD
    DEL UNLINK HDEL SREM ZREM EXPIRE PEXPIRE EXPIREAT PEXPIREAT HEXPIRE PERSIST MULTI EXEC""".split()  # noqa: SIM905  shorter
)


def is_idempotent(commands: CommandTable, arguments: Any) -> bool:
    """Return whether the command or pipeline in the arguments of ``db.command`` is idempotent."""
    pipeline = arguments[0] if len(arguments) == 1 and isinstance(arguments[0], list) else [arguments]
    return all(_is_idempotent_command(commands, args) for args in pipeline)


def _is_idempotent_command(commands: CommandTable, args: CommandArgs) -> bool:
    check_command_args(args)
    info = commands.find(args)
    if info.name == "ZADD":
        return all(encode_argument(arg).upper() != b"INCR" for arg in args[2:-2])
    return info.only_reads or info.name in _IDEMPOTENT_WRITES
