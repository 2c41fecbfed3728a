"""The driver ``mongodb``. A table is a collection. A record is a document whose ``_id`` is the key as a string, and
whose fields are binary.

Most calls are plain commands, because PyMongo's cursors and result objects need a third more CPU.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Self

import pymongo
from pymongo.errors import InvalidName, OperationFailure

from ycsbpy.config.values import printable
from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE, DatabaseCallRunner
from ycsbpy.databases.common.connections import Pool, one_line_message
from ycsbpy.databases.common.records import BAD_RECORD_RESULT, NOT_FOUND_RESULT, OK_RESULT, RecordFieldSorter
from ycsbpy.databases.mongodb import checks
from ycsbpy.databases.mongodb.catalog import MongoCatalog, extract_binary_fields
from ycsbpy.databases.mongodb.connector import PROPERTIES, MongoConnector, classify_error, classify_server_error
from ycsbpy.databases.mongodb.counters import read_mongodb_stats
from ycsbpy.databases.mongodb.databases import ADMIN_DB, TableToDatabaseMap, parse_privileges
from ycsbpy.databases.mongodb.native import is_unreserved_field_name
from ycsbpy.databases.mongodb.scenario_sessions import MongoPoolAndTimeouts, MongoSessionFactory
from ycsbpy.databases.mongodb.waits import create_activity_sampler
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.leader_reads import force_leader_reads, must_read_from_leader
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence

    from pymongo.asynchronous.client_session import AsyncClientSession
    from pymongo.asynchronous.database import AsyncDatabase

    from ycsbpy.config import Config
    from ycsbpy.databases.common.watcher import ServerStatsSnapshot
    from ycsbpy.databases.mongodb.connector import Document
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.ops import Operation, Row

_BAD_NAME_RESULT = Result(
    Outcome.FAILED,
    error="bad_name",
    detail="a key must be UTF-8, and the name of a field must not be _id, contain a dot or begin with $",
)
_AMBIGUOUS_UPDATE_RESULT = Result(
    Outcome.UNKNOWN, error="ambiguous", detail="the server does not say which records were missing"
)
_MAX_RECORDS_PER_COMMAND = 100_000
_CLOSE_TIMEOUT_S = 1.0
_DESCRIBE_COLLECTIONS_TIMEOUT_S = 2.0
_PAYLOAD_FIELD_BY_COMMAND = {"insert": "documents", "update": "updates", "delete": "deletes"}


class MongoDriver(Driver):
    name = "mongodb"
    properties = PROPERTIES
    batches = True
    has_server = True
    data_limits = DataLimits(any_bytes=False, record_bytes=checks.MAX_COMMAND_BYTES)

    def __init__(self, config: Config) -> None:
        self.config = config
        self.connector = MongoConnector(config)
        self._client = self.connector.client
        self.databases = TableToDatabaseMap(config, self._client)
        self._table = config.text("table")
        try:
            self.databases.default.db_for_workload.get_collection(self._table)
        except InvalidName as error:
            raise config.error("table", one_line_message(error)) from None
        if _record_id(b"", [f"{config.text('fieldnameprefix')}0"]) is None:
            raise config.error("fieldnameprefix", "must not contain a dot or begin with $, which MongoDB interprets")
        self._sessions = Pool(self.connector)
        self._calls = DatabaseCallRunner(config.number("mongodb.timeout"), classify_error)
        self._fields = RecordFieldSorter(config)
        self._catalog = MongoCatalog(self.databases, self._calls, self._sessions)
        self._scenario_tables: Sequence[str] = ()
        self._layout = ""
        self._scenario_state = MongoPoolAndTimeouts(self._sessions, self._calls.timeout_s, self.expect_clients)
        concern = self._client.write_concern.document
        self._write_concern: Document = {"writeConcern": concern} if concern else {}
        self._version = "unknown"

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(config)

    async def open(self) -> None:
        self._version = (await self._run_command({"buildInfo": 1}))["version"]
        if self.databases.must_search_admin_db:
            await self._calls.run_admin_call(self._sessions, lambda _: self.databases.cache_admin_db_table_names())

    async def check_server(self, intent: JobToValidate) -> None:
        """Check that the connected server can run the job."""
        self._table = table = intent.table
        database = self.databases.database_of(table).name
        if warning := self.databases.warning_if_in_admin_db(table):
            intent.warn(warning)
        if intent.is_scenario:  # its required privileges are not known in advance
            self._scenario_state.resumes_load, self._scenario_tables = intent.resumes_load, intent.scenario_tables
            if intent.loads_records:
                await self._check_writes_possible(intent, database)
            return
        if privileges := parse_privileges(
            await self._try_optional_command({"connectionStatus": 1, "showPrivileges": True})
        ):
            checks.check_privileges(intent, database, privileges, self.databases.unused_database_warning())
        else:
            await self._catalog.check_access(table)
        if intent.writes_data:
            await self._check_writes_possible(intent, database)
        if intent.drops_table:
            self._catalog.mark_table_for_reload(table)

    async def _check_writes_possible(self, intent: JobToValidate, database: str) -> None:
        run_command, copies = self._catalog.run_command_if_allowed, self._client.write_concern.document.get("w")
        # a scenario may use any type
        collections = [] if intent.is_scenario else await self._catalog.fetch_collection_info(intent.table)
        checks.check_writable(await run_command(ADMIN_DB, {"isMaster": 1}), copies, collections)
        if checks.requires_secondaries(copies):
            checks.check_write_concern(
                copies, await run_command(database, checks.noop_write_command(intent.table, copies))
            )
        checks.check_capped_size(intent, await self._catalog.fetch_collection_layout(intent.table))

    async def ping(self) -> None:
        await self._client.admin.command("ping", read_preference=self._client.read_preference)

    async def read_stats(self) -> ServerStatsSnapshot:
        """Read the server's settings and counters."""
        with suppress(ClusterError, TimeoutError):  # still read the counters if a lock or a dead shard blocks this
            async with asyncio.timeout(_DESCRIBE_COLLECTIONS_TIMEOUT_S):
                self._layout = await self._describe_collection_layouts()
        run_command = partial(self._catalog.run_command_if_allowed, ADMIN_DB)
        concern, database = self._client.write_concern.document, self.databases.database_of(self._table).name
        reading = await read_mongodb_stats(run_command, self.connector.address, concern, database, self._layout)
        return replace(reading, sampler=create_activity_sampler(self._client, reading.server_settings))

    async def _describe_collection_layouts(self) -> str:
        if not self._scenario_tables:
            return str(await self._catalog.fetch_collection_layout(self._table))
        layouts = {name: await self._catalog.fetch_collection_layout(name) for name in self._scenario_tables}
        return printable(", ".join(f"{name} ({layout})" for name, layout in layouts.items() if str(layout)), 400)

    async def _run_command(self, command: Document) -> Document:
        return await self._calls.run_admin_call(self._sessions, self._run_read_command, self._table, command)

    async def _try_optional_command(self, command: Document) -> Document:
        """Run a command, and return an empty response if the server rejects it.

        Use this for optional commands, which MongoDB-compatible servers may not implement.
        """
        try:
            return await self._run_command(command)
        except ClusterError as error:
            if not isinstance(error.__cause__, OperationFailure):
                raise
            return {}

    async def expect_clients(self, count: int) -> None:
        await self._sessions.fill(count)
        pings = (
            self._calls.run(
                self._sessions, READ_OUTCOME_IF_NO_RESPONSE, self._run_read_command, self._table, {"ping": 1}
            )
            for _ in range(count)
        )
        await asyncio.gather(*pings)  # all at once, so PyMongo makes a socket for each

    async def close(self) -> None:
        self._calls.close()
        self._scenario_state.close()
        self._sessions.close()
        await self.connector.cancellations.wait_for_cancellations()
        with pymongo.timeout(_CLOSE_TIMEOUT_S):  # PyMongo would wait for a dead server, to end its sessions
            await self._client.close()

    def describe(self) -> Mapping[str, str]:
        """Return details for the report, such as the client and server versions."""
        info = {
            "client": f"PyMongo {pymongo.version}",
            "server": f"MongoDB {self._version}",
            "address": self.connector.address,
            "connections": "one for each client",
        }
        if self.connector.can_read_pymongo_tls_context():
            info["tls"] = "off" if self.connector.pymongo_tls_context() is None else "on"
        return info

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> Any:
        """Return a factory for the MongoDB sessions through which scenario scripts send their commands."""
        return MongoSessionFactory(self._scenario_state, self.databases.database_of(table))

    def catalog(self) -> MongoCatalog:
        return self._catalog

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        if (name := _record_id(key)) is None:
            return _BAD_NAME_RESULT
        command = {"find": table, "filter": {"_id": name}, "limit": 1, "singleBatch": True}
        if concern := self._database_for_read(table).read_concern.document:
            command["readConcern"] = concern
        if fields:
            command["projection"] = dict.fromkeys(fields, 1)
        response = await self._calls.run(
            self._sessions, READ_OUTCOME_IF_NO_RESPONSE, self._run_read_command, table, command
        )
        if isinstance(response, Result):
            return response
        documents = response["cursor"]["firstBatch"]
        return (
            self._fields.build_read_result(extract_binary_fields(documents[0]), fields)
            if documents
            else NOT_FOUND_RESULT
        )

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        if (name := _record_id(start_key)) is None:
            return _BAD_NAME_RESULT
        if count <= 0:  # to MongoDB, 0 means no limit
            return Result(Outcome.OK, rows=[])
        documents = await self._find(table, {"$gte": name}, fields, count, sort=[("_id", 1)])
        if isinstance(documents, Result):
            return documents
        rows = []
        for document in documents:
            if (found := extract_binary_fields(document)) is None:
                return BAD_RECORD_RESULT
            rows.append(self._fields.ordered_row(found, fields))
        return Result(Outcome.OK, rows=rows, keys=[document["_id"].encode() for document in documents])

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        if (name := _record_id(key, values)) is None:
            return _BAD_NAME_RESULT
        return (await self._insert(table, {name: values}))[name]

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        if (name := _record_id(key, values)) is None:
            return _BAD_NAME_RESULT
        return (await self._update(table, {name: values}))[name]

    async def delete(self, table: str, key: bytes) -> Result:
        if (name := _record_id(key)) is None:
            return _BAD_NAME_RESULT
        return (await self._delete(table, {name: {}}))[name]

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        if len(rows) == 1:
            return [await self.read(table, rows[0].key, rows[0].fields)]
        names = [_record_id(row.key) for row in rows]
        wanted = None
        if all(row.fields for row in rows):
            wanted = list(dict.fromkeys(field for row in rows for field in row.fields or ()))
        distinct = [name for name in dict.fromkeys(names) if name is not None]
        documents = await self._find(table, {"$in": distinct}, wanted, len(distinct))
        if isinstance(documents, Result):
            return [documents] * len(rows)
        found = {document["_id"]: extract_binary_fields(document) for document in documents}
        results = []
        for name, row in zip(names, rows, strict=True):
            absent = _BAD_NAME_RESULT if name is None else NOT_FOUND_RESULT
            results.append(self._fields.build_read_result(found[name], row.fields) if name in found else absent)
        return results

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await _write_batch(self._insert, table, rows)

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await _write_batch(self._update, table, rows, merge_fields=True)

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await _write_batch(self._delete, table, rows)

    async def _insert(self, table: str, rows: Mapping[str, Row]) -> dict[str, Result]:
        """Insert records, replacing any that already exist.

        A plain ``insert`` is sent first, as in go-ycsb. Records that fail with a duplicate key are then upserted.
        """
        results, _ = await self._write("insert", table, {name: {"_id": name, **row} for name, row in rows.items()})
        existing = [name for name, result in results.items() if result.error == "duplicate_key"]
        if existing:
            statements = {name: {"q": {"_id": name}, "u": rows[name], "upsert": True} for name in existing}
            replaced, _ = await self._write("update", table, statements)
            results |= replaced
        return results

    async def _update(self, table: str, rows: Mapping[str, Row]) -> dict[str, Result]:
        statements = {name: {"q": {"_id": name}, "u": {"$set": row}} for name, row in rows.items()}
        results, matched = await self._write("update", table, statements)
        accepted = [name for name, result in results.items() if result is OK_RESULT]
        if matched >= len(accepted):
            return results
        if not matched:
            return results | dict.fromkeys(accepted, NOT_FOUND_RESULT)
        # The server only counts the records that it has found.
        with force_leader_reads():
            documents = await self._find(table, {"$in": accepted}, ["_id"], len(accepted))
        if isinstance(documents, Result) or len(documents) != matched:
            return results | dict.fromkeys(accepted, _AMBIGUOUS_UPDATE_RESULT)
        return results | dict.fromkeys(set(accepted) - {document["_id"] for document in documents}, NOT_FOUND_RESULT)

    async def _delete(self, table: str, rows: Mapping[str, Row]) -> dict[str, Result]:
        """Delete records, and return a result for each key.

        The server reports only how many it deleted. If N were missing, the first N keys are reported as not found, as
        in the SQL drivers.
        """
        results, deleted = await self._write("delete", table, {name: {"q": {"_id": name}, "limit": 1} for name in rows})
        accepted = [name for name, result in results.items() if result is OK_RESULT]
        return results | dict.fromkeys(accepted[: max(0, len(accepted) - deleted)], NOT_FOUND_RESULT)

    async def _write(
        self, command_name: str, table: str, statements: Mapping[str, Document]
    ) -> tuple[dict[str, Result], int]:
        """Send one write command. Return each statement's result and the number of matched records."""
        command = {
            command_name: table,
            _PAYLOAD_FIELD_BY_COMMAND[command_name]: list(statements.values()),
            "ordered": False,
            **self._write_concern,
        }
        response = await self._calls.run(
            self._sessions, WRITE_OUTCOME_IF_NO_RESPONSE, self._run_write_command, table, command
        )
        if isinstance(response, Result):
            return dict.fromkeys(statements, response), 0
        result = OK_RESULT
        if "writeConcernError" in response:  # the primary has the write, but can still lose it
            result = classify_server_error(response["writeConcernError"])._replace(outcome=Outcome.UNKNOWN)
        results = dict.fromkeys(statements, result)
        if "writeErrors" in response:
            names = list(statements)
            results |= {names[error["index"]]: classify_server_error(error) for error in response["writeErrors"]}
        return results, response["n"]

    async def _find(
        self, table: str, condition: Document, fields: Sequence[str] | None, count: int, **options: Any
    ) -> list[Document] | Result:
        def find(session: AsyncClientSession) -> Awaitable[list[Document]]:
            collection, projection = self._database_for_read(table)[table], list(fields) if fields else None
            query = {"_id": condition}
            return collection.find(
                query, projection, limit=count, batch_size=count, session=session, **options
            ).to_list()

        return await self._calls.run(self._sessions, READ_OUTCOME_IF_NO_RESPONSE, find)

    def _database_for_read(self, table: str) -> AsyncDatabase[Document]:
        """Return the database handle for reading a table. The handle uses the URL's read preference and read concern,
        unless the caller has forced reads from the primary."""
        home = self.databases.database_of(table)
        return home.primary_handle if must_read_from_leader() else home.db_for_workload

    def _run_read_command(self, session: AsyncClientSession, table: str, command: Document) -> Awaitable[Document]:
        database = self._database_for_read(table)
        return database.command(command, read_preference=database.read_preference, session=session)

    def _run_write_command(self, session: AsyncClientSession, table: str, command: Document) -> Awaitable[Document]:
        return self.databases.database_of(table).db_for_workload.command(command, session=session)


