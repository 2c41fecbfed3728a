"""Heartbeats, through which the commands that write to a table detect each other.

Each command rewrites its own metadata entry once a second. A command whose entry stays unchanged for a few seconds
counts as dead. That decision never uses the age of a timestamp, because the clocks of machines differ.
"""

import asyncio
import json
import os
import secrets
import socket
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import asdict, dataclass, field, fields, replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.force import is_forced, refuse_unless_forced
from ycsbpy.errors import RunError, UsageError, YcsbpyError
from ycsbpy.formats import VersionedFormat
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.runner.run_problems import CACHE_MISSES_HINT
from ycsbpy.runner.stop import TABLE_LOST, StopSignal
from ycsbpy.tables.metadata import load_parts
from ycsbpy.tables.metadata.manifest import (
    CREATED_TABLES_METADATA_KEY,
    DROP_IN_PROGRESS_KEY,
    MANIFEST_METADATA_KEY,
    Manifest,
)
from ycsbpy.workload.core import span_of_inserts

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Collection

    from ycsbpy.config import Config
    from ycsbpy.tables.job_view import ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

HEARTBEAT_FORMAT = VersionedFormat("user of a table", version_key="format")

HEARTBEAT_INTERVAL_S = 1.0
HEARTBEAT_TIMEOUT_S = 3.5
"""A command counts as dead if its heartbeat does not change for this long."""
_POLL_INTERVAL_S = 0.2
_READ_TIMEOUT_S = 5.0
_MAX_METADATA_READS_PER_SECOND = 32
_STALE_HEARTBEAT_AGE_S = 600.0
_HEARTBEAT_PREFIX = "user-"
_WRITES_LOST_MESSAGE = "the database has lost writes that it had acknowledged, as after a restart or a failover"


@dataclass(frozen=True, slots=True)
class WriterProcessInfo:
    """A description of a ycsbpy process that writes to a table, which the process saves periodically as its heartbeat.

    ``written_s`` is the Unix time of the last save. Do not rename the fields: they are stored as JSON keys.
    """

    command: str
    records: dict[str, str] = field(default_factory=dict)
    """The settings that shape the records which this process writes, such as ``fieldcount``; empty if unknown."""
    numbers: bool = False
    """Whether this process is a run that inserts new records or deletes the oldest ones. Two such runs on one table
    would pick the same keys."""
    shard: int = 0
    group: str = ""
    """An identifier that all shards of one run share."""
    host: str = field(default_factory=socket.gethostname)
    pid: int = field(default_factory=os.getpid)
    is_admitted: bool = False
    """Whether this process has passed the check for conflicting writers, and so may write to the table."""
    written_s: float = 0.0
    is_exclusive: bool = False
    """Whether nobody else may write meanwhile, as during an ingest. Heartbeats before 0.14.0 lack this field."""
    is_through_link: bool = False
    """Whether this process stands in for go-ycsb or YCSB, whose scripts run several clients that insert the same
    records. Heartbeats before 0.15.0 lack this field."""
    is_forced: bool = False
    """Whether the user has given ``--force``. Heartbeats before 0.16.0 lack this field and the next."""
    inserted: list[int] = field(default_factory=list)
    """The first and the end of the record numbers that this run has reached; empty if it may touch any."""

    def __str__(self) -> str:
        return printable(f"ycsbpy {self.command} (process {self.pid} on {self.host})", 200)

    def describe_conflict_with(self, other: WriterProcessInfo) -> str:
        """Describe what ``other`` is doing that conflicts with this command; empty if both can run together."""
        if other.command == "drop":
            return "is dropping it"
        activity = "is loading it" if other.command == "load" else "is writing to it"
        if self.command == "drop" or self.is_exclusive or other.is_exclusive:
            return activity
        if "load" in (self.command, other.command):
            for name in sorted(self.records.keys() & other.records.keys()):
                if self.records[name] != other.records[name]:
                    return printable(f"{activity} with {name}={other.records[name]}", 200)
        return ""

    def shares_record_numbers(self, other: WriterProcessInfo) -> bool:
        """Return whether this process and ``other`` would insert or delete the same records."""
        are_shards = self.group == other.group and self.shard != other.shard
        match self.inserted, other.inserted:
            case [int(start), int(end)], [int(other_start), int(other_end)] if end <= other_start or other_end <= start:
                return False
        return self.numbers and other.numbers and not are_shards

    @property
    def may_share_records(self) -> bool:
        return self.is_through_link or self.is_forced


