"""Whole jobs on workers. These are tasks on the parent's event loop, and share one database in memory."""

import asyncio
import re
from collections import Counter
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from phasekit import Numbered

import ycsbpy
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.config.shard import Shard
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.drivers.registry import driver_properties, make_database
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.fleet import launcher as workers
from ycsbpy.fleet import local_workers, worker
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.fleet.messages import WorkerResult, unpack
from ycsbpy.fleet.worker_pool import WorkerPool
from ycsbpy.fleet.worker_state import WorkerLink
from ycsbpy.jobs import job_phases
from ycsbpy.jobs.execute import run_job, run_job_async
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.kinds.plain import TableSteps
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.ops import Phase
from ycsbpy.processes import shared_limits
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.process_count import python_bottleneck_advice
from ycsbpy.runner.stop import StopSignal
from ycsbpy.scenario.config import load_config_with_scenario

SMALL = {"recordcount": 20, "operationcount": 60}
seen = Counter()


class TaskLink(WorkerLink):
    start_signal_max_latency_ns = 0

    def __init__(self):
        super().__init__("a worker", "host")
        self.loop = asyncio.get_running_loop()
        self.worker = worker.Worker(lambda data: self.loop.call_soon(lambda: self.on_message(data)))
        self.task = asyncio.create_task(self.worker.serve())

    def send(self, data):
        self.loop.call_soon(self.worker.receive, data)

    def abort(self):
        self.task.cancel()


@pytest.fixture(autouse=True)
def links(monkeypatch):
    made = []

    @asynccontextmanager
    async def tasks(count, _isolated_name, _import_path):
        made.extend(TaskLink() for _ in range(count))
        yield made[-count:]

    monkeypatch.setattr(local_workers, "start_local_workers", tasks)
    seen.clear()
    return made


def run(files="workloada", **properties):
    return ycsbpy.run(files, database="memory", **{**SMALL, **properties})


def job_of(files="workloada", command="run", database="memory", **properties):
    config = load_config_with_scenario([files], arguments={**SMALL, **properties}, extra=driver_properties(database))
    return Job.from_config(command, database, config)


async def look_up(db):
    seen["before_run"] += 1


async def visit(db, draw):
    await db.get(b"key")


def scenario(*lookups, **properties):
    made = ycsbpy.Scenario("shop", properties=properties)
    made.operation(visit)
    for lookup in lookups:
        made.before_run(lookup)
    return made


@pytest.mark.parametrize(
    ("properties", "processes", "clients", "warns"),
    [
        ({"threadcount": 7}, 3, 7, False),
        ({"threadcount": 2}, 2, 2, True),
        ({"threadcount": 1}, 1, 1, True),
        ({}, 3, 3, False),
        ({"threadcount": 7, "operationcount": 2}, 2, 7, True),
        ({"threadcount": 7, "operationcount": 20, "batch.size": 10}, 2, 7, True),
    ],
)
def test_each_worker_has_a_client_and_an_operation(properties, processes, clients, warns):
    document = run_job(job_of(**properties), executor=make_worker_executor("3"))
    phase = document.phases[-1]
    assert (len(phase.load_generators) or 1, phase.clients) == (processes, clients)
    assert sum(window.get().count for window in phase.windows) == phase.accounting.ok
    assert phase.records == properties.get("operationcount", 60)
    assert any(line.startswith("--workers 3") for line in document.warnings) == warns


def test_a_load_of_one_record_has_one_process(links):
    assert ycsbpy.load("workloada", database="memory", recordcount=1, threadcount=4, workers=4).records == 1
    assert not links


def test_a_shard_without_a_client_is_named():
    job = job_of(threadcount=1, shard="1/2", seed=1)
    assert (job.settings.clients, job.config.integer("threadcount"), len(job.warnings)) == (2, 2, 1)


def test_the_workload_may_be_an_object():
    assert len(run(workload=Numbered(), workers=2).load_generators) == 2


@pytest.mark.parametrize(
    "properties", [{"shard": "0/2", "seed": 1}, {"deleteproportion": 0.5}, {"measurementtype": "raw"}]
)
def test_what_workers_cannot_do_is_rejected(properties):
    with pytest.raises(UsageError, match="--workers"):
        run(workers=2, **properties)


@pytest.mark.parametrize("where", ["0", "1001", "many", "-1", "²"])
def test_a_wrong_number_is_rejected(where):
    with pytest.raises(UsageError, match="--workers"):
        run(workers=where)


async def fail(db):
    raise ValueError("no")


def test_an_error_of_a_worker_keeps_its_class(links):
    with pytest.raises(RunError, match="fail has failed"):
        run(scenario(fail), workers=2)
    assert all(link.task.done() for link in links)


