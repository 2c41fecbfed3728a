"""Builds the job that replays a trace: decides how much to read, at what speed to run, and what to preload."""

import math
import time
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.settings import RunSettings, WorkloadSettings
from ycsbpy.config.stages import MAX_RATE, mean_rate
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.jobs.job import Job
from ycsbpy.measure.facts import with_facts, with_observed
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.ops import OpKind
from ycsbpy.processes.memory_limit import IN_MEMORY_COPIES_PER_WRITE, memory_shortage_message
from ycsbpy.report.storage.overwrite_checks import attach_description_to_paths
from ycsbpy.runner.trace_schedule import TraceSchedule
from ycsbpy.wording import format_count, format_seconds
from ycsbpy.workload.trace import ReplayWorkload
from ycsbpy.workload.trace_formats.reader import FilePath, TraceReader, TraceStream, trace_paths
from ycsbpy.workload.trace_store import DiskBackedTrace

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.data_limits import DataLimits
    from ycsbpy.jobs.job import Notify
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.workload.trace_formats.request import TraceRequest

_ASSUMED_MAX_OPS_PER_SECOND = 300_000
"""The highest replay rate that is expected in practice.

A fixed-duration replay reads only about ``duration * rate`` operations from its trace. If it runs out of operations, it
repeats them and prints a warning.
"""
_MIN_OPS_PER_SECOND = 0.001
_READ_AHEAD_OPERATIONS = 10_000
"""How many trace operations to read beyond the replay's expected end, because timestamps may be out of order."""
_MAX_OPERATIONS_VALIDATED_AHEAD = 50_000
"""The number of operations validated up front when a trace is streamed during the run."""
_PROGRESS_INTERVAL_S = 2.0


@contextmanager
def prepare_trace_replay(
    trace: FilePath | Sequence[FilePath],
    database: str,
    config: Config,
    *,
    speed: float | None = None,
    preload: bool = False,
    keep_misses: bool = False,
    driver: DriverBase | None = None,
    notify: Notify = lambda _: None,
) -> Iterator[Job]:
    """Read a trace from one or more files, and yield the job that replays it.

    - ``speed``: the replay speed; 2 is twice as fast as recorded.
    - ``preload``: before the replay, create the records that the trace accesses and expects to exist.
    - ``keep_misses``: do not preload records that the trace recorded as missing, so that their reads miss again.

    Raises ``UsageError`` for an invalid trace or invalid options.
    """
    files = trace_paths(trace)
    _validate_replay_options(config, speed, keep_misses_without_preload=keep_misses and not preload)
    if not config.integer("recordcount"):
        config = config.with_value("recordcount", "1", "replay")  # not used, but a run must have records
    is_limited = any(config.value(name) for name in ("operationcount", "maxexecutiontime", "stages"))
    limits = RunSettings.from_config(config, "run") if is_limited else None
    speed_used = None if _find_explicit_rate_property(config) else speed or 1.0
    target = make_database(database, config, driver)
    can_expire = target.needs_tikv and config.text("tikv.type") == "raw" and config.text("tikv.apiversion") != "V1"
    with closing(DiskBackedTrace()) as store, closing(TraceStream(files, config.text("table"))) as stream:
        with closing(TraceReader(files, config.text("table"))) as reader:
            needed = _read_trace_up_to_run_limit(reader, limits, speed_used, notify)
            first = next(needed)
            is_timed = speed_used and first.timestamp_s is not None
            are_files = all(str(file) != "-" and Path(file).is_file() for file in files)
            can_stream = is_limited and are_files and not is_timed and not preload
            reader.limits_repeats = not (can_stream or config.value("operationcount"))
            store.append_requests(
                islice(chain([first], needed), _MAX_OPERATIONS_VALIDATED_AHEAD if can_stream else None)
            )
            streams = next(needed, None) is not None
        _check_in_flight_values_fit_memory(store, config)
        times = _schedule_from_timestamps(reader, store, speed_used)
        if times is not None:
            config = config.with_value("target", f"{times.mean_ops_per_second:.9f}", reader.name)
        elif speed is not None:
            raise UsageError("--speed: this trace has no times; set a rate with --target")
        if not is_limited:
            config = config.with_value("operationcount", str(store.operation_count), reader.name)
        length = (
            "" if times is None else f", which take {format_seconds(store.operation_count / times.mean_ops_per_second)}"
        )
        rest = "; the rest is read during the run" * streams
        notify(
            f"{reader.name}: {reader.format_name}; "
            f"read {format_count(store.operation_count, 'operation')}{length}{rest}"
        )
        with_ttls = can_expire and (streams or OpKind.INSERT in store.kinds_with_ttl)
        data_limits = target.data_limits
        workload = ReplayWorkload(
            store,
            config,
            with_ttls=with_ttls,
            stream=stream if streams else None,
            as_text=not data_limits.any_bytes,
            _as_letters=target.traits.needs_letters_as_values,
        )
        config = _fit_field_length_to_trace(store, config, data_limits, database)
        warnings = _trace_warnings(reader, store, config, can_expire=can_expire, is_sorted=not streams)
        workload.warnings = tuple(f"{reader.name}: {line}" for line in warnings)
        records = workload.plan_preload_and_count_records(keep_misses=keep_misses) if preload else 0
        job = Job.from_config("run", database, config, driver=driver, workload=workload)
        if target.traits.needs_isolated_worker:
            store.share_with_worker()
        truncated_at = None if streams or reader.is_at_end else store.operation_count
        watcher = partial(_watch_replay, times, stream, truncated_at)
        yield replace(
            job,
            preload_record_count=records,
            watchers=(watcher,),
            extra_input_files=tuple(attach_description_to_paths("the trace", *files)),
        )


