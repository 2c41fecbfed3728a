"""What the calls of a scenario did, and forgotten awaits."""

import asyncio
import gc
import json
from dataclasses import fields, replace

import pytest
from click.testing import CliRunner
from reportkit import let_start_together

import ycsbpy
from ycsbpy import Scenario
from ycsbpy.cli.app import app
from ycsbpy.drivers.memory import InMemoryKeyValueApi
from ycsbpy.errors import RunError
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.report.formatting.call_counts import describe_database_call_outcomes
from ycsbpy.scenario.config import load_config_with_scenario

HEAD = 'import asyncio, ycsbpy\ns = ycsbpy.Scenario("s", recordcount=10)\n'
HELPER = "async def bump(db):\n    await db.put(b'k', b'x')\n"
MS = 1_000_000


@pytest.fixture
def command(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def invoke(text, *more):
        (tmp_path / "s.py").write_text(text)
        return CliRunner().invoke(app, ["run", "memory", "-P", "s.py", *more], catch_exceptions=False)

    return invoke


def run_one(function, *, transaction=False, count=1, **more):
    scenario = Scenario("s", atomic=not transaction)
    scenario.operation(transaction=transaction, name="it")(function)
    return ycsbpy.run(scenario, driver=ycsbpy.MemoryDriver(), operationcount=count, **more)


def without_times(summary):
    return replace(summary.calls["it"], own_ns=0, paused_ns=0, own_in_transactions_ns=0, key_calls={})


def test_each_kind_of_call_is_counted():
    async def calls(db, draw):
        await db.put(b"a", b"12")
        await db.put_many({b"b": b"345", b"c": b""})
        assert [await db.get(b"a"), await db.get(b"x")] == [b"12", None]
        assert await db.get_many(iter([b"b", b"c", b"y", b"y"])) == {b"b": b"345", b"c": b""}
        assert [len(await db.scan()), await db.scan(prefix=b"z", limit=5)] == [3, []]
        assert await db.compare_and_swap(b"a", b"12", b"6789") is True
        assert await db.compare_and_swap(b"a", b"12", b"0") is False
        await db.delete(b"a")
        await db.delete_many(iter([b"b", b"c"]))
        db.count("sold", 3)
        db.count("sold")

    summary = run_one(calls)
    assert summary.accounting.ok == 1
    assert without_times(summary) == CallCounts(
        calls=11,
        keys_found=1 + 2 + 3,
        keys_absent=1 + 1 + 1,
        bytes_read=3 + 5 + 8,
        bytes_written=3 + 5 + 5 + 1 + 2,
        swaps=2,
        lost_swaps=1,
        events={"sold": 4},
    )
    assert describe_database_call_outcomes(summary)[-1] == ("Events", "it: 4 x sold")
    assert "it: 50% of 2 swaps found another value" in describe_database_call_outcomes(summary)[0][1]


@pytest.mark.parametrize("is_nested", [False, True])
def test_a_repeated_transaction_counts_its_writes_and_events_once(is_nested):
    attempts = []

    async def add(db, draw):
        attempts.append(draw.number)
        old = await db.get(b"n")
        await asyncio.sleep(0)
        db.count("added")
        await db.put(b"n", b"%02d" % (int(old or 0) + 1))

    async def outer(db, draw):
        await db.transaction(add, draw)

    scenario = Scenario("s", transactions=True)
    scenario.operation(name="it", transaction=not is_nested)(outer if is_nested else add)
    summary = ycsbpy.run(scenario, driver=ycsbpy.MemoryDriver(), operationcount=20, threadcount=4)
    counts = summary.calls["it"]
    assert (counts.transactions, counts.bytes_written, counts.events) == (20, 60, {"added": 20})
    assert (counts.repeated_transactions, counts.calls) == (len(attempts) - 20, 2 * len(attempts))
    assert counts.repeated_transactions > 0 < counts.paused_ns


def test_a_transaction_that_fails_has_written_nothing():
    async def broken(db, draw):
        await db.put(b"k", b"v")
        db.count("tried")
        raise ValueError

    assert without_times(run_one(broken, transaction=True)) == CallCounts(1, transactions=1, events={"tried": 1})


def test_own_time_is_that_without_a_call(monkeypatch):
    async def pause(ms):
        done = asyncio.Event()
        asyncio.get_running_loop().call_later(ms / 1000, done.set)
        await done.wait()

    async def think(db, draw):
        await asyncio.gather(db.get(b"a"), db.get(b"b"), pause(10))
        await pause(20)

    monkeypatch.setattr(InMemoryKeyValueApi, "get", lambda *_, **__: pause(30))
    summary = run_one(think)
    assert 18 * MS <= summary.calls["it"].own_ns <= summary.series["it"].service.sum_ns - 28 * MS


@pytest.mark.parametrize(
    ("event", "amount", "text"),
    [(b"sold", 1, "printable"), ("a\nb", 1, "printable"), ("", 1, "printable"), ([], 1, "printable"),
     ("sold", -1, "whole number"), ("sold", 0.5, "whole number")],
)  # fmt: skip
def test_a_wrong_event_fails_the_operation(event, amount, text):
    async def note(db, draw):
        db.count(event, amount)

    assert text in run_one(note).errors[0].example


def test_calls_on_keys_are_timed_by_kind_with_their_lines():
    async def calls(db, draw):
        await db.get(b"a")
        await asyncio.gather(db.get(b"b"), db.scan(limit=3))

    first = calls.__code__.co_firstlineno
    kinds = run_one(calls, transaction=True, count=3).calls["it"].key_calls
    lines = {name: [place.removeprefix("test_call_counts.py:") for place in one.places] for name, one in kinds.items()}
    assert lines == {"db.get": [f"{first + 1}", f"{first + 2}"], "db.scan": [f"{first + 2}"], "commit": []}
    assert {name: one.count for name, one in kinds.items()} == {"db.get": 6, "db.scan": 3, "commit": 3}
    assert all(0 < one.max_ns <= one.sum_ns for one in kinds.values())


@pytest.mark.parametrize("transaction", [False, True])
def test_events_cannot_fill_the_memory(transaction):
    async def note(db, draw):
        db.count(f"key {draw.number}")

    summary = run_one(note, transaction=transaction, count=103)
    assert (len(summary.calls["it"].events), summary.accounting.failed) == (100, 3)
    assert describe_database_call_outcomes(summary)[-1][1].endswith("and 95 more")


def test_counts_are_added_field_by_field():
    names = [one.name for one in fields(CallCounts) if one.name not in ("events", "statements", "key_calls")]

    def counts(factor, events):
        return CallCounts(**{name: factor * place for place, name in enumerate(names, 1)}, events=events)

    first, second = (CallCounts(statements={"BEGIN": StatementCounts(*each)}) for each in ((1, 0, 9, 9), (2, 1, 8, 5)))
    assert (first + second).statements == {"BEGIN": StatementCounts(count=3, failed=1, sum_ns=17, max_ns=9)}
    assert counts(1, {"a": 1}) + counts(2, {"a": 2, "b": 1}) == counts(3, {"a": 3, "b": 1})


def test_reads_that_all_miss_get_a_warning_and_shards_are_added(command, tmp_path):
    text = HEAD + "@s.operation\nasync def view(db, draw):\n    await db.get(b'k')\n    db.count('<b>')\n"
    result = command(text, "--seed=1", "--shard=0/2", "--json=0.json", "--report=a.html")
    assert result.exit_code == 0
    assert "Nothing found: in view, no read found its key" in result.stderr
    assert '<td class="">&lt;b&gt;</td><td class="number">500</td>' in (tmp_path / "a.html").read_text()
    command(text, "--seed=1", "--shard=1/2", "--json=1.json")
    let_start_together("0.json", "1.json")
    CliRunner().invoke(app, ["merge", "0.json", "1.json", "-o", "b.json"])
    assert json.loads((tmp_path / "b.json").read_text())["phases"][0]["calls"]["view"]["keys_absent"] == 1000
    merged = ycsbpy.read_document(str(tmp_path / "b.json")).phases[0]
    assert merged.calls["view"].events == {"<b>": 1000}
    assert [problem.title for problem in merged.problems].count("Nothing found") == 1


@pytest.mark.parametrize("flag", ["--dry-run", "-poperationcount=3"])
@pytest.mark.parametrize(
    ("options", "body", "line"),
    [
        ("", "bump(db)", "s.py:7: in visit, the call of bump has no await"),
        ("transaction=True", "bump(db)", "s.py:7: in visit, the call of bump has no await"),
        ("", "kept = bump(db)", "s.py:5: in visit, the call of bump has no await"),
        ("", "asyncio.sleep(0)", "s.py:7: in visit, the call of sleep has no await"),
    ],
)
def test_a_forgotten_await_on_a_helper_fails(command, flag, options, body, line):
    result = command(f"{HEAD}{HELPER}@s.operation({options})\nasync def visit(db, draw):\n    {body}\n", flag)
    assert result.exit_code == 1
    assert line in " ".join(result.output.split())


def test_a_forgotten_await_fails_only_its_operation_and_is_not_committed():
    async def forgets(db):
        await asyncio.sleep(0)
        asyncio.sleep(0)

    async def visit(db, draw):
        await db.put(b"%d" % draw.number, b"")
        await asyncio.gather(forgets(db) if draw.number == 7 else asyncio.sleep(0))

    summary = run_one(visit, transaction=True, count=10, threadcount=4)
    assert (summary.accounting.failed, summary.calls["it"].bytes_written) == (1, 9)


@pytest.mark.filterwarnings("ignore:coroutine")
def test_what_the_collector_drops_fails_no_other_operation():
    async def visit(db, draw):
        cycle = [asyncio.sleep(0)]
        cycle.append(cycle)
        del cycle
        gc.collect(0)

    assert run_one(visit).accounting.ok == 1


def test_a_check_that_forgets_an_await_does_not_hold(tmp_path):
    (tmp_path / "s.py").write_text(f"{HEAD}{HELPER}@s.check\nasync def c(db):\n    bump(db)")
    workload, driver = load_config_with_scenario([str(tmp_path / "s.py")]).make_workload(1), ycsbpy.MemoryDriver()
    driver.tables.pairs("s").write(b"k", b"v")
    with pytest.raises(RunError, match=r"s\.py:7: in c, the call of bump has no await"):
        asyncio.run(workload.check_table(driver, print))
