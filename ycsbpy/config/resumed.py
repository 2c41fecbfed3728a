"""Marks the properties that a continued load has taken from its stored progress."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.config.config import Config

__all__ = ["CHANGES_KEY", "NOT_REPEATABLE", "REPEATS", "RESUME", "Resumed", "set_by_resume"]


class Resumed(str):
    """The origin of such a property. Its text is only for messages."""

    __slots__ = ()


RESUME = Resumed("--resume")
REPEATS = Resumed("--resume, which repeats records")
"""The origin of ``insertcount`` in a scenario's load whose records may be in the database already."""
NOT_REPEATABLE, CHANGES_KEY = "not_repeatable", "changes_what_it_read"
"""The errors with which such a load refuses a statement or command, and a call on keys."""


def set_by_resume(config: Config, name: str) -> bool:
    return isinstance(config.origin(name), Resumed)
