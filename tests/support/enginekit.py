"""Runs the native engine alone: a phase against an existing cluster, without drivers, runner and reports."""

from __future__ import annotations

import time
from collections import Counter
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.engine import TikvLoadGenerator
from ycsbpy._native.recording import LatencyRecorder
from ycsbpy._native.workload import PHASE_LOAD, OperationSource
from ycsbpy.config import TikvSettings, WorkloadSettings, make_config
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.native.engine import LockRequestDispatcher, PdLookupThread
from ycsbpy.drivers.engine_adapter import EnginePlan

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.client.lock_resolver import LockResolver

KINDS = 9
SEED = 7


class Ended(NamedTuple):
    """The result of a phase. ``counts`` has the number of operations by kind and outcome."""

    totals: dict[str, Any]
    counts: Counter[tuple[int, int]]
    errors: list[tuple[int, int, str, int, str]]
    attempts: dict[str, int]
    engine: TikvLoadGenerator


def source_of(**properties: Any) -> OperationSource:
    """Create an operation source with small rows. By default, it has no reads and updates."""
    values: dict[str, Any] = {"recordcount": 60, "operationcount": 200, "fieldcount": 2, "fieldlength": 8}
    values |= {"requestdistribution": "uniform", "readproportion": 0, "updateproportion": 0, **properties}
    settings = WorkloadSettings.from_config(make_config(values))
    return OperationSource(seed=SEED, **settings.source_arguments())


def run_engine(
    pd: str,
    source: OperationSource,
    properties: dict[str, Any] | None = None,
    resolver: LockResolver | None = None,
    *,
    connects_first: bool = False,
    **arguments: Any,
) -> Ended:
    """Run a phase to its end. ``properties`` are the settings for connecting to PD. With a ``resolver``, the operations
    are transactions. The engine starts without knowing any Region, unless it ``connects_first``: then short time limits
    do not include connecting."""
    settings = TikvSettings.from_config(make_config({"tikv.pd": pd, **(properties or {})}))
    defaults: dict[str, Any] = {"threads": 1, "clients": 4, "connections": 1, "batch_limit": 128}
    defaults |= {"phase": PHASE_LOAD, "max_operations": 60, "schedule": None, "timeout_ns": 5_000_000_000}
    defaults |= {"retries_inserts": False, "key_prefix": b"usertable:", "key_end": b"usertable;"}
    if resolver is not None:
        defaults["transactions"] = (True, True, 0)
    arguments = defaults | arguments
    plan = EnginePlan(**{name: arguments.pop(name) for name in EnginePlan._fields if name in arguments})
    engine = TikvLoadGenerator(source, plan, **arguments)
    directory = PdDirectory(settings, KeyCodec(is_txn=resolver is not None))
    lookups = PdLookupThread(engine, directory, needs_timestamps=resolver is not None)
    locks = None if resolver is None else LockRequestDispatcher(engine, resolver, 5.0)
    recorder = LatencyRecorder(KINDS, 4, response=False)
    if connects_first:
        lookups.preload_regions(b"usertable:", b"usertable;")
        engine.connect(time.monotonic_ns() + 20_000_000_000)
    engine.start(time.monotonic_ns())
    lookups.start()
    if locks is not None:
        locks.start()
    engine.join()
    lookups.close()
    if locks is not None:
        locks.close()
    assert engine.thread_error == ""
    engine.merge_latencies_into(recorder)
    counts = Counter(
        {(kind, outcome): latencies.total for (kind, outcome, _), latencies in recorder.take_histograms().items()}
    )
    return Ended(
        engine.operation_and_error_counts(), counts, engine.errors(), engine.failed_attempts_by_error(), engine
    )
