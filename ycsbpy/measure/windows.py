"""The time series of a phase: small latency histograms for each second, by operation and by TiKV store.

Each second's entry is a ``Window``. A day-long run has 86,400 of them, so they are written to a temporary file while
the phase runs, and read when needed.
"""

from __future__ import annotations

import json
import os
from array import array
from collections.abc import Sequence
from dataclasses import dataclass, field
from tempfile import TemporaryFile
from typing import IO, TYPE_CHECKING, Any, ClassVar, Protocol, Self, overload

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.masking import replace_control_chars
from ycsbpy.measure.overview import Glance
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

_DISPLAYED_PERCENTILES = (50.0, 95.0, 99.0, 99.9)
_FLUSH_THRESHOLD_BYTES = 1 << 20
"""The size at which a phase's buffered time series is written to a temporary file. Short runs never reach it."""
_MAX_TIME_SERIES_MEMORY_BYTES = 256 << 20
"""The memory limit for a phase's time series if its temporary file cannot be written. It suffices for about a day."""


@dataclass(frozen=True, slots=True)
class WindowSeries:
    """The latency histograms of one kind of operation with one outcome, in one time window.

    ``service`` is timed from sending. ``response`` is timed from the scheduled start, and needs a target rate.
    """

    service: CoarseCounts
    response: CoarseCounts | None = None

    @property
    def count(self) -> int:
        return self.service.total

    def latencies(self, *, service: bool = False) -> CoarseCounts:
        """Return the latency histogram to report.

        With a target rate, latencies are measured from each operation's scheduled start (response time). Without one,
        or with ``service=True``, they are measured from sending (service time).
        """
        return self.service if self.response is None or service else self.response

    def __add__(self, other: WindowSeries) -> WindowSeries:
        if self.response is None or other.response is None:
            return WindowSeries(self.service + other.service)
        return WindowSeries(self.service + other.service, self.response + other.response)


@dataclass(frozen=True, slots=True)
class StoreWindow:
    """Statistics of the requests sent to one TiKV store in one measurement interval, usually a second.

    - ``service``: the latency histogram of requests that succeeded, or that the client gave up waiting for.
    - ``failed``: the number of failed requests.
    """

    service: CoarseCounts
    failed: int = 0

    def __add__(self, other: StoreWindow) -> StoreWindow:
        return StoreWindow(self.service + other.service, self.failed + other.failed)


@dataclass(frozen=True, slots=True)
class Window:
    """The latencies of one time window, usually a second. Times are in nanoseconds since the phase began.

    - ``series``: the latencies by operation and outcome, such as ``READ`` or ``READ-FAILED``. There is no ``TOTAL``.
    - ``stores``: the latencies by TiKV store id; empty if the driver cannot attribute requests to stores.
    """

    start_ns: int
    end_ns: int
    series: Mapping[str, WindowSeries] = field(default_factory=dict)
    stores: Mapping[int, StoreWindow] = field(default_factory=dict)

    has_histograms: ClassVar[bool] = True
    """Whether the window has histograms. Old reports (schema 1) have only counts, sums and some percentiles."""

    @property
    def seconds(self) -> float:
        return (self.end_ns - self.start_ns) / NS_PER_SECOND

    def get(self, name: str = TOTAL) -> WindowSeries | None:
        """Return the latencies recorded under a name such as ``READ`` or ``READ-FAILED``; ``None`` if there are none.

        ``TOTAL`` combines all successful operations.
        """
        if name != TOTAL:
            return self.series.get(name)
        parts = [part for name, part in self.series.items() if denotes_successful_operations(name)]
        return sum(parts[1:], parts[0]) if parts else None

    def glance(
        self, name: str = TOTAL, *, service: bool = False, block_sizes: Mapping[str, float] | None = None
    ) -> Glance:
        """Return the key metrics of the operations that ended in this window."""
        series = self.get(name)
        latencies = series.latencies(service=service) if series else CoarseCounts()
        percentiles_ns = {rank: latencies.value_at_percentile(rank) for rank in _DISPLAYED_PERCENTILES}
        ended = {key: part.count for key, part in self.series.items()}
        mean_ns = latencies.sum_ns / max(1, latencies.total)
        return Glance.of(name, self.seconds, ended, latencies.max_ns, percentiles_ns, block_sizes, mean_ns=mean_ns)

    def until(self, other: Window) -> Window:
        """Merge this time interval with the following one, ``other``, by adding their histograms."""
        series, stores = added((self.series, other.series)), added((self.stores, other.stores))
        return Window(self.start_ns, other.end_ns, series, stores)

    def to_json(self) -> list[Any]:
        """Serialise this time interval as the JSON list ``[start_ns, end_ns, operations, stores]``.

        ``operations`` maps names such as ``READ`` to encoded histograms: service time, then response time if measured.
        ``stores`` maps each TiKV store id to its encoded histogram and failure count.
        """
        return [
            self.start_ns,
            self.end_ns,
            {
                name: [counts.encode() for counts in (part.service, part.response) if counts is not None]
                for name, part in self.series.items()
            },
            {str(store_id): [part.service.encode(), part.failed] for store_id, part in self.stores.items()},
        ]

    @classmethod
    def from_json(cls, data: Sequence[Any]) -> Window:
        """Parse the output of ``to_json``. Raises ``ValueError`` or ``TypeError`` for invalid data."""
        start_ns, end_ns, series, stores = data
        numbers = (start_ns, end_ns, *(failed for _, failed in stores.values()))
        if any(type(number) is not int for number in numbers):
            raise TypeError("times and counts must be whole numbers")
        return cls(
            start_ns,
            end_ns,
            {
                replace_control_chars(name): WindowSeries(*map(CoarseCounts.decode, counts))
                for name, counts in series.items()
            },
            {
                int(store): StoreWindow(CoarseCounts.decode(service), failed)
                for store, (service, failed) in stores.items()
            },
        )


