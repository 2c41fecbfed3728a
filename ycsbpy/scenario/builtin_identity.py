"""Gives each built-in scenario script a fixed checksum, so that editing its file does not invalidate saved results.

A saved result identifies its script by a checksum, which is normally computed from the file. For built-in scripts, it
is declared here instead.

Change a checksum only if the same settings now produce different database requests; ``test_builtin_identity.py``
detects that. Keep the checksum when you optimize code or add an opt-in feature.
"""

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.builtin_workloads import builtin_scenario_paths

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.script import ScenarioSourceFile

CHECKSUM_PROPERTY = "scenario.checksum"
"""The name of the property that identifies the scenario in a stored result."""


class BuiltinScenarioVersion(NamedTuple):
    """Version information for a built-in scenario, used to recognise its saved results and loaded tables across ycsbpy
    releases."""

    script_checksum: str
    """A hand-maintained version id that is saved with this benchmark's results. Change it when the benchmark starts to
    send different requests. Until 0.5.0, it was the source file's checksum, hence the name."""
    params_saved_since_first_release: tuple[str, ...] = ()
    """The names of the parameters, such as ``warehouses``, that every ycsbpy release saves in a loaded table's
    metadata.

    Do not add new parameters here, because tables loaded by older releases lack them. A missing parameter gets its
    value from ``legacy_parameter_defaults``, or else its default.
    """
    legacy_script_checksum_v0_4: str = ""
    """The checksum of this benchmark's source file in ycsbpy 0.4.0, so that results from that release are recognised as
    comparable. Empty if no such alias is needed."""
    legacy_parameter_defaults: tuple[tuple[str, str], ...] = ()
    """The ``(parameter, value)`` pairs to assume for tables and results from older ycsbpy releases, which did not have
    these parameters yet."""
    legacy_script_checksum_v0_6: str = ""
    """This scenario's checksum in ycsbpy 0.6.0, if it differs from the current one.

    It identifies a sweep that 0.6.0 started, so that the sweep can be resumed with a warning.
    """


BUILTIN_SCENARIO_VERSIONS = {
    "economy": BuiltinScenarioVersion("4d80243a", ("balance",)),
    "filesystem": BuiltinScenarioVersion("621efdea", ("directories",)),
    "indexed": BuiltinScenarioVersion("151839fe"),
    "leaderboard": BuiltinScenarioVersion("2b402e60"),
    "oltp": BuiltinScenarioVersion(
        "e0d34c9f",
        ("tables",),
        legacy_script_checksum_v0_4="8fcf0ee2",
        legacy_parameter_defaults=(
            ("auto_inc", "false"),
            ("index_first", "true"),
            ("parallel_tables", "false"),
            ("rows_in_turn", "1000"),
        ),
    ),
    "sessions": BuiltinScenarioVersion("afee23d9", ("lifetime", "size")),
    "tpcb": BuiltinScenarioVersion(
        "8f6f8ff2", legacy_script_checksum_v0_4="c1bbaeab", legacy_parameter_defaults=(("index_first", "true"),)
    ),
    "tpcc": BuiltinScenarioVersion(
        "c3a9e517", ("customers", "items", "warehouses"), legacy_script_checksum_v0_6="7451d53a"
    ),
}
_LATER_PARAMETER_DEFAULTS = {
    "oltp": {"table_prefix": "", "prepared_by": "ycsbpy", "load_rand_type": "uniform"},
    "tpcb": {"prepared_by": "ycsbpy"},
    "tpcc": {"prepared_by": "ycsbpy"},
}
"""The load parameters that were added after the first release, and whose defaults keep its behaviour."""


def builtin_scenario_version(source: ScenarioSourceFile | Scenario) -> BuiltinScenarioVersion | None:
    """Return the version information for a built-in scenario script, such as ``tpcc``. Return ``None`` for a user's
    script, even if it is a copy of a built-in one."""
    path = Path(getattr(source, "path", ""))
    if path.stem in BUILTIN_SCENARIO_VERSIONS and builtin_scenario_paths().get(path.stem) == path:
        return BUILTIN_SCENARIO_VERSIONS[path.stem]
    return None


def parameters_omitted_from_manifest(name: str) -> dict[str, str]:
    """Return the values that the built-in scenario ``name`` leaves out of its manifest, so that a copy can read it."""
    version = BUILTIN_SCENARIO_VERSIONS.get(name)
    return {} if version is None else _LATER_PARAMETER_DEFAULTS.get(name, {}) | dict(version.legacy_parameter_defaults)


def benchmark_name_for_checksum(checksum: str) -> str | None:
    """Return the name of the built-in scenario script with this checksum, such as ``tpcc``, or ``None`` if there is
    none."""
    names = (
        name
        for name, each in BUILTIN_SCENARIO_VERSIONS.items()
        if checksum in (each.script_checksum, each.legacy_script_checksum_v0_4)
    )
    return next(names, None) if checksum else None
