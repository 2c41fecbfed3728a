"""Linux's timerfd: a timer with a file descriptor, on the clock of ``time.monotonic_ns``."""

import contextlib
import ctypes
import os
import time
import weakref

TFD_TIMER_ABSTIME = 1


class _Itimerspec(ctypes.Structure):
    _fields_ = (
        ("interval_seconds", ctypes.c_long),
        ("interval_ns", ctypes.c_long),
        ("seconds", ctypes.c_long),
        ("ns", ctypes.c_long),
    )


_libc = ctypes.PyDLL(None, use_errno=True)  # unlike CDLL, it keeps the GIL: these calls return immediately


def _check_errno(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


class TimerFd:
    """A timer whose file descriptor becomes readable at the deadline. Garbage collection closes the descriptor."""

    def __init__(self) -> None:
        self._fd = _check_errno(_libc.timerfd_create(time.CLOCK_MONOTONIC, os.O_NONBLOCK | os.O_CLOEXEC))
        self.close = weakref.finalize(self, os.close, self._fd)

    def fileno(self) -> int:
        return self._fd

    def arm(self, deadline_ns: int) -> None:
        """Set the timer's deadline, which may be in the past."""
        seconds, ns = divmod(max(deadline_ns, 1), 1_000_000_000)  # 0 would stop the timer
        new = ctypes.byref(_Itimerspec(0, 0, seconds, ns))
        _check_errno(_libc.timerfd_settime(self._fd, TFD_TIMER_ABSTIME, new, None))

    def clear_expiration(self) -> None:
        """Acknowledge that the timer has fired, so that the event loop stops reporting it as ready."""
        with contextlib.suppress(BlockingIOError):  # the deadline has not passed
            os.read(self._fd, 8)
