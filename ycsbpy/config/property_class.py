"""The class ``Property``: the name, type, default, meaning and unsupported values of a property.

All properties are listed in ``properties``. Drivers declare their own properties with the same class.
"""

from __future__ import annotations

import enum
import re
from dataclasses import dataclass

from ycsbpy.config.values import Bounds, Kind, Value, parse_value
from ycsbpy.deprecated import current_driver

__all__ = ["Property", "Refusal", "Section", "Tool"]

_NAME = re.compile(r"[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*(\.\*)?")


class Tool(enum.Enum):
    """Other tools that have a property."""

    GO = "go-ycsb"
    JAVA = "YCSB"


class Section(enum.Enum):
    """The sections of the documentation, in order."""

    RECORDS = "The table and its records"
    OPERATIONS = "Operations"
    RUN = "The run"
    MEASUREMENT = "Measurement and output"
    TIKV = "TiKV"
    DRIVER = "Drivers"
    PEERS = "Known from other tools, without effect here"


@dataclass(frozen=True, slots=True)
class Refusal:
    """Values that exist in other tools but not in this version: the given ``values``, or all except the default."""

    sentence: str
    values: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Property:
    """A property. ``default`` and ``example`` are written as in a properties file; None as default means unset.

    Raises ``ValueError`` for an invalid name or default.
    """

    name: str
    kind: Kind
    default: str | None
    meaning: str
    section: Section = Section.DRIVER
    tools: tuple[Tool, ...] = ()
    choices: tuple[str, ...] = ()
    aliases: tuple[tuple[str, str], ...] = ()
    """Alternative spellings of values: (alternative, value)."""
    minimum: float | None = None
    """The smallest allowed number, or the smallest length of a text or list. ``maximum`` is the largest; both are
    inclusive."""
    maximum: float | None = None
    flag: str = ""
    """The command-line flag that sets it."""
    example: str = ""
    unset: str = ""
    """What applies while the property is unset."""
    differs: str = ""
    """Why the default differs from that of the other tools."""
    refused: tuple[Refusal, ...] = ()
    ignored: str = ""
    """Why the property has no effect; empty if it has one."""
    extensible: bool = False
    """Whether ``load_config(extra=…)`` may add choices."""
    secret: bool = False
    """Whether the value is always masked. Names such as ``db.password`` imply this."""
    affects_result: bool = True
    """Whether it changes what is measured. A comparison then names runs that differ in it."""

    def __post_init__(self) -> None:
        if not _NAME.fullmatch(self.name):
            raise ValueError(f'"{self.name}" cannot be the name of a property')
        if self.kind is Kind.CHOICE and not self.choices:
            raise ValueError(f"{self.name}: a choice needs choices")
        if self.default is not None:
            try:
                self.parse(self.default)
            except ValueError as error:
                raise ValueError(f"{self.name}: its default {error}") from None

    def parse(self, text: str) -> Value:
        """Parse `text`. Raises ``ValueError`` with a reason that continues a sentence after the property's name."""
        if self.aliases:
            text = current_driver(text.strip()) if self.name == "tikv.driver" else text.strip()
            text = next((value for alias, value in self.aliases if alias.lower() == text.lower()), text)
        return parse_value(self.kind, text, Bounds(self.choices, self.minimum, self.maximum))

    @property
    def default_value(self) -> Value | None:
        return None if self.default is None else self.parse(self.default)

    def refusal(self, value: Value) -> str:
        """Why `value` is not supported; empty if it is."""
        for entry in self.refused:
            if value in entry.values if entry.values else value != self.default_value:
                return entry.sentence
        return ""
