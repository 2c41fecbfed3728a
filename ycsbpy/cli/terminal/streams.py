"""Handles failures of standard output and standard error: a full disk, a closed pipe or terminal, a stalled reader."""

import errno
import os
import select
import sys
from contextlib import contextmanager, suppress
from io import BufferedWriter, TextIOWrapper
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import TYPE_CHECKING, Any, TextIO

import click

from ycsbpy.cli.terminal.echo import CliError
from ycsbpy.errors import RunError
from ycsbpy.processes.writing_thread import WritingThread

if TYPE_CHECKING:
    from collections.abc import Buffer, Callable, Iterator

    WriteErrorHandler = Callable[[OSError], object]

MAX_QUEUED_WRITES = 10_000
"""The maximum number of writes queued for a slow reader. Beyond this, the oldest are dropped."""


class FailSafeOutputBuffer(BufferedWriter):
    """A binary buffer for standard output or standard error that handles write errors.

    After a failed write, further output is discarded and the command ends with a one-line error. If ``on_write_error``
    is set, it is called instead, and the command continues.
    """

    on_write_error: WriteErrorHandler | None = None
    background_writer: _BackgroundWriter | None = None
    """The background writer thread, or None to write directly."""

    def write(self, data: Buffer) -> int:
        """Write the data, or queue it if a background writer is active."""
        if self.background_writer is not None:
            self.background_writer.put(bytes(data))
            return memoryview(data).nbytes
        try:
            return super().write(data)
        except OSError as error:
            self._handle_write_error(error)
            return memoryview(data).nbytes

    def flush(self) -> None:
        """Flush the buffer.

        If a write has failed or the pipe is closed, further output is discarded. The error is passed to
        ``on_write_error`` if that is set, and otherwise ends the command.
        """
        try:
            if self.background_writer is not None and (
                problem := self.background_writer.error or _detect_broken_pipe(self)
            ):
                self.background_writer = None
                raise problem
            super().flush()
        except OSError as error:
            self._handle_write_error(error)

    def redirect_to_devnull(self) -> None:
        """Redirect further output to the null device."""
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, self.fileno())
        os.close(nowhere)

    def _handle_write_error(self, error: OSError) -> None:
        self.redirect_to_devnull()
        super().flush()  # discard the data that could not be written
        if self.on_write_error is not None:
            self.on_write_error(error)
        elif error.errno == errno.EPIPE:  # click then ends the command silently, like other tools
            raise error
        else:
            raise CliError(RunError(f"the output cannot be written: {error.strerror}")) from error


class _BackgroundWriter(WritingThread):
    """A thread that writes queued output. If the reader falls too far behind, the oldest entries are dropped."""

    def __init__(self, output: FailSafeOutputBuffer) -> None:
        self.dropped = False
        self._queue = SimpleQueue[bytes | None]()
        super().__init__(iter(self._queue.get, None), output.raw)

    def put(self, text: bytes) -> None:
        """Queue data for writing, without blocking."""
        if self._queue.qsize() >= MAX_QUEUED_WRITES:
            self.dropped = True
            with suppress(Empty):
                self._queue.get_nowait()
        self._queue.put(text)

    def try_join(self) -> bool:
        """Wait for the queue to drain, and return whether everything was written."""
        self._queue.put(None)
        return super().try_join()


def _detect_broken_pipe(output: FailSafeOutputBuffer) -> OSError | None:
    """Return a ``BrokenPipeError`` if ``output`` is a pipe whose reader has closed it, else None.

    This uses ``poll``, so it works even while nothing is written through ``output``. The raw latency log, for example,
    writes to the pipe directly.
    """
    poll = select.poll()
    poll.register(output, 0)
    is_lost = any(events & select.POLLERR for _, events in poll.poll(0))
    return BrokenPipeError(errno.EPIPE, os.strerror(errno.EPIPE)) if is_lost else None


