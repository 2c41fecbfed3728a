"""Counts the instructions that the engine needs for an operation of the built-in workloads, here and in another build.
Unlike CPU time, the count shows a change of a few percent on a busy machine.

    git worktree add /tmp/before COMMIT && (cd /tmp/before && python setup.py build_ext --inplace)
    python bench/bench_instructions.py /tmp/before

It needs Valgrind, whose Callgrind counts the clients' loop and all that it calls, without the kernel. Records have
1 kB. Null stores get 64 clients, whose requests share messages. Servers get one client, because with more the count
depends on how many answers arrive together. The exit code is 1 if this build needs 3 % more than the other one.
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
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
LIMIT = 1.03
OPERATIONS = 3200
PHASES = {"load": "workloada", "workload A": "workloada", "workload C": "workloadc"}
SERVERS = ("redis", "postgresql", "mariadb", "etcd", "mongodb")
CALLGRIND = (
    "valgrind", "--quiet", "--tool=callgrind", "--fair-sched=yes", "--instr-atstart=no",
    "--toggle-collect=*ClientLoop<*>::run()",
)  # fmt: skip

Databases = dict[str, dict[str, Any]]
"""The arguments ``database`` and ``properties`` for each database, by its name."""


def tell_callgrind(*command: str) -> None:
    with subprocess.Popen(["vgdb", f"--pid={os.getpid()}", *command], stderr=subprocess.DEVNULL) as vgdb:
        while vgdb.poll() is None:  # Valgrind answers only while this process runs
            time.sleep(0.001)


def count_only_phases() -> None:
    """Let Callgrind work only while the engine runs. It would slow the start of a job beyond its time limits."""
    engine = import_module("ycsbpy.runner.engine")
    runner = getattr(engine, "ReadyEngine", None) or engine.NativeEngineRunner  # releases up to 0.7 have the first name
    run = runner.run

    async def counted_run(*arguments: Any) -> Any:
        tell_callgrind("instrumentation", "on")
        ended = await run(*arguments)
        tell_callgrind("dump")
        tell_callgrind("instrumentation", "off")
        return ended

    runner.run = counted_run


def run_phases(databases: Databases, build: Path) -> None:
    """Run each phase on each database, inside Callgrind. Each dump has the count of one phase."""
    import ycsbpy

    has_moved = (build / "ycsbpy" / "cluster.py").exists()  # since 0.15.0
    locate = import_module("ycsbpy.databases.tikv.playground.locate" if has_moved else "ycsbpy.cluster.locate")
    vars(locate)["RESPONSE_TIMEOUT_S"] = 120  # imports are slow here
    if not Path(ycsbpy.__file__).is_relative_to(build):
        raise SystemExit(f"{ycsbpy.__file__} was imported instead of the build in {build}")
    count_only_phases()
    common = {"recordcount": OPERATIONS, "operationcount": OPERATIONS, "table": f"counted{os.getpid()}", "seed": 1}
    common |= {"engine": "native", "native.threads": 1, "diagnosis": False}
    for place in databases.values():
        for phase, workload in PHASES.items():
            job = ycsbpy.load if phase == "load" else ycsbpy.run
            job(workload, database=place["database"], properties=place["properties"] | common)


def instructions(databases: Databases, build: Path) -> list[float]:
    """The count for one operation of each phase on each database."""
    with tempfile.TemporaryDirectory() as folder:
        inside = [sys.executable, __file__, str(build), "--inside", json.dumps(databases)]
        command = [*CALLGRIND, f"--callgrind-out-file={folder}/dump", *inside]
        subprocess.run(command, env={**os.environ, "PYTHONPATH": str(build)}, check=True)
        dumps = [Path(folder, f"dump.{number + 1}") for number in range(len(databases) * len(PHASES))]
        return [count_in(dump) / OPERATIONS for dump in dumps]


def count_in(dump: Path) -> int:
    """The instructions of all functions but ``memset``. Callgrind counts each byte that it clears, and it clears
    histograms once a second, so its count depends on the machine's speed."""
    command = ["callgrind_annotate", "--threshold=100", "--auto=no", "--show-percs=no", str(dump)]
    table = subprocess.run(command, capture_output=True, text=True, check=True).stdout.partition("file:function")[2]
    functions = re.findall(r"^ *([\d,]+) +(.+)", table, re.MULTILINE)
    return sum(int(count.replace(",", "")) for count, name in functions if "memset" not in name)


def start_databases(names: list[str], running: ExitStack) -> Databases:
    sys.path.insert(0, str(ROOT / "tests" / "support"))
    from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis

    from ycsbpy.minicluster import NullCluster

    stores = running.enter_context(NullCluster(stores=1))
    properties = {"tikv.pd": stores.endpoint, "tikv.conncount": 1, "threadcount": 64}
    databases: Databases = {"null stores": {"database": "tikv", "properties": properties}}
    databases["null stores, transactions"] = {"database": "tikv", "properties": properties | {"tikv.type": "txn"}}
    for kind in (Redis, PostgreSQL, MariaDB, Etcd, MongoDB):
        if kind.name in names:
            server = running.enter_context(kind())
            databases[kind.name] = {"database": server.database, "properties": {**server.properties, "threadcount": 1}}
    return databases


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", type=Path, help="a folder with the sources and compiled modules of another commit")
    parser.add_argument("--servers", nargs="*", choices=SERVERS, default=SERVERS, help="besides null stores")
    parser.add_argument("--inside", type=json.loads, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        run_phases(options.inside, options.other)
        return 0
    with ExitStack() as running, ThreadPoolExecutor() as pool:
        databases = start_databases(options.servers, running)
        theirs, ours = pool.map(partial(instructions, databases), (options.other.resolve(), ROOT))
    print("| Database | Phase | Other build | This build | Change |\n| --- | --- | --: | --: | --: |")
    cases = [f"{name} | {phase}" for name in databases for phase in PHASES]
    changes = [here / there for here, there in zip(ours, theirs, strict=True)]
    for case, there, here, change in zip(cases, theirs, ours, changes, strict=True):
        print(f"| {case} | {there:,.0f} | {here:,.0f} | {change - 1:+.1%} |")
    return 1 if max(changes) > LIMIT else 0


if __name__ == "__main__":
    sys.exit(main())
