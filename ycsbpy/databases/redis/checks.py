"""Checks before the first write that the Redis server, any proxy and the user's ACL allow the job."""

import uuid
from contextlib import suppress
from typing import TYPE_CHECKING

from hiredis import ReplyError

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE
from ycsbpy.databases.redis.connection import encode_command
from ycsbpy.databases.redis.counters import fetch_info
from ycsbpy.databases.redis.layouts import metadata_key, record_key
from ycsbpy.databases.redis.roles import master_address_of_replica
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.databases.redis.router import Router
    from ycsbpy.drivers.database import JobToValidate

_ACL_PROBE_ARGS_BY_COMMAND = {
    "HGETALL": (),
    "HMGET": ("field",),
    "HSET": ("field", "value", "field without a value"),
    "GET": (),
    "SET": ("value", "XX"),
    "DEL": (),
}
"""Arguments for probing whether a command is permitted. With these arguments and a missing key, the command changes
nothing, but Redis still checks the ACL."""
_LARGE_VALUE_THRESHOLD_BYTES = 2**20
_JSON_FIELD_OVERHEAD_BYTES = 10
"""The JSON overhead of one field: quotes, colon, comma and base64 padding."""


async def check_job_allowed(router: Router, intent: JobToValidate, info: Mapping[str, str]) -> None:
    """Raise ``NotSupportedError`` if the job cannot work on this server, and warn about doubtful setups.

    ``info`` has the fields of the server's ``INFO``.
    """
    config = intent.config
    if not intent.is_scenario:  # a scenario's commands and keys are unknown
        await _check_server_allows_workload(router, intent)
    master = master_address_of_replica(info)
    if intent.writes_data and master and info.get("slave_read_only") == "0":
        replica = router.masters()[0].connector.server_label
        danger = f"{replica} is a replica of {master}, and loses what it accepts when it next copies its master"
        intent.warn(refuse_unless_forced(config, danger, f"set redis.addr to {master}").text)
    if not config.boolean("ignoremanifest"):
        key = metadata_key(intent.table)
        reply = await router.send(READ_OUTCOME_IF_NO_RESPONSE, key, encode_command(("HGETALL", key)))
        if isinstance(reply, Result) and reply.error == "noperm":
            intent.warn(
                "the user may not read the keys ycsbpy.tables/*, so the table has no manifest, and commands do not "
                "notice each other"
            )


async def _check_server_allows_workload(router: Router, intent: JobToValidate) -> None:
    keyprefix = intent.config.text("keyprefix")
    await _check_value_size(router, intent)
    for command in _commands_used_by_job(intent):
        await _check_command_allowed(router, command, intent.table, keyprefix)
    if intent.drops_table:
        await check_can_drop(router, intent.table, keyprefix)


async def check_can_drop(router: Router, table: str, keyprefix: str) -> None:
    """Raise ``NotSupportedError`` if the table's keys cannot be listed or deleted."""
    await check_can_list_keys(router)
    await _check_command_allowed(router, "DEL", table, keyprefix)


async def check_can_list_keys(router: Router) -> None:
    """Raise ``NotSupportedError`` if ``SCAN`` is unavailable, or ``ClusterError`` if the server fails.

    twemproxy closes the connection on unsupported commands. So ``SCAN`` also counts as unavailable if it causes two
    disconnects in a row while the server still accepts connections.
    """
    master = router.masters()[0]
    for _ in range(2):
        try:
            await router.execute(master, "SCAN", 0, "COUNT", 1)
        except ClusterError as error:
            cause = error.__cause__
            if isinstance(cause, ReplyError) and str(cause).startswith("NOPERM"):
                raise NotSupportedError(f"{error}; finding the keys of a table needs +scan") from None
            is_unknown = isinstance(cause, ReplyError) and str(cause).startswith("ERR")
            if not is_unknown and not isinstance(cause, ConnectionError):
                raise
        else:
            return
    await master.open()
    raise NotSupportedError(
        f"{master.connector.server_label} has no SCAN, which this command needs to find the keys of a table; "
        "behind a proxy, use load and run, and drop the table on each server"
    )


def _commands_used_by_job(intent: JobToValidate) -> list[str]:
    config, operations = intent.config, intent.operations
    is_hash = config.text("redis.datatype") == "hash"
    commands = []
    if operations & {"READ", "READ_MODIFY_WRITE"}:
        commands.append("HGETALL" if is_hash else "GET")
        if is_hash and not config.boolean("readallfields"):
            commands.append("HMGET")
    if operations & {"INSERT", "UPDATE", "READ_MODIFY_WRITE"}:
        commands.append("HSET" if is_hash else "SET")
    if "UPDATE" in operations and not is_hash and not config.boolean("writeallfields"):
        commands.append("GET")
    if "DELETE" in operations:
        commands.append("DEL")
    return commands


async def _check_command_allowed(router: Router, command: str, table: str, keyprefix: str) -> None:
    key = record_key(table, f"{keyprefix}-{uuid.uuid4().hex}".encode(errors="surrogateescape"))
    reply = await router.send(
        READ_OUTCOME_IF_NO_RESPONSE, key, encode_command((command, key, *_ACL_PROBE_ARGS_BY_COMMAND[command]))
    )
    if not isinstance(reply, Result):
        return
    server = router.master_for_key(key)
    address = server.connector.server_label
    if reply.error == "noperm":
        raise NotSupportedError(
            f"{address}: the user needs +{command.lower()} on the keys of the table ({reply.detail})"
        )
    if reply.error == "readonly":
        master = master_address_of_replica(await fetch_info(router, server))
        advice = f"set redis.addr to its master, {master}" if master else "set redis.addr to its master"
        raise NotSupportedError(f"{address} is a replica, and accepts no writes; {advice}")


async def _check_value_size(router: Router, intent: JobToValidate) -> None:
    """Raise ``NotSupportedError`` if values exceed the server's size limits, which would close the connection."""
    config, record = intent.config, intent.max_record_bytes
    count = config.integer("fieldcount")
    size = -(-record // count)
    if config.text("redis.datatype") == "string":
        size = record * 4 // 3 + count * (len(f"{config.text('fieldnameprefix')}{count}") + _JSON_FIELD_OVERHEAD_BYTES)
    if not intent.writes_data or size < _LARGE_VALUE_THRESHOLD_BYTES:
        return
    master = router.masters()[0]
    for setting, default in (("proto-max-bulk-len", 2**29), ("client-query-buffer-limit", 2**30)):
        limit = default
        with suppress(ClusterError, ValueError, TypeError):  # proxies and services hide their settings
            _, text = await router.execute(master, "CONFIG", "GET", setting)
            limit = int(text)
        if size > limit:
            raise NotSupportedError(
                f"values have up to {size:,} bytes, and the {setting} of {master.connector.server_label} is {limit:,}; "
                "raise it, or lower fieldlength"
            )