def _find_explicit_rate_property(config: Config) -> str:
    return next((name for name in ("target", "stages") if config.was_set(name)), "")


def _validate_replay_options(config: Config, speed: float | None, *, keep_misses_without_preload: bool) -> None:
    if config.text("dataintegrity") != "false":
        raise config.error("dataintegrity", "replay cannot check values; leave the setting out")
    if config.integer("batch.size") > 1:
        raise config.error("batch.size", "replay sends each operation by itself; leave the setting out")
    if speed is not None and not 1e-9 <= speed <= 1e12:
        raise UsageError(f"--speed: {speed:g} is not from 1e-09 to 1e+12; --target 0 runs as fast as possible")
    if speed is not None and (other := _find_explicit_rate_property(config)):
        raise config.error(other, "--speed sets the rate, too; use only one of them")
    if keep_misses_without_preload:
        raise UsageError("--keep-misses says what --preload leaves out; add --preload")
    WorkloadSettings.from_config(config)  # checks the size of the records that a preload writes


def _check_in_flight_values_fit_memory(store: DiskBackedTrace, config: Config) -> None:
    in_flight = min(store.max_value_bytes * config.integer("threadcount"), store.size)
    if lack := memory_shortage_message("the values that so many clients send", in_flight * IN_MEMORY_COPIES_PER_WRITE):
        raise config.error("threadcount", lack)


def _fit_field_length_to_trace(store: DiskBackedTrace, config: Config, limits: DataLimits, database: str) -> Config:
    """Return the configuration with text columns widened to fit the trace's longest value.

    Raises ``NotSupportedError`` if a key or value exceeds the database's limits.
    """
    if limits.any_bytes and limits.key_bytes is None and limits.record_bytes is None:
        return config
    key, value = store.max_key_and_value_size()
    for what, longest, limit in (("keys", key, limits.key_bytes), ("values", value, limits.record_bytes)):
        if limit is not None and longest > limit:
            raise NotSupportedError(f"the trace has {what} of up to {longest:,} bytes, and {database} holds {limit:,}")
    if limits.any_bytes or value <= config.integer("fieldlength"):
        return config
    return config.with_value("fieldlength", str(value), "the trace")


def _read_trace_up_to_run_limit(
    reader: TraceReader, limits: RunSettings | None, speed: float | None, notify: Notify
) -> Iterator[TraceRequest]:
    """Yield a trace's operations, and stop once there are enough for the run's duration or operation count.

    A short replay therefore does not read all of a huge trace.
    """
    limit, last_at, beyond, notified_at = math.inf, math.inf, 0, time.monotonic()
    is_ending = False
    for count, request in enumerate(reader, 1):
        yield request
        if count == 1 and limits is not None:
            limit = _max_operations_to_replay(limits) + _READ_AHEAD_OPERATIONS
            if speed and limits.time_limit_s and request.timestamp_s is not None:
                last_at = request.timestamp_s + limits.time_limit_s * speed
        if (
            count >= limit
            and speed
            and request.timestamp_s is not None
            and reader.timestamps_are_whole_seconds
            and not is_ending
        ):
            # Read the whole second, to get its rate.
            limit, last_at, is_ending = (
                limit + _ASSUMED_MAX_OPS_PER_SECOND,
                request.timestamp_s,
                True,
            )
        beyond = beyond + 1 if request.timestamp_s is not None and request.timestamp_s > last_at else 0
        if count >= limit or beyond > _READ_AHEAD_OPERATIONS:
            return
        if not count % 1024 and time.monotonic() - notified_at > _PROGRESS_INTERVAL_S:
            notified_at = time.monotonic()
            notify(f"{reader.name}: {count:,} operations read …{' (--duration reads only a part)' * (limits is None)}")


