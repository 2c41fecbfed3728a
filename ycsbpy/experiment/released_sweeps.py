"""Recognises the sweeps that an earlier release has begun, although it computed other checksums of their settings."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.masking import masked_broadly
from ycsbpy.experiment.plan import checksum
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.script import Script

if TYPE_CHECKING:
    from ycsbpy.experiment.plan import Case, Plan

__all__ = ["default_folder", "released_checksum"]


def released_checksum(plan: Plan, case: Case) -> str:
    """As in b6362a7, which masked more values and did not look at the modules that a scenario imports."""
    config, options, script = case.config, plan.options, None
    if isinstance(config, ScenarioConfig) and isinstance(config.source, Script):
        script = replace(config.source, modules="").checksum
    values = {name: masked_broadly(name, text) for name, text in config.non_default().items()}
    search = (float(options.minutes), float(options.max_rate or 0)) if options.capacity else ()
    return checksum(values, script, case.shown, case.database, search)


def default_folder(plan: Plan) -> Path:
    """The folder of a sweep without ``--out``."""
    own = Path(plan.folder_name)
    released = Path(f"sweep-{checksum(*(released_checksum(plan, case) for case in plan.cases))}")
    return released if released.is_dir() and not own.exists() else own
