"""Sweeps over two versions of a plugin, which must never share a process."""

import importlib
import os
import shlex
import sys
import threading

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy import Outcome, Result, SyncDriver
from ycsbpy.cli.app import app
from ycsbpy.config import Kind, Property
from ycsbpy.drivers.plugin_folder import PluginFolder
from ycsbpy.errors import UsageError

STORE = """
import os, sys
from pathlib import Path
from ycsbpy import Outcome, Result, SyncDriver
from ycsbpy.config import Kind, Property
from ycsbpy.databases.sqlite.driver import SqliteDriver

HERE = Path(__file__).parent
{imports}

def record():
    import engine
    with open(HERE.parent / "opened", "a") as file:
        print(HERE.name, engine.SIDE, os.getpid(), file=file)

class Kv(SyncDriver):
    keeps_data = False
    properties = [Property("kv.dir", Kind.TEXT, ".", "The folder.")]

    @classmethod
    def from_config(cls, config):
        if config.text("kv.dir") == "wrong":
            raise config.error("kv.dir", "is wrong")
        return cls()

    def open(self):
        record()

    def read(self, table, key, fields):
        return Result(Outcome.OK, {{"field0": b""}})

    def insert(self, table, key, values):
        return Result(Outcome.OK)

    update = delete = None

class Other(Kv):
    pass

class Tables(SqliteDriver):
    def open(self):
        record()
        super().open()
"""
IMPORTS = {
    "insert": "sys.path.insert(0, str(HERE)); import engine",
    "append": "sys.path.append(str(HERE)); import engine",
    "lazy": "sys.path.append(str(HERE))",
    "beside": "import engine",
    "beside, lazy": "",
}
SMALL = {"recordcount": 5, "operationcount": 5, "quiet": True}
BOTH = {"database": ["main.store:Kv", "pr.store:Kv"]}


