"""Extracts from a report what work its run was set to do, and what it did."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.comparison.ratios import variance_of_blocks
from ycsbpy.comparison.work import Work, WorkCheck
from ycsbpy.config.properties import names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.merge_rules import Ratio, declared_work
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.series_names import split_series_name
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL
from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS, CHECKSUM_PROPERTY
from ycsbpy.scenario.script import ScenarioSourceFile, load_scenario

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.windows import Window
    from ycsbpy.report.document import Document

_DATA_PROPERTIES = {"workload", *names_with_role(Role.KEYS, Role.RECORDS, Role.LOAD)}


def extract_work(document: Document, used_settings: Mapping[str, str], segments: Sequence[Window]) -> Work:
    """Return the work of a report's last phase. ``segments`` are its consecutive parts, which show how it varied."""
    names = _DATA_PROPERTIES.union(
        _list_parameters_of_work(document), () if document.command == "load" else names_with_role(Role.WORK)
    )
    settings = {name: text for name, text in used_settings.items() if name in names or name.startswith("weight.")}
    settings["command"] = document.command
    settings["key or length distributions"] = document.environment.get("distributions", "")  # those of an original
    if not document.phases:
        return Work(settings)
    run, blocks = document.phases[-1], list(map(_count_outcomes, segments))
    mix = _shares_of_kinds(run.by_kind)
    return Work(
        settings,
        scenario_checksum=used_settings.get(CHECKSUM_PROPERTY, ""),
        batch_size=run.batch,
        mix=_with_block_variance(mix, [_shares_of_kinds(dict.fromkeys(mix, Accounting()) | one) for one in blocks]),
        ratios=_with_block_variance(_measure_run(document), [_measure_kinds(one, one) for one in blocks]),
        records_left=Ratio(*document.environment.get("records_left", ())[:2]),
        table_size=document.environment.get("table_size", 0),
    )


def _list_parameters_of_work(document: Document) -> set[str]:
    """Return a scenario's parameters that determine which test runs, or on how much data.

    Other parameters may differ, for example to compare two implementations of the same work.
    """
    names = set(document.environment.get("load_parameters", ()))
    scenario = document.everything.get("workload", "").removeprefix("scenario ")
    if scenario in BUILTIN_SCENARIO_VERSIONS:
        names.update(load_scenario(ScenarioSourceFile.read(scenario)).parameters)
        # These only affect how the same rows are loaded.
        names -= dict(BUILTIN_SCENARIO_VERSIONS[scenario].legacy_parameter_defaults).keys()
    return names


def _measure_run(document: Document) -> dict[WorkCheck, Ratio]:
    """Evaluate all counters of a run that describe work, and that its release of ycsbpy had."""
    run = document.phases[-1]
    version = str(document.environment.get("versions", {}).get("ycsbpy", ""))
    release = tuple(map(int, re.findall(r"\d{1,9}", version)))
    ended = {TOTAL: run.accounting, **run.by_kind}
    for kind, records in run.records_by_kind.items():  # the size of a load's batches is no part of its work
        ended[kind] = replace(ended.get(kind, Accounting()), ok=records)
    ratios: dict[WorkCheck, Ratio] = {}
    is_binding = "checkout" in document.driver  # its empty reads have always been counted
    for name, declared in declared_work(PhaseCounts).items():
        if declared is True:
            counts = getattr(run, name)
            by_kind = counts if isinstance(counts, Mapping) else {TOTAL: counts}
            ratios = _measure_kinds(by_kind, ended, release) | ratios
        elif is_binding or not release or release >= declared.since:
            ratios[WorkCheck.of(declared, TOTAL)] = declared.ratio(run, run.accounting)
    return ratios


def _measure_kinds(
    by_kind: Mapping[str, Any], ended: Mapping[str, Accounting], release: tuple[int, ...] = ()
) -> dict[WorkCheck, Ratio]:
    """Evaluate the counters of each kind of operation. Shares are also summed over all kinds."""
    ratios: dict[WorkCheck, Ratio] = {}
    for kind, counts in by_kind.items():
        for counter in dict.fromkeys(declared_work(counts).values()):
            if release and release < counter.since:
                continue
            ratio = counter.ratio(counts, ended.get(kind, Accounting()))
            if not counter.factor:
                total = ratios.get(WorkCheck.of(counter, TOTAL), Ratio())
                ratios[WorkCheck.of(counter, TOTAL)] = Ratio(total.part + ratio.part, total.whole + ratio.whole)
            ratios[WorkCheck.of(counter, kind)] = ratio
    return ratios


def _count_outcomes(window: Window) -> dict[str, Accounting]:
    """Count the operations of a block by kind and outcome, from series such as ``READ`` and ``READ-FAILED``."""
    counts = []
    for name, series in window.series.items():
        kind, outcome = split_series_name(name)
        counts.append({kind: Accounting(**{outcome.lower() or "ok": series.count})})
    return added(counts)


def _shares_of_kinds(by_kind: Mapping[str, Accounting]) -> dict[str, Ratio]:
    total = sum(ended.done for ended in by_kind.values())
    return {kind: Ratio(ended.done, total) for kind, ended in by_kind.items()}


def _with_block_variance(ratios: Mapping[Any, Ratio], blocks: Sequence[Mapping[Any, Ratio]]) -> dict[Any, Ratio]:
    return {
        key: ratio._replace(block_variance=variance_of_blocks([block[key] for block in blocks if key in block]))
        for key, ratio in ratios.items()
    }
