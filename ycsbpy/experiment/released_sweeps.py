"""Recognises the sweeps that an earlier release has begun, although it computed other checksums of their settings."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.masking import masked_broadly
from ycsbpy.experiment.plan import checksum
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.script import Script
from ycsbpy.tables.description import is_explicit

if TYPE_CHECKING:
    from ycsbpy.experiment.plan import Case, Plan

__all__ = ["default_folder", "released_checksums"]

_BATCH_SIZES_IN_0_5 = {"scenario tpcb": "10000"}


def released_checksums(plan: Plan, case: Case) -> list[str]:
    """The checksums that releases have computed for a variant, the latest first."""
    return [_as_in_0_6(plan, case), _as_in_0_5(plan, case), _as_in_0_4(plan, case), _as_in_b6362a7(plan, case)]


def default_folder(plan: Plan) -> Path:
    """The folder of a sweep without ``--out``."""
    own = Path(plan.folder_name)
    of_releases = zip(*(released_checksums(plan, case) for case in plan.cases), strict=True)
    released = (Path(f"sweep-{checksum(*checksums)}") for checksums in of_releases)
    return own if own.exists() else next((folder for folder in released if folder.is_dir()), own)


def _as_in_0_6(plan: Plan, case: Case) -> str:
    """The checksum with a model's earlier statements. Such a sweep continues, and its result has a warning."""
    if case.identity is None or not case.identity.checksum_in_0_6:
        return plan.checksum(case)
    return plan.checksum_with(case, case.settings, case.identity.checksum_in_0_6)


def _as_in_0_5(plan: Plan, case: Case) -> str:
    """It took a model's own ``batch.size`` for a setting."""
    config, size = case.config, _BATCH_SIZES_IN_0_5.get(case.config.text("workload"))
    if case.identity is None or size is None or is_explicit(config, "batch.size"):
        return plan.checksum(case)
    settings = config.with_value("batch.size", size, "version 0.5.0").non_default()
    return plan.checksum_with(case, settings, case.identity.checksum)


def _as_in_0_4(plan: Plan, case: Case) -> str:
    """Some models had other files."""
    if case.identity is None or not case.identity.checksum_in_0_4:
        return plan.checksum(case)
    return plan.checksum_with(case, case.settings, case.identity.checksum_in_0_4)


def _as_in_b6362a7(plan: Plan, case: Case) -> str:
    """It masked more values, and did not look at the modules that a scenario imports."""
    config, of_scenario = case.config, None
    if case.identity is not None:
        of_scenario = case.identity.checksum
    elif isinstance(config, ScenarioConfig) and isinstance(config.source, Script):
        of_scenario = replace(config.source, modules="").checksum
    settings = {name: masked_broadly(name, text) for name, text in case.settings.items()}
    return plan.checksum_with(replace(case, hidden=()), settings, of_scenario)
