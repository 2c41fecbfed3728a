"""The stretches of a downtime in the JSON report are the pauses of a real server, by the test's own clock."""

import json
import time

import pytest
from serverkit import invoke
from servers import Redis

import ycsbpy

pytestmark = pytest.mark.long


def test_three_short_pauses(tmp_path):
    pauses_ns = []

    def pause_three_times():
        for seconds in (0.6, 0.9, 0.7):
            with server.frozen():
                start_ns = time.time_ns()
                time.sleep(seconds)
                pauses_ns.append((start_ns, time.time_ns()))
            time.sleep(1)

    report = tmp_path / "run.json"
    with Redis() as server:
        invoke(server, "load", recordcount=100, fieldcount=1)
        settings = {"threads": 8, "target": 500, "during": pause_three_times, "steady": 3, "save": report}
        ycsbpy.run("workloada", database="redis", properties=server.properties, **settings)
    during = json.loads(report.read_text())["phases"][0]["impacts"][0]["during"]
    stretches_ns = [(one["start_wall_ns"], one["end_wall_ns"]) for one in during["downtime_stretches"]]
    assert len(pauses_ns) == 3
    for pause_ns in pauses_ns:  # a busy machine may add stretches of its own
        assert pytest.approx(pause_ns, abs=0.3e9) in stretches_ns
    assert sum(end - start for start, end in stretches_ns) / 1e9 == pytest.approx(during["downtime_s"])
