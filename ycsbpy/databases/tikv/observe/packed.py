"""A sequence that keeps its items compressed to save memory.

It holds the Region list of a large TiKV cluster, which would take about 1 kB per Region as Python objects.
"""

import marshal
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, NamedTuple


class CompressedSequenceChunk(NamedTuple):
    """A chunk of consecutive items of a ``CompressedSequence``, marshalled and compressed with zlib.

    ``marshal`` requires each item to consist only of built-in types.
    """

    row_count: int
    data: bytes

    @classmethod
    def from_rows(cls, rows: list[Any]) -> CompressedSequenceChunk:
        return cls(len(rows), zlib.compress(marshal.dumps(rows, 2), 1))  # in version 2, equal rows give equal bytes


@lru_cache(maxsize=1)
def _decompress(page: CompressedSequenceChunk) -> Any:
    return marshal.loads(zlib.decompress(page.data))  # noqa: S302  this process wrote them


@dataclass(frozen=True)
class CompressedSequence[ItemT](Sequence[ItemT]):
    """A read-only sequence that is stored as compressed pages, and builds each item on access."""

    pages: tuple[CompressedSequenceChunk, ...] = field(repr=False)
    build_item: Callable[[Any], ItemT]

    def __len__(self) -> int:
        return sum(page.row_count for page in self.pages)

    def __iter__(self) -> Iterator[ItemT]:
        for page in self.pages:
            yield from map(self.build_item, _decompress(page))

    def __getitem__(self, index: int | slice) -> Any:
        offset = range(len(self))[index]
        if isinstance(offset, range):
            return tuple(self[each] for each in offset)
        for page in self.pages:
            if offset < page.row_count:
                break
            offset -= page.row_count
        return self.build_item(_decompress(page)[offset])
