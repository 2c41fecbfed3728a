"""An SLO passes only on evidence: nothing earlier in a run excuses a backlog or an outage. Each has a healthy twin."""

from dataclasses import replace

import pytest
from simulated_store import Outage, Slowdown, Store, exit_code, share_in_log, simulate

import ycsbpy
from ycsbpy.report.document import write_document
from ycsbpy.report.formatting.impacts import describe_cost

UNEVEN = {"slow tail": {"tail": (0.05, 0.7)}, "exponential": {"latency": 0.2, "jitter": 1}}
RUN = {"threadcount": 300, "target": 200, "duration": 10, "slo": "rate>=99%"}


def kinds(summary):
    return [problem.kind for problem in summary.problems]


def with_command(store, steady=10, **settings):
    """The command starts a second after the steady period."""
    return simulate(store, during=lambda: None, steady=steady, allowerrors="100%", **settings)


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("latencies", UNEVEN)
@pytest.mark.parametrize(("capacity", "share", "code"), [(190, 0.95, 5), (1e6, 1, 0)])
def test_uneven_latencies_excuse_no_backlog(latencies, capacity, share, code, seed):
    summary = simulate(Store(capacity, seed=seed, **UNEVEN[latencies]), **RUN)
    # Chance varies the 40 operations under way by about 6, which is 0.003 of all.
    assert summary.target_share == pytest.approx(share, abs=0.007 if code else 0)
    assert (exit_code(summary), bool(summary.problems)) == (code, bool(code))


def test_a_backlog_does_not_hide_a_long_tail_that_was_there_before():
    shares = [simulate(Store(capacity, tail=(0.1, 5)), **RUN).target_share for capacity in (190, 1e6)]
    # The first second has 20 slow operations, give or take 5. That varies the allowance by 25 of 2,000.
    assert shares == [pytest.approx(0.95, abs=0.02), 1]


@pytest.mark.parametrize(("capacity", "code"), [(150, 5), (1e6, 0)])
def test_a_stall_in_the_first_second_excuses_neither_a_backlog_nor_a_downtime(capacity, code):
    """At 150 a second, the store is still catching up at the end, so no second of the run is calm."""
    store = Store(capacity, latency=0.04, outages=(Outage(0.35, 1.95), Outage(4.4, 6)))
    summary = simulate(store, threadcount=1000, target=100, duration=9.5, slo="rate>=99%")
    assert summary.target_share == pytest.approx(share_in_log(store.log, 100, 9.5), abs=0.005)
    assert sum(one.during.downtime_s for one in summary.impacts) == pytest.approx(3.2, abs=0.3)
    assert exit_code(summary) == code


def test_operations_that_hang_from_start_to_end_are_not_normally_under_way():
    summary = simulate(Store(outages=(Outage(0, 13, share=0.1),)), **RUN)
    assert summary.target_share == pytest.approx(0.9, abs=0.005)


@pytest.mark.parametrize("loop", [{"threadcount": 64, "target": 500}, {"threadcount": 5}], ids=["open", "closed"])
def test_operations_that_outlast_the_run_are_named_with_both_throughputs(loop):
    store = Store(outages=(Outage(9.99, 22, "locked"),))
    summary = simulate(store, duration=10, **loop)
    late = sum(one.ended > 22 for one in store.log)
    (warning,) = (one for one in summary.problems if one.kind == "late_responses")
    assert f"({late} UPDATE)" in warning.text
    assert f"{summary.throughput:.0f} per second with this wait, and 49" in warning.text
    assert not simulate(Store(latency=2), threadcount=1100, target=500, duration=4).problems


@pytest.mark.parametrize("clients", [16, 2000])
@pytest.mark.parametrize("earlier", [[(4, 5.5)], [(2.5, 4), (6.5, 8.2)]], ids=["one stall", "two stalls"])
def test_an_earlier_stall_excuses_no_outage(earlier, clients):
    settings = {"threadcount": clients, "target": 200, "slo": "during.max<1s,during.downtime<1s"}
    stalls = tuple(Outage(*span) for span in earlier)
    summary = with_command(Store(latency=0.003, outages=(*stalls, Outage(11.05, 13.05))), **settings)
    during = summary.impacts[0].during
    assert (during.downtime_s, during.max_ns / 1e9) == pytest.approx((2, 2), abs=0.1)
    assert [verdict.met for verdict in summary.objectives] == [False, False]
    twin = with_command(Store(latency=0.003, outages=stalls), **settings)
    assert (exit_code(twin), twin.impacts[0].recovered_s) == (0, 0)


@pytest.mark.parametrize("is_healthy", [False, True])
def test_an_earlier_stall_does_not_lower_the_throughput_that_counts_as_normal(is_healthy):
    slowdown = None if is_healthy else Slowdown(11.1, latency=0.0125)
    store = Store(latency=0.01, outages=(Outage(4, 6),), slowdown=slowdown)
    summary = with_command(store, threadcount=2, slo="after.rate>=90%")
    assert summary.objectives[0].value == pytest.approx(100 if is_healthy else 80, abs=1)
    assert exit_code(summary) == (0 if is_healthy else 5)


