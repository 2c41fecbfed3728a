"""Prints text safely, without the secrets or escape sequences that input, drivers and servers may have put in it.

On a terminal, long lines wrap between words. In a pipe, each message stays on one line.
"""

import os
import re
import sys
from typing import IO, TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from ycsbpy.errors import YcsbpyError

_LABEL_BEFORE_VALUE_PATTERN = re.compile(r".* {2,}(?=\S)|scenario ")
"""Matches the label before the value in an output line, such as ``driver`` in ``driver   memory``.

When a long line is wrapped, its continuation lines are indented by the width of the match.
"""


class CliError(click.ClickException):
    """Shows a ``YcsbpyError`` as one line on standard error and exits with its exit code."""

    def __init__(self, error: YcsbpyError) -> None:
        super().__init__(str(error))
        self.exit_code = error.exit_code  # type: ignore[misc]  # click declares it as a class attribute

    def show(self, file: IO[Any] | None = None) -> None:
        from ycsbpy.config.masking import sanitize_for_output

        stream = file or sys.stderr
        click.echo(wrap_for_terminal(f"ycsbpy: {sanitize_for_output(self.message)}", stream), file=stream)


class CliUsageError(click.UsageError):
    """A click usage error whose message is sanitized and wrapped. It is printed after the command's usage line."""

    def __init__(self, error: click.UsageError) -> None:
        from ycsbpy.config.masking import sanitize_for_output

        line = wrap_for_terminal(f"Error: {sanitize_for_output(error.format_message())}", sys.stderr)
        super().__init__(line.removeprefix("Error: "), error.ctx)


def wrap_for_terminal(text: str, stream: IO[Any]) -> str:
    """Wrap text to the stream's width if the stream is a terminal.

    Continuation lines are indented. After a label, as in ``driver   memory``, they align with the value.
    """
    try:
        width = os.get_terminal_size(stream.fileno()).columns
    except OSError, ValueError:
        return text
    return "\n".join(_wrap_line(line, width) if 0 < width < len(line) else line for line in text.split("\n"))


def _wrap_line(line: str, width: int) -> str:
    import textwrap

    labels = _LABEL_BEFORE_VALUE_PATTERN.match(line[: width // 2])
    indent = len(labels[0]) if labels and labels[0].strip() else len(line) - len(line.lstrip()) + 2
    if any(indent + len(word) > width for word in line.split()):  # such as a long path
        indent = 2
    return textwrap.fill(line, width, subsequent_indent=" " * indent, break_long_words=False, break_on_hyphens=False)


def notify(text: str) -> None:
    """Print a message on standard error."""
    from ycsbpy.config.masking import sanitize_for_output

    click.echo(wrap_for_terminal(sanitize_for_output(text), sys.stderr), err=True)


def warn_of_command_line(message: str) -> None:
    """Print a warning about the flags, and keep it for the report of the job that they will start."""
    from ycsbpy.wording import WarningLine

    command_line_warnings().append(message)
    notify(WarningLine(message))


def command_line_warnings() -> list[str]:
    """Return the warnings about the flags of the current command, which have been printed."""
    context = click.get_current_context(silent=True)
    return [] if context is None else context.meta.setdefault("ycsbpy.warnings", [])


def print_result(text: str) -> None:
    """Print a result to standard output, masking known secrets but not record keys that merely resemble credentials."""
    from ycsbpy.config.masking import make_record_text_printable

    click.echo(wrap_for_terminal(make_record_text_printable(text), sys.stdout))
