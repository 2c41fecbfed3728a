"""Prints lines that can quote users, files, drivers and servers: without secrets and without escape sequences.

On a terminal, long lines break between words. In a pipe, each message stays one line.
"""

from __future__ import annotations

import os
import re
import sys
from typing import IO, TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from ycsbpy.errors import YcsbpyError

__all__ = ["ShownError", "ShownUsageError", "fitted", "say", "show"]

_LABELS = re.compile(r".* {2,}(?=\S)|scenario ")
"""The columns before a text, as in ``driver   memory``."""


class ShownError(click.ClickException):
    """Shows a ``YcsbpyError`` as one line on standard error and exits with its exit code."""

    def __init__(self, error: YcsbpyError) -> None:
        super().__init__(str(error))
        self.exit_code = error.exit_code  # type: ignore[misc]  # click declares it as a class attribute

    def show(self, file: IO[Any] | None = None) -> None:
        from ycsbpy.config.masking import safe_text

        stream = file or sys.stderr
        click.echo(fitted(f"ycsbpy: {safe_text(self.message)}", stream), file=stream)


class ShownUsageError(click.UsageError):
    """Shows an error of click's parser after the usage of its command, as click does."""

    def __init__(self, error: click.UsageError) -> None:
        from ycsbpy.config.masking import safe_text

        line = fitted(f"Error: {safe_text(error.format_message())}", sys.stderr)
        super().__init__(line.removeprefix("Error: "), error.ctx)


def fitted(text: str, stream: IO[Any]) -> str:
    """The text in lines that fit the stream, if that is a terminal. A line goes on below its labels, or indented."""
    try:
        width = os.get_terminal_size(stream.fileno()).columns
    except (OSError, ValueError):
        return text
    return "\n".join(_wrapped(line, width) if 0 < width < len(line) else line for line in text.split("\n"))


def _wrapped(line: str, width: int) -> str:
    import textwrap

    labels = _LABELS.match(line[: width // 2])
    indent = len(labels[0]) if labels and labels[0].strip() else len(line) - len(line.lstrip()) + 2
    if any(indent + len(word) > width for word in line.split()):  # such as a long path
        indent = 2
    return textwrap.fill(line, width, subsequent_indent=" " * indent, break_long_words=False, break_on_hyphens=False)


def say(text: str) -> None:
    """Print a message on standard error."""
    from ycsbpy.config.masking import safe_text

    click.echo(fitted(safe_text(text), sys.stderr), err=True)


def show(text: str) -> None:
    """Print a result, which can have keys and values, on standard output."""
    from ycsbpy.config.masking import safe_data

    click.echo(fitted(safe_data(text), sys.stdout))
