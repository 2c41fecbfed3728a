"""Simulates a scenario's operations in memory and records their calls, for ``--dry-run`` and to predict what a load
writes.

SQL statements and commands need a real server. Here they return empty results, which may end an operation early.
"""

from __future__ import annotations

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.channels import Rows
from ycsbpy.drivers.access import unsupported_call_error
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.drivers.named_text import TransactionTexts
from ycsbpy.drivers.sessions import NO_KEY_VALUE_API_MESSAGE
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Operation, Outcome, Phase, Result, error_name_for_exception
from ycsbpy.scenario.missing_awaits import detect_missing_awaits
from ycsbpy.scenario.step_executor import ScriptedOperationExecutor, bind_parameters, make_table_handle
from ycsbpy.scenario.traits import arguments_for_each_hook_call

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

    from ycsbpy.config import Config
    from ycsbpy.scenario.db import Db
    from ycsbpy.scenario.definition import AsyncUserFunction, RegisteredFunction, Scenario

    CommandCheck = Callable[[tuple[object, ...]], list[str] | None]

_MAX_SIMULATION_S = 2.0
_MAX_BYTES_WRITTEN_IN_DRY_RUN = 1 << 26
_APIS_NEEDING_REAL_SERVER = ("sql", "command")
ALL_DATABASE_APIS = frozenset({"keys", *_APIS_NEEDING_REAL_SERVER})
_ERRORS_INDICATING_SCRIPT_BUG = (
    error_name_for_exception("NameError"),
    error_name_for_exception("MissingAwaitError"),
    error_name_for_exception("NotSupportedError"),
    error_name_for_exception("UsageError"),
)
"""The errors that always mean a bug in the user's script. A dry run may excuse other errors, because its fake responses
could have caused them."""


class RecordedDatabaseCall(NamedTuple):
    """A database call that a dry run recorded, with its response."""

    name: str
    arguments: tuple[Any, ...]
    options: Mapping[str, Any]
    response: Any = None


class SimulatedOperation(NamedTuple):
    """An operation that a dry run simulated, with its database calls and its result."""

    name: str
    operation_number: int | None
    """The operation's sequence number, or ``None`` for setup and cleanup work, such as creating tables."""
    calls: list[RecordedDatabaseCall]
    result: Result
    needs_real_server: bool = False
    """Whether the simulated operation ended early because it needs a real server's response. This is not a failure."""

    @property
    def written_values_by_key(self) -> dict[bytes, bytes]:
        """The key-value pairs that the operation wrote."""
        pairs = {}
        for call in self.calls:
            if call.name == "put_many":
                (many,) = call.arguments
                pairs.update(many)
            elif call.name in ("put", "compare_and_swap"):
                key, *_, value = call.arguments
                pairs[key] = value
        return pairs


def failure_may_be_dry_run_artifact(operation: SimulatedOperation) -> bool:
    """Whether an operation's failure in a dry run may be caused by the simulated database, rather than by a bug in the
    scenario."""
    return (
        bool(operation.result.outcome and operation.calls)
        and operation.result.error not in _ERRORS_INDICATING_SCRIPT_BUG
    )


class DryRunSimulator:
    """Runs a scenario script's functions against an in-memory table instead of a real database. The data persists
    between calls."""

    def __init__(
        self,
        scenario: Scenario,
        config: Config,
        seed: int,
        calls: Collection[str] = ALL_DATABASE_APIS,
        check_command: CommandCheck | None = None,
    ) -> None:
        """Set up a dry run on an empty in-memory table. ``calls`` lists the APIs that the real database supports:
        ``keys``, ``sql`` or ``command``."""
        self._scenario, self._config, self._seed = scenario, config, seed
        self._calls: list[RecordedDatabaseCall] = []
        table = make_table_handle(scenario, config, MemoryDriver())
        recording = _CallRecordingProxy(table.backend, self._calls, table.is_raw_kv_mode, calls, check_command)
        has_server_apis = any(call in calls for call in _APIS_NEEDING_REAL_SERVER)
        # Only pure key-value databases have raw data. For an unknown database, assume what the scenario can run on.
        may_be_raw = scenario.has_transactions if calls == ALL_DATABASE_APIS else not has_server_apis
        is_raw = table.is_raw_kv_mode and may_be_raw
        self._table = replace(
            table, backend=recording, is_raw_kv_mode=is_raw, database="this database", is_dry_run=has_server_apis
        )
        self._loads_in_transactions = scenario.loads_in_blocks and "sql" in calls

    def simulate(
        self, step: RegisteredFunction, phase: Phase, numbers: Iterable[int], offset_ns: int = 0
    ) -> list[SimulatedOperation]:
        """Call a user's function against the in-memory database, once for each operation sequence number in
        ``numbers``, as if at ``offset_ns`` of the phase. Stops at a failure, or after 2 seconds or 64 MiB."""
        with ThreadPoolExecutor(1) as thread:  # this thread may run an event loop already
            return thread.submit(asyncio.run, self._simulate(step, phase, numbers, offset_ns)).result()

    def simulate_hook(self, step: RegisteredFunction) -> SimulatedOperation:
        """Call a user's setup function, such as the one that creates the tables, against the in-memory database, and
        return the recorded calls."""

        @wraps(step.function)
        async def function(db: object, _draw: object, **parameters: object) -> None:
            for item in arguments_for_each_hook_call(step, self._scenario, self._config):
                await step.function(db, *item, **parameters)

        (done,) = self.simulate(replace(step, function=function), Phase.LOAD, [0])
        return done._replace(operation_number=None)

    def simulate_loading_first_records(self) -> Iterator[SimulatedOperation]:
        """Simulate a minimal load: create the tables, write one record with each load function, and run the
        ``after_load`` functions."""
        scenario = self._scenario
        yield from map(self.simulate_hook, scenario.schema_steps.values())
        for step in scenario.load_steps:
            yield from self.simulate(step, Phase.LOAD, [0])
        yield from map(self.simulate_hook, scenario._after_load_steps.values())  # noqa: SLF001  hidden from users

    async def _simulate(
        self, step: RegisteredFunction, phase: Phase, numbers: Iterable[int], offset_ns: int
    ) -> list[SimulatedOperation]:
        function = bind_parameters(step, self._scenario, self._config)
        if isinstance(step.transaction, TransactionTexts):
            function = partial(_call_between, step.transaction, function)
            step = replace(step, transaction=False)
        seed = self._scenario._step_seed(step, self._seed)  # noqa: SLF001  hidden from users
        is_batch = self._loads_in_transactions and step in self._scenario.load_steps
        table = replace(self._table, backend=replace(self._table.backend, is_in_load_batch=is_batch))
        executor = ScriptedOperationExecutor(step, function, table, seed, phase)
        has_lookups = any(argument.name in self._scenario.lookups for argument in step.arguments)
        done, size, deadline = [], 0, time.monotonic() + _MAX_SIMULATION_S
        for number in numbers:
            self._calls.clear()
            operation = Operation(number, 0, b"")
            operation._set_time(offset_ns)  # noqa: SLF001  hidden from users
            try:
                with detect_missing_awaits():
                    async with asyncio.timeout(self._table.timeout_s):
                        result = await executor.execute(operation)
            except TimeoutError:
                result = Result(Outcome.FAILED, error="timeout", detail=f"{step.name} did not end within tikv.timeout")
            lacks_responses = has_lookups or any(call.name in _APIS_NEEDING_REAL_SERVER for call in self._calls)
            has_ended_early = bool(result.outcome) or any(call.name == "rollback" for call in self._calls)
            needs_server = lacks_responses and has_ended_early and result.error not in _ERRORS_INDICATING_SCRIPT_BUG
            if needs_server:
                result = Result(Outcome.OK)
            done.append(SimulatedOperation(step.name, number, self._calls.copy(), result, needs_server))
            size += sum(map(len, done[-1].written_values_by_key.values()))
            if result.outcome or size > _MAX_BYTES_WRITTEN_IN_DRY_RUN or time.monotonic() > deadline:
                break
        return done