def _max_operations_to_replay(limits: RunSettings) -> float:
    if limits.stages:
        return 1.01 * mean_rate(limits.stages) * sum(stage.seconds for stage in limits.stages)
    in_time = (
        1.01
        * (limits.time_limit_s or math.inf)
        * min(limits.target_rate or _ASSUMED_MAX_OPS_PER_SECOND, _ASSUMED_MAX_OPS_PER_SECOND)
    )
    return min(limits.max_operations or math.inf, in_time)


def _schedule_from_timestamps(reader: TraceReader, store: DiskBackedTrace, speed: float | None) -> TraceSchedule | None:
    """Sort the trace's operations by time, and build a schedule that sends them at ``speed`` times the recorded speed.

    Return None if ``speed`` is None or the trace has no usable timestamps.
    """
    if reader.first_unordered:
        store.sort_by_timestamp()
    if speed is None or store.timestamps()[0] is None:
        return None
    if reader.timestamps_are_whole_seconds:
        store.spread_equal_timestamps()
    recorded = store.timestamps()
    if recorded[0] == recorded[store.operation_count - 1]:
        return None
    times = TraceSchedule(recorded, speed)
    if not _MIN_OPS_PER_SECOND <= times.mean_ops_per_second <= MAX_RATE:
        raise UsageError(
            f"{reader.name}: its times give {times.mean_ops_per_second:.3g} operations per second, "
            f"not {_MIN_OPS_PER_SECOND} to {MAX_RATE:,.0f}; "
            "they count seconds, so for milliseconds write --speed 1000"
        )
    return times


def _trace_warnings(
    reader: TraceReader, store: DiskBackedTrace, config: Config, *, can_expire: bool, is_sorted: bool
) -> Iterator[str]:
    yield from reader.warnings()
    if is_sorted and (line := reader.first_unordered):
        yield f"times go back, first in {line}; operations are sorted, but those on one key keep their order"
    if store.kinds_with_ttl & {OpKind.UPDATE, OpKind.READ_MODIFY_WRITE}:
        yield "the ttl of updates is ignored; only inserts can have one"
    if OpKind.INSERT in store.kinds_with_ttl and not can_expire:
        yield "ttl is ignored, so nothing expires; it needs TiKV with tikv.type=raw and tikv.apiversion=V1TTL or V2"
    if config.value("shard") is not None:
        yield "the operations on a key keep their order only within each shard"


async def _watch_replay(
    schedule: TraceSchedule | None,
    stream: TraceStream,
    truncated_at: int | None,
    run: PhaseRunner,
    phase_request: RunPhaseArguments,
) -> Summary:
    """Replay a trace, and return the run's summary with the facts about the trace.

    - ``truncated_at``: the number of operations read, if only the start of the trace was read; else None.
    - ``phase_request``: the benchmark phase to run, with its plan and workload.
    """
    plan, key_order = phase_request.plan, phase_request.workload.key_order
    assert key_order is not None
    key_order.waits = 0
    summary = await run(replace(phase_request, plan=replace(plan, trace_schedule=schedule)))
    ended, problems = summary.accounting, []
    reached = plan.shard.to_global_operation_numbers(0, ended.done + ended.dropped)
    last = reached[-1] if reached else 0
    if stream.error and last >= stream.operations_before_error:
        text = f"{stream.error}; the replay went back to the first line there"
        problems.append(make_problem(ProblemKind.TRACE_DAMAGED, text))
    elif stream.error:  # the engine reads ahead
        problems.append(
            make_problem(ProblemKind.TRACE_DAMAGED, f"{stream.error}; the run ended before that line", is_warning=True)
        )
    if truncated_at is not None and last >= truncated_at:
        text = f"only the first {truncated_at:,} operations were read, and the run used more"
        problems.append(make_problem(ProblemKind.TRACE_REPEATED, f"{text}; set operationcount instead of --duration"))
    return with_observed(with_facts(summary, key_waits=key_order.waits), *problems)
