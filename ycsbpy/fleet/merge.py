"""Merges the reports of all shards of a load or run, as if one load generator had done it all.

Histograms and counts are added, so the percentiles are exact. The verdict is derived from the merged facts.
Reports that do not belong together are rejected.
"""

from dataclasses import replace
from datetime import UTC, datetime
from itertools import chain, pairwise
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.report import conclude
from ycsbpy.config.properties import find_property
from ycsbpy.config.property_class import Section
from ycsbpy.config.shard import UNSHARDED, Shard
from ycsbpy.config.values import AllowedErrors
from ycsbpy.diagnosis.conclusion import metrics_of_merged_shards
from ycsbpy.errors import UsageError
from ycsbpy.measure.collector import truncated_time_series_warnings
from ycsbpy.measure.count_types import LoadGenerator
from ycsbpy.measure.facts import JobFacts, Limits, PhaseFacts, facts_of, with_facts
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.problems import Problem, ProblemKind, has_problem, make_problem, problem_group_key, quote_problem
from ycsbpy.measure.summary import summary_from_counts, to_raw_phase_counts
from ycsbpy.measure.windows import Window, WindowLog
from ycsbpy.report.document import deduplicated_warnings, job_facts_of
from ycsbpy.runner.stop import INTERRUPT, MISTAKE, NO_PROGRESS
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

MAX_START_SKEW_NS = NS_PER_SECOND
"""The largest difference between shards' start times that still counts as a simultaneous start."""

_PER_SHARD_PROPERTIES = {"shard", "startat", "label"}
"""Properties that may differ between shards, in addition to output and connection properties."""


def validate_and_merge_reports(documents: Mapping[str, Document]) -> Document:
    """Validate and merge the reports of all shards. The keys of ``documents`` name the reports in error messages.

    Raises ``UsageError`` if a shard is missing or appears twice, if the reports are not from the same load or run,
    or if the shards never ran at the same time.
    """
    by_shard: dict[Shard, str] = {}
    first_name = next(iter(documents))
    for name, document in documents.items():
        if document.config.get("shard") is None:
            raise UsageError(f"{name}: is a complete {document.command}, not a shard of one")
        shard = Shard.parse(document.config["shard"])
        if shard in by_shard:
            raise UsageError(f"{name}: is shard {shard}, like {by_shard[shard]}")
        by_shard[shard] = name
        if difference := _describe_setting_mismatch(document, documents[first_name]):
            raise UsageError(f"{name}: does not belong to {first_name}: {difference}")
    count = next(iter(by_shard)).count
    if missing := [str(shard) for index in range(count) if (shard := Shard(index, count)) not in by_shard]:
        shards = "shard" if len(missing) == 1 else "shards"
        raise UsageError(f"{shards} {', '.join(missing[:10])}{', …' * (len(missing) > 10)} missing")
    _check_shards_overlap(documents)
    merged = merge_shard_reports(
        {shard: documents[by_shard[shard]] for shard in sorted(by_shard, key=lambda one: one.index)}
    )
    phases = (
        with_facts(phase, limits=_limits_in_reports(phase, next(iter(documents.values())))) for phase in merged.phases
    )
    return conclude(replace(merged, phases=tuple(phases)))


def merge_shard_reports(documents: Mapping[Shard, Document], timeline: WindowLog | None = None) -> Document:
    """Merge the facts in the reports of several load generators, without checking that they are from the same run.

    Pass ``timeline`` if their per-second metrics were already merged during the run.
    """
    first = max(documents.values(), key=lambda document: bool(document.driver))  # a lost worker has no driver info
    titles = dict.fromkeys(phase.phase for document in documents.values() for phase in document.phases)
    events = sorted(
        {event for document in documents.values() for event in document.events}, key=lambda event: event.wall_ns
    )
    phases = tuple(_merge_phase(title, documents, timeline if title == first.command else None) for title in titles)
    facts = {shard: job_facts_of(document) for shard, document in documents.items()}
    observed = _merge_problems({shard: one.observed for shard, one in facts.items()})
    passed_checks = (check for one in facts.values() for check in one.passed_checks)
    closing_ns = max(one.closing_ns for one in facts.values())
    return replace(
        first,
        config={name: value for name, value in first.config.items() if name != "shard"},
        everything={**first.everything, "shard": ""},
        phases=phases,
        events=tuple(events),
        warnings=tuple(line for document in documents.values() for line in deduplicated_warnings(document)),
        _facts=JobFacts(tuple(observed), tuple(dict.fromkeys(passed_checks)), closing_ns=closing_ns),
        written_at=datetime.now(UTC).isoformat(timespec="seconds"),
    )


