"""Gives each built-in scenario a stable checksum, so that its file can change without invalidating stored results.

Sweeps and comparisons recognise a user's scenario by the checksum of its file. A built-in scenario declares its
checksum here instead, and keeps it as long as the same settings produce the same requests. It may therefore gain faster
code, and new parameters and operations whose defaults change nothing. ``test_model_identity.py`` records each
scenario's requests.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.builtin_workloads import builtin_scenario_paths

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.script import Script

__all__ = [
    "BUILTIN_IDENTITIES",
    "CHECKSUM_PROPERTY",
    "BuiltinIdentity",
    "find_builtin_by_checksum",
    "find_builtin_identity",
]

CHECKSUM_PROPERTY = "scenario.checksum"
"""The name of the property that identifies the scenario in a stored result."""


class BuiltinIdentity(NamedTuple):
    """The checksums and parameters by which stored results and manifests identify a built-in scenario."""

    checksum: str
    """The scenario's stable checksum. Change it if the generated requests change. Until 0.5.0, it was the file's
    checksum."""
    manifest_parameters: tuple[str, ...] = ()
    """The load parameters that every release has stored in this scenario's table manifests.

    Do not add new parameters here. If a manifest lacks a newer parameter, its value in ``legacy_parameter_values`` or
    its default is assumed.
    """
    legacy_checksum_0_4: str = ""
    """The scenario's checksum in version 0.4.0, if its source file differed but generated the same requests."""
    legacy_parameter_values: tuple[tuple[str, str], ...] = ()
    """The ``(parameter, value)`` pairs that reproduce the load of earlier releases, which lacked these parameters."""
    legacy_checksum_0_6: str = ""
    """The checksum under which ycsbpy 0.6.0 stored this scenario's results, if its SQL has changed since. It lets a
    sweep from 0.6.0 be resumed, with a warning."""


BUILTIN_IDENTITIES = {
    "economy": BuiltinIdentity("4d80243a", ("balance",)),
    "filesystem": BuiltinIdentity("621efdea", ("directories",)),
    "indexed": BuiltinIdentity("151839fe"),
    "leaderboard": BuiltinIdentity("2b402e60"),
    "oltp": BuiltinIdentity(
        "e0d34c9f",
        ("tables",),
        legacy_checksum_0_4="8fcf0ee2",
        legacy_parameter_values=(
            ("auto_inc", "false"),
            ("index_first", "true"),
            ("parallel_tables", "false"),
            ("rows_in_turn", "1000"),
        ),
    ),
    "sessions": BuiltinIdentity("afee23d9", ("lifetime", "size")),
    "tpcb": BuiltinIdentity(
        "8f6f8ff2", legacy_checksum_0_4="c1bbaeab", legacy_parameter_values=(("index_first", "true"),)
    ),
    "tpcc": BuiltinIdentity("c3a9e517", ("customers", "items", "warehouses"), legacy_checksum_0_6="7451d53a"),
}


def find_builtin_identity(source: Script | Scenario) -> BuiltinIdentity | None:
    """Return the ``BuiltinIdentity`` of a built-in scenario. Return ``None`` for a user's scenario, even if it is a
    copy of a built-in file."""
    path = Path(getattr(source, "path", ""))
    if path.stem in BUILTIN_IDENTITIES and builtin_scenario_paths().get(path.stem) == path:
        return BUILTIN_IDENTITIES[path.stem]
    return None


def find_builtin_by_checksum(checksum: str) -> str | None:
    """Return the name of the built-in scenario that matches a stored result's checksum, if any."""
    names = (name for name, each in BUILTIN_IDENTITIES.items() if checksum in (each.checksum, each.legacy_checksum_0_4))
    return next(names, None) if checksum else None
