"""The note that says what a scenario's load has created."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.own_tables import DatabaseObject
from ycsbpy.formats import Format

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = ["CreatedNote", "Stage", "parse_object"]

FORMAT = Format("note of a scenario's tables", key="format")


class Stage(Enum):
    """How far the schema has come."""

    NONE = auto()
    """It has failed, or its tables are being dropped."""
    BEGUN = auto()
    """Its load has not yet noted what it has created, and may have been killed."""
    READY = auto()


@dataclass(frozen=True, slots=True)
class CreatedNote:
    tables: Mapping[str, str] = field(default_factory=dict)
    """The identities of the tables of ``tables=``."""
    objects: Sequence[DatabaseObject] = ()
    """What else the schema and ``after_load`` have created."""
    stage: Stage = Stage.NONE
    lacks_objects: bool = False
    """Whether the load was that of a release before 0.6.0, which noted only ``tables``."""
    was_left_empty: bool = False
    """Whether the last load has written nothing into ``tables``, so that it is no loss if they are empty."""
    sent: frozenset[str] | None = frozenset()
    """As ``Rights.sent_before``."""
    mistaken: frozenset[str] = frozenset()
    """As ``Rights.mistaken``, after the schema."""
    checksums: Mapping[str, str] | None = field(default_factory=dict)
    """Of the source code of ``schema`` and of ``after_load``, when these last ran. ``None`` in a note of a release
    before 0.7.0, which may list objects of the user (``released_notes.py``)."""
    planned_tables: Sequence[str] = ()
    """The names of ``tables=``, while the schema is creating them."""
    planned_properties: Mapping[str, str] = field(default_factory=dict)
    """The sizes and parameters that the user gave to the load, in case it stops before it stores its manifest."""

    @property
    def is_ready(self) -> bool:
        return self.stage is Stage.READY

    @classmethod
    def parse(cls, text: str, table: str) -> CreatedNote | None:
        """``None`` if the text is no such note. Raises ``NotSupportedError`` for a newer version."""
        try:
            stored = json.loads(text)
            FORMAT.version_of(stored, f"table {printable(table)}")
            return cls(
                tables={name: str(identity) for name, identity in stored["tables"].items()},
                objects=tuple(map(parse_object, stored.get("objects", ()))),
                stage=_stage_of(stored),
                # With "replace", 0.6.0 has cleared "whole" even if nothing had been loaded.
                lacks_objects=not (stored.get("whole") or stored.get("replace")),
                was_left_empty=bool(stored.get("empty")),
                mistaken=frozenset(map(str, stored.get("mistaken", ()))),
                checksums=None if stored.get("checksums") is None else dict(stored["checksums"]),
                sent=None if stored.get("sent") is None else frozenset(map(str, stored["sent"])),
                planned_tables=tuple(map(str, stored.get("planned_tables", ()))),
                planned_properties={name: str(text) for name, text in stored.get("planned_properties", {}).items()},
            )
        except (AttributeError, KeyError, TypeError, ValueError, RecursionError):
            return None

    def text(self) -> str:
        """The form in which it is stored."""
        members = {
            "tables": self.tables,
            "objects": [each._asdict() for each in self.objects],
            "ready": self.is_ready,
            "unfinished": self.stage is Stage.BEGUN,
            "whole": not self.lacks_objects,
            "empty": self.was_left_empty,
            "sent": None if self.sent is None else sorted(self.sent),
            "mistaken": sorted(self.mistaken),
            "checksums": self.checksums,
            "planned_tables": self.planned_tables if self.stage is Stage.BEGUN else (),
            "planned_properties": self.planned_properties,
        }
        return json.dumps(FORMAT.marker | members)


def parse_object(stored: Mapping[str, object]) -> DatabaseObject:
    return DatabaseObject(*(str(stored[member]) for member in DatabaseObject._fields))


def _stage_of(stored: Mapping[str, object]) -> Stage:
    if stored.get("ready"):
        return Stage.READY
    return Stage.BEGUN if stored.get("unfinished") else Stage.NONE
