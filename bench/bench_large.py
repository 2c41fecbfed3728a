"""Measures what many workers, long runs and large TiKV clusters cost the client, at two sizes. All are simulated.

    python bench/bench_large.py
    python bench/bench_large.py --scales 1 --parts pre-split,drop

Scale 1 is a usual size. Scale 10 has 64 workers for 72 hours, a pre-split into 10,000 Regions, a check of 500,000
Regions, and a drop of 20 million keys. The exit code is 1 if a figure exceeds its limit.

The cluster is ``scale_cluster.py``, with round trips of 10 ms. Its servers do no work, so a real cluster adds its own
time. The workers' windows are those of ``scale_workers.py``.
"""

from __future__ import annotations

import argparse
import asyncio
import math
import os
import subprocess
import sys
import time
from contextlib import closing
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import scale_workers
from bench_scale import STORES, cluster
from harness import machine

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.catalog import TikvCatalog
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.tables import deletion
from ycsbpy.databases.tikv.tables.pre_split import split_and_scatter
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.tables.actions.drop import TableDropper
from ycsbpy.tables.metadata.manifest import Manifest
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.region_boundaries import region_boundaries

DELAY = "--delay=0.01"
VERIFY = """
import sys
from ycsbpy.cli.subcommands.verify import verify_replication  # with the modules of the command
result = verify_replication([sys.argv[1]])
assert result.good and result.verdict.reads.read == int(sys.argv[2]), result.why
"""
Figures = list[tuple[str, float, float]]
"""The name, the value and the upper limit of each figure."""


def pre_split(scale: int) -> Figures:
    regions = 1000 * scale
    with cluster(1, STORES, flags=(DELAY,)) as simulated:
        config = make_config({"tikv.pd": simulated.pd, "recordcount": 10**9})
        began = time.monotonic()
        keys = [b"usertable:" + key for key in region_boundaries(CoreWorkload.from_config(config, 7), regions)]
        with closing(PdDirectory(TikvSettings.from_config(config))) as directory:
            result = split_and_scatter(directory, b"usertable:", keys)
        assert f"{regions:,} Regions, distributed" in result, result
        return [(f"s to pre-split into {regions:,} Regions", time.monotonic() - began, 30)]


def verify(scale: int) -> Figures:
    regions = 50_000 * scale
    with cluster(regions, STORES, flags=(DELAY, "--http")) as simulated:
        command = [sys.executable, "-P", "-c", VERIFY, simulated.pd, str(regions)]
        with subprocess.Popen(command) as process:
            _, status, usage = os.wait4(process.pid, 0)
    assert status == 0
    return [
        (f"MB to verify the replication of {regions:,} Regions", usage.ru_maxrss * 1024 / 1e6, 300),
        ("s of CPU time for that", usage.ru_utime + usage.ru_stime, math.inf),
    ]


def drop_seconds(regions: int, keys_in_region: int) -> float:
    """The time to check and delete the keys of a raw table with a manifest."""
    with cluster(regions, 3, flags=(DELAY, f"--keys={keys_in_region}")) as simulated:
        config = make_config({"tikv.pd": simulated.pd})
        table: Any = SimpleNamespace(name="usertable", metadata={}, dataset_manifest=Manifest.from_config(config))
        selection, began = TableDropper(table, config, lambda _line: None), time.monotonic()
        asyncio.run(TikvCatalog(MemoryDriver(), config).drop(table.name, selection))
        assert selection.result.deleted == regions * keys_in_region
        return time.monotonic() - began


def drop(scale: int) -> Figures:
    """Small Regions show the round trips, and full ones the client's CPU time."""
    small, full = 100 * scale, 20 * scale
    seconds = drop_seconds(small, 1000)
    with patch.object(deletion, "MAX_CONCURRENT_REGIONS", 1):
        serial_seconds = drop_seconds(small, 1000)
    return [
        (f"s to drop {small:,} Regions of 1,000 keys", seconds, math.inf),
        ("% of the time with one Region at a time", 100 * seconds / serial_seconds, 25),
        (f"s to drop {full:,} Regions of 100,000 keys", drop_seconds(full, 100_000), math.inf),
    ]


PARTS = {"workers": scale_workers.figures, "verify": verify, "pre-split": pre_split, "drop": drop}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scales", default="1,10")
    parser.add_argument("--parts", default=",".join(PARTS), help="default: %(default)s")
    given = parser.parse_args()
    print(*machine("grpcio"), "", sep="\n")
    has_missed = False
    for part in given.parts.split(","):
        for scale in given.scales.split(","):
            for name, value, limit in PARTS[part](int(scale)):
                verdict = "" if limit == math.inf else f" (limit {limit:g}: {'MISSED' if value > limit else 'met'})"
                print(f"{value:8.1f} {name}{verdict}", flush=True)
                has_missed |= value > limit
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
