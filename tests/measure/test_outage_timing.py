"""An outage has the same figures whenever it happens, and its account says only what is true."""

from dataclasses import replace

import pytest
from simulated_store import Outage, Store, exit_code, simulate

from ycsbpy.report.formatting.impacts import build_period_table, describe_cost

LOOPS = {"closed": {"threadcount": 2}, "open": {"threadcount": 8, "target": 200}}


def with_command(store, steady, **settings):
    return simulate(store, during=lambda: None, steady=steady, allowerrors="100%", **settings)


@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.parametrize("steady", [1, 3, 12])
def test_the_worst_ten_seconds_are_ten_seconds(steady, loop):
    store = Store(outages=(Outage(steady + 1.05, steady + 4),))
    summary = with_command(store, steady, slo="during.rate>=60%", **LOOPS[loop])
    assert summary.objectives[0].value == pytest.approx(70.5, abs=1)
    assert exit_code(summary) == 0


def test_a_run_does_not_end_while_a_part_of_the_operations_hang():
    store = Store(outages=(Outage(13.4, 28.4, share=0.4),))
    summary = with_command(store, 12, threadcount=1000, target=100, arrivals="poisson")
    (impact,) = summary.impacts
    assert impact.recovered_s == pytest.approx(28.4 - 13, abs=1)
    assert impact.after.start_s >= 28.4


def test_operations_that_never_stop_hanging_fail_the_run():
    store = Store(outages=(Outage(4.4, 999, share=0.2),), timeout=999)
    summary = with_command(store, 3, threadcount=1000, target=50, arrivals="poisson")
    assert exit_code(summary) == 1
    assert "not_settled" in [problem.kind for problem in summary.problems]


@pytest.mark.parametrize("command", ["load", "run"])
@pytest.mark.parametrize("start", [0.3, 0.9, 1.3, 2.3, 7.3])
def test_an_outage_has_the_same_figures_at_any_time(start, command):
    limit = {"recordcount": 2000} if command == "load" else {"operationcount": 2000}
    (impact,) = simulate(Store(outages=(Outage(start, start + 3.6),)), command, threadcount=2, **limit).impacts
    assert impact.during.downtime_s == pytest.approx(3.6, abs=0.1)
    assert (impact.during.worst_rate, impact.during.lowest_rate) == (pytest.approx(128, abs=3), 0)
    assert 3.6 <= impact.recovered_s <= 4.7


def test_a_load_without_one_quiet_second_has_a_downtime():
    (impact,) = simulate(Store(outages=(Outage(0.6, 4.2),)), "load", threadcount=4, recordcount=400).impacts
    assert impact.during.downtime_s == pytest.approx(3.6, abs=0.1)
    assert impact.during.worst_rate == pytest.approx(256, rel=0.1)


def test_a_downtime_lasts_until_the_last_waiting_operations_succeed():
    (impact,) = simulate(Store(outages=(Outage(8, 15),)), duration=10, **LOOPS["open"]).impacts
    assert (impact.during.downtime_s, impact.recovered_s) == (pytest.approx(7, abs=0.1), None)


def test_a_stall_in_a_run_with_stages_has_a_downtime_and_a_planned_pause_has_none():
    store = Store(outages=(Outage(3.3, 6.9),))
    (impact,) = simulate(store, threadcount=8, stages="0s:100,10s:200,0s:0,3s:0,0s:100,4s:100").impacts
    assert impact.during.downtime_s == pytest.approx(3.6, abs=0.1)


@pytest.mark.parametrize("clients", [1, 400])
def test_slow_operations_that_end_in_bursts_are_no_outage(clients):
    assert not simulate(Store(latency=1.7), threadcount=clients, duration=12).impacts


def test_errors_from_start_to_end_are_no_outage():
    assert not simulate(Store(outages=(Outage(0, 99, "fail", 0.3),)), duration=12, **LOOPS["open"]).impacts


@pytest.mark.parametrize("start", [0.5, 3.5, 12.5])
def test_a_short_partial_outage_shows_how_far_the_throughput_fell(start):
    store = Store(outages=(Outage(start, start + 4, "fail", 0.4),))
    (impact,) = simulate(store, duration=25, **LOOPS["open"]).impacts
    assert (impact.during.lowest_rate, impact.low_s) == (pytest.approx(120, abs=3), pytest.approx(4, abs=0.2))
    assert "60%" in describe_cost(impact)
    rows = {row[0]: row[1:] for row in build_period_table(impact)}
    assert f"{impact.during.lowest_rate:.0f}" in rows["worst second: ops/s"]
    assert "168" in rows["worst 10 s: ops/s"]


def test_a_short_period_of_an_older_report_has_no_worst_ten_seconds():
    (impact,) = with_command(Store(outages=(Outage(4.1, 7),)), 3, **LOOPS["closed"]).impacts
    older = replace(impact, **{name: replace(one, lowest_rate=None) for name, one in impact.periods.items()})
    assert not any("worst" in row[0] for row in build_period_table(older))


@pytest.mark.parametrize("changes", [{}, {"rate": 0.0}], ids=["noise unknown", "within noise"])
def test_clients_that_stay_slower_are_not_said_to_have_recovered(changes):
    (impact,) = with_command(Store(outages=(Outage(6.1, 8),)), 5, **LOOPS["closed"]).impacts
    assert "recovered" in describe_cost(impact)
    slower = replace(impact, after=replace(impact.after, rate=0.73 * impact.before.rate, changes=changes))
    assert "recovered" not in describe_cost(slower)
    assert ("noise may hide a lower throughput" if changes else "73%") in describe_cost(slower)


def test_a_command_that_fails_at_once_leaves_nothing_to_recover_from():
    summary = simulate(Store(), during=lambda: 1 / 0, steady=3, **LOOPS["open"])
    assert exit_code(summary) == 1
    assert "recover" not in describe_cost(summary.impacts[0])


def test_a_backlog_that_shrinks_after_a_long_stall_is_waited_for():
    store = Store(450, 0.04, outages=(Outage(4.76, 19.76),))
    summary = with_command(store, 3, threadcount=60, target=300, catchup="paced")
    assert (exit_code(summary), summary.impacts[0].has_ended) == (0, True)
