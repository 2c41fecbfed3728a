"""Marks the properties that a resumed load has restored from its checkpoint."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.config.config import Config

__all__ = [
    "NOT_IDEMPOTENT_ERROR",
    "READ_MODIFY_WRITE_ERROR",
    "RESUME_ORIGIN",
    "RESUME_REWRITE_ORIGIN",
    "ResumeOrigin",
    "set_by_resume",
]


class ResumeOrigin(str):
    """The origin label of a property restored by ``--resume``. Code checks its type; the text is only for messages."""

    __slots__ = ()


RESUME_ORIGIN = ResumeOrigin("--resume")
RESUME_REWRITE_ORIGIN = ResumeOrigin("--resume, which repeats records")
"""The origin label of ``insertcount`` when a resumed scenario load rewrites records that may already exist."""
NOT_IDEMPOTENT_ERROR, READ_MODIFY_WRITE_ERROR = "not_repeatable", "changes_what_it_read"
"""The error names with which a resumed load rejects a non-idempotent statement and a read-modify-write of a key."""


def set_by_resume(config: Config, name: str) -> bool:
    return isinstance(config.origin(name), ResumeOrigin)
