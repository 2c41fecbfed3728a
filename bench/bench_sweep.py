"""Measures how much time a sweep adds to each of its runs.

    python bench/bench_sweep.py      # about half a minute; exit code 1 above a second for each run

The runs use a loaded table of an embedded cluster. All time outside of their measured phases counts, also that for the
start, the reports and the page. The same runs as single commands are the comparison.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from harness import machine

from ycsbpy import load, read_document
from ycsbpy.minicluster import MiniCluster

BUDGET_S = 1.0


def added_seconds(commands: list[list[str]], folder: Path) -> float:
    """Run the commands, and return the time that was not measured, for each report that they write."""
    folder.mkdir()
    began = time.monotonic()
    for command in commands:
        subprocess.run([sys.executable, "-P", "-m", "ycsbpy", *command], cwd=folder, capture_output=True, check=True)
    took = time.monotonic() - began
    measured = [read_document(str(file)).phases[-1].seconds for file in folder.glob("*.1.json")]
    return (took - sum(measured)) / len(measured)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=6)
    parser.add_argument("--duration", default="2s")
    options = parser.parse_args()
    counts = [str(count + 1) for count in range(options.runs)]
    print(*machine(), "", sep="\n")
    with MiniCluster() as cluster, tempfile.TemporaryDirectory() as folder:
        load("workloada", properties={"tikv.pd": cluster.endpoints[0]}, threadcount=32)
        run = ["-P", "workloada", "--pd", cluster.endpoints[0], "--duration", options.duration, "--target", "50"]
        sweep = ["sweep", *run, "--vary", f"threadcount={','.join(counts)}", "--out", "."]
        singles = [["run", *run, "--threads", count, "--json", f"{count}.1.json"] for count in counts]
        swept, single = added_seconds([sweep], Path(folder, "sweep")), added_seconds(singles, Path(folder, "single"))
    print(f"a sweep adds {swept:.2f} s to each run, single commands {single:.2f} s (ratio {swept / single:.2f})")
    return int(swept > BUDGET_S)


if __name__ == "__main__":
    sys.exit(main())
