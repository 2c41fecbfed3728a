"""Runs shell commands on a database and prints the results."""

import asyncio
import sys
import time
from typing import TYPE_CHECKING, Any, Protocol

from ycsbpy.cli.shell.language import (
    DatabaseCommand,
    HelpCommand,
    QuitCommand,
    SwitchTableCommand,
    parse_command_line,
    quote_bytes,
)
from ycsbpy.cli.shell.output import format_record, format_records, format_result_json, help_lines
from ycsbpy.cli.shell.scenario_keys import VALUE_FIELD
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.values import printable
from ycsbpy.drivers.rowcodec import table_prefix
from ycsbpy.errors import DriverError, Interrupted, RunError, UsageError, did_you_mean
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.ops import Result

_NS_PER_MS = 1e6


class ShellDatabaseClient(Protocol):
    """The interface that the shell needs from a database."""

    async def call(self, method: str, table: str, *arguments: Any) -> Result: ...

    async def scenario_keys(self, table: str) -> object: ...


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

    async def execute(self, line: str) -> bool:
        """Run one line. Returns False if the shell should end.

        Raises ``UsageError`` for an invalid line, ``RunError`` for a failed command, and ``Interrupted`` for a
        cancelled one. The shell can be used afterwards.
        """
        match parse_command_line(line):
            case DatabaseCommand() as call:
                await self._call_driver(call)
            case QuitCommand():
                return False
            case HelpCommand(name):
                _print_lines(help_lines(name))
            case SwitchTableCommand(name):
                self._use_table(name)
        return True

    def _use_table(self, name: str) -> None:
        if name:
            table_prefix(name)  # raises an error if the name is not valid in TiKV's keys
            self.table = name
            self.tables[name] = None
        _print_lines([f"table {printable(self.table)}"])

    async def _call_driver(self, call: DatabaseCommand) -> None:
        method, key, arguments = call
        if arguments and (names := arguments[-1]):
            if not await self._database.scenario_keys(self.table):
                _reject_unknown_fields(names, self.fields)
            elif method in ("read", "scan"):
                _reject_unknown_fields(names, [VALUE_FIELD])
        started = time.perf_counter_ns()
        try:
            result = await self._database.call(method, self.table, key, *arguments)
        except asyncio.CancelledError:
            wrote = method in ("insert", "update", "delete")
            doubt = "; the outcome is unknown" if wrote else ""
            raise Interrupted(f"{method} {quote_bytes(key)}: interrupted{doubt}") from None
        taken = f" ({(time.perf_counter_ns() - started) / _NS_PER_MS:.1f} ms)" if self.width is not None else ""
        self._save_keys_for_completion(key, result)
        if self._as_json:
            _print_lines([format_result_json(method, self.table, key, result)])
        elif result.outcome is Outcome.OK or (result.outcome is Outcome.NOT_FOUND and method != "update"):
            lines = self._format_result(method, key, result)
            _print_lines([*lines[:-1], lines[-1] + taken])
        if result.outcome is not Outcome.OK:
            self._raise_if_failed(method, key, result)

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
            case Outcome.NOT_FOUND:
                return
        raise DriverError(f"{what}: the driver returned {result.outcome!r}")


def _reject_unknown_fields(names: Iterable[str], fields: Sequence[str]) -> None:
    for name in names:
        if name not in fields:
            near = did_you_mean(name, fields)
            raise UsageError(f'unknown field "{name}"; the fields are {_format_field_range(fields)}{near}')


def _format_field_range(fields: Sequence[str]) -> str:
    return fields[0] if len(fields) == 1 else f"{fields[0]} to {fields[-1]}"


def _print_lines(lines: Sequence[str]) -> None:
    """Print at once, so that the lines keep their order with errors, and a program that waits for them goes on."""
    sys.stdout.write("\n".join(lines) + "\n")
    sys.stdout.flush()
