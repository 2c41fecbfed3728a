"""A run says that a scenario's checks have not run, or runs them."""

import shlex

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.drivers.database_names import parse_database_name_or_url
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.errors import UsageError
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.workload_checks import with_consistency_check_hint
from ycsbpy.scenario.config import load_config_with_scenario

COUNTER = """
import ycsbpy

counter = ycsbpy.Scenario("counter", recordcount=1)
counter.parameter("expected", 3)

@counter.load
async def add(db, draw):
    await db.put(b"count", b"100")

@counter.before_run
async def start(db):
    return await db.get(b"count")

@counter.before_run(writes=True)
async def reset(db):
    await db.put(b"count", b"0")

@counter.operation
async def count(db, draw, start):
    assert start in (b"0", None)  # a dry run has no result
    await db.put(b"count", b"%d" % (int(await db.get(b"count")) + 1))

@counter.check
async def is_counted(db, expected):
    assert 6 / expected and await db.get(b"count") == b"%d" % expected

@counter.before_drop
async def clean(db):
    await db.delete(b"elsewhere")
"""


@pytest.fixture(autouse=True)
def counter(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "counter.py").write_text(COUNTER)


def invoke(line):
    return CliRunner().invoke(app, line.split(), catch_exceptions=False)


@pytest.mark.parametrize(
    ("flags", "exit_code", "kinds", "proofs"),
    [
        ("", 0, [], ()),
        ("--check", 0, [], ("is_counted holds",)),
        ("--check -p expected=4", 3, ["check_failed"], ()),
        ("--check -p expected=0", 1, ["not_proven"], ()),
    ],
)
def test_the_verdict_is_in_the_exit_code_and_in_the_report(flags, exit_code, kinds, proofs):
    result = invoke(f"run memory -P counter.py -p operationcount=3 --json run.json {flags}")
    document = ycsbpy.read_document("run.json")
    assert (result.exit_code, document.exit_code, document.proofs) == (exit_code, exit_code, proofs)
    assert [problem.kind for problem in document.problems] == kinds
    assert bool(document.unchecked) == ("Checks: not run" in result.output) == (not flags)


def test_the_library_returns_a_failed_check_as_a_problem():
    summary = ycsbpy.run("counter.py", database="memory", operationcount=2, check=True)
    assert [problem.kind for problem in summary.problems if problem.exit_code] == ["check_failed"]


def test_a_parameter_with_the_name_check_keeps_its_meaning():
    scenario, seen = ycsbpy.Scenario("old"), []
    scenario.parameter("check", False)

    @scenario.operation
    async def look(db, draw, check):
        seen.append(check)

    ycsbpy.run(scenario, database="memory", operationcount=1, check=True)
    assert seen == [True]


@pytest.mark.parametrize(("file", "more"), [("workloadc", {}), ("counter.py", {"shard": "1/2", "seed": 1})])
def test_checks_that_cannot_run_are_refused_first(file, more):
    with pytest.raises(UsageError, match=r"^check=true: "):
        ycsbpy.run(file, database="memory", check=True, **more)


def test_the_hint_has_what_finds_the_data_and_what_the_checks_need():
    ycsbpy.run("counter.py", database="memory", operationcount=1, save="run.json")
    given = ["tikv.pd=127.0.0.1:1", "table=t", "expected=7", "threadcount=4", "weight.count=2"]
    job = Job.from_config("run", "tikv", load_config_with_scenario(["counter.py"], given))
    words = shlex.split(with_consistency_check_hint(job, ycsbpy.read_document("run.json")).unchecked.partition(": ")[2])
    assert words[:6] == ["ycsbpy", "verify", "data", "tikv", "-P", "counter.py"]
    assert set(words[6:]) == {"-p", *given[:3]}


def test_the_hint_names_the_server_of_a_url():
    ycsbpy.run("counter.py", database="memory", operationcount=1, save="run.json")
    database, flags = parse_database_name_or_url("postgres://ann:secret@127.0.0.1:1/shop")
    job = Job.from_config(
        "run", database, load_config_with_scenario(["counter.py"], flags=flags, extra=driver_properties(database, ""))
    )
    hint = with_consistency_check_hint(job, ycsbpy.read_document("run.json")).unchecked
    assert {"pg.port=1", "pg.user=ann", "pg.db=shop"} <= set(shlex.split(hint))
    assert "secret" not in hint
    assert hint.endswith("# add pg.password")


def test_a_dry_run_shows_the_reset_and_the_cleaning():
    assert "reset (once before the run)\n  put" in invoke("run memory -P counter.py --dry-run").output
    assert "clean (before a drop)\n  delete" in invoke("load memory -P counter.py --dry-run").output
