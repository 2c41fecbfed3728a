"""Generates the first operations of a user's workload in a throwaway process, to learn which fields it writes.

``draw`` may advance counters, consume lists or read files. In another process, that cannot change the job's operations.
The process first gets a copy of the workload, so that none of the user's code runs a second time. If the copy fails,
for example because it lacks a generator, a second process creates the workload as a worker does.
"""

from __future__ import annotations

import gc
import io
import itertools
import json
import os
import pickle
import signal
import subprocess
import sys
import threading
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path
from types import FunctionType
from typing import TYPE_CHECKING, Any, NoReturn, Self

import cloudpickle

from ycsbpy.config.user_code import IS_SAMPLING_PROCESS
from ycsbpy.ops import Phase
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

__all__ = ["FieldSample", "sample_fields"]

_OPERATIONS_PER_PHASE = 1000
_DRAW_TIMEOUT_S = 10
_PROCESS_TIMEOUT_S = 60
_BOOTSTRAP_CODE = """\
import pickle, sys; sys.path[:], sys.argv[:], *start = pickle.load(sys.stdin.buffer); \
from ycsbpy.workload.field_sample import main; main(*start)"""

_by_value_lock = threading.Lock()
"""Protects cloudpickle's global list of the modules that it pickles by value."""


@dataclass(slots=True)
class FieldSample:
    """The fields that the sampled operations write, in the order in which they appeared."""

    characters: dict[str, dict[str, int]] = field(default_factory=dict)
    """For each field, the length of its longest value in each phase that writes it, by the phase's name."""
    longest_bytes: int = 0
    has_errors: bool = False

    def add(self, phase: Phase, name: str, value: bytes) -> None:
        lengths = self.characters.setdefault(name, {})
        self.longest_bytes = max(self.longest_bytes, len(value))
        lengths[phase.name] = max(lengths.get(phase.name, 0), len(str(value, errors="replace")))


def sample_fields(workload: Workload, phases: Sequence[Phase], create: Callable[[], Workload] | None) -> FieldSample:
    """Sample the phases of a workload. The sample is empty if the workload cannot run in another process.

    ``create`` makes a new workload from the configuration; ``None`` if the program has passed an object.
    """
    copied = _sample_in_new_process(partial(_pickle_with_its_modules, workload), phases)
    if not copied.has_errors:
        return copied
    created = _sample_in_new_process(partial(_pickle, create or workload), phases)
    return max(copied, created, key=lambda sample: (len(sample.characters), sample.longest_bytes))


def _sample_in_new_process(pack: Callable[[], bytes], phases: Sequence[Phase]) -> FieldSample:
    try:
        start = ([str(entry) for entry in sys.path], sys.argv, pack(), [phase.value for phase in phases])
        ended = subprocess.run(
            [sys.executable, "-P", "-c", _BOOTSTRAP_CODE],
            input=pickle.dumps(start),
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            timeout=_PROCESS_TIMEOUT_S,
            check=True,
        )
        return FieldSample(**json.loads(ended.stdout.rpartition(b"\n")[2]))
    except Exception:  # noqa: BLE001  pickling a user's object can raise anything
        return FieldSample(has_errors=True)


# ---- sending the workload


def _pickle_with_its_modules(workload: Workload) -> bytes:
    """Pickle a workload with the code of its classes, and with the current values of the globals that they use."""
    names = {base.__module__ for base in type(workload).__mro__ if issubclass(base, Workload)}
    with _by_value_lock, ExitStack() as stack:
        for name in (names & sys.modules.keys()) - cloudpickle.list_registry_pickle_by_value():
            if not name.startswith("ycsbpy."):
                cloudpickle.register_pickle_by_value(sys.modules[name])
                stack.callback(cloudpickle.unregister_pickle_by_value, sys.modules[name])
        return _pickle(workload)


def _pickle(value: object) -> bytes:
    file = io.BytesIO()
    _TolerantPickler(file).dump(value)
    return file.getvalue()


class _TolerantPickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Pickles as for a worker, but reopens input files, and replaces locks and other resources by placeholders."""

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, io.IOBase) and not isinstance(value, io.BytesIO | io.StringIO):
            return _reduce_file(value)
        if isinstance(value, type | FunctionType | Workload | io.IOBase) or type(value) in self.dispatch_table:
            return super().reducer_override(value)
        if isinstance(value, itertools.count):  # Python 3.14 cannot pickle it
            return itertools.count, ()
        if not _owns_resource(type(value)):
            with suppress(Exception):  # a user's object can raise anything
                return value.__reduce_ex__(self.proto)
        return _Placeholder, ()


def _owns_resource(kind: type) -> bool:
    """Whether objects of a class clean something up, or wrap what does. A copy might delete a temporary file."""
    return hasattr(kind, "__del__") or (hasattr(kind, "__exit__") and hasattr(kind, "__getattr__"))


def _reduce_file(file: Any) -> tuple[object, tuple[object, ...]]:
    """Return how to open a file again at its beginning. Only regular files that are open read-only qualify."""
    name, mode = getattr(file, "name", None), getattr(file, "mode", None)
    if mode not in ("r", "rt", "rb") or not isinstance(name, str | Path) or not Path(name).is_file():
        return _Placeholder, ()
    return open, (name, mode, -1, getattr(file, "encoding", None))


class _Placeholder:
    """Stands in for a lock, an output file or a connection. Its methods do nothing, and using it as data raises."""

    def __getattr__(self, name: str) -> Self:
        return self

    def __call__(self, *_: object, **__: object) -> Self:
        return self

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def __str__(self) -> NoReturn:
        raise TypeError("a placeholder has no value")


# ---- in the throwaway process


class _OutOfTime(BaseException):
    """Ends the sample, also if ``draw`` blocks, or catches every ``Exception``."""


def main(pickled: bytes, phase_numbers: Sequence[int]) -> NoReturn:
    """Print the sample of a pickled workload, or of the workloads that a pickled function creates, as the last line."""
    IS_SAMPLING_PROCESS.set()
    gc.disable()  # no finalizer of a copy may run, so this process also ends without cleaning up
    output = os.dup(1)
    for stream in (0, 1):
        os.dup2(os.open(os.devnull, os.O_RDWR), stream)
    sample, workloads = FieldSample(), {}
    try:
        for number in phase_numbers:
            source = pickle.loads(pickled)  # noqa: S301  it comes from the parent
            workloads[Phase(number)] = source if isinstance(source, Workload) else source()
        with suppress(_OutOfTime):
            signal.signal(signal.SIGALRM, _raise_out_of_time)
            signal.alarm(_DRAW_TIMEOUT_S)
            _draw_in_turns(workloads, sample)
            signal.alarm(0)
        with os.fdopen(output, "w") as file:
            file.write(f"\n{json.dumps(asdict(sample))}")
    finally:
        os._exit(0)


def _raise_out_of_time(*_: object) -> NoReturn:
    raise _OutOfTime


def _draw_in_turns(workloads: dict[Phase, Workload], sample: FieldSample) -> None:
    """Let the phases take turns, so that neither uses up a list or a file before the other has begun."""
    for number in range(_OPERATIONS_PER_PHASE):
        for phase, workload in workloads.items():
            try:
                for name, value in (workload.draw(phase, number).values or {}).items():
                    sample.add(phase, str(name), value)
            except (Exception, SystemExit):  # noqa: BLE001  it may have fewer operations, and the job reports its bugs
                sample.has_errors = True
