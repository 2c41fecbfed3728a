"""BatchCommands: the stream on which a TiKV client sends many commands at once.

Reads are answered at once. The writes of one message are joined into one proposal per Region. Responses are sent as
soon as they are ready, several per message. If a stream has too many commands in progress, no more are read from it, so
that gRPC's flow control slows down the client.
"""

import asyncio
from functools import partial
from time import perf_counter
from typing import TYPE_CHECKING, Any

import grpc
from google.protobuf.message import DecodeError
from grpc import aio

from ycsbpy.minicluster.store import encoding
from ycsbpy.minicluster.store.admission import Admitted, BadRequestError, ForeignClusterError, ReadLaterError
from ycsbpy.minicluster.store.checks import RegionError, region_not_found
from ycsbpy.minicluster.store.rawkv import StorageError
from ycsbpy.minicluster.store.rawservice import DONE, PlannedWrite, RawCalls, error_response
from ycsbpy.minicluster.store.timers import CALLS
from ycsbpy.minicluster.store.unsupported import BATCH_RESPONSES
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import storepb_pb2 as storepb
from ycsbpy.proto import tikvpb_pb2 as tikvpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.rpc import Context
    from ycsbpy.minicluster.store.engine import Mutation
    from ycsbpy.minicluster.store.health import HealthReporter
    from ycsbpy.minicluster.store.regions import Replica
    from ycsbpy.minicluster.store.txnservice import TransactionCalls

TAGS = {
    field.name: encoding.tag(field.number)
    for field in storepb.BatchRequest.Command.DESCRIPTOR.oneofs_by_name["cmd"].fields
}
EMPTY_ANSWER = b""  # the response to an unknown command, like TiKV's
JOINED_BYTES = 1 << 20


class _Group:
    """The writes of one message for one replica."""

    __slots__ = ("admitted", "commands", "ids", "mutations", "size")

    def __init__(self, admitted: Admitted) -> None:
        self.admitted = admitted
        self.mutations: list[Mutation] = []
        self.size = 0
        self.ids: list[int] = []
        self.commands: list[str] = []


