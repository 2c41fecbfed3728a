"""Finding the columns of a user's workload never changes what it draws. The rules are the same on all SQL databases."""

import itertools
import sqlite3
import subprocess
import sys
import tempfile
import threading
from contextlib import closing
from pathlib import Path

import pytest

import ycsbpy
from ycsbpy import Fields, Operation, OpKind, Phase
from ycsbpy.databases.sql.settings import max_value_length
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.jobs.job import Job
from ycsbpy.workload import field_sample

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


def config_for(workload, command="load", **values):
    config = ycsbpy.make_config({"recordcount": 20, **values})
    return Job.from_config(command, "sqlite", config, workload=workload).config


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


def test_an_object_keeps_its_state_and_its_resources():
    class Resourceful(Writes):
        total = itertools.count()

        def draw(self, phase, number):
            with self.lock:
                self.calls += 1
                self.log.write(f"{next(self.total)}\n")
                self.values = {self.keys.readline()[:1] or "k": "v"}
            return super().draw(phase, number)

    with Path("keys.csv").open() as keys, Path("log").open("w") as log, tempfile.NamedTemporaryFile() as temporary:
        workload = Resourceful()
        vars(workload).update(lock=threading.Lock(), calls=0, keys=keys, log=log, temporary=temporary)
        next(keys)
        assert field_names(config_for(workload)) == ["k"]
        assert (workload.calls, next(workload.total), next(keys)) == (0, 0, "k001\n")
        assert (Path("log").read_text(), Path(temporary.name).exists()) == ("", True)


def test_the_sample_sees_what_the_program_has_changed_in_an_importable_class(monkeypatch):
    monkeypatch.setattr(Writes, "values", {"changed": "x" * 300})
    config = config_for(Writes())
    assert (field_names(config), max_value_length(config)) == (["changed"], 1024)


def test_both_phases_give_columns_and_each_needs_only_its_own_characters():
    class Grows(Writes):
        def draw(self, phase, number):
            self.values = {"field0": "é" * 80} if phase == Phase.LOAD or number < 900 else {"note": "x" * 500}
            return super().draw(phase, number)

    config = config_for(Grows())
    assert (field_names(config), max_value_length(config)) == (["field0", "note"], 1024)
    assert config._columns.needed_lengths == {"field0": 80, "note": 0}


@pytest.mark.parametrize("where", ["class", "object"])
def test_nothing_is_called_on_trial_if_the_fields_are_declared(where, monkeypatch):
    monkeypatch.delattr(field_sample, "sample_fields")
    workload = Writes()
    monkeypatch.setattr(Writes if where == "class" else workload, "fields", Fields("owner", "rare"), raising=False)
    assert ycsbpy.load(workload, recordcount=20, **SQLITE).accounting.ok == 20
    assert stored() == (KEYS, ["owner", "rare"])


@pytest.mark.parametrize("content", [["other"], {"other": 5}, property(lambda _: 1 / 0)])
def test_other_content_of_the_attribute_is_no_declaration(content, monkeypatch):
    monkeypatch.setattr(field_sample, "sample_fields", lambda *_: field_sample.FieldSample({"owner": {}}))
    monkeypatch.setattr(Writes, "fields", content, raising=False)
    assert field_names(config_for(Writes())) == ["owner"]


def test_nothing_is_sampled_without_need(monkeypatch):
    class Tuned(ycsbpy.CoreWorkload): ...

    monkeypatch.delattr(field_sample, "sample_fields")
    assert ycsbpy.load(Writes, database="memory", recordcount=3).accounting.ok == 3
    assert ycsbpy.load(Tuned, recordcount=3, **SQLITE).accounting.ok == 3


def test_a_field_that_the_sample_has_missed_leads_to_the_declaration(monkeypatch):
    monkeypatch.setattr(field_sample, "sample_fields", lambda *_: field_sample.FieldSample(has_errors=True))
    summary = ycsbpy.load(Writes, recordcount=3, **SQLITE)
    assert (summary.accounting.failed, "ycsbpy.Fields(" in summary.problems[-1].text) == (3, True)
