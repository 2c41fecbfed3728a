"""The checksum of RawChecksum: the XOR of the CRC-64/XZ of all rows (key and value).

A byte-wise CRC takes about 60 ns per byte in Python, which is a minute for a full store. But CRC is linear. Without the
initial and final inversion, the CRC of ``a ^ b`` is the XOR of both CRCs, and leading zero bytes do not matter. So the
rows are XOR-ed as integers, aligned at their ends, and one CRC is computed of the result. The effect of the inversions
depends only on a row's length, and cancels out for two rows of the same length.
"""

from collections import Counter

POLYNOMIAL = 0xC96C5795D7870F42  # ECMA-182, bits reversed
INVERTED = 0xFFFFFFFFFFFFFFFF


def _make_table() -> list[int]:
    table = []
    for byte in range(256):
        value = byte
        for _ in range(8):
            value = value >> 1 ^ (POLYNOMIAL if value & 1 else 0)
        table.append(value)
    return table


TABLE = _make_table()


def crc64(data: bytes) -> int:
    """CRC-64/XZ of ``data``."""
    return _advance(INVERTED, data) ^ INVERTED


def _advance(value: int, data: bytes) -> int:
    table = TABLE
    for byte in data:
        value = table[(value ^ byte) & 0xFF] ^ value >> 8
    return value


class XorCrc64:
    """Collects rows. ``value()`` is the XOR of their CRCs."""

    def __init__(self) -> None:
        self.rows = 0
        self.bytes = 0
        self._sum = 0
        self._lengths: Counter[int] = Counter()

    def add(self, key: bytes, value: bytes) -> None:
        length = len(key) + len(value)
        self._sum ^= int.from_bytes(key + value)
        self._lengths[length] += 1
        self.rows += 1
        self.bytes += length

    def value(self) -> int:
        """The XOR of ``crc64(key + value)`` over all rows added."""
        longest = max(self._lengths, default=0)
        result = _advance(0, self._sum.to_bytes(longest))
        reached, register = 0, INVERTED
        for length in sorted(length for length, count in self._lengths.items() if count % 2):
            register = _advance(register, bytes(length - reached))
            reached = length
            result ^= register ^ INVERTED
        return result
