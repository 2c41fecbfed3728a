"""The public Python API: each name with its import path and its use, by the page that documents it.

A name is public only if it is listed here. The list has at most 120 names, so that each can be kept working.
"""

from typing import NamedTuple


class PublicName(NamedTuple):
    """A function or a class, as users import it."""

    path: str
    use: str
    is_received: bool = False
    """Whether users only get objects of this class from ycsbpy. Its constructor is then not public."""

    @property
    def module(self) -> str:
        return self.path.rpartition(".")[0]

    @property
    def name(self) -> str:
        return self.path.rpartition(".")[2]


class ApiPage(NamedTuple):
    """One page in ``docs/reference/api/``, with the most commonly used names first."""

    file: str
    title: str
    summary: str
    names: tuple[PublicName, ...]
    introduction: str = ""
    """The module whose docstring has the rules for all names of the page."""


def _received(path: str, use: str) -> PublicName:
    return PublicName(path, use, is_received=True)


API_PAGES = (
    ApiPage(
        "run.md",
        "Load and run",
        "Load a table, run a benchmark, search for the capacity, and drop the table.",
        (
            PublicName("ycsbpy.load", "Load a workload's records."),
            PublicName("ycsbpy.run", "Run a workload's operations."),
            PublicName("ycsbpy.load_async", "Load on your event loop."),
            PublicName("ycsbpy.run_async", "Run on your event loop."),
            PublicName("ycsbpy.capacity", "Find the highest rate that meets the SLOs."),
            PublicName("ycsbpy.replay", "Replay a trace."),
            PublicName("ycsbpy.verify_data", "Check that no record is missing or wrong."),
            PublicName("ycsbpy.drop", "Delete the table."),
            PublicName("ycsbpy.table", "Format a result as the command line does."),
            PublicName("ycsbpy.StopSignal", "End a run early."),
            _received("ycsbpy.Progress", "Follow a run each second."),
            _received("ycsbpy.results.Verification", "Read what `verify_data` has checked."),
        ),
        introduction="ycsbpy.api",
    ),
    ApiPage(
        "results.md",
        "Read results",
        "Read the throughput, latencies and errors of a run, and open or save JSON reports.",
        (
            _received("ycsbpy.Summary", "Read the result of a load or a run."),
            _received("ycsbpy.results.Problem", "Learn why a result is not valid."),
            _received("ycsbpy.Accounting", "Count operations by their outcome."),
            _received("ycsbpy.results.Verdict", "Learn whether an SLO was met."),
            _received("ycsbpy.Series", "Get the histograms of one operation type."),
            PublicName("ycsbpy.LatencyStats", "Compute the statistics of a histogram."),
            PublicName("ycsbpy.read_document", "Open a JSON report."),
            PublicName("ycsbpy.write_document", "Save a JSON report."),
            _received("ycsbpy.Document", "Read a whole report, with its settings."),
            _received("ycsbpy.results.CapacitySearchResult", "Read the rate that `capacity` has found."),
            _received("ycsbpy.results.ClusterEvent", "Learn what happened in the cluster during a run."),
        ),
    ),
    ApiPage(
        "scenarios.md",
        "Write a scenario",
        "Define a workload as Python functions that send SQL, commands or key-value requests.",
        (
            PublicName("ycsbpy.Scenario", "Declare the schema, the load and the operations."),
            _received("ycsbpy.Db", "Call the database."),
            _received("ycsbpy.Draw", "Generate reproducible random values."),
            PublicName("ycsbpy.Batch", "Generate many rows of a load in one call."),
            _received("ycsbpy.results.Rows", "Read the result of a statement."),
            PublicName("ycsbpy.Rollback", "Roll a transaction back on purpose."),
            PublicName("ycsbpy.split_sql", "Split a script into its statements."),
            PublicName("ycsbpy.import_log", "Write a scenario from a server's log."),
            _received("ycsbpy.results.ImportResult", "See what an import has found and left out."),
            _received("ycsbpy.results.ImportedOperation", "See the shape and the weight of an imported operation."),
            PublicName("ycsbpy.Recording", "Send the recorded transactions of an import."),
        ),
    ),
    ApiPage(
        "compare.md",
        "Compare and sweep",
        "Detect regressions between runs, and run a benchmark with several settings.",
        (
            PublicName("ycsbpy.compare", "Compare new runs with old ones."),
            _received("ycsbpy.results.Comparison", "Learn whether there is a regression."),
            _received("ycsbpy.results.ComparisonResult", "Print or export the `Comparison` that `compare` returns."),
            _received("ycsbpy.results.ComparisonRow", "Find the change of one metric."),
            _received("ycsbpy.results.MetricChange", "Read a change and its confidence interval."),
            _received("ycsbpy.results.CostComparison", "Find the statements that cost the server more."),
            _received("ycsbpy.results.CostChange", "Read the old and the new cost of one statement."),
            _received("ycsbpy.results.CountChange", "Read the change of its pages, rows or log."),
            PublicName("ycsbpy.trend", "Find out when the performance changed in a history of runs."),
            _received("ycsbpy.results.Trend", "Get a history's steps, breaks and failed runs."),
            _received("ycsbpy.results.Step", "Read when a metric changed, and by how much."),
            PublicName("ycsbpy.sweep", "Run each combination of some settings."),
            PublicName("ycsbpy.SweepResult", "Rank a sweep's variants, or open its folder."),
            _received("ycsbpy.results.SweepVariant", "Get the settings and the runs of one variant."),
            _received("ycsbpy.results.SweepRunResult", "Find the report and the failure of one run."),
            _received("ycsbpy.results.FunctionChange", "Learn which function of a store has become slower."),
        ),
    ),
    ApiPage(
        "metrics.md",
        "Analyse a run",
        "Read the diagnosis, the metrics of each statement, and the time series of a run.",
        (
            _received("ycsbpy.results.Diagnosis", "Learn what has limited a run."),
            _received("ycsbpy.results.Finding", "Read one bottleneck, with its evidence."),
            _received("ycsbpy.results.Breakdown", "Split an operation's latency into its parts."),
            _received("ycsbpy.results.CallCounts", "Count the calls of a scenario's operation."),
            _received("ycsbpy.results.StatementCounts", "Read the time of one statement."),
            _received("ycsbpy.results.Cost", "Learn what a run has cost the server."),
            _received("ycsbpy.results.CallCost", "Read the pages, rows and log of one statement."),
            _received("ycsbpy.results.Window", "Look at one second of a run."),
            _received("ycsbpy.results.Glance", "Read the main metrics of a run or of a second."),
            _received("ycsbpy.results.RateStageMetrics", "Read the metrics of one stage of a load profile."),
            _received("ycsbpy.results.Impact", "Learn what an outage or a command of `during` has cost."),
            _received("ycsbpy.results.Period", "Read the metrics before, during or after it."),
            _received("ycsbpy.results.Recovery", "Learn when the throughput was back after errors."),
            _received("ycsbpy.results.WriteCheck", "Count the writes that the database has lost."),
        ),
    ),
    ApiPage(
        "workloads.md",
        "Write a Workload class",
        "Generate operations in a class of your own.",
        (
            PublicName("ycsbpy.Workload", "Generate operations in Python."),
            PublicName("ycsbpy.Fields", "Declare the fields that your class writes."),
            PublicName("ycsbpy.Operation", "Describe one operation."),
            PublicName("ycsbpy.OpKind", "Name the type of an operation."),
            PublicName("ycsbpy.Phase", "Tell a load from a run."),
            PublicName("ycsbpy.CoreWorkload", "Change a part of YCSB's workload."),
        ),
    ),
    ApiPage(
        "compose.md",
        "Compose a workload",
        "Build a workload for the native engine from an operation mix, distributions and a record layout.",
        (
            PublicName("ycsbpy.workload.compose.compose", "Turn the parts into properties."),
            PublicName("ycsbpy.workload.compose.Mix", "Set the share of each operation type."),
            PublicName("ycsbpy.workload.compose.KeyNames", "Set how record numbers become keys."),
            PublicName("ycsbpy.workload.compose.Fields", "Set the number and the length of the fields."),
            _received("ycsbpy.workload.compose.Keys", "Draw record numbers from any key distribution."),
            PublicName("ycsbpy.workload.compose.UniformKeys", "Request all records equally often."),
            PublicName("ycsbpy.workload.compose.ZipfianKeys", "Skew the requests as YCSB does."),
            PublicName("ycsbpy.workload.compose.ExactZipfianKeys", "Skew them by Zipf's law exactly."),
            PublicName("ycsbpy.workload.compose.LatestKeys", "Prefer the newest records."),
            PublicName("ycsbpy.workload.compose.SequentialKeys", "Request the records in order."),
            PublicName("ycsbpy.workload.compose.HotspotKeys", "Send most requests to a part of the records."),
            PublicName("ycsbpy.workload.compose.ExponentialKeys", "Request a record less often as it ages."),
            _received("ycsbpy.workload.compose.Length", "Draw lengths from any length distribution."),
            PublicName("ycsbpy.workload.compose.ConstantLength", "Use one length for all fields."),
            PublicName("ycsbpy.workload.compose.UniformLength", "Use all lengths of a range equally often."),
            PublicName("ycsbpy.workload.compose.ZipfianLength", "Prefer short lengths."),
            PublicName("ycsbpy.workload.compose.HistogramLength", "Take the lengths from a histogram."),
        ),
        introduction="ycsbpy.workload.compose",
    ),
    ApiPage(
        "drivers.md",
        "Write a driver",
        "Add a database, with a client that blocks or with one that has coroutines.",
        (
            PublicName("ycsbpy.Driver", "Wrap a client that has coroutines."),
            PublicName("ycsbpy.SyncDriver", "Wrap a client that blocks."),
            PublicName("ycsbpy.Result", "Return the result of a call."),
            PublicName("ycsbpy.Outcome", "Say how a call has ended."),
            PublicName("ycsbpy.DataLimits", "Declare what the database cannot store."),
            PublicName("ycsbpy.Catalog", "Support the manifest, `--resume` and `drop`."),
            _received("ycsbpy.Selection", "Decide what your catalog's `drop` deletes."),
        ),
        introduction="ycsbpy.drivers.base",
    ),
    ApiPage(
        "testing.md",
        "Test your code",
        "Test a driver against the rules, and a workload without a server.",
        (
            PublicName("ycsbpy.MemoryDriver", "Run without a database."),
            PublicName("ycsbpy.testing.driver_contract.DriverContract", "Test your driver with pytest."),
            PublicName("ycsbpy.testing.ScriptedDriver", "Make chosen calls slow, or make them fail."),
            PublicName("ycsbpy.testing.Step", "Say what happens to one of those calls."),
            PublicName("ycsbpy.clock.SystemClock", "Let a `ScriptedDriver` wait in real time."),
            PublicName("ycsbpy.testing.VirtualClock", "Test code that waits, without waiting."),
        ),
    ),
    ApiPage(
        "clusters.md",
        "Manage a TiKV cluster",
        "Start and scale a local cluster, and verify the replication and balance of any cluster.",
        (
            PublicName("ycsbpy.cluster.Playground", "Start, scale and stop a local cluster."),
            PublicName("ycsbpy.cluster.Spec", "Describe the cluster to start."),
            _received("ycsbpy.cluster.Instance", "Get the address and the id of a store that you have added."),
            PublicName("ycsbpy.cluster.verify_replication", "Wait until each Region has its replicas."),
            PublicName("ycsbpy.cluster.verify_balance", "Wait until the stores are balanced."),
            _received("ycsbpy.cluster.VerificationResult", "Learn whether such a check has passed."),
            _received("ycsbpy.cluster.Verdict", "Read what the check has found."),
            _received("ycsbpy.cluster.Snapshot", "List the stores and Regions that it has seen."),
            _received("ycsbpy.cluster.StoreFacts", "Count the Regions and leaders of one store."),
            PublicName("ycsbpy.commands.walk.walk", "Run all steps of the TiKV tutorial."),
            PublicName("ycsbpy.commands.walk.Plan", "Set the sizes for those steps."),
            _received("ycsbpy.commands.walk.Proof", "Learn whether all steps have passed."),
            _received("ycsbpy.commands.walk.Step", "Read the result of one step."),
        ),
    ),
    ApiPage(
        "config.md",
        "Configure a benchmark",
        "Build a configuration, read its values, and declare properties.",
        (
            PublicName("ycsbpy.Property", "Declare a setting of your driver or workload."),
            PublicName("ycsbpy.config.Kind", "Give that setting its type."),
            _received("ycsbpy.Config", "Read the settings in `from_config`."),
            PublicName("ycsbpy.make_config", "Build a configuration from values, as in a test."),
            PublicName("ycsbpy.load_config", "Build a configuration from property files."),
        ),
    ),
    ApiPage(
        "errors.md",
        "Handle errors",
        "Catch the exceptions that ycsbpy raises.",
        (
            PublicName("ycsbpy.YcsbpyError", "Catch any error of ycsbpy."),
            PublicName("ycsbpy.errors.UsageError", "Catch or report wrong input."),
            PublicName("ycsbpy.errors.PropertyError", "Catch or report a wrong property."),
            PublicName("ycsbpy.errors.NotSupportedError", "Refuse a setting that your driver lacks."),
            PublicName("ycsbpy.errors.DriverError", "Report that your driver cannot connect."),
            PublicName("ycsbpy.errors.RunError", "Catch a run that could not finish."),
            PublicName("ycsbpy.errors.DataIntegrityError", "Catch or report wrong data."),
            PublicName("ycsbpy.errors.ClusterError", "Catch a cluster that fails or does not respond."),
            PublicName("ycsbpy.errors.NoClusterError", "Tell that no cluster was found."),
            PublicName("ycsbpy.errors.ObjectiveMissed", "Catch a missed SLO."),
            PublicName("ycsbpy.errors.Interrupted", "Catch an interrupt that has left no result."),
        ),
        introduction="ycsbpy.errors",
    ),
)
