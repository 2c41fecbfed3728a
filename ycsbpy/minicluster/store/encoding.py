"""Protobuf encoding for the few patterns that a store's responses need. It is faster than the protobuf library."""

from typing import TYPE_CHECKING

from ycsbpy.proto import errorpb_pb2 as errorpb
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.minicluster.store.engine import Row

REGION_ERROR = b"\x0a"  # field 1 of every response
CACHED_VARINTS = 1 << 14


def _varint(number: int) -> bytes:
    out = bytearray()
    while number > 0x7F:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    out.append(number)
    return bytes(out)


VARINTS = [_varint(number) for number in range(CACHED_VARINTS)]


def varint(number: int) -> bytes:
    """A base-128 varint."""
    return VARINTS[number] if number < CACHED_VARINTS else _varint(number)


def tag(field: int) -> bytes:
    """The tag of a length-delimited field."""
    return varint(field << 3 | 2)


def bytes_field(field_tag: bytes, value: bytes) -> bytes:
    """A length-delimited field: bytes, a string or a message."""
    return field_tag + varint(len(value)) + value


def region_error(error: errorpb.Error) -> bytes:
    """A response that contains only a region error."""
    return bytes_field(REGION_ERROR, error.SerializeToString())


def pairs(rows: Sequence[Row]) -> bytes:
    """``repeated KvPair`` in field 2, for the responses of ``RawScan`` and ``RawBatchGet``."""
    out = []
    for key, value in rows:
        body = b"\x12" + varint(len(key)) + key
        if value:
            body += b"\x1a" + varint(len(value)) + value
        out.append(b"\x12" + varint(len(body)))
        out.append(body)
    return b"".join(out)


def key_error_field(field: int, text: str) -> bytes:
    """A ``KeyError`` with ``abort`` set, in ``field``."""
    return bytes_field(tag(field), kvrpcpb.KeyError(abort=text).SerializeToString())
