"""Implements ``ycsbpy import``: reads the logs, chooses the operations, and writes the scenario and its values."""

from __future__ import annotations

import os
import re
from collections import Counter
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import is_utf8, path_for_display
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.report.files import check_writable, write_whole
from ycsbpy.report.storage.overwrite_checks import is_same_file
from ycsbpy.traffic.log_files import LogReader, parse_time
from ycsbpy.traffic.log_format import BadLogError, Entry, LogFormat, Omission, UnusableStatementError
from ycsbpy.traffic.mix import Group, Mix, Statement
from ycsbpy.traffic.recording import RecordedStatement, format_recording
from ycsbpy.traffic.scenario_source import ImportedOperation, format_scenario, name_operation, to_identifier
from ycsbpy.traffic.shapes import Role, Shape, name_in_results
from ycsbpy.wording import format_count, format_latency, format_truncated_list
from ycsbpy.workload.trace_formats.reader import FilePath, trace_paths

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

_MAX_OPERATIONS = 100
_CHARS_PER_STEP = 2 * 10**6
_SLOW_S = 0.001
"""A complete log has statements that are faster than this."""
_PASSWORD_PATTERN = re.compile(r"passw(or)?d", re.IGNORECASE)
_PASSWORD_VALUE_PATTERN = re.compile(r"passw(or)?d\\?[\"']? ?[=:]", re.IGNORECASE)
_ADVICE_BY_DIALECT = {
    "postgres": "log_min_duration_statement = 0 logs all statements",
    "mysql": "long_query_time = 0, or on TiDB tidb_slow_log_threshold = 0, logs all statements",
    "redis": "record MONITOR while the application runs",
}


@dataclass(frozen=True, slots=True)
class ImportResult:
    """What ``import_log`` has found and written.

    - ``scenario_file``, ``values_file``: the paths of the two files.
    - ``dialect``: ``postgres``, ``mysql`` or ``redis``.
    - ``database``: the imported database, or an empty string if the log names none.
    - ``operations``: the operations, the most frequent first.
    - ``seconds``: the time from the log's first statement to its last, or 0 if that is unknown.
    - ``omitted``: the number of statements that were left out, by the reason.
    """

    scenario_file: str
    values_file: str
    dialect: str
    database: str
    operations: tuple[ImportedOperation, ...]
    seconds: float
    omitted: Mapping[str, int]
    warnings: tuple[str, ...]


def import_log(
    logs: FilePath | Sequence[FilePath],
    output: FilePath,
    *,
    database: str = "",
    prefix: str = "",
    force: bool = False,
    progress: Callable[[int], object] | None = None,
) -> ImportResult:
    """Write the scenario ``output`` from a server's ``logs``, like ``ycsbpy import``. Raises ``UsageError``.

    The recorded values go into a second file beside it, which only you can read. ``database`` is the database to
    import, by default the busiest. ``prefix`` is PostgreSQL's ``log_line_prefix``, which is otherwise guessed.
    ``force`` replaces existing files. ``progress`` is called with the number of characters read so far.
    """
    paths = [os.fspath(path) for path in trace_paths(logs)]
    scenario_file, values_file = _check_outputs(paths, os.fspath(output), force=force)
    mix, seconds = _read_logs(paths, database, prefix, progress or (lambda _size: None))
    database, groups, warnings = _choose_database(mix, database)
    operations, samples = _choose_operations(groups, mix.omitted)
    omitted = {str(reason): count for reason, count in mix.omitted.most_common() if count}
    if not operations:
        reasons = "".join(f"{format_count(count, 'statement')} {reason}; " for reason, count in omitted.items())
        left_out = f"it has only {reasons}" if reasons else ""
        raise UsageError(f"the log has nothing to import; {left_out}{_ADVICE_BY_DIALECT[mix.dialect]}")
    if mix.fastest_s >= _SLOW_S:
        warnings.append(
            f"the log seems to have only slow statements, as the fastest took {format_latency(mix.fastest_s * 1e9)}, "
            f"so this is not the application's mix; {_ADVICE_BY_DIALECT[mix.dialect]}"
        )
    name = to_identifier(Path(scenario_file).stem) or "app"
    source = format_scenario(name, Path(values_file).name, mix.dialect, operations)
    write_whole(values_file, format_recording(mix.dialect, samples), private=True)
    write_whole(scenario_file, source, private=False)
    return ImportResult(
        scenario_file, values_file, mix.dialect, database, tuple(operations), seconds, omitted, tuple(warnings)
    )


def _check_outputs(logs: Sequence[str], output: str, *, force: bool) -> tuple[str, str]:
    if not output.endswith(".py"):
        raise UsageError(f"{printable(output)}: the name of a scenario must end in .py")
    output = os.path.expanduser(output)  # noqa: PTH111  it keeps the spelling
    files = output, output.removesuffix(".py") + ".values.jsonl"
    for file in files:
        if any(is_same_file(log, file) for log in logs):
            raise UsageError(f"{printable(file)}: this would replace the log; write another name")
        if os.path.lexists(file) and not force:
            raise UsageError(f"{printable(file)}: exists already; write another name, or replace it with --force")
        check_writable(file)
    return files


