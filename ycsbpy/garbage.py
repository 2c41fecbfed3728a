"""Avoids garbage collections at startup and exit, which would take a fifth of a short run's CPU time.

Collections at startup are useless, because imports create many objects but no garbage. Collections at exit are needed
only if user or plugin code was loaded, which may rely on them to flush its open files.
"""

import atexit
import gc

_STARTUP_GC_THRESHOLD = 200_003
"""A GC threshold high enough to prevent collections during startup. The odd value distinguishes it from a threshold
that other code has set."""
_DEFAULT_GC_THRESHOLD = gc.get_threshold()[0]


def suppress_gc() -> None:
    """Reduce the CPU time spent on garbage collection at startup and exit. Call this first in a process.

    The GC threshold is raised for startup. At exit, ``gc.freeze`` makes the final collection skip all existing objects.
    Python still joins threads, runs ``atexit`` handlers and flushes the standard streams.
    """
    gc.set_threshold(_STARTUP_GC_THRESHOLD)
    atexit.register(gc.freeze)


def restore_gc_threshold() -> None:
    """Restore the normal GC threshold before measuring. The high startup threshold would cause rare but long pauses,
    which would count as latency."""
    if gc.get_threshold()[0] == _STARTUP_GC_THRESHOLD:
        gc.freeze()
        gc.unfreeze()  # all objects are now in the oldest generation, without a collection
        gc.set_threshold(_DEFAULT_GC_THRESHOLD)


def restore_gc_for_user_code() -> None:
    """Restore normal garbage collection, including at exit. Call this before loading user or plugin code."""
    restore_gc_threshold()
    atexit.unregister(gc.freeze)
