"""Chooses the varied setting whose values a sweep compares. ``settings`` has the varied values of each variant."""

from typing import TYPE_CHECKING

from ycsbpy.report.sweep.comparability import choose_side_setting, find_side_setting

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


def choose_sides(settings: Sequence[Mapping[str, str]], *, is_interleaved: bool) -> tuple[str, list[str]]:
    """Return the setting whose values are compared, and a warning if it is not the one that the user has put first."""
    first, other = choose_side_setting(settings, is_interleaved=is_interleaved), find_side_setting(settings)
    can_take_turns = {name: can_give_sides(name, settings, is_interleaved=True) for name in (first, other)}
    if is_interleaved and not can_take_turns[first] and can_take_turns[other]:
        return other, [f"--interleave needs exactly two sides, so the values of {first} are not compared"]
    return first, []


def can_give_sides(name: str, settings: Sequence[Mapping[str, str]], *, is_interleaved: bool) -> bool:
    """Return whether a setting has several values, and exactly two for turns."""
    count = len({each.get(name) for each in settings})
    return count == 2 if is_interleaved else count > 1