def install_stdio_error_handling() -> None:
    """Wrap standard output and standard error to handle write errors. Failed writes to standard error are ignored."""
    _reopen_closed_streams()
    if sys.stdin is None:  # it was closed when Python started
        sys.stdin = Path(os.devnull).open(encoding="utf-8")  # noqa: SIM115  it stays open
    sys.stdout, sys.stderr = _with_write_error_handling(sys.stdout), _with_write_error_handling(sys.stderr)
    if isinstance(sys.stderr.buffer, FailSafeOutputBuffer):
        sys.stderr.buffer.on_write_error = _ignore_error
    sys.excepthook = _show_traceback


def _show_traceback(_kind: object, error: BaseException, _traceback: object) -> None:
    """Print an uncaught exception with secrets masked, because a driver's exception may contain a password."""
    import traceback

    from ycsbpy.config.masking import sanitize_for_output

    sys.stderr.write(sanitize_for_output("".join(traceback.format_exception(error))))


def _reopen_closed_streams() -> None:
    """Reopen closed standard streams (``>&-``) on the null device, so that no socket gets their file descriptors."""
    for number in range(3):
        try:
            os.fstat(number)
        except OSError:
            os.open(os.devnull, os.O_RDWR)  # uses the lowest free number


def _with_write_error_handling(stream: TextIO | None) -> TextIO:
    if stream is None:  # it was closed when Python started
        return Path(os.devnull).open("w", encoding="utf-8")
    if not isinstance(stream, TextIOWrapper):
        return stream
    raw: Any = getattr(stream.buffer, "raw", stream.buffer)  # python -u has no buffer
    can_fail = stream.errors == "strict" or (stream.errors == "surrogateescape" and stream.encoding != "utf-8")
    errors = "replace" if can_fail else stream.errors  # an encoding error must not lose the result
    return TextIOWrapper(FailSafeOutputBuffer(raw), stream.encoding, errors, line_buffering=stream.line_buffering)


def _ignore_error(_error: OSError) -> None: ...


@contextmanager
def tolerate_output_errors(on_write_error: WriteErrorHandler) -> Iterator[None]:
    """Keep a broken or blocked standard output from disturbing the code in the ``with`` block.

    - A failed write calls ``on_write_error`` instead of ending the command.
    - Background threads do the writing, so the caller does not wait for a full pipe or a paused terminal.

    On exit, this waits until all output is written or the user presses Ctrl-C.
    """
    stdout, stderr = (getattr(stream, "buffer", None) for stream in (sys.stdout, sys.stderr))
    if not isinstance(stdout, FailSafeOutputBuffer) or not isinstance(stderr, FailSafeOutputBuffer):
        yield
        return
    stdout.on_write_error = on_write_error
    try:
        if os.path.sameopenfile(stdout.fileno(), stderr.fileno()):
            with _use_background_writer(stdout, stderr):  # a single thread keeps the lines in order
                yield
        else:
            with _use_background_writer(stderr), _use_background_writer(stdout):
                yield
    finally:
        stdout.on_write_error = None


@contextmanager
def _use_background_writer(*outputs: FailSafeOutputBuffer) -> Iterator[None]:
    """Route writes through one background thread inside the block. All ``outputs`` must refer to the same file."""
    writer, complete = _BackgroundWriter(outputs[0]), False
    for output in outputs:
        output.background_writer = writer
    try:
        yield
    except KeyboardInterrupt, GeneratorExit:  # Ctrl-C at the very end of the block arrives as GeneratorExit
        writer.abandon_blocked_writes()
        raise
    finally:
        try:
            complete = writer.try_join()
        except KeyboardInterrupt:
            writer.abandon_blocked_writes()
            complete = writer.try_join()  # a paused terminal shows the rest after Ctrl-C
            raise
        finally:
            for output in outputs:
                output.flush()  # reports any write error
                output.background_writer = None
                if not complete:
                    output.redirect_to_devnull()
        if writer.dropped:
            from ycsbpy.wording import WarningLine

            click.echo(WarningLine("some lines are missing, because nobody read the output for a long time"), err=True)
