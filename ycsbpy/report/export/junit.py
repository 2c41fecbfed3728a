"""Writes SLO verdicts and comparisons as JUnit XML, which CI servers show as tests."""

from typing import TYPE_CHECKING, Literal, NamedTuple
from xml.etree import ElementTree as ET

from ycsbpy.comparison.result import cost_verdict_of
from ycsbpy.comparison.rows import CLIENT_LIMITED, format_row_verdict
from ycsbpy.config.values import printable
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.report.export.comparison_formats import format_comparison_row
from ycsbpy.report.files import write_file
from ycsbpy.report.formatting.capacity_curve import describe_capacity

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.measure.problems import Problem
    from ycsbpy.report.document import Document

_Outcome = Literal["", "failure", "skipped"]


class _JunitCase(NamedTuple):
    name: str
    result_message: str
    outcome: _Outcome = ""


def write_junit(document: Document, path: str) -> None:
    """Write a JUnit file with a test for each SLO, and one test for all other problems.

    Raises ``RunError`` if the file cannot be written.
    """
    verdicts = [verdict for phase in document.phases for verdict in phase.objectives]
    slo_problems = {verdict.problem for verdict in verdicts}
    cases = [
        _problems_to_test_case(
            document.command, (problem for problem in document.headlines if problem not in slo_problems)
        )
    ]
    cases += [_JunitCase(str(each.objective), each.text, "" if each.met else "failure") for each in verdicts]
    for check in filter(None, (phase.write_check for phase in document.phases)):
        cases.append(_JunitCase("check-writes", str(check), "failure" if check.lost or check.unknown_reason else ""))
    if (capacity := document.capacity) is not None:
        name = " and ".join(capacity.objectives)
        cases.append(_JunitCase(name, " ".join(describe_capacity(capacity)), "" if capacity.rate else "failure"))
    seconds = sum(phase.seconds for phase in document.phases)
    write_file(path, _render_xml(f"ycsbpy.{document.command}", cases, seconds), private=document.is_private)


def comparison_junit(comparison: Comparison) -> str:
    """Return a comparison of old and new runs as JUnit XML.

    - With ``--fail-on``, there is a test for each condition and each metric that it applies to.
    - Without ``--fail-on``, there is a test for each metric, which fails if the new runs are slower.

    A gate's inconclusive test fails, unless ``--allow-inconclusive`` makes it a skipped one, like those without a gate.
    """
    cases: list[_JunitCase] = []
    for name, part in comparison.workloads.items() or [("", comparison)]:
        own = [_problems_to_test_case("new runs", _problems_beside_metrics(part)), *_metrics_to_test_cases(part)]
        cases += (case._replace(name=f"{name}: {case.name}" if name else case.name) for case in own)
    return _render_xml("ycsbpy.compare", cases, 0.0)


def _problems_beside_metrics(comparison: Comparison) -> list[Problem]:
    problems = [*comparison.failed, *comparison.behind, *(comparison.obstacles if comparison.conditions else ())]
    has_check = {check.condition for check in comparison.checks}
    has_check |= {condition for condition in comparison.conditions if cost_verdict_of(comparison, condition)}
    return problems if problems or has_check == set(comparison.conditions) else list(comparison.problems)


def sweep_junit(problems: Iterable[Problem], comparisons: Sequence[Comparison], sides: Iterable[str] = ()) -> str:
    """Return a sweep as JUnit XML: one test for the problems of its runs, and those of each row's comparison.

    The text of the first test ends with ``sides``, which say what was compared.
    """
    of_rows = (one for each in comparisons if each.rows for one in _problems_beside_metrics(each))
    runs = _problems_to_test_case("runs", (*problems, *of_rows))
    cases = [runs._replace(result_message="; ".join(filter(None, (runs.result_message, *sides))))]
    for comparison in comparisons:
        cases += (
            case._replace(name=f"{comparison.new[0]}: {case.name}") for case in _metrics_to_test_cases(comparison)
        )
    return _render_xml("ycsbpy.sweep", cases, 0.0)


def _metrics_to_test_cases(comparison: Comparison) -> list[_JunitCase]:
    outcomes: dict[str, _Outcome] = {"failed": "failure", "slower": "failure"}
    outcomes["different work"] = outcomes[CLIENT_LIMITED] = "skipped"  # only without a gate
    outcomes["inconclusive"] = "failure" if comparison.conditions and comparison.fail_inconclusive else "skipped"
    tests = [(f"{check.row.name} ({check.condition})", check.row, str(check.result)) for check in comparison.checks]
    cases = []
    rows = [*(row for row in comparison.periods if row.figure == "during.downtime"), *comparison.rows]
    if not comparison.conditions:
        tests = [(row.name, row, format_row_verdict(row)) for row in rows]
    advice = "".join(f"; {one.text}" for one in comparison.problems if one.kind == ProblemKind.INCONCLUSIVE)
    for name, row, result in tests:
        _, old, new, _, interval, _ = format_comparison_row(row)
        text = f"{result}: from {old} to {new}"
        if interval:
            text += f" ({interval})"
        if result == "inconclusive":
            text += advice
        cases.append(_JunitCase(name, text, outcomes.get(result, "")))
    for condition in comparison.conditions:
        if verdict := cost_verdict_of(comparison, condition):
            text = f"{verdict.result}: {verdict.reason}"
            cases.append(_JunitCase(str(condition), text, outcomes.get(verdict.result, "")))
    return cases


def _problems_to_test_case(name: str, problems: Iterable[Problem]) -> _JunitCase:
    found = list(problems)
    return _JunitCase(name, "; ".join(map(str, found)), "failure" if any(each.exit_code for each in found) else "")


def _render_xml(name: str, cases: Sequence[_JunitCase], seconds: float) -> str:
    outcomes = [case.outcome for case in cases]
    counts = {"tests": len(cases), "failures": outcomes.count("failure"), "skipped": outcomes.count("skipped")}
    root = ET.Element("testsuites")
    texts = {key: str(count) for key, count in counts.items()}
    suite = ET.SubElement(root, "testsuite", texts, name=name, errors="0", time=f"{seconds:.3f}")
    for case in cases:
        test = ET.SubElement(suite, "testcase", classname=name, name=printable(case.name))
        text = printable(case.result_message, 4000)  # XML cannot contain control characters
        if case.outcome:
            ET.SubElement(test, case.outcome, message=text).text = text
        else:
            ET.SubElement(test, "system-out").text = text
    ET.indent(root)
    return f'<?xml version="1.0" encoding="utf-8"?>\n{ET.tostring(root, encoding="unicode")}\n'
