"""Interfaces for streaming measurements out of a running benchmark: individual latencies, and per-second histograms.

Log writers implement these interfaces, so that the benchmark runner does not depend on files.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy._native.recording import LatencySampleQueue
    from ycsbpy.measure.count_types import Series


class HistogramSink(Protocol):
    """Receives new latency histograms during a run, usually once a second.

    Its methods run on the event loop, so they must return quickly.
    """

    def on_phase_start(self, started_wall_ns: int) -> None:
        """Called when the phase starts, with the time in nanoseconds since 1970."""

    def add_window_latencies(
        self, start_ns: int, end_ns: int, series: Mapping[str, Series], read_modify_write_steps: Mapping[str, Series]
    ) -> None:
        """Called at the end of each time window with its latency histograms.

        Times are in nanoseconds since the phase began. ``read_modify_write_steps`` has the latencies of the reads and
        updates inside read-modify-writes.
        """


@dataclass(frozen=True, slots=True)
class MeasurementSinks:
    """The destinations of a phase's raw measurements.

    ``samples`` receives each completed operation. With ``logs_read_modify_write_steps``, it also receives the read and
    the update inside each read-modify-write.
    """

    samples: LatencySampleQueue | None = None
    histogram_sinks: tuple[HistogramSink, ...] = ()
    logs_read_modify_write_steps: bool = False
    retains_full_time_series: bool = False
    """Whether ``histogram_sinks`` keep the complete per-second time series.

    If so, the phase's result omits most of the time series, to avoid a second copy. Only the first and last seconds
    remain, for checks such as whether the run reached its target rate.
    """

    def on_phase_start(self, started_wall_ns: int, origin_ns: int, *, paced: bool) -> None:
        """Notify all sinks that the phase has started.

        ``started_wall_ns`` is the start time since 1970, and ``origin_ns`` is the same moment on the clock that times
        operations.
        """
        if self.samples is not None:
            self.samples.set_clock_offset_and_pacing(started_wall_ns - origin_ns, paced=paced)
        for sink in self.histogram_sinks:
            sink.on_phase_start(started_wall_ns)
