"""Runs complete commands for comparisons: ``ycsbpy load`` and ``run`` with one of the drivers, and go-ycsb.

For ycsbpy, the CPU time is that of the phase (user and system, all threads, from the report). For go-ycsb, it is that
of the whole process, which includes about 16 ms for its start.
"""

from __future__ import annotations

import json
import re
import resource
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

__all__ = ["PHASES", "Result", "go_ycsb", "ycsbpy"]

PHASES = {"load": ("load", "workloada"), "A": ("run", "workloada"), "C": ("run", "workloadc")}
WORKLOADS = Path(__file__).parents[1] / "workloads"


@dataclass(frozen=True)
class Result:
    """Operations per second, CPU time of the client per operation in microseconds, and service times in
    microseconds."""

    rate: float
    cpu_us: float
    p50_us: float
    p99_us: float


def ycsbpy(
    driver: str,
    phase: str,
    properties: dict[str, object],
    *,
    confirmed: bool = True,
    file: str = "",
    database: str = "tikv",
) -> Result:
    """Run one command of ycsbpy. All its operations must succeed. Without ``confirmed``, the outcome of writes may be
    unknown. ``file`` replaces the workload of the phase."""
    command, workload = PHASES[phase]
    allowed = [] if confirmed else ["--allow-errors", "100%"]
    with tempfile.TemporaryDirectory() as folder:
        report = Path(folder) / "report.json"
        arguments = [f"-p{name}={value}" for name, value in {"tikv.driver": driver, **properties}.items()]
        done = subprocess.run(
            [
                sys.executable,
                "-m",
                "ycsbpy",
                command,
                database,
                "-P",
                file or workload,
                *arguments,
                *allowed,
                "--json",
                str(report),
            ],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise SystemExit(f"{driver}, {phase}: {done.stderr}")
        measured = json.loads(report.read_text())["phases"][0]
    accounting, series = measured["accounting"], measured["series"]
    if accounting["failed"]:
        raise SystemExit(f"{driver}, {phase}: {accounting['failed']} operations failed")
    ended = accounting["ok"] + accounting["unknown"]
    values = series.get("TOTAL", next(iter(series.values())))["service"]["percentiles_ns"]
    return Result(
        ended / measured["elapsed_ns"] * 1e9, measured["cpu_ns"] / ended / 1e3, values["50"] / 1e3, values["99"] / 1e3
    )


def go_ycsb(binary: str, phase: str, properties: dict[str, object], database: str = "tikv") -> Result:
    """Run one command of go-ycsb, with its defaults except for the given properties."""
    command, workload = PHASES[phase]
    properties = {"debug.pprof": "127.0.0.1:0", **properties}  # by default, its profiler listens on all interfaces
    arguments = [part for name, value in properties.items() for part in ("-p", f"{name}={value}")]
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(
        [binary, command, database, "-P", str(WORKLOADS / workload), *arguments],
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    lines = re.findall(r"^TOTAL\s.*OPS: ([\d.]+).*50th\(us\): (\d+).*99th\(us\): (\d+)", done.stdout, re.MULTILINE)
    if done.returncode or not lines:
        raise SystemExit(f"go-ycsb, {phase}: {done.stdout[-500:]} {done.stderr[-500:]}")
    if database != "tikv" and "_ERROR" in done.stdout:
        raise SystemExit(f"go-ycsb, {phase}: operations failed: {done.stdout[-500:]}")
    rate, p50, p99 = (float(value) for value in lines[-1])
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    count = int(str(properties["recordcount" if command == "load" else "operationcount"]))
    return Result(rate, cpu / count * 1e6, p50, p99)
