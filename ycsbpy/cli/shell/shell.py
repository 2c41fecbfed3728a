"""Runs shell commands on a database and prints the results."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Protocol

import click

from ycsbpy.cli.shell.language import (
    DatabaseCommand,
    HelpCommand,
    QuitCommand,
    SwitchTableCommand,
    parse_command_line,
    quote_bytes,
)
from ycsbpy.cli.shell.output import format_record, format_records, format_result_json, help_lines
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.values import printable
from ycsbpy.drivers.rowcodec import table_prefix
from ycsbpy.errors import DriverError, RunError, UsageError, did_you_mean
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.ops import Result

__all__ = ["Shell", "ShellDatabaseClient"]

_NS_PER_MS = 1e6


class ShellDatabaseClient(Protocol):
    """The interface that the shell needs from a database."""

    def call(self, method: str, *arguments: object) -> Result: ...


class Shell:
    """Executes shell commands on a database, and remembers the tables and keys used, for completion.

    ``width`` is the terminal's width, or None in a pipe. On a terminal, the duration of each call is shown.
    """

    def __init__(
        self,
        database: ShellDatabaseClient,
        table: str,
        fields: Sequence[str],
        *,
        as_json: bool = False,
        width: int | None = None,
    ) -> None:
        self.table = table
        self.fields = list(fields)
        self.tables: dict[str, None] = {table: None}
        self.keys: dict[bytes, None] = {}
        self.width = width
        self._database = database
        self._as_json = as_json

    def execute(self, line: str) -> bool:
        """Run one line. Returns False if the shell should end.

        Raises ``UsageError`` for an invalid line and ``RunError`` for a failed command. The shell can be used
        afterwards.
        """
        match parse_command_line(line):
            case QuitCommand():
                return False
            case HelpCommand(name):
                _print_lines(help_lines(name))
            case SwitchTableCommand(name):
                self._use_table(name)
            case DatabaseCommand() as call:
                self._call_driver(call)
        return True

    def _use_table(self, name: str) -> None:
        if name:
            table_prefix(name)  # raises an error if the name is not valid in TiKV's keys
            self.table = name
            self.tables[name] = None
        _print_lines([f"table {printable(self.table)}"])

    def _call_driver(self, call: DatabaseCommand) -> None:
        method, key, arguments = call
        if arguments:
            self._reject_unknown_fields(arguments[-1] or ())
        started = time.perf_counter_ns()
        try:
            result = self._database.call(method, self.table, key, *arguments)
        except KeyboardInterrupt:
            wrote = method in ("insert", "update", "delete")
            doubt = "; the outcome is unknown" if wrote else ""
            raise RunError(f"{method} {quote_bytes(key)}: interrupted{doubt}") from None
        taken = f" ({(time.perf_counter_ns() - started) / _NS_PER_MS:.1f} ms)" if self.width is not None else ""
        self._save_keys_for_completion(key, result)
        if self._as_json:
            _print_lines([format_result_json(method, self.table, key, result)])
        elif result.outcome is Outcome.OK or (result.outcome is Outcome.NOT_FOUND and method != "update"):
            lines = self._format_result(method, key, result)
            _print_lines([*lines[:-1], lines[-1] + taken])
        self._raise_if_failed(method, key, result)

    def _reject_unknown_fields(self, names: Iterable[str]) -> None:
        for name in names:
            if name not in self.fields:
                near = did_you_mean(name, self.fields)
                raise UsageError(f'unknown field "{name}"; the fields are {_format_field_range(self.fields)}{near}')

    def _save_keys_for_completion(self, key: bytes, result: Result) -> None:
        if result.outcome is Outcome.OK:
            self.keys |= dict.fromkeys([key] if result.rows is None else result.keys or ())

    def _format_result(self, method: str, key: bytes, result: Result) -> list[str]:
        if result.outcome is Outcome.NOT_FOUND:
            return [f"no record {quote_bytes(key)} in {printable(self.table)}"]
        if result.rows is not None:
            return format_records(result.rows, result.keys, self.width)
        if result.row is not None:
            return [*format_record(result.row), "1 record"]
        return [f"{method} {quote_bytes(key)}: ok"]

    def _raise_if_failed(self, method: str, key: bytes, result: Result) -> None:
        what = f"{method} {quote_bytes(key)}"
        why = ": ".join(sanitize_for_output(part) for part in (result.error, " ".join(result.detail.split())) if part)
        match result.outcome:
            case Outcome.FAILED:
                raise RunError(f"{what}: failed: {why}")
            case Outcome.UNKNOWN:
                raise RunError(f"{what}: the outcome is unknown: {why}")
            case Outcome.NOT_FOUND if method == "update":
                raise RunError(f"{what}: no such record in {self.table}")
            case Outcome.OK | Outcome.NOT_FOUND:
                return
        raise DriverError(f"{what}: the driver returned {result.outcome!r}")


def _format_field_range(fields: Sequence[str]) -> str:
    return fields[0] if len(fields) == 1 else f"{fields[0]} to {fields[-1]}"


def _print_lines(lines: Sequence[str]) -> None:
    click.echo("\n".join(lines))
