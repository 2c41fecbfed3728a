"""Checks by the servers' own logs and counters that the model ``oltp`` does the work of sysbench 1.0.

    YCSBPY_TIDB_SERVER=/path/to/tidb-server python bench/bench_sysbench.py      # a few minutes
    python bench/bench_sysbench.py --only mariadb

Both tools run each test on the tables that sysbench has prepared, with one client and a fixed number of events. So no
figure depends on the machine's speed.

- Statements: without their values, the log must have the same statements equally often, on the same tables.
- Keys: for each integer of each statement, the Kolmogorov-Smirnov distance between the tools must be below a limit,
  which equal distributions exceed once in a million times. The table shows the distance that is nearest to its limit.
- QPS: ycsbpy's QPS times its seconds must be what the log has, and within 1 % of the server's counter of queries.
  A run of one event is subtracted from the counter, which also has the statements that set a run up.
  PostgreSQL counts a prepared BEGIN or COMMIT only once, also for sysbench, so their number comes from its log.

The exit code is 1 if one of these fails, or if a server is not installed.
"""

from __future__ import annotations

import argparse
import math
import re
import sys
from abc import ABC, abstractmethod
from bisect import bisect_right
from collections import Counter, defaultdict
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar
from urllib.request import urlopen

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from database_tools import sysbench_login
from servers import MariaDB, PostgreSQL, output_of
from tidb_cluster import SingleTiDB

from ycsbpy import run
from ycsbpy.config.builtin_workloads import OLTP_TEST_BY_SYSBENCH_NAME

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from servers import Server

TABLES, ROWS, EVENTS = 2, 5000, 300
COUNTS = {"point_selects": 3, "simple_ranges": 2, "sum_ranges": 0, "order_ranges": 3, "distinct_ranges": 2}
COUNTS |= {"index_updates": 2, "non_index_updates": 3, "delete_inserts": 2, "range_size": 7}
MANY_KEYS = {"point_selects": 30, "range_selects": "off"}
CASES: list[tuple[str, str, Mapping[str, object]]] = [
    *(
        (f"rand_type={name}", "oltp_read_only", {**MANY_KEYS, "rand_type": name})
        for name in ("uniform", "gaussian", "special", "pareto")
    ),
    ("skip_trx", "oltp_read_write", {"skip_trx": "on", "rand_type": "special"}),
    ("other counts", "oltp_read_write", {**COUNTS, "rand_type": "gaussian"}),
    *((test, test, {"rand_type": "pareto"}) for test in OLTP_TEST_BY_SYSBENCH_NAME),
]
"""A title, a test and its options."""
HEAD = (
    "| Server | Test | Statements: ycsbpy, sysbench | Same | Distance of keys (limit) | QPS * s | Counter |\n"
    "| --- | --- | --: | --- | --: | --: | --: |"
)
INTEGER = re.compile(r"(?<![\w+])\d+")


@dataclass
class Work:
    """What a log shows of one run."""

    counts: Counter[str] = field(default_factory=Counter)
    tables: set[str] = field(default_factory=set)
    keys: defaultdict[tuple[str, int], list[int]] = field(default_factory=lambda: defaultdict(list))
    """The values of each integer of each statement."""

    def add(self, statement: str) -> None:
        """The lengths of strings and of ranges count as a part of the statement."""
        text = re.sub(r"\s*([=+,])\s*", r"\1", " ".join(statement.split()))
        is_of_test = re.match(r"(SELECT|UPDATE|INSERT|DELETE).* sbtest\d+ (WHERE|SET|\()", text)
        if not is_of_test and text not in ("BEGIN", "COMMIT"):
            return
        self.tables.update(re.findall(r"sbtest\d+", text))
        text = re.sub(r"sbtest\d+", "sbtest", text)
        text = re.sub(r"""['"]?([\d-]{50,})['"]?""", lambda found: f"text{len(found[1])}", text)
        text = re.sub(r"(\d+) AND (\d+)", lambda found: f"{found[1]} AND +{int(found[2]) - int(found[1])}", text)
        shape = INTEGER.sub("?", text)
        self.counts[shape] += 1
        for place, value in enumerate(INTEGER.findall(text)):
            self.keys[shape, place].append(int(value))


class Witness(ABC):
    """A server that logs and counts its statements."""

    kind: ClassVar[type[Server]]
    set_up: ClassVar[str]
    log_name = "output.log"
    uncounted: tuple[str, ...] = ()
    """Statements that are in the log, but not in the counter."""

    def __init__(self, server: Any) -> None:
        self.server = server

    @abstractmethod
    def statements_in(self, log: str) -> Iterator[str]:
        """The executed statements, with their values."""

    @abstractmethod
    def queries(self) -> int:
        """The server's counter."""

    @contextmanager
    def logged(self) -> Iterator[Work]:
        """After the block, the result has the statements that the server has executed in it."""
        work = Work()
        with (self.server.folder / self.log_name).open(errors="replace") as log:
            log.seek(0, 2)
            yield work
            for statement in self.statements_in(log.read()):
                work.add(statement)


def with_values(statement: str, values: Sequence[str]) -> str:
    for value in values:
        statement = re.sub(r"\?|\$\d+", value.replace("\\", ""), statement, count=1)
    return statement


class MariadbWitness(Witness):
    kind = MariaDB
    set_up = "SET GLOBAL general_log_file = 'general.log', GLOBAL general_log = 1"
    log_name = "data/general.log"

    def statements_in(self, log: str) -> Iterator[str]:
        yield from re.findall(r"\d (?:Query|Execute)\t(.*(?:\n .*)*)", log)

    def queries(self) -> int:
        return int(self.server.sql("SHOW GLOBAL STATUS LIKE 'Questions'").split()[1])


