"""Fake TiKV stores that keep no data and respond immediately, for benchmarking clients."""

from typing import final

from ycsbpy._native.recording import Recorder

@final
class NullStores:
    """Servers for TiKV's raw and transactional commands, alone or in batches. Each of the ``stores`` listens on a free
    port of 127.0.0.1.

    Every read returns ``value``. Every write succeeds, but nothing is stored. Connections are closed after
    ``drop_after`` responses (0: never). ``delay`` is (constant, mean, probability, rare), with times in nanoseconds: it
    delays responses to batches by the constant time, plus an exponentially distributed time with this mean, plus the
    rare time with this probability. If there are ``workers``, they serve this many commands at the same time, and
    others wait.

    Raises ``OSError`` if it cannot listen.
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
        """Move the service times of commands since the last call into a recorder with one kind and one outcome. Times
        are recorded only if there is a delay."""

    def counts(self) -> dict[str, int]:
        """Totals since the start: accepted ``connections``, ``commands``, ``batches`` (BatchCommands messages),
        ``bytes_in`` and ``bytes_out``."""
