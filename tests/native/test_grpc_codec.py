"""Tests of gRPC's encodings: message prefixes, status codes and status messages."""

from __future__ import annotations

import gzip
import struct
import zlib
from typing import TYPE_CHECKING
from urllib.parse import unquote_to_bytes

import grpc
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

if TYPE_CHECKING:
    from native.http2_harness import Harness

NONE, COMPRESSED, TOO_LARGE = range(3)


def framed(message: bytes, flag: int = 0) -> bytes:
    return struct.pack(">BI", flag, len(message)) + message


class TestMessages:
    @given(st.lists(st.binary(max_size=50), max_size=10), st.lists(st.integers(0, 30), max_size=40))
    def test_any_split(self, harness: Harness, messages: list[bytes], sizes: list[int]) -> None:
        harness.ask(f"reader {2**20}")
        data = b"".join(map(framed, messages))
        read: list[bytes] = []
        within = False
        for size in [*sizes, len(data)]:
            piece, data = data[:size], data[size:]
            answer = harness.value("feed", piece)
            assert answer["good"]
            read += map(bytes.fromhex, answer["messages"])
            within = answer["within"]
        assert read == messages
        assert not within

    @pytest.mark.parametrize("cut", range(1, 8))
    def test_a_message_that_has_not_ended(self, harness: Harness, cut: int) -> None:
        harness.ask("reader 100")
        answer = harness.value("feed", framed(b"abc")[:cut])
        assert answer == {"good": True, "error": NONE, "within": True, "messages": []}

    def test_megabytes_in_pieces(self, harness: Harness) -> None:
        harness.ask(f"reader {2**24}")
        message = bytes(range(256)) * 10_000
        data = framed(message) + framed(b"next")
        for at in range(0, len(data), 100_000):
            answer = harness.value("feed", data[at : at + 100_000])
        assert list(map(bytes.fromhex, answer["messages"])) == [message, b"next"]

    @pytest.mark.parametrize("compress", [gzip.compress, zlib.compress])
    @pytest.mark.parametrize("limit", [100, 16_384, 70_001])
    def test_inflated_up_to_the_limit(self, harness, compress, limit):
        harness.ask(f"reader {limit}")
        data = framed(compress(bytes(limit)), 1) + framed(b"plain") + framed(compress(b""), 1)
        assert harness.value("feed", data[:9])["messages"] == []
        answer = harness.value("feed", data[9:] + framed(compress(bytes(limit + 1)), 1))
        assert list(map(bytes.fromhex, answer["messages"])) == [bytes(limit), b"plain", b""]
        assert (answer["good"], answer["error"]) == (False, TOO_LARGE)

    def test_damaged_compressed_messages(self, harness):
        whole = gzip.compress(b"row" * 10)
        for damaged in [*(whole[:size] for size in range(len(whole))), whole + b"x", whole[:-8] + bytes(8)]:
            harness.ask("reader 100")
            answer = harness.value("feed", framed(damaged, 1))
            assert (answer["messages"], answer["error"]) == ([], COMPRESSED)

    @pytest.mark.parametrize("flag", [1, 2, 255])
    def test_compressed(self, harness: Harness, flag: int) -> None:
        harness.ask("reader 100")
        answer = harness.value("feed", framed(b"good") + framed(b"x", flag) + framed(b"after"))
        assert answer["messages"] == [b"good".hex()]
        assert (answer["good"], answer["error"]) == (False, COMPRESSED)
        assert harness.value("feed", framed(b"later"))["messages"] == []

    @pytest.mark.parametrize("size", [101, 2**31, 2**32 - 1])
    def test_too_large(self, harness: Harness, size: int) -> None:
        harness.ask("reader 100")
        assert harness.value("feed", framed(bytes(100)))["good"]
        assert harness.value("feed", struct.pack(">BI", 0, size))["error"] == TOO_LARGE

    def test_a_large_promise_takes_little_memory(self, harness: Harness) -> None:
        """A prefix announces 4 GiB several times. The sanitizer would report such an allocation."""
        for _ in range(100):
            harness.ask(f"reader {2**32 - 1}")
            answer = harness.value("feed", struct.pack(">BI", 0, 2**32 - 1) + b"x")
            assert answer["good"]


class TestStatus:
    @given(st.binary(max_size=60))
    def test_messages_there_and_back(self, harness: Harness, text: bytes) -> None:
        encoded = bytes.fromhex(harness.value("percent-encode", text))
        assert all(0x20 <= byte < 0x7F for byte in encoded)
        assert unquote_to_bytes(encoded) == text
        assert bytes.fromhex(harness.value("percent-decode", encoded)) == text

    @given(st.text("%0123456789abcdefAFG ", max_size=30))
    @example("100%")
    @example("%4")
    @example("%zz%41")
    def test_broken_escapes_stay(self, harness: Harness, text: str) -> None:
        assert bytes.fromhex(harness.value("percent-decode", text.encode())) == unquote_to_bytes(text)

    def test_codes(self, harness: Harness) -> None:
        for code in grpc.StatusCode:
            assert harness.value("parse-status", str(code.value[0]).encode()) == code.value[0]
        for text in ("", "17", "99", "100", "-1", "x", "0x", " 0", "1 "):
            assert harness.value("parse-status", text.encode()) == grpc.StatusCode.UNKNOWN.value[0]
