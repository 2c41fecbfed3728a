"""Provides the current phase's client count to a scenario's functions."""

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
    """Override the ``threadcount`` that scenario functions receive, within the ``with`` block.

    A phase, such as a step of a capacity search, can have more clients than configured, and ``db.client`` must stay
    below ``threadcount``.
    """
    token = ALL_CLIENTS.set(count)
    try:
        yield
    finally:
        ALL_CLIENTS.reset(token)
