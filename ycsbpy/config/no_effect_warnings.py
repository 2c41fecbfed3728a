"""Warnings about settings that have no effect.

Reports store the names of such settings. If ``ycsbpy sweep`` varies one of them, any difference is noise, so no value
is declared the best.
"""

from __future__ import annotations

__all__ = ["NoEffectWarning", "PropertyWarning", "no_effect_warning"]


class PropertyWarning(str):
    """A warning message. ``names`` has the properties that the warning is about."""

    __slots__ = ("names",)
    names: tuple[str, ...]


class NoEffectWarning(PropertyWarning):
    """A warning message about settings that have no effect. ``reasons`` maps each setting's name to the reason."""

    __slots__ = ("reasons",)
    reasons: dict[str, str]


def no_effect_warning(names: str | list[str], reason: str, text: str = "", *, where: str = "") -> NoEffectWarning:
    """Create a warning that settings have no effect. ``where`` is their origin, and ``text`` overrides the message."""
    names = [names] if isinstance(names, str) else names
    origin = f"{where}: " if where else ""
    warning = NoEffectWarning(text or f"{origin}{', '.join(names)}: has no effect: {reason}")
    warning.names = tuple(names)
    warning.reasons = dict.fromkeys(names, reason)
    return warning
