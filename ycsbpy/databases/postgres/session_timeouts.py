"""Restricts the timeouts in ``pg.options`` to a run's clients, because they would break loads and metadata queries."""

import re

__all__ = ["describe_timeouts", "disable_timeouts"]

_TIMEOUT_OPTION_PATTERN = re.compile(
    r"(?<!\S)(?:-c\s*|--)(?P<setting>(?P<timeout>[\w-]*(?:statement|lock|transaction|session)(?<!deadlock).timeout)"
    r"=(?!0(?!\S))(?:\\.|\S)+)",
    re.IGNORECASE,
)


def disable_timeouts(options: str) -> str:
    """Return the libpq ``options`` string with each timeout set to 0, for loads and metadata queries. The timeouts are
    not simply removed, because the role's default timeouts would then apply."""
    return _TIMEOUT_OPTION_PATTERN.sub(r"-c \g<timeout>=0", options)


def describe_timeouts(options: str) -> str:
    return "; ".join(f"{found['setting']} (only in runs)" for found in _TIMEOUT_OPTION_PATTERN.finditer(options))
