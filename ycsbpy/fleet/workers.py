"""Performs jobs on all workers of a Dask cluster. Each worker runs one shard, and the results are merged.

    client                                       worker i of n
    facts ------------------------------------>  the same version of ycsbpy?
    submit ----------------------------------->  opens the driver and prepares the table
                                     <---------  prepared
    all are prepared ------------------------->  connects its clients
                                     <---------  ready
    time, several times <--------------------->  the difference of the clocks
    start time ------------------------------->  begins then
                                     <---------  each second: exact histograms
    stop (Ctrl-C) ---------------------------->  ends its operations in flight
                                     <---------  the document

A worker that dies does not stop the others. What it has sent until then counts.
"""

from __future__ import annotations

import asyncio
import json
import logging
import secrets
import time
import zlib
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND, SystemClock
from ycsbpy.config.config import Rank, Setting
from ycsbpy.config.property_class import Section
from ycsbpy.config.shard import MAX_SHARDS, Shard
from ycsbpy.errors import ClusterError, DriverError, NotSupportedError, UsageError, of_exit_code
from ycsbpy.fleet.live import Live
from ycsbpy.fleet.member import Member
from ycsbpy.fleet.merge import merge_shards
from ycsbpy.fleet.search_phases import SearchPhases
from ycsbpy.fleet.task import TOPIC, Order, deliver, facts, refusal_of, run_shard
from ycsbpy.jobs.database import Database, database_of
from ycsbpy.jobs.existing_table import unread
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.job_checks import check_job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.prepare_table import drop_data
from ycsbpy.jobs.running_job import RunningJob, not_written
from ycsbpy.jobs.server_checks import check_server, connect, found
from ycsbpy.jobs.watchers import with_metrics
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.progress import Observers, Silent
from ycsbpy.report.document import environment, from_json
from ycsbpy.report.recording import recording
from ycsbpy.runner.common_start import PAUSE_NS
from ycsbpy.runner.pacing import due_times
from ycsbpy.runner.phase_runner import PhaseOrder
from ycsbpy.runner.stop import INTERRUPT, StopSignal
from ycsbpy.version import __version__
from ycsbpy.workload.registry import CORE_NAMES

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.config import Config
    from ycsbpy.jobs.job import Perform, Say
    from ycsbpy.measure.progress import Observer
    from ycsbpy.report.document import Document
    from ycsbpy.report.recording import Recording

__all__ = ["Fleet", "check_for_workers", "on_workers", "open_fleet"]

CONNECT_S = 10
ANSWER_S = 60
"""How long a worker may take to answer a question. Before the first answer, it imports ycsbpy."""
SILENT_S = 15.0
"""A worker that has sent nothing for this time is lost. Usually it sends something each second."""
SILENT_AT_END_S = 600.0
"""The same for a worker that has sent all figures. It builds its report, and sends nothing meanwhile. After a run of a
day on 50 stores, this takes more than a minute of CPU."""
TRIPS = 20
GOOD_TRIP_NS = 5_000_000
LONGEST_NS = NS_PER_SECOND // 2
"""The difference of the clocks is measured by this number of messages to each worker, and by more for at most this time
if no message was fast. The fastest one counts; the result is wrong by at most half of its time."""
LEAD_NS = 300_000_000
LEAD_PER_WORKER_NS = 5_000_000
"""How long before the start the workers are told its time."""


def on_workers(where: str) -> Perform:
    """Return a function like ``perform_async`` that uses the workers of a Dask scheduler at an address like
    ``tcp://10.0.0.1:8786``, or as many new local processes as ``where`` says."""

    async def perform(job: Job, **options: Any) -> Document:
        check_for_workers(job)
        check_job(job, lambda _: None, is_local=False)  # before workers are started; they warn
        async with open_fleet(where) as fleet:
            return await fleet.perform(job, **options)

    return perform


def check_for_workers(job: Job) -> None:
    """Raise ``UsageError`` for what workers cannot do."""
    if job.driver is not None:
        raise UsageError("workers: they cannot use an open driver of this process; name a database instead")
    if job.has_own_workload and job.config.text("workload") in CORE_NAMES:
        raise UsageError("workers: they cannot use a workload of this process; name it as workload=MODULE:CLASS")
    if not job.settings.shard.is_whole:
        raise job.config.error("shard", "--workers divides the work itself; use only one of the two")
    if job.outputs.history:
        raise NotSupportedError("--workers: --history must record all writes in one process; leave one of the two out")
    if job.outputs.raw or job.outputs.write_log:
        raise NotSupportedError("--workers: single operations are not recorded; use --shard on each machine for that")
    if job.config.number("deleteproportion") > 0:
        raise job.config.error("deleteproportion", "--workers: they would still read the deleted records; write 0")


