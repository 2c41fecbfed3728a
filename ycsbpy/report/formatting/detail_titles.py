"""The titles of the result details that HTML reports treat specially, for example by giving them a section."""

from __future__ import annotations

from enum import StrEnum

__all__ = ["DetailTitle"]


class DetailTitle(StrEnum):
    CALLS = "Calls"
    EXPECTED = "Expected"
    EVENTS = "Events"
    DATA = "Data"
    ERRORS = "Errors"
    SLOS = "SLOs"
    PLAN_CACHE = "Plan cache"
    SERVER = "Server"
    CLUSTER = "Cluster"
    DRIVER = "Driver"
    LIBRARY = "Library"
    COMMAND = "Command"
