"""The topics of those details that a page shows in a place of their own. A topic's value is its title."""

from __future__ import annotations

from enum import StrEnum

__all__ = ["Topic"]


class Topic(StrEnum):
    CALLS = "Calls"
    EXPECTED = "Expected"
    EVENTS = "Events"
    DATA = "Data"
    ERRORS = "Errors"
    OBJECTIVES = "SLOs"
    PLAN_CACHE = "Plan cache"
    SERVER = "Server"
    CLUSTER = "Cluster"
    DRIVER = "Driver"
    LIBRARY = "Library"
    COMMAND = "Command"
