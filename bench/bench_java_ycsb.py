"""Compares the client's CPU time per operation with Java YCSB's, on MariaDB, PostgreSQL, Redis and MongoDB.

    python bench/bench_java_ycsb.py /path/to/ycsb     # about 3 minutes

The folder is an installed Java YCSB, with the JDBC drivers of MariaDB and PostgreSQL in ``jdbc-binding/lib``. The
benchmark starts the servers of the tests (``.ci/install-servers``), one at a time, and loads 10,000 records of 1 kB.

Both programs get the same command line, ycsbpy as through its link. Whenever a program prints a status line, the CPU
time of its process is read (user and system, all threads). The programs are compared in the last third of their
operations, so that neither the start nor most of the JVM's compilation counts. The middle third shows whether Java was
still warming up. Java gets the settings with which it needs the least CPU: the serial garbage collector with a large
young generation, and statements that are prepared on the server. The servers share the machine, so throughputs say
little.

The exit code is 1 if an operation has failed, or if the server has not counted the operations that a program reports.
"""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, NamedTuple

import psutil

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import ROOT
from database_tools import DATABASES, RECORDS
from harness import machine

OPERATIONS = {"mariadb": 300_000, "postgresql": 450_000, "redis": 1_200_000, "mongodb": 180_000}
OURS, JAVA = "ycsbpy", "Java YCSB"
JVM_FLAGS = ("-XX:+UseSerialGC", "-Xms512m", "-Xmn256m")
CLASS_BY_BINDING = {"jdbc": "JdbcDBClient", "redis": "RedisClient", "mongodb": "MongoDbClient"}
AS_LINK = "import sys; from ycsbpy.cli.entry import main; sys.argv[0] = 'ycsb'; main()"
COUNT_TOLERANCE = 0.01
"""The server also counts logins and ycsbpy's metadata."""
HEAD = """\
| Server | Program | Whole run, µs | Middle third | Last third | ÷ ycsbpy's | ops/s | Operations | By the server |
| --- | --- | --: | --: | --: | --: | --: | --: | --: |"""


class Sample(NamedTuple):
    second: int
    operations: int
    cpu_s: float


def binding_and_properties(name: str, server: Any) -> tuple[str, dict[str, object]]:
    if name == "redis":
        return "redis", {"redis.host": "127.0.0.1", "redis.port": server.port}
    if name == "mongodb":
        return "mongodb", {"mongodb.url": f"mongodb://{server.address}/ycsb?w=1"}
    url = f"jdbc:postgresql://{server.address}/postgres"  # it prepares a statement at its fifth use
    if name == "mariadb":
        url = f"jdbc:mariadb://{server.address}/test?useServerPrepStmts=true"
    return "jdbc", {"db.url": url, "db.user": "root"}


def count_on_server(name: str, server: Any) -> int:
    """The reads and updates that the server has executed."""
    if name == "redis":
        calls = re.findall(r"cmdstat_(?:hgetall|hmget|hset|hmset):calls=(\d+)", server.cli("info", "commandstats"))
        return sum(map(int, calls))
    if name == "mariadb":
        rows = server.sql("SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_select', 'Com_update')")
        return sum(map(int, rows.split()[1::2]))
    if name == "postgresql":
        return int(server.sql("SELECT sum(idx_scan) FROM pg_stat_user_tables WHERE relname = 'usertable'"))
    import pymongo

    client: pymongo.MongoClient[Any] = pymongo.MongoClient(server.address)
    with client:
        counters = client.admin.command("serverStatus")["opcounters"]
    return int(counters["query"] + counters["update"])


def command_line(program: str, verb: str, name: str, server: Any, options: argparse.Namespace) -> list[str]:
    binding, properties = binding_and_properties(name, server)
    properties |= {"workload": "site.ycsb.workloads.CoreWorkload", "recordcount": RECORDS}
    properties |= {"operationcount": round(OPERATIONS[name] * options.scale), "status.interval": 1}
    words = ["-s", "-P", str(ROOT / "workloads" / options.workload), "-threads", str(options.clients)]
    for key, value in properties.items():
        words += ["-p", f"{key}={value}"]
    if program == OURS:
        return [sys.executable, "-P", "-c", AS_LINK, verb, binding, *words]
    path = f"{options.folder}/lib/*:{options.folder}/{binding}-binding/lib/*"
    client = [
        "site.ycsb.Client",
        "-db",
        f"site.ycsb.db.{CLASS_BY_BINDING[binding]}",
        "-t" if verb == "run" else "-load",
    ]
    return ["java", *JVM_FLAGS, "-cp", path, *client, *words]


