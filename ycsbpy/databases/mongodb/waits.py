"""Samples what the job's operations are waiting for in MongoDB. Users need no privilege to see their own operations."""

from typing import TYPE_CHECKING

from pymongo.read_preferences import Primary, Secondary

from ycsbpy.databases.common.sampler import ActivitySample, SessionActivitySampler, SessionsInSameState
from ycsbpy.measure.waits import SessionActivity

if TYPE_CHECKING:
    from pymongo import AsyncMongoClient

    from ycsbpy.databases.mongodb.connector import Document
    from ycsbpy.measure.server_info import DatabaseSetup

_SAMPLE_INTERVAL_S = 0.4

_METADATA_COLLECTION = "ycsbpy.tables"
_TXN_END_COMMANDS = ("commitTransaction", "abortTransaction")
_COMMAND_BY_OP = {"update": "update", "remove": "delete", "insert": "insert"}
"""Maps the ``op`` field of a ``$currentOp`` entry to the name of the write command. For writes, the entry does not
contain the command name itself."""


def create_activity_sampler(client: AsyncMongoClient[Document], setup: DatabaseSetup | None) -> SessionActivitySampler:
    """Create a sampler that polls ``$currentOp`` to see what the benchmark's operations are waiting for.

    The sampler bypasses the benchmark's session pool, so clients never wait for it. PyMongo opens an extra socket if
    necessary.
    """
    command = current_op_command(client.options.pool_options.appname or "")
    waits_for_replicas = setup is None or setup.copies != 1

    async def poll() -> ActivitySample:
        seen = _parse_current_op_response(await client.admin.command(command), waits_for_replicas=waits_for_replicas)
        if client.read_preference.mode != Primary().mode:
            seen += await _sample_sessions_on_secondaries(client, command)
        return ActivitySample(seen)

    return SessionActivitySampler(poll, _SAMPLE_INTERVAL_S)


async def _sample_sessions_on_secondaries(
    client: AsyncMongoClient[Document], command: Document
) -> list[SessionsInSameState]:
    """Estimate the activity on all readable secondaries: run ``$currentOp`` on a random one, and multiply its session
    counts by the number of secondaries."""
    preference = Secondary(client.read_preference.tag_sets, client.read_preference.max_staleness)
    members = client.topology_description.apply_selector(preference)
    secondaries = sum(member.server_type_name == "RSSecondary" for member in members)
    if not secondaries or not client.topology_description.replica_set_name:
        return []
    seen = _parse_current_op_response(
        await client.admin.command(command, read_preference=preference), waits_for_replicas=True
    )
    return [each._replace(session_count=each.session_count * secondaries) for each in seen]


def current_op_command(application: str) -> Document:
    """Build the ``$currentOp`` aggregation that counts an application's operations, grouped by command and state.

    The response contains no user data: a filter such as ``{"age": 30}`` appears only as ``age``.
    """
    command = {"$ifNull": ["$cursor.originatingCommand", "$command"]}
    condition = {"$ifNull": ["$command.filter", {"$ifNull": ["$command.q", "$command.query"]}]}
    group = {
        "op": "$op",
        "ns": "$ns",
        "name": {"$arrayElemAt": [_field_names_expression(command), 0]},
        "by": _field_names_expression(condition),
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


def _field_names_expression(document: object) -> Document:
    fields = {"$objectToArray": {"$cond": [{"$eq": [{"$type": document}, "object"]}, document, {}]}}
    return {"$map": {"input": fields, "in": "$$this.k"}}


def _parse_current_op_response(response: Document, *, waits_for_replicas: bool) -> list[SessionsInSameState]:
    """Parse the response to ``current_op_command`` into session counts by activity."""
    seen = []
    for group in response["cursor"]["firstBatch"]:
        fields = group["_id"]
        database, _, collection = fields.get("ns", "").partition(".")
        name = _COMMAND_BY_OP.get(fields.get("op"), fields.get("name") or "")
        if not fields.get("is_active"):
            activity, text = SessionActivity.IN_TRANSACTION if fields["in_transaction"] else SessionActivity.IDLE, ""
        elif name in _TXN_END_COMMANDS:
            activity, text = _classify_activity(fields, waits_for_replicas=waits_for_replicas), name
        elif collection == _METADATA_COLLECTION or (database == "admin" and collection.startswith("$cmd")):
            continue  # this sample, and PyMongo's heartbeats
        else:
            activity, text = (
                _classify_activity(fields, waits_for_replicas=waits_for_replicas),
                _command_label(name, collection, fields),
            )
        seen.append(SessionsInSameState(activity, text, group["count"]))
    return seen


def _command_label(name: str, collection: str, fields: Document) -> str:
    """Return a label for the command in a ``$currentOp`` entry, such as ``find account by _id``.

    The format must follow the client-side labels (``Command.text``), so that the two can be matched. If the entry names
    no collection, the label is only the command name. This can happen while a write waits for its write concern.
    """
    if collection.startswith("$cmd"):
        return name
    return f"{name} {collection} by {', '.join(fields['by'])}" if fields["by"] else f"{name} {collection}"


def _classify_activity(fields: Document, *, waits_for_replicas: bool) -> SessionActivity:
    if fields["waits_for_concern"]:
        return SessionActivity.REPLICATION_WAIT if waits_for_replicas else SessionActivity.LOG_WRITE_WAIT
    signs = (
        ("waits_for_flow", SessionActivity.REPLICATION_WAIT),
        ("waits_for_lock", SessionActivity.TABLE_LOCK if fields["is_in_database"] else SessionActivity.GLOBAL_LOCK),
        ("scans", SessionActivity.SCAN),
        ("has_conflicts", SessionActivity.ROW_LOCK),
        ("is_queued", SessionActivity.LATCH),
    )
    return next((activity for sign, activity in signs if fields.get(sign)), SessionActivity.RUNNING)
