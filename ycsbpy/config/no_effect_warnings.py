"""Warnings about settings that have no effect.

Each warning carries the settings' names, which are saved in the run's report. ``ycsbpy sweep``, which compares runs
with different settings, uses them to avoid recommending a value that cannot have mattered.
"""


class NoEffectWarning(str):
    """A warning message about settings that have no effect. ``reasons`` maps each setting's name to the reason."""

    __slots__ = ("reasons",)
    reasons: dict[str, str]


def no_effect_warning(names: str | list[str], reason: str, text: str = "", *, where: str = "") -> NoEffectWarning:
    """Create a warning that settings have no effect. ``where`` is their origin, and ``text`` overrides the message."""
    names = [names] if isinstance(names, str) else names
    origin = f"{where}: " if where else ""
    warning = NoEffectWarning(text or f"{origin}{', '.join(names)}: has no effect: {reason}")
    warning.reasons = dict.fromkeys(names, reason)
    return warning
