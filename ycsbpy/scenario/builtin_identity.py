"""Gives each built-in scenario a fixed checksum, so that its file can change without invalidating stored results.

Sweeps and comparisons identify a scenario by a checksum, which is normally computed from its file. The checksums of
built-in scenarios are declared here instead.

Change a checksum only if the same settings now produce different requests; ``test_model_identity.py`` records them.
Faster code needs no new checksum, nor does a parameter or operation that has no effect by default.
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
    "BuiltinScenarioIdentity",
    "find_builtin_by_checksum",
    "find_builtin_identity",
]

CHECKSUM_PROPERTY = "scenario.checksum"
"""The name of the property that identifies the scenario in a stored result."""


class BuiltinScenarioIdentity(NamedTuple):
    """Version information for a built-in scenario, used to recognise its saved results and loaded tables across ycsbpy
    releases."""

    checksum: str
    """The fixed id under which this scenario's results are saved. Change it when the scenario starts to send different
    requests. Until 0.5.0, it was computed from the source file."""
    manifest_parameters: tuple[str, ...] = ()
    """The load parameters that the scenario has had since its first release, and that every table's manifest therefore
    contains.

    Do not add newer parameters. If an old manifest lacks a newer parameter, ycsbpy assumes its value in
    ``legacy_parameter_values``, or else its default.
    """
    legacy_checksum_0_4: str = ""
    """The checksum under which ycsbpy 0.4.0 saved this scenario's results, which are still comparable. Empty if there
    is no separate one."""
    legacy_parameter_values: tuple[tuple[str, str], ...] = ()
    """The ``(parameter, value)`` pairs to assume for tables and results from older ycsbpy releases, which did not have
    these parameters yet."""
    legacy_checksum_0_6: str = ""
    """The checksum under which ycsbpy 0.6.0 stored this scenario's results, if its SQL has changed since. It lets a
    sweep from 0.6.0 be resumed, with a warning."""


BUILTIN_IDENTITIES = {
    "economy": BuiltinScenarioIdentity("4d80243a", ("balance",)),
    "filesystem": BuiltinScenarioIdentity("621efdea", ("directories",)),
    "indexed": BuiltinScenarioIdentity("151839fe"),
    "leaderboard": BuiltinScenarioIdentity("2b402e60"),
    "oltp": BuiltinScenarioIdentity(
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
    "sessions": BuiltinScenarioIdentity("afee23d9", ("lifetime", "size")),
    "tpcb": BuiltinScenarioIdentity(
        "8f6f8ff2", legacy_checksum_0_4="c1bbaeab", legacy_parameter_values=(("index_first", "true"),)
    ),
    "tpcc": BuiltinScenarioIdentity("c3a9e517", ("customers", "items", "warehouses"), legacy_checksum_0_6="7451d53a"),
}


def find_builtin_identity(source: Script | Scenario) -> BuiltinScenarioIdentity | None:
    """Return the ``BuiltinScenarioIdentity`` of a built-in scenario. Return ``None`` for a user's scenario, even if it
    is a copy of a built-in file."""
    path = Path(getattr(source, "path", ""))
    if path.stem in BUILTIN_IDENTITIES and builtin_scenario_paths().get(path.stem) == path:
        return BUILTIN_IDENTITIES[path.stem]
    return None


def find_builtin_by_checksum(checksum: str) -> str | None:
    """Return the name of the built-in scenario that matches a stored result's checksum, if any."""
    names = (name for name, each in BUILTIN_IDENTITIES.items() if checksum in (each.checksum, each.legacy_checksum_0_4))
    return next(names, None) if checksum else None
