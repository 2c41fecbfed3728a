"""Runs complete commands for comparisons: ``ycsbpy load`` and ``run``, go-ycsb, and other programs.

All are counted in the same way, from outside: the CPU time of the process (user and system, all threads) from its first
TCP socket to its end, less that of the same command with one operation for each client. The first step removes most of
the noise of a start, and the second the rest of its time. A command without a server is counted from its start. This
needs Linux.

go-ycsb gets the settings with which it needs the least CPU: one connection to each TiKV, messages with room for all
clients, rare garbage collections, and one thread that runs Go code. A property, or ``GOGC`` and ``GOMAXPROCS`` in the
environment, replace them.
"""

from __future__ import annotations

import json
import os
import re
import resource
import shlex
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

__all__ = [
    "PHASES",
    "Result",
    "ServerMeter",
    "bare_tcp",
    "build_echo",
    "go_ycsb",
    "peak_memory_mib",
    "usage",
    "without_start",
    "ycsbpy",
]

PHASES = {"load": ("load", "workloada"), "A": ("run", "workloada"), "C": ("run", "workloadc")}
_PHASES_WITH_SCANS = {**PHASES, "E": ("run", "workloade")}
ROOT = Path(__file__).resolve().parents[1]


@dataclass(frozen=True)
class Result:
    """Operations per second, CPU time of the client per operation in microseconds, and service times in
    microseconds."""

    rate: float
    cpu_us: float
    p50_us: float = 0.0
    p99_us: float = 0.0
    server_us: float = 0.0
    operations: int = 0
    """With those of the short run."""
    is_precise: bool = True
    """Whether the operations took more CPU time than the start that was subtracted."""
    path: str = ""
    """Of ycsbpy: ``native`` or ``python``."""


class ServerMeter:
    """What is done around each command. This class does nothing, for servers whose CPU time is not counted."""

    has_server = True

    def prepare(self) -> None:
        """Called before each command, and not counted."""

    def cpu_s(self) -> float:
        return 0.0


class Usage(NamedTuple):
    seconds: float
    client_s: float
    server_s: float
    output: str


def usage(command: Sequence[object], server: ServerMeter) -> Usage:
    """Measure one command: its whole time, its CPU time from its first socket on, and the server's CPU time."""
    words = [str(word) for word in command]
    server.prepare()
    server_s = server.cpu_s()
    before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
    with tempfile.TemporaryFile("w+") as output:
        environment = {"GOGC": "800", "GOMAXPROCS": "1", **os.environ}
        with subprocess.Popen(words, stdout=output, stderr=subprocess.STDOUT, env=environment) as process:
            start_s = _cpu_until_first_socket(process) if server.has_server else 0.0
        after, seconds = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic() - began
        output.seek(0)
        text = output.read()
    if process.returncode:
        raise SystemExit(f"failed: {shlex.join(words)}\n{text[-1500:]}")
    client_s = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime - start_s
    return Usage(seconds, client_s, server.cpu_s() - server_s, text)


def _cpu_until_first_socket(process: subprocess.Popen[bytes]) -> float:
    clock, seconds = ~process.pid << 3 | 2, 0.0  # as clock_getcpuclockid(3) makes it
    while process.poll() is None:
        with suppress(OSError):  # it has closed a file meanwhile, or has ended
            seconds = time.clock_gettime(clock)
            sockets = [file for file in Path(f"/proc/{process.pid}/fd").iterdir() if file.is_socket()]
            if any(os.getxattr(file, "system.sockprotoname").startswith(b"TCP") for file in sockets):
                break
        time.sleep(0.002)
    return seconds


def peak_memory_mib(command: Sequence[str]) -> float:
    """The largest resident size of a command. ``ru_maxrss`` would never be lower than that of this process."""
    peak_kib = 0
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            if found := re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text()):
                peak_kib = int(found[1])
            time.sleep(0.02)
    if process.returncode:
        raise SystemExit(f"failed: {shlex.join(command)}")
    return peak_kib / 1024


def without_start(
    command: Callable[[int], Sequence[object]], count: int, few: int, server: ServerMeter | None = None
) -> tuple[Result, str]:
    """Run ``command(few)`` unless ``few`` is 0, and then ``command(count)``. Return their difference, and the output of
    the second."""
    server = server or ServerMeter()
    start = usage(command(few), server) if few else Usage(0.0, 0.0, 0.0, "")
    whole, more = usage(command(count), server), count - few
    client_s = whole.client_s - start.client_s
    is_precise = client_s > start.client_s
    if not is_precise:
        print(f"imprecise: {count:,} operations took {client_s:.2f} s, the start {start.client_s:.2f}", file=sys.stderr)
    result = Result(
        rate=more / (whole.seconds - start.seconds),
        cpu_us=client_s / more * 1e6,
        server_us=(whole.server_s - start.server_s) / more * 1e6,
        operations=count + few,
        is_precise=is_precise,
    )
    return result, whole.output