@asynccontextmanager
async def open_fleet(where: str) -> AsyncIterator[Fleet]:
    """Connect to the workers, or start local ones. Raises ``UsageError``, ``DriverError`` without Dask, and
    ``ClusterError`` if there are no usable workers."""
    try:
        from distributed import Client

        from ycsbpy.fleet.local import local_workers, no_tls
    except ImportError as error:
        raise DriverError(f"--workers needs Dask; run python -m pip install distributed ({error})") from error
    logging.getLogger("distributed").setLevel(logging.CRITICAL)  # what happens to workers is in the report
    async with AsyncExitStack() as stack:
        address, security = where, None
        if where.isdecimal():
            if not 1 <= int(where) <= MAX_SHARDS:
                raise UsageError(f"--workers {where}: there can be 1 to {MAX_SHARDS}")
            address, security = await stack.enter_async_context(local_workers(int(where))), no_tls()
        elif "://" not in where:
            raise UsageError(f"--workers {where}: write a number, or a scheduler's address like tcp://10.0.0.1:8786")
        try:
            client = await Client(
                address, security=security, asynchronous=True, name="ycsbpy", set_as_default=False, timeout=CONNECT_S
            )
        except (OSError, ValueError, TypeError) as error:
            raise ClusterError(f"--workers {where}: no scheduler answers: {error}") from error
        stack.push_async_callback(_close, client)
        yield Fleet(client, await _hosts(client, where))


async def _close(client: Any) -> None:
    with suppress(TimeoutError, OSError):
        await asyncio.wait_for(client.close(), CONNECT_S)


async def _hosts(client: Any, where: str) -> dict[str, str]:
    """The addresses of the workers and the names of their machines. Raises ``ClusterError`` if one cannot be used."""
    addresses = list(await client.nthreads())
    if not addresses:
        raise ClusterError(f"--workers {where}: the scheduler has no workers")
    answers = await asyncio.gather(*(_ask(client, address, facts) for address in addresses))
    about = dict(zip(addresses, answers, strict=True))
    for address, answer in about.items():
        if answer["version"] != __version__:
            raise ClusterError(f"worker {address}: has ycsbpy {answer['version']}, and this is {__version__}")
    return {address: answer["host"] for address, answer in about.items()}


async def _ask(client: Any, address: str, question: Callable[[], Any]) -> Any:
    """Return what a function returns on a worker. Raises ``ClusterError`` if the worker does not answer."""
    try:
        async with asyncio.timeout(ANSWER_S):
            return (await client.run(question, workers=[address]))[address]
    except TimeoutError as error:
        raise ClusterError(f"worker {address}: no answer within {ANSWER_S} s; restart or remove it") from error
    except Exception as error:  # Dask raises what the worker has raised, or that it is gone
        raise ClusterError(f"worker {address}: cannot be used: {type(error).__name__}: {error}") from error


