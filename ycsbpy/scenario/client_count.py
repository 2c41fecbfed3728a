"""Tells the functions of a scenario how many clients the current phase has."""

from __future__ import annotations

from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = ["ALL_CLIENTS", "counting_clients"]

ALL_CLIENTS = ContextVar("all_clients", default=0)


@contextmanager
def counting_clients(count: int) -> Iterator[None]:
    """Let ``with_parameters`` give this ``threadcount`` while the block runs. A phase can have more clients than the
    property says, such as a step of a search, and each ``db.client`` must be below that number."""
    token = ALL_CLIENTS.set(count)
    try:
        yield
    finally:
        ALL_CLIENTS.reset(token)
