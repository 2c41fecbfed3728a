"""Runs the native HTTP/2 and gRPC code in a separate process, controlled through a pipe.

A test acts as the peer of a connection: it sends bytes, split in any way, and receives the events and the bytes that
the code would send. The program is compiled with AddressSanitizer and UndefinedBehaviorSanitizer if they work, so tests
also fail on memory errors.
"""

from __future__ import annotations

import json
import os
import struct
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, Self

from native.programs import compiled, unusable

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from types import TracebackType

HERE = Path(__file__).parent
SANITIZE = ["-fsanitize=address,undefined", "-fno-sanitize-recover=all", "-no-pie"]
"""Without -no-pie, AddressSanitizer of GCC 12 sometimes fails to start on kernels with vm.mmap_rnd_bits=32."""

NOTHING, PART, ALL = range(3)
"""How much of a payload was sent when it was released."""
BY_PEER, BY_VIOLATION, BY_GOAWAY, BY_CONNECTION = range(4)
OK, TOO_LARGE, MALFORMED = range(3)
"""Results of decoding a header block."""

type Headers = Sequence[tuple[str | bytes, str | bytes]]


def build(*sources: Path) -> Path:
    """Compile a program, with sanitizers where they work."""
    flags = ["-O0", "-g1", "-Werror", "-D_GLIBCXX_ASSERTIONS", "-DYCSBPY_ZLIB"]
    if (reason := unusable(*SANITIZE)) and os.environ.get("YCSBPY_NEED_ALL"):
        raise AssertionError(f"the sanitizers do not work here: {reason}")
    return compiled(*sources, flags=flags if reason else [*flags, *SANITIZE], libraries=["-lz"])


def _pack(headers: Headers) -> bytes:
    """Encode names and values for the program. Each string has a prefix, because it may be empty."""

    def raw(text: str | bytes) -> bytes:
        return text.encode() if isinstance(text, str) else text

    return b"".join(b"=%s\0=%s\0000\0" % (raw(name), raw(value)) for name, value in headers)


@dataclass(frozen=True)
class Decoding:
    """The result of decoding a header block: the fields as (name, value, never indexed), and the dynamic table with the
    newest entry first."""

    decoded: int
    reason: str | None
    fields: list[tuple[bytes, bytes, bool]]
    table: list[tuple[bytes, bytes]]
    size: int


