"""A server that stops answering is no queue, and no lack of clients. On a virtual clock."""

import platform
from dataclasses import replace

import pytest
from concluding import concluded
from phasekit import MS, OK, SECOND, go, taking
from simulated_timelines import queue

import ycsbpy
from ycsbpy.conclusion.phase_problems import find_problems
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.client_cpu import advice_for_cpu_bound_client
from ycsbpy.measure.count_types import ClientLoad, LoadGenerator
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.outages.stalls import find_stalls, stall_warning
from ycsbpy.measure.server_info import LivenessProbe, ServerCounters
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.runner.client_estimate import diagnose_too_few_clients
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock

PLAN = PhasePlan(Phase.RUN, None, clients=4, target_rate=50, time_limit_s=8)


def with_diagnosis(summary, recorded):
    return concluded(replace(summary, diagnosis=recorded))


def frozen(begin_s, end_s, limit_s=10, plan=PLAN):
    clock = VirtualClock()
    origin = clock.now_ns()

    async def answer(_):
        now_s = (clock.now_ns() - origin) / SECOND
        wait_s = end_s - now_s if begin_s <= now_s < end_s else 0.001
        await clock.sleep_ns(round(min(wait_s, limit_s) * SECOND))
        return OK if wait_s < limit_s else Result(Outcome.UNKNOWN, error="timeout")

    return go(clock, plan, answer)


@pytest.mark.parametrize(
    ("times", "start_s", "end_s"),
    [
        ((0, 99), 0, None),
        ((0.1, 99), 0.1, None),
        ((0.1, 99, 0.3), 0.1, None),
        ((0.05, 8.5), 0.05, 8.5),
        ((3.9, 99, 1), 3.9, None),
    ],
)
def test_a_silence_is_named_and_no_clients_are_advised(times, start_s, end_s):
    summary = frozen(*times)
    (stall,) = find_stalls(summary)
    assert stall.start_ns / SECOND == pytest.approx(start_s, abs=0.1)
    assert (stall.end_ns / SECOND if stall.has_ended else None) == pytest.approx(end_s, abs=0.1)
    assert sum("no_answers" in (one.kind, one.cause) for one in summary.problems) == 1
    assert format_diagnosis(with_diagnosis(summary, Diagnosis(0)))[0][1].startswith("Outage: ")
    assert not any(advice in str(summary.problems) for advice in ("queue", "--threads"))
    assert diagnose_too_few_clients(summary) is None


def test_each_silence_is_counted_without_a_target_too():
    summary = frozen(2.9, 6.1, plan=PhasePlan(Phase.RUN, None, time_limit_s=8))
    assert list(map(str, summary.problems)) == ["No responses: operations got no response about 2.9 s after the start"]
    assert summary.impacts[0].during.downtime_s == pytest.approx(3.2, abs=0.1)
    assert stall_warning(replace(summary, impacts=())).text.endswith("for about 3.2 s")
    assert stall_warning(queue(12, [(2, 2), (7.3, 1.5)])).text.endswith("1 more time, last after about 7.3 s")


STOPPED, ALIVE, UNKNOWN = "the server stopped responding", "responded to other requests meanwhile", ""


@pytest.mark.parametrize(
    ("probes", "verdict"),
    [
        ([(4.0, 4.1, True)], ALIVE),
        ([(4.0, 4.1, False)], STOPPED),  # refused
        ([(4.0, 7.0, False)], STOPPED),
        ([(4.0, 6.1, True)], STOPPED),  # answered together with the operations
        ([(4.0, 4.1, True), (5.0, 5.1, False)], STOPPED),
        ([(5.9, 6.1, True)], UNKNOWN),
        ([(1.0, 1.1, True)], UNKNOWN),
        ([], UNKNOWN),
    ],
)
@pytest.mark.parametrize("target", [None, 50])
@pytest.mark.long
def test_only_a_probe_within_the_silence_tells_whether_the_server_had_stopped(probes, verdict, target):
    summary = frozen(2.9, 6.1, plan=PhasePlan(Phase.RUN, None, target_rate=target, time_limit_s=8))
    start_ns = summary.started_wall_ns
    sent = [
        LivenessProbe(start_ns + round(a * SECOND), start_ns + round(b * SECOND), answered) for a, b, answered in probes
    ]
    diagnosed = with_diagnosis(summary, Diagnosis(1.0, _counters=ServerCounters(probes=tuple(sent))))
    text = " ".join(ycsbpy.table(diagnosed).split())
    assert text.count(verdict) == 1 or not verdict
    assert [each for each in (STOPPED, ALIVE) if each in text] == ([verdict] if verdict else [])


