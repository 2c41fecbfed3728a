"""Describes a scenario without a cluster: its parameters, its mix, and the calls of a few operations."""

from __future__ import annotations

import textwrap
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ycsbpy.config.masking import safe_text
from ycsbpy.config.values import printable
from ycsbpy.errors import RunError
from ycsbpy.ops import Phase
from ycsbpy.scenario.rehearsal import ALL_CALLS, Rehearsal
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ycsbpy.config import Config
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.rehearsal import Call, CommandCheck, Rehearsed
    from ycsbpy.workload.base import Workload

__all__ = ["dry_run_lines"]

_LOADED = 10_000
_SEARCHED = 100_000
_FIRST_OPERATIONS = 3
_SHOWN_CALLS = 20
_SHOWN_KEYS = 5
_KEY_BYTES = 64
_VALUE_BYTES = 20
_TEXT_WIDTH = 66


def dry_run_lines(
    scenario: Scenario,
    config: Config,
    workload: Workload,
    records: range,
    commands: Collection[str],
    calls: Collection[str],
    check_command: CommandCheck | None,
) -> Iterator[str]:
    """The lines for ``load``, ``run`` or both. ``calls`` are the kinds of call that the database has. After the
    last line, raises ``RunError`` if an operation has failed."""
    weights = {name: config.number(f"weight.{name}") for name in scenario.operations}
    data = "raw" if config.text("tikv.type") == "raw" else "transactional"
    if scenario.tables:
        yield f"tables   {printable(', '.join(scenario.tables), 400)}"
    elif "sql" in calls and calls != ALL_CALLS:
        yield f"table    {workload.table}, created by the first call on keys, if there is one"
    elif "keys" in calls:
        yield f"table    {workload.table}, {data} data"
    for name, parameter in scenario.parameters.items():
        yield f"-p       {name}={config.everything()[name]}  {parameter.meaning}".rstrip()
    if scenario.checks:
        yield f"checks   {', '.join(scenario.checks)}"
    rehearsal, shown = Rehearsal(scenario, config, workload.seed or 0, calls, check_command), []
    for step in scenario.schema_steps.values():
        created = rehearsal.perform(step, Phase.LOAD, [0])
        shown += [(one, "the schema") for one in created if "load" in commands or one.result.outcome]
    if scenario.load_step:
        numbers = records[: _LOADED if "run" in commands else _FIRST_OPERATIONS]
        loaded = rehearsal.perform(scenario.load_step, Phase.LOAD, numbers)
        wanted = _FIRST_OPERATIONS if "load" in commands else 0
        shown += [(one, "the load") for place, one in enumerate(loaded) if place < wanted or one.result.outcome]
        if "run" in commands and any(one.written for one in loaded):
            yield f"answers  from memory, with {len(loaded):,} of {counted(len(records), 'record')}"
    for number, name in _examples(workload) if "run" in commands else ():
        share = f"{100 * weights[name] / sum(weights.values()):.3g}% of the run"
        shown += [(one, share) for one in rehearsal.perform(scenario.operations[name], Phase.RUN, [number])]
    for operation, part in shown:
        number_text = "" if part == "the schema" else f", number {operation.number}"
        yield f"\n{operation.name} ({part}){number_text}"
        yield from _operation_lines(operation)
    yield ""
    if failed := [operation.name for operation, _ in shown if operation.result.outcome]:
        raise RunError(f"failed in the dry run: {', '.join(dict.fromkeys(failed))}")


def _examples(workload: Workload) -> Iterator[tuple[int, str]]:
    """The first operations of a run, and the first one of each other name."""
    missing = set(workload.operation_names(Phase.RUN))
    for number in range(_SEARCHED if missing else 0):
        name = workload.kind_names[workload.draw(Phase.RUN, number).kind]
        if number < _FIRST_OPERATIONS or name in missing:
            missing.discard(name)
            yield number, name
        elif not missing:
            return


