"""Reproduces the settings checksums of earlier releases, so that sweeps which they started can be resumed."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.masking import legacy_mask_property_value
from ycsbpy.experiment.plan import checksum
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.script import ScenarioSourceFile
from ycsbpy.tables.metadata.manifest import is_set_by_user

if TYPE_CHECKING:
    from ycsbpy.experiment.plan import SweepCase, SweepPlan

__all__ = ["default_output_folder", "legacy_settings_checksums"]

_LEGACY_BATCH_SIZE_BY_WORKLOAD = {"scenario tpcb": "10000"}


def legacy_settings_checksums(plan: SweepPlan, case: SweepCase) -> list[str]:
    """Return the checksums that older ycsbpy releases computed for these benchmark settings, the latest release
    first."""
    return [
        _checksum_v0_6(plan, case),
        _checksum_v0_5(plan, case),
        _checksum_v0_4(plan, case),
        _oldest_legacy_settings_checksum(plan, case),
    ]


def default_output_folder(plan: SweepPlan) -> Path:
    """Return the folder for a sweep without ``--out``, reusing one that an earlier release created."""
    current = Path(plan.folder_name)
    by_release = zip(*(legacy_settings_checksums(plan, case) for case in plan.cases), strict=True)
    released = (Path(f"sweep-{checksum(*checksums)}") for checksums in by_release)
    return current if current.exists() else next((folder for folder in released if folder.is_dir()), current)


def _checksum_v0_6(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as ycsbpy 0.6 did, so that results saved by that version are recognised.

    The hash covers the benchmark script, and some built-in scripts have changed since 0.6. The final report warns about
    such a change.
    """
    if case.scenario_identity is None or not case.scenario_identity.legacy_checksum_0_6:
        return plan.checksum(case)
    return plan.checksum_from_settings(case, case.non_default_settings, case.scenario_identity.legacy_checksum_0_6)


def _checksum_v0_5(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as ycsbpy 0.5 did, so that results saved by that version are recognised.

    That version also hashed the default ``batch.size`` of a built-in benchmark.
    """
    config, size = case.config, _LEGACY_BATCH_SIZE_BY_WORKLOAD.get(case.config.text("workload"))
    if case.scenario_identity is None or size is None or is_set_by_user(config, "batch.size"):
        return plan.checksum(case)
    settings = config.with_value("batch.size", size, "version 0.5.0").non_default()
    return plan.checksum_from_settings(case, settings, case.scenario_identity.checksum)


def _checksum_v0_4(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as ycsbpy 0.4 did, so that results saved by that version are recognised.

    The hash covers that version's built-in benchmark scripts.
    """
    if case.scenario_identity is None or not case.scenario_identity.legacy_checksum_0_4:
        return plan.checksum(case)
    return plan.checksum_from_settings(case, case.non_default_settings, case.scenario_identity.legacy_checksum_0_4)


def _oldest_legacy_settings_checksum(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as the ycsbpy release at commit b6362a7 did, so that results saved by it are recognised.

    That release masked more values as secrets, and ignored the modules that a benchmark script imports.
    """
    config, scenario_checksum = case.config, None
    if case.scenario_identity is not None:
        scenario_checksum = case.scenario_identity.checksum
    elif isinstance(config, ScenarioConfig) and isinstance(config.source, ScenarioSourceFile):
        scenario_checksum = replace(config.source, modules_checksum="").checksum
    settings = {name: legacy_mask_property_value(name, text) for name, text in case.non_default_settings.items()}
    return plan.checksum_from_settings(replace(case, secret_fingerprints=()), settings, scenario_checksum)
