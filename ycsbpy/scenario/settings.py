"""Says where a scenario, or a setting for TiKV, means something else on the database of a job."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config import Rank

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config import Config
    from ycsbpy.drivers.capabilities import Capabilities
    from ycsbpy.scenario.definition import Scenario

__all__ = ["scenario_warnings", "unused_defaults"]

_NAMED_ELSEWHERE = ("tikv.pd",)
_FOR_KEYS = ("tikv.pessimistic",)
"""The calls on keys honour these on every database."""


def scenario_warnings(scenario: Scenario, config: Config, database: str, capabilities: Capabilities) -> Iterator[str]:
    has_raw_calls = capabilities.scenario_calls == {"keys"}
    is_raw = has_raw_calls and config.text("tikv.type") == "raw"
    if is_raw and scenario.has_transactions:
        yield "tikv.type=raw: the scenario's transactions run as single calls, neither atomic nor isolated"
    if capabilities.needs_tikv or not capabilities.has_server:
        return
    for name in _without_effect(scenario, config, capabilities):
        if not config.is_example(name):
            yield f"{name}: has no effect: it is for TiKV, not for {database}"
    if not capabilities.locks_keys and not is_raw and _is_pessimistic(scenario, config):
        yield f"{database} has no locks: a pessimistic transaction does not wait, but is repeated after a conflict"


def unused_defaults(scenario: Scenario, config: Config, capabilities: Capabilities) -> list[str]:
    """The properties that the scenario itself sets for TiKV, and that mean nothing here. Results leave them out."""
    if capabilities.needs_tikv or not capabilities.has_server:
        return []
    return [name for name in _without_effect(scenario, config, capabilities) if config.is_example(name)]


def _without_effect(scenario: Scenario, config: Config, capabilities: Capabilities) -> Iterator[str]:
    """The properties for TiKV that are set, and that another server ignores."""
    honoured = {*_NAMED_ELSEWHERE}
    if "keys" in capabilities.scenario_calls and not scenario.tables:
        honoured.update(_FOR_KEYS)
    if capabilities.scenario_calls == {"keys"}:
        honoured.add("tikv.type")
    for name in config.settings:
        is_for_tikv = name.startswith("tikv.") or name == "scenario.readtimestamps"
        if is_for_tikv and name not in honoured and config.rank(name) >= Rank.FILE:
            yield name


def _is_pessimistic(scenario: Scenario, config: Config) -> bool:
    return config.boolean("tikv.pessimistic") or any(step.transaction == "pessimistic" for step in scenario.steps)