def describe_writes(job: ReadOnlyJobView, *, deletes_oldest_records: bool) -> WriterProcessInfo:
    """Describe a job's writes: its command, its record format, and whether it inserts or deletes.

    The description is stored in the database while the job runs, so that other commands can detect conflicting writes.
    """
    records = {}
    if job.config_matches_workload:
        manifest = Manifest.from_config(job.config)
        records = {**manifest.record_format, "workload": manifest.workload}
        if job.command == "run" and not manifest.is_from_scenario:
            # The built-in workloads can run on each other's records.
            del records["workload"]
        if job.command == "run" and not job.workload.checks:  # it may write other sizes than the load
            records = {name: text for name, text in records.items() if not name.startswith("fieldlength")}
    inserts_or_deletes = job.command == "run" and (bool(job.workload.appends_from) or deletes_oldest_records)
    shard = job.settings.shard
    group = f"{shard.count} shards, seed {job.seed}"
    return WriterProcessInfo(
        job.command,
        records,
        inserts_or_deletes,
        shard.index,
        group,
        is_exclusive=job.loads_by_key_ranges,
        is_through_link=job.config.is_through_link,
        is_forced=is_forced(job.config),
        inserted=span_of_inserts(job.workload) if inserts_or_deletes else [],
    )


def writers_with_heartbeat(table: BenchmarkTable) -> dict[str, WriterProcessInfo]:
    """Return the processes that have a heartbeat in the table's metadata, by metadata key. Some may have died since."""
    writers, usual = {}, WriterProcessInfo("")
    for name in table.metadata:
        stored = table.parse_metadata_entry(name, HEARTBEAT_FORMAT) if name.startswith(_HEARTBEAT_PREFIX) else None
        if stored is not None:
            stored = {"is_exclusive": False, "is_through_link": False, "is_forced": False, "inserted": [], **stored}
            values = {each.name: stored.get(each.name) for each in fields(WriterProcessInfo)}
            if all(type(value) is type(getattr(usual, member)) for member, value in values.items()):
                writers[name] = WriterProcessInfo(**values)  # type: ignore[arg-type]  # the types were just checked
    return writers


def _heartbeat_keys_of_dead_writers(table: BenchmarkTable) -> list[str]:
    return [name for name, text in table.stale_heartbeats.items() if table.metadata.get(name) == text]


def _other_possibly_live_writers(
    table: BenchmarkTable, is_relevant: Callable[[WriterProcessInfo], bool], own_name: str
) -> dict[str, WriterProcessInfo]:
    ignored = {own_name, *_heartbeat_keys_of_dead_writers(table)}
    return {
        name: writer
        for name, writer in writers_with_heartbeat(table).items()
        if name not in ignored and is_relevant(writer)
    }


async def _find_live_writer(
    table: BenchmarkTable, is_relevant: Callable[[WriterProcessInfo], bool], own_name: str = ""
) -> WriterProcessInfo | None:
    """Return another running ycsbpy process that writes to the table and matches ``is_relevant``, or ``None``.

    A process counts as running if it updates its heartbeat in the database within a few seconds.

    ``own_name`` is the caller's id. It breaks the tie when two processes start at once: the smaller id wins.
    """
    first_seen: dict[str, WriterProcessInfo] = {}
    deadline = time.monotonic() + HEARTBEAT_TIMEOUT_S
    while writers := _other_possibly_live_writers(table, is_relevant, own_name):
        alive = {name: writer for name, writer in writers.items() if first_seen.setdefault(name, writer) != writer}
        for name, writer in alive.items():
            if writer.is_admitted or name < own_name or time.monotonic() > deadline + HEARTBEAT_TIMEOUT_S:
                return writer
        if not alive and time.monotonic() > deadline:
            table.stale_heartbeats |= {name: table.metadata[name] for name in writers}
            return None
        await asyncio.sleep(_POLL_INTERVAL_S)
        await table.refresh_metadata()
    return None


async def check_not_dropped(table: BenchmarkTable) -> None:
    """Raise ``UsageError`` if the table is being dropped, and ``RunError`` if a drop was interrupted."""
    if DROP_IN_PROGRESS_KEY not in table.metadata:
        return
    if (other := await _find_live_writer(table, lambda writer: writer.command == "drop")) is not None:
        raise _table_in_use_error(table, other, "is dropping it")
    if DROP_IN_PROGRESS_KEY in table.metadata:
        raise RunError(
            f"the drop of {table} was interrupted, so records are missing; repeat it, or load the table again"
        )


