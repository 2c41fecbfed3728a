"""The class ``Property``, which defines a configuration property: its name, type, default and description.

All properties are listed in the module ``properties``. Drivers and workloads declare their own with this class.
"""

from __future__ import annotations

import enum
import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.values import Bounds, Kind, Value, format_value, parse_value

if TYPE_CHECKING:
    from ycsbpy.flag import Flag

ENDLESS = "inf"
"""The ``maxexecutiontime`` of a run that lasts until it is stopped. It stays a word, because JSON has no infinity."""
AUTO_CLIENTS = "auto"
"""The value of ``threadcount`` with which clients start on demand."""
MAX_CLIENTS = 100_000

_PROPERTY_NAME_PATTERN = re.compile(r"[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*(\.\*)?")


class Tool(enum.Enum):
    """The other YCSB implementations: go-ycsb and Java YCSB. Used to document which of them accept each property."""

    GO = "go-ycsb"
    JAVA = "YCSB"


class Section(enum.Enum):
    """The sections of the manual's list of properties, in order.

    ``PEERS`` has the properties of go-ycsb and Java YCSB that ycsbpy accepts but ignores. It is unrelated to Raft
    peers.
    """

    RECORDS = "The table and its records"
    OPERATIONS = "Operations"
    RUN = "The run"
    MEASUREMENT = "Measurement and output"
    TIKV = "TiKV"
    DRIVER = "Drivers"
    PEERS = "Known from other tools, without effect here"


class Role(enum.Enum):
    """What a property changes. This decides whether a manifest stores it, and whether its values can be ranked.

    Each of ycsbpy's own properties that affects results declares a role. A driver's properties have none, and are
    treated like ``CLIENT``, because they cannot change which records and operations are generated. Those of a
    ``Workload`` class get the role ``RECORDS``, because they may change anything.
    """

    KEYS = "shapes the keys"
    RECORDS = "sets the number or the shape of the records"
    LOAD = "shapes the loaded values; a run may write other ones"
    WORK = "changes the operations of a run"
    CLIENT = "only changes how the same work is done"


@dataclass(frozen=True, slots=True)
class Refusal:
    """A rule that rejects property values which other tools support but ycsbpy does not.

    - ``sentence``: the error message.
    - ``values``: the values to reject. If empty, only the property's default is accepted.
    """

    sentence: str
    values: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Property:
    """The definition of a configuration property: its name, type (``kind``), default and description (``meaning``).

    - ``default``, ``example``: written as in a properties file. A default of None means unset.
    - ``section``: where the manual lists the property.
    - ``tools``: the other YCSB implementations that have this property.
    - ``refused``: rules that reject values which ycsbpy does not implement.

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
    """The command-line flag that sets the property."""
    example: str = ""
    unset: str = ""
    """A description of the behaviour when the property is unset."""
    differs: str = ""
    """The reason why the default differs from YCSB's or go-ycsb's."""
    refused: tuple[Refusal, ...] = ()
    ignored: str = ""
    """Why the property has no effect; empty if it has one."""
    extensible: bool = False
    """Whether a driver may redefine this property, for example to add choices (``load_config(extra=…)``)."""
    secret: bool = False
    """Whether the value is always masked in output. A property named like ``db.password`` is masked even without
    this."""
    affects_result: bool = True
    """Whether the property affects measurements. If so, a comparison points out runs with different values."""
    _flag: Flag | None = field(default=None, repr=False, compare=False, kw_only=True)
    """Declares the flag of one of ycsbpy's own properties. ``flag`` is then its name."""
    _role: Role | None = field(default=None, repr=False, compare=False, kw_only=True)
    _applies_to_probes: bool = field(default=True, repr=False, compare=False, kw_only=True)
    """False if the probes of ``--check-writes`` need the default, as with an expiry time or a limit on connections."""

    def __post_init__(self) -> None:
        if self._flag is not None:
            object.__setattr__(self, "flag", self._flag.name)
        if not _PROPERTY_NAME_PATTERN.fullmatch(self.name):
            raise ValueError(f'"{self.name}" cannot be the name of a property')
        if not isinstance(self.kind, Kind):
            raise ValueError(f"{self.name}: its kind must be one such as Kind.INT or Kind.TEXT, not {self.kind!r}")
        if self.default is not None and not isinstance(self.default, str):  # such as 7000 instead of "7000"
            object.__setattr__(self, "default", format_value(self.default))
        if self.kind is Kind.CHOICE and not self.choices:
            raise ValueError(f"{self.name}: a choice needs choices")
        if self.default is not None:
            try:
                self.parse(self.default)
            except ValueError as error:
                raise ValueError(f"{self.name}: its default {error}") from None

    def parse(self, text: str) -> Value:
        """Parse `text` as a value of this property.

        Raises ``ValueError`` with a message such as "is empty", to which the caller prepends the property's name.
        """
        if self.aliases:
            text = text.strip()
            text = next((value for alias, value in self.aliases if alias.lower() == text.lower()), text)
        if self.name == "threadcount" and text.strip().lower() == AUTO_CLIENTS:
            return AUTO_CLIENTS
        if self.name == "maxexecutiontime" and text.strip().lower() == ENDLESS:
            return ENDLESS
        if self.name == "target" and text.strip().endswith("%"):
            raise ValueError("is a rate per second, not a share; ycsbpy capacity finds the highest one")
        if self.name == "scanlengthdistribution" and text.strip().lower() == "constant":
            raise ValueError("is not one of its choices; for one length, set minscanlength and maxscanlength to it")
        return parse_value(self.kind, text, Bounds(self.choices, self.minimum, self.maximum))

    @property
    def default_value(self) -> Value | None:
        return None if self.default is None else self.parse(self.default)

    def refusal(self, value: Value) -> str:
        """Return the reason why `value` is unsupported, or an empty string if it is supported."""
        for entry in self.refused:
            if value in entry.values if entry.values else value != self.default_value:
                return entry.sentence
        return ""
