"""``load``, ``run``, ``sweep`` and ``capacity`` accept the same drivers and workloads, with their properties."""

import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import PropertyError, UsageError

STORE = """
import ycsbpy
from ycsbpy.config import Kind
class Store(ycsbpy.MemoryDriver):
    name, ports = "mine", set()
    properties = [ycsbpy.Property("mine.port", Kind.INT, 1, "The port.")]
    @classmethod
    def from_config(cls, config):
        cls.ports.add(config.integer("mine.port"))
        return super().from_config(config)
"""
CARTS = """
from ycsbpy import Fields, Operation, OpKind, Property, Workload
from ycsbpy.config import Kind
class Carts(Workload):
    fields = Fields("items")
    properties = [Property("carts.size", Kind.INT, "1", "The items of a cart.")]
    @classmethod
    def from_config(cls, config, seed):
        carts = cls()
        carts.size = config.integer("carts.size")
        with open("sizes", "a") as file:
            print(carts.size, file=file)
        return carts
    def draw(self, phase, number):
        return Operation(number, OpKind.INSERT, f"cart{number}", values={"items": "x" * self.size})
"""
SMALL = {"recordcount": 5, "operationcount": 5}
SMALL_FLAGS = "-p recordcount=5 -p operationcount=5"


@pytest.fixture(autouse=True)
def mine(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    Path("my_store.py").write_text(STORE)
    Path("my_carts.py").write_text(CARTS)
    yield __import__("my_store").Store, __import__("my_carts").Carts
    del sys.modules["my_store"], sys.modules["my_carts"]


class Built(Exception):  # noqa: N818
    pass


def capacity_until_its_job_is_built(*files, **arguments):
    def search(*_):
        def executor(job, **_):
            assert make_database(job.database, job.config).driver
            raise Built

        return executor

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("ycsbpy.api.make_capacity_search_executor", search)
        with pytest.raises(Built):
            ycsbpy.capacity(*files, slo="p99<1s", **arguments)


def sweep(*files, **arguments):
    assert ycsbpy.sweep(*files, repeat=2, quiet=True, **arguments).exit_code == 0


def sizes():
    return set(Path("sizes").read_text().split())


functions = pytest.mark.parametrize("function", [ycsbpy.load, ycsbpy.run, sweep, capacity_until_its_job_is_built])


@functions
@pytest.mark.parametrize("form", ["class", "name", "local class", "tikv.driver", "tikv.driver in a file"])
def test_a_driver(mine, function, form):
    store, files, properties = mine[0], ["workloadc"], {"mine.port": 7000}

    class Local(store): ...

    database = {"class": store, "name": "my_store:Store", "local class": Local}.get(form, "tikv")
    if form == "tikv.driver":
        properties["tikv.driver"] = store
    elif database == "tikv":
        Path("settings").write_text("tikv.driver=my_store:Store")
        files.append("settings")
    function(files, database=database, properties=properties, **SMALL)
    assert store.ports == {7000}


@functions
@pytest.mark.parametrize("form", ["class", "file", "argument", "name"])
def test_a_workload(mine, function, form):
    files = {"class": mine[1], "file": Path("my_carts.py")}.get(form, ())
    properties = {"carts.size": 3, "workload": "my_carts:Carts" if form == "name" else None}
    workload = mine[1] if form == "argument" else None
    function(files, database="memory", workload=workload, properties=properties, **SMALL)
    assert sizes() == {"3"}


@pytest.mark.parametrize("command", ["load", "run", "sweep --repeat 2 --out out"])
@pytest.mark.parametrize("workload", ["-P my_carts.py", "-p workload=my_carts:Carts"])
def test_on_the_command_line(mine, command, workload):
    line = f"{command} my_store:Store {workload} -p carts.size=3 -p mine.port=7000 {SMALL_FLAGS}"
    result = CliRunner().invoke(app, line)
    assert (result.exit_code, sizes(), mine[0].ports) == (0, {"3"}, {7000}), result.output


@pytest.mark.parametrize(
    "flags",
    [
        "-P workloadc --vary database=my_store:Store,redis://127.0.0.1:1 -p mine.port=7000",
        "-P workloadc --vary tikv.driver=my_store:Store,native -p mine.port=7000",
        "memory --vary workload=a,my_carts.py -p carts.size=3",
        "memory --vary workload=core,my_carts:Carts -p carts.size=3",
        "mysql --vary workload=tpcb,oltp -p tables=2",
    ],
)
def test_a_property_is_known_if_one_variant_declares_it(flags):
    result = CliRunner().invoke(app, f"sweep {flags} {SMALL_FLAGS} --dry-run")
    assert (result.exit_code, result.stderr) == (0, "")
    result = CliRunner().invoke(app, f"sweep {flags} -p no.such=1 {SMALL_FLAGS} --dry-run")
    assert (result.exit_code, "no.such is an unknown property" in result.stderr) == (2, True)


def test_a_sweep_varies_classes(mine):
    store, carts = mine
    vary = {"database": [store, "memory"], "workload": [carts, "c"]}
    result = ycsbpy.sweep(vary=vary, quiet=True, properties={"mine.port": 7000, "carts.size": 3}, **SMALL)
    assert (result.exit_code, sizes(), store.ports) == (0, {"3"}, {7000})
    assert [" ".join(variant.values.values()) for variant in result.variants] == [
        *("my_store:Store Carts", "my_store:Store c", "memory Carts", "memory c")
    ]


def test_each_value_of_a_workloads_property_is_other_work_on_its_own_table(mine):
    line = f"sweep sqlite -p sqlite.db=db -P my_carts.py --vary carts.size=1,9 --reload never --out out {SMALL_FLAGS}"
    assert "2 loads of 5 records" in CliRunner().invoke(app, f"{line} --dry-run").stdout
    for size in (1, 9):
        ycsbpy.run(mine[1], database="memory", properties={"carts.size": size}, save=f"{size}.json", **SMALL)
    assert "different work" in CliRunner().invoke(app, "compare 1.json 9.json").stdout


@pytest.mark.parametrize("content", [{"a": 1}, ["a"], "text", None, property(lambda _: 1 / 0)])
def test_other_content_of_the_attribute_is_left_alone(content):
    def draw(_self, _phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, b"k", values={"field0": b"v"})

    old = type("Old", (ycsbpy.Workload,), {"properties": content, "draw": draw})
    for source in (old, old()):
        assert ycsbpy.run(source, database="memory", **SMALL).accounting.ok == 5


def test_the_property_of_a_finished_object_is_named_as_without_effect(mine):
    carts = mine[1]()
    carts.size = 1
    (warning,) = ycsbpy.load(carts, database="memory", properties={"carts.size": 3}, **SMALL).problems
    assert "carts.size: has no effect" in warning.text


def test_a_workload_that_cannot_be_imported_is_the_cause_of_its_unknown_property():
    with pytest.raises(UsageError, match="could not be imported") as raised:
        ycsbpy.load(database="memory", properties={"workload": "no_such:Carts", "carts.size": 3})
    assert not isinstance(raised.value, PropertyError)


@pytest.mark.parametrize("function", [ycsbpy.run, ycsbpy.sweep])
def test_a_plugin_in_the_wrong_place_gets_one_line(mine, function):
    store, carts = mine
    for files, database in ((store, "memory"), ("workloadc", store()), ("workloadc", carts)):
        with pytest.raises(UsageError):
            function(files, database=database, **({"repeat": 2} if function is ycsbpy.sweep else {}))
    with pytest.raises(UsageError, match="pass the class"):
        ycsbpy.sweep(carts(), database="memory", repeat=2)


@pytest.mark.long
def test_workers_get_a_class_that_they_cannot_import(mine):
    class Local(mine[0]): ...

    assert ycsbpy.run(mine[1], database=Local, workers=2, threads=2, **SMALL).accounting.ok == 5