@pytest.fixture
def write_versions(tmp_path, monkeypatch):
    """Return a function that writes both versions into the current folder. Their modules are forgotten afterwards."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)

    def write(imports="append"):
        for side in ("main", "pr"):
            (tmp_path / side).mkdir()
            (tmp_path / side / "store.py").write_text(STORE.format(imports=IMPORTS[imports]))
            (tmp_path / side / "engine.py").write_text(f"SIDE = {side!r}")
        importlib.invalidate_caches()

    yield write
    for name in ("main", "main.store", "pr", "pr.store", "main.carts", "pr.carts", "engine"):
        sys.modules.pop(name, None)


def openings(folder):
    return [line.split() for line in (folder / "opened").read_text().splitlines()]


def assert_each_ran_only_its_own_code(folder):
    opened = openings(folder)
    assert {(side, engine) for side, engine, _ in opened} == {("main", "main"), ("pr", "pr")}
    main, pr = ({int(pid) for side, _, pid in opened if side == name} for name in ("main", "pr"))
    assert (main & pr, os.getpid() in main | pr) == (set(), False)


@pytest.mark.parametrize(
    "imports", [pytest.param("insert", marks=pytest.mark.long), "append", pytest.param("lazy", marks=pytest.mark.long)]
)
def test_each_version_runs_only_its_own_code(tmp_path, write_versions, imports):
    write_versions(imports)
    words = "sweep --vary database=main.store:Kv,pr.store:Kv -P workloadc -p recordcount=5 -p operationcount=5"
    assert CliRunner().invoke(app, shlex.split(words)).exit_code == 0
    assert_each_ran_only_its_own_code(tmp_path)
    assert {"engine", "main.store", "pr.store"}.isdisjoint(sys.modules)


def warnings_of(result):
    return " ".join(problem.text for problem in result.problems)


@pytest.mark.parametrize(
    ("imports", "is_installed", "more"),
    [
        ("beside", True, {}),
        pytest.param("beside", False, {}, marks=pytest.mark.long),
        pytest.param("beside, lazy", True, {"workers": 2}, marks=pytest.mark.long),
        pytest.param(
            "beside",
            True,
            {"kv.dir": "${SWEEP_DATA}", "interleave": True, "repeat": 5, "duration": 0.2},
            marks=pytest.mark.long,
        ),
    ],
)
def test_each_version_finds_the_modules_beside_it(tmp_path, monkeypatch, write_versions, imports, is_installed, more):
    write_versions(imports)
    if is_installed:
        (tmp_path / "site-packages").mkdir()
        (tmp_path / "site-packages/engine.py").write_text("SIDE = 'installed'")
        monkeypatch.syspath_prepend(tmp_path / "site-packages")
    for name in ("main/main.py", "main/csv.py", "pr/json.py"):  # its own package and the standard library come first
        (tmp_path / name).write_text("raise SystemExit(9)")
    result = ycsbpy.sweep("workloadc", vary=BOTH, **SMALL, **more)
    assert (result.exit_code, warnings_of(result).count("hides the installed engine")) == (0, 2 * is_installed)
    assert_each_ran_only_its_own_code(tmp_path)


def test_a_plugins_own_file_and_a_folder_of_data_hide_no_library(tmp_path):
    (tmp_path / "click").mkdir()
    (tmp_path / "pytest.py").touch()
    (tmp_path / "engine.py").touch()
    folder = PluginFolder("drivers.pytest", str(tmp_path))
    assert [bool(folder.find_spec(name)) for name in ("click", "pytest", "engine")] == [False, False, True]
    assert folder.list_hidden_modules() == []


def test_other_commands_do_not_look_beside_a_plugin(write_versions):
    write_versions("beside")
    with pytest.raises(UsageError, match="engine"):
        ycsbpy.sweep("workloadc", database="pr.store:Kv", repeat=2, **SMALL)


def test_class_objects_run_in_the_callers_process_with_a_warning(tmp_path, write_versions):
    write_versions()
    modules = [importlib.import_module(f"{side}.store") for side in ("main", "pr")]
    sys.modules["engine"].SIDE = "set-up"
    result = ycsbpy.sweep("workloadc", vary={"database": [module.Kv for module in modules]}, **SMALL)
    assert (result.exit_code, "share a process" in warnings_of(result)) == (0, True)
    assert {(engine, int(pid)) for _, engine, pid in openings(tmp_path)} == {("set-up", os.getpid())}


@pytest.mark.long
@pytest.mark.parametrize("is_named", [False, True])
def test_modules_that_workers_import_anew_get_a_warning(tmp_path, write_versions, is_named):
    write_versions()
    classes = [importlib.import_module(f"{side}.store").Kv for side in ("main", "pr")]
    arguments = {"vary": BOTH} if is_named else {"vary": {"database": classes}, "workers": 2, "threadcount": 2}
    result = ycsbpy.sweep("workloadc", **arguments, **SMALL)
    assert (result.exit_code, warnings_of(result).count("anew")) == (0, 2)
    assert_each_ran_only_its_own_code(tmp_path)


@pytest.mark.long
@pytest.mark.parametrize(
    "arguments",
    [
        {"sqlite.db": "shared.db"},
        {"sqlite.db": "shared.db", "workers": 2},
        {"sqlite.db": "${SWEEP_DATA}/db", "before": "true"},
        {"sqlite.db": "${SWEEP_DATA}/db", "before": "true", "interleave": True, "repeat": 5, "duration": 0.2},
    ],
)
def test_the_sweeps_process_opens_no_store_to_manage_its_tables(tmp_path, write_versions, arguments):
    write_versions()
    result = ycsbpy.sweep("workloadc", vary={"database": "main.store:Tables,pr.store:Tables"}, **SMALL, **arguments)
    assert (result.exit_code, sum(point.errors for point in result.points)) == (0, 0)
    assert_each_ran_only_its_own_code(tmp_path)


def test_an_isolated_plugin_refuses_its_settings_before_the_first_run(write_versions):
    write_versions()
    with pytest.raises(UsageError, match="is wrong"):
        ycsbpy.sweep("workloadc", vary=BOTH, properties={"kv.dir": "wrong"}, **SMALL)


@pytest.mark.parametrize("databases", ["main.store:Kv,main.store:Other", "main.store:Kv,memory"])
def test_one_module_stays_in_the_callers_process(tmp_path, write_versions, databases):
    write_versions()
    assert ycsbpy.sweep("workloadc", vary={"database": databases}, **SMALL).exit_code == 0
    assert {int(pid) for *_, pid in openings(tmp_path)} == {os.getpid()}


def make_local_class(*names):
    """Return a class that no other process can import, with properties of these names, and the values that it gets."""
    seen = []

    class Local(SyncDriver):
        keeps_data = False
        properties = tuple(Property(name, Kind.TEXT, "", "A setting.") for name in names)
        lock = threading.Lock()

        @classmethod
        def from_config(cls, config):
            seen.append({name: config.text(name) for name in names})
            return cls()

        def read(self, *_):
            return Result(Outcome.OK, {"field0": b""})

        insert = update = delete = read

    return Local, seen


def test_a_class_that_no_worker_can_import_stays_in_the_callers_process(tmp_path, write_versions):
    write_versions()
    local, seen = make_local_class()
    result = ycsbpy.sweep("workloadc", vary={"database": [local, "pr.store:Kv"]}, **SMALL)
    assert (result.exit_code, bool(seen)) == (0, True)
    assert os.getpid() not in {int(pid) for *_, pid in openings(tmp_path)}


def test_a_workload_that_cannot_be_sent_keeps_running_with_a_warning(write_versions):
    write_versions()

    class Unsendable(ycsbpy.workload.core.CoreWorkload):
        lock = threading.Lock()

    result = ycsbpy.sweep(Unsendable, vary=BOTH, readproportion=1, updateproportion=0, **SMALL)
    assert (result.exit_code, "share a process" in str(result.problems)) == (0, True)


def test_two_versions_of_a_workload_class_get_a_warning(tmp_path, write_versions):
    write_versions()
    for side in ("main", "pr"):
        (tmp_path / side / "carts.py").write_text("from ycsbpy.workload.core import CoreWorkload as C\nclass W(C): ...")
    result = ycsbpy.sweep(vary={"workload": "main.carts:W,pr.carts:W"}, database="memory", **SMALL)
    assert (result.exit_code, "share a process" in str(result.problems)) == (0, True)


@pytest.mark.parametrize("is_varied", [False, True])
@pytest.mark.parametrize(
    "name", ["server", "server_timeout", "interleave", "fail_on", "fail_inconclusive", "junit_file"]
)
def test_a_drivers_property_keeps_the_name_of_a_newer_keyword(name, is_varied):
    local, seen = make_local_class(name)
    chosen = {"vary": {"database": ["memory", local]}} if is_varied else {"database": local, "repeat": 2}
    assert ycsbpy.sweep("workloadc", **chosen, **SMALL, **{name: "db1"}).exit_code == 0
    assert seen[-1] == {name: "db1"}


def test_server_is_the_command_if_the_driver_is_to_use_its_port():
    local, _ = make_local_class("server")
    address = {"server": "127.0.0.1:${SWEEP_PORT}"}
    result = ycsbpy.sweep("workloadc", database=local, properties=address, server="exit 7", repeat=2, **SMALL)
    assert "exit code 7" in result.problems[0].text


@pytest.mark.parametrize("file", ["pr/store.py", "pr/engine.py"])
@pytest.mark.parametrize(
    "arguments", [pytest.param({"vary": BOTH}, marks=pytest.mark.long), {"database": "pr.store:Kv", "repeat": 2}]
)
def test_an_edited_plugin_needs_a_new_folder(tmp_path, write_versions, file, arguments):
    write_versions()
    ycsbpy.sweep("workloadc", out="out", **arguments, **SMALL)
    (tmp_path / file).touch()
    assert ycsbpy.sweep("workloadc", out="out", resume=True, **arguments, **SMALL).exit_code == 0
    (tmp_path / file).write_text((tmp_path / file).read_text() + "\nEDITED = True")
    with pytest.raises(UsageError, match=f"{file} has changed.*another --out"):
        ycsbpy.sweep("workloadc", out="out", resume=True, **arguments, **SMALL)
