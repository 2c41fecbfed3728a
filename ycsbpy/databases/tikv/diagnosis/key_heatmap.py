"""Builds a heat map of requests by key range and time, from the keys that the native engine samples."""

from __future__ import annotations

import os
from collections import Counter
from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING

from ycsbpy.measure.diagnosis import KeyMap

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

type KeySample = tuple[bytes, int, int]
"""A sampled request: its key, Region ID and store ID."""

_KEY_RANGE_COUNT, _MAX_COLUMNS, _MAX_SAMPLES = 24, 96, 512
_MAX_HOT_KEYS_OR_REGIONS = 10
_MAX_KEY_BYTES = 64


@dataclass(frozen=True, slots=True)
class _HeatmapColumn:
    end_s: float
    time_window_count: int
    request_count: int
    samples: Sequence[KeySample]

    def merge(self, later: _HeatmapColumn) -> _HeatmapColumn:
        """Merge two adjacent time intervals of the heat map into one. The sampled keys are thinned out, so that each
        interval is represented in proportion to its request count."""
        both, requests = (
            [one for one in (self, later) if one.samples and one.request_count],
            self.request_count + later.request_count,
        )
        density = min([_MAX_SAMPLES / max(1, requests), *(len(one.samples) / one.request_count for one in both)])
        samples = []
        for one in both:
            kept = round(one.request_count * density)
            samples += [one.samples[index * len(one.samples) // kept] for index in range(kept)]
        return _HeatmapColumn(later.end_s, self.time_window_count + later.time_window_count, requests, samples)


class KeySamples:
    """Collects sampled keys for a heat map of key accesses over time. Adjacent time windows are merged to limit memory
    use."""

    def __init__(self) -> None:
        self._columns: list[_HeatmapColumn] = []

    def add(self, end_s: float, requests: int, samples: Sequence[KeySample]) -> None:
        """Add the keys that were sampled in one time window, as a new column of the heat map.

        If the column limit is exceeded, two adjacent columns are merged. Only one merge is done per call, to avoid
        blocking the event loop.
        """
        columns = self._columns
        columns.append(_HeatmapColumn(end_s, 1, max(requests, len(samples)), samples))
        if len(columns) > _MAX_COLUMNS:
            at = min(
                range(_MAX_COLUMNS), key=lambda at: columns[at].time_window_count + columns[at + 1].time_window_count
            )
            columns[at : at + 2] = [columns[at].merge(columns[at + 1])]

    def build_heatmap(self) -> KeyMap | None:
        """Build the key heat map, or return ``None`` if there are no samples."""
        columns = self._columns
        keys = sorted({key for column in columns for key, _, _ in column.samples})
        if not keys:
            return None
        ranges = [
            [key for key, _ in group]
            for _, group in groupby(_assign_keys_to_buckets(keys, 0, _KEY_RANGE_COUNT), lambda pair: pair[1])
        ]
        range_of = {key: index for index, group in enumerate(ranges) for key in group}
        by_key, by_region, leaders = Counter[bytes](), Counter[int](), {}
        rates, begin_s = [], 0.0
        for column in columns:
            weight = 1000 * column.request_count // max(1, len(column.samples))  # in thousandths of a request
            counts = [0] * len(ranges)
            for key, region, store in column.samples:
                counts[range_of[key]] += weight
                by_key[key] += weight
                by_region[region] += weight
                leaders[region] = store
            rates.append(tuple(round(count / 1000 / max(column.end_s - begin_s, 1e-3), 1) for count in counts))
            begin_s = column.end_s
        whole = by_key.total()
        return KeyMap(
            samples=sum(len(column.samples) for column in columns),
            first_keys=tuple(_format_key(group[0]) for group in ranges),
            ends_s=tuple(round(column.end_s, 2) for column in columns),
            rates=tuple(rates),
            hot_keys=tuple(
                (_format_key(key), round(count / whole, 4))
                for key, count in by_key.most_common(_MAX_HOT_KEYS_OR_REGIONS)
            ),
            hot_regions=tuple(
                (region, leaders[region], round(count / whole, 4))
                for region, count in by_region.most_common(_MAX_HOT_KEYS_OR_REGIONS)
            ),
        )


def _assign_keys_to_buckets(keys: Sequence[bytes], begin: float, width: float) -> Iterator[tuple[bytes, int]]:
    """Spread sorted keys over a heat map's key axis, from ``begin`` to ``begin + width``.

    Yield each key and its bucket number, which is its position rounded down.

    The range is divided as in a trie, with equal space for each branch. For example, ``a1`` and ``a2`` get a quarter
    each, and ``z1`` gets half. Request counts do not affect the positions, so busy key ranges stand out.
    """
    if len(keys) == 1 or width < 1 / 16:
        yield from ((key, int(begin + width / 2)) for key in keys)
        return
    at = len(os.path.commonprefix([keys[0], keys[-1]]))  # noqa: RUF071  these are no paths
    groups = [[*group] for _, group in groupby(keys, lambda key: key[at : at + 1])]
    for index, group in enumerate(groups):
        yield from _assign_keys_to_buckets(group, begin + index * width / len(groups), width / len(groups))


def _format_key(key: bytes) -> str:
    text = key[:_MAX_KEY_BYTES].decode(errors="backslashreplace")
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text) + "…" * (
        len(key) > _MAX_KEY_BYTES
    )