def test_workers_agree(monkeypatch):
    answers = []

    surround_job = TableSteps.surround_job

    @asynccontextmanager
    async def asking(steps):
        running = steps.running
        index = running.job.settings.shard.index
        answers.append(
            (
                await running.wait_and_check_all_workers_ok(is_ok=True),
                await running.wait_and_check_all_workers_ok(is_ok=index != 1),
            )
        )
        async with surround_job(steps):
            yield
        if index:
            answers.append(await running.wait_and_check_all_workers_ok(is_ok=True))  # the first worker ends instead

    monkeypatch.setattr(TableSteps, "surround_job", asking)
    run(workers=3)
    assert answers == [(True, False)] * 3 + [False] * 2


@pytest.mark.parametrize("line", ["loading", "never"])
def test_a_stop_before_the_start_is_an_interruption(line):
    stop = StopSignal()
    if line == "never":
        stop.request()
    document = run_job(
        job_of(), notify=lambda text: line in text and stop.request(), stop=stop, executor=make_worker_executor("2")
    )
    assert document.exit_code == 130


def steps(*clients, results):
    """A search with a short step for each number of clients."""

    async def search(run, order):
        for number, count in enumerate(clients):
            plan = replace(order.plan, clients=count, max_operations=40 + number)
            try:
                results.append(await run(replace(order, plan=plan, workload=order.workload.with_seed(number))))
            except ClusterError as error:
                results.append(error)
        return results[-1]

    return search


def test_workers_stay_for_all_steps_of_a_search(links):
    results = []
    job = replace(job_of(scenario(look_up)), capacity_search=steps(2, 9, 5, results=results))
    document = run_job(job, executor=make_worker_executor("2"))
    assert [(step.clients, step.accounting.ok) for step in results] == [(2, 40), (9, 41), (5, 42)]
    assert (seen["before_run"], len(links), document.exit_code, document.driver["name"]) == (2, 2, 0, "memory")


def test_a_search_goes_on_if_one_worker_is_refused(monkeypatch):
    async def run_here(order, run=job_phases.run_in_process):
        if order.plan.phase == Phase.RUN and order.plan.clients > 4:
            raise ClusterError("too many clients")
        return await run(order)

    monkeypatch.setattr(job_phases, "run_in_process", run_here)
    results = []
    run_job(replace(job_of(), capacity_search=steps(9, 4, results=results)), executor=make_worker_executor("2"))
    assert (str(results[0]), results[1].accounting.ok) == ("too many clients", 41)


def test_a_worker_that_is_lost_between_steps_is_in_the_result(links):
    async def search(run, order):
        await run(order)
        links[1].on_lost("it has ended")
        return await run(order)

    document = run_job(replace(job_of(), capacity_search=search), executor=make_worker_executor("2"))
    ended = document.phases[-1].accounting
    assert (document.headlines[0].kind, ended.ok, ended.not_started) == (ProblemKind.WORKER_LOST, 30, 30)


class Wrong(Numbered):
    checks = True

    def draw(self, phase, number):
        self.violation = "another value" if phase == Phase.RUN else ""
        return super().draw(phase, number)

    def check(self, operation, result):
        return self.violation


def test_wrong_data_counts_although_its_worker_is_lost(monkeypatch):
    def hear(crew, member, data, hear=WorkerPool._handle_message):
        if isinstance(unpack(data), WorkerResult):
            member.link.on_lost("it has ended")
        hear(crew, member, data)

    monkeypatch.setattr(WorkerPool, "_handle_message", hear)
    summary = run(workload=Wrong(), workers=2)
    assert (summary.integrity_violations, summary.integrity_missing) == (0, 60)  # the table is empty
    assert (summary.problems[0].kind, summary.problems[0].exit_code) == (ProblemKind.WRONG_DATA, 3)
    assert ProblemKind.WORKER_LOST in [problem.kind for problem in summary.problems]


def test_the_steps_of_a_search_insert_different_records(monkeypatch):
    driver, results = MemoryDriver(MemoryTables()), []
    ycsbpy.load("workloadd", driver=driver, recordcount=20)
    monkeypatch.setattr(worker, "run_job_async", lambda job, **more: run_job_async(replace(job, driver=driver), **more))
    job = job_of("workloadd", insertproportion=0.5)
    run_job(replace(job, capacity_search=steps(3, 3, 3, results=results)), executor=make_worker_executor("3"))
    assert len(driver.tables._table("usertable").rows) == 20 + sum(step.by_kind["INSERT"].ok for step in results)


async def note_client(db, draw, threadcount):
    async def in_a_task():
        return db.client

    seen[threadcount, db.client, await asyncio.create_task(in_a_task())] += 1


@pytest.mark.parametrize("where", ["1", "3"])
def test_each_client_has_a_number_below_threadcount(where):
    shop = ycsbpy.Scenario("shop")
    shop.operation(note_client)
    run_job(job_of(shop, threadcount=7), executor=make_worker_executor(where))
    run_job(replace(job_of(shop), capacity_search=steps(4, 11, results=[])), executor=make_worker_executor(where))
    assert set(seen) == {(clients, number, number) for clients in (7, 4, 11) for number in range(clients)}


