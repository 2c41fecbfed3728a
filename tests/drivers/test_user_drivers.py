"""Drivers in one file, named as ``module:Class``. The driver is the first example of the manual."""

import asyncio
import re
import sys
import threading
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import Kind
from ycsbpy.testing.driver_contract import DriverContract

MANUAL = (Path(__file__).parents[2] / "docs/reference/plugins.md").read_text()
SOURCE = re.findall(r"```python\n(.*?)```", MANUAL, re.DOTALL)[0]
NEXT_LINE = f"mystore.py:{len(SOURCE.splitlines()) + 1}: "
NAME = "mystore:MyStore"


@pytest.fixture(autouse=True)
def file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [folder for folder in sys.path if folder])
    (tmp_path / "mystore.py").write_text(SOURCE)
    yield tmp_path / "mystore.py"
    sys.modules.pop("mystore", None)


@pytest.fixture
def store():
    exec(SOURCE, names := {})
    return names["MyStore"]


def run(arguments):
    return CliRunner().invoke(app, f"run -P workloada -p recordcount=20 -p operationcount=40 {arguments}")


class TestContract(DriverContract):
    @pytest.fixture
    def driver(self, store):
        return store()


class TestContractWithScans(DriverContract):
    @pytest.fixture
    def driver(self, store):
        class WithScans(store):
            def scan(self, table, start_key, count, fields):
                keys = sorted(key for name, key in self.rows if name == table and key >= start_key)[:count]
                return ycsbpy.Result(ycsbpy.Outcome.OK, rows=[self.read(table, key, fields).row for key in keys])

        return WithScans()


@pytest.mark.parametrize("arguments", [NAME, f"{NAME} --workers 2 --threads 4", f"-p tikv.driver={NAME} --workers 2"])
def test_it_runs_from_the_current_folder(arguments):
    result = run(f"{arguments} --json run.json")
    assert result.exit_code == 0, result.output
    assert ycsbpy.read_document(Path("run.json")).phases[-1].accounting.ok == 40


def test_a_sweep_varies_its_own_property(file):
    file.write_text(f"""{SOURCE}
    from ycsbpy.config import Kind, Property
    properties, seen = [Property("my.size", Kind.INT, "1", "A size.")], set()

    @classmethod
    def from_config(cls, config):
        cls.seen.add(config.integer("my.size"))
        return cls()
""")
    result = CliRunner().invoke(app, f"sweep {NAME} -P workloada --vary my.size=2,3 --repeat 1 --out out")
    assert result.exit_code == 0, result.output
    assert sys.modules["mystore"].MyStore.seen >= {2, 3}
    assert "my.size" in CliRunner().invoke(app, f"properties {NAME}").stdout


def test_a_module_in_a_folder_is_not_taken_for_a_trace(file):
    Path("my_drivers").mkdir()
    file.rename("my_drivers/mystore.py")
    Path("trace.jsonl").write_text('{"kind": "read", "key": "a"}\n')
    result = CliRunner().invoke(app, f"replay trace.jsonl my_drivers.{NAME} --preload")
    assert result.exit_code == 0, result.output


def test_a_property_file_names_only_installed_modules(file, monkeypatch):
    Path("theirs").write_text(f"tikv.driver={NAME}\n")
    assert (run("-P theirs").exit_code, "mystore" in sys.modules) == (2, False)
    monkeypatch.syspath_prepend(file.parent)
    assert run("-P theirs").exit_code == 0


def test_it_runs_from_python_by_name_and_as_an_object(store):
    assert ycsbpy.run("workloada", database=NAME).accounting.ok == 1000
    assert ycsbpy.load("workloada", driver=store()).accounting.ok == len(store.rows) == 1000


def test_coroutines_need_only_their_operations_too(file):
    file.write_text(SOURCE.replace("SyncDriver", "Driver").replace("def ", "async def "))
    assert asyncio.run(ycsbpy.run_async("workloadf", database=NAME)).accounting.ok == 1000


def test_the_default_name_hides_no_other(store):
    class Named:
        name = "given"

    class Mixed(store, Named): ...

    assert (store.name, store().name, Mixed.name, Mixed().name) == ("MyStore", "MyStore", "given", "given")


def test_dropdata_is_named_as_without_effect():
    (warning,) = (line for line in run(f"{NAME} -p dropdata=true").stderr.splitlines() if "dropdata" in line)
    assert "no effect" in warning
    assert "TiKV" not in warning


