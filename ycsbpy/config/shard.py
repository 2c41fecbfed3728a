"""Divides a load or run into shards for several load generators, and parses their common start time."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from ycsbpy.clock import NS_PER_SECOND

MAX_SHARDS = 1000


@dataclass(frozen=True, slots=True)
class Shard:
    """One load generator's part of a job that is split among ``count`` generators.

    It runs the operations numbered ``index``, ``index + count``, and so on, counted from 0.
    """

    index: int = 0
    count: int = 1

    @classmethod
    def parse(cls, text: str) -> Shard:
        """Parse a text like ``3/8``. Raises ``ValueError``."""
        index, slash, count = text.partition("/")
        if not (slash and index.strip().isdecimal() and count.strip().isdecimal()):
            raise ValueError(f'"{text}" is not a shard; write for example 0/8 for the first of 8')
        shard = cls(int(index), int(count))
        if not 1 <= shard.count <= MAX_SHARDS:
            raise ValueError(f"{text}: there can be 1 to {MAX_SHARDS} shards")
        if shard.index >= shard.count:
            raise ValueError(f"{text}: shards are counted from 0, so the last one is {shard.count - 1}/{shard.count}")
        return shard

    def __str__(self) -> str:
        return f"{self.index}/{self.count}"

    @property
    def is_unsharded(self) -> bool:
        return self.count == 1

    def operations_in_shard(self, total: int) -> int:
        """Return how many of the first ``total`` operations belong to this shard."""
        return (total - self.index + self.count - 1) // self.count

    def to_global_operation_numbers(self, first: int, count: int) -> range:
        """Convert ``count`` shard-local operation numbers, starting at ``first``, to their numbers in the whole job.

        For example, operations 0, 1 and 2 of shard 1/4 are operations 1, 5 and 9 of the job.
        """
        return range(self.index + first * self.count, self.index + (first + count) * self.count, self.count)


UNSHARDED = Shard()
"""The single shard of a load or run that is not distributed."""


def parse_start_time_ns(text: str) -> int:
    """Parse a time like ``2027-01-31T14:00:00Z``, or seconds since 1970, as nanoseconds since 1970. Raises
    ``ValueError``."""
    text = text.strip()
    if text.isdecimal():
        return int(text) * NS_PER_SECOND
    try:
        time = datetime.fromisoformat(text)
    except ValueError:
        raise ValueError(f'"{text}" is not a time; write for example 2027-01-31T14:00:00Z') from None
    if time.tzinfo is None:
        raise ValueError(f"{text} has no time zone; write {text}Z for UTC, because machines can be in different zones")
    return (time - datetime.fromtimestamp(0, UTC)) // timedelta(microseconds=1) * 1000
