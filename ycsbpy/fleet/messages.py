"""The messages between the parent process and its workers, sent over a socket or through Dask.

1. The parent sends ``AssignShard``. Each worker validates its share of the job.
2. The workers wait at a barrier: each sends ``WaitingForOtherWorkers``. The parent drops the old table if requested,
   and replies with ``ResumeWorkerMessage``.
3. The workers open their drivers and prepare the table.
4. After another barrier, each worker connects its clients and sends ``ClientsReady``.
5. When all are ready, the parent sends ``PhaseStartTime``.
6. Each worker runs, and sends a ``ProgressUpdate`` every second. On Ctrl-C, the parent sends ``Stop``.
7. Each worker ends with ``WorkerResult`` or ``WorkerFailed``.

Each phase, such as the warm-up, starts again at step 4. In a search for the maximum throughput, the parent announces
each rate with ``RunCapacitySearchStep``, and ends with ``FinishCapacitySearch``. In an interleaved sweep, the clients
work only between a ``TakeTurn`` and its ``TurnEnded``, and ``Stop`` ends the phase.
"""

from __future__ import annotations

import pickle
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import cloudpickle

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import Command, Config
    from ycsbpy.config.shard import Shard
    from ycsbpy.errors import YcsbpyError
    from ycsbpy.fleet.packed_histograms import PackedHistogramsByOperation
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.ops import Phase
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_turns import TurnTimes
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload
    from ycsbpy.workload.gaps import MissingRecordRanges


def pack(message: MessageToWorker | MessageToParent) -> bytes:
    return pickle.dumps(message)


def pack_with_cloudpickle(value: object) -> bytes:
    """Pickle a value, including the code of functions and classes that a worker cannot import, such as a notebook's."""
    data: bytes = cloudpickle.dumps(value)
    return data


def unpack(data: bytes) -> Any:
    """Unpickle the output of ``pack`` or ``pack_with_cloudpickle``."""
    return pickle.loads(data)  # noqa: S301  a parent and its workers trust each other


@dataclass(frozen=True, slots=True)
class JobSpec:
    """The data from which each worker builds its job."""

    command: Command
    database: str
    config: Config
    workload: Workload | None
    """The user's workload object, or ``None`` if the workload is built from the configuration."""
    classes_from_user_script: Mapping[str, object]
    """The classes from the user's main script that the configuration refers to as ``__main__:NAME``."""
    unimportable_classes: Mapping[str, type]
    """The other driver classes that the configuration refers to, and that a worker cannot import."""
    needs_existing_data: bool
    skipped_records: MissingRecordRanges
    reads_per_batch: int
    is_capacity_search: bool
    job_fields: Mapping[str, Any]
    """Further fields of the ``Job``, such as the outputs of a sole worker that logs each operation."""


# ---- to a worker


@dataclass(frozen=True, slots=True)
class AssignShard:
    """Assigns a shard to a worker. ``pickled_job`` is the pickled ``JobSpec``; unpickling it may run user code."""

    pickled_job: bytes
    shard: Shard
    workers_on_host: int = 1


@dataclass(frozen=True, slots=True)
class ResumeWorkerMessage:
    """Lets a worker continue once all workers have reached a barrier.

    ``payloads_from_all_workers`` has the value that each worker sent in its ``WaitingForOtherWorkers`` message, or
    ``None`` for a worker that has ended.
    """

    payloads_from_all_workers: tuple[object, ...]


@dataclass(frozen=True, slots=True)
class PhaseStartTime:
    """Instructs a worker to start the phase at ``start_ns`` on the worker's monotonic clock."""

    start_ns: int
    has_turns: bool = False


@dataclass(frozen=True, slots=True)
class TakeTurn:
    """Lets a worker's clients start operations for ``length_ns``."""

    length_ns: int


@dataclass(frozen=True, slots=True)
class RunCapacitySearchStep:
    """Requests one step of a capacity search. ``plan`` covers only the worker's shard."""

    plan: PhasePlan
    seed: int | None


@dataclass(frozen=True, slots=True)
class Stop:
    """A message that instructs a worker process to stop its benchmark, or only the current trial of a capacity
    search."""

    reason: str
    is_forced: bool
    is_for_capacity_search_step: bool = False


@dataclass(frozen=True, slots=True)
class FinishCapacitySearch:
    """Signals that the capacity search has no more steps."""


# ---- to the parent


@dataclass(frozen=True, slots=True)
class WorkerHeartbeat:
    """A periodic message that shows that the worker is still running."""


@dataclass(frozen=True, slots=True)
class StatusLine:
    """A status line that the parent shows to the user."""

    text: str


@dataclass(frozen=True, slots=True)
class ProblemDetected:
    """A message with which a worker reports an error or warning to the parent process."""

    problem: Problem


@dataclass(frozen=True, slots=True)
class WaitingForOtherWorkers:
    """Signals that a worker is waiting at a barrier for the other workers. The parent passes
    ``payload_for_all_workers`` on to all workers when it releases them."""

    payload_for_all_workers: object


@dataclass(frozen=True, slots=True)
class ClientsReady:
    """Signals that a worker's clients are connected and waiting for the phase to start."""

    phase: Phase


@dataclass(frozen=True, slots=True)
class TurnEnded:
    """Signals that all operations of a turn have their responses."""

    times: TurnTimes


@dataclass(frozen=True, slots=True)
class OneSecondLatencyHistograms:
    """A worker's latency histograms for one second. Times are relative to the start time that all workers share."""

    series: PackedHistogramsByOperation
    read_modify_write_series: PackedHistogramsByOperation
    end_ns: int
    worker_start_delay_ns: int
    """How long after the common start the worker began to measure."""
    is_final_window: bool


@dataclass(frozen=True, slots=True)
class ProgressUpdate:
    """A worker's measurements for one second. Only measured phases have ``histograms``.

    If the worker dies, its result is rebuilt from these messages.
    """

    progress: PhaseProgress
    histograms: OneSecondLatencyHistograms | None


@dataclass(frozen=True, slots=True)
class WorkerResult:
    """A worker's report for its whole job, or for one tested rate in a search for the maximum throughput.

    The report omits the per-second metrics, because the worker already sent them during the run.
    """

    report: Document
    is_for_capacity_search_step: bool = False
    stop_reason: str = ""
    """Why a capacity search must end instead of testing another rate, for example because the table was dropped. Empty
    if it can continue."""


@dataclass(frozen=True, slots=True)
class WorkerFailed:
    """Signals that a worker's job failed, or that a step of a capacity search could not start."""

    error: YcsbpyError
    is_for_capacity_search_step: bool = False


type MessageToWorker = (
    AssignShard | ResumeWorkerMessage | PhaseStartTime | TakeTurn | RunCapacitySearchStep | Stop | FinishCapacitySearch
)
type MessageToParent = (
    WorkerHeartbeat
    | StatusLine
    | ProblemDetected
    | WaitingForOtherWorkers
    | ClientsReady
    | TurnEnded
    | ProgressUpdate
    | WorkerResult
    | WorkerFailed
)
