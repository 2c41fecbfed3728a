"""Determines whether MongoDB has synced and replicated a write by the time that it acknowledges the write.

This depends on the write concern and the kind of server. MongoDB sometimes behaves differently from its manual, so
tests verify each case on servers with slow disk syncs.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.databases.common.watcher import format_settings_for_report
from ycsbpy.measure.server_info import DatabaseSetup

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.mongodb.connector import Document

    RunAdminCommand = Callable[[Document], Awaitable[Document]]
    """A function that runs a command in ``admin`` on the primary. A rejected command gives an empty response."""

_MAJORITY_JOURNAL_SETTING = "writeConcernMajorityJournalDefault"
_WIRE_VERSION_OF_7_0, _WIRE_VERSION_OF_8_0 = 21, 25
_INTERNAL_DATABASES = ("admin", "config", "local")
"""MongoDB's internal databases, for which the durability of writes is reported as unknown.

mongos sends their writes to the config server with a different write concern, and ``local`` is never replicated.
"""
_DOCUMENTDB_AND_COSMOS_DOMAINS = (".docdb.amazonaws.com", ".cosmos.azure.com")
"""The domains of DocumentDB and Cosmos DB, whose storage replicates every write regardless of its write concern."""


def is_mongos(hello: Document) -> bool:
    """Return whether an ``isMaster`` response comes from a router (mongos)."""
    return hello.get("msg") == "isdbgrid"


async def detect_durability(
    run_command: RunAdminCommand, hello: Document, concern: Document, database: str
) -> DatabaseSetup:
    """Determine the durability that a write concern gives.

    The result says whether a write waits for an fsync, and how many replicas must acknowledge it. Anything that the
    server does not report stays unknown.
    """
    if "setName" not in hello and not is_mongos(hello):
        return DatabaseSetup(
            _is_durable_on_standalone_server(hello, concern),
            copies=1,
            replicas=1,
            write_settings=_as_url_options({"w": 1, **concern}),
        )
    if database in _INTERNAL_DATABASES or any(
        domain in str(hello.get("me", "")) for domain in _DOCUMENTDB_AND_COSMOS_DOMAINS
    ):
        return DatabaseSetup()
    if "w" not in concern:
        concern = {**await _fetch_default_write_concern(run_command), **concern}
    if "w" not in concern:
        return DatabaseSetup(concern.get("j") or None, write_settings=_as_url_options(concern))
    config = {} if is_mongos(hello) else (await run_command({"replSetGetConfig": 1})).get("config", {})
    members = config.get("members", ())
    with_data = [member for member in members if not member.get("arbiterOnly")]
    setup = DatabaseSetup(
        _is_journal_sync_requested(concern), replicas=len(with_data), write_settings=_as_url_options(concern)
    )
    if concern["w"] == "majority":
        return _describe_majority_durability(setup, concern, config)
    listed = len(hello.get("hosts", ())) + len(hello.get("passives", ()))  # these lack the hidden members
    if isinstance(concern["w"], int) and concern["w"] <= max(len(with_data), listed, 1):
        return replace(setup, copies=concern["w"])
    return setup


def _is_journal_sync_requested(concern: Document) -> bool | None:
    """Return whether the write concern requests a journal sync. Return ``None`` for the ``fsync`` option, whose effect
    depends on the server version."""
    if concern.get("j"):
        return True
    return None if concern.get("fsync") else False


def _is_durable_on_standalone_server(hello: Document, concern: Document) -> bool | None:
    """Return whether a standalone server syncs its journal before it acknowledges a write, or ``None`` if unknown.

    Up to MongoDB 7.0, ``w=majority`` implies a journal sync. Since 8.0, that sync is part of replication, so a
    standalone server skips it.
    """
    if concern.get("w") != "majority":
        return _is_journal_sync_requested(concern)
    version = hello.get("maxWireVersion", 0)
    if version >= _WIRE_VERSION_OF_8_0 or concern.get("j") is False:
        return False
    return True if version <= _WIRE_VERSION_OF_7_0 and not concern.get("fsync") else None


def _describe_majority_durability(setup: DatabaseSetup, concern: Document, config: Document) -> DatabaseSetup:
    """Return a copy of the server description ``setup`` that states how durable a ``w=majority`` write is.

    Two fields are derived from the replica set's ``config``:

    - ``copies``: how many members must acknowledge the write.
    - ``syncs``: whether the write waits for a disk sync. With ``writeConcernMajorityJournalDefault`` enabled, it always
      does, even with ``journal=false``.
    """
    if not config:
        return replace(setup, syncs=concern.get("j") or None)
    voters = [member for member in config["members"] if member.get("votes", 1)]
    copies = min(len(voters) // 2 + 1, sum(not voter.get("arbiterOnly") for voter in voters))
    always_syncs = bool(config.get(_MAJORITY_JOURNAL_SETTING, True))
    settings = dict(setup.write_settings)
    if not always_syncs or concern.get("j") is False:
        settings[_MAJORITY_JOURNAL_SETTING] = str(always_syncs).lower()
    return replace(setup, syncs=always_syncs or setup.syncs, copies=copies, write_settings=settings)


async def _fetch_default_write_concern(run_command: RunAdminCommand) -> Document:
    """Fetch the server's default write concern. The result is empty if the server does not report one."""
    response = await run_command({"getDefaultRWConcern": 1})
    implied = {"w": 1} if "defaultWriteConcernSource" in response else {}  # since 5.0, no other setting has a default
    return dict(response.get("defaultWriteConcern", implied))


def _as_url_options(concern: Document) -> dict[str, str]:
    settings = {"w": concern.get("w")}
    if "j" in concern or concern.get("w") not in (None, "majority"):
        settings["journal"] = str(bool(concern.get("j"))).lower()
    if concern.get("fsync"):
        settings["fsync"] = "true"
    return format_settings_for_report(settings, settings)
