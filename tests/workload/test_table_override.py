"""A user's workload works on the table that the user names, and otherwise on its own."""

import asyncio
from dataclasses import dataclass

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy import Operation, OpKind, Outcome, Result
from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.offline_checks import validate_job_without_connecting

FEW = {"recordcount": 2, "operationcount": 2}


class Plain(ycsbpy.Workload):
    batches = True

    def draw(self, phase, number):
        return Operation(number, OpKind.INSERT, b"k%d" % number, values={"field0": b"v"})

    def draw_as(self, kind, phase, number):
        return self.draw(phase, number)


class Carts(Plain):
    table = "carts"

    def for_thread(self):
        return type(self)()


@dataclass(frozen=True)
class Frozen(Plain):
    table: str = "frozen"


class Configured(Carts):
    @classmethod
    def from_config(cls, config, seed):
        return cls()


class Suffixed(Plain):
    @classmethod
    def from_config(cls, config, seed):
        workload = cls()
        workload.table = config.text("table") + "_index"
        return workload


class Fixed(Plain):
    table = property(lambda _: "fixed")


class Tables(ycsbpy.SyncDriver):
    """Notes the tables of its calls, which come from threads."""

    name = "tables"

    def __init__(self):
        self.used = set()

    def insert(self, table, *_):
        self.used.add(table)
        return Result(Outcome.OK)

    read = scan = update = delete = insert

    @classmethod
    def from_config(cls, config):
        return cls()

    def open(self):
        pass

    def close(self):
        pass


def tables_of(workload, *files, **properties):
    """The tables that a run uses. The workload is an object, or the name of a class in this file."""
    driver = Tables()
    if isinstance(workload, str):
        workload, properties = None, {**properties, "workload": f"{__name__}:{workload}"}
    ycsbpy.run(*files, workload=workload, driver=driver, properties={**FEW, **properties})
    return driver.used


def warnings_of(kind, *arguments):
    named = ["-p", f"workload={__name__}:{kind}", "-p", "recordcount=2", "-p", "operationcount=2"]
    done = CliRunner().invoke(app, ["run", "memory", *named, *map(str, arguments)])
    assert done.exit_code == 0, done.output
    return " ".join(done.stderr.split())


@pytest.mark.parametrize(
    ("kind", "own", "given"),
    [
        ("Plain", "usertable", "other"),
        ("Carts", "carts", "other"),
        ("Frozen", "frozen", "other"),
        ("Configured", "carts", "other"),
        ("Suffixed", "usertable_index", "other_index"),
    ],
)
def test_a_named_class(kind, own, given):
    assert tables_of(kind) == {own}
    assert tables_of(kind, table="other") == {given}


@pytest.mark.parametrize("kind", [Plain, Carts, Frozen])
def test_an_object_gets_its_own_table_back(kind):
    workload = kind()
    assert tables_of(workload, table="other") == {"other"}
    assert tables_of(workload, table="usertable") == {"usertable"}
    assert tables_of(workload) == {kind.table} == {workload.table}


def test_batches_on_threads():
    class Batches(Tables):
        batches = True

        def batch_insert(self, table, rows):
            return [self.insert(table) for _ in rows]

    ycsbpy.run(workload=Carts(), driver=(driver := Batches()), properties={**FEW, "batch.size": 2, "table": "other"})
    assert driver.used == {"other"}


def test_a_file_does_not_change_a_table_of_its_own(tmp_path):
    (file := tmp_path / "common").write_text("table=common\n")
    assert tables_of("Plain", file) == {"common"}
    assert tables_of("Carts", file) == {"carts"}
    assert "common:1): Carts uses its own, carts; --table changes that" in warnings_of("Carts", "-P", file)
    assert "uses its own" not in warnings_of("Carts", "-P", file, "--table", "other")


def test_a_table_that_cannot_be_changed_stays_with_a_warning():
    assert tables_of(Fixed()) == tables_of(Fixed(), table="fixed") == {"fixed"}
    assert tables_of(Fixed(), table="other") == tables_of("Fixed", table="other") == {"fixed"}
    summary = ycsbpy.run(workload=Fixed(), driver=Tables(), table="other", **FEW)
    assert any("Fixed uses its own, fixed" in problem.text for problem in summary.problems)
    assert "no setter" in warnings_of("Fixed", "--table", "other")


def test_one_object_cannot_run_on_two_tables_at_once():
    async def both():
        runs = (ycsbpy.run_async(workload=workload, driver=Tables(), table=name, **FEW) for name in "aab")
        return await asyncio.gather(*runs, return_exceptions=True)

    workload = Carts()
    first, second, third = asyncio.run(both())
    assert (first.accounting.ok, second.accounting.ok, workload.table) == (2, 2, "carts")
    assert str(third) == "workload: this Carts runs on the table a now; make another object for b"


def test_the_driver_is_told_the_table_of_the_workload():
    job = Job.from_config("run", "memory", make_config(FEW), workload=Carts())
    assert validate_job_without_connecting(job, print).config.text("table") == "carts"
