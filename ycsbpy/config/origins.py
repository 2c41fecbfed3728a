"""Identifies where a setting came from, for code whose behaviour depends on the source.

``Config.origin`` returns a label for messages, such as ``workloada:12``. Code must not parse a label, because its
wording may change. Instead, compare it with a member of ``Origin`` using ``is``, or read the fields of a
``ConfigFileLocation``.
"""

from enum import StrEnum, unique
from typing import Self


@unique
class Origin(StrEnum):
    """Where a setting came from. The value is the label that messages show."""

    PROPERTY_FLAG = "-p"
    VARY_FLAG = "--vary"
    WORKERS_FLAG = "--workers"
    PYTHON_ARGUMENT = "argument"
    URL = "the URL"
    URL_SCHEME = "the URL's scheme"
    """Marks a setting that is implied by the database URL's scheme (the text before ``://``). The user can override
    it."""
    SCENARIO = "the scenario"
    AUTOMATIC_BATCH_SIZE = "the size of the load"
    """A ``batch.size`` that was chosen automatically."""
    DETECTED_FROM_TABLES = "the contents of the tables"
    """Marks a size parameter that the scenario script detected by inspecting the existing tables."""
    MULTIPART_LOAD_DEFAULT = "a load in parts"
    """The setting was chosen automatically because the table is loaded in parts, by several ``ycsbpy load``
    commands."""
    TABLES_LOADED_BY_USER = "your tables"
    """The setting was read from tables that the user had loaded before starting ``ycsbpy sweep``."""
    SWEEP_LOAD = "the sweep"
    """A value that a sweep has chosen for its loads."""
    INGEST = "--ingest"
    """A batch size or a number of clients that an ingest has chosen."""
    RANGE_THROUGH_LINK = "insertstart + recordcount"
    """The total of a load through a link, which writes ``recordcount`` records from ``insertstart`` on."""
    RESUME = "--resume"
    """A value that a resumed load restored from its checkpoint."""
    RESUME_WITH_REPEATED_INSERTS = "--resume, which repeats records"
    """Marks an ``insertcount`` that ``load --resume`` computed, when some of the records to insert may already exist.

    A scenario's load checks for this origin to learn that it must expect existing records.
    """


class ConfigFileLocation(str):
    """The origin of a setting from a property file: a label such as ``workloada:12``, plus the file's path."""

    __slots__ = ("builtin_workload", "path")
    path: str
    builtin_workload: str
    """The name of the built-in workload; empty for a user's file."""

    def __new__(cls, label: str, path: str = "", builtin_workload: str = "") -> Self:
        origin = super().__new__(cls, label)
        origin.path, origin.builtin_workload = path, builtin_workload
        return origin


class EnvironmentVariable(str):
    """The origin of a setting from the variable of a flag: its name, such as ``YCSBPY_PD``."""

    __slots__ = ()


def is_setting_source_one_of(origin: str, *members: Origin) -> bool:
    """Return whether a setting came from one of the given sources, such as ``Origin.URL``.

    Use this instead of ``in``, which would also match a plain string that has the same text as an ``Origin`` member.
    """
    return isinstance(origin, Origin) and origin in members


def is_setting_from_resumed_load(origin: str) -> bool:
    """Return whether a setting's value was computed by ``load --resume``, which continues an interrupted load."""
    return is_setting_source_one_of(origin, Origin.RESUME, Origin.RESUME_WITH_REPEATED_INSERTS)


def builtin_workload_name_of(setting_origin: str) -> str:
    """Return the name of the built-in workload that set a value, or an empty string."""
    return setting_origin.builtin_workload if isinstance(setting_origin, ConfigFileLocation) else ""
