"""Disables the user's timeouts in ``pg.options``, such as ``statement_timeout``, for loads and metadata queries. The
timeouts are meant for the measured workload, and would abort this slower work."""

import re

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
