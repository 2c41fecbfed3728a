"""Scenarios on the memory driver: what users write, and what they are told."""

import asyncio
import json
import pickle
import sys
from collections import Counter

import pytest
from click.testing import CliRunner
from concluding import run_phase
from reportkit import let_start_together

import ycsbpy
from ycsbpy import Outcome, Phase, Result, Scenario
from ycsbpy.cli.app import app
from ycsbpy.drivers.access import AccessError
from ycsbpy.drivers.memory import InMemoryKeyValueApi
from ycsbpy.errors import DataIntegrityError, RunError, UsageError
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.testing import VirtualClock

HEAD = 'import ycsbpy\ns = ycsbpy.Scenario("s", recordcount=10)\n'
READ = "@s.operation\nasync def read(db, draw):\n    await db.get(b'k')\n"


@pytest.fixture
def command(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def invoke(text, *more, name="run"):
        (tmp_path / "s.py").write_text(text)
        return CliRunner().invoke(app, [name, "memory", "-P", "s.py", *more], catch_exceptions=False)

    return invoke


def run_one(function, *, transaction=False, driver=None, count=1, **more):
    scenario = Scenario("s")
    scenario.operation(transaction=transaction)(function)
    return ycsbpy.run(scenario, driver=driver or ycsbpy.MemoryDriver(), operationcount=count, **more)


def test_operations_depend_only_on_seed_and_number_and_follow_their_weights():
    def drawn(**more):
        scenario, seen = Scenario("s"), []
        for name, weight in {"often": 3, "rare": 1, "never": 0}.items():

            @scenario.operation(name=name, weight=weight)
            async def note(db, draw, name=name):
                await asyncio.sleep(0)
                seen.append((draw.number, name, draw.bytes(8)))

        summary = ycsbpy.run(scenario, database="memory", **{"seed": 1, **more})
        assert {name: ended.ok for name, ended in summary.by_kind.items()} == Counter(one[1] for one in seen)
        return sorted(seen)

    first = drawn()
    assert first == drawn(threadcount=7) == sorted(drawn(shard="0/2") + drawn(shard="1/2")) != drawn(seed=2)
    assert Counter(one[1] for one in first) == pytest.approx({"often": 750, "rare": 250}, abs=50)
    assert {one[1] for one in drawn(properties={"weight.often": 0})} == {"rare"}


def test_parameters_have_the_types_of_their_defaults():
    scenario, seen = Scenario("s"), []
    scenario.parameter("size", 1, minimum=1)
    scenario.parameter("share", 1.0)
    scenario.parameter("warm", default=False)
    scenario.parameter("mode", "a", choices=["a", "b"])

    @scenario.operation
    async def note(db, draw, size, share, *, warm, mode, recordcount):
        seen.append((size, share, warm, mode, recordcount))

    ycsbpy.run(scenario, database="memory", operationcount=1, size="7", warm="true", mode="b")
    assert repr(seen) == "[(7, 1.0, True, 'b', 1000)]"
    for name, text in [("size", "0"), ("size", "x"), ("mode", "c"), ("sizes", "1")]:
        with pytest.raises(UsageError, match=name):
            ycsbpy.run(scenario, database="memory", **{name: text})


@pytest.mark.parametrize("mode", ["optimistic", "pessimistic"])
def test_a_transaction_is_repeated_with_the_same_draws(mode):
    attempts, driver = [], ycsbpy.MemoryDriver()

    async def count(db, draw):
        attempts.append((draw.number, draw.random()))
        old = await db.get(b"n")
        await asyncio.sleep(0)
        await db.put(b"n", b"%d" % (int(old or 0) + 1))

    assert run_one(count, transaction=mode, driver=driver, count=20, threadcount=4).accounting.ok == 20
    assert driver.tables.pairs("s").get(b"n") == b"20"
    assert len(attempts) > len(set(attempts)) == 20
    summary = run_one(count, transaction=mode, count=4, threadcount=4, properties={"txn.retries": 0})
    assert [(error.error, error.outcome, error.count) for error in summary.errors] == [("write_conflict", "FAILED", 3)]


def test_an_exception_rolls_a_transaction_back():
    async def broken(db, draw):
        await db.put(b"k", b"v")
        sys.exit(1)

    driver = ycsbpy.MemoryDriver()
    assert run_one(broken, transaction=True, driver=driver).accounting.failed == 1
    assert (driver.tables.pairs("s").get(b"k"), driver.tables.pairs("s").open_transactions) == (None, set())


@pytest.mark.parametrize(
    ("writes_first", "call", "outcome"),
    [(False, Outcome.FAILED, "FAILED"), (True, Outcome.FAILED, "UNKNOWN"), (False, Outcome.UNKNOWN, "UNKNOWN")],
)
def test_a_failed_call_counts_even_if_it_is_caught(monkeypatch, writes_first, call, outcome):
    async def fail(*_):
        raise AccessError(call, "timeout")

    async def careless(db, draw):
        if writes_first:
            await db.put(b"k", b"v")
        await asyncio.gather(db.delete(b"other"), return_exceptions=True)

    monkeypatch.setattr(InMemoryKeyValueApi, "delete", fail)
    assert [(error.error, error.outcome) for error in run_one(careless).errors] == [("timeout", outcome)]


def test_latencies_count_from_the_due_time():
    scenario, clock = Scenario("s"), VirtualClock()

    @scenario.operation
    async def slow(db, draw):
        await clock.sleep_until_ns(clock.now_ns() + 30_000_000)

    workload, plan = load_config_with_scenario([scenario]).make_workload(1), PhasePlan(Phase.RUN, 10, target_rate=100)
    series = clock.run(run_phase(plan, workload, ycsbpy.MemoryDriver(), clock)).series["slow"]
    assert (series.service.max_ns, series.response.max_ns) == (30_000_000, 210_000_000)


def test_an_exception_is_counted_and_shown_with_its_line(command):
    result = command(HEAD + READ + "    import json; json.loads('')\n", "--allow-errors=1%")
    assert result.exit_code == 1
    final_lines = (line for line in result.output.splitlines() if " so far; " not in line)  # a slow run warns earlier
    errors, headline = (line for line in final_lines if "s.py:6: JSONDecodeError: Expecting" in line)
    assert errors.startswith("Errors: ")
    assert "Operations failed: " in headline
    assert "Recovery" not in result.output
    assert "--allow-errors" not in result.output
    assert "1,000 of 1,000" in result.output


@pytest.mark.filterwarnings("ignore:coroutine")
@pytest.mark.parametrize("flag", ["--dry-run", "-poperationcount=1"])
def test_a_forgotten_await_is_no_success(command, flag):
    result = command(HEAD + READ.replace("await ", ""), flag)
    assert result.exit_code == 1
    assert "s.py:5: in read, a call of db has no await" in result.output
    assert "--allow-errors" not in result.output


@pytest.mark.filterwarnings("ignore:coroutine")
@pytest.mark.parametrize("options", ["", "transaction=True"])
@pytest.mark.parametrize(
    ("body", "line"),
    [
        ("await db.get(b'k')|db.put(b'k', b'v')|await db.get(b'k')", 8),
        ("await db.get(b'k')|value = db.get(b'k')", 8),
        ("calls = [db.get(b'k')]|calls.append(db.get(b'j'))|await asyncio.gather(*calls)|kept = db.delete(b'k')", 10),
        ("await helper(db)", 4),
    ],
)
def test_a_forgotten_await_is_shown_with_its_line(command, options, body, line):
    helper = "async def helper(table):\n    kept = table.put(b'k', b'v')\n"
    step = f"@s.operation({options})\nasync def read(db, draw):\n    " + body.replace("|", "\n    ")
    result = command(HEAD.replace("ycsbpy\n", "ycsbpy, asyncio\n") + helper + step, "-poperationcount=1")
    assert f"s.py:{line}: in read, a call of db has no await" in result.output


@pytest.mark.parametrize(
    ("text", "flags", "line"),
    [
        ("x = (", "", "s.py:1: SyntaxError"),
        ("\nimport nothing_like_it", "", "s.py:2: ModuleNotFoundError"),
        ("", "", "has 0 scenarios"),
        (HEAD, "", "no operation"),
        (HEAD + "@s.operation\ndef f(db, draw): ...", "", "s.py:3: write async def f(db, draw)"),
        (HEAD + READ + READ, "", "s.py:6: read is defined twice"),
        (HEAD + READ.replace("read", "total"), "", "choose another"),
        (HEAD + READ.replace("operation", "operation(20)"), "", "weight=20"),
        (HEAD + READ.replace("operation", "operation(name='a-b')"), "", "cannot be the name"),
        (HEAD + READ.replace("draw", "draw, size"), "", "s.py:3: read: there is no parameter size"),
        (HEAD + "s.parameter('target', 1)", "", "is a property of ycsbpy"),
        (HEAD + READ, "-pbatch.size=2", "its own batches"),
        (HEAD + READ, "--slo reed.p99<1s", "reed"),
    ],
)
@pytest.mark.long
def test_a_mistake_gets_one_line(command, text, flags, line):
    result = command(text, *flags.split())
    assert (result.exit_code, len(result.output.splitlines())) == (2, 1)
    assert line in result.output


def test_names_are_in_all_outputs(command, tmp_path):
    text = HEAD + READ + READ.replace("read", "Look_up")
    files = "--json a.json --report a.html --hlog a.hlog -pmeasurementtype=raw -pmeasurement.output_file=a.csv"
    assert command(text, *files.split(), "--slo", "read.p99<9s", "--slo", "Look_up.p99<9s").exit_code == 0
    for name in ("a.json", "a.html", "a.hlog", "a.csv"):
        assert "Look_up" in (tmp_path / name).read_text(), name
    assert "[Look_up], Return=OK" in command(text, "--exporter", "text").stdout
    assert command(text, "--slo", "read.p99<0.001us").exit_code == 5
    for shard in "01":
        command(text, "--seed=1", f"--shard={shard}/2", f"--json={shard}.json")
    let_start_together("0.json", "1.json")
    CliRunner().invoke(app, ["merge", "0.json", "1.json", "-o", "b.json"])
    merged = json.loads((tmp_path / "b.json").read_text())["phases"][0]["by_kind"]
    assert merged["read"]["ok"] + merged["Look_up"]["ok"] == 1000
    assert "Look_up.p" in CliRunner().invoke(app, ["compare", "a.json", "b.json"]).output


def test_a_dry_run_shows_calls_with_the_loaded_answers(command):
    load = "@s.load\nasync def fill(db, draw):\n    await db.put(b'k', b'v', ttl=500)\n"
    assert "get         'k' -> 'v'" in command(HEAD + READ + load, "--dry-run").stdout
    assert "put         'k' = 'v', ttl 500" in command(HEAD + READ + load, "--dry-run", name="load").stdout


def test_a_configuration_carries_its_file(tmp_path):
    (tmp_path / "s.py").write_bytes(b"\xef\xbb\xbf" + (HEAD + READ).replace("\n", "\r\n").encode())
    sent = pickle.dumps(load_config_with_scenario([str(tmp_path / "s.py")]).with_value("seed", "1", "test"))
    (tmp_path / "s.py").unlink()
    assert b"async def read" in sent
    assert pickle.loads(sent).make_workload(1).operation_names(Phase.RUN) == ["read"]


def test_a_load_knows_its_size_and_its_first_missing_record():
    workload = (
        load_config_with_scenario(["economy"], ["insertstart=100"]).with_load_or_run_defaults("load").make_workload(1)
    )
    assert workload.load_bytes() == 900 * len("economy:account00000000001000")
    drawn, progress = [workload.draw(Phase.LOAD, number) for number in range(4)], []
    for number, outcome in [(1, Outcome.OK), (0, Outcome.OK), (2, Outcome.UNKNOWN), (3, Outcome.OK)]:
        workload.completed(Phase.LOAD, drawn[number], Result(outcome))
        progress.append(workload.loaded_operations())
    assert (drawn[0].number, progress) == (100, [0, 2, 2, 2])


@pytest.mark.parametrize(
    ("body", "kind", "text"),
    [
        ("assert not await db.get(b'k'), 'k is there'", DataIntegrityError, "c does not hold: s.py:5: k is there"),
        ("return False", DataIntegrityError, "returned False"),
        ("return [b'orphan']", RunError, "assert what must hold"),
        ("await db.delete(b'k')", RunError, "a check cannot write"),
    ],
)
def test_checks_that_prove_nothing_fail(tmp_path, body, kind, text):
    (tmp_path / "s.py").write_text(f"{HEAD}@s.check\nasync def c(db):\n    {body}")
    workload, driver = load_config_with_scenario([str(tmp_path / "s.py")]).make_workload(1), ycsbpy.MemoryDriver()
    with pytest.raises(DataIntegrityError, match="is empty"):
        asyncio.run(workload.check_table(driver, print))
    driver.tables.pairs("s").write(b"k", b"v")
    with pytest.raises(kind, match=text):
        asyncio.run(workload.check_table(driver, print))


def test_in_a_notebook_a_cell_can_be_run_again():
    async def cells():
        names = {}
        for cell in (HEAD, READ + "    1 / 0", READ):
            exec(cell, names)
        return ycsbpy.run(names["s"], database="memory")

    assert asyncio.run(cells()).by_kind["read"].ok == 1000


def test_a_weight_can_depend_on_parameters():
    scenario = ycsbpy.Scenario("mix")
    scenario.parameter("writes", False)

    async def nothing(db, draw):
        pass

    scenario.operation(name="read", weight=lambda writes: not writes)(nothing)
    scenario.operation(name="write", weight=lambda writes: 2 * writes)(nothing)
    for properties, kinds in (({}, {"read"}), ({"writes": True}, {"write"}), ({"weight.write": 1}, {"read", "write"})):
        summary = ycsbpy.run(scenario, driver=ycsbpy.MemoryDriver(), properties=properties, operationcount=50, seed=1)
        assert summary.by_kind.keys() == kinds
    with pytest.raises(UsageError, match="later"):
        scenario.operation(name="other", weight=lambda later: 1)(nothing)
