"""Refuses what cannot work in MongoDB, before anything is written."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection

__all__ = ["statement_bytes"]

_FIELD_BYTES = 7
"""What BSON adds to the name and the value of a binary field."""
_FRAME_BYTES = 64
"""The most that a statement adds to its key and fields."""


def statement_bytes(key_bytes: int, fields: Collection[str], value_bytes: int) -> int:
    """The most bytes of a statement that writes such a record."""
    return _FRAME_BYTES + key_bytes + len("".join(fields).encode()) + _FIELD_BYTES * len(fields) + value_bytes
