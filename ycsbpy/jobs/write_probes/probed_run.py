"""Runs a phase with ``--check-writes``: prepares the probes' table, writes, reads back, and removes it."""

from __future__ import annotations

import asyncio
import time
from contextlib import AsyncExitStack, asynccontextmanager, closing, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config import Config
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.drivers.abilities import HasAccessModes, ReplicatesSelectively, count_evictions
from ycsbpy.drivers.connection_log import ConnectionLog, use_connection_log
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.errors import ClusterError, UsageError, YcsbpyError
from ycsbpy.jobs.connection import connect_driver
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.write_probes.client import ProbeClient, probe_key
from ycsbpy.jobs.write_probes.reader import ProbeReader
from ycsbpy.jobs.write_probes.writer import MAX_IN_FLIGHT, ProbeWriter
from ycsbpy.measure.facts import with_facts
from ycsbpy.measure.probe_times import ProbeTimes
from ycsbpy.measure.server_info import WriteCheck
from ycsbpy.runner.stop import StopSignal
from ycsbpy.tables.probe_tables import ProbeTable
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Mapping

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

    _Step = Callable[[ProbeClient, Callable[[], None]], Awaitable[None]]
    """Work on the probes' table. It calls its second argument whenever it has made progress."""

_FLAG = "--check-writes"
_PATIENCE_S = 30.0
"""How long a step may go without progress, and how long it is repeated after its first failure."""
_SHORT_PATIENCE_S = 5.0
"""The same for the removal, if the probes could not be read."""
_ATTEMPT_TIMEOUT_S = 20.0
_RETRY_PAUSE_S = 0.5
_RENEWAL_INTERVAL_S = 1.0
_UNUSED_PROPERTIES = ("fieldlength", "fieldlengthdistribution", "shard")


@runtime_checkable
class HasDriverConfig(Protocol):
    def driver_config(self) -> Config:
        """Return the configuration from which a copy of the driver, with connections of its own, can be made."""


