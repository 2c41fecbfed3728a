"""A ``Workload`` class runs from its file, and its bugs are located."""

import runpy
import threading
import traceback
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy import Operation, OpKind, Phase
from ycsbpy.cli.subcommands.load_run import run
from ycsbpy.errors import UsageError, YcsbpyError

HEAD = "from ycsbpy import *\nclass Mine(Workload):\n"
DRAW = "  def draw(self, phase, number):\n"
CLASS = "  @classmethod\n"
INSERT = "Operation(number, OpKind.INSERT, f'é{number}', values={'field0': 'ü', 'field1': b'x'})"


def write(folder, body):
    (folder / "mine.py").write_text(HEAD + body)
    return str(folder / "mine.py")


class Counting(ycsbpy.Workload):
    def __init__(self):
        self.calls, self.lock = 0, threading.Lock()

    def draw(self, phase, number):
        self.calls += 1
        return Operation(number, OpKind.INSERT, f"k{number}", values={phase.name: "x" * 300})


def test_a_file_a_class_and_an_object_run(tmp_path):
    file = write(tmp_path, f"{DRAW}    return {INSERT}")
    for source in (file, Counting, Counting(), ["workloada", Counting()]):
        assert ycsbpy.run(source, database="memory", recordcount=1, operationcount=5).by_kind["INSERT"].ok == 5
    driver = ycsbpy.MemoryDriver()
    ycsbpy.load(file, driver=driver, recordcount=1)
    assert driver.tables.read("usertable", "é0".encode(), None).row == {"field0": "ü".encode(), "field1": b"x"}


def test_drop_does_not_mistake_the_table_of_an_object():
    with pytest.raises(UsageError, match="pass its class"):
        ycsbpy.drop(Counting(), database="memory")


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (f"{DRAW}    return numbr", "mine.py:4: NameError"),
        (f"{DRAW}    return Operation(number, OpKind.READ, 7)", "mine.py:4: TypeError: a key must be"),
        (f"{DRAW}    {INSERT}", "mine.py:3: draw must return an Operation, not None"),
        (f"{DRAW}    if number < 3: return {INSERT}", "mine.py:3: draw must return"),
        (f"{DRAW}    yield {INSERT}", "mine.py:3: draw must return"),
        ("  async def draw(self, phase, number): pass", "mine.py:3: draw only describes"),
        ("  def draw(self, number): pass", "mine.py:3: draw has the wrong arguments"),
        ("  pass", "mine.py:2: Mine has no draw"),
        (f"  def __init__(self): 1 / 0\n{DRAW}    pass", "mine.py:3: ZeroDivisionError"),
        (f"  def completed(self, *_): 1 / 0\n{DRAW}    return {INSERT}", "mine.py:3: ZeroDivisionError"),
        (f"  def from_config(cls, config, seed): pass\n{DRAW}    pass", "mine.py:3: from_config is not a class"),
        (f"  def from_config(self, config): pass\n{DRAW}    pass", "mine.py:3: from_config is not a class"),
        (f"{CLASS}  def from_config(cls, config): pass\n{DRAW}    pass", "mine.py:3: from_config has the wrong"),
        (f"{CLASS}  def from_config(cls, *_): cls()\n{DRAW}    pass", "mine.py:3: from_config must return a Mine"),
        (f"{CLASS}  async def from_config(cls, *_): pass\n{DRAW}    pass", "mine.py:3: from_config only reads"),
        ("  fields = Fields(['a', 'b'])", "mine.py:3: TypeError: Fields takes distinct names"),
        ("  properties = [Property('my.size', int, '1', '')]", "mine.py:3: ValueError: my.size: its kind must be"),
        ("  pass\nclass Other(Workload): pass", "mine.py: has 2 workloads"),
    ],
)
@pytest.mark.parametrize("database", ["memory", "sqlite"])
def test_a_bug_is_one_line(tmp_path, body, message, database):
    where = [database, f"-psqlite.db={tmp_path}/db"] if database == "sqlite" else [database]
    result = CliRunner().invoke(run, [*where, "-P", write(tmp_path, body), "-precordcount=1", "-poperationcount=5"])
    assert isinstance(result.exception, YcsbpyError)
    assert str(result.exception).startswith(message)


def test_a_program_gets_its_own_exception_with_a_short_traceback(tmp_path):
    with pytest.raises(NameError) as raised:
        ycsbpy.load(write(tmp_path, f"{DRAW}    return numbr"), database="memory", recordcount=1)
    frames = traceback.extract_tb(raised.tb)
    assert frames[-1].name == "draw"
    assert len(frames) < 7


@pytest.mark.parametrize("kind", ["READ", "UPDATE", "DELETE"])
def test_a_load_that_writes_nothing_is_named(tmp_path, kind):
    body = (
        f"{DRAW}    if phase == 'load': return {INSERT}\n    return Operation(number, OpKind.{kind}, 'k', values={{}})"
    )
    summary = ycsbpy.load(write(tmp_path, body), database="memory", recordcount=5)
    assert ("nothing_written", 1) in [(problem.kind, problem.exit_code) for problem in summary.problems]
    assert not ycsbpy.load(Counting, database="memory", recordcount=5).problems


def test_the_hot_range_of_the_example_moves():
    example = runpy.run_path(str(Path(__file__).parents[2] / "examples/moving_hot_range.py"))
    workload = example["MovingHotRange"](1000, 1)
    for first, lowest in ((0, 0), (30_000, 500)):
        records = [int(workload.draw(Phase.RUN, first + number).key[4:]) for number in range(200)]
        assert sum(lowest <= record < lowest + 55 for record in records) > 160
