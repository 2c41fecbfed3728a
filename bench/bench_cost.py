"""Measures how well ``--fail-on 'cost +10%'`` tells equal builds from planted changes, with one run on each side.

python bench/bench_cost.py gates [SERVER ...] [--pairs 20] [--seconds 5] [--neighbours 2] [--keep FOLDER]
python bench/bench_cost.py overhead [SERVER ...]

Each run is compared with the one before it. It has newly loaded data, except on TiKV and TiDB, which need
YCSBPY_PD_SERVER, YCSBPY_TIKV_SERVER and YCSBPY_TIDB_SERVER. The neighbours are processes that are busy at random.

``overhead`` times the reading of the server's table of statements, while that has 5,000 entries.
"""

# mypy: allow-untyped-calls

import argparse
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import batched, pairwise
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple
from unittest.mock import patch

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import planted_costs
from mysql_family import MySQL
from servers import MariaDB, MongoDB, PostgreSQL
from tidb_cluster import TiDB

import ycsbpy
from ycsbpy.databases.sql.statement_costs import CumulativeStatementTable as StatementTable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

GATE = "cost +10%"
_NEIGHBOUR = """
import random, time
while True:
    until = time.monotonic() + random.uniform(0, 8)
    while time.monotonic() < until: pass
    time.sleep(random.uniform(0, 4))
"""


class Change(NamedTuple):
    """Something that is done to the loaded data, or another workload. ``statement`` is the one to be named."""

    name: str
    plant: Callable[[Any], object] = id
    statement: str = ""
    workload: object = None


class Subject(NamedTuple):
    start: Callable[[], Any]
    shop: object
    changes: Sequence[Change]
    has_statements: bool = False
    reloads: bool = True


class _OneTiDB(TiDB):
    nodes = 1


def _migrate(migration: planted_costs.Migration) -> Change:
    return Change(migration.name, lambda server: server.sql(migration.sql), migration.statement)


_POSTGRES = planted_costs.sql_shop(has_room_in_pages=True), [*map(_migrate, planted_costs.POSTGRES_MIGRATIONS)]
_MYSQL = planted_costs.sql_shop(), [_migrate(planted_costs.MYSQL_LOST_INDEX)]
_TOMBSTONES = Change("tombstones", partial(planted_costs.litter, "tombstones"))
_OLD_VERSIONS = Change("old versions", partial(planted_costs.litter, "old_versions"))
_LARGER_WRITES = Change("larger writes", workload=planted_costs.key_value_shop(order_bytes=500))
_TIDB_SHOP = planted_costs.sql_shop(log_ins=50)  # TiDB is too slow to judge a rare query in seconds
_KEYS = planted_costs.key_value_shop()
SUBJECTS = {
    "postgresql": Subject(planted_costs.CountingPostgreSQL, *_POSTGRES, has_statements=True),
    "postgresql-plain": Subject(PostgreSQL, *_POSTGRES),
    "mysql": Subject(planted_costs.CountingMySQL, *_MYSQL, has_statements=True),
    "mysql-plain": Subject(MySQL, *_MYSQL),
    "mariadb": Subject(MariaDB, *_MYSQL),
    "mongodb": Subject(
        MongoDB, planted_costs.mongodb_shop(), [Change(planted_costs.LOST_INDEX, planted_costs.lose_mongodb_index)]
    ),
    "tidb": Subject(_OneTiDB, _TIDB_SHOP, _MYSQL[1], has_statements=True, reloads=False),
    "tikv-raw": Subject(partial(planted_costs.TiKV, "raw"), _KEYS, [_TOMBSTONES, _LARGER_WRITES], reloads=False),
    "tikv-txn": Subject(
        partial(planted_costs.TiKV, "txn"), _KEYS, [_TOMBSTONES, _OLD_VERSIONS, _LARGER_WRITES], reloads=False
    ),
}


@contextmanager
def busy_neighbours(count: int) -> Iterator[None]:
    with ExitStack() as stack:
        for _ in range(count):
            process = stack.enter_context(subprocess.Popen([sys.executable, "-c", _NEIGHBOUR]))
            stack.callback(process.kill)
        yield


def measure(server: Any, workload: Any, reports: Sequence[Path], seconds: float, plant: Any = id) -> None:
    """Load new data, plant a change, and make a run for each report."""
    if isinstance(server, planted_costs.TiKV):
        server.use_new_table()
    where = {"database": server.database, "properties": server.properties | {"recordcount": 5000, "threadcount": 4}}
    ycsbpy.load(workload, **where)
    plant(server)
    for report in reports:
        ycsbpy.run(workload, **where, duration=seconds, save=report)
    if not isinstance(server, planted_costs.TiKV):
        ycsbpy.drop(workload, **where)


