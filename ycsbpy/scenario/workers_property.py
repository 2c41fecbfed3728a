"""The ``workers`` property, which sets how many processes run a scenario."""

from typing import TYPE_CHECKING

from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind

if TYPE_CHECKING:
    from ycsbpy.config import Config

AUTO_WORKERS_KEYWORD = "auto"
WORKERS_PROPERTY = "workers"
"""The name of the setting for the number of worker processes. If a script or a driver defines its own ``workers``
setting, that one takes precedence."""
_WORKERS_HELP = "How many worker processes run the scenario if --workers is not given: a number or auto."


class _WorkersProperty(Property):
    """The built-in ``workers`` setting. It has its own class so that ``isinstance`` can distinguish it from a
    user-defined setting with the same name."""

    __slots__ = ()


def make_worker_count_property(*, is_stateless: bool) -> Property:
    """Define the ``workers`` setting: the number of processes that run a scenario script.

    The default is 1, because the script may rely on global variables, which processes do not share. If the script
    declares that it keeps no such state (``is_stateless``), the default is ``auto``.
    """
    return _WorkersProperty(
        WORKERS_PROPERTY, Kind.TEXT, AUTO_WORKERS_KEYWORD if is_stateless else "1", _WORKERS_HELP, affects_result=False
    )


def workers_setting(config: Config) -> str | None:
    """Return the configured number of worker processes, or ``"auto"``. Return ``None`` if the workload lacks the
    built-in ``workers`` setting."""
    entry = config.properties.get(WORKERS_PROPERTY)
    return config.text(WORKERS_PROPERTY) if isinstance(entry, _WorkersProperty) else None