def _check_shards_overlap(documents: Mapping[str, Document]) -> None:
    """Raise ``UsageError`` if the database never had the load of all shards, which the merged result would claim."""
    parts = {name: phase for name, one in documents.items() for phase in one.phases if phase.phase == one.command}
    if len(parts) < 2:
        return
    last = max(parts, key=lambda name: parts[name].started_wall_ns)
    first = min(parts, key=lambda name: parts[name].started_wall_ns + parts[name].elapsed_ns)
    late_ns = parts[last].started_wall_ns - parts[first].started_wall_ns
    start_times = {document.everything.get("startat", "") for document in documents.values()}
    has_common_start = len(start_times) == 1 and "" not in start_times
    if has_common_start and late_ns <= MAX_START_SKEW_NS:  # a tiny shard may end within the skew
        return
    if (gap_ns := late_ns - parts[first].elapsed_ns) > 0:
        raise UsageError(
            f"{first}: ended {gap_ns / NS_PER_SECOND:,.1f} s before {last} began, so the shards never ran together; "
            "run them again with the same --start-at"
        )


def _describe_setting_mismatch(document: Document, first: Document) -> str:
    """Describe the first setting that must match across shards but differs in two reports. Empty if all match."""
    pairs = {"command": (document.command, first.command), "database": (document.database, first.database)}
    pairs |= {"profile": (document.profile, first.profile), "seed": (str(document.seed), str(first.seed))}
    shards = [Shard.parse(one.config.get("shard", str(UNSHARDED))).count for one in (document, first)]
    pairs["number of shards"] = (str(shards[0]), str(shards[1]))
    for name in sorted({*document.everything, *first.everything} - _PER_SHARD_PROPERTIES - {"seed"}):
        entry = find_property(name)
        if entry is None or entry.section in (Section.RECORDS, Section.OPERATIONS, Section.RUN):
            pairs[name] = (document.everything.get(name, ""), first.everything.get(name, ""))
    for name, (actual, expected) in pairs.items():
        if actual != expected:
            return f"{name} is {actual or 'unset'} instead of {expected or 'unset'}"
    return ""


def _merge_phase(title: str, documents: Mapping[Shard, Document], timeline: WindowLog | None) -> Summary:
    parts = {shard: phase for shard, document in documents.items() for phase in document.phases if phase.phase == title}
    begun = [part.started_wall_ns for part in parts.values()]
    first, *others = (
        replace(
            to_raw_phase_counts(with_load_generator_info(shard, documents[shard], part)),
            windows=align_time_series(part, min(begun)),
        )
        for shard, part in parts.items()
    )
    merged = summary_from_counts(sum(others, first))
    if watching := next((part for part in parts.values() if part.region_counts), None):  # only one shard asks PD
        late_s = (watching.started_wall_ns - merged.started_wall_ns) / NS_PER_SECOND
        counts = tuple(replace(one, second=one.second + late_s) for one in watching.region_counts)
        merged = replace(merged, region_counts=counts)
    merged = replace(merged, write_check=next((part.write_check for part in parts.values() if part.write_check), None))
    reasons = {part.stopped_by for part in parts.values()}
    if worst := next((reason for reason in (INTERRUPT, NO_PROGRESS, MISTAKE) if reason in reasons), ""):
        merged = replace(merged, stopped_by=worst)  # the others may have ended at their time limit
    ended_ns = max(part.started_wall_ns + part.elapsed_ns for part in parts.values())
    seen = [*_merge_problems({shard: facts_of(part).observed for shard, part in parts.items()})]
    if timeline:
        merged = replace(merged, windows=timeline)
        seen += truncated_time_series_warnings(timeline)
    if max(begun) - min(begun) > MAX_START_SKEW_NS:
        # Otherwise the rate would look higher than it was at any time.
        merged = replace(merged, elapsed_ns=ended_ns - min(begun))
        apart = (max(begun) - min(begun)) / NS_PER_SECOND
        seen.append(
            make_problem(ProblemKind.NOT_TOGETHER, f"the shards began up to {apart:,.1f} s apart; use --start-at")
        )
    early = [str(shard) for shard, part in parts.items() if worst and part.stopped_by == worst]
    if 0 < len(early) < len(parts):
        seen.append(make_problem(ProblemKind.ENDED_EARLY, f"shard {', '.join(early)}; the load was lower from then on"))
    without = [shard for shard in documents if shard not in parts]
    seen += [make_problem(ProblemKind.SHARD_MISSING, f"shard {shard} has measured nothing") for shard in without]
    document = next(iter(documents.values()))
    if points := next((part.targets for part in parts.values() if part.targets), ()):
        merged = replace(merged, targets=tuple((at, rate * len(documents)) for at, rate in points))
    if target := float(document.everything["target"]):
        merged = replace(merged, target=target)  # the sum of the parts has rounding errors
    is_wanted = document.everything.get("diagnosis") == "true" and any(
        "pd" in one.cluster for one in documents.values()
    )
    all_facts = [facts_of(part) for part in parts.values()]
    facts = PhaseFacts(
        replace(all_facts[0].limits, allowed_misses=_fewest_allowed_misses(all_facts)),
        tuple(seen),
        breaks=tuple(each for one in all_facts for each in one.breaks),
        covers_all_shards=not without and not has_problem(seen, ProblemKind.WORKER_LOST),
        store_changes=tuple(change for one in all_facts for change in one.store_changes),
        downtimes_ns=tuple(each for one in all_facts for each in one.downtimes_ns),
    )
    recorded = metrics_of_merged_shards(merged, parts.values(), is_expected=is_wanted)
    return replace(merged, diagnosis=recorded, _facts=facts)


