"""The property ``workers``, by which a scenario says how many processes run it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind

if TYPE_CHECKING:
    from ycsbpy.config import Config

__all__ = ["AUTO", "WORKERS", "workers_of", "workers_property"]

AUTO = "auto"
WORKERS = "workers"
"""A property of each scenario, unless a parameter or a driver's property has this name."""
_ABOUT_WORKERS = "How many worker processes run the scenario if --workers is not given: a number or auto."


def workers_property(*, is_stateless: bool) -> Property:
    """Declare the property. Only a stateless scenario is known to count nothing in a global variable."""
    return Property(WORKERS, Kind.TEXT, AUTO if is_stateless else "1", _ABOUT_WORKERS, affects_result=False)


def workers_of(config: Config) -> str | None:
    """The processes that a scenario's property asks for: a number or ``auto``. ``None`` without that property."""
    entry = config.properties.get(WORKERS)
    return config.text(WORKERS) if entry is not None and entry.meaning == _ABOUT_WORKERS else None
