"""The raw counters of a benchmark phase, from which ``summary_from_counts`` builds a ``Summary``.

The runner publishes the counters once a second in ``PhaseProgress``. If a run is killed or a worker is lost, a summary
can therefore still be built from the last update. Each field declares how to merge the values of two load generators,
and whether it describes work (see ``merge_rules.py``).
"""

# ruff: noqa: RUF009  these calls make fields

from __future__ import annotations

import operator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.measure.count_types import Accounting, ClientLoad, merge_errors
from ycsbpy.measure.merge_rules import (
    Ratio,
    WorkCounter,
    counter_delta,
    make_first_nonempty_field,
    make_mergeable_field,
    make_optional_mergeable_field,
    make_summed_dict_field,
    make_summed_field,
    merge_fields,
)
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.windows import added, merged_windows
from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.count_types import Attempts, ErrorCount, LoadGenerator, Series
    from ycsbpy.measure.windows import Window

    _RatePoints = tuple[tuple[float, float], ...]
    _TimesByKind = Mapping[str, Mapping[str, int]]


def _share_of_empty_reads(counts: PhaseCounts, _ended: Accounting) -> Ratio:
    reads = sum(ended.done for kind, ended in counts.by_kind.items() if "READ" in kind or kind == OpKind.SCAN.name)
    return Ratio(counts.empty_reads, max(reads, counts.empty_reads))


def _rows_per_scan(counts: PhaseCounts, _ended: Accounting) -> Ratio:
    scans = counts.by_kind.get(OpKind.SCAN.name, Accounting()).ok
    return Ratio() if counts.scanned_rows is None else Ratio(counts.scanned_rows, scans)


def _bytes_per_read(counts: PhaseCounts, _ended: Accounting) -> Ratio:
    reads = {kind: ended.ok for kind, ended in counts.by_kind.items() if "READ" in kind}
    records = sum(ok * counts.batch if kind.startswith("BATCH") else ok for kind, ok in reads.items())
    return Ratio() if counts.read_bytes is None else Ratio(counts.read_bytes, records)


# The factors are those of scenarios. Only values count here, so no encoding of a server needs a tolerance.
_SCANNED_ROWS = WorkCounter("rows per scan", _rows_per_scan, tolerance=0.5, factor=1.5)
_READ_BYTES = WorkCounter("bytes per read", _bytes_per_read, tolerance=0.5, factor=3)
EMPTY_READS = WorkCounter("of the reads returned an empty record", _share_of_empty_reads, tolerance=0.02, since=(0, 14))


def _sum_if_known(left: int | None, right: int | None) -> int | None:
    return None if left is None or right is None else left + right


def _sum_target_rate_schedules(left: _RatePoints, right: _RatePoints) -> _RatePoints:
    return tuple((second, rate + more) for (second, rate), (_, more) in zip(left, right, strict=False))


def _sum_request_stage_times(left: _TimesByKind, right: _TimesByKind) -> _TimesByKind:
    return {kind: added((left.get(kind, {}), right.get(kind, {}))) for kind in {**left, **right}}


def _merge_engine_names(left: str, right: str) -> str:
    return "mixed" if left and right and left != right else left or right


def _cap_max_latencies_from_warmup(calls: CallCounts, series: Mapping[str, Series], kind: str) -> CallCounts:
    """Cap the maximum latency of each statement at the maximum of its operation, ``kind``, in ``series``.

    A warm-up can be subtracted from counters, but not from a maximum. If a statement's maximum is 900 ms, but after the
    warm-up the whole operation never took over 20 ms, the 900 ms must come from the warm-up.
    """
    max_ns = max((one.service.max_ns for name, one in series.items() if operation_name_of(name) == kind), default=0)
    statements, key_calls = (
        {text: replace(each, max_ns=min(each.max_ns, max_ns)) for text, each in timed.items() if each.count}
        for timed in (calls.statements, calls.key_calls)
    )
    return replace(calls, statements=statements, key_calls=key_calls)


