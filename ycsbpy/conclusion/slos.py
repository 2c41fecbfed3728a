"""Judges the SLOs of a phase, including the operations that its latencies leave out.

A percentile describes only the operations that were sent. A closed loop sends none during a downtime, and an open loop
that misses its target puts less load on the database than was asked for. Either can miss a latency SLO whose figure is
within the limit.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.facts import facts_of, with_facts
from ycsbpy.measure.summary import has_missed_target
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.wording import format_latency, format_seconds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.objectives import Verdict
    from ycsbpy.measure.summary import Summary


def with_slo_verdicts(summary: Summary) -> Summary:
    """Return the summary with a verdict for each SLO that names no period."""
    limits = facts_of(summary).limits
    verdicts = [slo.judge(summary) for slo in limits.slos]
    kinds = {slo.kind for slo in limits.slos if slo.is_for_latency}
    if kinds and summary.target is None:
        summary = _with_measured_downtime(summary, kinds)
        shards = facts_of(summary).downtimes_ns
        for number, verdict in enumerate(verdicts):
            lengths_ns = [ns for shard in shards for ns in shard.get(verdict.objective.kind.upper(), ())]
            verdicts[number] = with_downtime_counted(verdict, lengths_ns, summary.seconds, len(shards))
    elif kinds and not limits.has_rate_slo and has_missed_target(summary):
        verdicts = [one.overruled("the target rate was missed") for one in verdicts]
    return replace(summary, objectives=tuple(verdicts))


def _with_measured_downtime(summary: Summary, kinds: set[str]) -> Summary:
    """Attach the downtime of these kinds. A result that is merged from files has that of its shards instead."""
    index = get_time_series_cache(summary.windows)
    if not index.success_gaps:
        return summary
    from ycsbpy.measure.outages.unsent_operations import list_downtimes_ns

    whole = range(index.sending_window_count)
    by_kind = {kind.upper(): list_downtimes_ns(summary, kind, whole, steady=whole) for kind in sorted(kinds)}
    return with_facts(summary, downtimes_ns=(by_kind,))


def with_downtime_counted(verdict: Verdict, lengths_ns: Sequence[int], seconds: float, shards: int = 1) -> Verdict:
    """Miss a latency SLO if requests that had kept arriving during the stretches of downtime would have missed it.

    Such a request waits for the end of its stretch. ``lengths_ns`` has the stretches of all ``shards`` in ``seconds``.
    """
    slo = verdict.objective
    if not (slo.is_for_latency and lengths_ns and seconds):
        return verdict
    whole_ns = shards * seconds * NS_PER_SECOND
    downtime = f"a downtime of {format_seconds(sum(lengths_ns) / shards / NS_PER_SECOND)}"
    if (allowed_share := slo.allowed_violation_fraction) is None:
        mean_wait_ns = sum(ns * ns / 2 for ns in lengths_ns) / whole_ns
        if mean_wait_ns > slo.limit:
            return verdict.overruled(f"{downtime} would have delayed requests by {format_latency(mean_wait_ns)}")
        return verdict
    late_share = sum(max(0, ns - slo.limit) for ns in lengths_ns) / whole_ns
    if late_share > allowed_share:
        return verdict.overruled(f"{downtime} would have made {100 * late_share:.3g}% of the requests late")
    return verdict
