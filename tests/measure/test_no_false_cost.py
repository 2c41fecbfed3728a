"""A command is not charged for what a store does anyway, and that excuses nothing else. Each test has both twins."""

import pytest
from simulated_store import Outage, Store, exit_code, simulate
from simulated_timelines import SECOND, command, queue

from ycsbpy.measure.outages.downtime import DowntimeMeter
from ycsbpy.measure.outages.period_metrics import measure_impacts
from ycsbpy.measure.success_gaps import WindowActivity
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.measure.windows import Window
from ycsbpy.report.formatting.impacts import describe_cost

LOOPS = {"closed": {"threadcount": 1}, "open": {"threadcount": 8, "target": 100}}
MOSTLY_READS = {"readproportion": 0.95, "updateproportion": 0.05, "target": 100}


def with_command(store, steady=10, **settings):
    """The command starts a second after the steady period."""
    return simulate(store, during=lambda: None, steady=steady, allowerrors="100%", **settings)


def pauses(effect="hang", length=0.6, start=3.3):
    """A pause every 5 s, of which the steady period has two."""
    return tuple(Outage(start + 5 * number, start + 5 * number + length, effect) for number in range(20))


@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.parametrize("effect", ["hang", "locked"])
def test_usual_pauses_do_not_prolong_a_command(effect, loop):
    summary = with_command(Store(outages=pauses(effect)), slo="during.downtime<3s", **LOOPS[loop])
    (impact,) = summary.impacts
    assert (impact.during.seconds, impact.during.downtime_s, exit_code(summary)) == (1, 0, 0)
    assert (impact.after.downtime_count, impact.after.downtime_s) == (2, pytest.approx(1.2, abs=0.3))


@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.parametrize(
    ("outages", "down_s"),
    [
        ((Outage(11.1, 13.1),), 2),
        ((Outage(11.1, 11.7), Outage(12.2, 12.8)), 1.8),
        ((Outage(18.2, 19.15),), 1.55),
        ((Outage(18.2, 18.8, "fail"),), 1.3),
    ],
    ids=["long", "close together", "longer than usual", "with errors"],
)
def test_usual_pauses_hide_no_other(outages, down_s, loop):
    """The period also has the usual pause of second 13, unless it has ended by then."""
    store = Store(outages=tuple(sorted(outages + pauses())))
    during = with_command(store, **LOOPS[loop]).impacts[0].during
    assert during.end_s >= outages[-1].end
    assert during.end_s <= 21
    assert down_s - 0.15 <= during.downtime_s <= down_s + 0.8


@pytest.mark.parametrize("earlier", [pauses(length=1.2), pauses(start=8.3)], ids=["too long", "only one"])
def test_not_every_earlier_pause_is_usual(earlier):
    assert with_command(Store(outages=earlier[:3]), **LOOPS["open"]).impacts[0].during.downtime_s > 0.5


@pytest.mark.parametrize("lengths", [(2,), (2, 1.2, 0.6)])
def test_a_sum_of_downtimes_is_called_a_sum(lengths):
    outages = tuple(Outage(11.2 + 3 * number, 11.2 + 3 * number + one) for number, one in enumerate(lengths))
    (impact,) = with_command(Store(outages=outages), **LOOPS["open"]).impacts
    assert (impact.during.downtime_count, impact.during.longest_downtime_s) == (len(lengths), pytest.approx(2, abs=0.1))
    assert ("a total of" in describe_cost(impact)) == ("3 times" in describe_cost(impact)) == (len(lengths) > 1)


@pytest.mark.parametrize(("capacity", "stall_s"), [(1e6, 2), (1e6, 4), (150, 3)])
@pytest.mark.parametrize("failed_share", [0, 0.08])
def test_catching_up_after_a_slow_start_is_no_level_to_lose(capacity, stall_s, failed_share):
    store = Store(capacity, outages=(Outage(0, stall_s), Outage(0, 99, "fail", failed_share)))
    summary = with_command(store, slo="after.rate>=95%", **LOOPS["open"])
    impact = summary.impacts[0]
    assert impact.before.rate > 101
    assert summary.objectives[0].value == pytest.approx(100 * (1 - failed_share), abs=1)
    assert exit_code(summary) == (5 if failed_share else 0)
    assert (impact.recovered_s, "afterwards" in describe_cost(impact)) == (0, False)


@pytest.mark.parametrize("seed", range(3))
def test_single_failed_writes_are_no_downtime(seed):
    rehearsal = Store(seed=seed)
    simulate(rehearsal, threadcount=8, duration=20, **MOSTLY_READS)
    writes = [one.ended for one in rehearsal.log if one.is_write]
    failing = [next(at for at in writes if at > second) for second in (11.2, 17.2)]
    store = Store(seed=seed, outages=tuple(Outage(at - 0.001, at + 0.001, "read-only") for at in failing))
    during = with_command(store, threadcount=8, **MOSTLY_READS).impacts[0].during
    assert (during.errors, during.downtime_s) == (2, 0)


