"""Marks the properties that a resumed load has restored from its checkpoint."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.config.config import Config

__all__ = ["CHANGES_KEY", "NOT_IDEMPOTENT_ERROR", "RESUME", "RESUME_REWRITE_ORIGIN", "Resumed", "set_by_resume"]


class Resumed(str):
    """The origin label of a property restored by ``--resume``. Code checks its type; the text is only for messages."""

    __slots__ = ()


RESUME = Resumed("--resume")
RESUME_REWRITE_ORIGIN = Resumed("--resume, which repeats records")
"""The origin label of ``insertcount`` when a resumed scenario load rewrites records that may already exist."""
NOT_IDEMPOTENT_ERROR, CHANGES_KEY = "not_repeatable", "changes_what_it_read"
"""The error names with which a resumed load rejects a non-idempotent statement and a read-modify-write of a key."""


def set_by_resume(config: Config, name: str) -> bool:
    return isinstance(config.origin(name), Resumed)