class WindowLog(Sequence[Window]):
    """A sequence of per-second metrics, backed by a temporary file that is deleted with this object.

    If the file cannot be written, for example because the disk is full, up to 256 MiB are kept in memory. Further
    entries are discarded, and the attribute ``problem`` is set to the error message.
    """

    def __init__(self, windows: Iterable[Window] = ()) -> None:
        self._file: IO[bytes] | None = None
        self._flushed_bytes = 0
        self._buffer = bytearray()
        """The encoded windows that have not been written to the file yet."""
        self._end_offsets = array("Q", [0])
        self.problem = ""
        for window in windows:
            self.append(window)

    def append(self, window: Window) -> None:
        """Add a window at the end."""
        if self.problem:
            return
        self._buffer += json.dumps(window.to_json(), separators=(",", ":")).encode()
        self._end_offsets.append(self._flushed_bytes + len(self._buffer))
        if len(self._buffer) < _FLUSH_THRESHOLD_BYTES:
            return
        try:
            self._file = self._file or TemporaryFile(buffering=0)  # noqa: SIM115  closed with the log
            written = os.pwrite(self._file.fileno(), self._buffer, self._flushed_bytes)
        except OSError as error:
            if len(self._buffer) > _MAX_TIME_SERIES_MEMORY_BYTES:
                self.problem = error.strerror or str(error)
            return
        self._flushed_bytes += written
        del self._buffer[:written]

    def __del__(self) -> None:
        if self._file is not None:
            self._file.close()

    def __len__(self) -> int:
        return len(self._end_offsets) - 1

    @overload
    def __getitem__(self, place: int) -> Window: ...
    @overload
    def __getitem__(self, place: slice) -> tuple[Window, ...]: ...
    def __getitem__(self, place: int | slice) -> Window | tuple[Window, ...]:
        if isinstance(place, slice):
            return tuple(self[each] for each in range(*place.indices(len(self))))
        return Window.from_json(json.loads(self._read_json(range(len(self))[place])))

    def _read_json(self, index: int) -> str:
        begin, end = self._end_offsets[index : index + 2]
        text = bytes(self._buffer[max(0, begin - self._flushed_bytes) : max(0, end - self._flushed_bytes)])
        if self._file is not None and begin < self._flushed_bytes:
            text = os.pread(self._file.fileno(), end - begin - len(text), begin) + text
        return text.decode()

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Sequence)
            and len(self) == len(other)
            and all(map(Window.__eq__, self, other, strict=True))
        )

    __hash__ = None  # type: ignore[assignment]  # windows can be added

    def __reduce__(self) -> tuple[Any, ...]:
        return tuple, (tuple(self),)


def window_json_lines(windows: Sequence[Window]) -> Iterator[str]:
    """Yield the metrics of each measurement interval as one line of JSON."""
    if isinstance(windows, WindowLog):
        return map(windows._read_json, range(len(windows)))  # noqa: SLF001  ours
    return (json.dumps(window.to_json(), separators=(",", ":")) for window in windows)


def without_short_end(windows: Iterable[Window]) -> list[Window]:
    """Return a time series in which a very short final interval is merged into the previous interval.

    A run rarely ends on a whole second, and the remainder can be too short for meaningful metrics.
    """
    joined = list(windows)
    if len(joined) > 1 and joined[-1].seconds < joined[0].seconds / 2:
        joined[-2:] = [joined[-2].until(joined[-1])]
    return joined


def merged_windows(ours: Sequence[Window], theirs: Sequence[Window]) -> Sequence[Window]:
    """Merge the time series of two load generators that ran at the same time.

    Histograms that cover about the same time interval are added. They are never split, so counts stay exact: one entry
    of 2 s and two entries of 1 s become a single entry of 2 s.

    Old reports have no per-second histograms to add, and give an empty result.
    """
    if not all(window.has_histograms for window in (*ours[:1], *theirs[:1])):
        return ()
    return WindowLog(_iter_merged_windows(iter(ours), iter(theirs))) if ours and theirs else ours or theirs


def _iter_merged_windows(left: Iterator[Window], right: Iterator[Window]) -> Iterator[Window]:
    one, other, end_ns = next(left, None), next(right, None), 0
    while one is not None and other is not None:
        ahead_ns = one.end_ns - other.end_ns
        if abs(ahead_ns) > min(one.end_ns - one.start_ns, other.end_ns - other.start_ns) // 2:
            following = next(left if ahead_ns < 0 else right, None)
            if following is not None:
                one, other = (one.until(following), other) if ahead_ns < 0 else (one, other.until(following))
                continue
        series, stores = added((one.series, other.series)), added((one.stores, other.stores))
        merged = Window(end_ns, max(one.end_ns, other.end_ns), series, stores)
        yield merged
        one, other, end_ns = next(left, None), next(right, None), merged.end_ns
    yield from (window for window in (one, other) if window is not None)  # the other phase was shorter
    yield from left
    yield from right


class _Addable(Protocol):
    def __add__(self, other: Self, /) -> Self: ...


def added[Key, Value: _Addable](groups: Iterable[Mapping[Key, Value]]) -> dict[Key, Value]:
    """Merge several mappings by adding the values of equal keys."""
    total: dict[Key, Value] = {}
    for group in groups:
        for key, part in group.items():
            total[key] = total[key] + part if key in total else part
    return total