def sample(command: list[str]) -> tuple[list[Sample], int]:
    """Run a command. Return a sample for each status line, and the number of operations in its result."""
    samples, lines = [], []
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        assert process.stdout is not None
        for line in process.stdout:
            if status := re.search(r" (\d+) sec: (\d+) operations; .*est completion", line):
                times = psutil.Process(process.pid).cpu_times()
                samples.append(Sample(int(status[1]), int(status[2]), times.user + times.system))
            lines.append(line)
    counts = re.findall(r"Return=(\w+), (\d+)", "".join(lines))
    if process.returncode or {status for status, _ in counts} != {"OK"}:
        raise SystemExit(f"operations have failed:\n{''.join(lines[-30:])}")
    return samples, sum(int(count) for _, count in counts)


def split_into_thirds(samples: list[Sample]) -> list[Sample]:
    """The samples that are closest to the end of each third of the operations."""
    ends = [samples[-1].operations * third / 3 for third in (1, 2, 3)] if samples else []
    closest = [min((abs(one.operations - end), one) for one in samples)[1] for end in ends]
    if len({one.operations for one in closest}) < 3:
        raise SystemExit("a run was too short; raise --scale")
    return closest


def cpu_us(begin: Sample, end: Sample) -> float:
    return (end.cpu_s - begin.cpu_s) / (end.operations - begin.operations) * 1e6


def compare(name: str, options: argparse.Namespace) -> bool:
    """Print the rows of one server. Return whether it has counted the operations of both programs."""
    is_confirmed, ours_us = True, 0.0
    with DATABASES[name].kind() as server:
        database = DATABASES[name](server)
        for program in (OURS, JAVA) if name == "redis" else (OURS,):  # elsewhere, they share the records
            sample(command_line(program, "load", name, server, options))
        for program in (OURS, JAVA):
            database.cpu_s()  # waits until PostgreSQL's sessions have ended and reported their counts
            before = count_on_server(name, server)
            samples, reported = sample(command_line(program, "run", name, server, options))
            database.cpu_s()
            counted = count_on_server(name, server) - before
            is_confirmed &= abs(counted - reported) <= COUNT_TOLERANCE * reported
            first, second, end = split_into_thirds(samples)
            whole_us, middle_us, last_us = cpu_us(Sample(0, 0, 0.0), end), cpu_us(first, second), cpu_us(second, end)
            rate = (end.operations - second.operations) / (end.second - second.second)
            ours_us = ours_us or last_us
            cells = [name, program, *(f"{figure:.1f}" for figure in (whole_us, middle_us, last_us, last_us / ours_us))]
            print(f"| {' | '.join(cells)} | {rate:,.0f} | {reported:,} | {counted:,} |", flush=True)
    return is_confirmed


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="an installed Java YCSB")
    parser.add_argument("--only", nargs="+", choices=OPERATIONS, default=list(OPERATIONS), help="default: all")
    parser.add_argument("--workload", choices=[f"workload{letter}" for letter in "abc"], default="workloada")
    parser.add_argument("--clients", type=int, default=16, help="default: 16")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of operations (default: 1)")
    options = parser.parse_args()
    if not any(options.folder.glob("lib/core-*.jar")):
        parser.error(f"{options.folder} has no lib/core-*.jar")
    for reason in filter(None, (DATABASES[name].kind.missing() for name in options.only)):
        parser.error(reason)
    return options


def main() -> int:
    options = arguments()
    java = subprocess.run(["java", "--version"], capture_output=True, text=True, check=True).stdout.splitlines()[0]
    print(*machine(), f"{next(options.folder.glob('lib/core-*.jar')).name} on {java}", "", HEAD, sep="\n", flush=True)
    unconfirmed = [name for name in options.only if not compare(name, options)]
    if unconfirmed:
        print(f"\nthe server has counted other operations than reported: {', '.join(unconfirmed)}", file=sys.stderr)
    return 1 if unconfirmed else 0


if __name__ == "__main__":
    sys.exit(main())
