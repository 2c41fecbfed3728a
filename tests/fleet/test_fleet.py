"""What the client makes of the messages of workers, without Dask."""

from __future__ import annotations

import asyncio
import itertools
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
import reportkit
from phasekit import SECOND, Numbered

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.clock import SystemClock
from ycsbpy.config import make_config
from ycsbpy.config.shard import Shard
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.fleet.live import Live
from ycsbpy.fleet.member import Member
from ycsbpy.fleet.search_phases import SearchPhases
from ycsbpy.fleet.task import _packed
from ycsbpy.fleet.workers import _config_for, _hosts, _offset_ns, _Run, check_for_workers
from ycsbpy.jobs.bench import perform_async
from ycsbpy.jobs.job import Job
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.sinks import Sinks
from ycsbpy.measure.summary import TOTAL, Interval, Series
from ycsbpy.ops import Phase
from ycsbpy.runner.phase_runner import PhaseOrder
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import MISSED_OBJECTIVE, StopSignal
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import Progress
    from ycsbpy.report.document import Document


def series(**latencies: list[int]) -> dict[str, Series]:
    made = {}
    for name, values in latencies.items():
        counts = LatencyCounts()
        for value in values:
            counts.record(value)
        made[name.replace("_", "-")] = Series(counts)
    return made


def heard(index: int, ended: int, begun: int, end_ns: int, live: Live, **latencies: list[int]) -> Member:
    """A worker after one second."""
    member = Member(Shard(index, 2), f"tcp://host{index}:1", f"host{index}", f"key-{index}", 0.0)
    counts = {"ended": ended, "begun": begun, "planned": 100, "errors": 0}
    member.new_phase({"phase": 2, **counts, "seconds": None, "target": 9.0})
    packed = _packed(series(**latencies, TOTAL=[1]))
    live.add(*member.add_window({"series": packed, "inner": {}, "late_ns": 0, "end_ns": end_ns, "last": False}))
    return member


def window(member: Member, end_ns: int, live: Live, *, late_ns: int = 0, last: bool = False) -> None:
    """A worker sends a window with one read."""
    packed = _packed(series(READ=[1]))
    message = {"series": packed, "inner": {}, "late_ns": late_ns, "end_ns": end_ns, "last": last}
    live.add(*member.add_window(message))


class Seen:
    def __init__(self) -> None:
        self.seen: list[Any] = []

    def progress(self, progress: Progress) -> None:
        self.seen.append(progress)

    def interval(self, interval: Interval) -> None:
        self.seen.append(interval)

    def problem(self, problem: Problem) -> None:
        self.seen.append(problem)


def test_a_worker_that_died_leaves_what_it_has_sent() -> None:
    member = heard(1, 4, 7, SECOND, Live(Seen()), READ=[5, 6, 7], READ_FAILED=[8])
    member.lost = "the worker ended"
    summary = member.summary_of_lost(started_wall_ns=0, clients=3, target=None)
    done = summary.accounting
    assert (done.planned, done.ok, done.failed, done.unknown, done.not_started) == (100, 3, 1, 3, 93)
    assert done.adds_up
    assert (summary.series[TOTAL].count, summary.throughput, summary.phase) == (3, 3.0, "run")
    assert [problem.title for problem in summary.problems] == ["Worker lost"]


def test_operations_that_were_due_after_a_worker_died_are_dropped() -> None:
    member = heard(1, 4, 7, SECOND, Live(Seen()), READ=[5, 6, 7], READ_FAILED=[8])
    summary = member.summary_of_lost(started_wall_ns=0, clients=3, target=10, due=60)
    assert (summary.accounting.dropped, summary.accounting.not_started) == (53, 40)
    assert "53 that were due later" in summary.problems[0].text
    member.progress["planned"] = None  # a run with a time limit
    assert member.summary_of_lost(started_wall_ns=0, clients=3, target=10, due=160).accounting.planned == 160


def test_the_progress_of_all_workers_is_shown_as_one() -> None:
    observer = Seen()
    live = Live(observer, interval_s=1, plan=PhasePlan(Phase.RUN, None, batch=10))
    members = [heard(0, 3, 3, SECOND, live, READ=[5, 6, 7]), heard(1, 2, 2, SECOND, live, READ=[8, 9])]
    live._show(members, SECOND)
    live._show(members, SECOND)  # nothing new
    progress, interval = observer.seen
    assert (progress.ended, progress.planned, progress.window.glance().rate, progress.target) == (5, 200, 5.0, 18.0)
    assert progress.batch == 10
    assert (interval.window[TOTAL].count, interval.total[TOTAL].count, interval.seconds) == (5, 5, 1.0)