def judge_equal_builds(title: str, reports: Sequence[Path]) -> None:
    comparisons = [ycsbpy.compare(old, new, fail_on=GATE) for old, new in pairwise(reports)]
    widest: dict[str, float] = defaultdict(float)
    for comparison in comparisons:
        widest["throughput"] = max(widest["throughput"], abs(comparison.rows[0].change.change))
        for each in comparison.cost.statements if comparison.cost else ():
            for count in () if each.is_rare else each.trusted_counts:
                name = count.name if each.statement else f"{count.name} of the run"
                widest[name] = max(widest[name], abs(count.new - count.old) / max(count.old, 1))
    passed = sum(not comparison.exit_code for comparison in comparisons)
    spreads = ", ".join(f"{name} {share:.1%}" for name, share in widest.items())
    print(f"{title}: {passed} of {len(comparisons)} equal builds pass; the widest differences are {spreads}")
    for comparison in comparisons:
        for problem in comparison.problems:
            print(f"    {problem}")


def judge_change(title: str, old: Path, new: Path, statement: str) -> None:
    comparison = ycsbpy.compare(old, new, fail_on=GATE)
    found = [problem.text for problem in comparison.problems if problem.kind == "costs_more"]
    named = [each.statement for each in comparison.cost.changes] if comparison.cost else []
    is_found = bool(found) and (not statement or statement in named)
    print(f"{title}: {'found' if is_found else 'MISSED'}: {'; '.join(found or map(str, comparison.problems))}")


def run_gates(name: str, folder: Path, pairs: int, seconds: float) -> None:
    subject = SUBJECTS[name]
    with subject.start() as server:
        for title, workload in {"workloada": "workloada", "shop": subject.shop}.items():
            reports = [folder / f"{name}-{title}-{number}.json" for number in range(pairs + 1)]
            for of_one_load in batched(reports, 1 if subject.reloads else len(reports), strict=True):
                measure(server, workload, of_one_load, seconds)
            judge_equal_builds(f"{name}, {title}", reports)
        for number, change in enumerate(subject.changes):
            new = folder / f"{name}-change-{number}.json"
            measure(server, change.workload or subject.shop, [new], seconds, change.plant)
            judge_change(f"{name}, {change.name}", reports[-1], new, change.statement * subject.has_statements)


def time_overhead(name: str, folder: Path) -> None:
    """Print how long a job waits for the server's table of statements, in both of its steps."""
    seconds: list[float] = []

    def timed(step: Any) -> Any:
        async def run_step(*arguments: object) -> object:
            began = time.perf_counter()
            result = await step(*arguments)
            seconds[-1] += time.perf_counter() - began
            return result

        return run_step

    steps = {step: timed(getattr(StatementTable, step)) for step in ("read_baseline_stats", "collect_phase_stats")}
    with SUBJECTS[name].start() as server:
        for table in range(10):  # a statement's entry depends on its tables and columns
            columns = [f"c{number}" for number in range(500)]
            server.sql(f"CREATE TABLE other_{table} ({', '.join(f'{column} int' for column in columns)})")
            server.sql(";".join(f"SELECT {column} FROM other_{table}" for column in columns))
        with patch.multiple(StatementTable, **steps):
            for number in range(5):
                seconds.append(0.0)
                measure(server, SUBJECTS[name].shop, [folder / f"{name}-overhead-{number}.json"], 1.0)
    print(f"{name}: a load and a run wait {median(seconds):.3f} s for the table ({max(seconds):.3f} s at most)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("gates", "overhead"))
    parser.add_argument("servers", nargs="*", choices=SUBJECTS)
    parser.add_argument("--pairs", type=int, default=20)
    parser.add_argument("--seconds", type=float, default=5.0)
    parser.add_argument("--neighbours", type=int, default=2)
    parser.add_argument("--keep", type=Path, help="a folder for the reports")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        folder = options.keep or Path(temporary)
        if options.what == "overhead":
            for name in options.servers or ("postgresql", "mysql"):
                time_overhead(name, folder)
            return
        with busy_neighbours(options.neighbours):
            for name in options.servers or SUBJECTS:
                run_gates(name, folder, options.pairs, options.seconds)


if __name__ == "__main__":
    main()
