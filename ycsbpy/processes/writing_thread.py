"""Writes to a file in a background thread, so that callers never wait for a slow disk or a blocked pipe."""

import select
import threading
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable

_FINAL_JOIN_TIMEOUT_S = 1.0
"""The grace period for the writer thread at a forced shutdown, in case it is blocked on a full output pipe."""
_SIGNAL_POLL_S = 0.2
"""How often ``try_join`` wakes up so that Python can handle signals such as Ctrl-C.

Without a timeout, a signal that arrived just before the wait began would not be handled until the wait ended.
"""


class WritingThread:
    """Writes each chunk from an iterable to an unbuffered file, in a background thread.

    Python's buffers are not used: a thread that is blocked while it holds a buffer's lock would prevent the process
    from ending.
    """

    def __init__(self, chunks: Iterable[bytes], file: Any) -> None:
        self.error: OSError | None = None
        """The first write error. Later chunks are discarded."""
        self._done = threading.Event()
        self._thread = threading.Thread(target=self._write, args=(chunks, file), name="ycsbpy-writing", daemon=True)
        self._thread.start()

    def abandon_blocked_writes(self) -> None:
        """Make ``try_join`` return even if writes are blocked, as when the output is a pipe that nobody reads."""
        self._done.set()

    def try_join(self) -> bool:
        """Wait until all chunks are written or ``abandon_blocked_writes`` is called. Return whether the thread
        finished."""
        while not self._done.wait(_SIGNAL_POLL_S):
            pass
        self._thread.join(_FINAL_JOIN_TIMEOUT_S)
        return not self._thread.is_alive()

    def _write(self, chunks: Iterable[bytes], file: Any) -> None:
        for chunk in chunks:
            left = memoryview(chunk)
            try:
                while left and self.error is None:
                    written = file.write(left)
                    if written is None:  # another program has made the pipe non-blocking
                        select.select([], [file], [])
                    left = left[written or 0 :]
            except OSError as error:
                self.error = error
        self._done.set()
