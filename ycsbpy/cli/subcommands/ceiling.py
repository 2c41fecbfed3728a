"""The command ``ycsbpy ceiling``: measures the highest load that this machine can generate."""

import json
from dataclasses import asdict, dataclass
from time import thread_time_ns
from typing import TYPE_CHECKING

import click

from ycsbpy import api
from ycsbpy.cli.completion import completers
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.config import load_config
from ycsbpy.ops import Phase
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.minicluster import NullCluster

OPERATIONS_PER_BATCH = 200_000
CLIENT_COUNTS = (64, 1024)
"""Enough clients for one thread of the native engine, and for all that it would start on most machines."""


@dataclass(frozen=True)
class PeakThroughput:
    """One measurement of the load generator's peak rate. The field names are keys in the JSON output.

    - ``name``: what was measured, such as "generating operations".
    - ``cpu_ns``: the CPU time per operation.
    - ``p50_ns``: the median latency, or 0 if not measured.
    - ``clients``: the number of clients, or 0 if no operation was sent.
    """

    name: str
    threads: int
    rate: float
    cpu_ns: float
    p50_ns: int = 0
    clients: int = 0

    @property
    def summary_line(self) -> str:
        median = f", median {self.p50_ns / 1000:.0f} us" if self.p50_ns else ""
        threads = "1 thread" if self.threads == 1 else f"{self.threads} threads"
        if self.clients:
            threads = f"{self.clients:,} clients on {threads}"
        return f"{self.name}, {threads}: {self.rate:,.0f} operations/s, {self.cpu_ns / 1000:.2f} us of CPU each{median}"


@click.command()
@click.option("-P", "--property-file", "files", multiple=True, default=("workloada",), metavar="FILE",
              shell_complete=completers.complete_property_files,
              help="The workload, as for run. [default: workloada]")  # fmt: skip
@click.option("-p", "--prop", "properties", multiple=True, metavar="NAME=VALUE", help="Set a property of the "
                                                                                      "workload.",
              shell_complete=completers.complete_properties)  # fmt: skip
@click.option("--seconds", type=DurationRange(0.1, 3600), default=2.0, show_default=True,
              help="Duration of each measurement.")  # fmt: skip
@click.option("--json", "as_json", is_flag=True, help="Print the results as JSON.")
def ceiling(files: tuple[str, ...], properties: tuple[str, ...], seconds: float, as_json: bool) -> None:
    """Show how many operations per second this machine can generate for a workload.

    The first result is for generating the operations without sending them. The others are for the native driver, with
    the threads and connections that a run would get, and a server that stores nothing and responds at once. This server
    runs on the same machine and needs one core. If the throughput of a run comes close to these results, it is limited
    by the client, not by the cluster.

    \b
    ycsbpy ceiling
    ycsbpy ceiling -P workloadc -p fieldlength=10 --seconds 5
    """
    from ycsbpy.minicluster import NullCluster

    config = load_config(files, properties, {})
    results = [_measure_operation_generation(config, seconds)]
    row = config.integer("fieldcount"), config.integer("fieldlength")
    for clients in CLIENT_COUNTS:
        with NullCluster(fieldcount=row[0], fieldlength=row[1]) as cluster:
            results.append(_measure_against_stub_server(cluster, files, properties, clients, seconds))
    click.echo(
        json.dumps([asdict(item) for item in results]) if as_json else "\n".join(item.summary_line for item in results)
    )


def _measure_operation_generation(config: Config, seconds: float) -> PeakThroughput:
    """Measure how fast operations and their rows can be generated without being sent."""
    source, domain = CoreWorkload.from_config(config, 1).source, int(Phase.RUN)
    source.compute_workload_checksum(domain, 0, OPERATIONS_PER_BATCH // 10, row=True)
    start, generated = thread_time_ns(), 0
    while thread_time_ns() - start < seconds * 1e9:
        source.compute_workload_checksum(domain, generated, OPERATIONS_PER_BATCH, row=True)
        generated += OPERATIONS_PER_BATCH
    cpu_ns = (thread_time_ns() - start) / generated
    return PeakThroughput("generating operations", 1, 1e9 / cpu_ns, cpu_ns)


def _measure_against_stub_server(
    cluster: NullCluster, files: tuple[str, ...], properties: tuple[str, ...], clients: int, seconds: float
) -> PeakThroughput:
    given: dict[str, object] = {name: value for name, _, value in (item.partition("=") for item in properties)}
    overrides = {
        "tikv.pd": cluster.endpoint,
        "tikv.driver": "native",
        "threadcount": clients,
        "operationcount": 0,
        "maxexecutiontime": seconds,
    }
    summary = api.run(files, properties={**given, **overrides})
    total = summary.series["TOTAL"].service
    return PeakThroughput(
        "against a server that keeps nothing",
        1 if summary.client_load is None else summary.client_load.threads,
        summary.throughput,
        summary.cpu_ns / max(1, summary.accounting.done),
        total.value_at_percentile(50),
        clients,
    )
