"""The parameter ``index_first`` of the built-in scenarios ``oltp`` and ``tpcb``.

By default, they build an index in ``after_load``. With ``index_first``, they have no ``after_load``, so the parts of a
load need not wait for each other. That is also how earlier releases loaded them.
"""

from __future__ import annotations

from copy import copy
from typing import TYPE_CHECKING

from ycsbpy.scenario.model_identity import identity_of

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.load_config import LoadConfig

__all__ = ["for_load_in_parts", "implied_by_parts", "without_unused_after_load"]

_NAME = "index_first"
_IN_PARTS = "a load in parts"


def _earlier_values(config: LoadConfig) -> dict[str, str]:
    identity = identity_of(config.source)
    return {} if identity is None else dict(identity.earlier_values)


def without_unused_after_load(scenario: Scenario, config: LoadConfig) -> Scenario:
    if _NAME in _earlier_values(config) and config.boolean(_NAME):
        scenario = copy(scenario)
        scenario._after_load_steps = {}  # noqa: SLF001  hidden from users
    return scenario


def for_load_in_parts(config: LoadConfig) -> Config:
    """Give a partial load the parameters of earlier releases, because another part may be loaded by such a release, or
    with another ``recordcount``. The configuration of any other load is returned unchanged."""
    values = {name: text for name, text in _earlier_values(config).items() if not config.was_set(name)}
    if _NAME not in values or not config.dividing_property() or config.continues_load():
        return config
    adapted: Config = config
    for name, text in values.items():
        adapted = adapted.with_value(name, text, _IN_PARTS)
    used = ", ".join(f"{name}={text}" for name, text in values.items())
    return adapted.with_warning(f"a load in parts uses {used}; to keep the defaults, load with --workers")


def implied_by_parts(config: Config) -> list[str]:
    """The parameters that ``for_load_in_parts`` has set. They need not match those of an existing table, because their
    values work with every completely loaded table."""
    return [name for name in config.settings if config.origin(name) == _IN_PARTS]
