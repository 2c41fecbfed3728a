"""A mistake in a scenario's file ends a command early, and is shown as a compiler shows an error."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner
from concluding import run_phase

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config.values import AllowedErrors
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.jobs.job import Job
from ycsbpy.measure.count_types import Accounting, ErrorCount, merge_errors
from ycsbpy.measure.progress import NullObserver
from ycsbpy.ops import Phase
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.run_monitor import PhaseMonitor
from ycsbpy.runner.stop import MISTAKE, StopSignal
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.testing import VirtualClock

SHOP = """import ycsbpy
shop = ycsbpy.Scenario("shop", recordcount=50)
@shop.load
async def add(db, draw):
    await db.put(b"%d" % draw.number, b"1")
@shop.operation(weight=80)
async def view(db, draw):
    await db.get(b"1")
@shop.operation(weight=20)
async def buy(db, draw):
    await db.put(b"1", price)
"""
SHOWN = "ycsbpy: shop.py:11: NameError: name 'price' is not defined\n    await db.put(b\"1\", price)\n"
TYPO, LOST = 'shop.py:11: column "stok" does not exist', "mysql at 127.0.0.1:3306: connection lost"


@pytest.fixture(autouse=True)
def _with_a_scenario(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("shop.py").write_text(SHOP)


@pytest.mark.parametrize(
    ("views", "buys", "message", "seconds", "plan", "stops"),
    [
        (0, Accounting(failed=10), TYPO, 1, {}, True),
        (0, Accounting(unknown=10), TYPO, 1, {}, True),
        (400, Accounting(failed=100), TYPO, 1, {}, True),
        (0, Accounting(failed=3), TYPO, 1, {}, False),
        (0, Accounting(failed=3), TYPO, 3, {}, True),
        (27, Accounting(failed=3), TYPO, 3, {}, False),
        (990, Accounting(failed=10), TYPO, 1, {}, False),
        (990, Accounting(failed=10), TYPO, 1, {"phase": Phase.LOAD}, True),
        (0, Accounting(ok=1, failed=100), TYPO, 1, {}, False),
        (0, Accounting(failed=100), LOST, 1, {}, False),
        (0, Accounting(failed=100), TYPO, 1, {"allowed_errors": AllowedErrors(count=5)}, False),
        (0, Accounting(failed=100), TYPO, 1, {"allowed_errors": AllowedErrors(percent=1)}, False),
    ],
)
def test_which_failures_stop_a_phase(views, buys, message, seconds, plan, stops):
    stop = StopSignal()
    watch = PhaseMonitor(PhasePlan(**{"phase": Phase.RUN, "max_operations": None, **plan}), stop, NullObserver(), 0)
    errors = [ErrorCount("buy", "FAILED", "any", buys.failed + buys.unknown, message, is_mistake=message == TYPO)]
    for _ in range(2):
        watch.check_for_stalls_and_errors(
            seconds * 10**9, {"view": Accounting(ok=views), "buy": buys}, views + buys.done, errors
        )
    assert (stop.reason, stop.forced) == (MISTAKE if stops else "", False)


@pytest.mark.parametrize(
    "command",
    [
        "run --duration 1h --target 500",
        "run --warmup 1h --target 500",
        "run --summary",
        "run -p weight.view=0",
        pytest.param("capacity --slo p99<1s --max-rate 500", marks=pytest.mark.long),
    ],
)
@pytest.mark.long
def test_only_the_mistake_is_shown(command):
    name, _, flags = command.partition(" ")
    done = CliRunner().invoke(app, f"{name} memory -P shop.py {flags}")
    assert (done.exit_code, done.stdout) == (1, "")
    assert done.stderr == f"loading 50 records first, unmeasured\n{SHOWN}"


def test_a_program_still_gets_its_figures():
    done = CliRunner().invoke(app, "run memory -P shop.py -p outputstyle=json --json r.json")
    assert "view" in {row["Operation"] for row in json.loads(done.stdout.splitlines()[-1])}
    assert done.stderr.endswith(SHOWN)
    assert ycsbpy.read_document("r.json").exit_code == done.exit_code == 1


@pytest.mark.parametrize("command", ["load", "run"])
def test_a_mistake_in_a_load_step(command):
    Path("shop.py").write_text(SHOP.replace('draw.number, b"1"', 'draw.numbr, b"1"'))
    done = CliRunner().invoke(app, f"{command} memory -P shop.py")
    assert (done.exit_code, done.stdout) == (1, "")
    *_, message, source = done.stderr.splitlines()
    assert message.startswith("ycsbpy: shop.py:5: draw has no numbr; it has between, ")
    assert source == '    await db.put(b"%d" % draw.numbr, b"1")'


def test_a_sweep_ends_when_all_its_scenarios_have_mistakes():
    done = CliRunner().invoke(app, "sweep memory -P shop.py --vary threads=1,2 --repeat 2 --out one")
    assert done.exit_code == 1
    assert done.stderr.endswith(SHOWN)
    assert "[2/4]" not in done.stderr
    Path("good.py").write_text(SHOP.replace("price", 'b"2"'))
    result = ycsbpy.sweep(database="memory", vary={"workload": ["shop.py", "good.py"]}, out="two")
    assert [[failure.cause for failure in each.failures] for each in result.variants] == [["mistake"], []]


def run_beside_slow_operations(clients, *, broken_weight=0, failing_chance=0.0, failure_ms=0):
    """A run of 8 s on a virtual clock, whose successful operations take 2.5 s."""
    clock, scenario = VirtualClock(), ycsbpy.Scenario("slow")

    @scenario.operation(weight=broken_weight)
    async def broken(db, draw):
        await clock.sleep_ns(failure_ms * 10**6)
        raise KeyError

    @scenario.operation(weight=100 - broken_weight)
    async def slow(db, draw):
        assert not draw.chance(failing_chance)
        await clock.sleep_ns(2500 * 10**6)

    workload = Job.from_config("run", "memory", load_config_with_scenario([scenario], ["seed=1"])).workload
    return clock.run(run_phase(PhasePlan(Phase.RUN, None, clients, time_limit_s=8), workload, MemoryDriver(), clock))


@pytest.mark.parametrize("clients", [16, 300])
@pytest.mark.parametrize("failures", [{"broken_weight": 5}, {"failing_chance": 0.05}, {"failing_chance": 0.6}])
def test_operations_in_flight_may_still_succeed(clients, failures):
    summary = run_beside_slow_operations(clients, **failures)
    assert (summary.stopped_by, summary.accounting.ok) == ("time limit", 4 * clients)
    assert "mistake" not in {problem.cause for problem in summary.problems}


@pytest.mark.parametrize("weight", [30, 100])
def test_operations_in_flight_do_not_hide_a_mistake(weight):
    assert run_beside_slow_operations(100, broken_weight=weight, failure_ms=300).stopped_by == MISTAKE


@pytest.mark.parametrize("name", ["shop.py", "shop: 2.py"])
def test_reports_keep_the_field_and_older_ones_gain_it(name):
    Path(name).write_text(SHOP)
    CliRunner().invoke(app, ["run", "memory", "-P", name, "--json", "new.json"])
    stored = json.loads(Path("new.json").read_text())
    assert stored["phases"][0]["errors"][0].pop("is_mistake") is True
    Path("old.json").write_text(json.dumps(stored))
    for report in ("new.json", "old.json"):
        [phase] = ycsbpy.read_document(report).phases
        assert (phase.errors[0].is_mistake, phase.problems[0].cause) == (True, "mistake")


def test_workers_add_up_mistakes_apart_from_faults_of_the_same_name():
    fault = ErrorCount("buy", "FAILED", "err", 1, "proxy.py:7: no backend")
    mistake = replace(fault, example=TYPO, is_mistake=True)
    assert merge_errors([fault, mistake], [mistake]) == (replace(mistake, count=2), fault)


@pytest.mark.parametrize(("views", "name"), [(80, "buy"), (0, "buy"), (0, "TOTAL")])
def test_asking_for_the_latency_of_a_failed_operation_shows_its_error(views, name):
    summary = ycsbpy.run("shop.py", database="memory", properties={"weight.view": views}, operationcount=100, seed=1)
    with pytest.raises(ycsbpy.YcsbpyError, match=r"shop.py:11: NameError: name 'price'"):
        summary.p99(name)
