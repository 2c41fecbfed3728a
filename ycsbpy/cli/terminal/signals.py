"""Handles Ctrl-C and other signals for the command line. A running load or benchmark installs its own handlers."""

import os
import select
import signal
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.errors import Interrupted

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

SHOW_CURSOR_SEQUENCE = b"\x1b[?25h\n"


@contextmanager
def _temporary_handlers(handlers: Mapping[signal.Signals, Any]) -> Iterator[None]:
    before = {number: signal.signal(number, handler) for number, handler in handlers.items()}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


@contextmanager
def sigterm_as_interrupt() -> Iterator[None]:
    """Treat SIGTERM like Ctrl-C in the block, so that a command ends with a message, its clean-up and exit code 130."""
    with _temporary_handlers({signal.SIGTERM: signal.default_int_handler}):
        yield


@contextmanager
def ignore_first_interrupt() -> Iterator[None]:
    """Protect the saving of a report: inside the block, ignore SIGHUP and the first Ctrl-C or SIGTERM."""

    def on_first_signal(_number: int, _frame: object) -> None:
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.default_int_handler)
        click.echo("saving the report (interrupt again to exit without it) …", err=True)

    with _temporary_handlers(
        {signal.SIGINT: on_first_signal, signal.SIGTERM: on_first_signal, signal.SIGHUP: signal.SIG_IGN}
    ):
        yield


def exit_immediately() -> None:
    """Exit the process immediately, after restoring the cursor that the live status line has hidden."""
    if os.isatty(2) and select.select([], [2], [], 0)[1]:  # writing to a paused terminal would block
        os.write(2, SHOW_CURSOR_SEQUENCE)
    os._exit(Interrupted.exit_code)
