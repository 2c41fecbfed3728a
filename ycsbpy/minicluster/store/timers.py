"""What the store of this process has timed, for ``/metrics``."""

from collections import defaultdict
from time import perf_counter


class Timer:
    """The number of events, and their time together."""

    __slots__ = ("count", "seconds")

    def __init__(self) -> None:
        self.count = 0
        self.seconds = 0.0

    def add(self, began: float) -> None:
        """Count an event that ends now. ``began`` is from ``perf_counter``."""
        self.count += 1
        self.seconds += perf_counter() - began


CALLS: defaultdict[str, Timer] = defaultdict(Timer)
"""From reading a request to having its answer, by the name of the method or of the command in a stream."""
LATCHES = Timer()
"""The waiting of commands for their latches."""
