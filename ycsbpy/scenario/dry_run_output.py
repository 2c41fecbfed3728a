"""Formats the ``--dry-run`` output of a scenario: its parameters, its mix, and the calls of a few operations."""

import textwrap
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ycsbpy._native.workload import Schedule
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.stages import RateRamp, parse_stages
from ycsbpy.config.values import printable
from ycsbpy.drivers.named_text import NamedText, text_of
from ycsbpy.errors import RunError
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.scenario.simulation import ALL_DATABASE_APIS, DryRunSimulator, failure_may_be_dry_run_artifact
from ycsbpy.scenario.step_executor import table_names
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.load_config import DataLoadingConfig
    from ycsbpy.scenario.simulation import CommandCheck, RecordedDatabaseCall, SimulatedOperation
    from ycsbpy.workload.base import Workload

_MAX_LOADED_RECORDS = 10_000
_MAX_OPS_SEARCHED_FOR_EXAMPLES = 100_000
_ENDLESS_STAGE_S = 1e8
_MAX_SHOWN_OPERATIONS = 3
_MAX_SHOWN_CALLS = 20
_MAX_SHOWN_LINES_PER_DB_CALL = 5
_SHOWN_KEY_BYTES = 64
_SHOWN_VALUE_BYTES = 20
_OUTPUT_WRAP_WIDTH = 66


def dry_run_lines(
    scenario: Scenario,
    config: DataLoadingConfig,
    workload: Workload,
    records: range,
    commands: Collection[str],
    supported_apis: Collection[str],
    check_command: CommandCheck | None,
) -> Iterator[str]:
    """Simulate a scenario script, and yield the lines that ``--dry-run`` prints.

    ``commands`` contains ``"load"``, ``"run"`` or both. ``supported_apis`` lists what the real database accepts:
    ``"keys"`` (get and put), ``"sql"``, or ``"command"`` (Redis or MongoDB commands).

    Raises ``RunError`` after the last line if a simulated operation failed.
    """
    weights = {name: config.number(f"weight.{name}") for name in scenario.operations}
    yield from _format_header(scenario, config, workload, supported_apis)
    dry_run, shown = DryRunSimulator(scenario, config, workload.seed or 0, supported_apis, check_command), []
    for step in scenario.schema_steps.values():
        created = dry_run.simulate_hook(step)
        if "load" in commands or created.result.outcome:
            shown.append((created, "the schema"))
    if "sql" in supported_apis:
        shown += [(dry_run.simulate_hook(step), "each connection") for step in scenario._connect_steps.values()]  # noqa: SLF001
    loaded = _simulate_load(dry_run, config, records, is_for_run="run" in commands)
    for part, operations in loaded:
        wanted = _MAX_SHOWN_OPERATIONS if "load" in commands else 0
        shown += [(one, part) for index, one in enumerate(operations) if index < wanted or one.result.outcome]
    in_memory = [one for _, operations in loaded for one in operations if one.operation_number is not None]
    if "run" in commands and any(one.written_values_by_key for one in in_memory):
        planned = len(records) - int(config.has_after_load_hooks)
        yield f"data     in memory, with {len(in_memory):,} of {format_count(planned, 'record')}"
    if "run" in commands:
        shown += [
            (dry_run.simulate_hook(step), "once before the run")
            for step in scenario._before_run_hooks_that_write  # noqa: SLF001
        ]
        for number, name in _example_operations(workload):
            share = f"{100 * weights[name] / sum(weights.values()):.3g}% of the run"
            due_ns = _due_ns(config, workload.seed, number)
            shown += [(one, share) for one in dry_run.simulate(scenario.operations[name], Phase.RUN, [number], due_ns)]
    if "load" in commands:
        shown += [(dry_run.simulate_hook(step), "before a drop") for step in scenario._drop_steps.values()]  # noqa: SLF001
    yield from _format_example_operations(shown)


def _simulate_load(
    dry_run: DryRunSimulator, config: DataLoadingConfig, records: range, *, is_for_run: bool
) -> list[tuple[str, list[SimulatedOperation]]]:
    """Simulate the first records of each load step, and the ``after_load`` hooks. Return ``(label, operations)``
    pairs."""
    max_records = _MAX_LOADED_RECORDS if is_for_run or config.loads_data_in_stages else _MAX_SHOWN_OPERATIONS
    parts, lacks_records = [], False
    for numbered in config.assign_records_to_load_steps():
        step, numbers = numbered.load_function, numbered.overlap_as_local_indexes(records)
        done = dry_run.simulate(step, Phase.LOAD, numbers[:_MAX_SHOWN_OPERATIONS])
        if len(done) < len(numbers) and any(one.written_values_by_key for one in done) and not done[-1].result.outcome:
            done += dry_run.simulate(step, Phase.LOAD, numbers[len(done) : max_records])  # later calls may read them
        if lacks_records and done:
            done[-1] = _ignore_failure_if_data_missing(done[-1])
        lacks_records |= len(done) < len(numbers)
        parts.append(("the load", done))
    for step in config.scenario._after_load_steps.values():  # noqa: SLF001  hidden from users
        called = dry_run.simulate_hook(step)
        parts.append(("after the load", [_ignore_failure_if_data_missing(called) if lacks_records else called]))
    return parts


