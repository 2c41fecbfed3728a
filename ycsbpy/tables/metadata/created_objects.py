"""The metadata entry that lists the database objects created by a scenario's load."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import DatabaseObject
from ycsbpy.formats import VersionedFormat

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

CREATED_DB_OBJECTS_JSON_FORMAT = VersionedFormat("note of a scenario's tables", version_key="format")


class SchemaCreationState(Enum):
    """The progress of creating a scenario's schema."""

    NOT_CREATED = auto()
    """There is no usable schema: its creation failed, or its tables are being dropped."""
    IN_PROGRESS = auto()
    """Schema creation has started, but is not known to have finished. It is still running, or the process was
    killed."""
    READY = auto()


@dataclass(frozen=True, slots=True)
class CreatedObjects:
    """The stored list of the tables and other objects that a scenario has created, and therefore owns."""

    table_ids_by_name: Mapping[str, str] = field(default_factory=dict)
    """Maps the name of each created table to its identity, such as PostgreSQL's OID. The identity distinguishes it from
    a later table of the same name."""
    objects: Sequence[DatabaseObject] = ()
    """The objects besides the declared tables, such as indexes and views, that the scenario's ``schema`` and
    ``after_load`` hooks have created."""
    schema_state: SchemaCreationState = SchemaCreationState.NOT_CREATED
    is_incomplete_legacy_list: bool = False
    """Whether this metadata entry comes from a release before 0.6.0, which recorded only the created tables, and not
    views, indexes or other objects."""
    load_wrote_no_rows: bool = False
    """Whether the last load wrote no rows, so that empty tables do not indicate data loss."""
    attempted_statement_hashes: frozenset[str] | None = frozenset()
    """Checksums of the DDL statements, such as ``CREATE INDEX``, that were sent after loading the data. A resumed load
    uses them to recognise statements that have already run.

    ``None`` in metadata from old ycsbpy versions.
    """
    user_tables_with_name_clash: frozenset[str] = frozenset()
    """The user's existing tables that the scenario's schema tried to create."""
    checksums_of_schema_code: Mapping[str, str] | None = field(default_factory=dict)
    """Checksums of the scenario script's DDL functions (``schema`` and ``after_load``), to detect edits after the
    load.

    ``None`` if a release before 0.7.0 wrote this metadata; ``scenarios/legacy.py`` handles that case.
    """
    tables_to_create: Sequence[str] = ()
    properties_for_resume: Mapping[str, str] = field(default_factory=dict)
    """The properties that the user set for the load, such as ``recordcount``. ``--resume`` needs them if the load was
    interrupted while creating its tables."""

    @property
    def is_schema_ready(self) -> bool:
        return self.schema_state is SchemaCreationState.READY

    @classmethod
    def parse(cls, text: str, table: str) -> CreatedObjects | None:
        """Parse the stored JSON, or return ``None`` if it is invalid. Raises ``NotSupportedError`` for a newer format
        version."""
        try:
            stored = json.loads(text)
            CREATED_DB_OBJECTS_JSON_FORMAT.check_version(stored, f"table {printable(table)}")
            return cls(
                table_ids_by_name={name: str(identity) for name, identity in stored["tables"].items()},
                objects=tuple(map(parse_database_object, stored.get("objects", ()))),
                schema_state=_parse_schema_state(stored),
                # With "replace", 0.6.0 has cleared "whole" even if nothing had been loaded.
                is_incomplete_legacy_list=not (stored.get("whole") or stored.get("replace")),
                load_wrote_no_rows=bool(stored.get("empty")),
                user_tables_with_name_clash=frozenset(map(str, stored.get("mistaken", ()))),
                checksums_of_schema_code=None if stored.get("checksums") is None else dict(stored["checksums"]),
                attempted_statement_hashes=None if stored.get("sent") is None else frozenset(map(str, stored["sent"])),
                tables_to_create=tuple(map(str, stored.get("planned_tables", ()))),
                properties_for_resume={name: str(text) for name, text in stored.get("planned_properties", {}).items()},
            )
        except AttributeError, KeyError, TypeError, ValueError, RecursionError:
            return None

    def serialize(self) -> str:
        members = {
            "tables": self.table_ids_by_name,
            "objects": [each._asdict() for each in self.objects],
            "ready": self.is_schema_ready,
            "unfinished": self.schema_state is SchemaCreationState.IN_PROGRESS,
            "whole": not self.is_incomplete_legacy_list,
            "empty": self.load_wrote_no_rows,
            "sent": None if self.attempted_statement_hashes is None else sorted(self.attempted_statement_hashes),
            "mistaken": sorted(self.user_tables_with_name_clash),
            "checksums": self.checksums_of_schema_code,
            "planned_tables": self.tables_to_create if self.schema_state is SchemaCreationState.IN_PROGRESS else (),
            "planned_properties": self.properties_for_resume,
        }
        return json.dumps(CREATED_DB_OBJECTS_JSON_FORMAT.version_field | members)


def parse_database_object(stored: Mapping[str, object]) -> DatabaseObject:
    return DatabaseObject(*(str(stored[member]) for member in DatabaseObject._fields))


def _parse_schema_state(stored: Mapping[str, object]) -> SchemaCreationState:
    if stored.get("ready"):
        return SchemaCreationState.READY
    return SchemaCreationState.IN_PROGRESS if stored.get("unfinished") else SchemaCreationState.NOT_CREATED
