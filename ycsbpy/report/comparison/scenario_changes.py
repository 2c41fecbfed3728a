"""Detects runs of a scenario that did different work, because of their parameters or their version of ycsbpy."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.report.named_document import differing_settings
from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS, CHECKSUM_PROPERTY
from ycsbpy.scenario.script import ScenarioSourceFile, load_scenario

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ycsbpy.report.document import Document

__all__ = ["changed_statement_warnings", "dataset_mismatch_warnings", "list_params_affecting_workload"]


def list_params_affecting_workload(document: Document) -> tuple[str, ...]:
    """Return the names of the script parameters that determine which test runs, or on how much data.

    Runs with different values for these parameters did different work, so neither can be declared faster. Other
    parameters may differ, for example to compare two implementations of the same work.
    """
    names = set(document.environment.get("load_parameters", ()))
    scenario = document.everything.get("workload", "").removeprefix("scenario ")
    if scenario in BUILTIN_SCENARIO_VERSIONS:
        names.update(load_scenario(ScenarioSourceFile.read(scenario)).parameters)
        names -= dict(
            BUILTIN_SCENARIO_VERSIONS[scenario].legacy_parameter_defaults
        ).keys()  # these only affect how the same rows are loaded
    return tuple(sorted(names))


def changed_statement_warnings(settings: Sequence[Mapping[str, str]]) -> list[str]:
    """Return a warning for each built-in benchmark whose SQL differs between the compared runs.

    The SQL changed in ycsbpy 0.7.0, so runs from before and after that release are not comparable. ``settings`` has the
    properties of each run.
    """
    checksums = {each.get(CHECKSUM_PROPERTY) for each in settings}
    return [
        f"{scenario} sent other statements before ycsbpy 0.7.0, which changes the results; repeat the earlier runs"
        for scenario, identity in BUILTIN_SCENARIO_VERSIONS.items()
        if identity.legacy_script_checksum_v0_6
        and {identity.script_checksum, identity.legacy_script_checksum_v0_6} <= checksums
    ]


def dataset_mismatch_warnings(settings: Sequence[Mapping[str, str]], varied: Collection[str]) -> list[str]:
    """Return a warning for each built-in scenario whose tables were loaded with different settings in different runs.

    ``settings`` has the properties of each run. The properties in ``varied`` differ on purpose, and are ignored.
    """
    warnings = []
    for scenario, identity in BUILTIN_SCENARIO_VERSIONS.items():
        load_parameters = {*identity.params_saved_since_first_release, *dict(identity.legacy_parameter_defaults)} - {
            *varied
        }
        found = differing_settings(
            [each for each in settings if each.get(CHECKSUM_PROPERTY) == identity.script_checksum]
        )
        if names := ", ".join(name for name in found if name in load_parameters):
            warnings.append(f"the tables of {scenario} were loaded with different {names}")
    return warnings
