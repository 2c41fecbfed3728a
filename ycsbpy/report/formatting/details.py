"""Formats the details shown below a result's metrics, as (title, sentence) pairs."""

from __future__ import annotations

from dataclasses import replace
from math import ceil, floor
from statistics import median_high
from typing import TYPE_CHECKING

from ycsbpy.config.values import Latency
from ycsbpy.measure.client_cpu import client_bottleneck_of, is_limiting_load
from ycsbpy.measure.count_types import format_client_load
from ycsbpy.measure.overview import IngestMethod, has_latencies
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.server_info import describe_probes
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.measure.summary import (
    LatencyStats,
    compute_tps_qps_tpmc,
    describe_wrong_data,
    error_text,
    has_missed_target,
)
from ycsbpy.measure.verdict_lines import stop_reason
from ycsbpy.ops import TOTAL
from ycsbpy.report.document import ADDRESS_AT_END, is_table_ingested
from ycsbpy.report.formatting.call_counts import describe_database_call_outcomes, describe_hit_ratios_and_data_rates
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.report.formatting.diagnosis import is_too_short_to_diagnose
from ycsbpy.report.formatting.durability import (
    describe_durability,
    describe_table_layout,
    find_database_setup,
    get_server_settings,
    has_writes,
)
from ycsbpy.report.formatting.impacts import describe_first_recovery, describe_probes_of_only_impact
from ycsbpy.report.formatting.plan_cache import describe_plan_cache_misses
from ycsbpy.report.formatting.stages import describe_many_stages
from ycsbpy.report.formatting.store_cost import describe_cost, describe_store_cost
from ycsbpy.report.formatting.table_regions import describe_regions_per_store
from ycsbpy.wording import format_count, format_latency, format_rate, format_seconds

if TYPE_CHECKING:
    from ycsbpy.measure.count_types import Accounting, LoadGenerator
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

_SLOW_SHARD_THROUGHPUT_RATIO, _MAX_SLOW_SHARDS_SHOWN = 0.8, 3
_NEGLIGIBLE_MISS_RATIO = 0.001


def phase_details(
    summary: Summary, show: Latency = Latency.BOTH, *, below_table: bool = False
) -> list[tuple[str, str]]:
    """Return the (title, sentence) pairs shown below a result table, such as operation counts, errors and CPU usage."""
    if not has_latencies(summary):
        return _ingest_details(summary)
    lines = [("Operations", _format_operation_counts(summary))]
    if summary.records_by_kind or summary.batch > 1 or summary.ingest_method:
        lines.insert(0, ("Records", _format_records(summary)))
    repeats_table = below_table and len(summary.by_kind) == 1 and not compute_tps_qps_tpmc(summary)
    if not repeats_table and (overall := format_overall_metrics(summary, show)):
        lines.insert(0, ("Overall", overall))
    if (reads := summary.by_kind.get("READ")) and reads.not_found > _NEGLIGIBLE_MISS_RATIO * reads.ok:
        completed = reads.ok + reads.not_found
        found = f"{reads.ok:,} of {format_count(completed, 'read')} found a record"
        lines.append(("Hit ratio", f"{reads.ok / completed:.1%}: {found}"))
    lines += [(ReportLineTitle.ERRORS, error_text(error)) for error in summary.errors]
    if summary.scanned_rows is not None and (scans := summary.by_kind.get("SCAN")) and scans.ok:
        mean = f"{summary.scanned_rows / scans.ok:,.1f} for each successful scan"
        lines.append(("Scans", f"{format_count(summary.scanned_rows, 'row')}, {mean}"))
    if wrong := describe_wrong_data(summary):
        lines.append(("Wrong data", wrong))
    lines += describe_hit_ratios_and_data_rates(summary)
    lines += describe_database_call_outcomes(summary)
    lines += describe_many_stages(summary, service=show is Latency.OP)
    lines.append(("Latency", _describe_latency_definition(summary, show)))
    lines += [(ReportLineTitle.SLOS, f"{'✓' if verdict.met else '✗'} {verdict.text}") for verdict in summary.objectives]
    lines += _describe_retries(summary, "Requests")
    if recovery := describe_first_recovery(summary):
        lines.append(("Recovery", recovery))
    if summary.write_check is not None and not describe_probes_of_only_impact(summary):
        lines.append(("Probes", describe_probes(summary.write_check)))
    if has_writes(summary) and (writes := describe_durability(get_server_settings(summary))):
        lines.append(("Writes", writes))
    if layout := describe_table_layout(get_server_settings(summary)):
        lines.append(("Layout", layout))
    lines += describe_regions_per_store(summary)
    lines += describe_plan_cache_misses(summary)
    lines += describe_cost(summary)
    lines += describe_store_cost(summary)
    if client := _describe_client_cpu_usage(summary):
        lines.append(("Client", client))
    return lines + _describe_load_generators(summary)


