"""The result of many workers and many windows is short, and cheap to make."""

from dataclasses import replace

import pytest
import reportkit

from ycsbpy.conclusion.phase import with_recovery_stats
from ycsbpy.conclusion.report import conclude
from ycsbpy.config.shard import Shard
from ycsbpy.databases.tikv.diagnosis.conclusion import diagnose
from ycsbpy.fleet.merge import merge_shard_reports
from ycsbpy.measure.collector import LatencyCollector
from ycsbpy.measure.count_types import ClientLoad, LoadGenerator
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.measure.windows import Window, WindowLog
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.terminal.result_view import ResultView, as_text


@pytest.mark.parametrize(
    ("clients", "change", "stands_out"),
    [
        (48, {"throughput": 900}, False),
        (48, {"throughput": 500}, True),
        (47, {"throughput": 500}, False),
        (48, {"load": ClientLoad(1, 1.0, 0.0)}, True),
    ],
)
def test_only_a_worker_that_stands_out_has_its_own_line(clients, change, stands_out):
    *others, last = (LoadGenerator(f"{number}/24", "host", 1000, 0.5) for number in range(24))
    summary = replace(reportkit.summary(10), clients=clients, load_generators=(*others, replace(last, **change)))
    lines = [text.split()[0] for title, text in phase_details(summary) if title.startswith("Shard")]
    assert lines == ["24", *["23/24"] * stands_out]


def test_warnings_that_differ_only_in_counts_become_one():
    texts = ["3 to 10.0.0.1:4000 broke", "1,200 to 10.0.0.1:4000 broke", "3 to 10.0.0.1:4001 broke"]
    documents = {
        Shard(number, 3): replace(
            reportkit.document(3),
            phases=(),
            problems=(make_problem(ProblemKind.CONNECTIONS_LOST, text, subject=text.split()[2]),),
        )
        for number, text in enumerate(texts)
    }
    assert [problem.text.split()[1] for problem in conclude(merge_shard_reports(documents)).problems] == [
        "0/3:",
        "2/3:",
    ]


def test_a_worker_keeps_a_constant_number_of_windows():
    collector = LatencyCollector([], 0, paced=False, keeps_all_windows=False)
    for now_ns in range(1, 201):
        collector.close_window(now_ns)
    assert [window.end_ns for window in collector.windows] == [*range(1, 61), 199, 200]


def test_a_result_reads_only_a_few_windows_of_an_indexed_log(monkeypatch):
    summary = reportkit.summary(300)
    summary, read, from_json = replace(summary, windows=WindowLog(summary.windows)), [], Window.from_json
    get_time_series_cache(summary.windows)
    monkeypatch.setattr(Window, "from_json", lambda data: read.append(data) or from_json(data))
    summary = with_recovery_stats(replace(summary, diagnosis=diagnose(summary)), ())
    (outage,) = summary.impacts
    assert outage.title in as_text(ResultView(summary))
    assert len(read) < 30 + sum(period.seconds for period in outage.periods.values()) < 200