def _ignore_failure_if_data_missing(operation: SimulatedOperation) -> SimulatedOperation:
    """Clear an operation's failure if it may be due to records that the dry run did not load."""
    if failure_may_be_dry_run_artifact(operation):
        return operation._replace(result=Result(Outcome.OK), needs_real_server=True)
    return operation


def _format_header(
    scenario: Scenario, config: DataLoadingConfig, workload: Workload, supported_apis: Collection[str]
) -> Iterator[str]:
    """Yield the header of the dry-run output: the scenario's tables, parameters, load steps and checks."""
    data = "raw" if config.text("tikv.type") == "raw" else "transactional"
    if tables := table_names(scenario, config):
        yield f"tables   {printable(', '.join(tables), 400)}"
    elif "sql" in supported_apis and supported_apis != ALL_DATABASE_APIS:
        yield f"table    {workload.table}, created by the first key-value call, if there is one"
    elif "keys" in supported_apis:
        yield f"table    {workload.table}, {data} data"
    for name, parameter in scenario.parameters.items():
        yield f"-p       {name}={config.everything()[name]}  {parameter.meaning}".rstrip()
    if config.loads_data_in_stages:
        for step, numbers in config.assign_records_to_load_steps():
            yield f"step     {step.name}, {format_count(len(numbers), 'record')}"
    if scenario.checks:
        yield f"checks   {', '.join(scenario.checks)}"
    for name, step in scenario.operations.items():
        if step.expected:
            yield f"expects  {', '.join(sorted(step.expected))} in {name}"
    if scenario._connect_steps and "sql" not in supported_apis:  # noqa: SLF001  hidden from users
        yield "unused   on_connect, because this database has no connections for SQL"


def _format_example_operations(shown: list[tuple[SimulatedOperation, str]]) -> Iterator[str]:
    """Yield a heading and the database calls for each example operation. Raises ``RunError`` at the end if any
    failed."""
    for operation, part in shown:
        number_text = "" if operation.operation_number is None else f", number {operation.operation_number}"
        yield f"\n{operation.name} ({part}){number_text}"
        yield from _format_operation(operation)
    yield ""
    if failed := [operation.name for operation, _ in shown if operation.result.outcome]:
        raise RunError(f"failed in the dry run: {', '.join(dict.fromkeys(failed))}")


def _example_operations(workload: Workload) -> Iterator[tuple[int, str]]:
    """Yield ``(number, name)`` for the operations to show: the first few of the run, then one example of each remaining
    kind."""
    missing = set(workload.operation_names(Phase.RUN))
    for number in range(_MAX_OPS_SEARCHED_FOR_EXAMPLES if missing else 0):
        name = workload.kind_names[workload.draw(Phase.RUN, number).kind]
        if number < _MAX_SHOWN_OPERATIONS or name in missing:
            missing.discard(name)
            yield number, name
        elif not missing:
            return


def _due_ns(config: DataLoadingConfig, seed: int | None, number: int) -> int:
    """Return when an operation of the run is due, or 0 without a target rate."""
    if texts := config.items("stages"):
        stages = parse_stages(texts)
    elif target := config.number("target"):
        stages = (RateRamp(_ENDLESS_STAGE_S, target, target),)
    else:
        return 0
    schedule = Schedule(stages=stages, seed=seed if config.text("arrivals") == "poisson" else None)
    return min(schedule.due_ns(number), schedule.end_ns)


def _format_operation(operation: SimulatedOperation) -> Iterator[str]:
    for call in operation.calls[:_MAX_SHOWN_CALLS]:
        if call.name == "rollback" and operation.needs_real_server:  # a real server might not have caused it
            continue
        options = "".join(f", {name}" if on is True else f", {name} {on}" for name, on in call.options.items() if on)
        for index, line in enumerate(_format_database_call(call)):
            if index == 0:
                yield f"  {call.name:11} {line}".rstrip() + options
            else:
                yield f"{'':14}{line}"
    if len(operation.calls) > _MAX_SHOWN_CALLS:
        yield f"  and {format_count(len(operation.calls) - _MAX_SHOWN_CALLS, 'more call')}"
    if operation.needs_real_server:
        yield "  what follows depends on the server's responses"
    if operation.result.outcome:
        yield f"  failed: {sanitize_for_output(operation.result.detail or operation.result.error)}"


