"""Extracts from a report all that comparisons need, so that the report itself need not stay in memory."""

import re
import sys
import zlib
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from ycsbpy.comparison.periods import compared_impacts
from ycsbpy.comparison.ratios import variance_of_blocks
from ycsbpy.comparison.rows import PERCENTILES
from ycsbpy.comparison.run import ClientImplementation, ClientSize, Run, StatementFinding
from ycsbpy.comparison.work import Work, WorkCheck
from ycsbpy.config.properties import PROPERTIES, names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.config.values import printable
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.capacity import MIN_SEARCH_CLIENTS, CapacityLimitReason
from ycsbpy.measure.client_cpu import client_bottleneck_of
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.diagnosis import (
    STATEMENT_WORK_RULES,
    get_diagnosed_operation_name,
    get_most_time_consuming_call,
)
from ycsbpy.measure.merge_rules import Ratio, declared_work
from ycsbpy.measure.overview import has_latencies
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import ProblemKind, has_problem, make_problem
from ycsbpy.measure.series_names import split_series_name
from ycsbpy.measure.store_info import summarize_stores
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL
from ycsbpy.report.document import is_table_ingested
from ycsbpy.report.formatting.client_environment import describe_client_environment
from ycsbpy.report.formatting.details import describe_measured_server, describe_tls
from ycsbpy.report.formatting.diagnosis import describe_missing_diagnosis_data, is_too_short_to_diagnose
from ycsbpy.report.formatting.durability import (
    describe_durability,
    describe_write_acknowledgement,
    find_database_setup,
    has_writes,
)
from ycsbpy.report.formatting.report_title import describe_subject
from ycsbpy.report.run_estimates import RunEstimates, successful_kinds
from ycsbpy.report.unused_settings import unused_settings
from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS, CHECKSUM_PROPERTY
from ycsbpy.scenario.config import upgrade_legacy_settings
from ycsbpy.scenario.script import ScenarioSourceFile, load_scenario

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.windows import Window
    from ycsbpy.report.document import Document

TURNS_ENTRY = "turns"
"""The entry of ``Document.environment`` that replaces the phases in the report of an interleaved run."""
_PROBLEMS_AFTER_MEASUREMENT = (
    ProblemKind.GOT_SLOWER,
    ProblemKind.COSTS_MORE,
    ProblemKind.NOT_COMPARED,
    ProblemKind.INCONCLUSIVE,
    ProblemKind.FILE_NOT_WRITTEN,
)
_PROPERTIES_NOT_AFFECTING_RESULTS = {entry.name for entry in PROPERTIES if not entry.affects_result}
_BOTTLENECK_BY_STOP_REASON = {CapacityLimitReason.CLIENT: "This client", CapacityLimitReason.MAX_RATE: "--max-rate"}

_DATA_PROPERTIES = {"workload", *names_with_role(Role.KEYS, Role.RECORDS, Role.LOAD)}


def extract_run(name: str, document: Document, percentiles: Collection[float] = ()) -> Run:
    """Return the run of a report's last phase. Its figures have the usual percentiles, and these."""
    run = _extract_setup(name, document)
    used = {setting: text for setting, text in run.settings.items() if setting not in run.unused_settings}
    phase = document.phases[-1] if document.phases else None
    capacity = document.capacity
    if (
        phase is None
        or run.is_ingest
        or not (capacity.rate if capacity else TOTAL in phase.series and phase.throughput)
    ):
        failure = run.failure or make_problem(ProblemKind.FAILED, "nothing succeeded")
        return replace(run, failure=failure, failure_beside_outages=failure, work=_extract_work(document, used, ()))
    estimates = RunEstimates(document)
    target = None if capacity else phase.target
    has_missed = bool(target) and _has_missed_target(phase)
    is_limited = bool(client_bottleneck_of(phase) or (capacity and capacity.limit is CapacityLimitReason.CLIENT))
    ranks = sorted({*PERCENTILES, *percentiles})
    rate_is_bound = is_limited and (not target or has_missed)
    limit, rule = _find_bottleneck(document, is_limited=is_limited, has_its_rate=bool(target) and not has_missed)
    impacts = () if capacity else phase.impacts
    errors_in_periods = sum(one.during.errors for one in compared_impacts(impacts) if one.during)
    excused = (ProblemKind.OPERATIONS_FAILED, ProblemKind.OUTCOME_UNKNOWN) if errors_in_periods >= run.errors else ()
    blamed = get_most_time_consuming_call(phase.diagnosis) if phase.diagnosis else None
    threads = phase.client_load.threads if phase.engine == "native" and phase.client_load else 0
    return replace(
        run,
        figures=estimates.throughputs(at_least=rate_is_bound) | estimates.latencies(ranks, service=False),
        service_figures=estimates.latencies(ranks, service=True) if target else {},
        kinds=successful_kinds(phase),
        target=target,
        has_missed_target=has_missed,
        has_time_series=estimates.has_time_series,
        limit=limit,
        limit_rule=rule,
        why=" ".join(map(str, phase.findings)),
        duration_s=phase.seconds,
        operation_count=phase.accounting.done,
        impacts=impacts,
        failure_beside_outages=_find_failure(document, *excused) if impacts else run.failure,
        database_call_counts=sum(phase.calls.values(), CallCounts()) if phase.calls else None,
        bottleneck_command=blamed.text if blamed and blamed.server_share else "",
        incomplete_diagnosis_reason=describe_missing_diagnosis_data(phase),
        store_cost=phase.store_cost,
        cost=None if capacity else phase.cost,
        statement_finding=_find_statement_finding(phase),
        work=_extract_work(document, used, estimates.segments),
        has_writes=has_writes(phase),
        client_size=ClientSize(phase.clients, max(1, len(phase.load_generators)), threads, phase.connections_per_store),
        is_limited_by_client=is_limited,
        stores=_shared(summarize_stores(phase.diagnosis.stores) if phase.diagnosis and phase.diagnosis.stores else {}),
    )


