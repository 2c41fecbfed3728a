"""Many runs as one result."""

import math
from dataclasses import replace

import pytest
import reportkit

from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.summary import ClientLoad, LoadGenerator
from ycsbpy.report.details import details
from ycsbpy.report.document import Document
from ycsbpy.report.measured import NamedDocument
from ycsbpy.report.page.sweep_report import sweep_report
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.report.variants import Point, grouped
from ycsbpy.statistics.comparison import Estimate


def point(rate, p99=5e6, label="", day=1, **settings):
    figures = {name: Estimate(math.log(value), 0.01) for name, value in (("rate", rate), ("p50", 1e6), ("p99", p99))}
    return Point("run.json", None, figures, label, day * 86_400, {"command": "run", **settings})


def result(*points):
    return SweepResult(grouped(points), is_sweep=False)


def test_the_best_variant_must_beat_all_others() -> None:
    few, more, most = point(100, threadcount="8"), point(150, threadcount="32"), point(153, threadcount="128")
    assert result(few, more).verdicts == ["Best rate: threadcount=32 (+50% against threadcount=8)"]
    close = result(most, few, more)
    assert close.verdicts == ["Best rate: too close to call (threadcount=128, threadcount=32)"]
    assert [row[0] for row in close.table()] == ["threadcount", "8", "32", "128"]
    missed = result(few, more, replace(most, failure=Problem("Objective missed", "p99", 5)))
    assert ([each.name for each in missed.best], missed.exit_code) == (["threadcount=32"], 5)


def test_each_workload_has_its_best_variant() -> None:
    runs = [point(rate, workload=name, threadcount=str(rate)) for name in ("b", "workloadc") for rate in (100, 150)]
    assert [line.partition(":")[0] for line in result(*runs).verdicts] == [
        "Best rate for workload b",
        "Best rate for workloadc",
    ]


def test_at_one_target_the_latency_decides() -> None:
    runs = [replace(point(100, p99, label), target=100) for p99, label in ((8e6, "old"), (4e6, "new"))]
    assert result(*runs, *runs).verdicts == ["Best p99: new (-50% against old)"]


def test_runs_of_one_configuration_are_a_trend() -> None:
    trend = result(point(50, label="c", day=3), point(100, label="a", day=1), point(100, label="b", day=2))
    assert trend.verdicts == ["The last run against the 2 before it: slower (rate -50%)"]
    assert [row[0][-1] for row in trend.table()[1:]] == ["a", "b", "c"]
    assert '"x":"date"' in sweep_report(trend)


def test_settings_that_change_together_are_one_variable() -> None:
    runs = [point(100, readproportion=a, updateproportion=b, keyprefix="x" * 90 + a) for a, b in ("01", "10")]
    assert len(result(*runs).variants[0].values) == 1
    assert max(map(len, str(result(*(point(1e6, table=name * 90) for name in "ab"))).splitlines())) <= 80


def test_the_rows_for_pandas_have_numbers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.measure.notebook.frame", lambda rows, _: rows)
    rows = result(point(100, threadcount="8"), point(150, threadcount="32")).to_pandas()
    assert [(row["threadcount"], row["rate"]) for row in rows] == [(8, 100), (32, 150)]


def test_the_frame_has_numbers() -> None:
    pytest.importorskip("pandas")
    runs = result(point(100, threadcount="8"), point(100, threadcount="8"), point(150, threadcount="32"))
    assert runs.to_pandas()[["threadcount", "rate", "p99_ms"]].to_numpy().tolist() == [[8, 100, 5], [32, 150, 5]]
    assert len(runs.to_pandas(runs=True)) == 3


@pytest.mark.parametrize(
    ("seconds", "is_short", "limit"),
    [(3, False, "This client"), (0.002, False, "too short to tell"), (3, True, "too short to tell")],
)
def test_a_busy_client_is_no_limit_of_a_short_run(seconds, is_short, limit) -> None:
    busy = ClientLoad(1, 0.6, 0.4)
    run = replace(
        reportkit.summary(3),
        target=None,
        problems=(),
        elapsed_ns=round(seconds * 1e9),
        client_load=busy,
        load_generators=(LoadGenerator("0/2", "host1", 1000.0, 1.0, busy),),
        diagnosis=Diagnosis(1000.0, (), (), (), None, is_short=is_short),
    )
    assert Point.of(NamedDocument("run.json", Document("run", "tikv", "", 0, {}, {}, {}, {}, (run,)))).limit == limit
    blaming = [title for title, text in details(run) if "which limited" in text]
    assert blaming == (["Client", "Shard"] if limit == "This client" else [])
