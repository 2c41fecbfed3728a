"""Parses the names of latency series, such as ``READ`` (successful reads) and ``READ-FAILED``."""

from __future__ import annotations

__all__ = ["denotes_successful_operations", "operation_name_of"]


def operation_name_of(series_name: str) -> str:
    """Return the kind of operation that a series counts: ``READ`` for both ``READ`` and ``READ-FAILED``."""
    kind, _, _ = series_name.partition("-")
    return kind


def denotes_successful_operations(series_name: str) -> bool:
    """Whether a series counts successful operations. ``TOTAL`` does."""
    return "-" not in series_name
