"""Samples what the job's operations are waiting for in MongoDB. Users need no privilege to see their own operations."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pymongo.read_preferences import Primary, Secondary

from ycsbpy.databases.common.sampler import ActivitySample, Sampler, Seen
from ycsbpy.measure.waits import Activity

if TYPE_CHECKING:
    from pymongo import AsyncMongoClient

    from ycsbpy.databases.mongodb.sessions import Document
    from ycsbpy.measure.server_facts import Setup

__all__ = ["mongodb_sampler", "sample_command"]

_PAUSE_S = 0.4

_METADATA_COLLECTION = "ycsbpy.tables"
_ENDINGS = ("commitTransaction", "abortTransaction")
_BY_OPERATION = {"update": "update", "remove": "delete", "insert": "insert"}
"""The command name for each type of write. For writes, ``$currentOp`` shows one statement instead of the command."""


def mongodb_sampler(client: AsyncMongoClient[Document], setup: Setup | None) -> Sampler:
    """Create a sampler that polls ``$currentOp``.

    The sampler uses none of the clients' sessions. PyMongo opens another socket if all are in use.
    """
    command = sample_command(client.options.pool_options.appname or "")
    waits_for_replicas = setup is None or setup.copies != 1

    async def poll() -> ActivitySample:
        seen = _seen_in(await client.admin.command(command), waits_for_replicas=waits_for_replicas)
        if client.read_preference.mode != Primary().mode:
            seen += await _on_secondaries(client, command)
        return ActivitySample(seen)

    return Sampler(poll, _PAUSE_S)


async def _on_secondaries(client: AsyncMongoClient[Document], command: Document) -> list[Seen]:
    """Sample one secondary, which PyMongo picks at random, and scale its counts to all eligible secondaries."""
    preference = Secondary(client.read_preference.tag_sets, client.read_preference.max_staleness)
    members = client.topology_description.apply_selector(preference)
    secondaries = sum(member.server_type_name == "RSSecondary" for member in members)
    if not secondaries or not client.topology_description.replica_set_name:
        return []
    seen = _seen_in(await client.admin.command(command, read_preference=preference), waits_for_replicas=True)
    return [each._replace(sessions=each.sessions * secondaries) for each in seen]


def sample_command(application: str) -> Document:
    """Build the ``$currentOp`` aggregation that counts an application's operations by state.

    The response contains only the commands' field names, never their values.
    """
    command = {"$ifNull": ["$cursor.originatingCommand", "$command"]}
    condition = {"$ifNull": ["$command.filter", {"$ifNull": ["$command.q", "$command.query"]}]}
    group = {
        "op": "$op",
        "ns": "$ns",
        "name": {"$arrayElemAt": [_names_in(command), 0]},
        "by": _names_in(condition),
        "is_active": "$active",
        "in_transaction": {"$gt": ["$transaction", None]},
        "waits_for_lock": "$waitingForLock",
        "is_in_database": {"$gt": ["$locks.Database", None]},
        "has_conflicts": {"$gt": [{"$max": ["$writeConflicts", "$prepareReadConflicts"]}, 0]},
        "waits_for_concern": {"$gt": ["$waitForWriteConcernDurationMillis", None]},
        "waits_for_flow": "$waitingForFlowControl",
        "is_queued": {"$gt": ["$currentQueue", None]},
        "scans": {"$eq": ["$planSummary", "COLLSCAN"]},
    }
    pipeline = [
        {"$currentOp": {"allUsers": False}},
        {"$match": {"appName": application}},
        {"$group": {"_id": group, "count": {"$sum": 1}}},
    ]
    return {"aggregate": 1, "pipeline": pipeline, "cursor": {"batchSize": 10_000}}


def _names_in(document: object) -> Document:
    fields = {"$objectToArray": {"$cond": [{"$eq": [{"$type": document}, "object"]}, document, {}]}}
    return {"$map": {"input": fields, "in": "$$this.k"}}


def _seen_in(response: Document, *, waits_for_replicas: bool) -> list[Seen]:
    """Parse the response to ``sample_command`` into session counts by activity."""
    seen = []
    for group in response["cursor"]["firstBatch"]:
        fields = group["_id"]
        database, _, collection = fields.get("ns", "").partition(".")
        name = _BY_OPERATION.get(fields.get("op"), fields.get("name") or "")
        if not fields.get("is_active"):
            activity, text = Activity.IN_TRANSACTION if fields["in_transaction"] else Activity.IDLE, ""
        elif name in _ENDINGS:
            activity, text = _activity(fields, waits_for_replicas=waits_for_replicas), name
        elif collection == _METADATA_COLLECTION or (database == "admin" and collection.startswith("$cmd")):
            continue  # this sample, and PyMongo's heartbeats
        else:
            activity, text = _activity(fields, waits_for_replicas=waits_for_replicas), _text(name, collection, fields)
        seen.append(Seen(activity, text, group["count"]))
    return seen


def _text(name: str, collection: str, fields: Document) -> str:
    """Return a sampled command's label, which is a prefix of ``Command.text``.

    While a write waits for its write concern, the server may omit the collection.
    """
    if collection.startswith("$cmd"):
        return name
    return f"{name} {collection} by {', '.join(fields['by'])}" if fields["by"] else f"{name} {collection}"


def _activity(fields: Document, *, waits_for_replicas: bool) -> Activity:
    if fields["waits_for_concern"]:
        return Activity.REPLICA if waits_for_replicas else Activity.LOG
    signs = (
        ("waits_for_flow", Activity.REPLICA),
        ("waits_for_lock", Activity.TABLE_LOCK if fields["is_in_database"] else Activity.GLOBAL_LOCK),
        ("scans", Activity.SCAN),
        ("has_conflicts", Activity.ROW_LOCK),
        ("is_queued", Activity.LATCH),
    )
    return next((activity for sign, activity in signs if fields.get(sign)), Activity.RUNNING)
