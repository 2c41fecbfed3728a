"""Merges the reports of independent load generators that ran at the same time, by the wall clock.

Unlike shards, they can have different workloads, limits and SLOs. So each keeps its own verdicts.
"""

from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import UsageError
from ycsbpy.fleet.merge import align_time_series, with_load_generator_info
from ycsbpy.measure.overview import in_records
from ycsbpy.measure.problems import quote_problem
from ycsbpy.measure.summary import summary_from_counts, to_raw_phase_counts
from ycsbpy.report.document import deduplicated_warnings, replace_document_fields
from ycsbpy.wording import format_rate

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document


def merge_concurrent_reports(documents: Mapping[str, Document]) -> Document:
    """Merge reports, given by their names. Raises ``UsageError`` unless they are alike and all overlap in time."""
    parts = _measured_phases(documents)
    notes = [_describe_overlap(parts.values())]
    origin_ns = min(part.started_wall_ns for part in parts.values())
    counts = []
    for part in parts.values():
        late_ns = round(part.started_wall_ns - origin_ns, -9)  # whole seconds, because a window cannot be split
        windows = align_time_series(part, part.started_wall_ns - late_ns)
        counts.append(replace(to_raw_phase_counts(part), windows=windows))
    elapsed_ns = max(map(_end_ns, parts.values())) - origin_ns
    mean_targets = [one.target * one.elapsed_ns / elapsed_ns for one in parts.values() if one.target is not None]
    merged = replace(
        summary_from_counts(sum(counts[1:], counts[0])),
        elapsed_ns=elapsed_ns,
        scheduled_ns=0,
        target=sum(mean_targets) if len(mean_targets) == len(parts) else None,
        targets=(),
    )
    if 0 < len(mean_targets) < len(parts):
        notes.append("only some reports have a target rate, so merged latencies omit the wait before sending")
    first_name, first = next(iter(documents.items()))
    if settings := {name for one in documents.values() for name, _ in one.config.items() ^ first.config.items()}:
        notes.append(f"the reports differ in {', '.join(sorted(settings))}; the settings are those of {first_name}")
    problems = []
    for name, document in documents.items():
        notes += [f"{name}: {line}" for line in deduplicated_warnings(document)]
        problems += [quote_problem(one, name) for one in document.headlines]
    clients = {"threadcount": str(merged.clients)}
    first = replace(first, config={**first.config, **clients}, everything={**first.everything, **clients})
    first = replace(first, environment={**first.environment, "merged_seeds": _list_seeds(documents)})
    return replace_document_fields(first, phases=(merged,), warnings=tuple(notes), problems=tuple(problems), proofs=())


def _list_seeds(documents: Mapping[str, Document]) -> list[str]:
    """Return each run's seed and the name of its report. A report may itself be merged from several."""
    seeds = []
    for name, document in documents.items():
        seeds += document.environment.get("merged_seeds", [f"{document.seed} ({name})"])
    return seeds


def _measured_phases(documents: Mapping[str, Document]) -> dict[str, Summary]:
    parts: dict[str, Summary] = {}
    kinds, names_by_run = set(), dict[object, str]()
    for name, document in documents.items():
        if document.capacity is not None or not document.phases or document.phases[-1].phase != document.command:
            raise UsageError(f"{name}: has no measured load or run to merge")
        part = parts[name] = with_load_generator_info(name, document, document.phases[-1])
        kinds.add((document.command, document.database, part.batch, bool(part.sql_scenario)))
        if len(kinds) > 1:
            raise UsageError(f"{name}: differs from the others in its command, database, batch size or use of SQL")
        for generator in part.load_generators:
            if (other := names_by_run.setdefault((generator.throughput, generator.cpu), name)) != name:
                raise UsageError(f"{name}: contains the same {document.command} as {other}")
    return parts


def _end_ns(part: Summary) -> int:
    return part.started_wall_ns + part.elapsed_ns


def _describe_overlap(parts: Collection[Summary]) -> str:
    """Say when all load generators ran, and their throughput in that time. Raises ``UsageError`` if they never did."""
    begin_ns, end_ns = max(part.started_wall_ns for part in parts), min(map(_end_ns, parts))
    seconds = (end_ns - begin_ns) / NS_PER_SECOND
    if seconds <= 0:
        raise UsageError(f"these reports are not shards, and one ended {-seconds:,.1f} s before another began")
    operations = 0.0
    unit = "ops"
    for part in parts:
        unit = part.glance(records=True).unit
        for window in part.windows:
            inside_ns = min(window.end_ns, end_ns - part.started_wall_ns)
            inside_ns -= max(window.start_ns, begin_ns - part.started_wall_ns)
            if inside_ns > 0 and window.get() is not None:
                count = in_records(window.glance(block_sizes=part.block_sizes), part.batch).count
                operations += count * inside_ns / (window.end_ns - window.start_ns)
    begin = datetime.fromtimestamp(begin_ns / NS_PER_SECOND, UTC)
    return (
        f"the reports overlap for {seconds:,.1f} s from {begin:%H:%M:%S} UTC, "
        f"at {format_rate(operations / seconds)} {unit}/s; "
        "the other metrics cover the time from the first start to the last end"
    )
