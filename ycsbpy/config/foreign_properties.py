"""Properties that ycsbpy only passes on, because a binding of go-ycsb does not declare its own."""

from difflib import get_close_matches
from typing import TYPE_CHECKING

from ycsbpy.config.go_ycsb import ANY_PROPERTY_NAME
from ycsbpy.config.masking import is_secret, resembles_secret_name
from ycsbpy.config.property_class import Property, Section
from ycsbpy.config.property_hints import guess_property
from ycsbpy.config.values import Kind

if TYPE_CHECKING:
    from collections.abc import Mapping

ANY_PROPERTY = Property(ANY_PROPERTY_NAME, Kind.TEXT, None, "", ignored="it stands for the binding's own properties")
"""A driver that declares this gets each property that ycsbpy does not know, or ignores."""
_NEVER_PASSED_ON = ("command", "dotransactions")
_FLAGS_WITHOUT_PROPERTY = ("go-ycsb", "workers", "report", "json", "baseline", "junit")
_MIN_TYPO_SIMILARITY = 0.85


class ForeignProperty(Property):
    """A property of a binding, with the user's spelling."""

    def __post_init__(self) -> None:
        """Accept any name, as go-ycsb does."""


def is_foreign(entry: Property | None) -> bool:
    """Whether a property belongs to the binding, given ycsbpy's definition of it."""
    return entry is None or (entry.section is Section.PEERS and entry.name not in (*_NEVER_PASSED_ON, "dropdata"))


def define_foreign_property(name: str) -> ForeignProperty:
    is_misspelt_secret = resembles_secret_name(name) and not is_secret(name)  # the others are masked by their names
    return ForeignProperty(name, Kind.TEXT, None, "A property of the binding.", secret=is_misspelt_secret)


def near_miss_hint(name: str, table: Mapping[str, Property]) -> str:
    """Return a hint if an unknown name is almost one of ycsbpy's, or else an empty string."""
    if (flag := name.lower().replace("_", "-")) in _FLAGS_WITHOUT_PROPERTY:
        return f"did you mean --{flag}?"
    ours = {known: entry for known, entry in table.items() if not entry.ignored and entry.section is not Section.TIKV}
    guesses = [guess_property(name, ours), *get_close_matches(name.lower(), ours, cutoff=_MIN_TYPO_SIMILARITY)]
    return next((f'did you mean "{guess}"?' for guess in guesses if guess in ours), "")