def _extract_setup(name: str, document: Document) -> Run:
    """Return what even a report without measurements says."""
    environment, driver, setup = document.environment, document.driver, find_database_setup(document)
    # Each run's own store has another address, which says nothing about the server.
    shown = replace(document, driver={**driver, "address": ""}) if environment.get("own_store") else document
    is_of_sweep = "sweep_block" in environment or environment.get("arguments", [])[:1] == ["sweep"]
    has_new_store = document.database == "memory" or environment.get("own_store")
    settings = _extract_settings(document)
    return Run(
        file=name,
        failure=_find_failure(document),
        label=printable(document.everything.get("label", ""), 60),
        started_s=_find_start_s(document),
        settings=_shared(settings),
        errors=sum(phase.accounting.failed + phase.accounting.unknown for phase in document.phases[-1:]),
        warnings=tuple(problem for problem in document.headlines if not problem.exit_code),
        capacity=document.capacity,
        is_embedded=document.is_embedded,
        is_private=document.is_private,
        subject=describe_subject(document),
        is_ingest=not all(map(has_latencies, document.phases)),
        conditions=_shared(_extract_conditions(document, settings)),
        properties=_shared(document.config),
        unused_settings=_shared(unused_settings(document)),
        block=environment.get("sweep_block", ""),
        table=document.everything.get("table", "") if is_of_sweep and not has_new_store else "",
        is_table_ingested=is_table_ingested(document),
        client_implementation=_find_client_implementation(document),
        machine=(environment.get("hostname"), environment.get("cpus")),
        ycsbpy_build=_identify_ycsbpy_build(document),
        has_legacy_redis_writes=driver.get("client", "").startswith("hiredis ") and "writes" not in driver,
        environment_details=(
            *describe_measured_server(shown),
            *describe_tls(shown),
            *describe_client_environment(shown),
        ),
        database=document.database,
        server=driver.get("server", ""),
        server_version=_describe_server_version(document),
        build=driver.get("build", ""),
        cluster_id=document.cluster.get("cluster_id", ""),
        cluster_kind=document.cluster.get("kind", ""),
        server_settings=setup,
        write_acknowledgement=describe_write_acknowledgement(setup) if setup and describe_durability(setup) else "",
        tls=driver.get("tls", ""),
    )


def _shared(texts: Mapping[str, str]) -> Mapping[str, str]:
    """Return an equal mapping that shares its memory with those of other runs."""
    return _mapping_of(tuple(texts.items()))


@lru_cache(maxsize=64)
def _mapping_of(items: tuple[tuple[str, str], ...]) -> Mapping[str, str]:
    return {sys.intern(name): sys.intern(text) for name, text in items}


def _extract_settings(document: Document) -> dict[str, str]:
    """Return the settings that can affect a run's results, such as the number of clients."""
    excluded = _PROPERTIES_NOT_AFFECTING_RESULTS | set(str(document.environment.get("not_affecting", "")).split())
    everything = upgrade_legacy_settings(document.everything)
    settings = {name: text for name, text in everything.items() if name not in excluded}
    if "cluster" in settings:
        settings["the parameter cluster"] = settings["cluster"]
    settings["cluster"] = "embedded" if document.is_embedded else document.cluster.get("pd", document.database)
    settings["command"] = document.command
    if settings.get("table", "").startswith("sweep_"):  # each load of a sweep has another name
        del settings["table"]
    if (capacity := document.capacity) is not None:
        settings["slo"] = " and ".join(capacity.objectives)
        if capacity.clients >= MIN_SEARCH_CLIENTS and settings.get("threadcount", "").isdecimal():
            settings["threadcount"] = str(max(int(settings["threadcount"]), MIN_SEARCH_CLIENTS))
    return settings