async def check_no_conflicting_writer(
    table: BenchmarkTable, writer: WriterProcessInfo, config: Config, report: ProblemCallback
) -> None:
    """Raise ``UsageError`` if another running ycsbpy process uses the table in a conflicting way, such as dropping it.
    Call this before writing anything. ``report`` gets what ``--force`` allows."""
    if (other := await _find_live_writer(table, lambda other: bool(writer.describe_conflict_with(other)))) is not None:
        raise _table_in_use_error(table, other, writer.describe_conflict_with(other))
    if not writer.is_through_link and (other := await _find_live_writer(table, writer.shares_record_numbers)):
        report(refuse_unless_forced(config, _describe_shared_records(table, other), _advise_on_sharing(writer)))


def _describe_shared_records(table: BenchmarkTable, other: WriterProcessInfo) -> str:
    return f"{table} is in use: {other} inserts or deletes the same records"


def _advise_on_sharing(writer: WriterProcessInfo) -> str:
    advice = "wait for it, or use another --table"
    if not writer.inserted:  # a run that deletes cannot be divided
        return advice
    return f"{advice}, or start both again as parts of one run, with --seed 1 --shard 0/2 and --seed 1 --shard 1/2"


def _table_in_use_error(table: BenchmarkTable, other: WriterProcessInfo, activity: str) -> UsageError:
    return UsageError(f"{table} is in use: {other} {activity}; wait for it or stop it, or use another --table")