async def _call_between(texts: TransactionTexts, function: AsyncUserFunction, db: Db, draw: object) -> None:
    """Send a transaction's own first and last statement as calls, so that a dry run shows them."""
    await db.sql_as(texts.begin.name, texts.begin.text)
    await function(db, draw)
    await db.sql_as(texts.end.name, texts.end.text)


@dataclass
class _CallRecordingProxy:
    """Forwards database calls to the in-memory table and records them. Rejects calls that the real database would not
    support."""

    wrapped_backend: Any
    calls: list[RecordedDatabaseCall]
    is_raw_kv_mode: bool
    supported_apis: Collection[str]
    command_validator: CommandCheck | None
    is_pessimistic: bool = False
    is_in_load_batch: bool = False
    """Whether the simulated calls are part of a bulk load's transaction.

    If so, this proxy has an ``end_record`` attribute, like a real bulk load. ``Db.transaction`` checks for that
    attribute to avoid beginning a nested transaction.
    """

    def begin(self, *, pessimistic: bool) -> _CallRecordingProxy:
        self.calls.append(RecordedDatabaseCall("begin", (), {"pessimistic": pessimistic}))
        return replace(
            self, wrapped_backend=self.wrapped_backend.begin(pessimistic=pessimistic), is_pessimistic=pessimistic
        )

    def __getattr__(self, name: str) -> Any:
        if name == "end_record" and not self.is_in_load_batch:
            raise AttributeError(name)
        if name not in _APIS_NEEDING_REAL_SERVER:
            if "keys" not in self.supported_apis and name.startswith(("get", "put", "delete", "scan", "compare")):
                if "sql" in self.supported_apis:
                    raise NotSupportedError(NO_KEY_VALUE_API_MESSAGE)
                instead = " or ".join(f"db.{call}(…)" for call in sorted(self.supported_apis))
                raise NotSupportedError(f"this database has no key-value API; write {instead}")
            return partial(self._forward_and_record, name)
        if name not in self.supported_apis:
            raise AttributeError(name)
        return partial(self._record_server_call, name)

    async def _record_server_call(self, name: str, *arguments: Any) -> Rows | None:
        if name == "command" and self.command_validator is not None:
            self.command_validator(*arguments)
        script = self.command_validator(arguments) if name == "sql" and self.command_validator is not None else None
        if script is None:
            self.calls.append(RecordedDatabaseCall(name, arguments, {}))
        else:
            self.calls += [RecordedDatabaseCall(name, (statement, ()), {}) for statement in script]
        return Rows() if name == "sql" else None

    async def _forward_and_record(self, name: str, *arguments: Any, **options: Any) -> Any:
        if options.get("ttl") and "sql" in self.supported_apis and self.supported_apis != ALL_DATABASE_APIS:
            raise unsupported_call_error("ttl in sql")
        if not self.is_raw_kv_mode and (name == "compare_and_swap" or options.get("ttl")):
            raise unsupported_call_error("swap" if name == "compare_and_swap" else "ttl")
        if name.endswith("_many"):
            arguments = (dict(arguments[0].items()) if name == "put_many" else list(arguments[0]),)
        response = await getattr(self.wrapped_backend, name)(*arguments, **options)
        options["lock"] = options.pop("for_update", False) and self.is_pessimistic
        self.calls.append(
            RecordedDatabaseCall(
                name, arguments, options, response.copy() if isinstance(response, dict | list) else response
            )
        )
        return response