def _ingest_details(summary: Summary) -> list[tuple[str, str]]:
    ended = summary.accounting
    records = f"{ended.ok:,} ingested as SST files, {format_count(summary.clients, 'Region')} at a time"
    if ended.ok < ended.planned:
        records = f"{ended.planned:,} planned: {_format_outcomes(ended, 'dropped')}"
    lines = [("Records", records), *((ReportLineTitle.ERRORS, error_text(error)) for error in summary.errors)]
    lines += _describe_retries(summary, "Files")
    lines += describe_store_cost(summary)
    if ended.ok:
        lines.append(("Client", f"{format_latency(summary.cpu_ns / ended.ok)} of CPU time per record"))
    return lines


def _describe_retries(summary: Summary, title: str) -> list[tuple[str, str]]:
    if summary.attempts is None or not (failed := summary.attempts.failed):
        return []
    most_first = sorted(failed, key=lambda name: (-failed[name], name))
    reasons = ", ".join(f"{failed[name]:,} x {name}" for name in most_first)
    return [(title, f"{summary.attempts.requests:,} sent, with retries; failed attempts, sent or not: {reasons}")]


def _describe_load_generators(summary: Summary) -> list[tuple[str, str]]:
    """Return (title, text) pairs on the client processes of a run: a summary, and one for each unusually slow
    process."""
    generators = [
        replace(one, load=None) if is_too_short_to_diagnose(summary) else one for one in summary.load_generators
    ]
    is_limited = client_bottleneck_of(summary)
    limited = [one for one in generators if is_limited and one.load and is_limiting_load(one.load, summary)]

    def describe(one: LoadGenerator) -> tuple[str, str]:
        return "Shard", one.text + ", which limited the result" * (one in limited)

    if len(generators) < 2:
        return list(map(describe, generators))
    hosts, rates = {one.host for one in generators}, [one.throughput for one in generators]
    text = f"{len(generators)} on {generators[0].host if len(hosts) == 1 else format_count(len(hosts), 'host')}"
    text += f": {format_rate(min(rates))} to {format_rate(max(rates))} {summary.glance(records=True).unit}/s each"
    text += f", {sum(one.cpu for one in generators):.2f} CPUs in all"
    if limited:
        text += f"; the CPU limited {len(limited)} of them"
    clients = summary.clients / len(generators)  # some have one client fewer
    slow_rate = _SLOW_SHARD_THROUGHPUT_RATIO * median_high(rates) * floor(clients) / ceil(clients)
    outliers = [one for one in generators if one.throughput < slow_rate or (one in limited and limited != generators)]
    outliers.sort(key=lambda one: one.throughput)
    return [("Shards", text), *map(describe, outliers[:_MAX_SLOW_SHARDS_SHOWN])]


