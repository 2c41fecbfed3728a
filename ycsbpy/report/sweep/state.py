"""Reads and writes ``sweep.json``, which records a sweep's planned runs and the tables that it created."""

import json
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB, read_json
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.measure.dataclass_json import from_json_value, to_json_value
from ycsbpy.measure.problems import Problem  # noqa: TC001  the annotations are read
from ycsbpy.report.files import write_whole
from ycsbpy.report.sweep.comparability import find_side_setting, find_varied_server_setting

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

STATE_FILE, CSV_FILE, HTML_REPORT_FILE = "sweep.json", "sweep.csv", "sweep.html"
FUNCTIONS_FILE = "functions.csv"
_STATE_FILE_FORMAT = VersionedFormat("sweep")


@dataclass(frozen=True, slots=True)
class PlannedVariant:
    """One configuration that a sweep plans to test.

    ``values`` has its settings, such as ``{"threadcount": "8"}``. ``files`` names the report file of each repetition.
    """

    values: dict[str, str]
    files: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class SweepOwnedTable:
    """A table that the sweep created, and may therefore drop.

    ``number`` is the suffix of the table's name. ``state`` is one of:

    - ``loading``: the load has not finished.
    - ``ready``: the next run can use the table.
    - ``changed``: the table must be reloaded before the next run.
    """

    number: int
    state: str


@dataclass(slots=True)
class SweepState:
    """The saved plan and progress of a sweep, which allow an interrupted sweep to be resumed.

    - ``identity``: the sweep's id, which is part of its tables' names.
    - ``checksums``: a checksum of each run's settings.
    - ``failures``: the error of each run that wrote no report.
    - ``loads``: the number of tables created so far, used to give each new table a unique name.
    - ``side_setting``: the varied setting whose values are compared; empty if there is none.
    - ``without_scans``: the databases on which ``--suite`` has skipped workload E.
    - ``fail_on``, ``fail_inconclusive``: the gates of the latest command.
    """

    identity: int
    variants: tuple[PlannedVariant, ...] = ()
    checksums: dict[str, str] = field(default_factory=dict)
    failures: dict[str, Problem] = field(default_factory=dict)
    tables: dict[str, SweepOwnedTable] = field(default_factory=dict)
    loads: int = 0
    is_interleaved: bool = False
    side_setting: str = ""
    without_scans: tuple[str, ...] = ()
    fail_on: tuple[str, ...] = ()
    fail_inconclusive: bool = False

    @classmethod
    def read(cls, folder: Path) -> SweepState:
        """Read the state in a sweep's folder. Raises ``UsageError``."""
        path = str(folder / STATE_FILE)
        data = read_json(path, 16 * MIB)
        _STATE_FILE_FORMAT.check_version(data if isinstance(data, dict) else {}, path)
        try:
            state: SweepState = from_json_value(cls, data)
        except (ValueError, TypeError, KeyError) as error:
            raise UsageError(f"{printable(path)}: not the state of a sweep: {error}") from error
        if len({tuple(variant.values) for variant in state.variants}) != 1:
            raise UsageError(f"{printable(path)}: not the state of a sweep: its variants do not belong together")
        values = [variant.values for variant in state.variants]
        if state.side_setting not in values[0]:  # releases up to 0.12 did not store it
            state.side_setting = (find_side_setting if state.is_interleaved else find_varied_server_setting)(values)
        return state

    def write(self, folder: Path) -> None:
        """Write the state into a sweep's folder. Raises ``RunError``."""
        text = json.dumps({**_STATE_FILE_FORMAT.version_field, **to_json_value(self)}, indent=1)
        write_whole(str(folder / STATE_FILE), [text, "\n"], private=False)

    def table_name(self, table: SweepOwnedTable) -> str:
        """Build a table's name from the sweep's id and the table's number, as in ``sweep_1a2b3c4d_2``.

        The sweep later drops this table. The name is therefore never read from the state file, where it could be
        changed to the name of a user's table.
        """
        return f"sweep_{self.identity:08x}_{table.number}"


def describe_skipped_scans(databases: Iterable[str]) -> str:
    """Say what ``--suite`` leaves out on these databases; empty if there are none."""
    names = printable(" and ".join(dict.fromkeys(databases)))
    return names and f"workload E needs scans, which {names} cannot do"
