"""Situations of the simulated store with the native engine, whose verdicts must agree with the log of a proxy.

A busy machine delays the proxy too, so each figure is compared with the log, and not with what was planted.
"""

import pytest
from serverkit import invoke
from servers import Redis
from shared_servers import on
from simulated_store import Store, downtime_in_log, exit_code, share_in_log
from store_proxy import StoreProxy

import ycsbpy

pytestmark = [pytest.mark.long, on(Redis)]


@pytest.fixture
def run(server, table):
    invoke(server, "load", table=table, recordcount=100, fieldcount=1)

    def through(proxy, workload="workloada", **settings):
        properties = server.properties_at(proxy.port) | {
            "table": table,
            "diagnosis": False,
            "redis.read_timeout": "30s",
        }
        summary = ycsbpy.run(workload, database="redis", properties=properties, seed=1, **settings)
        assert summary.engine == "native"
        return summary, proxy.log_of(summary)

    return through


@pytest.mark.in_ci_with(latencies=[{"tail": (0.05, 0.7)}])
@pytest.mark.parametrize("latencies", [{"tail": (0.05, 0.7)}, {"latency": 0.2, "jitter": 1}], ids=["tail", "uneven"])
@pytest.mark.parametrize("capacity", [180, 1e6])
def test_the_share_of_the_target(server, table, run, latencies, capacity):
    with StoreProxy(server.port, table, Store(capacity, **latencies)) as proxy:
        summary, log = run(proxy, threads=300, target=200, duration=6, slo="rate>=97%")
    share = share_in_log(log, 200, 6)
    # Up to 40 operations are under way, and chance varies them by 19 of 1,200. The last second is divided by estimate.
    assert summary.target_share == pytest.approx(share, abs=0.02)
    if abs(share - 0.97) > 0.02:
        assert exit_code(summary) == (0 if share > 0.97 else 5)


@pytest.mark.in_ci_with(effect=["read-only", None])
@pytest.mark.parametrize("effect", ["hang", "locked", "read-only", None])
def test_the_downtime_of_rare_writes_after_an_earlier_stall(server, table, run, effect):
    def stall_early(progress):
        if round(progress.seconds) == 2:
            proxy.begin_outage(1.2)

    def command():
        if effect:
            proxy.begin_outage(3, effect)

    with StoreProxy(server.port, table, Store(latency=0.003)) as proxy:
        settings = {"threads": 64, "target": 120, "allowerrors": "100%", "slo": "during.downtime<1.5s"}
        summary, log = run(proxy, "workloadb", during=command, steady=5, on_progress=stall_early, **settings)
    during = summary.impacts[0].during
    down_s = downtime_in_log([one for one in log if one.arrived < during.end_s], during.start_s)
    # The manual promises 0.3 s. Of a rare operation's first failure, only the second is known.
    doubt = 1.1 if effect == "read-only" else 0.3
    assert during.downtime_s == pytest.approx(down_s, abs=doubt)
    if abs(down_s - 1.5) > doubt:
        assert summary.objectives[0].met == (down_s < 1.5)


def test_operations_that_hang_past_the_end_are_counted(server, table, run):
    def lock_at_the_end(progress):
        if round(progress.seconds) == 2:
            proxy.begin_outage(6, "locked")

    with StoreProxy(server.port, table, Store(latency=0.003)) as proxy:
        summary, log = run(proxy, "workloadb", threads=64, target=200, duration=4, on_progress=lock_at_the_end)
    (warning,) = (one for one in summary.problems if one.kind == "late_responses")
    assert f"({sum(one.ended > 7 for one in log)} UPDATE)" in warning.text