class ProbedRun(Participant):
    """Writes probes while a phase runs, and adds to its summary how many of them the database has lost."""

    acts_in_parent = True

    def __init__(self, running: RunningJob) -> None:
        super().__init__(running)
        database = self._database = running.database
        self._table = ProbeTable(running.job.workload.table)
        self._config = _probe_config(database, self._table.name)
        self._earlier_evictions: Mapping[str, str] = {}
        self._why_not_replicated = ""
        self._shard_term = ""
        self._doubt = ""
        """Why missing probes may not be lost."""
        self._sent = 0
        self._addresses = {"old": "", "new": ""}
        """Where the probes' old and new connections lead."""
        self._reader = ProbeReader(())

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run the phase. If no probe can be written, raise ``UsageError`` or ``ClusterError`` before it starts."""
        self._check_probes_can_reconnect()
        async with AsyncExitStack() as stack:
            with use_connection_log(ConnectionLog()):
                client = await self.running.stop.unless_requested(self._prepare(stack))
            if client is None:
                return await run(request)
            writer = ProbeWriter(client)
            clock_offset_s = time.time() - asyncio.get_running_loop().time()
            failure = "the run has failed"
            try:
                async with _in_background(self._renew_entry(client)):
                    async with _in_background(writer.write_until_cancelled()):
                        summary = await run(request)
                    self._reader = ProbeReader(writer.acknowledged_s)
                    failure = await self._unless_interrupted(self._judge(client))
            finally:
                self._sent = len(writer.acknowledged_s)
                await self._remove_or_warn(client, _SHORT_PATIENCE_S if failure else _PATIENCE_S)
        self._warn_of_other_durability()
        origin_s = summary.started_wall_ns / NS_PER_SECOND - clock_offset_s
        summary = with_facts(summary, probe_times=ProbeTimes(writer.sent_s, writer.acknowledged_s, origin_s))
        return replace(summary, write_check=self._build_result(writer.longest_gap_s, origin_s, failure))

    def _check_probes_can_reconnect(self) -> None:
        """Refuse a driver of which no second one can be made. Its old connections may lead to a former primary."""
        has_only_old_connections = self._database.user_driver is not None and self._copy_user_driver() is None
        if has_only_old_connections and self._database.is_out_of_process:
            raise UsageError(f"{_FLAG}: the probes need new connections; pass the class as database=, not driver=")

    @asynccontextmanager
    async def _connect(self, *, is_first: bool) -> AsyncIterator[ProbeClient]:
        def check_safety(database: Database) -> None:
            if isinstance(database, HasAccessModes):
                database.check_writes_are_safe(lambda _: None)

        async with AsyncExitStack() as stack:
            existing = self._database.user_driver
            if not is_first and (copy := self._copy_user_driver()) is not None:
                await stack.enter_async_context(open_driver(copy, lambda _: None))
                existing = copy
            connecting = connect_driver(
                self.running.job.database,
                self._config,
                lambda _: None,
                may_start=False,
                check_access=is_first,
                existing_driver=existing,
                on_open=check_safety,
            )
            driver = await stack.enter_async_context(connecting)
            yield stack.enter_context(closing(ProbeClient(driver, self._config)))

    def _copy_user_driver(self) -> Driver | SyncDriver | None:
        """Return a driver with the settings of the user's open one, if that is of a built-in class."""
        driver = self._database.user_driver
        if driver is None or not type(driver).__module__.startswith("ycsbpy."):
            return None
        return (
            driver.from_config(self._database.driver_config()) if isinstance(self._database, HasDriverConfig) else None
        )

    async def _prepare(self, stack: AsyncExitStack) -> ProbeClient:
        """Connect, create the table, and try a write."""
        client = None
        try:
            async with asyncio.timeout(_PATIENCE_S):
                client = await stack.enter_async_context(self._connect(is_first=True))
                clients = MAX_IN_FLIGHT + 1
                if client.driver is self._database.user_driver:
                    clients += self.running.job.settings.clients
                await client.expect_clients(clients)
                if isinstance(client.database, ReplicatesSelectively):
                    await client.database.protect_replication(client.table)
                    self._why_not_replicated = await client.database.why_not_replicated(client.table)
                self._earlier_evictions = await count_evictions(client.database) or {}
                self._shard_term = client.database.shard_term()
                if client.catalog is not None:
                    await self._table.register(client.catalog)
                await client.create_table()
                await client.insert(b"first")
        except (YcsbpyError, TimeoutError, asyncio.CancelledError) as error:
            if client is not None:
                with suppress(YcsbpyError, TimeoutError):
                    async with asyncio.timeout(_SHORT_PATIENCE_S):
                        await self._remove(client, lambda: None)
            if isinstance(error, asyncio.CancelledError):
                raise
            kind = UsageError if isinstance(error, UsageError) else ClusterError
            reason = str(error) or f"no response within {_PATIENCE_S:g} s"
            raise kind(f"{_FLAG}: cannot write probes to a table of their own: {reason}") from error
        return client

    def _warn_of_other_durability(self) -> None:
        """Name the settings of the workload that may weaken its writes, but not the probes."""
        scenario = getattr(self.running.job.workload, "scenario", None)
        if getattr(scenario, "_connect_steps", None):
            self.running.warn(
                f"{_FLAG}: the probes do not run on_connect; if it changes durability, set that in the URL or with -p"
            )

    async def _renew_entry(self, client: ProbeClient) -> None:
        """Show ``drop`` that the table is in use, and notice evictions before a failover can hide them."""
        while client.catalog is not None:
            await asyncio.sleep(_RENEWAL_INTERVAL_S)
            with suppress(YcsbpyError, TimeoutError):
                async with asyncio.timeout(_ATTEMPT_TIMEOUT_S):
                    self._note_evictions(await count_evictions(client.database) or {})
                    await self._table.register(client.catalog)

    def _note_evictions(self, counters: Mapping[str, str] | None) -> None:
        if counters is None or counters.items() - self._earlier_evictions.items():
            self._doubt = "the server may have evicted them"

    async def _judge(self, writing_client: ProbeClient) -> str:
        """Write the markers and read the probes. Return why that has failed, if it has."""
        await self._reader.write_old_marker(writing_client)
        self._addresses["old"] = _address_of(writing_client)
        failure = await self._retry(self._read_back, _unless_reconnectable(writing_client), _PATIENCE_S)
        await self._reader.confirm_second_server(writing_client)
        return failure

    async def _read_back(self, client: ProbeClient, on_progress: Callable[[], None]) -> None:
        self._addresses["new"] = _address_of(client)
        if self._why_not_replicated and not all(await client.find([b"first"])):
            self._doubt = f"the new server lacks their table, and {self._why_not_replicated}"
            self.running.warn(f"{_FLAG}: the former server may still have the table {self._table.name}")
            return
        if self._reader.unread:
            if not client.database.batches:
                await client.expect_clients(client.keys_per_read)
            await self._reader.write_marker(client)
            await self._reader.read_rest(client, on_progress)
        if self._reader.missing or self._reader.lacks_old_marker:
            self._note_evictions(await count_evictions(client.database))

    async def _remove(self, client: ProbeClient, on_progress: Callable[[], None]) -> None:
        if client.catalog is not None:
            await self._table.drop(client.catalog, on_progress)
            return
        for start in range(0, self._sent, client.keys_per_read):
            await client.delete(list(map(probe_key, range(start, min(self._sent, start + client.keys_per_read)))))
            on_progress()
        await client.delete([b"first", *self._reader.markers])

    async def _remove_or_warn(self, client: ProbeClient, patience_s: float) -> None:
        async def remove() -> str:
            failure = await self._retry(self._remove, _unless_reconnectable(client), patience_s)
            if self._reader.lacks_old_marker:  # the old connections may lead to another server
                return await self._retry(self._remove, client, _SHORT_PATIENCE_S) or failure
            return failure

        if failure := await self._unless_interrupted(remove()):
            drop = format_command("ycsbpy", "drop", "--table", self._table.name)
            advice = "" if client.catalog is None else f"; {drop} removes them"
            self.running.warn(f"{_FLAG}: the probes in {self._table.name} may remain ({failure}){advice}")

    async def _unless_interrupted(self, work: Coroutine[Any, Any, str]) -> str:
        """Return the reason for which ``work`` has failed, if any. Only a new stop request interrupts it."""
        stop, interrupt = self.running.stop, StopSignal()
        with use_connection_log(ConnectionLog()), force_leader_reads(), stop.listening(interrupt.request):
            interrupt.reason = ""
            failure = await interrupt.unless_requested(work)
        return "interrupted" if failure is None else failure

    async def _retry(self, step: _Step, client: ProbeClient | None, patience_s: float) -> str:
        """Repeat a step until it succeeds, and return why it did not. Without a client, each attempt connects anew."""
        now = asyncio.get_running_loop().time
        deadline_s = now() + patience_s
        has_failed = False

        def on_progress() -> None:
            nonlocal deadline_s
            if not has_failed:  # a later attempt may only repeat the same work
                deadline_s = now() + patience_s
            if not attempt.expired():
                attempt.reschedule(now() + patience_s)

        while True:
            try:
                async with AsyncExitStack() as stack, asyncio.timeout(min(patience_s, _ATTEMPT_TIMEOUT_S)) as attempt:
                    await step(client or await stack.enter_async_context(self._connect(is_first=False)), on_progress)
            except (YcsbpyError, TimeoutError) as error:
                reason = str(error) or "no response"
            else:
                return ""
            if now() >= deadline_s:
                return reason
            if not has_failed:
                self.running.notify(f"{_FLAG}: trying for up to {patience_s:g} s: {sanitize_for_output(reason)}")
            has_failed = True
            await asyncio.sleep(_RETRY_PAUSE_S)

    def _build_result(self, longest_gap_s: float, origin_s: float, failure: str) -> WriteCheck:
        reader = self._reader
        check = WriteCheck(reader.acknowledged, longest_gap_s=round(longest_gap_s, 3), shard_term=self._shard_term)
        if not reader.acknowledged:
            return replace(check, unknown_reason="no probe write was acknowledged")
        if reader.unread:
            reason = f"they could not be read back: {failure}" if failure else self._doubt
            check = replace(check, unknown=reader.unread, unknown_reason=reason)
        if reader.missing and self._doubt:
            reason = f"{reader.missing:,} are missing, but {self._doubt}"
            return replace(check, unknown=reader.unread + reader.missing, unknown_reason=reason)
        if reader.lacks_old_marker and not self._doubt:
            if reader.unread:
                return replace(check, unknown=reader.unread + reader.missing)
            reason = _describe_split_brain(**self._addresses)
            return replace(check, unknown=reader.missing, unknown_reason=reason, is_split_brain=True)

        def second(time_s: float) -> float:
            return max(0.0, round(time_s - origin_s, 3))  # the probes begin while the clients connect

        spans = tuple((second(first), second(last)) for first, last in reader.missing_spans_s)
        return replace(check, lost=reader.missing, lost_spans_s=spans)


