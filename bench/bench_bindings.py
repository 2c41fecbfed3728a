"""Runs the bindings of a checkout in ycsbpy and in the checkout's own go-ycsb, with equal keys and ``GOGC``.

    YCSBPY_GO_YCSB_SOURCE=~/src/go-ycsb python bench/bench_bindings.py --cassandra 127.0.0.1:9042

- throughput: successful operations per second, by each tool's own clock. Both do equally many, and take turns to be
  first. Cassandra needs the keyspace ``test``, in which the table ``bench_bindings`` is replaced.
- cpu: the CPU time of all processes per operation on ``basic``, less that of a run with hardly any operations.
- memory: the resident size of all processes in a run, and in one that is ten times as long.
- start: how much longer a short command takes on a binding than on the driver ``memory``.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path
from statistics import geometric_mean, median

import psutil
from bench_blocking import NoServer
from contestants import ROOT, usage, without_start
from harness import machine
from rounds import ratios, with_range

MIN_MEAN_RATIO, MIN_RATIO = 0.95, 0.85
MAX_CPU_RATIO, MAX_MEMORY_RATIO, MAX_START_S = 0.95, 1.25, 2.0
RECORDS = 20_000


@dataclass(frozen=True)
class Race:
    """The two programs, and how long and how often they run."""

    checkout: str
    program: str
    folder: Path
    options: argparse.Namespace

    def arguments(self, workload: str, clients: int, count: int) -> list[str]:
        properties = {
            "table": "bench_bindings",
            "recordcount": RECORDS,
            "operationcount": count,
            "threadcount": clients,
            "requestdistribution": "uniform",  # as in go-ycsb's workload files
            "bolt.path": self.folder / "bolt",
            "badger.dir": self.folder / "badger",
            "cassandra.cluster": self.options.cassandra,
        }
        pairs = [word for name, value in properties.items() for word in ("-p", f"{name}={value}")]
        return ["-P", str(ROOT / "workloads" / f"workload{workload.lower()}"), *pairs]

    def ours(self, binding: str, workload: str, clients: int, count: int, verb: str = "run") -> list[str]:
        command = [sys.executable, "-P", "-m", "ycsbpy", verb, f"go:{binding}", "--go-ycsb", self.checkout]
        flags = ["-p", "profile=go-ycsb", "--allow-errors", "5%"]  # Badger's transactions conflict
        flags += ["-p", "allowmisses=100%"]  # basic returns no records
        return [*command, *flags, *self.arguments(workload, clients, count)]

    def theirs(self, binding: str, workload: str, clients: int, count: int) -> list[str]:
        command = [self.program, "run", binding, "-p", "debug.pprof=127.0.0.1:0"]
        return [*command, *self.arguments(workload, clients, count)]

    def our_rate(self, command: list[str]) -> float:
        report = self.folder / "report.json"
        usage([*command, "--json", report], NoServer())
        [phase] = json.loads(report.read_text())["phases"]
        if phase.get("empty_reads"):
            raise SystemExit("reads have found no record")
        return float(phase["accounting"]["ok"] / phase["elapsed_ns"] * 1e9)


def their_rate(command: list[str]) -> float:
    return float(re.findall(r"^TOTAL\s.*OPS: ([\d.]+)", usage(command, NoServer()).output, re.MULTILINE)[-1])


def throughput(race: Race) -> bool:
    print("\n| Binding | Workload | Clients | ycsbpy, ops/s | ÷ go-ycsb |\n| --- | --- | --: | --: | --: |")
    options, medians = race.options, []
    for binding in options.bindings or ["boltdb", "badger", *["cassandra"] * bool(options.cassandra)]:
        usage([*race.ours(binding, "A", 16, 0, "load"), "-p", "dropdata=true"], NoServer())
        for workload, clients in product("CA", options.clients):
            rate = race.our_rate([*race.ours(binding, workload, clients, 0), "--duration", "1s"])
            case = (binding, workload, clients, max(clients, round(rate * options.seconds)))
            ours, theirs = list[float](), list[float]()
            for turn in range(2 * options.rounds):
                if turn % 4 in (0, 3):
                    ours.append(race.our_rate(race.ours(*case)))
                else:
                    theirs.append(their_rate(race.theirs(*case)))
            medians.append(median(rounds := ratios(ours, theirs)))
            print(f"| {binding} | {workload} | {clients} | {median(ours):,.0f} | {with_range(rounds)} |", flush=True)
    print(f"\ngeometric mean {geometric_mean(medians):.2f}, lowest {min(medians):.2f}")
    return geometric_mean(medians) >= MIN_MEAN_RATIO and min(medians) >= MIN_RATIO


def cpu(race: Race) -> bool:
    print("\n| Workload | Clients | ycsbpy, CPU µs | ÷ go-ycsb |\n| --- | --: | --: | --: |")
    medians = []
    for workload, clients in product("CA", (1, 16)):
        ours, theirs = list[float](), list[float]()
        for _ in range(race.options.rounds):
            for times, tool in ((ours, race.ours), (theirs, race.theirs)):
                command = partial(tool, "basic", workload, clients)
                times.append(without_start(command, 4_000_000, clients, NoServer())[0].cpu_us)
        medians.append(median(rounds := ratios(ours, theirs)))
        print(f"| {workload} | {clients} | {median(ours):.2f} | {with_range(rounds)} |", flush=True)
    return max(medians) <= MAX_CPU_RATIO


def peak_memory_of_family_mib(command: list[str]) -> float:
    peak = 0
    with psutil.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            with suppress(psutil.Error):
                peak = max(peak, sum(one.memory_info().rss for one in (process, *process.children())))
            time.sleep(0.1)
    if process.returncode:
        raise SystemExit("the run has failed")
    return peak / 2**20


def memory(race: Race) -> bool:
    short, long = (peak_memory_of_family_mib(race.ours("basic", "A", 16, count)) for count in (10**7, 10**8))
    print(f"\nmemory: {short:.0f} MiB for 10 million operations, {long:.0f} MiB for 100 million")
    return long <= short * MAX_MEMORY_RATIO


def start(race: Race) -> bool:
    commands = race.ours("basic", "A", 1, 1000), [sys.executable, "-P", "-m", "ycsbpy", "run", "memory", "-Pworkloada"]
    rounds = ([usage(command, NoServer()).seconds for command in commands] for _ in range(race.options.rounds))
    added = [on_binding - in_memory for on_binding, in_memory in rounds]
    print(f"\nstart: {with_range(added)} s more")
    return median(added) <= MAX_START_S


def main() -> int:
    parts = {"throughput": throughput, "cpu": cpu, "memory": memory, "start": start}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--bindings", nargs="+", choices=("boltdb", "badger", "cassandra"))
    parser.add_argument("--cassandra", default="", metavar="HOST:PORT")
    parser.add_argument("--clients", nargs="+", type=int, default=[1, 16, 256])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=1.5)
    options = parser.parse_args()
    if not (checkout := os.environ.get("YCSBPY_GO_YCSB_SOURCE")):
        parser.error("YCSBPY_GO_YCSB_SOURCE must name a checkout of go-ycsb")
    os.environ.setdefault("GOMAXPROCS", str(os.cpu_count()))  # the database may be in the same process
    print(*machine(), sep="\n")
    with tempfile.TemporaryDirectory() as folder:
        race = Race(checkout, f"{folder}/go-ycsb", Path(folder), options)
        subprocess.run(["go", "build", "-o", race.program, "./cmd/go-ycsb"], cwd=checkout, check=True)
        usage(race.ours("basic", "A", 1, 1), NoServer())  # builds the library
        missed = [name for name in options.only if not parts[name](race)]
    if missed:
        print(f"beyond the limit: {', '.join(missed)}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
