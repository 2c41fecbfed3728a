"""What a parent makes of the messages of its workers."""

import asyncio
import itertools
import re
from dataclasses import replace

import pytest
import reportkit
from phasekit import SECOND

from ycsbpy._native.recording import MAX_TRACKABLE_NS, LatencyCounts
from ycsbpy.config import make_config
from ycsbpy.config.shard import Shard
from ycsbpy.errors import ClusterError
from ycsbpy.fleet.combined_progress import CombinedProgress
from ycsbpy.fleet.dask_workers import _fetch_hostnames, _measure_clock_offset_ns
from ycsbpy.fleet.messages import OneSecondLatencyHistograms, ProgressUpdate
from ycsbpy.fleet.packed_histograms import LatencySeriesAccumulator, pack_series
from ycsbpy.fleet.worker_pool import WorkerPool
from ycsbpy.fleet.worker_state import WorkerLink, WorkerState
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.running_job import RunningJob
from ycsbpy.measure.collector import make_time_series_entry
from ycsbpy.measure.count_types import Accounting, Series
from ycsbpy.measure.facts import facts_of
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.ops import TOTAL, Phase
from ycsbpy.report.export.go_ycsb_output import format_interval_metrics
from ycsbpy.runner.phase_runner import RunPhaseArguments
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import MISSED_OBJECTIVE, StopSignal


class Mute(WorkerLink):
    def send(self, data): ...

    def abort(self): ...


class Seen(list):
    progress = interval = problem = list.append


def series(**latencies):
    made = {}
    for name, values in latencies.items():
        counts = LatencyCounts()
        for value in values:
            counts.record(value)
        made[name.replace("_", "-")] = Series(counts)
    return made


def tick(end_ns, ended=1, begun=1, *, last=False, phase=Phase.RUN, records=(), **latencies):
    parts = series(**latencies or {"READ": [1]})
    failed = sum(part.count for name, part in parts.items() if name.endswith("FAILED"))
    accounting = Accounting(ended, ended - failed, failed=failed)
    counts = PhaseCounts(begun=begun, accounting=accounting, records_by_kind=dict(records))
    progress = PhaseProgress(
        phase, ended, 100, end_ns, None, 0, make_time_series_entry(end_ns - SECOND, end_ns, parts), counts, 9.0
    )
    exact = OneSecondLatencyHistograms(pack_series({**parts, **series(TOTAL=[1])}), {}, end_ns, 0, last)
    return ProgressUpdate(progress, exact if phase is Phase.RUN else None)


def two_workers(**plan):
    """The workers, their sum, and the order whose observer gets that."""
    members = [WorkerState(Shard(index, 2), Mute(f"worker {index}", "host"), 0.0) for index in range(2)]
    order = RunPhaseArguments(PhasePlan(Phase.RUN, None, **plan), None, None, None, observer=Seen())
    return members, CombinedProgress(order, members), order


def look(live):
    async def for_a_moment():
        looking = asyncio.create_task(live.publish_metrics_each_second())
        for _ in range(5):
            await asyncio.sleep(0)
        looking.cancel()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("ycsbpy.fleet.combined_progress._POLL_INTERVAL_S", 0)
        asyncio.run(for_a_moment())


def test_packed_histograms_add_up_exactly():
    parts, total = [[0, 5, 5, 123_456_789], [], [7, 2 * MAX_TRACKABLE_NS, 123_456_790]], LatencySeriesAccumulator()
    for values in parts:
        counts = series(READ=values)["READ"].service
        total.add(pack_series({"READ": Series(counts, counts)}))
    whole = series(READ=[*itertools.chain(*parts)])["READ"].service
    for counts in (total.series()["READ"].service, total.series()["READ"].response):
        assert bytes(counts) == bytes(whole)
        assert (counts.total, counts.sum_ns, counts.min_ns, counts.max_ns) == (7, whole.sum_ns, 0, whole.max_ns)