@pytest.mark.parametrize("share", [0.4, 0.02])
def test_earlier_partial_stalls_excuse_no_later_one(share):
    settings = {"threadcount": 400, "target": 200, "slo": "during.max<1s"}
    stalls = (Outage(2, 3.5, share=share), Outage(6, 7.5, share=share))
    summary = with_command(Store(outages=(*stalls, Outage(11.05, 14.05, share=share))), **settings)
    # The first request that hangs is one of the first 50.
    assert (summary.impacts[0].during.max_ns / 1e9, exit_code(summary)) == (pytest.approx(3, abs=0.25), 5)
    twin = with_command(Store(outages=stalls), **settings)
    assert (exit_code(twin), twin.impacts[0].recovered_s) == (0, 0)


def test_earlier_errors_excuse_no_later_ones():
    settings = {"threadcount": 16, "target": 200, "slo": "during.errors<1%"}
    earlier = Outage(3, 7, "fail", 0.5)
    summary = with_command(Store(outages=(earlier, Outage(12.2, 16.2, "fail", 0.3))), **settings)
    assert (summary.impacts[0].during.errors, exit_code(summary)) == (pytest.approx(4 * 200 * 0.3, abs=2), 5)
    assert exit_code(with_command(Store(outages=(earlier,)), **settings)) == 0


@pytest.mark.parametrize("seed", range(3))
def test_a_rare_slow_operation_does_not_keep_a_period_from_ending(seed):
    store = Store(tail=(0.002, 1.5), seed=seed)
    summary = with_command(store, threadcount=16, target=200, slo="during.time<4s,during.downtime<1s")
    assert exit_code(summary) == 0


@pytest.mark.parametrize("effect", ["read-only", "locked"])
@pytest.mark.parametrize(("writes", "clients"), [(0.05, 16), (0.04, 500), (0.004, 16)])
def test_a_rare_operation_is_down_from_its_first_vain_attempt(effect, writes, clients):
    settings = {"threadcount": clients, "target": 180, "slo": "during.downtime<2s"}
    settings |= {"readproportion": 1 - writes, "updateproportion": writes}
    store = Store(latency=0.003, outages=(Outage(11.3, 17.3, effect),))
    summary = with_command(store, **settings)
    attempts = [one for one in store.log if one.is_write and one.ended > 11.3]
    down_s = min(one.ended for one in attempts if one.is_ok) - min(one.arrived for one in attempts)
    during = summary.impacts[0].during
    # Of a failure, only the second is known. At ten writes a second, the time since the last success counts too.
    doubt = 1 if effect == "read-only" else 0.3
    assert (during.downtime_s, during.down_operation) == (pytest.approx(down_s, abs=doubt), "UPDATE")
    assert exit_code(summary) == 5


@pytest.mark.parametrize("writes", [0.04, 0.5])
def test_an_outage_that_begins_with_its_second_gives_the_steady_period_no_downtime(writes):
    mix = {"readproportion": 1 - writes, "updateproportion": writes}
    store = Store(latency=0.003, outages=(Outage(11.001, 17, "read-only"),))
    impact = with_command(store, threadcount=16, target=180, **mix).impacts[0]
    assert (impact.before.downtime_s, impact.during.downtime_s) == (0, pytest.approx(6, abs=0.3))


@pytest.mark.parametrize("writes", [0.05, 0.004, 0.0001])
@pytest.mark.parametrize("latencies", UNEVEN)
def test_a_rare_operation_without_a_vain_attempt_has_no_downtime(latencies, writes):
    mix = {"readproportion": 1 - writes, "updateproportion": writes}
    summary = with_command(Store(**UNEVEN[latencies]), threadcount=300, target=180, slo="during.downtime<1s", **mix)
    assert ([period.downtime_s for period in summary.impacts[0].periods.values()], exit_code(summary)) == ([0] * 3, 0)


@pytest.mark.parametrize("is_locked", [False, True])
def test_a_rare_operation_in_a_queue_is_down_only_if_it_is_blocked_too(is_locked):
    store = Store(latency=0.003, slowdown=Slowdown(6, 140), outages=(Outage(20, 30),) * is_locked)
    mix = {"readproportion": 0.96, "updateproportion": 0.04}
    during = with_command(store, 5, threadcount=4000, target=200, **mix).impacts[0].during
    # A few gaps between writes are longer than the queue, or lengthen the lock.
    assert during.downtime_s == pytest.approx(10 * is_locked, abs=1.5)


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("target", [3, 12])
@pytest.mark.parametrize("outages", [(), (Outage(20, 26, "locked"),), (Outage(20, 26, "read-only"),)])
def test_at_a_low_rate_a_slow_tail_is_no_outage(target, outages, seed):
    summary = simulate(Store(tail=(0.05, 0.7), outages=outages, seed=seed), threadcount=100, target=target, duration=40)
    # An outage is given in whole seconds.
    assert [one.during.start_s for one in summary.impacts] == [pytest.approx(one.start, abs=1) for one in outages]


