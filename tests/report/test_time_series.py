"""``measurementtype=timeseries`` exports the mean latency of each interval, as Java YCSB does."""

import re
from dataclasses import replace

import pytest

import ycsbpy
from ycsbpy.config import Latency
from ycsbpy.errors import UsageError
from ycsbpy.report.export.java_ycsb import export_summary


def run(granularity, **more):
    properties = {"measurementtype": "timeseries", "timeseries.granularity": granularity, **more}
    workers = properties.pop("workers", None)
    return ycsbpy.run("workloadc", database="memory", recordcount=9, properties=properties, workers=workers)


def points(text, name="READ"):
    return {int(at): float(mean) for at, mean in re.findall(rf"\[{name}\], (\d+), (.*)", text)}


def test_intervals_have_weighted_means_and_empty_ones_are_left_out(tmp_path):
    summary = run(50, target=200, operationcount=150, exportfile=tmp_path / "out")
    assert len(points((tmp_path / "out").read_text())) > 1
    first, second, *_ = (window for window in summary.windows if window.series)
    timed = {0: first, 1: second, 5: first}
    windows = [replace(one, start_ns=at * 10**9, end_ns=(at + 1) * 10**9) for at, one in timed.items()]
    text = export_summary("text", replace(summary, windows=windows), Latency.BOTH, (), 2000)
    for name, service in (("READ", True), ("Intended-READ", False)):
        means = [one.glance(service=service).mean_ns / 1000 for one in (first.until(second), first)]
        assert points(text, name) == pytest.approx({0: means[0], 4000: means[1]}, abs=0.001)


@pytest.mark.parametrize(("granularity", "workers"), [(0, None), (15, None), (500, 2)])
def test_a_granularity_that_cannot_be_measured(granularity, workers):
    with pytest.raises(UsageError, match="multiple of"):
        run(granularity, workers=workers)
