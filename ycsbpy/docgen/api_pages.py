"""The table of contents of the API reference: which page documents which public names."""

from __future__ import annotations

from typing import NamedTuple

__all__ = ["COMPATIBILITY_PAGE", "MAIN_REFERENCE_PAGES", "ApiPage"]


class ApiPage(NamedTuple):
    """One page in ``docs/reference/api/``."""

    file: str
    title: str
    summary: str
    names_to_document: tuple[str, ...]
    """The functions and classes that this page documents, with the most commonly used first.

    The entry ``"module:a,b"`` stands for ``a`` and ``b`` of that module. The entry ``"module"`` stands for all of the
    module's remaining public names.
    """


MAIN_REFERENCE_PAGES = (
    ApiPage(
        "run.md",
        "Load and run",
        "Load a table, run a benchmark, search for the capacity, and drop the table.",
        ("ycsbpy.api", "ycsbpy.jobs.program_control:Progress", "ycsbpy.runner.stop"),
    ),
    ApiPage(
        "results.md",
        "Read results",
        "Read the throughput, latencies and errors of a run, and open or save JSON reports.",
        (
            "ycsbpy.measure.summary:Summary,LatencyStats",
            "ycsbpy.measure.count_types:Series,Accounting,ErrorCount",
            "ycsbpy.measure.problems",
            "ycsbpy.measure.objectives:Verdict",
            "ycsbpy.report.document:read_document,write_document",
            "ycsbpy.report.document",
        ),
    ),
    ApiPage(
        "scenarios.md",
        "Write a scenario",
        "Define a workload as Python functions that send SQL, commands or key-value requests.",
        (
            "ycsbpy.scenario.definition:Scenario",
            "ycsbpy.scenario.db:Db",
            "ycsbpy._native.workload:Draw",
            "ycsbpy._native.workload:Batch",
            "ycsbpy.scenario.expected:Rollback",
            "ycsbpy.databases.sql.statements.scripts:split_sql",
        ),
    ),
    ApiPage(
        "compare.md",
        "Compare and sweep",
        "Detect regressions between runs, and run a benchmark with several settings.",
        (
            "ycsbpy.commands.compare_reports:compare",
            "ycsbpy.experiment.library:sweep",
            "ycsbpy.report.compare_documents:Comparison",
            "ycsbpy.report.sweep_result:SweepResult",
        ),
    ),
    ApiPage(
        "metrics.md",
        "Analyse a run",
        "Read the diagnosis, the metrics of each statement, and the time series of a run.",
        (
            "ycsbpy.measure.diagnosis:Diagnosis,Finding",
            "ycsbpy.measure.diagnosis",
            "ycsbpy.measure.call_counts",
            "ycsbpy.measure.windows:Window",
            "ycsbpy.measure.windows",
            "ycsbpy.measure.summary",
            "ycsbpy.measure.count_types",
            "ycsbpy.measure.overview:Glance",
            "ycsbpy.measure.recovery:Recovery",
            "ycsbpy.measure.impacts:Impact",
            "ycsbpy.measure.impacts:Period",
            "ycsbpy.measure.server_info:WriteCheck",
            "ycsbpy._native.recording:CoarseCounts",
        ),
    ),
    ApiPage(
        "workloads.md",
        "Write a YCSB workload",
        "Compose a workload from distributions, or generate its operations in a class of your own.",
        (
            "ycsbpy.workload.compose:compose",
            "ycsbpy.workload.compose",
            "ycsbpy.workload.base",
            "ycsbpy.workload.core",
            "ycsbpy._native.workload:Operation",
            "ycsbpy.ops:OpKind,Phase",
        ),
    ),
    ApiPage(
        "drivers.md",
        "Write a driver",
        "Add a database, or test your code with an in-memory or a scripted driver.",
        (
            "ycsbpy.drivers.base:Driver,SyncDriver",
            "ycsbpy.drivers.base",
            "ycsbpy.ops",
            "ycsbpy.drivers.catalog:Catalog",
            "ycsbpy.drivers.catalog",
            "ycsbpy.drivers.data_limits",
            "ycsbpy.drivers.memory:MemoryDriver",
            "ycsbpy.drivers.memory",
            "ycsbpy.testing.faulty:ScriptedDriver",
            "ycsbpy.testing.faulty",
        ),
    ),
    ApiPage(
        "clusters.md",
        "Manage a TiKV cluster",
        "Start and scale a local cluster, and verify the replication and balance of any cluster.",
        (
            "ycsbpy.cluster.playground",
            "ycsbpy.observe.verification",
            "ycsbpy.commands.walk:walk",
            "ycsbpy.commands.walk",
            "ycsbpy.cluster.topology",
            "ycsbpy.observe.snapshot",
            "ycsbpy.observe.health",
        ),
    ),
    ApiPage(
        "config.md",
        "Configure a benchmark",
        "Build a configuration, read its values, and declare properties.",
        (
            "ycsbpy.config.config:make_config,load_config,Config",
            "ycsbpy.config.property_class:Property",
            "ycsbpy.config.values:Kind",
            "ycsbpy.config.config",
        ),
    ),
    ApiPage("errors.md", "Handle errors", "Catch the exceptions that ycsbpy raises.", ("ycsbpy.errors",)),
)

COMPATIBILITY_PAGE = ApiPage(
    "compatibility.md",
    "Compatibility helpers",
    "These helpers are public only for backward compatibility. New programs should not need them.",
    (
        "ycsbpy.config.config:Placed,written_value",
        "ycsbpy.drivers.base:modified",
        "ycsbpy.errors:did_you_mean,of_exit_code",
        "ycsbpy.measure.call_counts:first_attempts,missing_share,reads_rows,rows_not_found,timed_calls",
        "ycsbpy.measure.count_types:merge_errors",
        "ycsbpy.measure.problems:worst_first",
        "ycsbpy.measure.summary:error_text,series_name,with_inner",
        "ycsbpy.measure.windows:added,merged_windows,without_short_end",
        "ycsbpy.observe.health:with_reads",
        "ycsbpy.observe.snapshot:regions_of,stores_of,wanted_voters,with_current_stores",
        "ycsbpy.report.document:environment",
    ),
)
