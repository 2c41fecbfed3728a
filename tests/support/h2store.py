"""A store that causes one HTTP/2 fault. It answers all other batches of raw puts normally.

A grpcio server cannot cause these faults: resetting a stream, closing a connection within a batch or a frame, and
violating the protocol.
"""

from __future__ import annotations

import asyncio
import struct
from typing import TYPE_CHECKING

import h2.config
import h2.connection
import h2.events
from hyperframe.frame import DataFrame

from ycsbpy.proto import tikvpb_pb2 as tikvpb

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["FAULTS", "H2Store"]

_HEAD = [(":status", "200"), ("content-type", "application/grpc")]


class H2Store:
    """A context manager. The fault happens once, at message number ``at``, counted over all connections."""

    def __init__(self, fault: str = "", at: int = 3) -> None:
        """Without a ``fault``, all messages are answered."""
        self._fault, self._at = FAULTS.get(fault), at
        self._server: asyncio.Server | None = None
        self.port = 0
        self.connections = 0
        self.messages = 0
        self.done = 0
        """The number of answered puts."""
        self.ends: list[int] = []
        """The value of ``done`` when each connection closed."""
        self.early_pongs = 0
        """The number of PINGs that were answered before the first message arrived."""

    async def start(self) -> None:
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(lambda: _Connection(self), "127.0.0.1", 0)
        self.port = self._server.sockets[0].getsockname()[1]

    async def stop(self) -> None:
        assert self._server is not None
        self._server.close()

    def take_fault(self) -> Callable[[_Connection, int, bytes], None] | None:
        """Return the fault for the current message, if there is one."""
        self.messages += 1
        return self._fault if self.messages == self._at else None


class _Connection(asyncio.Protocol):
    def __init__(self, store: H2Store) -> None:
        self._store = store
        self._read: dict[int, bytearray] = {}
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False, header_encoding="utf-8"))

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self._store.connections += 1
        self.h2.initiate_connection()
        self.flush()
        asyncio.get_running_loop().call_later(0.1, self.ping)

    def data_received(self, data: bytes) -> None:
        if self.transport.is_closing():
            return
        for event in self.h2.receive_data(data):
            if isinstance(event, h2.events.PingAckReceived):
                self._store.early_pongs += self._store.messages == 0
            elif isinstance(event, h2.events.RequestReceived):
                assert event.stream_id is not None
                self._read[event.stream_id] = bytearray()
                self.h2.send_headers(event.stream_id, _HEAD)
            elif isinstance(event, h2.events.DataReceived):
                assert event.stream_id is not None
                self.h2.acknowledge_received_data(event.flow_controlled_length or 0, event.stream_id)
                self._read[event.stream_id] += event.data or b""
                self._messages(event.stream_id)
        self.flush()

    def connection_lost(self, exc: Exception | None) -> None:
        self._store.ends.append(self._store.done)

    def ping(self) -> None:
        if not self.transport.is_closing():
            self.h2.ping(b"8 bytes.")
            self.flush()

    def flush(self) -> None:
        if not self.transport.is_closing():
            self.transport.write(self.h2.data_to_send())

    def _messages(self, stream: int) -> None:
        data = self._read[stream]
        while len(data) >= 5 and len(data) >= 5 + (size := struct.unpack_from(">I", data, 1)[0]):
            batch = tikvpb.BatchCommandsRequest.FromString(bytes(data[5 : 5 + size]))
            del data[: 5 + size]
            answers = tikvpb.BatchCommandsResponse(request_ids=batch.request_ids)
            for _ in batch.request_ids:
                answers.responses.add().raw_put.SetInParent()
            body = answers.SerializeToString()
            message = struct.pack(">BI", 0, len(body)) + body
            fault = self._store.take_fault()
            if fault is not None:
                fault(self, stream, message)
                if self.transport.is_closing() or stream not in self._read:
                    return
            else:
                self.h2.send_data(stream, message)
                self._store.done += len(batch.request_ids)

    def forget(self, stream: int) -> None:
        del self._read[stream]

    def leave(self, data: bytes = b"") -> None:
        """Send the pending data and ``data``, and close the connection."""
        self.transport.write(self.h2.data_to_send() + data)
        self.transport.close()


def _reset(code: int) -> Callable[[_Connection, int, bytes], None]:
    def fault(connection: _Connection, stream: int, _: bytes) -> None:
        connection.h2.reset_stream(stream, code)
        connection.forget(stream)

    return fault


def _asks_to_leave(connection: _Connection, stream: int, message: bytes) -> None:
    """Send GOAWAY in the middle of an answer, then the rest of the answer. The client should then close the
    connection."""
    connection.h2.send_data(stream, message[:7])
    connection.flush()
    connection.transport.write(bytes.fromhex("0000080700000000000000000100000000"))  # last stream 1, NO_ERROR
    connection.transport.write(DataFrame(stream, message[7:]).serialize())


def _leaves_and_answers(connection: _Connection, stream: int, message: bytes) -> None:
    _asks_to_leave(connection, stream, message)
    connection.transport.close()


def _leaves_at_once(connection: _Connection, _stream: int, _message: bytes) -> None:
    connection.h2.close_connection(error_code=2, last_stream_id=0)
    connection.leave()


def _half_a_frame(connection: _Connection, stream: int, message: bytes) -> None:
    frame = DataFrame(stream, message).serialize()
    connection.leave(frame[: len(frame) - len(message) // 2])


def _half_a_head(connection: _Connection, stream: int, message: bytes) -> None:
    connection.leave(DataFrame(stream, message).serialize()[:5])


def _half_a_message(connection: _Connection, stream: int, message: bytes) -> None:
    connection.h2.send_data(stream, message[: len(message) // 2])
    connection.h2.send_headers(stream, [("grpc-status", "0")], end_stream=True)
    connection.forget(stream)


def _breaks_the_protocol(connection: _Connection, _stream: int, message: bytes) -> None:
    connection.flush()
    connection.transport.write(DataFrame(99, message).serialize())  # this stream was never opened


FAULTS: dict[str, Callable[[_Connection, int, bytes], None]] = {
    "RST_STREAM, INTERNAL_ERROR": _reset(2),
    "RST_STREAM, REFUSED_STREAM": _reset(7),
    "RST_STREAM, CANCEL": _reset(8),
    "RST_STREAM, ENHANCE_YOUR_CALM": _reset(11),
    "GOAWAY, answered": _leaves_and_answers,
    "GOAWAY, answered and left open": _asks_to_leave,
    "GOAWAY, not answered": _leaves_at_once,
    "half a frame": _half_a_frame,
    "half a frame's head": _half_a_head,
    "half a message": _half_a_message,
    "a frame of no stream": _breaks_the_protocol,
}
