"""A folder of nightly reports as a history: its series, steps, breaks and failed runs."""

import csv
import json
import math
import re
from dataclasses import replace

import pytest
import reportkit
from click.testing import CliRunner
from nightly_reports import WORKLOAD_A, WORKLOAD_B, write_night

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.comparison.run import ReportTitle, Run
from ycsbpy.comparison.work import Work
from ycsbpy.measure.merge_rules import Ratio
from ycsbpy.measure.problems import Problem
from ycsbpy.report.trend.result import find_trend
from ycsbpy.report.trend.series import is_history, split_into_series
from ycsbpy.statistics.comparison import MetricWithUncertainty, PerformanceVerdict

MINUTE = 1 / 1440


def wobble(night):
    return 1 + 0.01 * math.sin(night * 2.4)


def report(*arguments):
    result = CliRunner().invoke(app, ["report", *map(str, arguments)], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output


def heading(folder):
    return re.search(r"<h1.*?>(.*?)</h1>", (folder / "report.html").read_text())[1]


def charts(folder):
    texts = re.findall(r'<script type="application/json">(.*?)</script>', (folder / "report.html").read_text())
    return [json.loads(text) for text in texts]


def write_drop_at_ninth(folder, days_apart=1.0, slow_suffix="", prefix="a", **properties):
    for night in range(1, 16):
        is_slow = night >= 9
        write_night(
            folder / f"{prefix}{100 - night}{slow_suffix if is_slow else ''}.json",  # not in the order of time
            night * days_apart,
            wobble(night) * (0.15 if is_slow else 1),
            appendfsync="always" if is_slow else "no",
            label=f"c{night:02}",
            **properties,
        )


def run(day, rate=100.0, label="", workload="A", database="redis", threads="8", **settings):
    return Run(
        f"{workload}-{database}-{day}.json",
        figures={name: MetricWithUncertainty(math.log(rate), 0.01) for name in ("rate", "p50", "p99")},
        label=label,
        started_s=day * 86_400,
        settings={"threadcount": threads, "cluster": database, **settings},
        conditions={"threadcount": threads},
        subject=ReportTitle(f"workload {workload}", database, ""),
        database=database,
    )


# ---- the command


@pytest.mark.parametrize("days_apart", [1, MINUTE])
def test_the_report_leads_with_the_step_and_its_cause(tmp_path, days_apart) -> None:
    write_drop_at_ninth(tmp_path, days_apart)
    trend = ycsbpy.trend(tmp_path)
    (step,) = trend.steps
    assert (step.series, step.metric, step.at, step.is_slower) == ("workload A on redis", "rate", "c09", True)
    assert step.low < -0.85 < step.high
    assert step.settings == (("appendfsync", "no", "always"),)
    assert len(trend.newest[step.series].old) == 6
    output = report(tmp_path)
    assert output.startswith(str(trend))
    assert output.startswith("✗ rate fell by 85% at c09 (")
    assert heading(tmp_path) == str(step)
    (chart,) = charts(tmp_path)
    assert chart["names"] == [f"c{night:02}" for night in range(1, 16)]
    assert [position for position, *_ in chart["marks"]] == [8]


def test_each_workload_has_its_own_series(tmp_path) -> None:
    write_drop_at_ninth(tmp_path)
    for night in range(1, 16):
        write_night(tmp_path / f"b{night}.json", night + MINUTE, 3 * wobble(night), label=f"c{night:02}", **WORKLOAD_B)
    trend = ycsbpy.trend(tmp_path)
    assert [(step.series, step.at) for step in trend.steps] == [("workload A on redis", "c09")]
    assert list(trend.newest) == ["workload A on redis", "workload B on redis"]
    report(tmp_path, "--csv", tmp_path / "runs.csv")
    assert [len(chart["marks"]) for chart in charts(tmp_path)] == [1, 0]
    rows = list(csv.DictReader((tmp_path / "runs.csv").read_text().splitlines()))
    assert (len(rows), rows[8]["label"], rows[8]["series"]) == (30, "c09", "workload A on redis")
    assert float(rows[8]["rate"]) / float(rows[7]["rate"]) == pytest.approx(0.15, rel=0.05)


def test_other_clients_are_a_break_in_the_same_series(tmp_path) -> None:
    for night in range(1, 16):
        speed, threads = (wobble(night), "8") if night < 13 else (2, "32")
        speed *= 0.5 if night >= 5 else 1
        write_night(tmp_path / f"{night}.json", night * MINUTE, speed, label=f"c{night:02}", threadcount=threads)
    trend = ycsbpy.trend(tmp_path)
    assert [step.at for step in trend.steps] == ["c05"]
    assert [(each.at, each.settings) for each in trend.breaks] == [("c13", (("threadcount", "8", "32"),))]
    assert [len(comparison.old) for comparison in trend.newest.values()] == [2]
    assert str(trend.breaks[0]) in report(tmp_path)
    assert [position for position, *_ in charts(tmp_path)[0]["marks"]] == [4, 12]


def test_runs_that_failed_the_gate_come_first_and_show_the_step(tmp_path) -> None:
    write_drop_at_ninth(tmp_path, slow_suffix=".failed")
    trend = ycsbpy.trend(tmp_path)
    assert (len(trend.failed), [step.at for step in trend.steps]) == (7, ["c09"])
    assert report(tmp_path).startswith("✗ 7 of 15 runs failed")
    assert charts(tmp_path)[0]["panels"][0]["lines"][0]["hollow"] == [0] * 8 + [1] * 7


def test_a_broken_newest_run_is_the_heading_and_has_no_verdict(tmp_path) -> None:
    write_drop_at_ninth(tmp_path)
    write_night(tmp_path / "last.json", 16, 9, has_failed=True, label="<b>c16")
    assert ycsbpy.trend(tmp_path).newest == {}
    assert "the server is gone" in report(tmp_path).splitlines()[0]
    assert heading(tmp_path) == "The newest run, &lt;b&gt;c16, has failed"
    assert "<b>c16" not in (tmp_path / "report.html").read_text()
    assert charts(tmp_path)[0]["panels"][0]["lines"][0]["y"][-1] is None


@pytest.mark.parametrize("has_failed", [False, True])
def test_a_first_night_is_a_history(tmp_path, has_failed) -> None:
    write_night(tmp_path / "first.json", 1, has_failed=has_failed)
    assert "The newest run, first, has" in report(tmp_path)


def test_an_earlier_improvement_does_not_hide_a_slower_newest_run(tmp_path) -> None:
    for night, speed in enumerate([1] * 5 + [2] * 6 + [1]):
        write_night(tmp_path / f"n{night}.json", night, speed * wobble(night))
    report(tmp_path)
    assert heading(tmp_path).startswith("The newest run, n11, against 6 runs since n5: slower")


def test_a_search_that_ended_early_is_the_newest_of_its_series(tmp_path) -> None:
    search = replace(reportkit.document(6), command="capacity", capacity=reportkit.capacity())
    aborted = replace(search, capacity=None, phases=(), written_at="2026-12-18T14:00:00+00:00")
    for name, document in (("found", search), ("aborted", aborted)):
        ycsbpy.write_document(replace(document, everything=WORKLOAD_A), str(tmp_path / f"{name}.json"))
    report(tmp_path)
    assert heading(tmp_path) == "The newest run, aborted, has failed"


def test_rivals_keep_the_table_of_variants(tmp_path) -> None:
    write_night(tmp_path / "pg.json", 1, database="pg", threadcount="4")
    write_night(tmp_path / "redis.json", 2, 3, threadcount="8")
    assert "Best throughput" in report(tmp_path)


def test_a_copy_of_a_report_is_no_further_run(tmp_path) -> None:
    write_drop_at_ninth(tmp_path)
    (tmp_path / "latest.json").write_text((tmp_path / "a85.json").read_text())
    report(tmp_path)
    assert len(charts(tmp_path)[0]["names"]) == 15


# ---- the rules


@pytest.mark.parametrize(
    ("runs", "expected"),
    [
        ([run(1), run(1.1)], True),
        ([run(day, workload=name) for day in (1, 2) for name in "AB"], True),
        ([run(day, database=name) for day in range(5) for name in ("pg", "redis")], True),
        ([run(day, threads="8" if day < 5 else "16") for day in range(7)], True),
        ([run(at * MINUTE, label=f"c{at // 3}") for at in range(15)], True),
        ([run(at * MINUTE, label=f"c{at}", **{"redis.addr": f"host:{at}"}) for at in range(5)], True),
        ([run(1, workload=name) for name in "ABC"], False),
        ([run(1 + at * MINUTE, database=name) for at in range(9) for name in ("pg", "redis")], False),
        ([run(at * MINUTE, label=f"t{at}", threads=str(at)) for at in range(1, 9)], False),
        ([run(at * MINUTE, threads=str(at // 5)) for at in range(20)], False),
        ([run(at * MINUTE, label="before" if at < 6 else "after") for at in range(12)], False),
        ([run(at * MINUTE, label=f"build{at % 5}") for at in range(15)], False),
    ],
)
def test_a_history_is_told_from_rivals(runs, expected) -> None:
    assert is_history(runs) is expected


@pytest.mark.parametrize(
    ("threads", "expected"),
    [
        ("11112222", ["11112222"]),
        ("1111211122", ["1111211122"]),
        ("12121212", ["1111", "2222"]),
        ("12121213", ["1111", "2223"]),
        ("121212343434", ["111333", "222444"]),
        ("111222111222111222", ["1" * 9, "2" * 9]),
        (("1" * 9 + "2" * 9) * 3, [("1" * 9 + "2" * 9) * 3]),
    ],
)
def test_values_that_take_turns_get_their_own_series(threads, expected) -> None:
    found = split_into_series([run(day, threads=count) for day, count in enumerate(threads)])
    assert ["".join(each.conditions["threadcount"] for each in series.runs) for series in found] == expected
    assert len({series.name for series in found}) == len(found)


def test_a_new_address_each_night_is_no_break() -> None:
    trend = find_trend([run(day, 100 if day < 6 else 50, **{"redis.addr": f"host:{day}"}) for day in range(12)])
    assert (len(trend.steps), trend.breaks) == (1, ())


def test_one_run_with_other_clients_does_not_hide_a_step() -> None:
    runs = [run(day, 100 if day < 4 else 50) for day in range(9)]
    runs[4] = run(4, 900, threads="64")
    trend = find_trend(runs)
    assert ([step.file for step in trend.steps], len(trend.breaks)) == ([runs[5].file], 2)


def test_repetitions_of_a_night_share_its_luck() -> None:
    luck = [100, 104, 97, 103, 95, 101, 106, 98]
    runs = [run(day + at * MINUTE, luck[day] + at / 50, label=f"c{day}") for day in range(8) for at in range(5)]
    assert find_trend(runs).steps == ()


def test_a_drop_that_is_too_new_for_a_step_is_judged_against_the_runs_that_passed() -> None:
    runs = [run(day, 100 * wobble(day)) for day in range(14)]
    runs += [replace(run(day, 50), file=f"{day}.failed.json") for day in (14, 15)]
    trend = find_trend(runs)
    (comparison,) = trend.newest.values()
    assert (trend.steps, comparison.old) == ((), tuple(each.file for each in runs[4:14]))
    assert comparison.row("rate").change.speed is PerformanceVerdict.SLOWER


def test_a_step_says_if_the_work_has_changed() -> None:
    def with_reads(day, reads):
        mix = {"READ": Ratio(reads, 10_000), "UPDATE": Ratio(10_000 - reads, 10_000)}
        return replace(run(day, reads), work=Work(mix=mix))

    (step,) = find_trend([with_reads(day, 5000 if day < 5 else 9000) for day in range(10)]).steps
    assert step.work_difference.startswith("different work")


def test_the_text_of_a_long_history_stays_short() -> None:
    runs = [
        run(day, 100 * (1 + day // 10 % 2), label="c" * 50 + str(day), workload=name, threads=str(day // 40))
        for day in range(200)
        for name in "ABCDEF"
    ]
    runs[::50] = [replace(each, failure=Problem("Failed", "why " * 200, 4)) for each in runs[::50]]
    lines = str(find_trend(runs)).splitlines()
    assert len(lines) <= 32
    assert max(map(len, lines)) <= 80
