"""Prints lines that can quote users, files, drivers and servers: without secrets and without escape sequences."""

from __future__ import annotations

import sys
from typing import IO, TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from ycsbpy.errors import YcsbpyError

__all__ = ["ShownError", "say", "show"]


class ShownError(click.ClickException):
    """Shows a ``YcsbpyError`` as one line on standard error and exits with its exit code."""

    def __init__(self, error: YcsbpyError) -> None:
        super().__init__(str(error))
        self.exit_code = error.exit_code  # type: ignore[misc]  # click declares it as a class attribute

    def show(self, file: IO[Any] | None = None) -> None:
        from ycsbpy.config.masking import safe_text

        click.echo(f"ycsbpy: {safe_text(self.message)}", file=file or sys.stderr)


def say(text: str) -> None:
    """Print a message on standard error."""
    from ycsbpy.config.masking import safe_text

    click.echo(safe_text(text), err=True)


def show(text: str) -> None:
    """Print a result, which can have keys and values, on standard output."""
    from ycsbpy.config.masking import safe_data

    click.echo(safe_data(text))
