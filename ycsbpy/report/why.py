"""The diagnosis of a phase in a few lines."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.masking import safe_text
from ycsbpy.config.values import printable
from ycsbpy.measure.diagnosis import FEW_CLIENTS, IN_STORES, SHORTEST_S, subject_in
from ycsbpy.measure.problems import EVENT_KINDS, Kind, has_problem
from ycsbpy.measure.silences import silent_ns
from ycsbpy.ops import TOTAL
from ycsbpy.wording import duration, per_second

if TYPE_CHECKING:
    from ycsbpy.measure.diagnosis import Breakdown, Finding, Subject
    from ycsbpy.measure.summary import Summary

__all__ = ["Lead", "is_too_short", "shown_breakdowns", "shown_findings", "where_time_went", "why_lines"]

_PLACES = {
    "waiting in the client": ("client",),
    "in the scenario's own code or sleep": ("scenario",),
    "for timestamps": ("timestamps",),
    "in locks and retries": ("locks", "retries"),
    "in the stores": tuple(IN_STORES),
    "in the network or unexplained": ("rest",),
    "in the server and the network": ("server",),
    "waiting for its calls": ("calls",),
}
_LEAST_SHOWN_SHARE = 0.05
_LONGEST_STATEMENT = 220
_MOST_PLACES = 3


class Lead(NamedTuple):
    """Where the time went. A ``statement`` stands on a line of its own, between the other two texts."""

    before: str
    statement: str = ""
    after: str = ""


def why_lines(summary: Summary) -> list[tuple[str, str]]:
    """Pairs of a title and a text: where the time went, each finding, and what could not be measured."""
    diagnosis = summary.diagnosis
    if diagnosis is None:
        return []
    lines = [*_lead(summary), *map(str, shown_findings(summary))]
    if diagnosis.gap:
        lines.append(f"Not measured: {diagnosis.gap}.")
    return [("Why", safe_text(line)) for line in lines if line]


def _lead(summary: Summary) -> list[str]:
    before, statement, after = where_time_went(summary)
    return [before, f"  {statement}", after] if statement else [before]


def is_too_short(summary: Summary) -> bool:
    """Whether the phase was too short to show what limited it. While it starts, the client always looks busy."""
    return summary.seconds < SHORTEST_S or (summary.diagnosis is not None and summary.diagnosis.is_short)


def shown_findings(summary: Summary) -> list[Finding]:
    """The findings, without those that a headline has told: events, and the advice of more clients for a target."""
    told = {rule for rule, kind in EVENT_KINDS.items() if has_problem(summary.problems, kind)}
    if has_problem(summary.problems, Kind.TARGET_MISSED):
        told.add(FEW_CLIENTS)
    return [finding for finding in summary.findings if finding.rule not in told]


def shown_breakdowns(summary: Summary) -> list[Breakdown]:
    """The kinds of operations that missed an objective, or else that of the named statement, or the one that took the
    most time; none if the phase was too short."""
    diagnosis = summary.diagnosis
    if diagnosis is None or diagnosis.is_short or not diagnosis.breakdowns:
        return []
    shown, subject = list(diagnosis.missed), subject_in(diagnosis)
    if not shown or any(each.of("calls") > each.mean_ns / 2 for each in shown):  # only all calls together are divided
        of_subject = [each for each in diagnosis.breakdowns if subject and each.operation == subject.operation]
        shown.append(max(of_subject or diagnosis.breakdowns, key=lambda each: each.count * each.mean_ns))
    return shown


def where_time_went(summary: Summary) -> Lead:
    """Say where the time of the ``shown_breakdowns`` went; empty if there are none."""
    diagnosis, shown = summary.diagnosis, shown_breakdowns(summary)
    if diagnosis is None or not shown:
        return Lead("")
    # A search for the capacity explains the step that was too much.
    rate = "" if diagnosis.rate == summary.throughput else f" at {per_second(diagnosis.rate)} ops/s"
    times, endings = ". ".join(_sentence(each, rate) for each in shown), [diagnosis.ruled_out]
    is_own_time = any(each.of("scenario") > each.mean_ns / 2 for each in shown)
    if not (diagnosis.findings or is_own_time or silent_ns(summary)):
        endings.append("No cause stands out")
    ending = " ".join(f"{sentence}." for sentence in endings if sentence)
    subject = subject_in(diagnosis)
    if subject is None:
        return Lead(f"{times}. {ending}".strip())
    is_one_word = " " not in subject.text
    text = times + _share_of(subject, shown[-1]) + _name_of(subject, is_one_word=is_one_word)
    if is_one_word:
        return Lead(f"{text}. {ending}".strip())
    return Lead(f"{text}:", printable(subject.text, _LONGEST_STATEMENT), ending)


def _share_of(subject: Subject, last_shown: Breakdown) -> str:
    if subject.server_share:
        return f"; the server spends {subject.server_share:.0%} of its time on "
    if last_shown.operation == subject.operation and _is_all_in_calls(last_shown):
        return f"; {subject.share:.0%} of that is "
    return f". {subject.share:.0%} of {subject.operation}'s service time is "


def _name_of(subject: Subject, *, is_one_word: bool) -> str:
    name = subject.text if is_one_word else "this statement"
    if subject.text == "commit":
        name = "its commit"
    if subject.places:
        name += f" ({', '.join(sorted(subject.places, key=lambda place: (len(place), place))[:_MOST_PLACES])})"
    return f"{name}, sent {subject.per_operation:,.0f} times" if subject.per_operation >= 2 else name


def _is_all_in_calls(time: Breakdown) -> bool:
    return time.of("rest", "server", "calls") >= (1 - _LEAST_SHOWN_SHARE) * time.mean_ns and not time.of(*IN_STORES)


def _sentence(time: Breakdown, rate: str) -> str:
    name = "An operation" if time.operation == TOTAL else time.operation
    text = f"{name} takes {duration(time.mean_ns)} on average{rate}"
    if _is_all_in_calls(time):
        return text
    places = sorted(((time.of(*parts), place) for place, parts in _PLACES.items()), reverse=True)
    return f"{text}: " + ", ".join(
        f"{duration(ns)} {place}" for ns, place in places if ns >= _LEAST_SHOWN_SHARE * time.mean_ns
    )
