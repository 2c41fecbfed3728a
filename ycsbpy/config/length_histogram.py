"""Reads the file for ``fieldlengthhistogram``, which defines how often each value length occurs.

The format is YCSB's. The first line gives the bucket width in bytes, and each other line a bucket number and a count.
Values in bucket b have (b + 1) * BlockSize bytes. This file has three 100-byte values for each 500-byte value::

    BlockSize  100
    0          3
    4          1

Columns are separated by a tab, spaces, a comma or a semicolon. As in go-ycsb, buckets can be in any order, and missing
buckets are empty.
"""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB, NOT_UTF8, is_utf8, read_text
from ycsbpy.config.properties import MAX_FIELD_BYTES, MAX_RECORDS_OR_OPERATIONS
from ycsbpy.config.values import Bounds, Kind, parse_value
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path

_MAX_BUCKETS = 1_000_000
_MAX_FILE_SIZE = 16 * MIB
_COLUMN_VALUE_PATTERN = re.compile(r'[^\s,;"]+')


@dataclass(frozen=True, slots=True)
class LengthHistogram:
    """A histogram of value lengths.

    ``counts[b]`` is the frequency of the length ``(b + 1) * bucket_width_bytes``. Trailing empty buckets are omitted.
    """

    bucket_width_bytes: int
    counts: tuple[int, ...]
    ends_with_empty_bucket: bool = False

    @property
    def max_length(self) -> int:
        """The length of the longest value in bytes."""
        return len(self.counts) * self.bucket_width_bytes

    def as_drawn_by_ycsb(self) -> LengthHistogram:
        """Return the lengths that Java YCSB and go-ycsb draw from this histogram.

        Their first bucket takes one count from the last that has any. The file's last bucket gives the length of the
        one before it, which is 0 if there is no other.
        """
        counts = list(self.counts)
        counts[0] += 1
        counts[-1] -= 1
        if not self.ends_with_empty_bucket:
            if len(counts) == 1:
                return LengthHistogram(0, self.counts)
            last = counts.pop()
            counts[-1] += last
        return LengthHistogram(self.bucket_width_bytes, tuple(counts))


def read_length_histogram(path: Path) -> LengthHistogram:
    """Read a histogram file. Raises ``UsageError`` if it is missing or malformed."""
    lines = read_text(path, _MAX_FILE_SIZE).split("\n")
    numbers = [
        number for number, line in enumerate(lines, start=1) if _COLUMN_VALUE_PATTERN.search(line) and line[0] != "#"
    ]
    if not numbers:
        raise UsageError(f"{path}: is empty; the first line has to be BlockSize, a tab and a number of bytes")
    if len(numbers) - 1 > _MAX_BUCKETS:
        raise UsageError(f"{path}: has too many buckets; the limit is {_MAX_BUCKETS:,}")
    number, counts = numbers[0], dict[int, int]()
    try:
        block_size = _parse_block_size(lines[number - 1])
        for number in numbers[1:][-1:]:  # fail fast: most files end with their largest bucket
            _parse_bucket(lines[number - 1], block_size, {})
        for number in numbers[1:]:
            bucket, count = _parse_bucket(lines[number - 1], block_size, counts)
            counts[bucket] = count
    except ValueError as error:
        raise UsageError(f"{path}:{number}: {error if is_utf8(lines[number - 1]) else NOT_UTF8}") from None
    return _build_histogram(path, block_size, counts)


def _parse_block_size(line: str) -> int:
    title, *size = _COLUMN_VALUE_PATTERN.findall(line)
    if title.lower() != "blocksize":
        raise ValueError("the first line has to be BlockSize, a tab and a number of bytes")
    return _parse_int(" ".join(size), "the block size", minimum=1, maximum=MAX_FIELD_BYTES)


def _parse_bucket(line: str, block_size: int, counts: dict[int, int]) -> tuple[int, int]:
    columns = _COLUMN_VALUE_PATTERN.findall(line)
    if len(columns) != 2:
        raise ValueError("write a bucket, a tab and a count")
    bucket = _parse_int(columns[0], "the bucket", minimum=0, maximum=_MAX_BUCKETS - 1)
    if bucket in counts:
        raise ValueError(f"bucket {bucket} occurs twice")
    count = _parse_int(columns[1], "the count", minimum=0, maximum=MAX_RECORDS_OR_OPERATIONS)
    if count and (length := (bucket + 1) * block_size) > MAX_FIELD_BYTES:
        raise ValueError(f"its values have {length} bytes; the maximum is {MAX_FIELD_BYTES}")
    return bucket, count


def _parse_int(text: str, label: str, *, minimum: int, maximum: int) -> int:
    if text.isascii() and text.isdigit() and len(text) < 20 and minimum <= (number := int(text)) <= maximum:
        return number  # fast path, for files with a million lines
    try:
        value = parse_value(Kind.INT, text, Bounds(minimum=minimum, maximum=maximum))
    except ValueError as error:
        raise ValueError(f"{label} {error}") from None
    assert isinstance(value, int)
    return value


def _build_histogram(path: Path, block_size: int, counts: dict[int, int]) -> LengthHistogram:
    if not 0 < sum(counts.values()) <= MAX_RECORDS_OR_OPERATIONS:
        raise UsageError(f"{path}: its counts sum to {sum(counts.values())}; write 1 to {MAX_RECORDS_OR_OPERATIONS}")
    last = max(bucket for bucket, count in counts.items() if count)
    used = tuple(counts.get(bucket, 0) for bucket in range(last + 1))
    return LengthHistogram(block_size, used, ends_with_empty_bucket=last < max(counts))
