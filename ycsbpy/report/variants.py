"""Many runs as one result: the runs of each variant, its figures, and which variant is the best."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from ycsbpy.config.properties import PROPERTIES
from ycsbpy.errors import ObjectiveMissed, RunError
from ycsbpy.measure.capacity import Limit
from ycsbpy.measure.problems import Problem
from ycsbpy.ops import TOTAL
from ycsbpy.report.comparison_rows import change_text
from ycsbpy.report.measured import differing
from ycsbpy.report.subject import Subject
from ycsbpy.report.why import is_too_short
from ycsbpy.statistics.comparison import RATE, Speed, compare, typical

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.measure.capacity import Capacity
    from ycsbpy.report.document import Document
    from ycsbpy.report.measured import NamedDocument
    from ycsbpy.statistics.comparison import Estimate, Range

__all__ = ["WORKLOAD", "Point", "Variant", "best_variants", "deciding_figure", "grouped", "name_of"]

WORKLOAD = "workload"
_RANKS = (50.0, 99.0, 99.9)
_LEVEL = 0.05
_LIMITS = {Limit.CLIENT: "This client", Limit.MAX_RATE: "--max-rate"}


@dataclass(frozen=True, slots=True)
class Point:
    """What is kept of one report, so that hundreds fit into memory. ``figures`` has ``rate``, ``p99``, ``READ.p99`` and
    so on. A run with a ``failure`` has none, unless it only missed an objective."""

    file: str
    failure: Problem | None = None
    figures: Mapping[str, Estimate] = field(default_factory=dict)
    label: str = ""
    started_s: float = 0.0
    settings: Mapping[str, str] = field(default_factory=dict, repr=False)
    errors: int = 0
    target: float | None = None
    limit: str = ""
    """What limited the run, in a few words. ``why`` has the evidence."""
    why: str = ""
    warnings: tuple[Problem, ...] = ()
    capacity: Capacity | None = None
    is_embedded: bool = False
    is_private: bool = False
    subject: Subject | None = field(default=None, repr=False)
    _made_by: tuple[str, ...] = field(default=(), repr=False)
    """The version of ycsbpy, and the properties that it knew: builds between two releases differ only in these."""

    @classmethod
    def of(cls, named: NamedDocument) -> Point:
        """Take the figures of a report."""
        document, failure = named.document, named.failure
        cluster = "embedded" if document.is_embedded else document.cluster.get("pd", document.database)
        point = cls(
            named.name,
            failure or (None if named.has_figures else Problem("Failed", "nothing succeeded", RunError.exit_code)),
            label=named.label,
            started_s=named.started_s,
            settings={**named.settings, "command": document.command, "cluster": cluster},
            errors=sum(run.accounting.failed + run.accounting.unknown for run in document.phases[-1:]),
            warnings=tuple(problem for problem in document.headlines if not problem.exit_code),
            capacity=document.capacity,
            is_embedded=document.is_embedded,
            is_private=document.is_private,
            subject=Subject.of(document),
            _made_by=_version_of(document),
        )
        if not named.has_figures or (failure and failure.exit_code != ObjectiveMissed.exit_code):
            return point
        figures = {RATE: named.rate()}
        for kind in (TOTAL, *sorted(named.kinds)):
            found = named.latencies(kind, _RANKS, _LEVEL)
            figures |= {f"{kind}.p{rank:g}".removeprefix(f"{TOTAL}."): found[rank] for rank in _RANKS}
        limit, why = _limit(named)
        return replace(
            point, figures=figures, target=None if point.capacity else named.run.target, limit=limit, why=why
        )


def _version_of(document: Document) -> tuple[str, ...]:
    known = [entry.name for entry in PROPERTIES if not entry.ignored and entry.name in document.everything]
    return (str(document.environment.get("versions", {}).get("ycsbpy")), *known)


def _limit(named: NamedDocument) -> tuple[str, str]:
    run, capacity = named.run, named.document.capacity
    why = " ".join(map(str, run.findings))
    if capacity is not None and capacity.limit in _LIMITS:
        return _LIMITS[capacity.limit], why
    if run.findings:
        return run.findings[0].title, why
    if capacity is not None:
        return capacity.objective, ""
    if run.client_load is not None and run.client_load.is_limit and not is_too_short(run):
        return "This client", ""
    if run.target and not named.missed_target:
        return "The target rate", ""
    return "too short to tell" if is_too_short(run) else "unknown", ""


@dataclass(frozen=True)
class Variant:
    """The runs with the same ``values``. ``missing`` further ones are planned."""

    values: Mapping[str, str]
    points: tuple[Point, ...]
    missing: int = 0

    @property
    def name(self) -> str:
        return name_of(self.values)

    @property
    def failures(self) -> list[Problem]:
        return [point.failure for point in self.points if point.failure]

    @property
    def limit(self) -> str:
        """What limited most of its runs."""
        return "".join(text for text, _ in Counter(each.limit for each in self.points if each.limit).most_common(1))

    @cached_property
    def figures(self) -> dict[str, Range]:
        """The figures of its points together, with their 95 % intervals. Latencies are in nanoseconds."""
        names = dict.fromkeys(name for point in self.points for name in point.figures)
        return {name: typical(self.estimates(name), _LEVEL) for name in names}

    def estimates(self, name: str) -> list[Estimate]:
        """One figure of each run that has it."""
        return [point.figures[name] for point in self.points if name in point.figures]


def name_of(values: Mapping[str, str]) -> str:
    """``workload=a threadcount=8``"""
    return " ".join(value if name == "label" else f"{name}={value}" for name, value in values.items()) or "all runs"


def grouped(points: Sequence[Point]) -> tuple[Variant, ...]:
    """Find the variants among reports. Labels make variants if each has several runs; otherwise they may just name the
    build of each night."""
    points = sorted(points, key=lambda point: point.started_s)
    names = differing([point.settings for point in points])
    if min(Counter(point.label for point in points).values()) > 1:
        names.append("label")

    def groups(by: Sequence[str]) -> dict[tuple[str, ...], list[Point]]:
        found: dict[tuple[str, ...], list[Point]] = {}
        for point in points:
            values = (point.label if name == "label" else point.settings.get(name, "") for name in by)
            found.setdefault(tuple(value or "unset" for value in values), []).append(point)
        return found

    count = len(groups(names))
    has_labels = all(point.label for point in points) and len(groups(["label"])) == len(groups([*names, "label"]))
    for name in sorted(
        names, key=lambda name: name in ("command", WORKLOAD)
    ):  # keep those that tell the variants apart
        if len(groups(fewer := [other for other in names if other != name])) == count:
            names = fewer
    if has_labels and len(groups(["label"])) == count > 1:
        names = ["label"]
    found = sorted(groups(names).items(), key=lambda group: [_number(value) for value in group[0]])
    return tuple(Variant(dict(zip(names, values, strict=True)), tuple(runs)) for values, runs in found)


def _number(text: str) -> float:
    return float(text) if text.replace(".", "", 1).isdecimal() else 0.0


def best_variants(variants: Sequence[Variant]) -> Iterator[tuple[Variant | None, str]]:
    """The best variant, or ``None`` if that is too close to call, with a sentence. Each workload has its own, unless
    only the workload varies. A variant with a failed run is not the best."""
    contests: dict[tuple[str, str], list[Variant]] = {}
    for variant in variants:
        if variant.points and not variant.failures:
            workload = variant.values.get(WORKLOAD, "") if len(variant.values) > 1 else ""
            contests.setdefault((variant.points[0].settings["command"], workload), []).append(variant)
    for (_, workload), rivals in contests.items():
        if len(rivals) > 1:
            yield _best(rivals, workload)


def deciding_figure(variants: Sequence[Variant]) -> str:
    """The highest rate wins; at one target rate, the lowest p99."""
    targets = {point.target for variant in variants for point in variant.points if point.figures}
    return "p99" if len(targets) == 1 and None not in targets else RATE


def _best(rivals: Sequence[Variant], workload: str) -> tuple[Variant | None, str]:
    def name(variant: Variant) -> str:
        return name_of({name: value for name, value in variant.values.items() if not workload or name != WORKLOAD})

    figure, where = deciding_figure(rivals), ""
    if workload:
        where = f" for {workload}" if workload.startswith(WORKLOAD) else f" for workload {workload}"
    by_rate = figure == RATE
    first, *others = sorted(rivals, key=lambda variant: variant.figures[figure].value, reverse=by_rate)
    level = 2 * _LEVEL / len(rivals)  # any of them could be ahead by chance
    changes = [
        compare(each.estimates(figure), first.estimates(figure), level, more_is_faster=by_rate) for each in others
    ]
    if close := [each for each, change in zip(others, changes, strict=True) if change.speed is not Speed.FASTER]:
        names = ", ".join(map(name, [first, *close[:3]])) + f" and {len(close) - 3} more" * (len(close) > 3)
        return None, f"Best {figure}{where}: too close to call ({names})"
    return first, f"Best {figure}{where}: {name(first)} ({change_text(changes[0].change)} against {name(others[0])})"