def lost(member, plan, *, after_s=1.0):
    """The result of a worker that is lost at this time of a phase of 4 seconds."""
    member.lost_at_s = 100 + after_s
    return member.estimate_summary_after_crash(plan, started_wall_ns=0, started_s=100, others_elapsed_ns=4 * SECOND)


@pytest.mark.parametrize(
    ("plan", "unknown", "dropped", "not_started"),
    [
        ({"max_operations": 200, "target_rate": 20}, 11, 25, 60),  # 15 of its operations were due until it was lost
        ({"max_operations": 20, "target_rate": 20}, 6, 0, 0),
        ({"max_operations": None, "target_rate": 20, "time_limit_s": 3}, 11, 15, 0),
        ({"max_operations": 200}, 3 + 3 * 6, 0, 75),  # each client can begin 6 operations in the half second
        ({"max_operations": 20}, 6, 0, 0),
        ({"max_operations": None}, 3, 0, 0),
    ],
)
def test_what_a_dead_worker_may_have_sent_after_its_last_report_is_unknown(plan, unknown, dropped, not_started):
    (_, member), live, _ = two_workers()
    live.add_worker_measurements(member, tick(SECOND, 4, 7, READ=[SECOND // 10, SECOND, SECOND], READ_FAILED=[SECOND]))
    summary = lost(member, PhasePlan(Phase.RUN, clients=3, shard=member.shard, **plan), after_s=1.5)
    done = summary.accounting
    assert (done.ok, done.failed, done.adds_up) == (3, 1, True)
    assert (done.unknown, done.dropped, done.not_started) == (unknown, dropped, not_started)
    live.publish_final_window()
    assert (summary.series[TOTAL].count, summary.throughput, len(live.windows)) == (3, 3.0, 1)
    assert [problem.kind for problem in facts_of(summary).observed] == [ProblemKind.WORKER_LOST]


def test_a_worker_that_died_in_a_load_counts_the_records_that_it_has_written():
    (_, member), live, _ = two_workers()
    live.add_worker_measurements(
        member, tick(SECOND, 4, 4, small=[5, 6, 7], large=[8], records={"small": 24, "large": 100})
    )
    plan = PhasePlan(Phase.LOAD, 1054, batch_size=100, shard=member.shard)
    summary = lost(member, plan)
    assert (summary.records_by_kind, summary.records) == ({"small": 24, "large": 100}, 124)
    assert summary.load_generators[0].throughput == 124


def test_each_second_of_a_load_shows_the_records_that_the_workers_have_written_in_it():
    members, live, order = two_workers(batch_size=100, report_interval_s=1)
    for second, records in enumerate((0, 100, 130), 1):  # a block that was there, a full one, and a short one
        for member in members:
            live.add_worker_measurements(member, tick(second * SECOND, item=[5], records={"item": records}))
        live.publish_final_window()
    windows, intervals = order.observer[::2], order.observer[1::2]
    assert [each.window.glance(block_sizes=each.block_sizes).count for each in windows] == [0, 200, 60]
    assert [each.glance().count for each in intervals] == [0, 200, 60]
    assert [re.search(r"Count: (\d+)", format_interval_metrics(each)[0])[1] for each in intervals] == [
        "0",
        "200",
        "260",
    ]


def test_a_load_before_the_run_shows_the_records_of_all_workers():
    members, live, order = two_workers()
    for member, size in zip(members, (100, 30), strict=True):
        progress = tick(SECOND, phase=Phase.LOAD, item=[5]).progress
        live.add_worker_measurements(member, ProgressUpdate(replace(progress, records_in_window={"item": size}), None))
    [shown] = order.observer
    assert shown.window.glance(block_sizes=shown.block_sizes).count == 130


def test_the_progress_of_all_workers_is_shown_as_one():
    members, live, order = two_workers(batch_size=10, report_interval_s=1)
    live.add_worker_measurements(members[0], tick(SECOND, 3, READ=[5, 6, 7]))
    look(live)  # the other second is still missing
    live.add_worker_measurements(members[1], tick(SECOND, 2, READ=[8, 9]))
    look(live)
    progress, interval = order.observer
    assert (progress.ended, progress.planned, progress.window.glance().rate, progress.target) == (5, 200, 5.0, 18.0)
    assert progress.batch == 10
    assert (interval.window[TOTAL].count, interval.total[TOTAL].count, interval.seconds) == (5, 5, 1.0)


def test_a_warm_up_is_shown_and_not_counted():
    members, live, order = two_workers()
    for member in members:
        live.add_worker_measurements(member, tick(SECOND, 2, phase=Phase.WARMUP, READ=[8, 9]))
    live.publish_final_window()
    [progress] = order.observer
    assert (progress.phase, progress.ended, progress.window.glance().rate) == (Phase.WARMUP, 4, 4.0)
    assert not members[0].metrics.latencies_by_operation.series()


def test_the_worker_with_the_latest_window_may_end_first():
    members, live, order = two_workers(report_interval_s=2)
    live.add_worker_measurements(members[0], tick(SECOND + 2, READ=[5, 6, 7]))
    live.add_worker_measurements(members[1], tick(SECOND, READ=[8, 9]))
    look(live)
    live.add_worker_measurements(members[0], tick(SECOND + SECOND // 3, last=True))
    look(live)
    live.add_worker_measurements(members[1], tick(2 * SECOND))
    look(live)
    live.add_worker_measurements(members[1], tick(2 * SECOND + 5, last=True))
    live.publish_final_window()
    first, second, interval, last = order.observer
    shown = [(each.elapsed_ns, each.window.series["READ"].count) for each in (first, second, last)]
    assert shown == [(SECOND + 2, 5), (2 * SECOND, 2), (2 * SECOND + 5, 1)]
    assert (interval.start_ns, interval.end_ns, interval.window["READ"].count) == (0, 2 * SECOND, 7)


def test_a_late_tick_gets_no_short_window_of_its_own():
    members, live, _ = two_workers()
    for member, end_s in ((0, 1), (1, 1), (1, 1.2), (0, 2), (1, 2)):
        live.add_worker_measurements(members[member], tick(round(end_s * SECOND)))
        look(live)
    assert [(window.seconds, window.get().count) for window in live.windows] == [(1, 2), (1, 3)]


@pytest.mark.parametrize("looks_at_the_end", [True, False])
def test_a_stalled_link_moves_no_operation_into_another_second(looks_at_the_end):
    members, live, _ = two_workers()
    for member in members:  # all reports of the second worker arrive after those of the first
        for second in range(1, 8):
            live.add_worker_measurements(member, tick(second * SECOND, READ=[1] * second))
            if looks_at_the_end or member is members[0]:
                look(live)
    live.publish_final_window()
    assert [(window.seconds, window.get().count) for window in live.windows] == [(1, 2 * n) for n in range(1, 8)]


def test_a_long_window_of_one_worker_is_not_filed_under_one_second():
    members, live, _ = two_workers()
    for member, end_s, reads in ((0, 1, 1), (0, 2, 1), (0, 3, 1), (1, 3, 3), (0, 4, 1), (1, 4, 1)):
        live.add_worker_measurements(members[member], tick(end_s * SECOND, READ=[1] * reads))
        look(live)
    assert [(window.seconds, window.glance().rate) for window in live.windows] == [(3, 2), (1, 2)]


def test_the_seconds_that_waited_for_a_worker_are_shown_when_it_is_lost():
    members, live, _ = two_workers()
    for second in (1, 2, 3):
        live.add_worker_measurements(members[0], tick(second * SECOND))
    members[1].has_ended = True
    look(live)
    assert [window.get().count for window in live.windows] == [1, 1, 1]


def test_objectives_are_judged_for_all_workers_together():
    """And end the run if they are missed for too long."""
    members, live, order = two_workers(slos=(Objective.parse("rate>=4"),), slo_abort_after_s=2)
    for second, reads in enumerate(([5, 6], [5], [5]), 1):
        assert not order.stop.reason
        for member in members:
            live.add_worker_measurements(member, tick(second * SECOND, READ=reads))
        look(live)
    assert order.stop.reason == MISSED_OBJECTIVE
    assert live.slos.problem is not None


def crew_of(count, now_s=lambda: 0, **properties):
    job = Job.from_config(
        "run", "tikv", make_config({"recordcount": 10, "operationcount": 10, "threadcount": 2, **properties})
    )
    links = [Mute(f"worker {index}", "host") for index in range(count)]
    crew = WorkerPool(links, RunningJob(job, Seen(), print, StopSignal()), print, now_s)
    return crew, crew._workers, phase_plans(job, load_first=False)[-1]


def merged(crew, plan):
    crew._is_measuring, crew._started_wall_ns = True, SECOND
    return crew._merge_results(plan)


def test_a_worker_that_began_late_does_not_increase_the_rate():
    crew, members, plan = crew_of(2)
    for member in members:
        member.result_report = reportkit.document(10)
    members[1].metrics.worker_start_delay_ns = 4 * SECOND
    phase = merged(crew, plan).phases[0]
    assert (phase.seconds, phase.windows[-1].end_ns) == (14, 14 * SECOND)


def test_the_report_is_complete_without_the_first_worker():
    crew, members, plan = crew_of(2, stages="10s:1000")
    members[0].lost_contact_reason, members[1].result_report = "the worker ended", reportkit.document(10)
    document = merged(crew, plan)
    assert (document.cluster["pd"], document.driver["name"]) == ("10.0.1.5:2379", "native")
    assert document.phases[0].target == 13_000 + 250


@pytest.mark.parametrize(
    ("steps_s", "state", "is_lost"),
    [
        ([1] * 14, "", False),
        ([1] * 16, "", True),
        ([60], "", False),
        ([1] * 60, "builds its report", False),
        ([1] * 50, "prepares", False),
        ([1] * 61, "prepares", True),
    ],
)
def test_a_silent_worker_is_lost(steps_s, state, is_lost):
    """Time counts only while this process runs. After Ctrl-Z, messages are still unread."""
    now_s = 0
    crew, [member], _ = crew_of(1, lambda: now_s)
    crew.has_started = state != "prepares"
    member.metrics = replace(member.metrics, has_received_final_metrics=state == "builds its report")

    def pass_time():
        nonlocal now_s
        now_s += steps_s.pop(0)
        crew._state_changed.set()

    def is_over():
        if steps_s:
            asyncio.get_running_loop().call_soon(pass_time)
        return not steps_s

    asyncio.run(crew._wait_until(is_over))
    assert bool(member.lost_contact_reason) == is_lost


def test_the_clock_of_a_worker_is_measured():
    """Only the fastest message counts, so others may take long."""
    now_ns, messages = 0, itertools.count()

    class Client:
        async def run(self, _clock, workers):
            nonlocal now_ns
            there_ns, back_ns = (100, 120) if next(messages) == 7 else (100, 20_000_000)
            now_ns += there_ns
            answer = now_ns + 5 * SECOND
            now_ns += back_ns
            return {workers[0]: answer}

    ahead_ns = asyncio.run(_measure_clock_offset_ns(Client(), "tcp://host:1", lambda: now_ns))
    assert ahead_ns == 5 * SECOND - 10


class OneHangs:
    """A client of Dask with two workers. The second one does not answer."""

    async def nthreads(self):
        return {"tcp://host0:1": 1, "tcp://host1:1": 1}

    async def run(self, question, workers):
        if workers == ["tcp://host1:1"]:
            await asyncio.Event().wait()
        return {workers[0]: question()}


def test_a_worker_that_does_not_answer_is_named(monkeypatch):
    monkeypatch.setattr("ycsbpy.fleet.dask_workers.STARTUP_TIMEOUT_S", 0.01)
    with pytest.raises(ClusterError, match="worker tcp://host1:1: no response"):
        asyncio.run(_fetch_hostnames(OneHangs(), "tcp://host:1"))
