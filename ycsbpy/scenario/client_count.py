"""Provides the current phase's client count, and each client's number, to a scenario's functions."""

from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

TOTAL_CLIENT_COUNT = ContextVar("all_clients", default=0)
CLIENT_NUMBER = ContextVar("client_number", default=0)
"""The number of the current client. Each client is a task, and tasks that an operation starts inherit the number."""


@contextmanager
def override_client_count(count: int) -> Iterator[None]:
    """Temporarily override the number of clients (``threadcount``) that the user's scenario script receives.

    Scripts rely on each client's index being below ``threadcount``. That must hold even if more clients run than were
    configured, as in a search for the maximum throughput.
    """
    token = TOTAL_CLIENT_COUNT.set(count)
    try:
        yield
    finally:
        TOTAL_CLIENT_COUNT.reset(token)
