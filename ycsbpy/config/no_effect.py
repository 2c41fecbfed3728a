"""Warnings about settings without effect. A report stores their facts, so that a sweep does not rank such values."""

from __future__ import annotations

__all__ = ["NoEffectWarning", "no_effect"]


class NoEffectWarning(str):
    """The text of a warning. ``reasons`` says why each of its settings has no effect."""

    __slots__ = ("reasons",)
    reasons: dict[str, str]


def no_effect(names: str | list[str], reason: str, text: str = "", *, where: str = "") -> NoEffectWarning:
    """Make the warning for settings that were made in ``where``. A ``text`` replaces the usual sentence."""
    names = [names] if isinstance(names, str) else names
    origin = f"{where}: " if where else ""
    warning = NoEffectWarning(text or f"{origin}{', '.join(names)}: has no effect: {reason}")
    warning.reasons = dict.fromkeys(names, reason)
    return warning