def test_a_rare_operation_that_often_fails_by_itself_is_not_down():
    store = Store(outages=(Outage(0, 999, "read-only", 0.2),))
    mix = {"readproportion": 0.96, "updateproportion": 0.04}
    summary = with_command(store, threadcount=16, target=180, slo="during.downtime<1s", **mix)
    assert (summary.impacts[0].recovered_s, exit_code(summary)) == (0, 0)


@pytest.mark.parametrize("clients", [16, 2000])
@pytest.mark.parametrize(("capacity", "code"), [(140, 1), (190, 1), (260, 0)])
def test_a_backlog_in_the_store_is_one_too(capacity, code, clients):
    summary = with_command(Store(latency=0.003, slowdown=Slowdown(6, capacity)), 5, threadcount=clients, target=200)
    assert exit_code(summary) == code
    assert all("backlog does not shrink" in one.text for one in summary.problems if one.exit_code)


@pytest.mark.parametrize("jitter", [0, 1])
@pytest.mark.parametrize("latency", [0.05, 0.3])
def test_a_lasting_latency_is_named_and_is_no_backlog(latency, jitter):
    store = Store(latency=0.003, jitter=jitter, slowdown=Slowdown(6, latency=latency))
    summary = with_command(store, 5, threadcount=2000, target=200)
    impact = summary.impacts[0]
    assert (exit_code(summary), impact.after.mean_ns / 1e9) == (0, pytest.approx(latency, rel=0.1))
    assert "p50 afterwards" in describe_cost(impact)
    assert "recovered" not in describe_cost(impact)


@pytest.mark.parametrize(("capacity", "rate"), [(140, 140), (1e6, 200)])
def test_the_last_stage_has_its_planned_target_and_end(capacity, rate):
    last = simulate(Store(capacity), threadcount=2000, stages="0s:100,5s:100,0s:200,5s:200").stages[-1]
    assert (last.start_s, last.end_s, last.target) == (5, 10, 200)
    assert last.total.rate == pytest.approx(rate, rel=0.01)


@pytest.mark.parametrize("later", ["0s:40,14s:40", "0s:0,4s:0,0s:200,10s:200"], ids=["step down", "pause"])
@pytest.mark.parametrize("start", [3.3, 7.6])
def test_a_planned_change_after_an_outage_is_not_its_cost(later, start):
    (impact,) = simulate(
        Store(outages=(Outage(start, start + 2),)), threadcount=16, stages=f"0s:200,10s:200,{later}"
    ).impacts
    assert impact.during.downtime_s == pytest.approx(2, abs=0.1)
    assert impact.low_s <= 2.1
    assert impact.recovered_s <= 3
    assert "afterwards" not in describe_cost(impact)


@pytest.mark.parametrize("outages", [(), (Outage(7, 9),)])
def test_a_planned_pause_of_a_slow_store_is_no_outage(outages):
    store = Store(latency=0.3, jitter=0.5, outages=outages)
    summary = simulate(store, threadcount=600, stages="0s:200,8s:200,0s:0,4s:0,0s:200,4s:200")
    assert len(summary.impacts) == len(outages)


@pytest.mark.parametrize("clients", [300, 700])
def test_a_ramp_beyond_the_capacity_is_not_blamed_on_the_client(clients):
    summary = simulate(Store(200), threadcount=clients, stages="0s:50,25s:50,2s:1500")
    (missed,) = (one for one in summary.problems if one.kind == "target_missed")
    assert summary.accounting.dropped
    assert missed.cause != "sent_late"


def test_a_baseline_without_its_warning_is_judged_by_its_share(tmp_path):
    run, file = {"threadcount": 2000, "target": 100, "duration": 12}, tmp_path / "old.json"
    for capacity, code in ((70, 0), (1e6, 5)):
        simulate(Store(capacity), save=file, **run)
        old = ycsbpy.read_document(file)
        write_document(replace(old, phases=(replace(old.phases[0], problems=()),), warnings=()), file)
        assert (
            exit_code(simulate(Store(70), baseline=file, fail_on="rate -10%", fail_inconclusive=False, **run)) == code
        )


def test_the_burst_after_a_stall_is_not_the_normal_latency_of_an_overloaded_store():
    store = Store(60, latency=0.01, outages=(Outage(1.5, 6.5),))
    summary = simulate(store, threadcount=4000, target=150, duration=16, slo="rate>=97%")
    assert (summary.target_share < 0.45, exit_code(summary)) == (True, 5)
