"""Fake TiKV stores that keep no data and respond immediately, for benchmarking clients."""

from typing import final

from ycsbpy._native.recording import LatencyRecorder

@final
class FakeTikvStores:
    """Fake TiKV stores that accept raw and transactional commands. Every write succeeds, but nothing is stored.

    - ``value``: the result of every read.
    - ``drop_after``: the number of responses after which a connection is closed (0: never).
    - ``delay``: the simulated service time of batched commands, as (constant delay, mean of an additional exponential
      delay, probability of a spike, length of a spike). Times are in nanoseconds.
    - ``workers``: how many commands are served at the same time (0: no limit).

    Each store listens on a free port of 127.0.0.1. Raises ``OSError`` if that fails.
    """

    def __init__(
        self,
        stores: int,
        value: bytes,
        drop_after: int = 0,
        delay: tuple[int, int, float, int] = (0, 0, 0.0, 0),
        workers: int = 0,
    ) -> None: ...
    @property
    def ports(self) -> list[int]: ...
    def run(self) -> None:
        """Serve in the calling thread until another thread calls ``stop``. Releases the GIL."""

    def stop(self) -> None: ...
    def merge_latencies_into(self, recorder: LatencyRecorder) -> None:
        """Move the server-side latencies measured since the last call into ``recorder``.

        All latencies go into a single histogram, so create the recorder with ``kinds=1, outcomes=1``. Latencies are
        measured only if a delay is simulated.
        """

    def traffic_counters(self) -> dict[str, int]:
        """Totals since the start: accepted ``connections``, ``commands``, ``batches`` (BatchCommands messages),
        ``bytes_in`` and ``bytes_out``."""
