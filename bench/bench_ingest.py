"""Measures ``load --ingest`` against the best loads in batches, and how its client scales.

    python bench/bench_ingest.py stores        # on three real stores; --txn for transactional data
    python bench/bench_ingest.py scale         # 30 and 300 million records, without sending them

``stores`` needs ``YCSBPY_PD_SERVER``, ``YCSBPY_TIKV_SERVER``, ``GO_YCSB_PROGRAM`` and 35 GB of disk. Each load of 3
million records gets a new cluster. The rivals are ycsbpy and go-ycsb with their best batch size and number of clients,
which are chosen with a tenth of the records. Both get a table that is already split, outside their time.

A load lasts from the start of its command until the stores are quiet. Their CPU time and written bytes are the kernel's
counts until then. The exit code is 1 if a limit is missed.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import resource
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, NamedTuple
from unittest.mock import patch

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import psutil
from harness import machine
from realcluster import RealCluster
from rounds import ratios, with_range

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory, RegionPeers
from ycsbpy.databases.tikv.ingest import loader
from ycsbpy.databases.tikv.ingest.key_ranges import count_regions_by_size
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.databases.tikv.tables.pre_split import pre_split
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.key_ranges import plan_passes

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.tikv.ingest.sst_client import SstFile

WORKLOAD_FILE = Path(__file__).parents[1] / "workloads" / "workloada"
STORE_SETTINGS = {"storage": {"reserve-space": "0", "block-cache": {"capacity": "1GiB"}}}
"""The stores share one machine. Everything else is TiKV's default."""
BATCH_SETTINGS = ((100, 64), (1000, 8), (1000, 24))
"""Records in a batch, and clients."""
QUIET_S, QUIET_CORES, QUIET_BYTES_PER_S = 12, 0.2, 1e6
"""The stores are quiet when they stay below these rates for longer than the 10 s between their checks for splits."""
LIMITS = {"seconds": 0.65, "stores_cpu_s": 0.45, "written": 0.4}
MAX_CPU_US, MAX_MEMORY_MIB, MAX_SLOWDOWN = 3.0, 1024, 1.75


class Cost(NamedTuple):
    command_s: float
    seconds: float
    stores_cpu_s: float
    written: float
    client_cpu_s: float


def usage_of(stores: Sequence[psutil.Process]) -> tuple[float, float, float]:
    """Return the time, and the stores' CPU time and written bytes."""
    cpu_s = sum(sum(store.cpu_times()[:2]) for store in stores)
    return time.monotonic(), cpu_s, sum(store.io_counters().write_bytes for store in stores)


def usage_when_quiet(stores: Sequence[psutil.Process]) -> tuple[float, float, float]:
    """Wait until the stores are quiet, and return ``usage_of`` the moment at which that began."""
    quiet = last = usage_of(stores)
    while last[0] < quiet[0] + QUIET_S:
        time.sleep(1)
        now = usage_of(stores)
        if now[1] - last[1] > QUIET_CORES or now[2] - last[2] > QUIET_BYTES_PER_S:
            quiet = now
        last = now
    return quiet


async def split_table(properties: Mapping[str, object]) -> None:
    config = make_config(properties)
    driver = TikvPythonDriver.from_config(config)
    async with open_driver(driver, print):
        await pre_split(CoreWorkload.from_config(config, 0), driver, 0)


def measure_load(program: str, table: Mapping[str, object], batches: tuple[int, int] | None = None) -> Cost:
    """Load a new cluster: in batches of this size with these clients, or else with ``--ingest``."""
    with tempfile.TemporaryDirectory() as folder, RealCluster(Path(folder), settings=STORE_SETTINGS) as cluster:
        properties = {**table, "tikv.pd": cluster.pd_address}
        command, environment = [sys.executable, "-m", "ycsbpy"], dict(os.environ)
        if batches is None:
            properties["load.ingest"] = "true"
        else:
            asyncio.run(split_table(properties | {"profile": "go-ycsb" if program == "go-ycsb" else "ycsb"}))
            properties |= {"batch.size": batches[0], "threadcount": batches[1]}
        if program == "go-ycsb":
            command, environment["GOGC"] = [os.environ["GO_YCSB_PROGRAM"]], "800"
            properties |= {"tikv.conncount": 1, "debug.pprof": "127.0.0.1:0"}
        command += [
            "load",
            "tikv",
            "-P",
            str(WORKLOAD_FILE),
            *(f"-p{name}={value}" for name, value in properties.items()),
        ]
        stores = [psutil.Process(store.process.pid) for store in cluster.stores]
        began, children = usage_of(stores), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
        command_s = time.monotonic() - began[0]
        client_cpu_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - children
        if done.returncode or "_ERROR" in done.stdout:
            sys.exit(f"{program} has failed:\n{done.stdout[-1000:]}\n{done.stderr[-1000:]}")
        seconds, cpu_s, written = (end - start for start, end in zip(began, usage_when_quiet(stores), strict=True))
    cost = Cost(command_s, seconds, cpu_s, written, client_cpu_s)
    print(f"{program} {batches or '--ingest'}, {table['recordcount']:,} records: {cost}", file=sys.stderr)
    return cost


