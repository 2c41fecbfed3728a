"""How a ``Workload`` class declares its fields. The rules are the same on all SQL databases."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy import Fields, Operation, OpKind
from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError

SQLITE = {"database": "sqlite", "properties": {"sqlite.db": "db"}}
KEYS = [f"k{number:03}" for number in range(20)]
WORKLOAD = """
{imports}
class Mine({prefix}Workload):
    {line}
    def draw(self, phase, number):
        return {prefix}Operation(number, {prefix}OpKind.INSERT, f"k{{number:03}}", values={{'a "b"': "v", "öl": "v"}})
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def stored():
    with closing(sqlite3.connect("db")) as connection:
        rows = connection.execute("SELECT CAST(YCSB_KEY AS TEXT), * FROM usertable ORDER BY 1")
        return [key for key, *_ in rows], [name.lower() for name, *_ in rows.description[2:]]


class Writes(ycsbpy.Workload):
    fields = Fields("owner")
    values = {"owner": "ann"}  # noqa: RUF012

    def draw(self, phase, number):
        return Operation(number, OpKind.INSERT, f"k{number:03}", values=self.values)


@pytest.mark.parametrize(
    ("imports", "prefix"), [("import ycsbpy", "ycsbpy."), ("from ycsbpy import Operation, OpKind, Workload", "")]
)
def test_the_line_of_the_message_can_be_pasted(imports, prefix):
    def load(file, line):
        Path(file).write_text(WORKLOAD.format(imports=imports, prefix=prefix, line=line), encoding="utf-8")
        return CliRunner().invoke(app, f"load sqlite -psqlite.db=db -P{file} -precordcount=20 -pdropdata=true")

    ended = load("first.py", "")
    assert (ended.exit_code, stored()) == (2, ([], [f"field{number}" for number in range(10)]))
    assert load("second.py", ended.stderr.splitlines()[-1].partition("(first.py:3): ")[2]).exit_code == 0
    assert stored() == (KEYS, ['a "b"', "öl"])


@pytest.mark.parametrize("where", ["class", "object"])
def test_declared_fields_are_the_columns(where, monkeypatch):
    workload = Writes()
    monkeypatch.setattr(Writes if where == "class" else workload, "fields", Fields("owner", "rare"))
    assert ycsbpy.load(workload, recordcount=20, **SQLITE).accounting.ok == 20
    assert stored() == (KEYS, ["owner", "rare"])


@pytest.mark.parametrize("content", [["owner"], Fields("owner", "OWNER"), Fields("owner", "ycsb_key")])
def test_what_names_no_columns_is_refused_only_on_sql(content, monkeypatch):
    monkeypatch.setattr(Writes, "fields", content)
    with pytest.raises(UsageError, match="rename"):
        ycsbpy.load(Writes, recordcount=20, **SQLITE)
    with pytest.raises(sqlite3.OperationalError, match="no such table"):
        stored()
    assert ycsbpy.load(Writes, recordcount=20, database="memory").accounting.ok == 20


def test_each_threads_instance_gets_the_results_of_its_own_operations():
    class PerThread(Writes):
        def for_thread(self):
            instances.append(PerThread())
            instances[-1].in_flight = []
            return instances[-1]

        def draw(self, phase, number):
            self.in_flight.append(super().draw(phase, number))
            return self.in_flight[-1]

        def completed(self, phase, operation, result):
            assert self.in_flight == [operation]
            self.in_flight.clear()

    instances = []
    ycsbpy.load(PerThread, recordcount=20, threads=4, **SQLITE)
    assert (stored(), len(instances)) == ((KEYS, ["owner"]), 4)


@pytest.mark.parametrize("is_object", [False, True])
def test_a_workload_may_share_its_properties_with_a_driver(is_object):
    class Store(ycsbpy.MemoryDriver):
        properties = [ycsbpy.Property("mine.size", ycsbpy.config.Kind.INT, "1", "A size.")]  # noqa: RUF012

        @classmethod
        def from_config(cls, config):
            sizes.add(config.integer("mine.size"))
            return cls()

    class Shares(Writes):
        properties = Store.properties

    sizes = set()
    summary = ycsbpy.load(Shares() if is_object else Shares, database=Store, recordcount=3, properties={"mine.size": 7})
    assert (summary.accounting.ok, sizes, "mine.size" in str(summary.problems)) == (3, {7}, False)
