"""Handles failures of standard output and standard error during a command: a full disk, a closed pipe or terminal, and
readers that do not read."""

from __future__ import annotations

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

from ycsbpy.cli.echo import ShownError
from ycsbpy.errors import RunError
from ycsbpy.report.writing_thread import WritingThread

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from typing_extensions import Buffer

    OnLoss = Callable[[OSError], object]

__all__ = ["Output", "install", "output_may_be_lost"]

MOST_WAITING = 10_000
"""How many texts wait for a reader before the oldest are dropped."""


class Output(BufferedWriter):
    """Writes to the binary buffer of a text stream. If a write fails, further output is discarded, and the command ends
    with a message of one line. If ``on_loss`` is set, it is called instead, and the command continues."""

    on_loss: OnLoss | None = None
    waiting: _Waiting | None = None
    """Writes the data on a thread, if it is set."""

    def write(self, data: Buffer) -> int:
        """Write data; see ``BufferedWriter``."""
        if self.waiting is not None:
            self.waiting.put(bytes(data))
            return memoryview(data).nbytes
        try:
            return super().write(data)
        except OSError as error:
            self._lost(error)
            return memoryview(data).nbytes

    def flush(self) -> None:
        """Flush the buffer; see ``BufferedWriter``."""
        try:
            if self.waiting is not None and (problem := self.waiting.problem or _lost_reader(self)):
                self.waiting = None
                raise problem
            super().flush()
        except OSError as error:
            self._lost(error)

    def discard(self) -> None:
        """Write further output nowhere."""
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, self.fileno())
        os.close(nowhere)

    def _lost(self, error: OSError) -> None:
        self.discard()
        super().flush()  # discard the data that could not be written
        if self.on_loss is not None:
            self.on_loss(error)
        elif error.errno == errno.EPIPE:  # click then ends the command silently, like other tools
            raise error
        else:
            raise ShownError(RunError(f"the output cannot be written: {error.strerror}")) from error


class _Waiting(WritingThread):
    """Texts that wait for the reader of an output. If there are too many, the oldest are dropped."""

    def __init__(self, output: Output) -> None:
        self.dropped = False
        self._texts = SimpleQueue[bytes | None]()
        super().__init__(iter(self._texts.get, None), output.raw)

    def put(self, text: bytes) -> None:
        """Add a text. Returns at once."""
        if self._texts.qsize() >= MOST_WAITING:
            self.dropped = True
            with suppress(Empty):
                self._texts.get_nowait()
        self._texts.put(text)

    def finish(self) -> bool:
        """See ``WritingThread``."""
        self._texts.put(None)
        return super().finish()


def _lost_reader(output: Output) -> OSError | None:
    """Return an error if the output is a pipe that nobody can read any more. This also works while only raw latencies
    are printed, which another thread writes."""
    poll = select.poll()
    poll.register(output, 0)
    is_lost = any(events & select.POLLERR for _, events in poll.poll(0))
    return BrokenPipeError(errno.EPIPE, os.strerror(errno.EPIPE)) if is_lost else None


def install() -> None:
    """Replace standard output and standard error with wrappers. A failed write to standard error ends no command."""
    _open_what_is_closed()
    if sys.stdin is None:  # it was closed when Python started
        sys.stdin = Path(os.devnull).open(encoding="utf-8")  # noqa: SIM115  it stays open
    sys.stdout, sys.stderr = _made(sys.stdout), _made(sys.stderr)
    if isinstance(sys.stderr.buffer, Output):
        sys.stderr.buffer.on_loss = _ignore
    sys.excepthook = _show_traceback


def _show_traceback(_kind: object, error: BaseException, _traceback: object) -> None:
    """The exception of a driver can contain its password."""
    import traceback

    from ycsbpy.config.masking import safe_text

    sys.stderr.write(safe_text("".join(traceback.format_exception(error))))


def _open_what_is_closed() -> None:
    """Open standard streams that are closed (``>&-`` in a shell). Otherwise the next socket would get their number."""
    for number in range(3):
        try:
            os.fstat(number)
        except OSError:
            os.open(os.devnull, os.O_RDWR)  # uses the lowest free number


def _made(stream: TextIO | None) -> TextIO:
    if stream is None:  # it was closed when Python started
        return Path(os.devnull).open("w", encoding="utf-8")
    if not isinstance(stream, TextIOWrapper):
        return stream
    raw: Any = getattr(stream.buffer, "raw", stream.buffer)  # python -u has no buffer
    can_fail = stream.errors == "strict" or (stream.errors == "surrogateescape" and stream.encoding != "utf-8")
    errors = "replace" if can_fail else stream.errors  # an old terminal must not cost the result
    return TextIOWrapper(Output(raw), stream.encoding, errors, line_buffering=stream.line_buffering)


def _ignore(_error: OSError) -> None: ...


@contextmanager
def output_may_be_lost(on_loss: OnLoss) -> Iterator[None]:
    """Continue if standard output fails inside the block, and call ``on_loss``.

    Threads write the output, so a full pipe or a paused terminal does not block anyone inside the block. The block ends
    when everything is written, or when Ctrl-C ends the wait for a reader that does not read.
    """
    stdout, stderr = (getattr(stream, "buffer", None) for stream in (sys.stdout, sys.stderr))
    if not isinstance(stdout, Output) or not isinstance(stderr, Output):
        yield
        return
    stdout.on_loss = on_loss
    try:
        if os.path.sameopenfile(stdout.fileno(), stderr.fileno()):
            with _on_a_thread(stdout, stderr):  # a single one keeps the order of the lines
                yield
        else:
            with _on_a_thread(stderr), _on_a_thread(stdout):
                yield
    finally:
        stdout.on_loss = None


@contextmanager
def _on_a_thread(*outputs: Output) -> Iterator[None]:
    """Write to outputs, which are the same file, on one thread inside the block."""
    waiting, complete = _Waiting(outputs[0]), False
    for output in outputs:
        output.waiting = waiting
    try:
        yield
    except (KeyboardInterrupt, GeneratorExit):  # Ctrl-C at the very end of the block arrives as GeneratorExit
        waiting.give_up()
        raise
    finally:
        try:
            complete = waiting.finish()
        except KeyboardInterrupt:
            waiting.give_up()
            complete = waiting.finish()  # a paused terminal shows the rest after Ctrl-C
            raise
        finally:
            for output in outputs:
                output.flush()  # reports a problem
                output.waiting = None
                if not complete:
                    output.discard()
        if waiting.dropped:
            click.echo("warning: some lines are missing, because nobody read the output for a long time", err=True)