def _of_workload(
    command: Sequence[object], phase: str, properties: dict[str, object], server: ServerMeter | None, *, twice: bool
) -> tuple[Result, str]:
    """The same for ycsbpy and go-ycsb, which take the same properties."""
    counted = "recordcount" if phase == "load" else "operationcount"

    def with_count(count: int) -> list[object]:
        pairs = {**properties, counted: count}.items()
        return [*command, *(word for name, value in pairs for word in ("-p", f"{name}={value}"))]

    clients = str(properties.get("threadcount", 1)).replace("auto", "1")
    few = int(clients) if twice else 0
    return without_start(with_count, int(str(properties[counted])), few, server)


def ycsbpy(
    driver: str,
    phase: str,
    properties: dict[str, object],
    *,
    confirmed: bool = True,
    file: str = "",
    database: str = "tikv",
    server: ServerMeter | None = None,
    subtract_start: bool = True,
    python: str = sys.executable,
) -> Result:
    """Measure a command of ycsbpy. All its operations must succeed. Without ``confirmed``, the outcome of writes may be
    unknown. ``file`` replaces the workload of the phase. The ycsbpy that is installed for ``python`` runs, whatever
    the current directory contains."""
    verb, workload = _PHASES_WITH_SCANS[phase]
    if database == "tikv":
        properties = {"tikv.driver": driver, "tikv.conncount": 1, **properties}
    with tempfile.TemporaryDirectory() as folder:
        report = Path(folder) / "report.json"
        command = [python, "-P", "-m", "ycsbpy", verb, database, "-P", file or workload, "--json", report]
        command += [] if confirmed else ["--allow-errors", "100%"]
        result, _ = _of_workload(command, phase, properties, server, twice=subtract_start)
        document: dict[str, Any] = json.loads(report.read_text())
    measured = document["phases"][0]
    accounting, series = measured["accounting"], measured["series"]
    if accounting["failed"]:
        raise SystemExit(f"{driver}, {phase}: {accounting['failed']} operations failed")
    rate = (accounting["ok"] + accounting["unknown"]) / measured["elapsed_ns"] * 1e9
    times = series.get("TOTAL", next(iter(series.values())))["service"]["percentiles_ns"]
    return replace(result, rate=rate, p50_us=times["50"] / 1e3, p99_us=times["99"] / 1e3, path=measured["engine"])


def go_ycsb(
    binary: str,
    phase: str,
    properties: dict[str, object],
    database: str = "tikv",
    server: ServerMeter | None = None,
    environment: Mapping[str, object] | None = None,
) -> Result:
    """Measure a command of go-ycsb. ``environment`` has settings of Go's runtime."""
    verb, workload = _PHASES_WITH_SCANS[phase]
    clients = int(str(properties.get("threadcount", 1)))
    best: dict[str, object] = {"tikv.conncount": 1, "tikv.batchsize": max(128, clients)}
    best["debug.pprof"] = "127.0.0.1:0"  # by default, its profiler listens on all interfaces
    variables = [f"{name}={value}" for name, value in (environment or {}).items()]
    command = ["env", *variables, binary, verb, database, "-P", ROOT / "workloads" / workload]
    result, output = _of_workload(command, phase, {**best, **properties}, server, twice=True)
    lines = re.findall(r"^TOTAL\s.*OPS: ([\d.]+).*50th\(us\): (\d+).*99th\(us\): (\d+)", output, re.MULTILINE)
    if not lines or "_ERROR" in output:
        raise SystemExit(f"go-ycsb, {phase}: operations failed: {output[-500:]}")
    rate, p50, p99 = (float(value) for value in lines[-1])
    return replace(result, rate=rate, p50_us=p50, p99_us=p99)


def build_echo(folder: Path) -> Path:
    program = folder / "echo"
    compiler = shlex.split(os.environ.get("CXX", "c++"))
    source = [f"-I{ROOT / 'ext'}", str(ROOT / "bench" / "echo.cpp"), "-o", str(program)]
    subprocess.run([*compiler, "-std=c++23", "-O3", "-pthread", *source], check=True)
    return program


def bare_tcp(echo: Path, request: float, answer: float, in_flight: int, connections: int, count: int) -> Result:
    """Exchange messages of these sizes without a protocol. The program counts its own sending thread."""
    numbers = [str(round(number)) for number in (request, answer, in_flight, connections, count)]
    return Result(**json.loads(subprocess.run([echo, *numbers], check=True, stdout=subprocess.PIPE).stdout))
