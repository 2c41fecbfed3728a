"""Fake TiKV stores that keep no data and respond immediately, for benchmarking clients."""

from typing import final

from ycsbpy._native.recording import Recorder

@final
class NullStores:
    """Fake TiKV stores that accept raw and transactional commands. Each listens on a free port of 127.0.0.1.

    Every read returns ``value``. Every write succeeds, but nothing is stored. Connections are closed after
    ``drop_after`` responses (0: never).

    ``delay`` simulates the service time of batched commands, in nanoseconds. It is (constant delay, mean of an
    additional exponential delay, probability of a spike, length of a spike). ``workers`` limits how many commands are
    served at the same time (0: no limit).

    Raises ``OSError`` if a store cannot listen.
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
    def merge_into(self, recorder: Recorder) -> None:
        """Move the server-side latencies measured since the last call into ``recorder``.

        The recorder must have one operation type and one outcome. Latencies are measured only if a delay is simulated.
        """

    def counts(self) -> dict[str, int]:
        """Totals since the start: accepted ``connections``, ``commands``, ``batches`` (BatchCommands messages),
        ``bytes_in`` and ``bytes_out``."""
