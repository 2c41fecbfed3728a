"""Tracks what has changed from run to run, in the client's settings and on the server."""

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.settings import differing_values, value_if_unset
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.comparison.run import Run

_MAX_VALUE_CHARS = 40

Columns = dict[str, list[str]]
"""The value in each run, for each setting that is not the same in all runs."""


class SettingChange(NamedTuple):
    """A setting of the client or of the server that differs between two runs."""

    name: str
    old: str
    new: str

    def __str__(self) -> str:
        old, new = (printable(text, _MAX_VALUE_CHARS) or "unset" for text in (self.old, self.new))
        return f"{printable(self.name)} went from {old} to {new}"


def work_columns(runs: Sequence[Run]) -> Columns:
    """Return the settings that must be equal for two runs to be compared, such as the mix and the clients."""
    return _to_columns({**run.work.settings, **run.conditions} for run in runs)


def client_columns(runs: Sequence[Run]) -> Columns:
    """Return the settings that the runs were given, with the server's address."""
    return _to_columns(run.settings for run in runs)


def server_columns(runs: Sequence[Run]) -> Columns:
    """Return the server's version and settings."""
    return _to_columns(map(_describe_server, runs))


def list_changes(columns: Columns, old: int, new: int) -> list[SettingChange]:
    """Return the differences between the runs at two positions."""
    changes = (SettingChange(name, values[old], values[new]) for name, values in columns.items())
    return [change for change in changes if change.old != change.new]


def rarest_first(columns: Columns) -> Columns:
    """Sort settings by how often they change. One that changes each night, such as a port, explains little."""
    return dict(sorted(columns.items(), key=lambda column: sum(old != new for old, new in pairwise(column[1]))))


def _describe_server(run: Run) -> dict[str, str]:
    facts = {"the server": run.server_version, "the build": run.build}
    facts |= {f"the stores' {name}": text for name, text in run.stores.items()}
    if setup := run.server_settings:
        facts |= {**setup.write_settings, **setup.settings, "the table's layout": setup.layout or ""}
    return {name: text for name, text in facts.items() if text}


def _to_columns(of_each_run: Iterable[Mapping[str, str]]) -> Columns:
    """A run that does not say, because it failed early or is of an older release, gets the value of the run before."""
    rows = list(of_each_run)
    columns: Columns = {}
    for name, values in differing_values(rows).items():
        columns[name], value = [], values[0]
        for row in rows:
            value = row.get(name, value_if_unset(name) or value)
            columns[name].append(value)
    return columns
