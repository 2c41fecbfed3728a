"""The account of an outage begins with our own clients or timeouts, if they have made its downtime."""

from dataclasses import replace

import pytest
from simulated_store import Outage, Store, simulate
from simulated_timelines import ORIGIN_S, SECOND, TimeLine, command, counts_of, queue

from ycsbpy.drivers.registry import make_database
from ycsbpy.jobs.command_config import read_command_config
from ycsbpy.measure.count_types import ErrorCount
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.outages.client_limits import with_client_limits
from ycsbpy.measure.outages.period_metrics import measure_impacts
from ycsbpy.measure.server_info import LivenessProbe, ServerCounters
from ycsbpy.measure.windows import StoreWindow
from ycsbpy.report.formatting.impacts import describe_cost

TIMEOUTS = {"pg.timeout": 30, "pg.connect_timeout": 10}


def limit_of(summary, **changes):
    (impact,) = measure_impacts(summary, [(command(11, 1), 0)], 10)
    (impact,) = with_client_limits(replace(summary, impacts=(replace(impact, **changes),)), TIMEOUTS).impacts
    assert describe_cost(impact).lower().startswith(impact.client_limit)
    return impact.client_limit


def on_stores(hung, *, is_killed):
    """A stall from second 12 to 18, on stores with 30, 30 and 40 % of the requests."""
    summary, windows = queue(40, [(12, 6)]), TimeLine()
    for second, window in enumerate(summary.windows):
        stores = {
            store: StoreWindow(counts_of([(0.01, share)]).coarse(), 0) for store, share in enumerate((30, 30, 40))
        }
        if 12 <= second < 18:
            stores = dict.fromkeys(hung if is_killed else (), StoreWindow(counts_of([]).coarse(), 3))
        elif second == 18 and not is_killed:
            stores |= dict.fromkeys(hung, StoreWindow(counts_of([(6, 1)]).coarse(), 0))
        windows.add(replace(window, stores=stores), summary.windows.activities[second])
    return replace(summary, windows=windows, stores={0: "a", 1: "b", 2: "c"})


@pytest.mark.parametrize("is_killed", [True, False], ids=["killed", "frozen"])
def test_all_clients_wait_for_one_store(is_killed):
    summary = on_stores([1], is_killed=is_killed)
    assert all(fact in limit_of(summary) for fact in ("store 1", "30%", "--threads auto"))
    assert not limit_of(replace(summary, clients=1000))
    assert not limit_of(on_stores([0, 1, 2], is_killed=is_killed))


@pytest.mark.parametrize(("silent", "is_told"), [(("b:1",), True), (("a:1", "b:1", "c:1"), False), ((), False)])
def test_a_silent_server_is_no_proof_that_the_clients_waited_for_it(silent, is_told):
    """The live members of an etcd cluster hold the requests while they elect a leader."""
    asked_ns = (ORIGIN_S + 14) * SECOND
    counters = ServerCounters(probes=(LivenessProbe(asked_ns, asked_ns, False, 3, silent),))
    limit = limit_of(replace(queue(40, [(12, 6)]), diagnosis=Diagnosis(100, _counters=counters)))
    assert ("b:1" in limit, "2 of 3" in limit, "pg.timeout" in limit) == (False, is_told, is_told)


@pytest.mark.parametrize("probes_succeeded", [True, False, None])
def test_probes_that_succeed_during_the_downtime(probes_succeeded):
    limit = limit_of(queue(40, [(12, 6)]), probes_succeeded=probes_succeeded)
    assert ("probes" in limit, "--threads" in limit) == (bool(probes_succeeded),) * 2


@pytest.mark.parametrize(
    ("seconds", "error", "named"),
    [(30.1, "timeout", 1), (40.2, "timeout", 2), (34, "timeout", 0), (30, "connection_lost", 0)],
)
def test_a_downtime_that_ends_with_our_timeouts(seconds, error, named):
    summary = queue(80, [(12, seconds)], fails=lambda _, at: 11.98 < at < 12)
    limit = limit_of(replace(summary, errors=(ErrorCount("READ", "failed", error, 1),)))
    assert [name for name in TIMEOUTS if name in limit] == list(TIMEOUTS)[:named]


@pytest.mark.parametrize("database", ["tikv", "mysql", "tidb", "pg", "redis", "etcd", "mongodb"])
def test_each_database_names_the_properties_that_set_its_timeouts(database):
    names = make_database(database, read_command_config(database, [])).timeouts()
    settings = [f"{name}=7" if name == "pg.connect_timeout" else f"{name}=7s" for name in names]
    assert set(make_database(database, read_command_config(database, [], settings)).timeouts().values()) == {7}


@pytest.mark.parametrize(("clients", "have_all_waited"), [(200, True), (9287, False)])
def test_clients_that_were_never_needed_have_not_waited(clients, have_all_waited):
    """A third of the requests hang for 15 s, and all of them for half a second."""
    store = Store(outages=(Outage(12, 27, share=1 / 3), Outage(13, 13.5)))
    summary = simulate(store, threadcount=clients, target=150, duration=30)
    (impact,) = summary.impacts
    probed = replace(summary, impacts=(replace(impact, probes_succeeded=True),))
    (impact,) = with_client_limits(probed, {}).impacts
    assert ("clients were waiting" in impact.client_limit) == have_all_waited
