"""The key metrics of a run, prepared for display in terminals, notebooks and HTML reports."""

from dataclasses import dataclass, replace
from enum import StrEnum
from typing import TYPE_CHECKING, ClassVar, NamedTuple, Protocol

from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

INGEST_ENGINE = "ingest"
"""``Summary.engine`` of a load that sends files. Its operations are records, and they have no latencies."""


class _PhaseResult(Protocol):
    @property
    def engine(self) -> str: ...


def has_latencies(result: _PhaseResult) -> bool:
    """Return whether a phase has timed its operations. ``result`` is its summary or its counts."""
    return result.engine != INGEST_ENGINE


class IngestMethod(StrEnum):
    """The ways of ``load --ingest``, as in ``Summary.ingest_method``."""

    FILES = "files"
    KEY_ORDER = "key_order"
    BATCHES = "batches"


@dataclass(frozen=True, slots=True)
class Glance:
    """The throughput, latencies and error counts of one operation type, or of all operations together.

    - ``count``, ``rate``: the successful operations, in total and per second.
    - ``failed``: the operations that failed or have an unknown outcome.
    - ``p50_ns`` to ``max_ns``: the latencies. Response times include the waits of operations that were still queued
      when the run ended.
    - ``p99_over_time_ns``: the p99 of each time window (``None`` if it has no latencies); empty unless requested.
    """

    name: str
    count: int
    rate: float
    p50_ns: int
    p99_ns: int
    p999_ns: int
    max_ns: int
    failed: int
    not_found: int
    p99_over_time_ns: tuple[int | None, ...] = ()
    unit: str = "ops"
    """The unit of ``count`` and ``rate``: ``ops``, or ``records`` if the operations are batches.

    Latencies and error counts then still refer to whole batches.
    """
    mean_ns: int = 0
    p95_ns: int = 0

    _is_timed: ClassVar[bool] = True

    @classmethod
    def of(
        cls,
        name: str,
        seconds: float,
        ended: Mapping[str, int],
        max_ns: int,
        percentiles_ns: Mapping[float, int],
        block_sizes: Mapping[str, float] | None = None,
        *,
        mean_ns: float = 0.0,
    ) -> Glance:
        """Compute the throughput, latencies and error counts of the operation ``name``.

        - ``ended``: the numbers of finished operations, such as ``{"READ": 990, "READ-FAILED": 10}``. Only the entries
          for ``name`` are used.
        - ``block_sizes``: the batch size of each operation type. Pass it to get the throughput in records per second
          instead of batches per second.
        """
        kinds = {key: operation_name_of(key) for key in ended if key != TOTAL}
        ended = {key: ended[key] for key, kind in kinds.items() if name in (TOTAL, kind)}
        sizes = block_sizes or {}
        count = round(sum(number * sizes.get(key, 1) for key, number in ended.items() if key == kinds[key]))
        failed = sum(number for key, number in ended.items() if key.endswith(("-FAILED", "-UNKNOWN")))
        missing = sum(number for key, number in ended.items() if key.endswith("-NOT_FOUND"))
        p50, p95, p99, p999 = (percentiles_ns.get(rank, 0) for rank in (50.0, 95.0, 99.0, 99.9))
        rate = count / seconds if seconds > 0 else 0.0
        unit = "records" if sizes else "ops"
        return cls(name, count, rate, p50, p99, p999, max_ns, failed, missing, (), unit, round(mean_ns), p95)

    def time(self, ns: int) -> str:
        """Format a latency, such as ``4.8 ms``, or a dash if there is none."""
        return format_latency(ns) if self.count and self._is_timed else "-"

    def text(self, gap: str = ", ", *, aligned: bool = False) -> str:
        """Format the metrics, as in ``1,900 ops/s, p50 4.8 ms, p99 65 ms, 0 errors``."""
        return gap.join(
            f"{one.text_before_value}{one.value:>{one.value_width_chars if aligned else 0}}{one.text_after_value}"
            for one in format_headline_metrics(self)
        )

    def line(self, at_s: float) -> str:
        """Format the metrics as a log line that begins with the elapsed time."""
        return f"{format_elapsed_hms(at_s):>7}  {self.text('   ', aligned=True)}"