class Heartbeat:
    """Regularly writes a timestamp to the database, to show other ycsbpy processes that this one is using the table.

    It also reads the timestamp back, to detect when the database loses acknowledged writes.
    """

    def __init__(
        self,
        table: BenchmarkTable,
        writer: WriterProcessInfo,
        report: ProblemCallback,
        stop: StopSignal,
        workload: Workload | None = None,
    ) -> None:
        self._workload = workload
        self.name = _HEARTBEAT_PREFIX + secrets.token_hex(8)
        self._table, self._writer, self._report, self._stop = table, writer, report, stop
        self._seen_writers: dict[str, WriterProcessInfo] = {}
        self._reported_problem_kinds: set[str] = set()
        self._is_listed = False
        """Whether this heartbeat showed up when the metadata was read back. If not, its absence proves nothing: some
        TiKV drivers cannot list metadata entries."""
        self._had_manifest = False
        self._acknowledged_timestamp = 0.0
        self._unacknowledged_timestamps: set[float] = set()
        """The timestamps of unacknowledged heartbeat writes, which the database may or may not have applied."""
        self._registered_s = self._renewed_s = time.monotonic()
        self._beats = 0
        self._lock = asyncio.Lock()

    async def write(self) -> None:
        stamp, began_s = time.time(), time.monotonic()
        self._unacknowledged_timestamps.add(stamp)
        entry = {**HEARTBEAT_FORMAT.version_field, **asdict(replace(self._writer, written_s=stamp))}
        if not await self._table.write_metadata(self.name, json.dumps(entry)):
            self._unacknowledged_timestamps.discard(stamp)
            self._acknowledged_timestamp, self._renewed_s = stamp, began_s

    async def register_as_writer(self) -> None:
        """Register this process as writing to the table. Raises ``UsageError`` if another running ycsbpy process
        conflicts with that, for example by dropping the table."""
        table, writer = self._table, self._writer
        await table.refresh_metadata()  # after writing, so that at least one of two commands sees the other
        other = await _find_live_writer(table, lambda other: bool(writer.describe_conflict_with(other)), self.name)
        if other is not None:
            raise _table_in_use_error(table, other, writer.describe_conflict_with(other))
        if not writer.may_share_records and (
            other := await _find_live_writer(table, writer.shares_record_numbers, self.name)
        ):
            advice = f"{_advise_on_sharing(writer)} (--force overrides this check)"
            raise UsageError(f"{_describe_shared_records(table, other)}; {advice}")
        await table.delete_metadata(*_heartbeat_keys_of_dead_writers(table))
        self._writer = replace(self._writer, is_admitted=True)
        self._is_listed, self._had_manifest = self.name in table.metadata, self._table_has_expected_record_format()
        self._seen_writers, self._registered_s = writers_with_heartbeat(table), time.monotonic()
        self.report_others_with_same_records()

    async def check_table_intact_and_renew(self) -> None:
        """Check that the table's metadata is intact, and write a fresh timestamp to show that this process is alive.

        If the metadata is large, it is checked only every few calls, to limit the load on the server.
        """
        async with self._lock:
            self._beats += 1
            is_turn = self._beats % (1 + len(self._table.metadata) // _MAX_METADATA_READS_PER_SECOND) == 0
            if self._writer.is_admitted and (is_turn or self._is_overdue()):
                if not await self.poll_for_dropped_table(_READ_TIMEOUT_S, self._names_to_watch()):
                    return  # a new heartbeat would hide the loss of the old one
                self.report_others_with_same_records()
                await self._delete_stale_heartbeats()
            await self.write()

    def _names_to_watch(self) -> set[str]:
        """Return the metadata entries that matter during the job, or none if new ones may matter too."""
        if self._writer.command != "run" or self._writer.numbers:
            return set()
        return {MANIFEST_METADATA_KEY, DROP_IN_PROGRESS_KEY, self.name, *self._table.metadata}

    async def raise_if_table_was_replaced(self) -> None:
        """Raise ``RunError`` if another ycsbpy process has dropped or reloaded the table."""
        if self._table.uses_metadata and self._is_overdue():
            await self.check_table_intact_and_renew()
        if self._table.is_lost:
            raise RunError(f"another command has taken {self._table} while this one was stalled, so this one stops")

    async def check_table_metadata_is_intact(self) -> None:
        """Check now that the table's metadata is intact. Heartbeat writes are paused during the check."""
        async with self._lock:
            await self.poll_for_dropped_table(_READ_TIMEOUT_S)

    def _is_overdue(self) -> bool:
        return time.monotonic() > self._renewed_s + HEARTBEAT_TIMEOUT_S / 2

    async def poll_for_dropped_table(self, timeout_s: float, names: Collection[str] = ()) -> bool:
        """Read the table's metadata, or only the entries ``names``, and stop this process's job if the table was
        dropped or replaced. Return whether the read succeeded."""
        expected = set(self._table.last_known_metadata)
        try:
            async with asyncio.timeout(timeout_s):
                await self._table.refresh_metadata(names)
                if self._was_last_heartbeat_write_lost():  # the response may have come from a replica
                    await self._confirm_lost_heartbeat()
        except YcsbpyError, TimeoutError:
            return False
        if (
            self._table.is_evictable
            and DROP_IN_PROGRESS_KEY not in self._table.metadata
            and self._table.dataset_manifest is None
        ):
            await self._rewrite_evicted_table_metadata(expected)
        elif self._is_listed and not self._table.is_lost and not await self._recover_after_failover():
            self._detect_lost_metadata()
        return True

    async def _confirm_lost_heartbeat(self) -> None:
        """Read the metadata again after a pause, and fail a run if the loss is proven.

        The proof is a read that shows a later write, but not the heartbeat. A replica that only lags shows neither.
        """
        table, marker = self._table, f"marker-{secrets.token_hex(8)}"
        try:
            if self._writer.command == "run":
                await table.write_metadata_or_raise(marker, "{}")
            await asyncio.sleep(HEARTBEAT_INTERVAL_S)
            await table.refresh_metadata()
            if marker in table.metadata and self._was_last_heartbeat_write_lost():
                self._report_once(make_problem(ProblemKind.WRITES_LOST, _WRITES_LOST_MESSAGE))
        finally:
            if marker in table.written_metadata:
                await table.delete_metadata(marker)

    async def _recover_after_failover(self) -> bool:
        """Rewrite the table metadata that a failover has lost, so that the load can continue. Return whether it was
        rewritten.

        This is done only if the load will verify its records at the end, because records may have been lost too.
        """
        table, load = self._table, self._table.failover_watch
        if (
            load is None
            or DROP_IN_PROGRESS_KEY in table.metadata
            or (table.dataset_manifest is not None and not self._table_has_expected_record_format())
        ):
            return False
        are_gone = self.name not in table.metadata or table.dataset_manifest is None
        if not (load.did_failover_cause_metadata_loss() if are_gone else self._was_last_heartbeat_write_lost()):
            return False
        load.on_metadata_write_lost()
        self._report_once(make_problem(ProblemKind.WRITES_LOST, _WRITES_LOST_MESSAGE, is_warning=True))
        if are_gone:
            for name in sorted(table.written_metadata.keys() - table.metadata.keys() - {self.name}, reverse=True):
                if load.can_look_up_records or not name.startswith(load_parts.CHECKPOINT_PREFIX):
                    await table.write_metadata(name, table.written_metadata[name])
        await self.write()
        return True

    async def _rewrite_evicted_table_metadata(self, expected_keys: set[str]) -> None:
        """Rewrite the table's metadata after the database has evicted it, as Redis can when memory is full."""
        table = self._table
        # Store the manifest last: while it is missing, the next poll restores the entries again.
        for name in sorted(expected_keys & table.last_known_metadata.keys(), reverse=True):
            if name not in table.metadata and name != DROP_IN_PROGRESS_KEY and not name.startswith(_HEARTBEAT_PREFIX):
                text = f"the metadata of {table} was gone, and was restored; allowmisses treats that as an eviction"
                self._report_once(make_problem(ProblemKind.NOTES_EVICTED, text))
                await table.write_metadata(
                    name, table.written_metadata.get(name) or table.last_known_metadata.get(name, "")
                )

    def _detect_lost_metadata(self) -> None:
        """Check whether the database has lost ycsbpy's metadata for the table, which suggests that it has lost records
        too.

        - If the metadata is gone, stop the job.
        - If it has reverted to an older value, stop a load.
        """
        table, has_manifest = self._table, self._table_has_expected_record_format()
        is_gone = self.name not in table.metadata and (DROP_IN_PROGRESS_KEY in table.metadata or not table.is_evictable)
        if table.why_metadata_may_vanish and table.metadata.keys().isdisjoint((self.name, DROP_IN_PROGRESS_KEY)):
            table.uses_metadata = self._is_listed = False
            text = f"the metadata of {table} is gone, and the run goes on without it: {table.why_metadata_may_vanish}"
            self._report_once(make_problem(ProblemKind.NO_DESCRIPTION, text))
        elif is_gone or (self._had_manifest and not has_manifest and not self._has_legacy_manifest_expired()):
            self._stop_job_for_data_loss(self._explain_missing_table_metadata())
        elif self._writer.command == "load" and self._was_last_heartbeat_write_lost():
            self._stop_job_for_data_loss(_WRITES_LOST_MESSAGE)
        self._had_manifest = has_manifest

    def _has_legacy_manifest_expired(self) -> bool:
        """Return whether the manifest is gone because a load before 0.10.0 has given it the TTL of its records."""
        table = self._table
        last = Manifest.parse(table.last_known_metadata.get(MANIFEST_METADATA_KEY, ""), table.name)
        is_foreign = MANIFEST_METADATA_KEY not in table.written_metadata
        return table.dataset_manifest is None and is_foreign and last is not None and bool(last.ttl)

    def _was_last_heartbeat_write_lost(self) -> bool:
        """Return whether the stored heartbeat is older than the last one that the database acknowledged."""
        own = writers_with_heartbeat(self._table).get(self.name)
        return (
            own is not None
            and own.written_s != self._acknowledged_timestamp
            and own.written_s not in self._unacknowledged_timestamps
        )

    def _table_has_expected_record_format(self) -> bool:
        """Return whether the table's metadata shows the same key and field format as this process uses."""
        stored, writer = self._table.dataset_manifest, replace(self._writer, is_exclusive=False)
        return stored is not None and not writer.describe_conflict_with(WriterProcessInfo("load", stored.record_format))

    def _explain_missing_table_metadata(self) -> str:
        table = self._table
        if DROP_IN_PROGRESS_KEY in table.metadata:
            return "a drop has taken it while this command was stalled"
        if table.dataset_manifest is None:
            return f"its metadata is gone, so it was dropped, or the database has lost its data ({CACHE_MISSES_HINT})"
        if not self._table_has_expected_record_format():
            return "it was loaded with other records while this command was stalled"
        return "this command's metadata is gone, so another command has taken the table, or the database has lost data"

    def _stop_job_for_data_loss(self, why: str) -> None:
        self._table.is_lost = True
        text = f"this {self._writer.command} has lost {self._table}: {why}; records may be missing or wrong"
        flag = " with -p dropdata=true" if CREATED_TABLES_METADATA_KEY in self._table.last_known_metadata else ""
        self._report(make_problem(ProblemKind.TABLE_LOST, f"{text}, so load it again{flag}"))
        if not self._stop.reason:
            self._stop.request(TABLE_LOST)

    async def _delete_stale_heartbeats(self) -> None:
        """Delete heartbeats that are both old and unchanging. An old timestamp alone may be due to clock skew."""
        if time.monotonic() > self._registered_s + HEARTBEAT_TIMEOUT_S:
            same = {
                name: writer
                for name, writer in writers_with_heartbeat(self._table).items()
                if self._seen_writers.get(name) == writer
            }
            old = [
                name
                for name, writer in same.items()
                if name != self.name and writer.written_s < time.time() - _STALE_HEARTBEAT_AGE_S
            ]
            await self._table.delete_metadata(*old)

    def report_others_with_same_records(self) -> None:
        """Report another run that inserts or deletes the same records.

        Unless a link or ``--force`` allows that, this one fails. It has stalled, or one's inserts have reached the
        other's.
        """
        if self._writer.inserted:
            self._writer = replace(self._writer, inserted=span_of_inserts(self._workload))
        for name, other in writers_with_heartbeat(self._table).items():
            is_alive = (
                self._seen_writers.setdefault(name, other) != other
                or abs(time.time() - other.written_s) < 1.5 * HEARTBEAT_INTERVAL_S
            )
            is_allowed = self._writer.may_share_records or other.may_share_records
            is_writing = name != self.name and is_alive and (other.is_admitted or is_allowed)
            if is_writing and self._writer.shares_record_numbers(other):
                text = (
                    f"{other} also inserts into or deletes from {self._table}, so both use the same records; "
                    "divide one run with --shard or --workers instead"
                )
                self._report_once(make_problem(ProblemKind.SHARED_TABLE, text, is_warning=is_allowed))

    def _report_once(self, problem: Problem) -> None:
        if problem.kind not in self._reported_problem_kinds:
            self._reported_problem_kinds.add(problem.kind)
            self._report(problem)


@asynccontextmanager
async def send_periodic_heartbeats(
    table: BenchmarkTable,
    writer: WriterProcessInfo,
    report: ProblemCallback = lambda _: None,
    stop: StopSignal | None = None,
    workload: Workload | None = None,
) -> AsyncIterator[Heartbeat]:
    """Show other commands that this process is writing to the table, by renewing a heartbeat within the context.

    Raises ``UsageError`` on entry if a conflicting command is using the table. If the table is later dropped or lost, a
    problem is passed to ``report``, and the job is ended through ``stop``. The heartbeat follows the inserts of
    ``workload``.
    """
    heartbeat = Heartbeat(table, writer, report, stop or StopSignal(), workload)
    if not table.uses_metadata:
        yield heartbeat
        return
    try:
        await heartbeat.write()
        if (
            writer.command == "run"
            and heartbeat.name not in table.last_known_metadata
            and current_connection_log().has_failover_reconnects
        ):
            table.is_read_only = True  # as a replica is
        async with call_every_second(heartbeat.check_table_intact_and_renew):
            await heartbeat.register_as_writer()
            table.check_metadata = heartbeat.check_table_metadata_is_intact
            yield heartbeat
        if stop is not None and (table.is_evictable or not stop.reason):
            await heartbeat.poll_for_dropped_table(_READ_TIMEOUT_S)
            heartbeat.report_others_with_same_records()
    finally:
        progress = [
            name for name in table.written_metadata if table.is_lost and name.startswith(load_parts.CHECKPOINT_PREFIX)
        ]
        await table.delete_metadata(heartbeat.name, *progress)


@asynccontextmanager
async def call_every_second(work: Callable[[], Awaitable[object]]) -> AsyncIterator[None]:
    """Call ``work`` once a second for the duration of the context."""
    ended = asyncio.Event()

    async def repeat() -> None:
        began_s = time.monotonic()
        while not await _wait_for_event(
            ended, max(HEARTBEAT_INTERVAL_S / 10, began_s + HEARTBEAT_INTERVAL_S - time.monotonic())
        ):
            began_s = time.monotonic()
            await work()

    repeating = asyncio.create_task(repeat())
    try:
        yield
    finally:
        ended.set()
        # A write in flight could recreate a deleted entry.
        await asyncio.wait([repeating], timeout=HEARTBEAT_INTERVAL_S)
        repeating.cancel()


async def _wait_for_event(event: asyncio.Event, seconds: float) -> bool:
    with suppress(TimeoutError):
        await asyncio.wait_for(event.wait(), seconds)
    return event.is_set()
