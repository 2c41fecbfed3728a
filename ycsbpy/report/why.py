"""Formats a phase's diagnosis as the few lines that results show under "Why"."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.masking import safe_text
from ycsbpy.config.values import printable
from ycsbpy.measure.diagnosis import (
    CLIENT_WAIT_PARTS,
    FEW_CLIENTS,
    IN_STORES,
    MIN_DIAGNOSED_DURATION_S,
    SERVER_WAIT_PARTS,
    SLOW_STORES,
    TIDB_STORE_WAIT_PARTS,
    UNATTRIBUTED_PARTS,
    UNEXPLAINED_TIME,
    counters_of,
    dominant_call_of,
    explained_operation,
)
from ycsbpy.measure.problems import PROBLEM_KIND_BY_RULE, ProblemKind, has_problem
from ycsbpy.measure.silences import total_stall_ns
from ycsbpy.ops import TOTAL
from ycsbpy.wording import duration, per_second

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.measure.diagnosis import Breakdown, DominantCall, Finding
    from ycsbpy.measure.summary import Summary

__all__ = ["Lead", "is_too_short", "shown_breakdowns", "shown_findings", "shown_gap", "where_time_went", "why_lines"]

_LATENCY_PART_GROUPS = {
    "waiting in the client": ("client", *CLIENT_WAIT_PARTS),
    "in the scenario's own code or sleep": ("scenario",),
    "in the network": ("network",),
    "for timestamps": ("timestamps",),
    "in locks and retries": ("locks", "retries"),
    "in the stores": (*IN_STORES, *TIDB_STORE_WAIT_PARTS),
    "in TiDB or its calls": ("tidb",),
    "running in the server": ("running",),
    "waiting in the server": SERVER_WAIT_PARTS,
    "unexplained": ("unexplained",),
    "in the network or unexplained": ("rest",),
    "in the server or unexplained": ("server",),
    "waiting for its calls": ("calls",),
}
_AWAITED = {
    "client": "for a free client",
    "python": "for Python",
    "engine": "for its engine",
    "core": "for a core",
    "lock_waits": "for locks",
    "log": "for the log",
    "replicas": "for replicas",
    "disk": "for the disk",
    "queues": "for its turn",
    "sleep": "while it sleeps",
    "quota": "for its resource group",
}
_NOT_DIVIDED = (*UNATTRIBUTED_PARTS, "rest", "calls")
_MIN_SHOWN_FRACTION = 0.1
_MAX_PART_GROUPS_SHOWN = 3
_NOTABLE_GAP_NS = 2_000_000
_SERVER_WORK, _LONG_WORK_NS = ("running", "tidb"), 2_000_000
_ABOUT_NO_CALL = (FEW_CLIENTS, "client_cpu", "other_programs", "other_traffic", "ddl_job")
_WITHOUT_CAUSE = (*_ABOUT_NO_CALL, UNEXPLAINED_TIME, SLOW_STORES)
_MAX_STATEMENT_CHARS = 220
_MAX_SOURCE_LOCATIONS = 3


class Lead(NamedTuple):
    """The opening text of a diagnosis, on where the time went.

    ``statement`` is shown on its own line, between ``before`` and ``after``.
    """

    before: str
    statement: str = ""
    after: str = ""


def why_lines(summary: Summary) -> list[tuple[str, str]]:
    """Return (title, text) pairs for the latency breakdown, each bottleneck, and what could not be measured."""
    diagnosis = summary.diagnosis
    if diagnosis is None:
        return []
    lines = [*_lead(summary), *map(str, shown_findings(summary))]
    if gap := shown_gap(summary):
        lines.append(f"Not measured: {gap}.")
    return [("Why", safe_text(line)) for line in lines if line]


def shown_gap(summary: Summary) -> str:
    """Describe what the diagnosis could not measure, if that matters; otherwise empty.

    It matters if no cause was found and at least half of the latency is unattributed.
    """
    diagnosis = summary.diagnosis
    if diagnosis is None or any(each.rule not in _WITHOUT_CAUSE for each in diagnosis.findings):
        return ""
    times = diagnosis.missed or diagnosis.breakdowns
    min_ns = 0 if counters_of(diagnosis) is None else _NOTABLE_GAP_NS
    unknown = ((_of(each, (*_NOT_DIVIDED, *IN_STORES, *TIDB_STORE_WAIT_PARTS, "tidb")), each.mean_ns) for each in times)
    return diagnosis.gap if not times or any(ns >= max(min_ns, mean_ns / 2) for ns, mean_ns in unknown) else ""


def _lead(summary: Summary) -> list[str]:
    before, statement, after = where_time_went(summary)
    return [before, f"  {statement}", after] if statement else [before]


def is_too_short(summary: Summary) -> bool:
    """Whether the phase was too short to show a bottleneck. During start-up, the client always looks busy."""
    return summary.seconds < MIN_DIAGNOSED_DURATION_S or (summary.diagnosis is not None and summary.diagnosis.is_short)


def shown_findings(summary: Summary) -> list[Finding]:
    """Return the findings that are not already reported as problems, such as a restart or too few clients."""
    reported = {rule for rule, kind in PROBLEM_KIND_BY_RULE.items() if has_problem(summary.problems, kind)}
    if has_problem(summary.problems, ProblemKind.TARGET_MISSED):
        reported.add(FEW_CLIENTS)
    return [finding for finding in summary.findings if finding.rule not in reported]


def shown_breakdowns(summary: Summary) -> list[Breakdown]:
    """Select the latency breakdowns to show; none if the phase was too short.

    Operations that missed an SLO come first. Otherwise this is the operation that the diagnosis explains, or the one
    with the most total time.
    """
    diagnosis = summary.diagnosis
    if diagnosis is None or diagnosis.is_short or not diagnosis.breakdowns:
        return []
    shown = list(diagnosis.missed)
    if not shown or any(each.of("calls") > each.mean_ns / 2 for each in shown):  # calls are broken down only in total
        explained = [each for each in diagnosis.breakdowns if each.operation == explained_operation(diagnosis)]
        shown.append(max(explained or diagnosis.breakdowns, key=lambda each: each.count * each.mean_ns))
    return shown


def where_time_went(summary: Summary) -> Lead:
    """Describe where the main operations spent their time, or state that the phase was too short for that."""
    diagnosis, shown = summary.diagnosis, shown_breakdowns(summary)
    if diagnosis is not None and diagnosis.is_short and summary.accounting.ok:
        return Lead(_too_short(summary))
    if diagnosis is None or not shown:
        return Lead("")
    # A capacity search diagnoses the step that overloaded the database.
    rate = "" if diagnosis.rate == summary.throughput else f" at {per_second(diagnosis.rate)} ops/s"
    times, endings = ". ".join(_sentence(each, rate) for each in shown), [diagnosis.ruled_out]
    is_scenario_time = any(each.of("scenario") > each.mean_ns / 2 for each in shown)
    if summary.accounting.ok and not (diagnosis.findings or is_scenario_time or total_stall_ns(summary)):
        endings.append("No bottleneck stands out")
    ending = " ".join(f"{sentence}." for sentence in endings if sentence)
    subject = dominant_call_of(diagnosis)
    is_only_call = subject is not None and subject.share >= 1 - _MIN_SHOWN_FRACTION and subject.per_operation < 2
    works_long = any(_of(each, _SERVER_WORK) >= _LONG_WORK_NS for each in shown)
    is_about_call = works_long or any(each.rule not in _ABOUT_NO_CALL for each in diagnosis.findings)
    if subject is None or (is_only_call and not is_about_call):
        return Lead(f"{times}. {ending}".strip())
    is_one_word = " " not in subject.text
    text = times + _format_call_fraction(subject) + _name_of(subject, is_one_word=is_one_word)
    if is_one_word:
        return Lead(f"{text}. {ending}".strip())
    return Lead(f"{text}:", printable(subject.text, _MAX_STATEMENT_CHARS), ending)


def _too_short(summary: Summary) -> str:
    if summary.phase == "load":
        return "The load was too short to find a bottleneck."
    return "The run was too short to find a bottleneck" + ("." if summary.stopped_by else "; try --duration 10s.")


def _format_call_fraction(subject: DominantCall) -> str:
    if subject.server_share:
        return f". The server spends {subject.server_share:.0%} of its time on "
    if subject.share >= 1 - _MIN_SHOWN_FRACTION / 2:
        return ". That is "
    return f". {subject.share:.0%} of {subject.operation}'s service time is "


def _name_of(subject: DominantCall, *, is_one_word: bool) -> str:
    name = subject.text if is_one_word else "this statement"
    if subject.text == "commit":
        name = "its commit"
    if subject.places:
        name += f" ({', '.join(sorted(subject.places, key=lambda location: (len(location), location))[:_MAX_SOURCE_LOCATIONS])})"
    return f"{name}, sent {subject.per_operation:,.0f} times" if subject.per_operation >= 2 else name


def _sentence(time: Breakdown, rate: str) -> str:
    """Describe an operation's mean latency and its largest parts in one sentence."""
    name = "An operation" if time.operation == TOTAL else time.operation
    text = f"{name} takes {duration(time.mean_ns)} on average{rate}"
    if _of(time, _NOT_DIVIDED) >= (1 - _MIN_SHOWN_FRACTION / 2) * time.mean_ns and not time.of("unexplained"):
        return text
    groups = sorted(_LATENCY_PART_GROUPS, key=lambda group: -_of(time, _LATENCY_PART_GROUPS[group]))[
        :_MAX_PART_GROUPS_SHOWN
    ]
    shown = [group for group in groups if _of(time, _LATENCY_PART_GROUPS[group]) >= _MIN_SHOWN_FRACTION * time.mean_ns]
    if time.of("client") > time.service_ns:  # the second-largest part explains why no client is free
        shown = groups[:2]
    return f"{text}: " + ", ".join(_format_part_group(time, group) for group in shown or groups[:1])


def _format_part_group(time: Breakdown, group: str) -> str:
    """Format one group of latency parts, as in ``27 ms waiting in the server for locks``."""
    ns, largest = _of(time, _LATENCY_PART_GROUPS[group]), max(_LATENCY_PART_GROUPS[group], key=time.of)
    text = f"{duration(ns)} {'unexplained' if largest == 'rest' and time.of('network') else group}"
    if largest not in _AWAITED or time.of(largest) < ns / 2:
        return text
    return f"{text} {_AWAITED[largest]}" if time.of(largest) >= 0.9 * ns else f"{text} (mostly {_AWAITED[largest]})"


def _of(time: Breakdown, parts: Iterable[str]) -> float:
    return sum(time.parts_ns.get(part, 0.0) for part in parts)
