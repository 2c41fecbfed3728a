"""The command skips Python's last garbage collection, and loses nothing by it."""

import subprocess
import sys

import pytest

LEAVES_A_FILE_OPEN = """
import atexit, pathlib, ycsbpy

class Log:
    def __init__(self):
        self.itself, self.file = self, open("log", "w")
        self.file.write("kept")

    def __del__(self):
        self.file.close()

log = Log()
atexit.register(pathlib.Path("handler").write_text, "called")
"""
SCENARIO = """
own = ycsbpy.Scenario("own")

@own.operation
async def look(db, draw):
    await db.get(b"key")
"""
WORKLOAD = "class Own(ycsbpy.CoreWorkload): ..."
DRIVER = "class Own(ycsbpy.MemoryDriver): ..."


@pytest.mark.parametrize(
    ("code", "arguments"),
    [
        pytest.param(SCENARIO, ["run", "memory", "-P", "own.py", "-p", "operationcount=1"], id="scenario"),
        pytest.param(WORKLOAD, ["load", "memory", "-p", "workload=own:Own", "-p", "recordcount=1"], id="workload"),
        pytest.param(DRIVER, ["load", "own", "-p", "recordcount=1"], id="driver"),
    ],
)
@pytest.mark.long
def test_foreign_code_is_finished_as_in_any_program(tmp_path, code, arguments):
    (tmp_path / "own.py").write_text(LEAVES_A_FILE_OPEN + code)
    package = tmp_path / "own-1.dist-info"
    package.mkdir()
    (package / "METADATA").write_text("Name: own\nVersion: 1\n")
    (package / "entry_points.txt").write_text("[ycsbpy.drivers]\nown = own:Own\n")
    command = [sys.executable, "-m", "ycsbpy", *arguments]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False, timeout=240)
    assert done.returncode == 0, done.stderr
    assert ((tmp_path / "log").read_text(), (tmp_path / "handler").read_text()) == ("kept", "called")


def test_a_phase_is_measured_with_the_usual_collections():
    program = """
import atexit, gc
usual = gc.get_threshold()
atexit.register(lambda: print(gc.get_threshold() == usual, gc.isenabled()))
from ycsbpy.cli.entry import main
main()
"""
    command = [sys.executable, "-c", program, "load", "memory", "-p", "recordcount=1"]
    done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=240)
    assert done.stdout.splitlines()[-1] == "True True"