class _UntimedGlance(Glance):
    __slots__ = ()
    _is_timed = False


def untimed_glance(name: str, records: int, seconds: float, failed: int = 0) -> Glance:
    """Return the metrics of an ingest, which has a throughput, but no latencies."""
    rate = records / seconds if seconds > 0 else 0.0
    return _UntimedGlance(name, records, rate, 0, 0, 0, 0, failed, 0, unit="records")


def in_records(glance: Glance, batch_size: float) -> Glance:
    """Convert the count and rate of batches to records. Nothing changes without batches, or if they are in records."""
    if batch_size <= 1 or glance.unit == "records":
        return glance
    return replace(glance, count=round(glance.count * batch_size), rate=glance.rate * batch_size, unit="records")


class HeadlineMetric(NamedTuple):
    """One formatted metric in a result's summary line, such as ``p99 4.1 ms``.

    ``value_width_chars`` is the width to which ``value`` is padded in log lines. ``style_name`` selects the text style:
    ``bad``, ``warn``, ``plain`` or ``main``.
    """

    text_before_value: str
    value: str
    text_after_value: str = ""
    value_width_chars: int = 0
    style_name: str = "main"


def format_headline_metrics(key_metrics: Glance) -> list[HeadlineMetric]:
    """Format the throughput, p50, p99 and error count, which appear above the result table and in log lines."""
    metrics = [
        HeadlineMetric("", format_rate(key_metrics.rate), f" {key_metrics.unit}/s", 9),
        HeadlineMetric("p50 ", key_metrics.time(key_metrics.p50_ns), value_width_chars=6),
        HeadlineMetric("p99 ", key_metrics.time(key_metrics.p99_ns), value_width_chars=6),
        HeadlineMetric(
            "", format_count(key_metrics.failed, "error"), style_name="bad" if key_metrics.failed else "plain"
        ),
    ]
    if not key_metrics._is_timed:  # noqa: SLF001  ours
        del metrics[1:3]
    if key_metrics.not_found:
        metrics.append(HeadlineMetric("", f"{key_metrics.not_found:,} not found", style_name="warn"))
    return metrics


class ResultColumn(NamedTuple):
    """A column of the result table. A narrow screen may omit columns that have ``is_hidden_when_narrow`` set."""

    title: str
    cells: list[str]
    is_hidden_when_narrow: bool = False
    is_error_column: bool = False


def result_columns(rows: Sequence[Glance]) -> list[ResultColumn]:
    """Return the metric columns of the result table, for terminals, HTML reports and notebooks."""
    columns = [
        ResultColumn(f"{rows[0].unit if rows else 'ops'}/s", [format_rate(row.rate) for row in rows]),
        ResultColumn("mean", [row.time(row.mean_ns) for row in rows]),
        ResultColumn("p50", [row.time(row.p50_ns) for row in rows]),
        ResultColumn("p95", [row.time(row.p95_ns) for row in rows]),
        ResultColumn("p99", [row.time(row.p99_ns) for row in rows]),
        ResultColumn("p99.9", [row.time(row.p999_ns) for row in rows], is_hidden_when_narrow=True),
        ResultColumn("max", [row.time(row.max_ns) for row in rows], is_hidden_when_narrow=True),
    ]
    if not all(row._is_timed for row in rows):  # noqa: SLF001  ours
        del columns[1:]
    if any(row.failed for row in rows):
        columns.append(ResultColumn("errors", [f"{row.failed:,}" for row in rows], is_error_column=True))
    if any(row.not_found for row in rows):
        columns.append(ResultColumn("not found", [f"{row.not_found:,}" for row in rows]))
    return columns


def downsample_max(values: Sequence[int | None], width: int) -> list[int | None]:
    """Downsample a time series to at most ``width`` values. Each is the maximum of its span, so peaks stay visible."""
    width = min(width, len(values))
    parts = [values[at * len(values) // width : (at + 1) * len(values) // width] for at in range(width)]
    return [max((value for value in part if value is not None), default=None) for part in parts]
