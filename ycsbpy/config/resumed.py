"""Marks the properties that a continued load has taken from its stored progress."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.config.config import Config

__all__ = ["RESUME", "Resumed", "set_by_resume"]


class Resumed(str):
    """The origin of such a property. Its text is only for messages."""

    __slots__ = ()


RESUME = Resumed("--resume")


def set_by_resume(config: Config, name: str) -> bool:
    return isinstance(config.origin(name), Resumed)