async def _write_batch(
    write: Callable[[str, Mapping[str, Row]], Awaitable[dict[str, Result]]],
    table: str,
    rows: Sequence[Operation],
    *,
    merge_fields: bool = False,
) -> list[Result]:
    """Write a batch of records, and return a result for each.

    Several writes to the same key are merged into one, because MongoDB may apply an unordered bulk write in any order.
    """
    names, changes = [_record_id(row.key, row.values or ()) for row in rows], dict[str, "Row"]()
    for name, row in zip(names, rows, strict=True):
        if name is not None:
            earlier = changes.get(name, {}) if merge_fields else {}
            changes[name] = {**earlier, **(row.values or {})}
    results: dict[str, Result] = {}
    for part in _split_batch(changes):
        results |= await write(table, part)
    return [_BAD_NAME_RESULT if name is None else results[name] for name in names]


def _split_batch(rows: Mapping[str, Row]) -> Iterator[dict[str, Row]]:
    """Split a batch into parts that each fit in one command."""
    part, size = dict[str, "Row"](), 0
    for name, row in rows.items():
        more = checks.max_write_statement_bytes(len(name.encode()), row, sum(map(len, row.values())))
        if part and (size + more > checks.MAX_COMMAND_BYTES or len(part) == _MAX_RECORDS_PER_COMMAND):
            yield part
            part, size = {}, 0
        part[name] = row
        size += more
    if part:
        yield part


def _record_id(key: bytes, fields: Iterable[str] = ()) -> str | None:
    """Return a record's ``_id``, or ``None`` if the key is not UTF-8 or a field name is special to MongoDB."""
    if not all(map(is_unreserved_field_name, fields)):
        return None
    try:
        return key.decode()
    except UnicodeDecodeError:
        return None