class Fleet:
    """The workers of a Dask cluster. They perform one job at a time."""

    def __init__(self, client: Any, hosts: dict[str, str]) -> None:
        self._client = client
        self._hosts = hosts

    async def perform(
        self,
        job: Job,
        *,
        observer: Observer | None = None,
        say: Say = lambda _: None,
        stop: StopSignal | None = None,
    ) -> Document:
        """Do a job on all workers, like ``perform_async``."""
        stop, database = stop or StopSignal(), database_of(job.database, job.config)
        async with AsyncExitStack() as stack:
            observers = await stack.enter_async_context(with_metrics(observer or Silent(), job, say))
            is_found_here = not database.is_named  # otherwise perhaps only the workers can reach it
            if is_found_here:
                await stack.enter_async_context(found(job, database, say))
            running = RunningJob(job, observers, say, stop)
            if job.completion is not None or job.drops:
                await stop.unless_requested(self._before_shards(running, database, is_found=is_found_here))
            if stop.reason:
                return running.document()
            job = replace(running.job, config=database.placed(running.job.config))
            if job.drops:
                job = replace(job, config=job.config.without("dropdata"))
            files = stack.enter_context(recording(job.outputs, job.settings.shown_latency, job.workload.kind_names))
            if is_found_here:
                observers = stack.enter_context(database.shown(observers))
            if database.is_fresh and job.command == "run":
                say("loading the records first, unmeasured")
                load = Job.of("load", job.database, _seeded(job).with_value("allowerrors", "0", "--workers"))
                loaded = await self.run_shards(load, Live(Silent()), say, stop)
                if loaded.exit_code:
                    return loaded
            plan = phase_plans(job, load_first=False)[-1]
            if job.search is not None:
                phases = SearchPhases(self.run_shards, job, say)
                measured = await job.search(
                    phases.run, PhaseOrder(plan, job.workload, None, SystemClock(), stop, observers)
                )
                return phases.with_result(measured)
            sinks = job.journal.following(files.sinks, plan, job.document((), cluster=database.facts), say)
            live = Live(Observers(observers, job.journal), sinks, job.settings.interval_seconds, plan, stop)
            document = await self.run_shards(job, live, say, stop)
            if live.objectives.problem is not None:
                document = replace(document, problems=(*document.problems, live.objectives.problem))
            if document.phases:
                document = await _with_files(files, document, say)
        return replace(document, cluster={**document.cluster, **(database.facts if is_found_here else {})})

    async def _before_shards(self, running: RunningJob, database: Database, *, is_found: bool) -> None:
        """Complete the job by its table, or drop that. Each worker would also drop what the others have loaded."""
        job = running.job
        async with AsyncExitStack() as stack:
            try:
                if not is_found:
                    await stack.enter_async_context(database.found(running.say, may_start=False))
                ready = await connect(running, database, stack)
            except (ClusterError, DriverError) as error:
                if job.command == "load" or job.completion is None:
                    raise
                running.job = job.completed(unread(job.completion.config, error))
                return
            if job.drops and ready.table is not None:
                await check_server(running, database, ready, stack)
                await self._check_shards(job)
                await drop_data(job, ready.table, running.say)

    async def _check_shards(self, job: Job) -> None:
        """Raise what the first step of a worker would."""
        job = replace(job, config=job.config.without("dropdata"))
        for index, address in enumerate(sorted(self._hosts)):
            config = _config_for(job, Shard(index, len(self._hosts)))
            order = Order("", job.command, job.database, config, job.existing_data)
            code, message = await _ask(self._client, address, partial(refusal_of, order))
            if code:
                raise of_exit_code(code, f"worker {address}: {message}", DriverError)

    async def run_shards(self, job: Job, live: Live, say: Say, stop: StopSignal) -> Document:
        """Run one shard of a job on each worker, and merge their documents."""
        return await _Run(self._client, self._hosts, job, live, say, stop).document()


def _seeded(job: Job) -> Config:
    return job.config.with_value("seed", str(job.seed), "--workers")


async def _with_files(files: Recording, document: Document, say: Say) -> Document:
    finished = await asyncio.to_thread(files.finish, document.phases[-1])
    for line in finished.written:
        say(line)
    return replace(
        document,
        warnings=(*document.warnings, *finished.warnings),
        problems=(*document.problems, *map(not_written, finished.problems)),
    )


