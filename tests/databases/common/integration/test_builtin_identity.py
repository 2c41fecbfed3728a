"""A shipped model keeps its checksum only as long as it sends the same work."""

import datetime as dt
import functools
import hashlib
import inspect
import json
import re
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from scenariokit import load, run
from servers import PostgreSQL, Redis
from shared_servers import on

import ycsbpy
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS
from ycsbpy.scenario.script import ScenarioSourceFile

WORK = json.loads((Path(__file__).parents[3] / "released" / "model-work.json").read_text())
MEMORY = SimpleNamespace(database="memory", properties={})
NOON = dt.datetime(2020, 1, 1, 12)  # noqa: DTZ001  as in the tables
SCHEMA = """SELECT concat_ws(' ', table_name, column_name, data_type, character_maximum_length, is_nullable)
FROM information_schema.columns WHERE table_name LIKE '{0}\\_%' UNION ALL
SELECT indexdef FROM pg_indexes WHERE tablename LIKE '{0}\\_%'"""
OTHER_LOAD = 'economy.parameter("balance", 999)'


def as_recorded(statement):
    """The inserts of tpcc were recorded without their column lists, which have the order of its tables."""
    return re.sub(r"^(INSERT INTO tpcc_\w+) \(.*?\)", r"\1", " ".join(statement.split()))


class RecordingDb:
    """Passes calls on, and notes each with its answer. The answers show what the load has written."""

    def __init__(self, db, calls):
        self._db, self._calls = db, calls

    def __getattr__(self, name):
        if name in ("client", "count"):
            return getattr(self._db, name)
        return functools.partial(self._call, name)

    async def transaction(self, work, *arguments, **options):
        self._calls.append(["transaction", options])
        return await self._db.transaction(
            lambda db, *rest: work(RecordingDb(db, self._calls), *rest), *arguments, **options
        )

    async def _call(self, name, *arguments, **options):
        arguments = [list(each) if inspect.isgenerator(each) else each for each in arguments]
        call = [name, options, as_recorded(arguments[0]) if name == "sql" else arguments[:1], arguments[1:]]
        self._calls.append(call)
        answer = await getattr(self._db, name)(*arguments, **options)
        if arguments[:1] != ["EVAL"]:  # that of a rate limiter depends on the time
            call.append(sorted(map(repr, answer)) if name == "sql" else answer)
        return answer


def recording_scenario(path, calls):
    """A copy of a model whose clock stands still, and whose operations note their calls."""
    scenario = ScenarioSourceFile.read(path).load_fresh_copy()
    scenario._traits = replace(scenario._traits, uses_no_global_state=False)

    def recording(step):
        @functools.wraps(step.function)
        async def function(db, draw, **parameters):
            calls.append([step.name, step.transaction, sorted(step.expected)])
            await step.function(RecordingDb(db, calls), draw, **parameters)

        step.function.__globals__["time"] = SimpleNamespace(time=lambda: 10**9, time_ns=lambda: 10**18)
        step.function.__globals__["datetime"] = SimpleNamespace(now=lambda: NOON)
        return replace(step, function=function, reads_values=True)  # the digest includes the rows

    scenario.operations = {name: recording(step) for name, step in scenario.operations.items()}
    return scenario


def digest_of_work(server, path, sizes):
    calls = []
    scenario = recording_scenario(path, calls)
    if server is MEMORY:
        driver = ycsbpy.MemoryDriver()
        ycsbpy.load(scenario, driver=driver, properties=sizes, seed=1)
        summary = ycsbpy.run(scenario, driver=driver, properties=sizes, seed=2, valueseed=0, operationcount=100)
    else:
        load(server, scenario, seed=1, dropdata=True, **sizes)
        summary = run(server, scenario, seed=2, valueseed=0, operationcount=100, **sizes)
        if server.database == "pg":
            calls.append(sorted(server.sql(SCHEMA.format(scenario.name)).splitlines()))
        ycsbpy.drop(scenario, database=server.database, properties=server.properties)
    assert summary.accounting.ok == 100
    return hashlib.sha256(ascii(calls).encode()).hexdigest()[:16]


def assert_work_is_as_declared(server, model):
    """If this fails, give the model a new checksum in ``BUILTIN_SCENARIO_VERSIONS``, and add its work to
    ``model-work.json``."""
    recorded = WORK[f"{model} {BUILTIN_SCENARIO_VERSIONS[model].script_checksum}"]
    scenario = ScenarioSourceFile.read(model).load_fresh_copy()
    defaults = {name: parameter.default for name, parameter in scenario.parameters.items()}
    defaults |= {f"weight.{name}": f"{step.weight:g}" for name, step in scenario.operations.items()}
    defaults |= {name: str(value) for name, value in scenario.properties.items()}
    # The checksum of a sweep also depends on their order.
    assert [pair for pair in defaults.items() if pair[0] in recorded["defaults"]] == [*recorded["defaults"].items()]
    assert [digest_of_work(server, model, run["properties"]) for run in recorded["runs"]] == [
        run["digest"] for run in recorded["runs"]
    ]


def test_each_model_has_an_identity_and_a_test():
    assert builtin_scenario_paths().keys() == BUILTIN_SCENARIO_VERSIONS.keys() == {name.split()[0] for name in WORK}


@pytest.mark.parametrize("model", ["economy", "filesystem", "indexed", "sessions"])
def test_the_work_of_a_model_on_keys(model):
    assert_work_is_as_declared(MEMORY, model)


@on(PostgreSQL)
@pytest.mark.parametrize("model", ["tpcb", "oltp", "tpcc"])
def test_the_work_of_a_model_in_sql(server, model):
    assert_work_is_as_declared(server, model)


@on(Redis)
def test_the_work_of_the_model_for_redis(server):
    assert_work_is_as_declared(server, "leaderboard")


@pytest.mark.parametrize(("addition", "is_same"), [("# a comment", True), (OTHER_LOAD, False)], ids=["file", "work"])
def test_the_digest_changes_with_the_work_and_not_with_the_file(tmp_path, addition, is_same):
    (tmp_path / "changed.py").write_text(builtin_scenario_paths()["economy"].read_text() + addition)
    [recorded] = WORK[f"economy {BUILTIN_SCENARIO_VERSIONS['economy'].script_checksum}"]["runs"]
    digest = digest_of_work(MEMORY, str(tmp_path / "changed.py"), recorded["properties"])
    assert (digest == recorded["digest"]) is is_same