class BatchStream:
    MAX_COMMANDS = 16384
    MAX_UNSENT_BYTES = 32 << 20
    MAX_RESPONSES_PER_MESSAGE = 256
    MAX_BYTES_PER_MESSAGE = 1 << 20

    def __init__(self, calls: RawCalls, transactions: TransactionCalls, health: HealthReporter) -> None:
        self._calls = calls
        self._transactions = transactions
        self._health = health
        self._answers: list[bytes] = []
        self._ids: list[int] = []
        self._began: dict[int, float] = {}
        self._commands = 0
        self._unsent_bytes = 0
        self._has_responses = asyncio.Event()
        self._has_capacity = asyncio.Event()

    async def run(self, context: Context) -> None:
        """Serve the stream until the client closes it. A request that cannot be decoded aborts it."""
        sender = asyncio.ensure_future(self._send(context))
        try:
            while True:
                data: Any = await context.read()
                if data is aio.EOF:
                    break
                self.handle_message(data)
                await self._wait_until_below(sender, self.MAX_COMMANDS, self.MAX_UNSENT_BYTES)
            await self._wait_until_below(sender, 0, 0)  # the client sends no more, but still waits for responses
        except ForeignClusterError as error:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))
        except BadRequestError, DecodeError:
            await context.abort(grpc.StatusCode.INTERNAL, "cannot decode a batch of commands")
        finally:
            sender.cancel()
            await asyncio.gather(sender, return_exceptions=True)

    async def _wait_until_below(self, sender: asyncio.Future[None], commands: int, unsent_bytes: int) -> None:
        while (self._commands > commands or self._unsent_bytes > unsent_bytes) and not sender.done():
            self._has_capacity.clear()
            await self._has_capacity.wait()

    def handle_message(self, data: bytes) -> None:
        """Handle one message of commands: answer the reads and propose the writes."""
        message = storepb.BatchRequest.FromString(data)
        self._began.update(dict.fromkeys(message.request_ids, perf_counter()))
        reads, writes = self._calls.reads, self._calls.writes
        groups: dict[int, _Group] = {}
        for request_id, command in zip(message.request_ids, message.requests, strict=False):
            self._commands += 1
            name = command.WhichOneof("cmd")
            try:
                if name in reads:
                    self._answer(request_id, name, reads[name](getattr(command, name)))
                elif name in writes:
                    self._join(groups, request_id, name, writes[name](getattr(command, name)))
                elif name in self._transactions.commands:
                    self._run_transactional(request_id, name, getattr(command, name))
                else:
                    self._answer_other(request_id, name, command)
            except (RegionError, StorageError) as refused:
                self._answer(request_id, name or "", error_response(name or "", refused))
            except ReadLaterError as pending:
                self._answer_later(request_id, name or "", getattr(command, name or ""), pending.replica)
        for group in groups.values():
            self._propose(group)
        if self._ids:
            self._has_responses.set()

    def _answer(self, request_id: int, name: str, body: bytes) -> None:
        CALLS[name].add(self._began.pop(request_id, 0.0) or perf_counter())  # a client may use an id twice
        answer = TAGS[name] + encoding.varint(len(body)) + body
        self._answers.append(answer)
        self._ids.append(request_id)
        self._unsent_bytes += len(answer)

    def _answer_later(self, request_id: int, name: str, request: Any, replica: Replica) -> None:
        """Answer a read after its replica has confirmed its leadership."""

        def confirmed(future: asyncio.Future[None]) -> None:
            if future.cancelled():
                return
            try:
                future.result()
                body = self._calls.read_confirmed(replica, self._calls.reads[name], request)
            except (RegionError, StorageError) as refused:
                body = error_response(name, refused)
            except ReadLaterError:  # the context now belongs to another replica
                body = error_response(name, region_not_found(replica.region.id))
            self._answer(request_id, name, body)
            self._has_responses.set()

        replica.group.read_barrier().add_done_callback(confirmed)

    def _join(self, groups: dict[int, _Group], request_id: int, name: str, plan: PlannedWrite) -> None:
        admitted, mutations, size = plan
        region_id = admitted.replica.region.id
        group = groups.get(region_id)
        if group is not None and group.size + size > JOINED_BYTES:
            self._propose(group)
            group = None
        if group is None:
            group = groups[region_id] = _Group(admitted)
        group.mutations += mutations
        group.size += size
        group.ids.append(request_id)
        group.commands.append(name)

    def _propose(self, group: _Group) -> None:
        try:
            future = self._calls.propose(PlannedWrite(group.admitted, group.mutations, group.size))
        except RegionError as error:
            self._answer_error(group, error)
            return
        future.add_done_callback(partial(self._handle_proposed, group))

    def _handle_proposed(self, group: _Group, future: asyncio.Future[Any]) -> None:
        if future.cancelled():
            return
        error = future.exception()
        if isinstance(error, RegionError | StorageError):
            self._answer_error(group, error)
        else:
            for request_id, name in zip(group.ids, group.commands, strict=True):
                self._answer(request_id, name, DONE)
        self._has_responses.set()

    def _run_transactional(self, request_id: int, name: str, request: Any) -> None:
        answer = self._transactions.read_now(name, request)
        if answer is not None:
            self._answer(request_id, name, answer)
        else:
            task = self._transactions.start(name, request)
            task.add_done_callback(partial(self._handle_transactional, request_id, name))

    def _handle_transactional(self, request_id: int, name: str, task: asyncio.Task[bytes]) -> None:
        if not task.cancelled():  # the store stops
            self._answer(request_id, name, task.result())
            self._has_responses.set()

    def _answer_error(self, group: _Group, error: RegionError | StorageError) -> None:
        for request_id, name in zip(group.ids, group.commands, strict=True):
            self._answer(request_id, name, error_response(name, error))

    def _answer_other(self, request_id: int, name: str | None, command: storepb.BatchRequest.Command) -> None:
        if name == "Empty":
            body = tikvpb.BatchCommandsEmptyResponse(test_id=command.Empty.test_id).SerializeToString()
            self._answer(request_id, name, body)
        elif name == "GetHealthFeedback":
            feedback = kvrpcpb.HealthFeedback.FromString(self._health.now())
            body = kvrpcpb.GetHealthFeedbackResponse(health_feedback=feedback).SerializeToString()
            self._answer(request_id, name, body)
        elif name in BATCH_RESPONSES:
            self._answer(request_id, name, BATCH_RESPONSES[name])
        else:
            self._began.pop(request_id, None)
            self._answers.append(EMPTY_ANSWER)
            self._ids.append(request_id)

    async def _send(self, context: Context) -> None:
        try:
            while True:
                await self._has_responses.wait()
                self._has_responses.clear()
                while self._ids:
                    await self._send_message(context)
        finally:
            self._has_capacity.set()

    async def _send_message(self, context: Context) -> None:
        answers, ids = self._take_answers()
        message = storepb.BatchResponse(responses=answers, request_ids=ids)
        feedback = self._health.due()
        if feedback:
            message.health_feedback = feedback
        await context.write(message.SerializeToString())
        self._commands -= len(ids)
        self._unsent_bytes -= sum(map(len, answers))
        self._has_capacity.set()

    def _take_answers(self) -> tuple[list[bytes], list[int]]:
        """Remove the waiting responses from the queue, and return those that fit into the next message."""
        count = min(len(self._ids), self.MAX_RESPONSES_PER_MESSAGE)
        size = 0
        for index in range(count):
            size += len(self._answers[index])
            if size > self.MAX_BYTES_PER_MESSAGE:
                count = index + 1
                break
        answers, ids = self._answers[:count], self._ids[:count]
        del self._answers[:count], self._ids[:count]
        return answers, ids
