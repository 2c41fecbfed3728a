"""The ``etcd`` driver. A record is a JSON object under the key ``TABLE:KEY``. A batch is one transaction.

An update reads the record and writes it back, which takes one Raft proposal. Of two concurrent updates, the later write
wins. A record that is deleted between the read and the write stays deleted.
"""

from typing import TYPE_CHECKING, Any, Self

import grpc

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE, DatabaseCallRunner
from ycsbpy.databases.common.records import (
    BAD_RECORD_RESULT,
    NOT_FOUND_RESULT,
    OK_RESULT,
    RecordFieldSorter,
    from_json,
    to_json,
    update_json,
)
from ycsbpy.databases.etcd.catalog import EtcdCatalog, split_into_transactions
from ycsbpy.databases.etcd.members import KEY_NOT_FOUND_MESSAGE, Channel, MemberConnections, classify_error
from ycsbpy.databases.etcd.properties import PROPERTIES, make_connectors
from ycsbpy.databases.etcd.scenario_access import EtcdKeyValueApi
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.leader_reads import must_read_from_leader
from ycsbpy.drivers.rowcodec import record_key, table_prefix, table_range
from ycsbpy.ops import Outcome, Result
from ycsbpy.proto.etcdpb_pb2 import Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.ops import Operation, Row

    Request = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest

_REQUEST_OP_FIELDS = {RangeRequest: "range", PutRequest: "put", DeleteRangeRequest: "delete_range", TxnRequest: "txn"}


