"""Scenarios on the embedded cluster: the calls, the shipped models with their checks, and the commands."""

import asyncio
import re
import runpy
import shlex
import time
from pathlib import Path

import pytest
from click.testing import CliRunner
from manual import join_lines

import ycsbpy
from ycsbpy import Scenario
from ycsbpy.cli.app import app
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.scenario.config import load_config_with_scenario


def invoke(line, code=0):
    result = CliRunner().invoke(app, shlex.split(line), catch_exceptions=False)
    assert result.exit_code == code, result.output
    return result.output


def once(scenario, cluster, driver="native", api="V1"):
    where = {"tikv.pd": cluster.pd_address, "tikv.driver": driver, "tikv.apiversion": api, "ignoremanifest": True}
    options = {"database": "memory"} if driver == "memory" else {"properties": where}
    summary = ycsbpy.run(scenario, operationcount=1, **options)
    assert summary.accounting.ok == 1, summary.errors
    return summary


@pytest.mark.parametrize("driver", ["native", "python", "memory"])
@pytest.mark.parametrize("mode", ["raw", "lone", "optimistic", "pessimistic"])
def test_the_calls(cluster_for, monkeypatch, driver, mode):
    cluster = cluster_for("raw" if mode == "raw" else "txn")
    monkeypatch.setattr("ycsbpy.scenario.db._SCAN_PAGE_SIZE", 2)
    scenario = Scenario(f"calls_{driver}_{mode}", transactions=mode != "raw", atomic=mode == "raw")
    keys = [b"a", b"a\xff", b"a\xff\xff", b"b", b"\xff"]
    pairs = [(key, key * 2) for key in keys]

    @scenario.operation(transaction=mode.endswith("mistic") and mode)
    async def calls(db, draw):
        assert await db.get(b"a") is None
        await asyncio.gather(db.put(*pairs[0]), db.put_many(dict(pairs[1:])), db.put_many({}))
        assert await db.get_many(key for key in (b"a", b"x", b"a")) == {b"a": b"aa"}
        assert await db.get_many([]) == {}
        assert await db.scan() == pairs == (await db.scan(reverse=True))[::-1]
        assert await db.scan(prefix=b"a\xff") == pairs[1:3] == await db.scan(b"a\0", b"b")
        assert await db.scan(prefix=b"\xff", keys_only=True) == [(b"\xff", b"")]
        assert await db.scan(prefix=b"a", reverse=True, limit=1) == [pairs[2]]
        assert await db.scan(b"c", prefix=b"a") == [] == await db.scan(limit=0)
        if mode == "raw":
            assert [await db.compare_and_swap(b"b", old, b"new") for old in (None, b"bb")] == [False, True]
        await db.delete(b"a")
        await db.delete_many(keys[2:])
        assert [key async for key, _ in db.iterate()] == [keys[1]]

    counts = once(scenario, cluster, driver).calls["calls"]
    assert (counts.keys_found, counts.bytes_written, counts.lost_swaps) == (
        (18, 34, 1) if mode == "raw" else (18, 30, 0)
    )


MODELS_ON_KEYS = [
    model for model in builtin_scenario_paths() if not load_config_with_scenario([model]).make_workload(0).tables
]
DAMAGE = {
    "economy": (b"account0000000001", b"99999", "instead of 40,000"),
    "filesystem": (b"A" + bytes(8) + b"Dorphan", b"Amissing!", "does not exist"),
    "indexed": (b"i0000009999/r0000000001", b"0", "matches no row"),
    "sessions": (b"session0000000000", bytes(16), "should have expired"),
}


@pytest.fixture
def model_cluster(request, tikv_clusters, model, api):
    if not tikv_clusters.are_real:
        yield request.getfixturevalue("cluster" if model == "sessions" else "txn_cluster")
        return
    with tikv_clusters.shared("raw" if model == "sessions" else "txn", api=api) as cluster:
        yield cluster


@pytest.mark.real
@pytest.mark.parametrize(
    ("model", "api"),
    [
        *((model, "V1TTL" if model == "sessions" else "V1") for model in MODELS_ON_KEYS),
        *(pytest.param(model, "V2", marks=pytest.mark.real(only=True)) for model in ("indexed", "sessions")),
    ],
)
def test_a_model_keeps_its_data_right_and_its_check_can_fail(model_cluster, model, api):
    table = f"model_{model}"
    where = f"{model} --pd {model_cluster.pd_address} --table {table} -p tikv.apiversion={api}"
    invoke(f"load {where} -p recordcount=40 --threads 4")
    assert "all successful" in invoke(f"run {where} -p operationcount=200 --threads 4 --seed 1")
    assert " holds: " in invoke(f"verify data {where}")
    key, value, finding = DAMAGE[model]
    damage = Scenario(table, transactions=model != "sessions")

    @damage.operation
    async def write(db, draw):
        await db.put(key, value)

    once(damage, model_cluster, api=api)
    assert finding in invoke(f"verify data {where}", 3)
    invoke(f"drop {where} --yes")
    assert "is empty" in invoke(f"verify data {where}", 3)


