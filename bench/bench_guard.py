"""How long the search for transactional data takes before raw work. It must take at most a second.

    python bench/bench_guard.py

The cluster is ``scale_cluster.py``. It has no such data, so the search cannot end early.
"""

from __future__ import annotations

import argparse
import asyncio
import statistics
import sys
import time

from bench_scale import cluster
from harness import machine

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.safety.txn_detection import TxnDataSearchResult, detect_txn_data

BAR_S = 1.0
SIZES = ((3, 3), (1000, 10), (100_000, 50))


def search(pd: str) -> tuple[float, float]:
    """Seconds and CPU seconds of one search, with new connections."""
    settings = TikvSettings.from_config(make_config({"tikv.pd": pd}))
    began, cpu = time.perf_counter(), time.process_time()
    assert asyncio.run(detect_txn_data(settings, b"usertable:", 20)) == TxnDataSearchResult()
    return time.perf_counter() - began, time.process_time() - cpu


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, help="searches for each figure (default: 5)")
    rounds, times = parser.parse_args().rounds, []
    print(*machine(), "", "| Regions | stores | s | CPU s | times the first |", "| --: " * 5 + "|", sep="\n")
    for regions, stores in SIZES:
        with cluster(regions, stores) as running:
            seconds, cpu = map(statistics.median, zip(*(search(running.pd) for _ in range(rounds)), strict=True))
        times.append(seconds)
        print(f"| {regions:,} | {stores} | {seconds:.3f} | {cpu:.3f} | {seconds / times[0]:.1f} |")
    return int(max(times) > BAR_S)


if __name__ == "__main__":
    sys.exit(main())
