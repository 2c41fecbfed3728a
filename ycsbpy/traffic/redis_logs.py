"""Reads the output of Redis's ``MONITOR``, and knows which commands may be imported.

A command's shape is only its name, because any part of a key may be a secret.
"""

import re
from typing import TYPE_CHECKING

from ycsbpy.traffic.log_format import Call, Entry, LogFormat, Omission, UnusableStatementError
from ycsbpy.traffic.shapes import Role, Shape

if TYPE_CHECKING:
    from collections.abc import Iterator

_LINE_PATTERN = re.compile(r'\n([\d.]++) \[(\d++) (\S+)\] "([^"\n]*+)"(.*+)')
_ARGUMENT_PATTERN = re.compile(r' "((?:[^"\\]++|\\["\\nrtab]|\\x[0-9a-f]{2})*+)"')
_COMMANDS_BY_ROLE: dict[Role | Omission, str] = {
    Role.READ: """
        BITCOUNT BITFIELD_RO BITPOS DUMP EXISTS EXPIRETIME GEODIST GEOHASH GEOPOS GEORADIUS_RO GEORADIUSBYMEMBER_RO
        GEOSEARCH GET GETBIT GETRANGE HEXISTS HGET HGETALL HKEYS HLEN HMGET HPTTL HRANDFIELD HSCAN HSTRLEN HTTL HVALS
        JSON.GET JSON.MGET KEYS LCS LINDEX LLEN LPOS LRANGE MGET PEXPIRETIME PFCOUNT PTTL SCAN SCARD SDIFF SINTER
        SINTERCARD SISMEMBER SMEMBERS SMISMEMBER SORT_RO SRANDMEMBER SSCAN STRLEN SUNION TTL TYPE XLEN XPENDING XRANGE
        XREVRANGE ZCARD ZCOUNT ZDIFF ZINTER ZINTERCARD ZLEXCOUNT ZMSCORE ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE
        ZRANK ZREVRANGE ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE ZUNION""",
    Role.WRITE: """
        APPEND BITFIELD BITOP DECR DECRBY DEL EXPIRE EXPIREAT GEOADD GEORADIUS GEORADIUSBYMEMBER GEOSEARCHSTORE GETDEL
        GETEX GETSET HDEL HEXPIRE HGETDEL HGETEX HINCRBY HINCRBYFLOAT HMSET HPERSIST HPEXPIRE HSET HSETEX HSETNX INCR
        INCRBY INCRBYFLOAT JSON.DEL JSON.SET LINSERT LMOVE LMPOP LPOP LPUSH LPUSHX LREM LSET LTRIM MSET MSETNX PERSIST
        PEXPIRE PEXPIREAT PFADD PFMERGE PSETEX PUBLISH RPOP RPOPLPUSH RPUSH RPUSHX SADD SDIFFSTORE SET SETBIT SETEX
        SETNX SETRANGE SINTERSTORE SMOVE SORT SPOP SREM SUNIONSTORE TOUCH UNLINK XACK XADD XDEL XTRIM ZADD ZDIFFSTORE
        ZINCRBY ZINTERSTORE ZMPOP ZPOPMAX ZPOPMIN ZRANGESTORE ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE
        ZUNIONSTORE""",
    Role.BEGIN: "MULTI",
    Role.END: "EXEC DISCARD",
    Omission.PASSWORD: "AUTH",
    Omission.SCRIPT: "EVAL EVALSHA EVAL_RO EVALSHA_RO FCALL FCALL_RO SCRIPT",
    Omission.CATALOG: "CLIENT CLUSTER COMMAND DBSIZE ECHO HELLO INFO PING QUIT READONLY SELECT TIME UNWATCH WATCH",
    Omission.WAITING: """
        BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN PSUBSCRIBE PUNSUBSCRIBE SSUBSCRIBE SUBSCRIBE
        UNSUBSCRIBE WAIT XREAD XREADGROUP""",
}
_SHAPE_BY_COMMAND = {
    name: Shape(f"{name} ?" if role in (Role.READ, Role.WRITE) else name, role)
    for role, names in _COMMANDS_BY_ROLE.items()
    for name in names.split()
}
_UNKNOWN_COMMAND = Shape("", Omission.ADMINISTRATION)


def shape_of_command(name: str) -> Shape:
    return _SHAPE_BY_COMMAND.get(name.upper(), _UNKNOWN_COMMAND)


class MonitorOutput(LogFormat):
    dialect = "redis"

    def entries(self, chunk: str) -> Iterator[Entry]:
        for time, database, client, name, arguments in _LINE_PATTERN.findall(chunk):
            yield time, client, database, name, arguments, None, None

    def decode(self, text: str, values: str | None) -> Call:
        """Return the arguments with one character for each byte, because JSON has no bytes."""
        if values is None or _ARGUMENT_PATTERN.sub("", values).strip() or text.upper() == "DISCARD":
            raise UnusableStatementError(Omission.INCOMPLETE)
        return text, [argument.encode().decode("unicode_escape") for argument in _ARGUMENT_PATTERN.findall(values)]