@pytest.mark.real
@pytest.mark.parametrize("driver", ["native", "python"])
@pytest.mark.parametrize("mode", ["optimistic", "pessimistic"])
def test_a_rollback_writes_nothing_and_frees_its_locks(tikv_clusters, driver, mode):
    scenario = Scenario(f"rollback_{driver}_{mode}", transactions=True)

    async def undo(db):
        assert await db.get(b"key") is None
        await db.put(b"key", b"undone")
        raise ycsbpy.Rollback

    @scenario.operation
    async def twice(db, draw):
        with pytest.raises(ycsbpy.Rollback):
            await db.transaction(undo, pessimistic=mode == "pessimistic")
        await db.transaction(undo, pessimistic=mode == "pessimistic")

    with tikv_clusters.shared("txn") as cluster:
        assert once(scenario, cluster, driver).calls["twice"].expected == {"rollback": 2}


def test_later_commands_know_the_parameters_of_the_load(txn_cluster):
    where = f"economy --pd {txn_cluster.pd_address} --table described_economy"
    assert "is empty; load it first" in invoke(f"run {where}", 1)
    invoke(f"load {where} -p recordcount=5 -p balance=7")
    assert "5 accounts have 35 together" in invoke(f"verify data {where}")
    assert "was loaded with 7" in invoke(f"run {where} -p balance=8", 2)


def test_a_load_resumes_at_the_record_that_failed(cluster):
    scenario, seen, where = Scenario("resumed_scenario"), [], {"tikv.pd": cluster.pd_address}

    @scenario.load
    async def fill(db, draw):
        seen.append(draw.number)
        assert len(seen) != 4
        await db.put(b"%d" % draw.number, b"v")

    with pytest.raises(ycsbpy.errors.RunError):
        ycsbpy.load(scenario, recordcount=5, properties=where)
    ycsbpy.load(scenario, resume=True, properties=where)
    assert seen == [0, 1, 2, 3, 4, 3, 4]


@pytest.mark.parametrize("blocks", [True, False])
def test_blocking_code_is_the_first_problem(blocks):
    scenario = Scenario("s")

    @scenario.operation
    async def think(db, draw):
        time.sleep(0.005) if blocks else await asyncio.sleep(0.02)  # noqa: ASYNC251  the mistake

    problems = ycsbpy.run(scenario, database="memory", operationcount=150, threadcount=4, target=2000).problems
    assert [problem.title for problem in problems] == ["Delayed by Python"] * blocks + ["Target missed"]
    assert bool(re.search(r"test_scenario_commands.py:\d+.*--workers", problems[0].text)) == blocks


def test_light_code_is_no_problem_for_a_database_in_the_same_thread():
    scenario = Scenario("s")

    @scenario.operation
    async def compute(db, draw):
        sum(range(2000))

    assert ycsbpy.run(scenario, database="memory", duration="500ms").problems == ()


@pytest.mark.release
def test_workers_get_a_file_that_they_cannot_read(txn_cluster, tmp_path):
    file = tmp_path / "gone.py"
    file.write_text(
        builtin_scenario_paths()["economy"].read_text() + "import pathlib\npathlib.Path(__file__).unlink(True)\n"
    )
    where = {"tikv.pd": txn_cluster.pd_address, "table": "sent_economy"}
    ycsbpy.load("economy", recordcount=20, properties=where)
    summary = ycsbpy.run(file, workers=2, operationcount=60, threadcount=2, properties=where)
    assert summary.by_kind["show"].ok + summary.by_kind["transfer"].ok == 60
    assert len(summary.load_generators) == 2
    assert summary.calls["transfer"].transactions == summary.by_kind["transfer"].ok


@pytest.mark.release
def test_chaos_runs_the_checks():
    line = "chaos economy --backend minicluster --seconds 5 --records 10 --threads 4 --seed 1 -p target=60"
    assert "total_is_unchanged holds" in invoke(line)
    assert "total_is_unchanged does not hold" in invoke(f"{line} -p target=0 -p tikv.type=raw", 3)


@pytest.mark.real(only=True)
def test_chaos_does_not_break_pessimistic_transactions(playground_flags):
    output = invoke(f"chaos indexed {shlex.join(playground_flags)} --seconds 30 --records 100 --threads 4 --seed 1")
    assert " holds: " in output
    assert "txn_aborted" not in output


@pytest.mark.release
def test_the_page_of_the_docs(txn_cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    page = join_lines((Path(__file__).parents[3] / "docs/reference/keys.md").read_text())
    script, use = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    Path("shop.py").write_text(script + use)
    runpy.run_path("shop.py", run_name="__main__")
    instead = {
        "10.0.1.5:2379": txn_cluster.pd_address,
        "=100000": "=200",
        "20ms'": "1s' --minutes 0.5 --max-rate 200 -p weight.buy=90",
        "--threads 16": "--threads 16 -p recordcount=100 -p operationcount=100",
        "ycsbpy drop": "ycsbpy drop --yes",
    }
    for written, smaller in instead.items():
        page = page.replace(written, smaller)
    (commands,) = re.findall(r"```sh\n(.*?)```", page, re.DOTALL)
    outputs = [invoke(line.removeprefix("ycsbpy ")) for line in commands.splitlines()]
    assert "buy.p99" in Path("capacity.html").read_text()
    assert "nothing_is_lost holds" in outputs[-2]