def _address_of(client: ProbeClient) -> str:
    return str(client.driver.describe().get("address", ""))


def _describe_split_brain(old: str, new: str) -> str:
    if old != new and old and new:
        return f"two servers accept writes ({old} and {new})"
    return f"two servers behind {old} accept writes" if old else "two servers accept writes"


def _unless_reconnectable(client: ProbeClient) -> ProbeClient | None:
    """Return the client only if its database is in this process, where another driver might have other data."""
    return None if client.database.is_out_of_process else client


def _probe_config(database: Database, table: str) -> Config:
    """Return the job's settings for connections and durability, with tiny records that do not expire."""
    config = database.with_discovered_address(database.config)
    if database.user_driver is None:
        config = Config(config.properties, config.settings, as_go_ycsb=config.as_go_ycsb)  # without a workload's parts
        unused = [name for name, entry in config.properties.items() if not entry._applies_to_probes]  # noqa: SLF001  ours
        config = config.without(*unused, *_UNUSED_PROPERTIES).with_value("fieldcount", "1", _FLAG)
    return config.with_value("table", table, _FLAG)


@asynccontextmanager
async def _in_background(work: Coroutine[Any, Any, None]) -> AsyncIterator[None]:
    """Run ``work`` during the context. Its lost connections do not count among the workload's."""
    with use_connection_log(ConnectionLog()):
        task = asyncio.create_task(work)
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task], timeout=_SHORT_PATIENCE_S)