def _find_start_s(document: Document) -> float:
    """Return the Unix time at which the measured phase began, or else when the report was written; 0 if unknown."""
    if document.phases:
        return document.phases[-1].started_wall_ns / 1e9
    try:
        return datetime.fromisoformat(document.written_at).timestamp()
    except ValueError:
        return 0.0


def _extract_conditions(document: Document, settings: Mapping[str, str]) -> dict[str, str]:
    conditions = {"ingested": "yes" if is_table_ingested(document) else "no", "tls": document.driver.get("tls", "")}
    if document.capacity is not None:  # a search chooses its clients and rates
        conditions["slo"] = settings["slo"]
    for phase in document.phases[-1:]:
        conditions["batch.size"] = str(phase.batch)
        if document.capacity is None:
            conditions["threadcount"] = "" if phase.has_auto_clients else str(phase.clients)
            conditions["target"] = settings.get("stages") or (f"{phase.target:g}" if phase.target else "none")
            conditions["during"] = str(sum(impact.kind == "command" for impact in phase.impacts))
        if phase.target:
            conditions |= {name: settings.get(name, "") for name in ("arrivals", "catchup")}
    return {name: text for name, text in conditions.items() if text}


def _find_failure(document: Document, *ignored: ProblemKind) -> Problem | None:
    """Return the worst problem that made a run fail, apart from its own gate and its output files."""
    failures = (problem for problem in document.headlines if problem.exit_code)
    return next((each for each in failures if each.kind not in (*_PROBLEMS_AFTER_MEASUREMENT, *ignored)), None)


def _has_missed_target(phase: Summary) -> bool:
    """Whether a phase fell behind its target rate. A stored warning may follow the rule of another release."""
    if not (phase.windows and phase.windows[0].has_histograms):
        return has_problem(phase.problems, ProblemKind.TARGET_MISSED)
    lag = phase._target_lag(counts_failures=True)  # noqa: SLF001  ours
    return lag is not None and lag.is_missed


def _find_bottleneck(document: Document, *, is_limited: bool, has_its_rate: bool) -> tuple[str, str]:
    """Return a run's bottleneck in a few words, and the diagnosis rule that found it, if any."""
    phase, capacity = document.phases[-1], document.capacity
    if capacity is not None and capacity.limit in _BOTTLENECK_BY_STOP_REASON:
        return _BOTTLENECK_BY_STOP_REASON[capacity.limit], ""
    if is_limited:
        return next((each.title for each in phase.findings if each.rule == "client_cpu"), "This client"), ""
    if phase.findings:
        return phase.findings[0].title, phase.findings[0].rule
    if capacity is not None:
        return capacity.objective, ""
    if has_its_rate:
        return "The target rate", ""
    return "too short to tell" if is_too_short_to_diagnose(phase) else "unknown", ""


def _find_statement_finding(phase: Summary) -> StatementFinding | None:
    finding = next((each for each in phase.findings if each.rule in STATEMENT_WORK_RULES), None)
    if finding is None or phase.diagnosis is None:
        return None
    if blamed := get_most_time_consuming_call(phase.diagnosis):
        return StatementFinding(finding.rule, finding.title, blamed.text, blamed.places)
    return StatementFinding(finding.rule, finding.title, get_diagnosed_operation_name(phase.diagnosis))


def _find_client_implementation(document: Document) -> ClientImplementation:
    if not document.phases:
        return ClientImplementation()
    phase = document.phases[-1]
    if not phase.engine and "server" in document.driver:
        return ClientImplementation("python", "an earlier ycsbpy had no native engine for this database")
    return ClientImplementation(phase.engine, printable(phase.why_python, 200))


def _identify_ycsbpy_build(document: Document) -> str:
    common = (entry for entry in PROPERTIES if not entry.ignored and not entry.extensible)  # a driver may replace one
    known = " ".join(entry.name for entry in common if entry.name in document.everything)
    return f"{document.environment.get('versions', {}).get('ycsbpy')} {zlib.crc32(known.encode())}"


def _describe_server_version(document: Document) -> str:
    if document.cluster.get("version") and not document.is_embedded:
        return ", ".join(filter(None, [document.driver.get("server"), f"PD {document.cluster['version']}"]))
    return document.driver.get("server", "")


def _extract_work(document: Document, used_settings: Mapping[str, str], segments: Sequence[Window]) -> Work:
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