class _Run:
    """One job on all workers."""

    def __init__(
        self,
        client: Any,
        hosts: dict[str, str],
        job: Job,
        live: Live,
        say: Say,
        stop: StopSignal,
        now_s: Callable[[], float] = time.monotonic,
    ) -> None:
        self._client = client
        self._now_s = now_s
        self._job = job
        self._live = live
        self._say = say
        self._stop = stop
        self._told: set[str] = set()
        self._news = asyncio.Event()
        self._started_wall_ns = 0  # of the measured phase
        self._tasks: set[asyncio.Task[None]] = set()
        run = secrets.token_hex(8)
        now = now_s()
        self._members = {
            f"ycsbpy-{run}-{index}": Member(Shard(index, len(hosts)), address, host, f"ycsbpy-{run}-{index}", now)
            for index, (address, host) in enumerate(sorted(hosts.items()))
        }

    async def document(self) -> Document:
        """Run all shards and merge their documents. Raises ``YcsbpyError`` if one cannot start."""
        members = list(self._members.values())
        self._client.subscribe_topic(TOPIC, self._heard)
        self._client.subscribe_topic("all", self._changed)
        try:
            for member in members:
                self._submit(member)
            with self._stop.listening(self._stop_all):
                await self._until(lambda: all(member.is_prepared or member.has_ended for member in members))
                await asyncio.gather(*(self._deliver(member, None) for member in members if not member.has_ended))
                await self._until(lambda: all(member.is_ready or member.has_ended for member in members))
                await self._begin()
                self._do(self._live.run(members))
                await self._until(lambda: all(member.has_ended for member in members))
                self._live.end(members)
        finally:
            self._client.unsubscribe_topic(TOPIC)
            self._client.unsubscribe_topic("all")
            for task in self._tasks:
                task.cancel()
            for member in members:
                if not member.has_ended:
                    await member.future.cancel()
        return self._merged()

    # ---- messages

    def _heard(self, event: tuple[float, dict[str, Any]]) -> None:
        """A message of a task arrived."""
        message = event[1]
        member = self._members.get(message["key"])
        if member is None or member.has_ended:
            return
        member.heard_s, member.has_begun = self._now_s(), True
        kind = message["kind"]
        if kind in ("prepared", "ready"):
            member.is_prepared, member.is_ready = True, kind == "ready"
            if self._stop.reason:
                self._do(self._deliver(member, self._stop.reason))
        elif kind == "say":
            self._say_once(message["line"])
        elif kind == "problem":
            self._live.problem(Problem(**message["problem"]))
        elif kind == "progress":
            member.new_phase(message)
        elif kind == "window":
            self._live.add(*member.add_window(message))
        self._news.set()

    def _changed(self, event: tuple[float, dict[str, Any]]) -> None:
        """The set of workers changed."""
        if event[1].get("action") == "remove-worker":
            for member in self._members.values():
                if member.address == event[1].get("worker"):
                    self._lose(member, "the worker ended")

    def _say_once(self, line: str) -> None:
        if line not in self._told:
            self._told.add(line)
            self._say(line)

    # ---- the course of a run

    def _submit(self, member: Member) -> None:
        job = self._job
        config = _config_for(job, member.shard)
        order = Order(member.key, job.command, job.database, config, job.existing_data, job.left_out)
        member.future = self._client.submit(
            run_shard,
            order,
            key=member.key,
            workers=[member.address],
            allow_other_workers=False,
            pure=False,
            retries=0,
        )
        self._do(self._follow(member))

    async def _follow(self, member: Member) -> None:
        """Wait for the result of a member."""
        try:
            code, result = await member.future
        except asyncio.CancelledError:
            raise
        except Exception as error:  # noqa: BLE001  Dask raises many kinds if a worker or the scheduler is lost
            scheduler = type(error).__name__ == "FutureCancelledError"
            why = "the connection to the scheduler was lost" if scheduler else f"{type(error).__name__}: {error}"
            self._lose(member, why)
            return
        if code:
            member.error = of_exit_code(code, result.decode(), DriverError)
        else:
            member.document = from_json(json.loads(zlib.decompress(result)))
        self._news.set()

    def _lose(self, member: Member, why: str) -> None:
        """Continue without a worker. Its task is cancelled, or Dask would run it again."""
        if not member.has_ended:
            member.lost = why
            self._do(member.future.cancel())
            self._live.problem(Problem("Worker lost", f"{member.address}: {why}"))
            self._news.set()

    async def _until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            self._news.clear()
            began = self._now_s()
            with suppress(TimeoutError):
                await asyncio.wait_for(self._news.wait(), 1.0)
            stood_still = max(0.0, self._now_s() - began - 1.0)  # this process was stopped, for example by Ctrl-Z
            for member in self._members.values():
                member.heard_s += stood_still
                limit_s = SILENT_AT_END_S if member.has_sent_all and not self._stop.forced else SILENT_S
                if self._now_s() - member.heard_s > limit_s:
                    silent = f"nothing heard for {limit_s:.0f} s"
                    self._lose(member, silent if member.has_begun else f"{silent}; perhaps it runs another task")

    async def _begin(self) -> None:
        """Let all members begin at the same moment. Raises the error of a member that could not prepare."""
        members = self._members.values()
        if self._stop.reason:
            return
        for member in members:
            if not member.is_ready:
                self._stop_all()
                if isinstance(member.error, DriverError):  # such as a library that only this worker lacks
                    raise DriverError(f"worker {member.address} on {member.host}: {member.error}")
                raise member.error or ClusterError(f"worker {member.address}: could not begin: {member.lost}")
        offsets = [
            await _offset_ns(self._client, member.address) for member in members
        ]  # together, they would be slower
        lead_ns = LEAD_NS + LEAD_PER_WORKER_NS * len(offsets)
        if self._job.settings.start_at_ns is not None:
            lead_ns = max(lead_ns, self._job.settings.start_at_ns - time.time_ns())
        start_ns = time.monotonic_ns() + lead_ns
        warmup_s = self._job.settings.warmup_seconds
        warmup_ns = round(warmup_s * NS_PER_SECOND) + PAUSE_NS if warmup_s else 0
        self._started_wall_ns = time.time_ns() + lead_ns + warmup_ns
        self._live.begin(self._started_wall_ns)
        starts = zip(members, offsets, strict=True)
        await asyncio.gather(*(self._deliver(member, start_ns + offset) for member, offset in starts))

    def _stop_all(self) -> None:
        for member in self._members.values():
            if not member.has_ended:
                self._do(self._deliver(member, self._stop.reason or INTERRUPT))

    async def _deliver(self, member: Member, message: int | str | None) -> None:
        with suppress(OSError, TimeoutError, ValueError):  # the worker is gone, which is noticed elsewhere
            await asyncio.wait_for(
                self._client.run(deliver, member.key, message, workers=[member.address]), timeout=SILENT_S
            )

    def _do(self, work: Any) -> None:
        """Run a coroutine in the background."""
        task = asyncio.ensure_future(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    # ---- the result

    def _merged(self) -> Document:
        job = self._job
        return replace(
            merge_shards({member.shard: self._document(member) for member in self._members.values()}),
            seed=job.seed,
            config=job.chosen_properties(),
            everything=job.config.everything(),
            environment=environment(job.config.secret_names()),
        )

    def _document(self, member: Member) -> Document:
        """The result of a member. Its start is that of all members, or later if it was late, whatever the wall clock of
        its machine says."""
        if member.document is None:
            return self._lost(member)
        started_wall_ns = self._started_wall_ns + member.late_ns
        phases = (replace(phase, started_wall_ns=started_wall_ns) for phase in member.document.phases)
        return replace(member.document, phases=tuple(phases), everything=self._job.config.everything())

    def _lost(self, member: Member) -> Document:
        if member.error is not None:
            member.lost = str(member.error)
        job = replace(self._job, settings=replace(self._job.settings, shard=member.shard))
        plan = phase_plans(job, load_first=False)[-1]
        phases = (phase for one in self._members.values() if one.document for phase in one.document.phases)
        ended_ns = max((phase.elapsed_ns for phase in phases), default=member.end_ns)
        if plan.seconds:
            ended_ns = min(ended_ns, round(plan.seconds * NS_PER_SECOND))
        due = member.shard.share(times.due_before(ended_ns)) if (times := due_times(plan)) is not None else 0
        summary = member.summary_of_lost(
            started_wall_ns=self._started_wall_ns, clients=plan.clients, target=plan.own_target, due=due
        )
        return self._job.document((summary,))


async def _offset_ns(client: Any, address: str, clock: Callable[[], int] = time.monotonic_ns) -> int:
    """How far the monotonic clock of a worker is ahead of ours."""
    trips: list[tuple[int, int]] = []
    began = clock()
    while len(trips) < TRIPS or (min(trips)[0] > GOOD_TRIP_NS and clock() - began < LONGEST_NS):
        sent = clock()
        theirs = await _ask(client, address, time.monotonic_ns)
        trip = clock() - sent
        trips.append((trip, theirs - (sent + trip // 2)))
    return min(trips)[1]


def _config_for(job: Job, shard: Shard) -> Config:
    """The configuration of one shard. The client writes outputs, and judges the objectives of the whole."""
    config = _seeded(job).with_value("shard", str(shard), "--workers")
    ours = [name for name, entry in config.properties.items() if entry.section is Section.MEASUREMENT]
    ours += ["startat", "slo", "slo.abort"]
    defaults = {name: Setting(config.properties[name].default_value, "default", Rank.DEFAULT) for name in ours}
    config = replace(config, settings={**config.settings, **defaults})
    return config.with_value("status.interval", "1", "--workers")