class LoggingPostgreSQL(PostgreSQL):
    def commands(self) -> list[list[object]]:
        more = ["--log_statement=all", "--shared_preload_libraries=pg_stat_statements"]
        more.append("--pg_stat_statements.track_utility=off")
        return [[*command, *more] for command in super().commands()]


class PostgresWitness(Witness):
    kind = LoggingPostgreSQL
    set_up = "CREATE EXTENSION pg_stat_statements"
    uncounted = ("BEGIN", "COMMIT")

    def statements_in(self, log: str) -> Iterator[str]:
        entries = re.findall(r"LOG:  (?:statement|execute \S+): (.*(?:\n\t.*)*)(\n.*DETAIL:  [Pp]arameters.*)?", log)
        for statement, parameters in entries:
            yield with_values(statement, re.findall(r"= '(.*?) *'", parameters))

    def queries(self) -> int:
        return int(self.server.sql("SELECT SUM(calls) FROM pg_stat_statements"))


class TidbWitness(Witness):
    kind = SingleTiDB
    set_up = "SET GLOBAL tidb_general_log = 1"

    def statements_in(self, log: str) -> Iterator[str]:
        for entry in re.findall(r'GENERAL_LOG.*user=root.*?\[sql="?(.*?)"?\]$', log, re.MULTILINE):
            statement, _, arguments = entry.replace("\\n", " ").partition(" [arguments: ")
            yield with_values(statement, re.findall(r"[\d-]+", arguments))

    def queries(self) -> int:
        port = self.server.sql("SELECT status_port FROM information_schema.tidb_servers_info")
        with urlopen(f"http://127.0.0.1:{port}/metrics", timeout=60) as response:
            metrics = response.read().decode()
        counts = re.findall(r'^tidb_server_query_total\{.*type="(?:Query|StmtExecute)".* (\S+)$', metrics, re.MULTILINE)
        return round(sum(map(float, counts)))


WITNESSES: dict[str, type[Witness]] = {"tidb": TidbWitness, "mariadb": MariadbWitness, "postgresql": PostgresWitness}


def sysbench(server: Server, test: str, command: str, options: Mapping[str, object]) -> None:
    flags = [f"--{name}={value}" for name, value in {"tables": TABLES, "table_size": ROWS, **options}.items()]
    output_of("sysbench", test, *sysbench_login(server), *flags, f"--events={EVENTS}", "--time=0", command)


def ycsbpy(witness: Witness, test: str, events: int, options: Mapping[str, object]) -> tuple[Work, int, int]:
    """Run a test. Return its logged work, and its number of queries by ycsbpy's QPS and by the server's counter."""
    tables = {"table_prefix": "sbtest", "tables": TABLES, "recordcount": ROWS}
    properties = {**witness.server.properties, **tables, **options, "operationcount": events, "diagnosis": False}
    before = witness.queries()
    with witness.logged() as work:
        summary = run(test, database=witness.server.database, properties=properties)
    assert summary.qps is not None
    counted = witness.queries() - before + sum(work.counts[statement] for statement in witness.uncounted)
    return work, round(summary.qps * summary.seconds), counted


def distance_and_limit(ours: list[int], theirs: list[int]) -> tuple[float, float]:
    """The largest difference between two cumulative distributions, and the one that chance alone rarely exceeds."""
    ours, theirs = sorted(ours), sorted(theirs)
    gaps = (bisect_right(ours, key) / len(ours) - bisect_right(theirs, key) / len(theirs) for key in {*ours, *theirs})
    return max(map(abs, gaps)), math.sqrt(math.log(2e6) / 2 * (1 / len(ours) + 1 / len(theirs)))


def compare(witness: Witness, title: str, test: str, options: Mapping[str, object]) -> bool:
    """Print the row of a test, and return whether all its figures agree."""
    with witness.logged() as theirs:
        sysbench(witness.server, test, "run", options)
    ours, reported, counted = ycsbpy(witness, test, EVENTS, options)
    _, reported_for_one, counted_for_one = ycsbpy(witness, test, 1, options)
    counted -= counted_for_one - reported_for_one
    is_same = ours.counts == theirs.counts and ours.tables == theirs.tables
    distances = [distance_and_limit(ours.keys[key], theirs.keys[key]) for key in ours.keys if key in theirs.keys]
    distance, limit = max(distances, key=lambda pair: pair[0] / pair[1], default=(1, 0))
    cells = [witness.server.name, title, f"{ours.counts.total()}, {theirs.counts.total()}", "yes" if is_same else "NO"]
    print(f"| {' | '.join(cells)} | {distance:.3f} ({limit:.3f}) | {reported} | {counted} |", flush=True)
    if not is_same:
        print("only ycsbpy:", ours.counts - theirs.counts, "\nonly sysbench:", theirs.counts - ours.counts)
    has_true_qps = reported == ours.counts.total() and math.isclose(reported, counted, rel_tol=0.01)
    return is_same and distance < limit and has_true_qps


def compare_on(name: str) -> bool:
    kind = WITNESSES[name]
    if reason := kind.kind.missing():
        print(f"{name} was not checked: {reason}")
        return False
    with kind.kind() as server:
        witness = kind(server)
        sysbench(server, "oltp_read_write", "prepare", {"rand_type": "uniform"})
        witness.server.sql(kind.set_up)
        agreements = [compare(witness, *case) for case in CASES]
    return all(agreements)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=WITNESSES, help="default: all")
    only = parser.parse_args().only
    print(output_of("sysbench", "--version"), HEAD, sep="\n", flush=True)
    agreements = [compare_on(name) for name in WITNESSES if only in (None, name)]
    return 0 if all(agreements) else 1


if __name__ == "__main__":
    sys.exit(main())
