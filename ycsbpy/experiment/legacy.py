"""Reproduces the settings checksums of earlier releases, so that sweeps which they started can be resumed."""

import re
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.masking import mask_secrets_by_legacy_rules
from ycsbpy.scenario.builtin_identity import CHECKSUM_PROPERTY
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.script import ScenarioSourceFile
from ycsbpy.tables.metadata.manifest import Manifest, is_set_by_user

if TYPE_CHECKING:
    from ycsbpy.experiment.plan import SweepCase, SweepPlan

_LEGACY_BATCH_SIZE_BY_WORKLOAD = {"scenario tpcb": "10000"}


class LegacyTableSettingsHashInput:
    """Gives a manifest the ``repr`` that it had in earlier releases. Sweep folders store a checksum of that text."""

    def __init__(self, manifest: Manifest) -> None:
        self._manifest = manifest

    def __repr__(self) -> str:
        manifest = self._manifest
        return (
            f"Description(properties={manifest.properties!r}, all_records={manifest.total_records!r}, "
            f"seed={manifest.seed!r}, workload={manifest.workload!r}, of_load={manifest.properties_for_load_phase!r})"
        )


def legacy_settings_checksums(plan: SweepPlan, case: SweepCase) -> list[str]:
    """Return the checksums that older ycsbpy releases computed for these benchmark settings, the latest release
    first."""
    builtin = case.builtin_scenario_version
    return [
        _settings_checksum_v0_14(plan, case),
        _settings_checksum_v0_11(plan, case),
        _settings_checksum_with_script(plan, case, builtin.legacy_script_checksum_v0_6 if builtin else None),
        _settings_checksum_v0_5(plan, case),
        _settings_checksum_with_script(plan, case, builtin.legacy_script_checksum_v0_4 if builtin else None),
        _settings_checksum_before_v0_4(plan, case),
    ]


def may_be_same_build(saved: str, now: str) -> bool:
    """Compare the names of two builds of a binding. Version 0.11 has written ``saved``, and knew only the commit."""
    commit = re.sub(r"(?<= with changes) \w+$", "", saved.partition(", ")[2])
    return now.endswith(f" of {commit}")


def _settings_checksum_v0_14(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as ycsbpy 0.14 did, in which ``ingest=True`` set the former ``tikv.ingest``."""
    config = case.config
    if case.database != "tikv" or not config.boolean("load.ingest"):
        return plan.hash_case_settings(case)
    settings = config.without("load.ingest").non_default() | {"tikv.ingest": "true"}
    order = list(config.properties)
    order.insert(order.index("tikv.cf"), "tikv.ingest")
    return plan.hash_settings_and_script(case, {name: settings[name] for name in order if name in settings}, None)


def _settings_checksum_v0_11(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as ycsbpy 0.11 did, which ignored ``debug.pprof``."""
    settings = {name: text for name, text in case.non_default_settings.items() if name.lower() != "debug.pprof"}
    return plan.hash_settings_and_script(case, settings, case.config.everything().get(CHECKSUM_PROPERTY))


def _settings_checksum_with_script(plan: SweepPlan, case: SweepCase, script_checksum: str | None) -> str:
    """Hash a run's settings with the checksum that a built-in scenario had in an earlier release, if it had another."""
    if not script_checksum:
        return plan.hash_case_settings(case)
    return plan.hash_settings_and_script(case, case.non_default_settings, script_checksum)


def _settings_checksum_v0_5(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as ycsbpy 0.5 did, so that results saved by that version are recognised.

    That version also hashed the default ``batch.size`` of a built-in benchmark.
    """
    config, size = case.config, _LEGACY_BATCH_SIZE_BY_WORKLOAD.get(case.config.text("workload"))
    if case.builtin_scenario_version is None or size is None or is_set_by_user(config, "batch.size"):
        return plan.hash_case_settings(case)
    settings = config.with_value("batch.size", size, "version 0.5.0").non_default()
    return plan.hash_settings_and_script(case, settings, case.builtin_scenario_version.script_checksum)


def _settings_checksum_before_v0_4(plan: SweepPlan, case: SweepCase) -> str:
    """Hash a run's settings as ycsbpy versions before 0.4 did, so that their saved results are recognised.

    Those versions (see commit b6362a7) masked more settings as secrets, and ignored a scenario script's imports.
    """
    config, scenario_checksum = case.config, None
    if case.builtin_scenario_version is not None:
        scenario_checksum = case.builtin_scenario_version.script_checksum
    elif isinstance(config, ScenarioConfig) and isinstance(config.source, ScenarioSourceFile):
        scenario_checksum = replace(config.source, modules_checksum="").checksum
    settings = {name: mask_secrets_by_legacy_rules(name, text) for name, text in case.non_default_settings.items()}
    return plan.hash_settings_and_script(replace(case, hashes_of_secret_settings=()), settings, scenario_checksum)