def test_what_comes_after_the_last_full_second_is_shown_in_the_end() -> None:
    observer = Seen()
    live = Live(observer)
    members = [heard(0, 3, 3, SECOND, live, READ=[5, 6, 7]), heard(1, 2, 2, SECOND, live, READ=[8, 9])]
    live._show(members, SECOND)
    for member in members:
        window(member, SECOND + SECOND // 2, live, last=True)
    live.end(members)
    assert [progress.window.series["READ"].count for progress in observer.seen] == [5, 2]


def test_the_worker_with_the_latest_window_may_end_first(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.fleet.live._LOOK_S", 0)
    observer = Seen()
    live = Live(observer, interval_s=2)
    members = [heard(0, 3, 3, SECOND + 2, live, READ=[5, 6, 7]), heard(1, 2, 2, SECOND, live, READ=[8, 9])]

    async def look() -> None:
        looking = asyncio.create_task(live.run(members))
        for _ in range(5):
            await asyncio.sleep(0)
        looking.cancel()

    asyncio.run(look())
    window(members[0], SECOND + SECOND // 3, live, last=True)
    asyncio.run(look())
    window(members[1], 2 * SECOND, live)
    asyncio.run(look())
    *progress, interval = observer.seen
    assert [(each.elapsed_ns, each.window.series["READ"].count) for each in progress] == [
        (SECOND + 2, 5),
        (2 * SECOND, 2),
    ]
    assert (interval.start_ns, interval.end_ns, interval.window["READ"].count) == (0, 2 * SECOND, 7)


def test_windows_count_while_another_worker_still_warms_up() -> None:
    logged = []

    class Log:
        def begin(self, started_wall_ns: int) -> None: ...

        def window(self, _start: int, _end: int, series: Mapping[str, Series], _inner: Mapping[str, Series]) -> None:
            logged.append(series["READ"].count)

    observer = Seen()
    live = Live(observer, Sinks(windows=(Log(),)))
    late = Member(Shard(0, 2), "tcp://host0:1", "host0", "key-0", 0.0)
    counts = {"ended": 1, "begun": 1, "planned": None, "errors": 0}
    late.new_phase({"phase": int(Phase.WARMUP), **counts, "seconds": None, "target": 9.0})
    live._show([late, heard(1, 2, 2, SECOND, live, READ=[8, 9])], SECOND)
    assert (logged, observer.seen[0].phase) == ([2], Phase.RUN)


def test_objectives_are_judged_for_all_workers_together() -> None:
    """And end the run if they are missed for too long."""
    stop = StopSignal()
    plan = PhasePlan(Phase.RUN, None, objectives=(Objective.parse("rate>=6"),), abort_after=2)
    live = Live(Seen(), plan=plan, stop=stop)
    for second in (1, 2):
        assert not stop.reason
        members = [heard(index, 3, 3, second * SECOND, live, READ=[5, 6][index:]) for index in range(2)]
        live._show(members, second * SECOND)
    assert stop.reason == MISSED_OBJECTIVE
    assert live.objectives.problem is not None


def ended(**properties: Any) -> tuple[_Run, list[Member]]:
    """A run of ten seconds on two workers, and these."""
    hosts = {"tcp://host0:1": "host0", "tcp://host1:1": "host1"}
    run = _Run(None, hosts, _job(**properties), Live(Seen()), print, StopSignal())
    members = list(run._members.values())
    for member in members:
        member.document = reportkit.document(10)
    return run, members


def test_a_worker_that_began_late_does_not_increase_the_rate() -> None:
    run, members = ended()
    window(members[1], 10 * SECOND, Live(Seen()), late_ns=4 * SECOND, last=True)
    phase = run._merged().phases[0]
    assert (phase.seconds, phase.windows[-1].end_ns) == (14, 14 * SECOND)


def test_the_report_is_complete_without_the_first_worker() -> None:
    run, members = ended(stages="10s:1000")
    members[0].document, members[0].lost = None, "the worker ended"
    merged = run._merged()
    assert (merged.cluster["pd"], merged.driver["name"]) == ("10.0.1.5:2379", "native")
    assert merged.phases[0].target == 13_000 + 250


def test_the_clock_of_a_worker_is_measured() -> None:
    """Only the fastest message counts, so others may take long."""

    now_ns, messages = 0, itertools.count()

    class Client:
        async def run(self, _clock: Callable[[], int], workers: list[str]) -> dict[str, int]:
            nonlocal now_ns
            there_ns, back_ns = (100, 120) if next(messages) == 7 else (100, 20_000_000)
            now_ns += there_ns
            answer = now_ns + 5 * SECOND
            now_ns += back_ns
            return {workers[0]: answer}

    ahead_ns = asyncio.run(_offset_ns(Client(), "tcp://host:1", lambda: now_ns))
    assert ahead_ns == 5 * SECOND - 10


class OneHangs:
    """A client of Dask with two workers. The second one does not answer."""

    async def nthreads(self) -> dict[str, int]:
        return {"tcp://host0:1": 1, "tcp://host1:1": 1}

    async def run(self, question: Callable[[], Any], workers: list[str]) -> dict[str, Any]:
        if workers == ["tcp://host1:1"]:
            await asyncio.Event().wait()
        return {workers[0]: question()}


def test_a_worker_that_does_not_answer_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.fleet.workers.ANSWER_S", 0.01)
    with pytest.raises(ClusterError, match="worker tcp://host1:1: no answer"):
        asyncio.run(_hosts(OneHangs(), "tcp://host:1"))


@pytest.mark.parametrize(
    ("steps_s", "has_sent_all", "is_lost"),
    [([1] * 14, False, False), ([1] * 16, False, True), ([60], False, False), ([1] * 60, True, False)],
    ids=["short silence", "long silence", "this process stood still", "builds its report"],
)
def test_a_silent_worker_is_lost(steps_s: list[int], has_sent_all: bool, is_lost: bool) -> None:
    """Time counts only while this process runs. After Ctrl-Z, messages are still unread."""
    now_s = 0

    class Future:
        async def cancel(self) -> None: ...

    run = _Run(None, {"tcp://host0:1": "host0"}, _job(), Live(Seen()), print, StopSignal(), lambda: now_s)
    (member,) = run._members.values()
    member.future, member.has_sent_all = Future(), has_sent_all

    def pass_time() -> None:
        nonlocal now_s
        now_s += steps_s.pop(0)
        run._news.set()

    def is_over() -> bool:
        if steps_s:
            asyncio.get_running_loop().call_soon(pass_time)
        return not steps_s

    asyncio.run(run._until(is_over))
    assert bool(member.lost) == is_lost


def test_the_phases_of_a_search_are_jobs_with_its_rate_and_clients() -> None:
    jobs = []

    async def run_shards(job: Job, _live: Live, _say: object, stop: StopSignal) -> Document:
        jobs.append(job)
        return await perform_async(replace(job, database="memory", driver=driver), stop=stop)

    driver = MemoryDriver(MemoryTables())
    job = _job(slo="READ.p99<5ms", threadcount=3, operationcount=10)
    phases = SearchPhases(run_shards, job, lambda _: None)
    plan = PhasePlan(Phase.RUN, None, clients=7, target=1000, seconds=0.05)
    workload = CoreWorkload.from_config(job.config, 9)
    stop = StopSignal()
    summary = asyncio.run(phases.run(PhaseOrder(plan, workload, None, SystemClock(), stop)))
    assert (summary.clients, summary.target, jobs[0].seed, jobs[0].settings.max_seconds) == (7, 1000, 9, 0.05)
    assert (jobs[0].objectives, phases.with_result(summary).config["threadcount"]) == ((), "3")


def _job(**properties: Any) -> Job:
    values = {"recordcount": 10, "operationcount": 10, "seed": 3, **properties}
    return Job.of("run", "tikv", make_config(values))


def test_each_worker_gets_its_shard_and_writes_no_files() -> None:
    config = _config_for(_job(**{"measurement.hlog": "a.hlog", "startat": "5"}), Shard(1, 4))
    assert (config.text("shard"), config.integer("seed"), config.text("measurement.hlog")) == ("1/4", 3, "")
    assert config.value("startat") is None


def test_a_workload_of_this_process_is_rejected() -> None:
    with pytest.raises(UsageError, match="MODULE:CLASS"):
        check_for_workers(Job.of("run", "tikv", _job().config, workload=Numbered()))


@pytest.mark.parametrize(
    "properties", [{"shard": "0/2"}, {"deleteproportion": 0.5}, {"measurementtype": "raw"}], ids=lambda one: str(*one)
)
def test_what_workers_cannot_do_is_rejected(properties: dict[str, Any]) -> None:
    with pytest.raises(UsageError, match="--workers"):
        check_for_workers(_job(**properties))