class EtcdDriver(Driver):
    name = "etcd"
    has_server = True
    batches = True
    data_limits = DataLimits(record_bytes=3 * 1536 * 1024 // 4)  # base64 needs four bytes for three
    properties = PROPERTIES

    def __init__(self, config: Config) -> None:
        table_prefix(config.text("table"))
        self.config = config
        self.members = MemberConnections(make_connectors(config))
        self._calls = DatabaseCallRunner(config.number("etcd.timeout"), classify_error)
        self._fields = RecordFieldSorter(config)
        self._allows_stale_reads = config.boolean("etcd.serializable_reads")
        self._catalog = EtcdCatalog(self.request, config)
        self._info: dict[str, str] = {}
        self._serves_scenario = False

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(config)

    def suggest_blind_updates(self, intent: JobToValidate) -> None:
        if "UPDATE" in intent.operations and not intent.config.boolean("blindupdates"):
            self._info["remark"] = "an update reads and then writes; -p blindupdates=true makes it one call"

    async def open(self) -> None:
        await self.members.open()
        reached = self.members.connected_members()
        self._info |= {
            "client": f"grpcio {grpc.__version__}",
            "server": "etcd " + ", ".join(sorted({member.version for member in reached})),
            "address": ",".join(member.address for member in reached),
            "tls": "on" if all(member.tls is not None for member in reached) else "off",
            "connections": "one to each member, shared by the clients of a thread",
        }

    async def close(self) -> None:
        self._calls.close()
        self.members.close()
        await self.members.wait_closed()

    def describe(self) -> Mapping[str, str]:
        return self._info

    def catalog(self) -> EtcdCatalog:
        """Return the object that manages tables and their metadata."""
        return self._catalog

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> EtcdKeyValueApi:
        """Return the key-value API for a table. ``atomic`` enables compare-and-swap."""
        self._serves_scenario = True
        return EtcdKeyValueApi(self._calls, self.members, self.config, table, atomic=atomic)

    async def expect_clients(self, count: int) -> None:
        if self._serves_scenario:
            await self.members.send_natively()

    @property
    def _uses_serializable_reads(self) -> bool:
        return self._allows_stale_reads and not must_read_from_leader()

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        request = RangeRequest(key=record_key(table, key), serializable=self._uses_serializable_reads)
        return self._parse_read_response(
            await self._calls.run(self.members, READ_OUTCOME_IF_NO_RESPONSE, Channel.call, request), fields
        )

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        if count <= 0:  # to etcd, 0 means no limit
            return Result(Outcome.OK, rows=[])
        first, end = table_range(table, start_key)
        request = RangeRequest(key=first, range_end=end, limit=count, serializable=self._uses_serializable_reads)
        response = await self._calls.run(self.members, READ_OUTCOME_IF_NO_RESPONSE, Channel.call, request)
        if isinstance(response, Result):
            return response
        rows = []
        for pair in response.kvs:
            if (found := from_json(pair.value)) is None:
                return BAD_RECORD_RESULT
            rows.append(self._fields.ordered_row(found, fields))
        return Result(Outcome.OK, rows=rows, keys=[pair.key[len(end) :] for pair in response.kvs])

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        request = PutRequest(key=record_key(table, key), value=to_json(values))
        response = await self._calls.run(self.members, WRITE_OUTCOME_IF_NO_RESPONSE, Channel.call, request)
        return response if isinstance(response, Result) else OK_RESULT

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        key = record_key(table, key)
        value = _apply_update(
            await self._calls.run(self.members, READ_OUTCOME_IF_NO_RESPONSE, Channel.call, RangeRequest(key=key)),
            values,
        )
        if isinstance(value, Result):
            return value
        request = PutRequest(key=key, value=value, ignore_lease=True)
        response = await self._calls.run(self.members, WRITE_OUTCOME_IF_NO_RESPONSE, Channel.call, request)
        if not isinstance(response, Result):
            return OK_RESULT
        return NOT_FOUND_RESULT if response.detail == KEY_NOT_FOUND_MESSAGE else response

    async def delete(self, table: str, key: bytes) -> Result:
        (response,) = await self._send_batch(
            WRITE_OUTCOME_IF_NO_RESPONSE, [DeleteRangeRequest(key=record_key(table, key))]
        )
        return _parse_delete_response(response)

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        requests = [
            RangeRequest(key=record_key(table, row.key), serializable=self._uses_serializable_reads) for row in rows
        ]
        responses = await self._send_batch(READ_OUTCOME_IF_NO_RESPONSE, requests)
        return [self._parse_read_response(response, row.fields) for row, response in zip(rows, responses, strict=True)]

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        last = {row.key: row.values or {} for row in rows}  # a transaction may write a key only once
        requests = [PutRequest(key=record_key(table, key), value=to_json(values)) for key, values in last.items()]
        responses = dict(zip(last, await self._send_batch(WRITE_OUTCOME_IF_NO_RESPONSE, requests), strict=True))
        return [response if isinstance(response := responses[row.key], Result) else OK_RESULT for row in rows]

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        changes: dict[bytes, dict[str, bytes]] = {}
        for row in rows:
            changes.setdefault(record_key(table, row.key), {}).update(row.values or {})
        results = await self._update_records(changes)
        return [results[record_key(table, row.key)] for row in rows]

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        responses = await self._send_batch(
            WRITE_OUTCOME_IF_NO_RESPONSE, [DeleteRangeRequest(key=record_key(table, row.key)) for row in rows]
        )
        return [_parse_delete_response(response) for response in responses]

    def _parse_read_response(self, response: Any, fields: Sequence[str] | None) -> Result:
        if isinstance(response, Result):
            return response
        return (
            self._fields.build_read_result(from_json(response.kvs[0].value), fields)
            if response.kvs
            else NOT_FOUND_RESULT
        )

    async def _update_records(self, changes: Mapping[bytes, Row]) -> dict[bytes, Result]:
        results, writes = {}, {}
        for key, read in zip(
            changes,
            await self._send_batch(READ_OUTCOME_IF_NO_RESPONSE, [RangeRequest(key=key) for key in changes]),
            strict=True,
        ):
            value = _apply_update(read, changes[key])
            if isinstance(value, Result):
                results[key] = value
            else:
                writes[key] = _put_if_exists(key, value)
        for key, response in zip(
            writes, await self._send_batch(WRITE_OUTCOME_IF_NO_RESPONSE, list(writes.values())), strict=True
        ):
            if isinstance(response, Result):
                results[key] = response
            else:
                results[key] = NOT_FOUND_RESULT if response.succeeded else OK_RESULT
        return results

    async def _send_batch(self, if_lost: Outcome, requests: Sequence[Request]) -> list[Any]:
        """Send requests, grouped into transactions. Return a response or a failure ``Result`` for each request."""
        if len(requests) == 1:
            return [await self._calls.run(self.members, if_lost, Channel.call, requests[0])]
        responses = []
        for part in split_into_transactions(requests):
            request = TxnRequest(success=[RequestOp(**{_REQUEST_OP_FIELDS[type(each)]: each}) for each in part])  # type: ignore[arg-type]
            response = await self._calls.run(self.members, if_lost, Channel.call, request)
            if isinstance(response, Result):
                responses += [response] * len(part)
            else:
                responses += [getattr(each, each.WhichOneof("response")) for each in response.responses]
        return responses

    async def request(self, request: object) -> Any:
        return await self._calls.run_admin_call(self.members, Channel.call, request)


def _apply_update(read_response: Any, values: Mapping[str, bytes]) -> bytes | Result:
    """Apply ``values`` to the record in a read response. Return the new JSON, or a ``Result`` if that is impossible."""
    if isinstance(read_response, Result):
        return read_response
    if not read_response.kvs:
        return NOT_FOUND_RESULT
    return update_json(read_response.kvs[0].value, values) or BAD_RECORD_RESULT


def _put_if_exists(key: bytes, value: bytes) -> TxnRequest:
    """Build an etcd transaction that writes a key only if the key exists.

    Batch updates need this. Single updates use a put with ``ignore_lease``, but that put fails on a missing key, and
    would fail the whole batch.
    """
    return TxnRequest(compare=[Compare(key=key)], failure=[RequestOp(put=PutRequest(key=key, value=value))])


def _parse_delete_response(response: Any) -> Result:
    if isinstance(response, Result):
        return response
    return OK_RESULT if response.deleted else NOT_FOUND_RESULT
