"""Finding the columns of a user's workload never changes what it draws. The rules are the same on all SQL databases."""

import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

import ycsbpy
from ycsbpy import Fields, Operation, OpKind
from ycsbpy.errors import RunError

SQLITE = {"database": "sqlite", "properties": {"sqlite.db": "db"}}
KEYS = [f"k{number:03}" for number in range(20)]
SOURCES_OF_KEYS = {
    "a counter object": ("class Counter: n = -1\nC = Counter()", "C.n += 1; key = f'k{C.n:03}'"),
    "a list": (f"KEYS = {KEYS}", "key = KEYS.pop(0)"),
    "an open file": ("FILE = open('keys.csv')", "key = next(FILE).strip()"),
    "a CSV reader": ("import csv\nROWS = csv.reader(open('keys.csv'))", "(key,) = next(ROWS)"),
    "a generator": ("KEYS = (f'k{n:03}' for n in range(99))", "key = next(KEYS)"),
    "a lazy cache": ("CACHE = None", f"global CACHE; CACHE = CACHE or {KEYS}; key = CACHE[number]"),
    "a count in a class": ("import itertools\nclass Ids: all = itertools.count()", "key = f'k{next(Ids.all):03}'"),
    "a module beside it": ("import beside", "key = beside.KEYS.pop(0)"),
}
WORKLOAD = """
from ycsbpy import *
{}
class Mine(Workload):
    def draw(self, phase, number):
        {}
        return Operation(number, OpKind.INSERT, key, values={{{!r}: "v"}})
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("keys.csv").write_text("".join(f"{key}\n" for key in KEYS))
    Path("beside.py").write_text(f"KEYS = {KEYS}")


def stored():
    with closing(sqlite3.connect("db")) as connection:
        rows = connection.execute("SELECT CAST(YCSB_KEY AS TEXT), * FROM usertable ORDER BY 1")
        return [key for key, *_ in rows], [name.lower() for name, *_ in rows.description[2:]]


def program(*arguments, stdin=""):
    ended = subprocess.run([sys.executable, *arguments], input=stdin, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stderr
    return ended.stdout


class Writes(ycsbpy.Workload):
    values = {"owner": "ann"}  # noqa: RUF012

    def draw(self, phase, number):
        return Operation(number, OpKind.INSERT, f"k{number:03}", values=self.values)


@pytest.mark.long
@pytest.mark.parametrize("source", SOURCES_OF_KEYS)
def test_the_users_keys_are_loaded_into_the_users_columns(source):
    Path("mine.py").write_text(WORKLOAD.format(*SOURCES_OF_KEYS[source], "owner"))
    program("-m", "ycsbpy", "load", "sqlite", "-psqlite.db=db", "-Pmine.py", "-precordcount=20")
    assert stored() == (KEYS, ["owner"])


@pytest.mark.long
@pytest.mark.parametrize(
    ("setup", "statement", "field"),
    [
        ("import sys", "key = sys.stdin.readline().strip()", "field0"),
        ("KEYS = input().split()", "key = KEYS.pop(0)", "a"),
    ],
)
def test_standard_input_is_left_to_the_job(setup, statement, field):
    Path("mine.py").write_text(WORKLOAD.format(setup, statement, field))
    stdin = (" " if field == "a" else "\n").join(KEYS)
    program("-m", "ycsbpy", "load", "sqlite", "-psqlite.db=db", "-Pmine.py", "-precordcount=20", stdin=stdin)
    keys, columns = stored()
    assert (keys, columns[0]) == (KEYS, field)


@pytest.mark.long
@pytest.mark.parametrize("source", ["a list", "an open file", "a count in a class"])
def test_a_class_without_a_file_as_in_a_notebook(source):
    code = WORKLOAD.format(*SOURCES_OF_KEYS[source], "owner")
    program("-c", f"{code}\nload(Mine, recordcount=20, **{SQLITE})")
    assert stored() == (KEYS, ["owner"])


@pytest.mark.long
def test_a_module_that_starts_commands_at_its_top_level_does_so_once():
    code = WORKLOAD.format(*SOURCES_OF_KEYS["a generator"], "field0")
    Path("mine.py").write_text(f"{code}\nload(Mine, recordcount=20, **{SQLITE})\nopen('log', 'a').write('x')")
    program("-c", "import mine")
    assert (stored()[0], Path("log").read_text()) == (KEYS, "x")


@pytest.mark.parametrize("where", ["class", "object"])
def test_declared_fields_are_the_columns(where, monkeypatch):
    workload = Writes()
    monkeypatch.setattr(Writes if where == "class" else workload, "fields", Fields("owner", "rare"), raising=False)
    assert ycsbpy.load(workload, recordcount=20, **SQLITE).accounting.ok == 20
    assert stored() == (KEYS, ["owner", "rare"])


@pytest.mark.parametrize("content", [["other"], {"other": 5}, property(lambda _: 1 / 0)])
def test_other_content_of_the_attribute_is_no_declaration(content, monkeypatch):
    monkeypatch.setattr(Writes, "fields", content, raising=False)
    ycsbpy.load(Writes, recordcount=20, **SQLITE)
    assert stored() == (KEYS, ["owner"])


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


def test_a_bug_in_the_first_draw_is_located_and_leaves_no_table():
    class Broken(Writes):
        values = property(lambda _: 1 / 0)

    ycsbpy.load(Writes, recordcount=20, **SQLITE)
    with pytest.raises(RunError, match=r"test_own_fields.py:\d+: ZeroDivisionError"):
        ycsbpy.load(Broken, recordcount=20, dropdata=True, **SQLITE)
    with pytest.raises(sqlite3.OperationalError, match="no such table"):
        stored()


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