@pytest.mark.parametrize(("count", "threads"), [(2, 2), (6, 1)])
def test_workers_share_the_logins_and_the_cpu_quota(count, threads, monkeypatch):
    logins = []

    async def expect_clients(_driver, _count):
        assert shared_limits.max_engine_threads() == threads
        logins.append(shared_limits.max_concurrent_logins())
        for _ in range(100):
            await asyncio.sleep(0)
        seen[sum(logins)] += 1
        logins.pop()

    monkeypatch.setattr(MemoryDriver, "expect_clients", expect_clients, raising=False)
    monkeypatch.setattr("ycsbpy.fleet.worker_pool.MAX_CONCURRENT_LOGINS_PER_JOB", 4)
    monkeypatch.setattr(shared_limits, "MAX_CONCURRENT_LOGINS_PER_JOB", 4)
    monkeypatch.setattr("ycsbpy.processes.cpus.usable_cpus", lambda: 64)
    monkeypatch.setattr("ycsbpy.processes.cpus.cpu_quota", lambda: 4)
    assert run(workers=count).accounting.ok == 60
    assert max(seen) == 4


# ---- --workers auto

LONG = {"threadcount": 64, "operationcount": 10**6}
TIMED = {"threadcount": 64, "operationcount": 0, "maxexecutiontime": 60}


@pytest.mark.parametrize(
    ("files", "properties", "processes"),
    [
        ("economy", LONG, 8),
        ("economy", TIMED, 8),
        ("economy", {**LONG, "threadcount": 7}, 3),
        ("economy", {**LONG, "threadcount": 1}, 1),
        ("economy", {**LONG, "operationcount": 30_000}, 3),
        ("economy", {**LONG, "operationcount": 1000}, 1),
        ("economy", {**TIMED, "maxexecutiontime": 1}, 1),
        ("economy", {**TIMED, "target": 500}, 1),
        ("economy", {**TIMED, "target": 2500}, 3),
        ("economy", {**TIMED, "stages": "10s:100,10s:3500"}, 4),
        ("economy", {**LONG, "database": "memory"}, 1),
        ("economy", {**LONG, "command": "load", "recordcount": 50_000}, 5),
        ("workloada", LONG, 1),
        ("workloada", {**LONG, "engine": "python"}, 8),
    ],
)
def test_auto_takes_the_processes_that_help(files, properties, processes, monkeypatch):
    monkeypatch.setattr("ycsbpy.runner.process_count.usable_cores", lambda: 8)
    monkeypatch.setattr("ycsbpy.runner.process_count.memory_limit", lambda: 2**40)
    job = job_of(files, **{"database": "tikv", "tikv.pd": "pd.invalid:1", **properties})
    assert workers._max_useful_workers(job, make_database(job.database, job.config)) == processes


def addresses_of_each_database(host):
    return [
        {"database": "tikv", "tikv.pd": f"{host}:1"},
        {"database": "mysql", "mysql.host": host.strip("[]")},
        {"database": "tidb", "tidb.instances": f"db.invalid:1,{host}:1"},
        {"database": "pg", "pg.host": host.strip("[]")},
        {"database": "redis", "redis.addr": f"{host}:1"},
        {"database": "etcd", "etcd.endpoints": f"http://{host}:1"},
        {"database": "mongodb", "mongodb.url": f"mongodb://{host}/ycsb"},
    ]


def automatic_count(address, monkeypatch, cores=8, usable=8):
    """No server is contacted."""
    monkeypatch.setattr("os.cpu_count", lambda: cores)
    monkeypatch.setattr("ycsbpy.runner.process_count.max_processes", lambda: usable)
    job = job_of(**address, **LONG, engine="python")
    return workers._max_useful_workers(job, make_database(job.database, job.config))


@pytest.mark.parametrize(
    ("host", "processes"), [("127.0.0.2", 4), ("localhost", 4), ("[::1]", 4), ("localhost.invalid", 8)]
)
def test_auto_leaves_half_of_the_cores_to_a_local_server(host, processes, monkeypatch):
    counts = {one["database"]: automatic_count(one, monkeypatch) for one in addresses_of_each_database(host)}
    assert counts == dict.fromkeys(counts, processes)


@pytest.mark.parametrize(("cores", "usable", "processes"), [(1, 1, 1), (2, 2, 1), (3, 3, 1), (16, 4, 4), (16, 12, 8)])
def test_cores_outside_the_clients_quota_count_for_the_local_server(cores, usable, processes, monkeypatch):
    assert automatic_count({"database": "pg", "pg.host": "/run/postgresql"}, monkeypatch, cores, usable) == processes