class Harness:
    """The running program. When the context ends, its exit status is checked."""

    def __init__(self) -> None:
        program = build(HERE / "http2_harness.cpp")
        self._process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._peers = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        assert self._process.stdin is not None
        self._process.stdin.close()
        code = self._process.wait(timeout=60)
        if self._process.stdout is not None:
            self._process.stdout.close()
        assert code == 0

    def ask(self, line: str, data: bytes = b"") -> bytes:
        """Send a request and return the answer."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        request = line.encode() + b"\n" + data
        try:
            self._process.stdin.write(struct.pack(">I", len(request)) + request)
            self._process.stdin.flush()
        except BrokenPipeError:
            raise AssertionError(f"the native program has died before: {line}") from None
        length = self._process.stdout.read(4)
        if len(length) != 4:
            raise AssertionError(f"the native program died of: {line}")
        return self._process.stdout.read(struct.unpack(">I", length)[0])

    def value(self, line: str, data: bytes = b"") -> Any:
        return json.loads(self.ask(line, data))

    def peer(self, role: Literal["client", "server"] = "client", **config: int) -> Peer:
        self._peers = self._peers % 8 + 1  # few are alive at once
        settings = " ".join(f"{key}={value}" for key, value in config.items())
        self.ask(f"new {self._peers} {role} {settings}".rstrip())
        return Peer(self, self._peers)

    def encode(self, headers: Headers, *, huffman: bool = True) -> bytes:
        return bytes.fromhex(self.value(f"encode {int(huffman)}", _pack(headers)))

    def decode(self, block: bytes) -> Decoding:
        """With the decoder that ``ask("decoder <table limit> <list limit>")`` has made."""
        answer = self.value("decode", block)
        fields = [(bytes.fromhex(name), bytes.fromhex(value), never) for name, value, never in answer["fields"]]
        table = [(bytes.fromhex(name), bytes.fromhex(value)) for name, value in answer["table"]]
        return Decoding(answer["decoded"], answer["reason"], fields, table, answer["size"])


@dataclass
class Peer:
    """One connection in the program and its events. ``now`` is the connection's clock in nanoseconds."""

    harness: Harness
    number: int
    now: int = 0
    alive: bool = True
    events: list[tuple[Any, ...]] = field(default_factory=list)

    def _ask(self, verb: str, *arguments: int, data: bytes = b"") -> Any:
        line = " ".join([verb, str(self.number), *map(str, arguments)])
        answer = self.harness.value(line, data)
        self.events += map(decoded, answer["events"])
        return answer["result"]

    def take(self) -> list[tuple[Any, ...]]:
        """Return the events since the last call. Consecutive pieces of data are joined."""
        events, self.events = merged(self.events), []
        return events

    def receive(self, data: bytes, sizes: Iterable[int] = ()) -> bool:
        """Feed bytes in pieces of the given sizes, then the rest. Return False if the connection has ended."""
        self.alive = bool(self._ask("receive", self.now, *sizes, data=data)) if data else self.alive
        return self.alive

    def gather(self, places: int = 64, limit: int = 2**31) -> bytes:
        """Return the bytes of one write to a socket that accepts `limit` bytes."""
        return self.harness.ask(f"gather {self.number} {places} {limit}")

    def output(self, places: int = 64, limit: int = 2**31) -> bytes:
        """Return everything that can be written now. The events of writing are returned by the next request."""
        out = bytearray()
        while piece := self.gather(places, limit):
            out += piece
        self.state()
        return bytes(out)

    def open(self, headers: Headers, *, context: int = 0, end: bool = False) -> int:
        return int(self._ask("open", context, int(end), data=_pack(headers)))

    def call(self, path: str, *, unary: bool = True, limit: int = 2**28) -> int:
        """Open a stream with a gRPC call. Its messages and status are returned as events."""
        return int(self._ask("call", int(unary), limit, data=path.encode()))

    def send(self, stream: int, data: bytes, *, tag: int = 1, end: bool = False) -> bool:
        return bool(self._ask("send", stream, tag, int(end), data=data))

    def head(self, stream: int, headers: Headers, *, end: bool = False) -> bool:
        return bool(self._ask("head", stream, int(end), data=_pack(headers)))

    def trailers(self, stream: int, headers: Headers, *, tag: int = 1) -> bool:
        return bool(self._ask("trailers", stream, tag, data=_pack(headers)))

    def reset(self, stream: int, code: int = 8) -> None:
        self._ask("reset", stream, code)

    def ping(self, payload: int) -> None:
        self._ask("ping", payload)

    def shutdown(self, code: int = 0, text: bytes = b"") -> None:
        self._ask("shutdown", code, data=text)

    def disconnect(self) -> None:
        self._ask("disconnect")

    def state(self, stream: int = 0) -> dict[str, Any]:
        answer: dict[str, Any] = self._ask("state", stream)
        return answer


BYTES_IN = {"data": [2], "message": [2], "status": [3], "goaway": [3]}
"""Where an event has bytes, which the pipe carries in hexadecimal."""


def decoded(event: list[Any]) -> tuple[Any, ...]:
    for place in BYTES_IN.get(event[0], []):
        event[place] = bytes.fromhex(event[place])
    if event[0] in ("head", "trailers"):
        event[2] = [(bytes.fromhex(name), bytes.fromhex(value)) for name, value, _ in event[2]]
    return tuple(event)


def merged(events: list[tuple[Any, ...]]) -> list[tuple[Any, ...]]:
    """Join consecutive data events of the same stream."""
    out: list[tuple[Any, ...]] = []
    for event in events:
        last = out[-1] if out else ("",)
        if event[0] == last[0] == "data" and event[1] == last[1] and not last[3]:
            out[-1] = ("data", event[1], last[2] + event[2], event[3])
        else:
            out.append(event)
    return out
