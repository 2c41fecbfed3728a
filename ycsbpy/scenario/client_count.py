"""Provides the current phase's client count to a scenario's functions."""

from __future__ import annotations

from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = ["TOTAL_CLIENT_COUNT", "override_client_count"]

TOTAL_CLIENT_COUNT = ContextVar("all_clients", default=0)


@contextmanager
def override_client_count(count: int) -> Iterator[None]:
    """Make the user's functions receive ``count`` as their ``threadcount``, within the ``with`` block.

    Scripts assume that every client index is below ``threadcount``. The configured value would be too low when a phase
    runs extra clients, as in a capacity search.
    """
    token = TOTAL_CLIENT_COUNT.set(count)
    try:
        yield
    finally:
        TOTAL_CLIENT_COUNT.reset(token)
