"""The note that says what a scenario's load has created."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.own_tables import DatabaseObject
from ycsbpy.formats import Format

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = ["CreatedNote"]

FORMAT = Format("note of a scenario's tables", key="format")


@dataclass(frozen=True, slots=True)
class CreatedNote:
    tables: Mapping[str, str] = field(default_factory=dict)
    """The identities of the tables of ``tables=``."""
    objects: Sequence[DatabaseObject] = ()
    """What else the schema, ``after_load`` and ``before_run`` have created."""
    is_ready: bool = False
    """Whether the schema has ended without an error."""
    is_unfinished: bool = False
    """Whether a schema has begun, and its load has not lived to note what it has created."""
    was_left_empty: bool = False
    """Whether the last load has written nothing into ``tables``, so that it is no loss if they are empty."""
    lacks_objects: bool = False
    """Whether the load was that of a release before 0.6.0, which noted only ``tables``."""
    may_replace: bool = False
    """Whether ``dropdata`` has allowed the schema and ``after_load`` to replace what such a load has left."""
    sent: frozenset[str] | None = frozenset()
    """As ``Rights.sent_before``."""

    @classmethod
    def parse(cls, text: str, table: str) -> CreatedNote | None:
        """``None`` if the text is no such note. Raises ``NotSupportedError`` for a newer version."""
        try:
            stored = json.loads(text)
            FORMAT.version_of(stored, f"table {printable(table)}")
            return cls(
                tables={name: str(identity) for name, identity in stored["tables"].items()},
                objects=tuple(
                    DatabaseObject(*(str(each[member]) for member in DatabaseObject._fields))
                    for each in stored.get("objects", ())
                ),
                is_ready=bool(stored.get("ready")),
                is_unfinished=bool(stored.get("unfinished")),
                was_left_empty=bool(stored.get("empty")),
                lacks_objects=not stored.get("whole"),
                may_replace=bool(stored.get("replace")),
                sent=None if stored.get("sent") is None else frozenset(map(str, stored["sent"])),
            )
        except (AttributeError, KeyError, TypeError, ValueError, RecursionError):
            return None

    def text(self) -> str:
        """The form in which it is stored."""
        note = {**FORMAT.marker, "tables": self.tables, "objects": [each._asdict() for each in self.objects]}
        note |= {"ready": self.is_ready, "unfinished": self.is_unfinished, "whole": not self.lacks_objects}
        note["empty"] = self.was_left_empty
        return json.dumps(
            note | {"replace": self.may_replace, "sent": None if self.sent is None else sorted(self.sent)}
        )