def _read_logs(
    paths: Sequence[str], database: str, prefix: str, progress: Callable[[int], object]
) -> tuple[Mix, float]:
    """Return the logs' traffic, and the seconds that it spans."""
    reader = LogReader(prefix)
    mix: Mix | None = None
    times: list[float] = []
    size = 0
    for path in paths:
        try:
            with closing(reader.chunks(path)) as chunks:
                for log_format, chunk, is_last in chunks:
                    mix = mix or Mix(log_format.dialect, database)
                    entries = _last_entries(chunk, log_format, mix) if is_last else list(log_format.entries(chunk))
                    mix.add(entries, log_format)
                    times += filter(None, (parse_time(entry[0]) for entry in entries[:1] + entries[-1:]))
                    times = [min(times), max(times)] if times else []
                    size += len(chunk)
                    if size % _CHARS_PER_STEP < len(chunk):
                        mix.forget_old_sessions()
                        progress(size)
        except BadLogError as error:
            raise UsageError(f"{path_for_display(path)}: {error}") from None
    if mix is None:
        raise UsageError("the log is empty")
    mix.finish()
    return mix, times[1] - times[0] if times else 0


def _last_entries(record: str, log_format: LogFormat, mix: Mix) -> list[Entry]:
    """Return the entries of a file's last record, unless it may be cut off, like a ``DELETE`` before its ``WHERE``."""
    entries = list(log_format.entries(record.removesuffix("\n")))
    may_be_harmful = not log_format.marks_end_of_statement and any(
        mix.shape_of(entry[3]).role in (Role.WRITE, Role.SEVERAL) for entry in entries
    )
    if may_be_harmful or not record.endswith("\n"):
        return [(*entry[:6], Omission.INCOMPLETE) for entry in entries]
    return entries


def _choose_database(mix: Mix, wanted: str) -> tuple[str, dict[tuple[Shape, ...], Group], list[str]]:
    """Return the database to import, its groups, and warnings. It also gets the statements that name no database."""
    sizes: Counter[str] = Counter()
    for (database, _), group in mix.groups.items():
        sizes[database] += group.statements
    unnamed = sizes.pop("", 0)
    if wanted and not sizes and (unnamed or mix.omitted[Omission.OTHER_DATABASE]):
        reason = "has no statement of it" if mix.omitted[Omission.OTHER_DATABASE] else "does not name its databases"
        raise UsageError(f"--database {printable(wanted)}: the log {reason}")
    chosen, *others = [name for name, _ in sizes.most_common()] or [""]
    groups: dict[tuple[Shape, ...], Group] = {}
    for (database, shapes), group in mix.groups.items():
        if database not in (chosen, ""):
            mix.omitted[Omission.OTHER_DATABASE] += group.statements
        elif (known := groups.setdefault(shapes, group)) is not group:
            known.count += group.count
            known.statements += group.statements
            known.samples += group.samples
    warnings = []
    if others:
        warnings.append(
            f"this is the busiest database; the log also has {printable(format_truncated_list(others), 200)}"
        )
    if unnamed:
        warnings.append(f"the log names no database for {format_count(unnamed, 'statement')}, which may be of several")
    return chosen, groups, warnings


def _choose_operations(
    groups: Mapping[tuple[Shape, ...], Group], omitted: Counter[Omission]
) -> tuple[list[ImportedOperation], dict[str, list[list[RecordedStatement]]]]:
    """Return the most frequent groups as operations, and their decoded samples. Adds the rest to ``omitted``."""
    operations: list[ImportedOperation] = []
    samples: dict[str, list[list[RecordedStatement]]] = {}
    for shapes, group in sorted(groups.items(), key=lambda item: -item[1].count):
        if len(operations) == _MAX_OPERATIONS:
            omitted[Omission.RARE] += group.statements
            continue
        usable = []
        failures: Counter[Omission] = Counter()
        for transaction in group.samples:
            try:
                usable.append([_decode(statement) for statement in transaction])
            except UnusableStatementError as error:
                failures[error.args[0]] += 1
        for reason, count in failures.items():  # the sample stands for its group
            omitted[reason] += round(group.statements * count / len(group.samples))
        if usable:
            name = name_operation(shapes, samples)
            samples[name] = usable
            roles = {shape.role for shape in shapes}
            count = round(group.count * len(usable) / len(group.samples))
            texts = tuple(shape.template for shape in shapes)
            operations.append(ImportedOperation(name, count, texts, Role.READ in roles, Role.WRITE in roles))
    return sorted(operations, key=lambda operation: -operation.count), samples


def _decode(statement: Statement) -> RecordedStatement:
    shape, text, values, log_format = statement
    logged = text + (values or "")
    if not is_utf8(logged) or "\0" in logged:
        raise UnusableStatementError(Omission.NOT_TEXT)
    if (_PASSWORD_PATTERN if shape.role is Role.WRITE else _PASSWORD_VALUE_PATTERN).search(logged):
        raise UnusableStatementError(Omission.PASSWORD)
    name = name_in_results(shape, text, log_format.dialect)
    try:
        return RecordedStatement(shape.template, shape.role.name.lower(), name, *log_format.decode(text, values))
    except UsageError:  # such as a gap between placeholders
        raise UnusableStatementError(Omission.NO_VALUES) from None
