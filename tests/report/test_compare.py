"""The command ``ycsbpy compare``, on documents of runs on a virtual clock."""

from __future__ import annotations

import json
import random
import re
from contextlib import chdir
from dataclasses import replace
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest
import reportkit
from click.testing import CliRunner
from comparekit import compared
from phasekit import MS, OK, SECOND, go

from ycsbpy.cli.app import app
from ycsbpy.commands import compare_reports
from ycsbpy.comparison.rows import format_confidence_interval, format_percent_change
from ycsbpy.errors import ObjectiveMissed, UsageError
from ycsbpy.jobs.baseline import Baseline
from ycsbpy.measure.capacity import CapacityLimitReason, CapacitySearchResult
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.problems import Problem
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.report.document import Document, read_document, write_document
from ycsbpy.report.export.comparison_formats import comparison_json, comparison_markdown, format_comparison_text
from ycsbpy.report.export.junit import comparison_junit, write_junit
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.statistics.comparison import MetricChange, PerformanceVerdict
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from pathlib import Path

BUSY = Result(Outcome.FAILED, error="server_is_busy")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Reports of equal runs, of one that is 30 % slower, of a short one, and of three at a fixed rate."""
    folder = tmp_path_factory.mktemp("reports")
    for number, (name, seconds, slower) in enumerate(
        [("old", 40, 1.0), ("same", 40, 1.0), ("slow", 40, 1.3), ("slow2", 40, 1.32), ("short", 5, 1.0)]
    ):
        write_document(run(seconds, slower, number), str(folder / f"{name}.json"))
    for name, slower, failing in (("kept", 1.0, 0), ("missed", 1.3, 0), ("missed2", 1.6, 0), ("failing", 1.0, 20)):
        write_document(run(40, slower, 7, target=70, failing=failing), str(folder / f"{name}.json"))
    write_document(run(40, 5.0, 8), str(folder / "bad.json"))
    return folder


def run(seconds: int, slower: float, seed: int, target: float | None = None, failing: int = 0) -> Document:
    """Two clients read, and each read takes 20 to 30 ms, so they can do 80 a second. All reads fail in the last seconds
    (``failing``)."""
    clock, rng = VirtualClock(), random.Random(seed)
    fails_from = clock.now_ns() + (seconds - failing) * SECOND

    async def answer(_: int) -> Result:
        await clock.sleep_ns(round(slower * rng.uniform(20, 30) * MS))
        return BUSY if failing and clock.now_ns() >= fails_from else OK._replace(row={"field0": b"x"})

    summary = go(
        clock,
        PhasePlan(Phase.RUN, None, clients=2, time_limit_s=seconds, target_rate=target, catch_up="none"),
        answer,
    )
    settings = {"threadcount": "2", "seed": str(seed)}
    return Document("run", "memory", "go-ycsb", seed, settings, settings, {"kind": "none"}, {}, (summary,))


def compare(folder: Path, *arguments: str) -> tuple[int, str]:
    names = {path.stem: path.name for path in folder.iterdir()}
    with chdir(folder):
        result = CliRunner().invoke(app, ["compare", *(names.get(argument, argument) for argument in arguments)])
    return result.exit_code, result.output


def test_a_slower_run_is_called_slower(folder: Path) -> None:
    code, text = compare(folder, "old", "slow", "--fail-on", "p50 +10%")
    assert code == 5
    assert text.startswith("slow.json: slower (rate -23%, READ.p50 +30%")
    assert "Regression: READ.p50 +30% (--fail-on 'p50 +10%')" in text


@pytest.mark.parametrize(
    ("old", "new", "speed"), [("old", "bad", PerformanceVerdict.SLOWER), ("bad", "old", PerformanceVerdict.FASTER)]
)
def test_every_figure_has_the_right_direction(folder: Path, old: str, new: str, speed: PerformanceVerdict) -> None:
    found = compare_reports.compare(folder / f"{old}.json", folder / f"{new}.json")
    assert {row.change.speed for row in found.rows + found.overall} == {speed}


def test_no_difference_has_its_bound() -> None:
    found = compared(*[[NamedReport("a", run(6, 1.0, 1))] * 30] * 2)
    text = "\n".join([*format_comparison_text(found), comparison_markdown(found), comparison_junit(found)])
    assert text.count("no difference") == text.count("no difference above ") == 2
    assert comparison_json(found)["verdict"] == "no difference"


@pytest.mark.parametrize("old", [["old"], ["old", "same"], ["old", "same", "slow"], ["short"]])
def test_one_bad_run_fails_the_gate(folder: Path, old: list[str]) -> None:
    code, text = compare(folder, "--old", *old, "--new", "bad", "--fail-on", "p99 +5%")
    assert code == 5
    assert "gate 'p99 +5%': failed" in text


def test_all_changes_are_percentages() -> None:
    texts = [format_percent_change(each) for each in (-0.001, 0.5, 1.5, 620.2, -0.996, -0.99999)]
    assert texts == ["+0%", "+50%", "+150%", "+62,020%", "-99.6%", "-99.9%"]
    assert (
        format_confidence_interval(MetricChange(27, 4, 1 / 27 - 1, -0.24, 0.5, PerformanceVerdict.FASTER))
        == "-96% to -24%"
    )


@pytest.mark.parametrize(
    ("high", "text"), [(-0.011, "-1.1%"), (-0.0004, "-0.04%"), (-0.00004, "-0.004%"), (0.00004, "+0.0%")]
)
def test_an_interval_that_proves_a_change_is_not_rounded_to_zero(high, text):
    change = MetricChange(100, 98, -0.044, high, 0.01, PerformanceVerdict.SLOWER)
    assert format_confidence_interval(change, 1) == f"-4.4% to {text}"


def test_labels_stay_text_and_fit(tmp_path: Path) -> None:
    label = "<img src=x> | [a](http://b) @all\n# **\x1b[2J" + "long" * 20
    old, new = (replace(run(6, by, 1), everything={"label": name}) for by, name in ((1, "v8.5"), (5, label)))
    found = compare_reports.compare(old, new, fail_on="p99 +5%", html_file=tmp_path / "page.html")
    assert "v8.5" in str(found)
    assert max(map(len, str(found).splitlines())) <= 80
    assert "\x1b" not in str(found)
    assert not [text for text in ("<img", "[a]", "://", "@all", "\n#", "; | ") if text in found.to_markdown()]
    page = (tmp_path / "page.html").read_text()
    assert "<img" not in page
    assert '"name":"v8.5","colour":"c0"' in page


def test_results_for_programs(folder: Path, tmp_path: Path) -> None:
    files = ["--json", str(tmp_path / "a.json"), "--junit", str(tmp_path / "a.xml")]
    gate = ["--fail-on", "p50 +10%", "--fail-on", "p99 +30%", "--fail-on", "rate -50%"]
    assert compare(folder, "old", "slow", *files, *gate)[0] == 5
    data = json.loads((tmp_path / "a.json").read_text())
    assert (data["verdict"], data["exit_code"]) == ("slower", 5)
    assert [check["result"] for check in data["checks"]] == ["failed", "inconclusive", "passed"]
    assert outcomes(tmp_path / "a.xml") == ["system-out", "failure", "failure", "system-out"]


def test_objectives_are_tests(tmp_path: Path) -> None:
    document = run(2, 1.0, 1)
    verdicts = tuple(Objective.parse(text).judge(document.phases[0]) for text in ("p99<1ms", "p99<1s"))
    phase = replace(document.phases[0], objectives=verdicts, problems=(verdicts[0].problem,))
    write_junit(replace(document, phases=(phase,)), str(tmp_path / "a.xml"))
    assert outcomes(tmp_path / "a.xml") == ["system-out", "failure", "system-out"]
    write_junit(replace(document, problems=(Problem("Gave up", "<\0>", 1),)), str(tmp_path / "a.xml"))
    assert outcomes(tmp_path / "a.xml") == ["failure"]


def outcomes(path: Path) -> list[str]:
    return [case[0].tag for case in ET.parse(path).iter("testcase")]


def test_a_folder_of_old_runs_leaves_out_the_new_one(tmp_path: Path) -> None:
    for night, name in enumerate("dcba"):
        document = run(2, 1.0, night)
        phase = replace(document.phases[0], started_wall_ns=night * SECOND)
        write_document(replace(document, phases=(phase,)), str(tmp_path / f"{name}.json"))
    (tmp_path / "other.json").write_text("{}")
    found = compare_reports.compare(tmp_path, tmp_path / "a.json", last=2)
    assert found.old == (str(tmp_path / "c.json"), str(tmp_path / "b.json"))


@pytest.mark.parametrize("last", [0, -1])
def test_the_last_runs_are_at_least_one(folder, last):
    with pytest.raises(UsageError, match="last"):
        compare_reports.compare(folder / "old.json", run(2, 1.0, 1), last=last)


def test_a_baseline_without_seconds_shows_large_changes(folder: Path) -> None:
    old = replace(read_document(str(folder / "old.json")).phases[0], windows=())
    found = compare_reports.compare(old, folder / "bad.json", fail_on="p99 +5%")
    assert found.exit_code == 5
    assert "how steady the run was cannot be computed" in found.warnings[0]
    assert compare_reports.compare(old, folder / "same.json", fail_on="p99 +5%").exit_code == 6


def test_a_condition_for_a_percentile_with_a_decimal_point(folder: Path) -> None:
    code, text = compare(folder, "old", "bad", "--fail-on", "p99.5 +10%")
    assert (code, "Regression: READ.p99.5 +40" in text) == (5, True)


def test_records_that_are_not_found_do_not_lower_the_rate() -> None:
    old = run(5, 1.0, 1).phases[0]
    new = replace(old, accounting=replace(old.accounting, ok=100, not_found=old.accounting.ok - 100))
    assert compare_reports.compare(old, new).rows[0].change.change == pytest.approx(0)


def test_rates_are_those_of_records() -> None:
    old = run(40, 1.0, 1)
    new = replace(old, phases=(replace(old.phases[0], batch=2),))
    rate = compared([NamedReport("old", old)], [NamedReport("new", new)]).rows[0]
    assert rate.change.change == pytest.approx(1.0)


def test_a_run_that_does_not_keep_up_with_the_target_is_slower(folder: Path) -> None:
    code, text = compare(folder, "kept", "missed", "--fail-on", "p99 +500%")
    assert code == 5
    assert text.startswith("Regression: missed.json did not keep up with the target (59 of 70 per second)\n")
    assert "missed.json: slower (rate -16%" in text
    assert "latencies are not corrected for coordinated omission, because missed.json" in text
    assert compare(folder, "kept", "missed")[0] == 0
    assert compare(folder, "missed", "kept", "--fail-on", "p99 +50%")[0] == 0


def test_runs_that_both_missed_the_target_are_compared_by_their_rates(folder: Path) -> None:
    code, text = compare(folder, "missed", "missed2", "--fail-on", "rate -5%")
    assert code == 5
    assert text.startswith("missed2.json: slower (rate -18%, READ.p50 +23%")


def test_a_baseline_finds_a_run_that_does_not_keep_up(folder: Path) -> None:
    baseline = Baseline.read(str(folder / "kept.json"), ["p99 +200%"])
    document, lines = baseline.compare(run(40, 1.3, 7, target=70))
    assert document.exit_code == 5
    assert lines[0] == "Regression: this run did not keep up with the target (59 of 70 per second)"
    assert baseline.compare(run(40, 1.0, 8, target=70))[0].exit_code == 0


def test_only_differences_that_matter_are_told() -> None:
    document = run(5, 1.0, 1)

    def warnings(**cluster: str) -> tuple[str, ...]:
        old = {"threadcount": "2", "label": "a", "events": "true", "giveupafter": "60"}
        new = {"threadcount": "3", "metrics.listen": "127.0.0.1:9090", "allowerrors": "1%"}
        runs = (
            replace(document, everything=old, cluster={"kind": "playground", "cluster_id": "7"}),
            replace(document, everything=new, cluster=cluster),
        )
        return compared([NamedReport("old", runs[0])], [NamedReport("new", runs[1])]).warnings

    threads = "the runs differ in threadcount: 2, 3"
    assert warnings(kind="given", cluster_id="7") == (threads,)
    assert warnings(kind="embedded") == (
        "the stores of new were embedded ones: this is not a benchmark",
        "the runs differ in cluster: playground, embedded",
        threads,
    )


def test_a_search_for_the_capacity_is_no_run(folder: Path, tmp_path: Path) -> None:
    capacity = CapacitySearchResult(
        50, 40, 60, CapacityLimitReason.CLUSTER, ("p99 < 5ms",), "p99 < 5ms", "READ", (), held=True, clients=2
    )
    write_document(replace(run(5, 1.0, 1), capacity=capacity), str(tmp_path / "capacity.json"))
    code, text = compare(folder, "old", str(tmp_path / "capacity.json"))
    assert code == 2
    assert "old.json has no capacity" in text


@pytest.mark.parametrize(
    ("rate", "high", "result"), [(30, 31, "failed"), (51, 52, "passed"), (30, None, "inconclusive"), (0, 0, "failed")]
)
def test_searches_are_compared_by_their_rates(rate: float, high: float | None, result: str) -> None:
    old = replace(
        run(2, 1.0, 1),
        capacity=CapacitySearchResult(50, 49, 51, CapacityLimitReason.CLUSTER, ("p99 < 5ms",), "p99 < 5ms", "READ", ()),
    )
    new = replace(old, capacity=replace(old.capacity, rate=rate, low=0.98 * rate, high=high))
    found = compare_reports.compare(old, new, fail_on="capacity -20%")
    assert f"gate 'capacity -20%': {result}" in str(found)
    assert found.exit_code == {"passed": 0, "failed": 5, "inconclusive": 6}[result]


@pytest.mark.parametrize(
    ("threads", "clients", "differences"),
    [("2", 64, []), ("100", 100, ["64, 100"]), ("2", 2, ["64, 2"])],
    ids=["two workers", "more from the start", "no more allowed"],
)
def test_searches_differ_in_their_clients_only_if_they_began_with_others(threads, clients, differences):
    def search(threads, clients):
        found = replace(reportkit.capacity(), clients=clients)
        return replace(run(2, 1.0, int(threads)), capacity=found, everything={"threadcount": threads})

    text = str(compare_reports.compare(search("1", 64), search(threads, clients)))
    assert re.findall(r"differ in threadcount: (\d+, \d+)", text) == differences


def test_a_new_run_that_failed_does_not_pass(folder: Path) -> None:
    code, text = compare(folder, "kept", "failing", "--fail-on", "p99 +5%")
    assert code == 5
    assert text.startswith("failing.json: Operations failed: 1,")
    assert "! failing.json: Operations failed: 1," in compare(folder, "failing", "kept")[1]


def test_an_earlier_comparison_does_not_count_against_a_run(folder: Path, tmp_path: Path) -> None:
    slower = Problem("Got slower", "READ.p99 changed by +7% (--fail-on 'p99 +5%')", ObjectiveMissed.exit_code)
    judged = replace(read_document(str(folder / "same.json")), problems=(slower,))
    write_document(judged, str(tmp_path / "judged.json"))
    code, text = compare(folder, "old", str(tmp_path / "judged.json"), "--fail-on", "rate -50%")
    assert code == 0
    assert "Got slower" not in text
    assert "Regression" not in text


def test_an_inconclusive_gate_says_what_is_needed(folder: Path) -> None:
    code, text = compare(folder, "old", "same", "--fail-on", "rate -5%")
    assert code == 6
    assert text.startswith("same.json: inconclusive")
    assert "no difference" not in text
    assert "runs of each side would decide" in text
    assert compare(folder, "old", "same", "--fail-on", "rate -5%", "--allow-inconclusive")[0] == 0
    assert compare(folder, "old", "same", "--fail-on", "rate -20%")[0] == 0


def test_several_runs_on_each_side_as_markdown(folder: Path) -> None:
    code, text = compare(folder, "--markdown", "--old", "old", "same", "--new", "slow", "slow2")
    assert code == 0
    assert "| READ.p50 | 25 ms | 33 ms | +3" in text


def test_short_runs_prove_little(folder: Path) -> None:
    assert "5.0 s; runs of 2 minutes show more" in compare(folder, "old", "short")[1]


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["old"], "name two files"),
        (["old", "same", "--fail-inconclusive"], "needs a condition"),
        (["old", "same", "--allow-inconclusive"], "needs a condition"),
        (["old", "old"], "cannot be compared with itself"),
        (["old", "same", "--json", "same"], "would replace the JSON report"),
        (["old", "nowhere.json"], "nowhere.json: cannot be read"),
        (["old", "same", "--fail-on", "p99 5%"], '"p99 5%" is not a condition'),
        (["old", "same", "--fail-on", "SCAN.p99 +5%"], "the runs have only rate, READ.p50"),
    ],
)
def test_bad_input_gives_one_line(folder: Path, arguments: list[str], line: str) -> None:
    code, text = compare(folder, *arguments)
    assert code == 2
    assert text.count("\n") == 1
    assert line in text


def test_a_run_is_compared_with_a_baseline(folder: Path) -> None:
    words = "run memory -P workloadc -p operationcount=100 -p fieldcount=1 -p fieldlength=1 --threads 2 --baseline"
    arguments = [*words.split(), str(folder / "old.json")]
    result = CliRunner().invoke(app, [*arguments, "--fail-on", "READ.p99 +5%"])
    assert result.exit_code == 0
    assert "this run: faster" in result.stderr
    assert "gate 'READ.p99 +5%': passed" in result.stderr


def test_a_baseline_without_the_operations_of_the_run(folder: Path) -> None:
    """Nothing can be compared, so conditions are missed."""
    other = replace(run(5, 1.0, 1), capacity=reportkit.capacity())
    for conditions, code in (([], 0), (["p99 +5%"], 5)):
        compared, _ = Baseline.read(str(folder / "old.json"), conditions).compare(other)
        assert (compared.exit_code, compared.problems[-1].title) == (code, "Not compared")