def on_stores(records: int, rounds: int, *, is_txn: bool) -> bool:
    table = {"recordcount": records, "tikv.type": "txn" if is_txn else "raw"}
    loads: dict[str, tuple[str, tuple[int, int] | None]] = {"--ingest": ("ycsbpy", None)}
    for program in ("ycsbpy", "go-ycsb"):
        trials = {each: measure_load(program, table | {"recordcount": records // 10}, each) for each in BATCH_SETTINGS}
        size, clients = best = min(trials, key=lambda each: trials[each].seconds)
        loads[f"{program}, batches of {size}, {clients} clients"] = program, best
    costs: dict[str, list[Cost]] = {name: [] for name in loads}
    for _ in range(rounds):
        for name, (program, batches) in loads.items():
            costs[name].append(measure_load(program, table, batches))
    print(
        "| load | command | until quiet | stores' CPU | written | client's CPU per record |",
        "| --- |" + " --: |" * 5,
        sep="\n",
    )
    for name, each in costs.items():
        cost = Cost(*map(median, zip(*each, strict=True)))
        times = " | ".join(f"{seconds:.0f} s" for seconds in cost[:3])
        print(f"| {name} | {times} | {cost.written / 1e9:.1f} GB | {cost.client_cpu_s / records * 1e6:.1f} µs |")
    ours, *rivals = costs.values()
    rival = min(rivals, key=lambda each: median(cost.seconds for cost in each))
    is_within = median(cost.client_cpu_s for cost in ours) / records * 1e6 <= MAX_CPU_US
    for name, limit in LIMITS.items():
        found = ratios(*([getattr(cost, name) for cost in side] for side in (ours, rival)))
        print(f"{name} ÷ the better rival's: {with_range(found)}, limit {limit}")
        is_within &= median(found) <= limit
    return is_within


def load_without_sending(records: int) -> tuple[float, float]:
    """Run the loader of an ingest, but discard its messages. Return the µs of CPU for each record, and the peak MiB."""

    async def discard(_client: object, _target: RegionPeers, file: SstFile) -> None:
        for _ in file.batches:
            await asyncio.sleep(0)

    config = make_config({"recordcount": records, "tikv.pd": "127.0.0.1:1"})
    workload = CoreWorkload.from_config(config, 0)
    table = loader.TableLoader(TikvSettings.from_config(config), workload, lambda _: None, lambda *_: None)
    with (
        patch.object(loader.SstClient, "ingest", discard),  # type: ignore[attr-defined]
        patch.object(loader, "split_at_keys"),
        patch.object(PdDirectory, "region_peers", return_value=RegionPeers(metapb.Region(), metapb.Peer(), {})),
    ):
        began = time.process_time()  # of all threads, so that the passes count although they overlap
        asyncio.run(table.load(plan_passes(workload, count_regions_by_size(workload, 256 << 20), ()), concurrency=4))
    assert table.finished_records == records
    return (time.process_time() - began) / records * 1e6, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024


def at_scale(records: int) -> bool:
    results = []
    for count in (records // 10, records):
        with ProcessPoolExecutor(1, get_context("spawn")) as process:
            each_us, peak_mib = process.submit(load_without_sending, count).result()
        print(f"{count:,} records: {each_us:.2f} µs each, and {peak_mib:.0f} MiB at the peak")
        results.append(each_us)
    print(f"time for each record ÷ that for a tenth: {results[1] / results[0]:.2f}, limit {MAX_SLOWDOWN}")
    return peak_mib <= MAX_MEMORY_MIB and results[1] / results[0] <= MAX_SLOWDOWN


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=("stores", "scale"))
    parser.add_argument("--records", type=int, help="default: 3 million on stores, and 300 million for scale")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--txn", action="store_true")
    options = parser.parse_args()
    print(*machine("grpcio"), "", sep="\n")
    if options.part == "scale":
        return not at_scale(options.records or 300_000_000)
    return not on_stores(options.records or 3_000_000, options.rounds, is_txn=options.txn)


if __name__ == "__main__":
    sys.exit(main())
