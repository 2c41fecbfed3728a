"""Reports a bug in a user's ``Workload`` class as ``file:line: cause``."""

import inspect
from contextlib import contextmanager
from typing import TYPE_CHECKING

from ycsbpy.config.user_code import format_error_with_location, location_of, signature_of
from ycsbpy.errors import RunError, UsageError, YcsbpyError
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import FrameType


class WorkloadCodeError(RunError):
    """A method of a user's workload has raised the exception in ``__cause__``."""


def check_draw_method(workload_class: type[Workload]) -> None:
    """Raise ``UsageError`` unless the class has a ``draw`` that ycsbpy can call."""
    draw, usage = inspect.getattr_static(workload_class, "draw"), "write def draw(self, phase, number)"
    if draw is Workload.draw:
        raise UsageError(f"{location_of(workload_class)}: {workload_class.__name__} has no draw; {usage}")
    if inspect.iscoroutinefunction(draw):
        raise UsageError(f"{location_of(draw)}: draw only describes an operation, so it is not async; {usage}")
    if inspect.isfunction(draw):
        try:
            signature_of(draw, follow_wrapped=False).bind("self", "phase", "number")
        except TypeError:
            raise UsageError(f"{location_of(draw)}: draw has the wrong arguments; {usage}") from None


def is_defined_by_ycsbpy(defined: object) -> bool:
    """Return whether a class or a function is one of ours, rather than a user's."""
    return str(getattr(defined, "__module__", "")).startswith("ycsbpy.")


def _is_in_user_workload(frame: FrameType) -> bool:
    owner = frame.f_locals.get("cls", type(frame.f_locals.get("self")))
    is_ours = frame.f_globals.get("__name__", "").startswith("ycsbpy.")
    return isinstance(owner, type) and issubclass(owner, Workload) and not is_ours


@contextmanager
def locate_workload_errors(workload: Workload | None = None) -> Iterator[None]:
    """Add the file and line to exceptions from a user's workload. Unlike a wrapper, this costs operations nothing."""
    try:
        yield
    except Exception as raised:
        error = raised.__cause__ if type(raised) is RunError else raised  # client threads wrap their exceptions
        if error is None or isinstance(error, YcsbpyError | MemoryError):
            raise
        trace = error.__traceback__
        while trace is not None and not _is_in_user_workload(trace.tb_frame):
            trace = trace.tb_next
        if trace is not None:
            message = format_error_with_location(error, trace.tb_frame.f_code.co_filename)
            raise (WorkloadCodeError if error is raised else RunError)(message) from error.with_traceback(trace)
        is_custom = workload is not None and not is_defined_by_ycsbpy(type(workload))
        if is_custom and isinstance(error, AttributeError) and error.name == "kind":  # what clients read first
            assert workload is not None
            raise RunError(
                f"{location_of(workload.draw)}: draw must return an Operation, not {error.obj!r:.40}"
            ) from None
        raise