def align_time_series(summary: Summary, origin_ns: int) -> Sequence[Window]:
    """Pad a load generator's time series with empty intervals at the front, so that it begins at ``origin_ns``.

    ``origin_ns`` is the start time of the earliest load generator.
    """
    late_ns = summary.started_wall_ns - origin_ns
    if late_ns < MAX_START_SKEW_NS:
        return summary.windows
    seconds = late_ns // NS_PER_SECOND
    ends = [late_ns * second // seconds for second in range(seconds + 1)]
    empty = (Window(start, end) for start, end in pairwise(ends))
    return WindowLog(
        chain(
            empty,
            (replace(one, start_ns=one.start_ns + late_ns, end_ns=one.end_ns + late_ns) for one in summary.windows),
        )
    )


def with_load_generator_info(shard: Shard | str, document: Document, summary: Summary) -> Summary:
    """Add the load generator's host, throughput and CPU use to a shard's summary, if they are missing."""
    if summary.load_generators:
        return summary
    host = str(document.environment.get("hostname", ""))
    cpus = summary.cpu_ns / max(1, summary.elapsed_ns)
    generator = LoadGenerator(str(shard), host, summary.throughput, cpus, summary.client_load)
    return replace(summary, load_generators=(generator,))


def _fewest_allowed_misses(shards: Iterable[PhaseFacts]) -> AllowedErrors | None:
    """Return the strictest limit, because only a shard that had misses has found out how many are allowed."""
    limits = filter(None, (shard.limits.allowed_misses for shard in shards))
    return min(limits, key=lambda limit: (limit.count, limit.percent or 0), default=None)


def _limits_in_reports(phase: Summary, document: Document) -> Limits:
    """Return the limits for a merged phase, from the settings that a shard's report has stored."""

    def value(name: str) -> object:
        entry = find_property(name)
        assert entry is not None
        return entry.parse(document.everything[name])

    allowed, give_up = value("allowerrors"), value("giveupafter")
    assert isinstance(allowed, AllowedErrors)
    assert isinstance(give_up, float)
    texts = document.everything.get("slo", "").split(",") if phase.phase == document.command else ()
    slos = tuple(map(Objective.parse, filter(None, texts)))
    return replace(
        facts_of(phase).limits,
        allowed_errors=allowed,
        give_up_after_s=give_up,
        slos=slos,
        has_rate_slo=any(slo.figure == "rate" for slo in slos),
    )


def _merge_problems(problems: Mapping[Shard, Iterable[Problem]]) -> Iterable[Problem]:
    """Merge the shards' problems, and name the affected shards unless all are affected. Similar warnings are
    combined."""
    groups: dict[object, dict[Shard, Problem]] = {}
    for shard, having in problems.items():
        for problem in having:
            is_listed_for_each = problem.exit_code and problem.kind != ProblemKind.GAVE_UP
            key: object = problem if is_listed_for_each else problem_group_key(problem)
            groups.setdefault(problem if shard in groups.get(key, ()) else key, {})[shard] = problem
    for group in groups.values():
        (shard, problem), *others = group.items()
        if len(set(group.values())) > 1 and problem.kind != ProblemKind.DELAYED_BY_PYTHON:
            yield quote_problem(problem, f"shard {shard}", f"; similar in {format_count(len(others), 'other shard')}")
        elif len(group) < len(problems):
            yield quote_problem(problem, f"shard {', '.join(map(str, group))}")
        else:
            yield problem