def format_overall_metrics(summary: Summary, show: Latency = Latency.BOTH) -> str:
    """Format sysbench-style totals: ``512 TPS, 10,240 QPS, mean 7.8 ms, p95 12 ms``. Empty if nothing succeeded."""
    glance = summary.glance(service=show is Latency.OP, records=True)
    if not glance.count:
        return ""
    parts = [f"{format_rate(value)} {THROUGHPUT_TITLES[name]}" for name, value in compute_tps_qps_tpmc(summary).items()]
    return ", ".join([*parts, f"mean {format_latency(glance.mean_ns)}", f"p95 {format_latency(glance.p95_ns)}"])


def format_report_footer(document: Document) -> list[tuple[str, str]]:
    """Return (title, text) pairs for the end of a result: the data checks, the measured server and the seed."""
    return [*(("Proven", proof) for proof in document.proofs), *describe_benchmark_setup(document)]


def describe_next_step(document: Document) -> list[tuple[str, str]]:
    """Return a (title, text) pair for a load whose cluster has ended with it, and nothing for other jobs."""
    if document.command != "load" or document.cluster.get("kind") != "embedded":
        return []
    return [("Next", "the records are gone with this cluster; for one that keeps them, run ycsbpy playground -d")]


def describe_benchmark_setup(document: Document) -> list[tuple[str, str]]:
    """Return (title, text) pairs on skipped checks, the measured server, and how to reproduce the run."""
    pairs = [
        ("Checks", document.unchecked),
        *describe_measured_server(document),
        *describe_tls(document),
        ("Table", _describe_ingested_table(document)),
        ("Session", document.driver.get("session", "")),
        ("Calls", document.driver.get("remark", "")),
        ("Writes", _describe_durability_of_driver(document)),
        ("Seed", _describe_seeds(document)),
    ]
    return [(title, text) for title, text in pairs if text]


def _describe_ingested_table(document: Document) -> str:
    if document.command != "run" or not is_table_ingested(document):
        return ""
    return "ingested as SST files" if "pd" in document.cluster else "ingested in key order"


def _describe_durability_of_driver(document: Document) -> str:
    if not any(has_writes(phase) and get_server_settings(phase) is None for phase in document.phases):
        return ""
    return describe_durability(find_database_setup(document))


def _describe_seeds(document: Document) -> str:
    if seeds := document.environment.get("merged_seeds"):
        return f"each run had its own: {', '.join(map(str, seeds))}"
    return f"--seed {document.seed} repeats these operations"


def describe_measured_server(document: Document) -> list[tuple[str, str]]:
    """Return a (title, text) pair that describes the measured cluster or server, if there is one."""
    cluster = document.cluster
    if cluster.get("kind") == "embedded":
        stores = cluster.get("stores", "some")
        return [(ReportLineTitle.CLUSTER, f"{stores} embedded stores, started for this command: not a benchmark")]
    if "pd" in cluster:
        playground = f"playground {cluster['playground']}, " if "playground" in cluster else ""
        version = f", {cluster['version']}" if cluster.get("version") else ""
        what = ", embedded stores: not a benchmark" if document.is_embedded else version
        return [(ReportLineTitle.CLUSTER, f"{playground}PD {cluster['pd']}{what}")]
    if server := document.driver.get("server"):
        address = document.driver.get("address")
        if successor := document.driver.get(ADDRESS_AT_END):
            address = f"{address} at the start, and at {successor} at the end"
        return [(ReportLineTitle.SERVER, f"{server} at {address}" if address else server)]
    return []


def describe_tls(document: Document) -> list[tuple[str, str]]:
    """Return a (title, text) pair that says whether the connections used TLS, if the report knows it."""
    return [(ReportLineTitle.TLS, document.driver["tls"])] if "tls" in document.driver else []


def _format_records(summary: Summary) -> str:
    """Format the number of records in batches, as in ``300 loaded: 100 by load_users, 200 by load_orders``."""
    if summary.phase != "load":
        return f"{summary.records:,} in successful batches"
    if summary.ingest_method:
        order = "key order" if summary.ingest_method == IngestMethod.KEY_ORDER else "YCSB's order"
        batches = f"in batches of {summary.batch:,}" if summary.batch > 1 else "one at a time"
        return f"{summary.records:,} ingested in {order}, {batches}"
    text = f"{summary.records:,} loaded"
    if len(summary.records_by_kind) <= 1:
        return text
    return f"{text}: " + ", ".join(f"{records:,} by {name}" for name, records in summary.records_by_kind.items())


