"""Explains which changed settings prevent a parameter sweep from being resumed.

The old values are read from a saved report, because the sweep's state file has only their checksum.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.report.document import read_document
from ycsbpy.report.run_extract import TURNS_ENTRY
from ycsbpy.report.sweep.turn_totals import TurnTotals
from ycsbpy.scenario.builtin_identity import CHECKSUM_PROPERTY
from ycsbpy.scenario.config import upgrade_legacy_settings
from ycsbpy.tables.metadata.manifest import Manifest, is_set_by_user

if TYPE_CHECKING:
    from pathlib import Path

    from ycsbpy.experiment.plan import SweepCase, SweepPlan
    from ycsbpy.report.document import Document

_MAX_VALUES_SHOWN = 3
_MAX_VALUE_CHARS = 40


def describe_changed_settings(report: Path, checksum: str, case: SweepCase, plan: SweepPlan) -> str:
    """Describe how the current settings differ from those in a saved report: ``fieldlength was 100 and is 10 now``.

    ``checksum`` is the checksum of the earlier settings, from ``sweep.json``. Return an empty string if the report is
    unreadable or shows no difference.
    """
    try:
        document = read_document(str(report))
    except UsageError:
        return ""
    before, now = upgrade_legacy_settings(document.everything), case.config.everything()
    if document.database != case.database:
        return _format_setting_change("the database", document.database, case.database)
    if change := _describe_changed_mode(document, plan):
        return change
    if before.get("workload") != now["workload"]:
        return _format_setting_change("workload", before.get("workload", ""), now["workload"])
    if before.get(CHECKSUM_PROPERTY) != now.get(CHECKSUM_PROPERTY):
        return "the scenario's file has changed"
    return _describe_changed_properties(document, checksum, case, plan)


def _describe_changed_mode(document: Document, plan: SweepPlan) -> str:
    totals = None
    with suppress(ValueError):
        totals = TurnTotals.read(document)
    modes = {
        "--interleave": (TURNS_ENTRY in document.environment, plan.options.interleave),
        "--functions": (bool(totals and totals.samples), plan.options.functions),
        "--capacity": (document.command == "capacity", plan.options.capacity),
    }
    for flag, (was_set, is_set) in modes.items():
        if was_set != is_set:
            return f"it was made {'with' if was_set else 'without'} {flag}"
    if totals and totals.has_cut_turns:
        return "version 0.12.0 made it, whose turns did not wait for their responses"
    return ""


def _describe_changed_properties(document: Document, checksum: str, case: SweepCase, plan: SweepPlan) -> str:
    before, now = upgrade_legacy_settings(document.everything), case.config.everything()
    names = dict.fromkeys([*case.non_default_settings, *document.config, "operationcount"])
    differing = [name for name in names if before.get(name, "") != now.get(name, "")]
    if before.get("label") == case.name and not now["label"]:
        differing = [name for name in differing if name != "label"]
    doubtful = [name for name in differing if _may_be_set_by_sweep(name, document, case)]
    certain = [name for name in differing if name not in doubtful]
    for name in doubtful:
        with suppress(UsageError):
            earlier = replace(case, config=case.config.with_value(name, before.get(name, ""), "its report"))
            if plan.hash_case_settings(earlier) == checksum:
                certain = [name]
    if certain:
        texts = [
            _format_setting_change(name, before.get(name, ""), now.get(name, ""))
            for name in certain[:_MAX_VALUES_SHOWN]
        ]
        if rest := certain[_MAX_VALUES_SHOWN:]:
            texts.append(f"also {printable(', '.join(rest))}")
        return "; ".join(texts)
    if case.hashes_of_secret_settings:  # reports do not record secrets or these flags
        doubtful.append("a varied secret")
    if plan.options.server:
        doubtful.append("--server")
    if plan.options.capacity:
        doubtful += ["--minutes", "--max-rate"]
    return f"{' or '.join(doubtful)} has changed" if doubtful else ""


def _may_be_set_by_sweep(name: str, document: Document, case: SweepCase) -> bool:
    """Return whether ycsbpy may have filled in this setting automatically. If so, a changed value need not come from
    the user."""
    if name == "table":
        return document.everything.get(name, "").startswith("sweep_")
    if name in ("tikv.pd", "native.threads", "seed"):
        return not case.config.value(name)
    manifest = Manifest.from_config(case.config)
    return name in {*manifest.properties, *manifest.properties_for_load_phase} and not is_set_by_user(case.config, name)


def _format_setting_change(name: str, before: str, now: str) -> str:
    before, now = (printable(text, _MAX_VALUE_CHARS) or "unset" for text in (before, now))
    return f"{printable(name)} was {before} and is {now} now"
