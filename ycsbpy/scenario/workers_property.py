"""The ``workers`` property, which sets how many processes run a scenario."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind

if TYPE_CHECKING:
    from ycsbpy.config import Config

__all__ = ["AUTO_WORKERS", "WORKERS_PROPERTY", "make_worker_count_property", "workers_setting"]

AUTO_WORKERS = "auto"
WORKERS_PROPERTY = "workers"
"""The name of the setting for the number of worker processes. If a script or a driver defines its own ``workers``
setting, that one takes precedence."""
_WORKERS_HELP = "How many worker processes run the scenario if --workers is not given: a number or auto."


class _WorkersProperty(Property):
    """The built-in ``workers`` setting. It has its own class so that ``isinstance`` can distinguish it from a
    user-defined setting with the same name."""

    __slots__ = ()


def make_worker_count_property(*, is_stateless: bool) -> Property:
    """Create the ``workers`` property, which sets the number of processes that run a scenario.

    The default is ``auto`` for a stateless scenario. For any other it is 1, because the scenario may rely on global
    variables, which processes do not share.
    """
    return _WorkersProperty(
        WORKERS_PROPERTY, Kind.TEXT, AUTO_WORKERS if is_stateless else "1", _WORKERS_HELP, affects_result=False
    )


def workers_setting(config: Config) -> str | None:
    """Return the scenario's ``workers`` setting, a number or ``auto``; ``None`` if there is no such property."""
    entry = config.properties.get(WORKERS_PROPERTY)
    return config.text(WORKERS_PROPERTY) if isinstance(entry, _WorkersProperty) else None