def _format_database_call(call: RecordedDatabaseCall) -> list[str]:
    """Format a database call and its result, with one line per key."""
    match call.name, call.arguments:
        case "get", (key, *_):
            lines = [f"{_format_key(key)} -> {_format_value(call.response)}"]
        case "get_many", (keys, *_):
            lines = [f"{_format_key(key)} -> {_format_value(call.response.get(key))}" for key in dict.fromkeys(keys)]
        case "put", (key, value, *_):
            lines = [f"{_format_key(key)} = {_format_value(value)}"]
        case "put_many", (pairs, *_):
            lines = [f"{_format_key(key)} = {_format_value(value)}" for key, value in pairs.items()]
        case "delete", (key, *_):
            lines = [_format_key(key)]
        case "delete_many", (keys, *_):
            lines = [_format_key(key) for key in keys]
        case "scan", (start, end, limit):
            end_text = _format_key(end) if end else "the end"
            lines = [
                f"from {_format_key(start)}",
                f"to {end_text}, limit {limit} -> {format_count(len(call.response), 'key')}",
            ]
        case "compare_and_swap", (key, old, new):
            is_swapped, _ = call.response
            lines = [f"{_format_key(key)} = {_format_value(new)} if {_format_value(old)} -> {is_swapped}"]
        case "sql", (NamedText(name=name, is_secret=True), *_):
            return _format_sql_statement(name, ())
        case "sql", (statement, parameters, *_):
            return _format_sql_statement(text_of(statement), parameters)
        case "command", (args, *_):
            return _format_redis_or_mongo_command(args)
        case _:
            lines = []
    return _truncate_lines(lines)


def _format_sql_statement(statement: str, parameters: Iterable[object]) -> list[str]:
    lines = textwrap.wrap(printable(" ".join(statement.split()), 2000), _OUTPUT_WRAP_WIDTH)
    values = ", ".join(f"${number} = {_format_bind_value(value)}" for number, value in enumerate(parameters, 1))
    return [
        *lines,
        *textwrap.wrap(values, _OUTPUT_WRAP_WIDTH, max_lines=_MAX_SHOWN_LINES_PER_DB_CALL, placeholder=" …"),
    ]


def _format_redis_or_mongo_command(arguments: Sequence[object]) -> list[str]:
    """Format the arguments of ``db.command``: a MongoDB document, or a Redis command or pipeline."""
    match arguments:
        case [Mapping() as document, *_]:
            text = printable(repr(_abbreviate_values(document)), 2000)
            return textwrap.wrap(text, _OUTPUT_WRAP_WIDTH, max_lines=_MAX_SHOWN_LINES_PER_DB_CALL, placeholder=" …")
        case [list() as pipeline]:
            return _truncate_lines([_format_command(args) for args in pipeline])
        case _:
            return [_format_command(arguments)]


def _truncate_lines(lines: list[str]) -> list[str]:
    """Truncate a list of output lines to ``_MAX_SHOWN_LINES_PER_DB_CALL`` plus an "and N more" line. Returns at least
    one line."""
    if len(lines) > _MAX_SHOWN_LINES_PER_DB_CALL:
        return [*lines[:_MAX_SHOWN_LINES_PER_DB_CALL], f"and {len(lines) - _MAX_SHOWN_LINES_PER_DB_CALL:,} more"]
    return lines or [""]


def _format_bind_value(value: object) -> str:
    """Format a statement's bind value, truncating long strings."""
    if isinstance(value, str | bytes) and len(value) > _SHOWN_VALUE_BYTES:
        return f"{value[:_SHOWN_VALUE_BYTES]!r}…"
    return repr(value) if isinstance(value, str | bytes) else str(value)


def _abbreviate_values(node: object) -> object:
    """Abbreviate the long values in a MongoDB document, so that all fields fit in the output."""
    if isinstance(node, Mapping):
        return {name: _abbreviate_values(value) for name, value in node.items()}
    if isinstance(node, list):
        return [_abbreviate_values(value) for value in node]
    if isinstance(node, str) and len(node) > _SHOWN_KEY_BYTES:
        return f"{node[:_SHOWN_VALUE_BYTES]}…"
    return f"{len(node):,} bytes" if isinstance(node, bytes) and len(node) > _SHOWN_VALUE_BYTES else node


def _format_command(args: Iterable[object]) -> str:
    return printable(" ".join(map(_format_command_arg, args)), 2 * _OUTPUT_WRAP_WIDTH)


def _format_command_arg(arg: object) -> str:
    return (
        arg
        if isinstance(arg, str) and len(arg) <= _SHOWN_KEY_BYTES and arg.split() == [arg]
        else _format_bind_value(arg)
    )


def _format_key(key: bytes) -> str:
    return repr(key[:_SHOWN_KEY_BYTES])[1:] + ("…" if len(key) > _SHOWN_KEY_BYTES else "")


def _format_value(value: bytes | None) -> str:
    if value is None:
        return "absent"
    is_short_text = len(value) <= _SHOWN_VALUE_BYTES and value.isascii() and value.decode().isprintable()
    return _format_key(value) if is_short_text else format_count(len(value), "byte")
