"""Handles Ctrl-C and other signals outside loads and runs, which install their own handlers."""

from __future__ import annotations

import os
import select
import signal
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.errors import Interrupted

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

__all__ = ["end_at_once", "saving_first", "stopped_by_sigterm"]

SHOW_CURSOR = b"\x1b[?25h\n"


@contextmanager
def _handling(handlers: Mapping[signal.Signals, Any]) -> Iterator[None]:
    before = {number: signal.signal(number, handler) for number, handler in handlers.items()}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


@contextmanager
def stopped_by_sigterm() -> Iterator[None]:
    """Treat SIGTERM like Ctrl-C in the block, so that a command ends with a message, its clean-up and exit code 130."""
    with _handling({signal.SIGTERM: signal.default_int_handler}):
        yield


@contextmanager
def saving_first() -> Iterator[None]:
    """Protect the saving of a report: inside the block, ignore SIGHUP and the first Ctrl-C or SIGTERM."""

    def first(_number: int, _frame: object) -> None:
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.default_int_handler)
        click.echo("saving the report (interrupt again to exit without it) …", err=True)

    with _handling({signal.SIGINT: first, signal.SIGTERM: first, signal.SIGHUP: signal.SIG_IGN}):
        yield


def end_at_once() -> None:
    """Exit the process immediately, after restoring the cursor that the live status line has hidden."""
    if os.isatty(2) and select.select([], [2], [], 0)[1]:  # writing to a paused terminal would block
        os.write(2, SHOW_CURSOR)
    os._exit(Interrupted.exit_code)
