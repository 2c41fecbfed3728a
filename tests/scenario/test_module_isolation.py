"""Each scenario runs with the modules beside it, whatever has run before."""

import sys

import pytest

import ycsbpy
from ycsbpy.errors import UsageError
from ycsbpy.scenario.script import ScenarioSourceFile, load_scenario

SHOP = """
import ycsbpy
{top}
shop = ycsbpy.Scenario("shop")

@shop.operation()
async def view(db, draw):
    {inside}
    with open("seen", "a") as file:
        file.write(str(SIZE))
"""
IN_LIB = "import os, sys; sys.path.append(os.path.dirname(__file__) + '/lib')"
SMALL = {"database": "memory", "operationcount": 1}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))


def write(folder, size, top="from helpers import SIZE", inside="pass", helper="helpers.py"):
    (folder / helper).parent.mkdir(parents=True, exist_ok=True)
    (folder / helper).write_text(f"SIZE = {size}\nclass Item: pass\n")
    (folder / "shop.py").write_text(SHOP.format(top=top, inside=inside))
    return str(folder / "shop.py")


@pytest.mark.parametrize(
    "design",
    [
        {},
        {"top": "from helpers.sizes import SIZE", "helper": "helpers/sizes.py"},
        {"top": "from helpers import SIZE", "helper": "helpers/__init__.py"},
        {"top": "import importlib; SIZE = importlib.import_module('helpers').SIZE"},
        {"top": "import helpers", "inside": "from helpers import SIZE"},
        {"top": "import pickle; from helpers import *", "inside": "pickle.loads(pickle.dumps(Item()))"},
        {"top": f"{IN_LIB}; from helpers import SIZE", "helper": "lib/helpers.py"},
    ],
)
@pytest.mark.long
def test_a_sweep_runs_each_scenario_with_its_own_modules(tmp_path, design):
    files = [write(tmp_path / f"v{size}", size, **design) for size in (1, 2)]  # which differ only in their modules
    result = ycsbpy.sweep(vary={"workload": files}, repeat=2, quiet=True, **SMALL)
    assert (result.exit_code, (tmp_path / "seen").read_text()) == (0, "1212")


@pytest.mark.release
def test_a_worker_runs_each_scenario_with_its_own_modules(tmp_path):
    design = {"top": f"{IN_LIB}; from helpers import SIZE", "helper": "lib/helpers.py"}
    files = [write(tmp_path / "v1", 1), write(tmp_path / "v2", 2, **design)]
    result = ycsbpy.sweep(vary={"workload": files}, workers=2, quiet=True, **SMALL | {"operationcount": 2})
    assert (result.exit_code, (tmp_path / "seen").read_text()) == (0, "1122")


def test_a_scenario_leaves_the_path_of_the_program_as_it_was(tmp_path):
    ScenarioSourceFile.read(write(tmp_path / "v1", 1))
    assert str(tmp_path / "v1") not in sys.path


def test_imports_in_functions_use_the_folders_that_their_scenario_has_added(tmp_path):
    design = {"top": IN_LIB, "inside": "from helpers import SIZE", "helper": "lib/helpers.py"}
    for file in [write(tmp_path / f"v{size}", size, **design) for size in (1, 2)] * 2:
        ycsbpy.run(file, **SMALL)
    assert (tmp_path / "seen").read_text() == "1212"


def test_a_missing_module_is_not_taken_from_another_scenario(tmp_path):
    ycsbpy.run(write(tmp_path / "v1", 1), **SMALL)
    with pytest.raises(UsageError, match="No module named 'helpers'"):
        ycsbpy.run(write(tmp_path / "v2", 2, helper="other.py"), **SMALL)


def test_a_module_of_the_program_is_neither_used_nor_replaced(tmp_path, monkeypatch):
    (tmp_path / "sizes.py").write_text("SIZE = 9")
    monkeypatch.syspath_prepend(tmp_path)
    import sizes

    try:
        ycsbpy.run(write(tmp_path / "v1", 1, "from sizes import SIZE", helper="sizes.py"), **SMALL)
        assert ((tmp_path / "seen").read_text(), sys.modules["sizes"]) == ("1", sizes)
    finally:
        del sys.modules["sizes"]


def test_a_changed_module_is_run_again_and_changes_the_checksum(tmp_path):
    scripts = []
    for size in (1, 2):
        ycsbpy.run(file := write(tmp_path / "v", size), **SMALL)
        scripts.append(ScenarioSourceFile.read(file))
    assert (tmp_path / "seen").read_text() == "12"
    assert scripts[0].checksum != scripts[1].checksum
    with pytest.raises(UsageError, match="the modules beside it have changed"):
        load_scenario(scripts[0])  # as on a worker whose copy is of another version
