"""Detects when an address belongs to a Sentinel or a replica, and suggests the master instead."""

import asyncio
import re
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.common.settings import format_address
from ycsbpy.databases.redis.connection import encode_command
from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.databases.redis.connection import RedisConnector

_SENTINEL_MASTER_PATTERN = re.compile(r"name=(?P<name>[^,]*),.*address=(?P<host>[^,]*):(?P<port>[0-9]+)")
_MAX_LISTED_MASTERS = 3


def parse_info_reply(reply: object) -> dict[str, str]:
    """Parse an ``INFO`` reply into fields. An error reply gives an empty dict."""
    if not isinstance(reply, bytes):
        return {}
    return dict(re.findall(r"^([\w|]+):(\S+)", reply.decode(errors="replace"), re.MULTILINE))


async def fetch_info_ignoring_login_errors(connector: RedisConnector) -> dict[str, str]:
    """Fetch ``INFO`` while ignoring login errors, to find out whether a server that rejected the login is a Sentinel.

    A Sentinel rejects ``SELECT`` and the password of its masters, but may still respond to ``INFO``.
    """
    try:
        async with asyncio.timeout(connector.connect_timeout_s):
            connection = await connector.connect_without_login()
            try:
                replies = await connection.send_pipeline([*connector.login_commands(), encode_command(("INFO",))])
            finally:
                connection.abort()
    except OSError:
        return {}
    return parse_info_reply(replies[-1])


def master_address_of_replica(info: Mapping[str, str]) -> str:
    """Return the address of a replica's master, or an empty string if the server is not a replica."""
    if info.get("role") != "slave" or not info.get("master_port", "").isdecimal():
        return ""
    return printable(format_address(info.get("master_host", ""), int(info["master_port"])))


def check_not_sentinel(address: str, info: Mapping[str, str]) -> None:
    """Raise ``NotSupportedError`` if the ``INFO`` fields show that the server is a Sentinel."""
    if "sentinel_masters" not in info:
        return
    masters = [
        f"{printable(format_address(watched['host'], int(watched['port'])))} ({printable(watched['name'])})"
        for watched in map(_SENTINEL_MASTER_PATTERN.match, info.values())
        if watched
    ]
    advice = "it watches no master"
    if masters:
        advice = f"set redis.addr to its master, {' or '.join(masters[:_MAX_LISTED_MASTERS])}"
    if len(masters) > _MAX_LISTED_MASTERS:
        advice += f" or one of {len(masters) - _MAX_LISTED_MASTERS:,} more"
    raise NotSupportedError(f"{address} is a Sentinel, which stores no records; {advice}")