@pytest.mark.parametrize(
    ("more", "arguments", "code", "text"),
    [
        ("def (", NAME, 2, NEXT_LINE),
        ("import no_such_client", NAME, 2, NEXT_LINE + "ModuleNotFoundError"),
        ("    def open(self): typo", NAME, 1, NEXT_LINE + "NameError"),
        ("    def describe(self): typo", NAME, 1, NEXT_LINE + "NameError"),
        ("    def __init__(self): typo", NAME, 1, NEXT_LINE + "NameError"),
        ("    def __init__(self, path): ...", NAME, 2, "from_config"),
        ("    async def read(self, *_): ...", NAME, 2, "subclass Driver"),
        ("    def from_config(cls, config): ...", NAME, 2, NEXT_LINE + "from_config is not a class method"),
        ("    from_config = classmethod(lambda cls, config: None)", NAME, 2, "must return a MyStore"),
        ("    properties = {'my.port': 1}", NAME, 2, "a list of Property"),
        ("import mystore; mystore.connect()", NAME, 2, NEXT_LINE + "this file imports itself"),
        ("from mystore import connect", NAME, 2, NEXT_LINE + "this file imports itself"),
        ("class Half(SyncDriver): ...", "mystore:Half", 2, "does not define delete, insert, read, update"),
        ("", f"{NAME} -P workloade", 2, "scans"),
        ("", "mystore:Mystore", 2, 'did you mean "MyStore"'),
        ("", "mystore:Result", 2, "not a subclass"),
        ("", "./mystore.py:MyStore", 2, f"write {NAME}"),
        ("", "ann:secret", 2, "No module named 'ann'"),
    ],
)
def test_a_mistake_gets_one_line(file, more, arguments, code, text):
    file.write_text(SOURCE + more)
    result = run(arguments)
    assert (result.exit_code, len(result.stderr.splitlines())) == (code, 1), result.output
    assert text in result.stderr
    assert "secret" not in result.stderr


@pytest.mark.parametrize("arguments", ["json:MyStore", "memory -p workload=json:MyStore"])
def test_a_file_with_the_name_of_an_installed_module(file, arguments):
    file.rename("json.py")
    result = run(arguments)
    assert (result.exit_code, "rename your json.py" in result.stderr) == (2, True)


@pytest.mark.parametrize("is_async", [True, False])
@pytest.mark.parametrize("prefix", ["", "async "])
def test_open_and_close_may_be_of_either_form(file, is_async, prefix):
    source = SOURCE.replace("SyncDriver", "Driver").replace("def ", "async def ") if is_async else SOURCE
    methods = (f"    {prefix}def {name}(self): self.calls.append('{name}')\n" for name in ("open", "close"))
    file.write_text(f"{source}    calls = []\n{''.join(methods)}")
    assert not ycsbpy.run("workloadc", database=NAME, recordcount=5, operationcount=5).problems
    assert sys.modules["mystore"].MyStore.calls == ["open", "close"]


@pytest.mark.parametrize(("kind", "default", "text"), [("INT", 7, "7"), ("FLOAT", 0.5, "0.5"), ("BOOL", True, "true")])
def test_a_default_may_be_a_python_value(kind, default, text):
    entry = ycsbpy.Property("my.size", Kind[kind], default, "A size.")
    assert (entry.default, entry.default_value) == (text, default)


def test_a_driver_whose_methods_block_is_told_its_base_class(file):
    file.write_text(SOURCE.replace("SyncDriver", "Driver"))
    result = run(NAME)
    assert (result.exit_code, "subclass SyncDriver" in result.stderr) == (4, True)


def test_more_clients_than_the_system_has_threads_for(monkeypatch):
    start, clients = threading.Thread.start, []

    def limited(thread):
        if type(getattr(thread._target, "__self__", None)).__name__ == "_BlockingBenchmarkClient":
            if len(clients) == 3:
                raise RuntimeError("can't start new thread")
            clients.append(thread)
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", limited)
    result = run(f"{NAME} --threads 8")
    assert (result.exit_code, "only 3 of" in result.stderr.splitlines()[-1]) == (1, True), result.stderr


def test_an_exception_in_an_operation_has_its_line(file):
    file.write_text(SOURCE + "    def update(self, *_): typo")
    (error,) = ycsbpy.run("workloada", database=NAME).errors
    assert error.example.startswith(NEXT_LINE + "NameError")