@pytest.mark.parametrize("start", [11.1, 11.8])
def test_failing_writes_are_down_from_their_first_failure(start):
    store = Store(outages=(Outage(start, start + 2, "read-only"),))
    during = with_command(store, threadcount=8, **MOSTLY_READS).impacts[0].during
    writes = [one for one in store.log if one.is_write and one.ended > start]
    down_s = next(one.ended for one in writes if one.is_ok) - writes[0].ended
    assert during.downtime_s == pytest.approx(down_s, abs=0.04)


@pytest.mark.parametrize("is_locked", [False, True])
def test_slow_reads_do_not_excuse_blocked_writes(is_locked):
    store = Store(read_latency=2, outages=(Outage(11.3, 13.5, "locked"),) * is_locked)
    summary = with_command(store, threadcount=300, slo="during.downtime<1s", **MOSTLY_READS)
    assert summary.impacts[0].during.downtime_s == pytest.approx(2.2 * is_locked, abs=0.3)
    assert exit_code(summary) == 5 * is_locked


@pytest.mark.parametrize(
    ("outage", "is_back"),
    [
        (Outage(10.1, 99, "fail"), False),
        (Outage(10.45, 99, "fail"), False),
        (Outage(10.1, 99, "read-only"), False),
        (Outage(10.1, 10.12, "fail"), True),
    ],
)
def test_a_server_that_dies_in_the_last_second_does_not_come_back(outage, is_back):
    recovery = simulate(Store(outages=(outage,)), duration=10.5, **LOOPS["open"]).recovery
    assert (recovery.back_ns is not None) == is_back


def test_a_last_window_may_have_no_length():
    windows = queue(12, [(9.2, 2)]).windows
    windows.add(Window(12 * SECOND, 12 * SECOND, windows[-1].series), WindowActivity(is_sending=True))
    meter = DowntimeMeter(get_time_series_cache(windows), range(1, 9))
    assert meter.measure(range(9, 13)).seconds == pytest.approx(2, abs=0.1)


@pytest.mark.parametrize(("refused_from", "is_down"), [(0, False), (11.2, True)])
def test_an_operation_that_has_never_worked_is_not_down(refused_from, is_down):
    store = Store(outages=(Outage(refused_from, 14 if is_down else 999, "read-only"),))
    assert bool(with_command(store, threadcount=8, **MOSTLY_READS).impacts[0].during.downtime_s) == is_down


def test_an_earlier_outage_does_not_make_failures_usual():
    store = Store(outages=(Outage(2.5, 7.5, "read-only"), Outage(11.2, 12.7, "read-only")))
    during = with_command(store, threadcount=8, **MOSTLY_READS).impacts[0].during
    assert during.downtime_s == pytest.approx(1.5, abs=0.5)


def test_a_short_failover_long_after_the_command_is_its_cost():
    store = Store(outages=(Outage(28.2, 28.9),))
    assert with_command(store, 15, **LOOPS["open"]).impacts[0].during.downtime_s == pytest.approx(0.7, abs=0.1)


@pytest.mark.parametrize(("service_s", "is_charged"), [(0.0125, False), (0.025, True)])
def test_a_mild_dip_long_after_the_command_is_not_its_cost(service_s, is_charged):
    summary = queue(70, service_s=lambda at: service_s if 34 < at < 39 else 0.01)
    (impact,) = measure_impacts(summary, [(command(21, 0.1), 0)], 20)
    assert bool(impact.recovered_s) == is_charged


def test_a_slow_start_does_not_hide_the_outage_after_it():
    store = Store(outages=(Outage(0, 1.5), Outage(7, 10)))
    (impact,) = simulate(store, duration=20, **LOOPS["open"]).impacts
    assert impact.during.downtime_s == pytest.approx(3, abs=0.1)


@pytest.mark.parametrize(("capacity", "share"), [(1e6, 1), (242.5, 0.97)])
def test_an_even_latency_leaves_no_room_for_chance(capacity, share):
    summary = simulate(Store(capacity, latency=2), threadcount=1000, target=250, duration=6)
    assert summary.target_share == pytest.approx(share, abs=0.015)


def test_a_ramp_ends_with_as_many_operations_under_way_as_its_last_rate_gives():
    summary = simulate(Store(latency=0.5, jitter=1), threadcount=1000, stages="0s:100,4s:100,4s:600")
    assert summary.target_share == pytest.approx(1, abs=0.01)


def test_requests_that_hang_for_longer_than_the_schedule_are_not_normally_under_way():
    store = Store(120, latency=1.5, jitter=0.3, outages=(Outage(3.17, 18.17),), seed=333646)
    assert simulate(store, threadcount="auto", target=300, operationcount=2850).target_share < 0.3


def test_an_outage_that_shows_only_by_its_timeouts_counts_from_the_last_success():
    store = Store(outages=(Outage(1.255, 16.255),), timeout=2)
    (impact,) = simulate(store, threadcount=64, target=150, catchup="none", duration=16).impacts
    assert impact.during.downtime_s == pytest.approx(15, abs=0.3)