@pytest.mark.parametrize(
    ("properties", "arguments", "processes"),
    [
        ({}, {}, 1),
        ({}, {"workers": "auto"}, 3),
        ({"workers": "auto"}, {}, 3),
        ({"workers": 2}, {}, 2),
        ({"workers": "auto"}, {"workers": 1}, 1),
        ({"workers": "auto"}, {"properties": {"workers": 2}}, 2),
        ({"workers": "auto"}, {"shard": "0/2", "seed": 1}, 1),
        ({"workers": "auto"}, {"driver": MemoryDriver(MemoryTables())}, 1),
    ],
)
def test_a_scenario_opts_in(properties, arguments, processes, monkeypatch):
    monkeypatch.setattr(workers, "_max_useful_workers", lambda *_: 3)
    assert (len(run(scenario(**properties), **arguments).load_generators) or 1) == processes


def test_a_scenario_that_cannot_be_sent_has_one_process_or_an_error(monkeypatch):
    monkeypatch.setattr(workers, "_max_useful_workers", lambda *_: 3)
    shop = scenario(workers="auto")
    shop.numbers = (number for number in range(3))
    assert not run(shop).load_generators
    with pytest.raises(UsageError, match="cannot be sent"):
        run(shop, workers=2)


def test_a_copy_of_a_built_in_scenario_uses_workers_too(monkeypatch, tmp_path):
    monkeypatch.setattr(workers, "_max_useful_workers", lambda *_: 2)
    (tmp_path / "economy.py").write_text(builtin_scenario_paths()["economy"].read_text())
    assert [len(run(file).load_generators) for file in ("economy", tmp_path / "economy.py")] == [2, 2]


@pytest.mark.parametrize(
    ("plan", "cores", "advice"),
    [
        ({"clients": 8}, 4, "with --workers auto$"),
        ({"clients": 8, "target_rate": 10}, 4, "--workers N"),
        ({"clients": 1}, 4, "--threads 4"),
        ({"clients": 8, "can_split_across_processes": False}, 4, "cannot divide"),
        ({"clients": 8}, 1, "more cores"),
        ({"clients": 8, "shard": Shard(1, 4)}, 8, "these 4 processes"),
        ({"clients": 8, "shard": Shard(1, 4)}, 4, "more cores"),
    ],
)
def test_auto_is_advised_where_it_helps(plan, cores, advice, monkeypatch):
    monkeypatch.setattr("ycsbpy.runner.process_count.max_processes", lambda: cores)
    assert re.search(advice, python_bottleneck_advice(PhasePlan(Phase.RUN, None, **plan), driver_of_pd("pd.invalid:1")))


@pytest.mark.parametrize(("cores", "is_advised"), [(2, False), (4, True)])
def test_auto_is_not_advised_if_the_local_server_would_keep_the_other_core(cores, is_advised, monkeypatch):
    monkeypatch.setattr("os.cpu_count", lambda: cores)
    monkeypatch.setattr("ycsbpy.runner.process_count.max_processes", lambda: cores)
    advice = python_bottleneck_advice(PhasePlan(Phase.RUN, None, clients=8), driver_of_pd("127.0.0.1:1"))
    assert ("--workers auto" in advice) == is_advised


def driver_of_pd(address):
    job = job_of(database="tikv", **{"tikv.pd": address})
    return make_database(job.database, job.config).driver


def test_auto_takes_one_process_if_the_server_refuses_several(monkeypatch):
    async def refuse(order, run=job_phases.run_in_process):
        if not order.plan.shard.is_unsharded:
            raise ClusterError("too many clients")
        return await run(order)

    monkeypatch.setattr(workers, "_max_useful_workers", lambda *_: 2)
    monkeypatch.setattr(job_phases, "run_in_process", refuse)
    summary = run(scenario(), workers="auto")
    assert summary.accounting.ok == 60
    assert any("one process" in problem.text for problem in summary.problems)
    with pytest.raises(ClusterError, match="too many clients"):
        run(scenario(), workers=2)


def test_a_parameter_may_be_called_workers():
    shop = scenario()
    shop.parameter("workers", 5)
    assert not run(shop, properties={"workers": 7}).load_generators


def test_a_property_cannot_name_a_scheduler():
    with pytest.raises(UsageError, match="neither a number nor auto"):
        run(scenario(workers="tcp://127.0.0.1:1"))


def test_a_sweep_can_vary_the_property_unless_the_flag_overrides_it(links):
    sweep = {"vary": {"workers": [1, 2]}, "database": "memory", "quiet": True, "threadcount": 2, **SMALL}
    assert (ycsbpy.sweep(scenario(), **sweep).exit_code, len(links)) == (0, 2)
    with pytest.raises(UsageError, match="leave that flag out"):
        ycsbpy.sweep(scenario(), workers=2, **sweep)
