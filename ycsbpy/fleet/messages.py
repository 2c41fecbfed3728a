"""What a parent and its workers tell each other, over a socket or through Dask.

    parent                                       worker i of n
    Order ------------------------------------>  makes its shard of the job, and checks it
                                     <---------  Waiting
    Proceed (after dropdata) ----------------->  opens its driver, and prepares the table
    RunStep (only in a search) --------------->
                                     <---------  Waiting
    Proceed (when all wait) ------------------>  connects its clients
                                     <---------  Ready
    StartAt (when all are ready) ------------->  begins then
                                     <---------  Tick, each second
    Stop (Ctrl-C) ---------------------------->  ends its operations in flight
                                     <---------  Result, or Failed

Each phase repeats this from the second ``Waiting`` on. A search sends a ``RunStep`` for each step, and then ``Finish``.
"""

from __future__ import annotations

import pickle
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeAlias

import cloudpickle

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import Command, Config
    from ycsbpy.config.shard import Shard
    from ycsbpy.errors import YcsbpyError
    from ycsbpy.fleet.counts import PackedSeries
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import Progress
    from ycsbpy.ops import Phase
    from ycsbpy.report.document import Document
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload
    from ycsbpy.workload.gaps import Gaps


def pack(message: ToWorker | ToParent) -> bytes:
    return pickle.dumps(message)


def pack_with_code(value: object) -> bytes:
    """Like ``pack``, but with the code of the functions and classes that a worker could not import, such as those of a
    notebook."""
    data: bytes = cloudpickle.dumps(value)
    return data


def unpack(data: bytes) -> Any:
    """The reverse of ``pack`` and ``pack_with_code``."""
    return pickle.loads(data)  # noqa: S301  a parent and its workers trust each other


@dataclass(frozen=True, slots=True)
class JobFacts:
    """What each worker makes its job from."""

    command: Command
    database: str
    config: Config
    workload: Workload | None
    """The user's object; ``None`` if the configuration describes the workload."""
    classes_of_main: Mapping[str, object]
    """The classes that properties name as ``__main__:NAME``."""
    existing_data: bool
    left_out: Gaps
    is_search: bool


# ---- to a worker


@dataclass(frozen=True, slots=True)
class Order:
    """Do this shard. ``job`` is the packed ``JobFacts``, whose unpacking may run the user's code."""

    job: bytes
    shard: Shard
    workers_on_host: int = 1


@dataclass(frozen=True, slots=True)
class Proceed:
    """All workers wait. These are the values of their ``Waiting``, with ``None`` for a worker that has ended."""

    values: tuple[object, ...]


@dataclass(frozen=True, slots=True)
class StartAt:
    """Begin the phase at this time of the worker's monotonic clock."""

    start_ns: int


@dataclass(frozen=True, slots=True)
class RunStep:
    """Run a step of a search. The ``plan`` is that of the worker's shard."""

    plan: PhasePlan
    seed: int | None


@dataclass(frozen=True, slots=True)
class Stop:
    """The state of a ``StopSignal``: that of the job, or that of the last step."""

    reason: str
    is_forced: bool
    is_for_step: bool = False


@dataclass(frozen=True, slots=True)
class Finish:
    """The search has no more steps."""


# ---- to the parent


@dataclass(frozen=True, slots=True)
class Alive:
    """The worker runs, although it has nothing to tell."""


@dataclass(frozen=True, slots=True)
class Line:
    """A line for the user."""

    text: str


@dataclass(frozen=True, slots=True)
class Noticed:
    """A problem for the observer."""

    problem: Problem


@dataclass(frozen=True, slots=True)
class Waiting:
    """The worker waits for all others, and has a value for them."""

    value: object


@dataclass(frozen=True, slots=True)
class Ready:
    """The worker's clients are connected, and wait for the start of a phase."""

    phase: Phase


@dataclass(frozen=True, slots=True)
class ExactWindow:
    """The histograms of one second of a measured phase. Its times count from the common start."""

    series: PackedSeries
    inner: PackedSeries
    end_ns: int
    late_ns: int
    """How long after the common start the worker began to measure."""
    is_last: bool


@dataclass(frozen=True, slots=True)
class Tick:
    """A second has ended. If the worker dies, its ticks are its result. Only measured phases have ``exact``."""

    progress: Progress
    exact: ExactWindow | None


@dataclass(frozen=True, slots=True)
class Result:
    """The document of the job, or of a step. A measured phase has no windows here, because its ticks had them."""

    document: Document
    is_of_step: bool = False
    stop_reason: str = ""
    """Why the worker's job must end after this step, such as the loss of its table."""


@dataclass(frozen=True, slots=True)
class Failed:
    """The job has ended with an error, or a step could not begin."""

    error: YcsbpyError
    is_of_step: bool = False


ToWorker: TypeAlias = Order | Proceed | StartAt | RunStep | Stop | Finish
ToParent: TypeAlias = Alive | Line | Noticed | Waiting | Ready | Tick | Result | Failed