@dataclass(frozen=True, slots=True)
class PhaseCounts:
    """The cumulative counters of a benchmark phase.

    ``Summary`` has all these fields except ``begun``, and documents them. They are copied by name, so the names must
    match.
    """

    # From the plan: see ``PhasePlan.build_summary``.
    phase: str = make_first_nonempty_field("", work=False)
    clients: int = make_summed_field(default=0, work=False)
    target: float | None = make_optional_mergeable_field(operator.add, work=False)
    targets: _RatePoints = make_mergeable_field(_sum_target_rate_schedules, default=(), work=False)
    batch: int = make_mergeable_field(max, default=1, work=False)
    has_auto_clients: bool = make_mergeable_field(operator.or_, default=False, work=False)
    # Counted while the phase runs.
    begun: int = make_summed_field(default=0, work=False)
    """The number of operations started so far, including those in flight."""
    started_wall_ns: int = make_mergeable_field(min, default=0, work=False)
    elapsed_ns: int = make_mergeable_field(max, default=0, work=False)
    cpu_ns: int = make_summed_field(default=0, work=False)
    accounting: Accounting = make_summed_field(default=Accounting(), work=True)
    by_kind: Mapping[str, Accounting] = make_mergeable_field(
        lambda *both: dict(sorted(added(both).items())), default_factory=dict, work=True
    )
    errors: tuple[ErrorCount, ...] = make_mergeable_field(merge_errors, default=(), work=False)
    integrity_violations: int = make_summed_field(default=0, work=False)
    integrity_missing: int = make_summed_field(default=0, work=False)
    integrity_example: str = make_first_nonempty_field("", work=False)
    empty_reads: int = make_summed_field(default=0, work=EMPTY_READS)
    scanned_rows: int | None = make_mergeable_field(_sum_if_known, default=0, work=_SCANNED_ROWS)
    read_bytes: int | None = make_mergeable_field(_sum_if_known, default=0, work=_READ_BYTES)
    attempts: Attempts | None = make_optional_mergeable_field(operator.add, work=False)
    times: _TimesByKind = make_mergeable_field(_sum_request_stage_times, default_factory=dict, work=False)
    calls: Mapping[str, CallCounts] = make_summed_dict_field(work=True)
    records_by_kind: Mapping[str, int] = make_summed_dict_field(work=False)
    engine: str = make_mergeable_field(_merge_engine_names, default="", work=False)
    why_python: str = make_first_nonempty_field("", work=False)
    ingest_method: str = make_first_nonempty_field("", work=False)
    sql_scenario: str = make_first_nonempty_field("", work=False)
    tpmc_operation: str = make_first_nonempty_field("", work=False)
    # Too large for ``PhaseProgress``. A ``HistogramSink`` receives them once a second.
    series: Mapping[str, Series] = make_summed_dict_field(work=False)
    inner: Mapping[str, Series] = make_summed_dict_field(work=False)
    windows: Sequence[Window] = make_mergeable_field(merged_windows, default=(), work=False)
    # Known when the phase has ended.
    stopped_by: str = make_first_nonempty_field("", work=False)
    scheduled_ns: int = make_mergeable_field(max, default=0, work=False)
    short_batch: int = make_summed_field(default=0, work=False)
    client_load: ClientLoad | None = make_optional_mergeable_field(ClientLoad.merged, work=False)
    stores: Mapping[int, str] = make_mergeable_field(operator.or_, default_factory=dict, work=False)
    connections_per_store: int = make_summed_field(default=0, work=False)
    is_store_size_assumed: bool = make_mergeable_field(operator.or_, default=False, work=False)
    peak_clients: int = make_summed_field(default=0, work=False)
    load_generators: tuple[LoadGenerator, ...] = make_summed_field(default=(), work=False)

    def __add__(self, other: PhaseCounts) -> PhaseCounts:
        """Merge the counts of two load generators that ran at the same time."""
        return merge_fields(self, other)

    def delta_since(
        self, earlier: PhaseCounts, series: Mapping[str, Series], read_modify_write_steps: Mapping[str, Series]
    ) -> PhaseCounts:
        """Subtract an ``earlier`` snapshot of the same phase from these counters, for example to exclude a warm-up.

        Latency histograms cannot be subtracted, so the caller passes those recorded since the snapshot: ``series`` for
        whole operations, and ``read_modify_write_steps`` for the reads and updates inside read-modify-writes.
        """
        start_ns = earlier.elapsed_ns
        part: PhaseCounts = counter_delta(self, earlier)
        errors = merge_errors(self.errors, (replace(error, count=-error.count) for error in earlier.errors))
        windows = (window for window in self.windows if window.start_ns + window.end_ns > 2 * start_ns)
        return replace(
            part,
            batch=self.batch,
            started_wall_ns=self.started_wall_ns + start_ns,
            scheduled_ns=max(0, self.scheduled_ns - start_ns),
            by_kind={kind: ended for kind, ended in part.by_kind.items() if ended.done},
            errors=tuple(error for error in errors if error.count),
            calls={kind: _cap_max_latencies_from_warmup(calls, series, kind) for kind, calls in part.calls.items()},
            series=series,
            inner=read_modify_write_steps,
            windows=[
                replace(one, start_ns=max(0, one.start_ns - start_ns), end_ns=one.end_ns - start_ns) for one in windows
            ],
        )

    def final_counts_after_abort(self, *, planned: int | None, due: int) -> PhaseCounts:
        """Return the final counts of an aborted phase. Operations in flight get an unknown outcome.

        - ``planned``: the number of operations that the complete phase would have run; ``None`` for no limit.
        - ``due``: the number of operations that were scheduled to start before the abort.
        """
        ended = self.accounting
        begun = max(self.begun, ended.done)
        planned = max(begun, due if planned is None else planned)
        dropped = max(0, min(due, planned) - begun)
        rest = Accounting(unknown=begun - ended.done, dropped=dropped, not_started=planned - begun - dropped)
        return replace(self, accounting=replace(ended + rest, planned=planned))
