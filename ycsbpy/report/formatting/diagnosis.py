"""Formats a phase's bottleneck diagnosis as a few lines of text, for the report section titled "Why"."""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.values import printable
from ycsbpy.measure.diagnosis import (
    CLIENT_LATENCY_COMPONENTS,
    DISRUPTION_RULE_ID,
    FEW_CLIENTS,
    IN_STORES,
    MIN_RUN_SECONDS_FOR_DIAGNOSIS,
    SERVER_WAIT_COMPONENTS,
    SLOW_STORES_RULE_ID,
    TIDB_WAITING_FOR_TIKV_LABELS,
    UNEXPLAINED_LATENCY_COMPONENTS,
    UNEXPLAINED_TIME_RULE_ID,
    get_diagnosed_operation_name,
    get_most_time_consuming_call,
    get_server_counters,
)
from ycsbpy.measure.outages.stalls import total_stall_ns
from ycsbpy.measure.problems import PROBLEM_KIND_BY_DIAGNOSIS, ProblemCause, ProblemKind, has_problem
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.measure.diagnosis import Breakdown, Finding, MostTimeConsumingCall
    from ycsbpy.measure.summary import Summary

_LATENCY_CATEGORIES = {
    "waiting in the client": ("client", *CLIENT_LATENCY_COMPONENTS),
    "in the scenario's own code or sleep": ("scenario",),
    "in the network": ("network",),
    "for timestamps": ("timestamps",),
    "in locks and retries": ("locks", "retries"),
    "in the stores": (*IN_STORES, *TIDB_WAITING_FOR_TIKV_LABELS),
    "in TiDB or its calls": ("tidb",),
    "running in the server": ("running",),
    "waiting in the server": SERVER_WAIT_COMPONENTS,
    "unexplained": ("unexplained",),
    "in the network or unexplained": ("rest",),
    "in the server or unexplained": ("server",),
    "waiting for its calls": ("calls",),
}
_WAIT_DESCRIPTIONS = {
    "client": "to be sent",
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
_UNATTRIBUTED_LATENCY_COMPONENTS = (*UNEXPLAINED_LATENCY_COMPONENTS, "rest", "calls")
_MIN_SHOWN_LATENCY_FRACTION = 0.1
_MAX_LATENCY_CATEGORIES_SHOWN = 3
_MIN_SHOWN_UNEXPLAINED_LATENCY_NS = 2_000_000
_EXECUTION_TIME_COMPONENTS, _LONG_SERVER_WORK_NS = ("running", "tidb"), 2_000_000
_BOTTLENECKS_NOT_CAUSED_BY_QUERY = (FEW_CLIENTS, "client_cpu", "other_programs", "other_traffic", "ddl_job")
_INCONCLUSIVE_DIAGNOSES = (*_BOTTLENECKS_NOT_CAUSED_BY_QUERY, UNEXPLAINED_TIME_RULE_ID, SLOW_STORES_RULE_ID)
_MAX_STATEMENT_CHARS = 220
_MAX_SOURCE_LOCATIONS = 3


class DiagnosisIntro(NamedTuple):
    """The opening text of a bottleneck diagnosis, which says where operations spent their time.

    The text may quote the query that took the most time. The query and the text around it are stored separately, so
    that the query can be shown on its own line.
    """

    text_before_query: str
    most_time_consuming_query: str = ""
    text_after_query: str = ""


def format_diagnosis(summary: Summary) -> list[tuple[str, str]]:
    """Return (title, text) pairs for the latency breakdown, each bottleneck, and what could not be measured."""
    diagnosis = summary.diagnosis
    if diagnosis is None:
        return []
    lines = [
        describe_disruption(summary),
        *_format_diagnosis_intro(summary),
        *map(str, select_findings_to_show(summary)),
    ]
    if gap := describe_missing_diagnosis_data(summary):
        lines.append(f"Not measured: {gap}.")
    return [("Why", sanitize_for_output(line)) for line in lines if line]


def describe_disruption(summary: Summary) -> str:
    """Return the finding on an outage or operation, if there is one. "Why" begins with it, as it explains the rest."""
    return next((str(finding) for finding in summary.findings if finding.rule == DISRUPTION_RULE_ID), "")


def describe_missing_diagnosis_data(summary: Summary) -> str:
    """Return a message about the measurements that were unavailable for the bottleneck diagnosis.

    Return an empty string if the diagnosis still found a root cause, or explained most of the latency.
    """
    diagnosis = summary.diagnosis
    if diagnosis is None or any(each.rule not in _INCONCLUSIVE_DIAGNOSES for each in diagnosis.findings):
        return ""
    times = diagnosis.missed or diagnosis.breakdowns
    min_ns = 0 if get_server_counters(diagnosis) is None else _MIN_SHOWN_UNEXPLAINED_LATENCY_NS
    unknown = (
        (
            _sum_latency_components_ns(
                each, (*_UNATTRIBUTED_LATENCY_COMPONENTS, *IN_STORES, *TIDB_WAITING_FOR_TIKV_LABELS, "tidb")
            ),
            each.mean_ns,
        )
        for each in times
    )
    return diagnosis.gap if not times or any(ns >= max(min_ns, mean_ns / 2) for ns, mean_ns in unknown) else ""


def _format_diagnosis_intro(summary: Summary) -> list[str]:
    before, statement, after = describe_latency_breakdown(summary)
    return [before, f"  {statement}", after] if statement else [before]


def is_too_short_to_diagnose(summary: Summary) -> bool:
    """Whether the phase was too short to show a bottleneck. During start-up, the client always looks busy."""
    return summary.seconds < MIN_RUN_SECONDS_FOR_DIAGNOSIS or (
        summary.diagnosis is not None and summary.diagnosis.is_short
    )


def select_findings_to_show(summary: Summary) -> list[Finding]:
    """Return the bottlenecks to list in a report's diagnosis section.

    Anything already shown at the top of the report, such as a server restart, is omitted, and so is the
    finding of ``describe_disruption``.
    """
    reported = {rule for rule, kind in PROBLEM_KIND_BY_DIAGNOSIS.items() if has_problem(summary.problems, kind)}
    reported.add(DISRUPTION_RULE_ID)
    if has_problem(summary.problems, ProblemKind.TARGET_MISSED):
        reported.add(FEW_CLIENTS)
    return [finding for finding in summary.findings if finding.rule not in reported]


def select_latency_breakdowns(summary: Summary) -> list[Breakdown]:
    """Select the latency breakdowns to show in a phase's result; none if the phase was too short.

    The first of these choices that exists is used:

    1. The breakdowns of the operations that missed an SLO.
    2. The breakdown of the operation that the main bottleneck affects.
    3. The breakdown of the operation with the most total time.
    """
    diagnosis = summary.diagnosis
    if diagnosis is None or diagnosis.is_short or not diagnosis.breakdowns:
        return []
    shown = list(diagnosis.missed)
    if not shown or any(each.of("calls") > each.mean_ns / 2 for each in shown):  # calls are broken down only in total
        explained = [each for each in diagnosis.breakdowns if each.operation == get_diagnosed_operation_name(diagnosis)]
        shown.append(max(explained or diagnosis.breakdowns, key=lambda each: each.count * each.mean_ns))
    return shown


def describe_latency_breakdown(summary: Summary) -> DiagnosisIntro:
    """Describe where the main operations spent their time, or state that the phase was too short for that."""
    diagnosis, shown = summary.diagnosis, select_latency_breakdowns(summary)
    if diagnosis is not None and diagnosis.is_short and summary.accounting.ok:
        return DiagnosisIntro(_run_too_short_message(summary))
    if diagnosis is None or not shown:
        return DiagnosisIntro("")
    # A capacity search diagnoses the step that overloaded the database.
    rate = "" if diagnosis.rate == summary.throughput else f" at {format_rate(diagnosis.rate)} ops/s"
    times, endings = ". ".join(_format_breakdown(each, rate) for each in shown), [diagnosis.ruled_out]
    if not diagnosis.findings:
        endings.append(_describe_lack_of_findings(summary, shown))
    ending = " ".join(f"{sentence}." for sentence in endings if sentence)
    call = get_most_time_consuming_call(diagnosis)
    is_only_call = call is not None and call.share >= 1 - _MIN_SHOWN_LATENCY_FRACTION and call.per_operation < 2
    works_long = any(
        _sum_latency_components_ns(each, _EXECUTION_TIME_COMPONENTS) >= _LONG_SERVER_WORK_NS for each in shown
    )
    is_about_call = works_long or any(each.rule not in _BOTTLENECKS_NOT_CAUSED_BY_QUERY for each in diagnosis.findings)
    if call is None or (is_only_call and not is_about_call):
        return DiagnosisIntro(f"{times}. {ending}".strip())
    is_one_word = " " not in call.text
    text = times + _format_call_time_percentage(call) + _format_call_name(call, is_one_word=is_one_word)
    if is_one_word:
        return DiagnosisIntro(f"{text}. {ending}".strip())
    return DiagnosisIntro(f"{text}:", printable(call.text, _MAX_STATEMENT_CHARS), ending)


def _describe_lack_of_findings(summary: Summary, shown: Iterable[Breakdown]) -> str:
    """Say what it means that no rule has found a bottleneck; nothing if the result names a cause elsewhere."""
    is_scenario_time = any(each.of("scenario") > each.mean_ns / 2 for each in shown)
    is_rejected = has_problem(summary.problems, ProblemKind.LOGINS_REJECTED)
    if not summary.accounting.ok or is_scenario_time or is_rejected or total_stall_ns(summary):
        return ""
    causes = [problem.cause for problem in summary.problems if problem.kind == ProblemKind.TARGET_MISSED]
    if causes and ProblemCause.UNKNOWN not in causes:
        return ""
    is_rate_slo_missed = any(not one.met and one.objective.figure == "rate" for one in summary.objectives)
    if causes or (summary.target and is_rate_slo_missed):
        return "The cause of the missed target is not known"
    return "No bottleneck stands out"


def _run_too_short_message(summary: Summary) -> str:
    if summary.phase == "load":
        return "The load was too short to find a bottleneck."
    return "The run was too short to find a bottleneck" + ("." if summary.stopped_by else "; try --duration 10s.")


def _format_call_time_percentage(call: MostTimeConsumingCall) -> str:
    if call.server_share:
        return f". The server spends {call.server_share:.0%} of its time on "
    if call.share >= 1 - _MIN_SHOWN_LATENCY_FRACTION / 2:
        return ". That is "
    return f". {call.share:.0%} of {call.operation}'s service time is "


def _format_call_name(call: MostTimeConsumingCall, *, is_one_word: bool) -> str:
    name = call.text if is_one_word else "this statement"
    if call.text == "commit":
        name = "its commit"
    if call.places:
        locations = sorted(call.places, key=lambda location: (len(location), location))
        name += f" ({', '.join(locations[:_MAX_SOURCE_LOCATIONS])})"
    return f"{name}, sent {call.per_operation:,.0f} times" if call.per_operation >= 2 else name


def _format_breakdown(breakdown: Breakdown, rate: str) -> str:
    """Describe an operation's mean latency and its largest parts in one sentence."""
    name = "An operation" if breakdown.operation == TOTAL else breakdown.operation
    text = f"{name} takes {format_latency(breakdown.mean_ns)} on average{rate}"
    if _sum_latency_components_ns(breakdown, _UNATTRIBUTED_LATENCY_COMPONENTS) >= (
        1 - _MIN_SHOWN_LATENCY_FRACTION / 2
    ) * breakdown.mean_ns and not breakdown.of("unexplained"):
        return text
    groups = sorted(
        _LATENCY_CATEGORIES, key=lambda group: -_sum_latency_components_ns(breakdown, _LATENCY_CATEGORIES[group])
    )[:_MAX_LATENCY_CATEGORIES_SHOWN]
    shown = [
        group
        for group in groups
        if _sum_latency_components_ns(breakdown, _LATENCY_CATEGORIES[group])
        >= _MIN_SHOWN_LATENCY_FRACTION * breakdown.mean_ns
    ]
    if breakdown.of("client") > breakdown.service_ns:  # the second-largest part explains why no client is free
        shown = groups[:2]
    return f"{text}: " + ", ".join(_format_latency_category(breakdown, group) for group in shown or groups[:1])


def _format_latency_category(breakdown: Breakdown, group: str) -> str:
    """Format the time spent in one latency category, as in ``27 ms waiting in the server for locks``."""
    ns = _sum_latency_components_ns(breakdown, _LATENCY_CATEGORIES[group])
    largest = max(_LATENCY_CATEGORIES[group], key=breakdown.of)
    if largest in _WAIT_DESCRIPTIONS and breakdown.of(largest) >= 0.9 * ns:  # the page's legend has this figure
        return f"{format_latency(breakdown.of(largest))} {group} {_WAIT_DESCRIPTIONS[largest]}"
    text = f"{format_latency(ns)} {'unexplained' if largest == 'rest' and breakdown.of('network') else group}"
    if largest in _WAIT_DESCRIPTIONS and breakdown.of(largest) >= ns / 2:
        return f"{text} (mostly {_WAIT_DESCRIPTIONS[largest]})"
    return text


def _sum_latency_components_ns(breakdown: Breakdown, parts: Iterable[str]) -> float:
    return sum(breakdown.parts_ns.get(part, 0.0) for part in parts)
