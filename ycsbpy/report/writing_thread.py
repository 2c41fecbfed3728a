"""Writes to a file in a background thread, so that callers never wait for a slow disk or a blocked pipe."""

from __future__ import annotations

import select
import threading
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable

__all__ = ["WritingThread"]

_LAST_S = 1.0
"""How long ``finish`` waits for a slow reader after ``give_up``."""
_SIGNAL_POLL_S = 0.2
"""How often ``finish`` lets Python handle signals. A signal that arrives just before a wait does not end that wait."""


class WritingThread:
    """Writes each chunk from an iterable to an unbuffered file, in a background thread.

    Python's buffers are not used: a thread that is blocked while it holds a buffer's lock would prevent the process
    from ending.
    """

    def __init__(self, texts: Iterable[bytes], file: Any) -> None:
        self.problem: OSError | None = None
        """The first write error. Later chunks are discarded."""
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._write, args=(texts, file), name="ycsbpy-writing", daemon=True)
        self._thread.start()

    def give_up(self) -> None:
        """Make ``finish`` stop waiting for a blocked pipe."""
        self._over.set()

    def finish(self) -> bool:
        """Wait until all chunks are written or ``give_up`` is called. Return whether the thread finished."""
        while not self._over.wait(_SIGNAL_POLL_S):
            pass
        self._thread.join(_LAST_S)
        return not self._thread.is_alive()

    def _write(self, texts: Iterable[bytes], file: Any) -> None:
        for text in texts:
            left = memoryview(text)
            try:
                while left and self.problem is None:
                    written = file.write(left)
                    if written is None:  # another program has made the pipe non-blocking
                        select.select([], [file], [])
                    left = left[written or 0 :]
            except OSError as error:
                self.problem = error
        self._over.set()