def _operation_lines(operation: Rehearsed) -> Iterator[str]:
    for call in operation.calls[:_SHOWN_CALLS]:
        if call.name == "rollback" and operation.needs_server:  # only the dry run has ended it
            continue
        options = "".join(f", {name}" if on is True else f", {name} {on}" for name, on in call.options.items() if on)
        for place, line in enumerate(_call_lines(call)):
            yield f"{'':14}{line}" if place else f"  {call.name:11} {line}".rstrip() + options
    if len(operation.calls) > _SHOWN_CALLS:
        yield f"  and {counted(len(operation.calls) - _SHOWN_CALLS, 'more call')}"
    if operation.needs_server:
        yield "  what follows depends on the server's answers"
    if operation.result.outcome:
        yield f"  failed: {safe_text(operation.result.detail or operation.result.error)}"


def _call_lines(call: Call) -> list[str]:
    """What a call has asked and got, with a line for each key."""
    first: Any = call.arguments[0] if call.arguments else None
    match call.name:
        case "get" | "get_many":
            found = {first: call.answer} if call.name == "get" else {key: call.answer.get(key) for key in first}
            lines = [f"{_key(key)} -> {_value(value)}" for key, value in found.items()]
        case "put" | "put_many":
            pairs = {first: call.arguments[1]} if call.name == "put" else first
            lines = [f"{_key(key)} = {_value(value)}" for key, value in pairs.items()]
        case "delete" | "delete_many":
            lines = [_key(key) for key in ([first] if call.name == "delete" else first)]
        case "scan":
            _, end, limit = call.arguments
            found_keys = counted(len(call.answer), "key")
            lines = [f"from {_key(first)}", f"to {_key(end) if end else 'the end'}, limit {limit} -> {found_keys}"]
        case "compare_and_swap":
            _, old, new = call.arguments
            lines = [f"{_key(first)} = {_value(new)} if {_value(old)} -> {call.answer[0]}"]
        case "sql":
            lines = textwrap.wrap(printable(" ".join(first.split()), 2000), _TEXT_WIDTH)
            values = ", ".join(f"${number} = {_value_text(value)}" for number, value in enumerate(call.arguments[1], 1))
            return [*lines, *textwrap.wrap(values, _TEXT_WIDTH, max_lines=_SHOWN_KEYS, placeholder=" …")]
        case "command" if first and isinstance(first[0], Mapping):
            text = printable(repr(_shorten_parts(first[0])), 2000)
            return textwrap.wrap(text, _TEXT_WIDTH, max_lines=_SHOWN_KEYS, placeholder=" …")
        case "command":
            is_pipeline = len(first) == 1 and isinstance(first[0], list)
            commands = first[0] if is_pipeline else [first]
            lines = [printable(" ".join(map(_word, words)), 2 * _TEXT_WIDTH) for words in commands]
        case _:
            lines = []
    return [*lines[:_SHOWN_KEYS], f"and {len(lines) - _SHOWN_KEYS:,} more"] if lines[_SHOWN_KEYS:] else lines or [""]


def _value_text(value: object) -> str:
    """A value for a mark of a statement."""
    if isinstance(value, str | bytes) and len(value) > _VALUE_BYTES:
        return f"{value[:_VALUE_BYTES]!r}…"
    return repr(value) if isinstance(value, str | bytes) else str(value)


def _shorten_parts(part: object) -> object:
    """A document of MongoDB with only the beginnings of its long values, so that there is room for all fields."""
    if isinstance(part, Mapping):
        return {name: _shorten_parts(value) for name, value in part.items()}
    if isinstance(part, list):
        return [_shorten_parts(value) for value in part]
    if isinstance(part, str) and len(part) > _KEY_BYTES:
        return f"{part[:_VALUE_BYTES]}…"
    return f"{len(part):,} bytes" if isinstance(part, bytes) and len(part) > _VALUE_BYTES else part


def _word(word: object) -> str:
    """A word of a command of Redis."""
    return word if isinstance(word, str) and len(word) <= _KEY_BYTES and word.split() == [word] else _value_text(word)


def _key(key: bytes) -> str:
    return repr(key[:_KEY_BYTES])[1:] + ("…" if len(key) > _KEY_BYTES else "")


def _value(value: bytes | None) -> str:
    if value is None:
        return "absent"
    is_short_text = len(value) <= _VALUE_BYTES and value.isascii() and value.decode().isprintable()
    return _key(value) if is_short_text else counted(len(value), "byte")
