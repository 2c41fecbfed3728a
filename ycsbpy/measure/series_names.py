"""Parses the names of latency series, such as ``READ`` (successful reads) and ``READ-FAILED``."""

_OUTCOME_SUFFIXES = ("-NOT_FOUND", "-FAILED", "-UNKNOWN")


def split_series_name(series_name: str) -> tuple[str, str]:
    """Return the kind of operation, which may contain hyphens, and the name of the outcome, or "" for success."""
    if not series_name.endswith(_OUTCOME_SUFFIXES):
        return series_name, ""
    kind, _, outcome = series_name.rpartition("-")
    return kind, outcome


def operation_name_of(series_name: str) -> str:
    """Return the kind of operation that a series counts: ``READ`` for both ``READ`` and ``READ-FAILED``."""
    kind, _ = split_series_name(series_name)
    return kind


def denotes_successful_operations(series_name: str) -> bool:
    """Whether a series counts successful operations. ``TOTAL`` does."""
    return not series_name.endswith(_OUTCOME_SUFFIXES)