def test_no_lock_is_suspected_if_another_server_has_taken_over():
    summary = frozen(2.9, 99)
    asked_ns = summary.started_wall_ns + 4 * SECOND
    counters = ServerCounters(probes=(LivenessProbe(asked_ns, asked_ns + MS, is_answered=True),), replaced=("a:1",))
    summary = with_diagnosis(summary, Diagnosis(1.0, _counters=counters))
    text = ycsbpy.table(summary)
    assert ("Target missed" in text, "took over a:1" in text, "lock" in text) == (True, True, False)
    assert "waited for an election" in stall_warning(summary).text


@pytest.mark.parametrize(
    ("silent", "verdict"),
    [
        (("b:2",), "; b:2 stopped responding, while 2 other servers responded"),
        (("a:1", "b:2"), "; a:1, b:2 stopped responding, while 1 other server responded"),
        (("a:1", "b:2", "c:3"), STOPPED),
        ((), "at least one of the 3 servers stopped responding"),
    ],
)
@pytest.mark.long
def test_of_several_servers_only_the_silent_ones_have_stopped(silent, verdict):
    summary = frozen(2.9, 6.1, plan=PhasePlan(Phase.RUN, None, time_limit_s=8))
    asked_ns = summary.started_wall_ns + 4 * SECOND
    probe = LivenessProbe(asked_ns, asked_ns + SECOND, is_answered=False, servers=3, silent=silent)
    assert (
        verdict
        in stall_warning(with_diagnosis(summary, Diagnosis(1.0, _counters=ServerCounters(probes=(probe,))))).text
    )


def test_pauses_slow_operations_and_refusals_are_no_silence():
    clock = VirtualClock()

    async def refuse(number):
        await clock.sleep_ns(10 * MS)
        return OK if number < 10 else Result(Outcome.FAILED, error="read_only")

    assert stall_warning(go(clock, replace(PLAN, target_rate=0.25, time_limit_s=20), taking(clock, MS))) is None
    assert stall_warning(go(clock, PhasePlan(Phase.RUN, 5), taking(clock, 3 * SECOND))) is None
    assert stall_warning(go(clock, PLAN, refuse)) is None


def test_the_sleep_of_a_scenario_is_no_silence():
    summary = frozen(2.9, 6.1, plan=PhasePlan(Phase.RUN, 3000))
    (name,) = summary.by_kind
    assert stall_warning(summary) is not None
    assert stall_warning(replace(summary, calls={name: CallCounts(own_ns=3200 * MS)})) is None


def test_a_busy_machine_is_shown_instead_of_too_few_clients():
    clock, plan = VirtualClock(), replace(PLAN, clients=1)
    summary = go(clock, plan, taking(clock, 40 * MS))
    for waiting, is_shown in ((0.4, True), (0.05, False)):
        summary = replace(summary, client_load=ClientLoad(1, 0.1, waiting))
        (missed,) = find_problems(summary)
        assert (missed.kind, missed.cause) == ("target_missed", "unknown" if is_shown else "few_clients")
        assert ("busy machine" in missed.text) == is_shown
        assert ("--threads" in missed.text) != is_shown


@pytest.mark.parametrize(("engine", "more"), [("python", "processes"), ("native", "threads")])
@pytest.mark.parametrize(("cores", "is_local", "helps"), [(2, True, False), (4, True, True), (2, False, True)])
def test_more_workers_or_threads_need_free_cores(engine, more, cores, is_local, helps, monkeypatch):
    monkeypatch.setattr("ycsbpy.measure.client_cpu.usable_cores", lambda: cores)
    load = ClientLoad(1, 0.95, 0.0)
    worker = LoadGenerator("0/2", platform.node() if is_local else "elsewhere", 1000, 1, load)
    summary = replace(frozen(99, 99), engine=engine, client_load=load, load_generators=(worker, worker))
    assert (more in advice_for_cpu_bound_client(summary)) == helps


def test_only_clients_in_python_are_advised_to_use_workers(monkeypatch):
    monkeypatch.setattr("ycsbpy.measure.client_cpu.usable_cores", lambda: 4)
    summary = frozen(99, 99)
    assert "--workers" in advice_for_cpu_bound_client(summary)
    for load, advice in ((ClientLoad(1, 0.95, 0.0), "native.threads"), (ClientLoad(2, 0.5, 0.5), "more cores")):
        text = advice_for_cpu_bound_client(replace(summary, engine="native", client_load=load))
        assert advice in text
        assert "--workers" not in text