def _format_operation_counts(summary: Summary) -> str:
    done = summary.accounting
    count = f"{done.done:,}"
    if done.planned > done.done:  # the outcomes add up to the first number
        count = f"{done.planned:,} planned, {count} ended"
    clients = format_count(summary.clients, "client")
    if summary.peak_clients:
        clients = f"clients on demand ({summary.peak_clients:,} at the peak)"
    elif summary.has_auto_clients:
        clients = f"clients on demand, with a limit of {summary.clients:,}"
    text = f"{count} in {format_seconds(summary.seconds)} by {clients}"
    if summary.records_by_kind or summary.batch > 1:
        text += f", each a batch of up to {summary.batch:,} records"
    if summary.stopped_by:
        text += f", stopped by {stop_reason(summary)}"
    if has_problem(summary.problems, ProblemKind.WORKER_LOST):
        return f"{text}, as far as reported: {_format_outcomes(done, 'dropped')}"
    if done.ok == done.planned:
        return f"{text}, all successful"
    return f"{text}: {_format_outcomes(done, 'dropped (not sent in time)')}"


def _format_outcomes(done: Accounting, dropped: str) -> str:
    outcomes = {
        "successful": done.ok,
        "not found": done.not_found,
        "failed": done.failed,
        "with an unknown outcome": done.unknown,
        dropped: done.dropped,
        "not started": done.not_started,
    }
    return ", ".join(f"{count:,} {outcome}" for outcome, count in outcomes.items() if count)


def _describe_latency_definition(summary: Summary, show: Latency) -> str:
    if summary.target is None:
        return "from sending an operation to its response"
    if show is Latency.OP:
        return "from sending an operation to its response, without the time that it waited for a free client"
    text = f"from the time at which an operation was due, at {_format_target_rate(summary, summary.target)} per second"
    series = summary.series.get(TOTAL)
    if show is Latency.INTENDED or series is None:
        return text
    sent = LatencyStats.of(series.service).percentiles_ns
    return f"{text}; from sending it: p50 {format_latency(sent[50.0])}, p99 {format_latency(sent[99.0])}"


def _format_target_rate(summary: Summary, average: float) -> str:
    rates = [rate for _, rate in summary.targets]
    return f"{format_rate(min(rates))} to {format_rate(max(rates))}" if rates else format_rate(average)


def _describe_client_cpu_usage(summary: Summary) -> str:
    parts = []
    if summary.client_load is not None:
        parts.append(format_client_load(summary.client_load))
        if client_bottleneck_of(summary):
            has_its_rate = summary.target and not has_missed_target(summary)
            parts.append("which raised the latencies" if has_its_rate else "which limited the throughput")
    unreported = summary.accounting.unknown - sum(ended.unknown for ended in summary.by_kind.values())
    if (done := summary.accounting.done - unreported) and summary.cpu_ns:
        parts.append(f"{format_latency(summary.cpu_ns / done)} of CPU time per operation")
    if summary.engine == "native":
        parts.append("in the native engine")
    elif summary.why_python:
        where = "partly in Python" if summary.engine == "mixed" else "in Python"
        parts.append(f"{where}, because {summary.why_python}")
    if summary.connections_per_store:
        size = f"{format_count(summary.connections_per_store, 'connection')} per store"
        if summary.engine == "native" and summary.client_load is not None:
            size = f"{format_count(summary.client_load.threads, 'thread')} and {size}"
        parts.append(f"with {size}")
        if summary.is_store_size_assumed:
            parts.append("for an assumed store size, because a status port did not tell it")
    return ", ".join(parts)
