"""The rules for others' data and for misses hold for every command, kind of workload and database.

The commands come from the command line's own list. The first tests fail until a new kind of workload or a new database
has its entry here.
"""

import json
from typing import NamedTuple

import click
import pytest
from click.testing import CliRunner
from places import ALL, SQL, contents_of, erase, keys_of, on, put, sql
from serverkit import flags

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.drivers.catalog import TableSample
from ycsbpy.drivers.server_names import BUILT_IN_DATABASES
from ycsbpy.errors import UsageError
from ycsbpy.jobs.job import Job
from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
from ycsbpy.tables.lifecycle.scenario import ScenarioAdapter
from ycsbpy.tables.lifecycle.trace import TraceAdapter
from ycsbpy.workload.registry import workload_names

RECORDS = 40
KEYS = [f"user{number}" for number in range(RECORDS)]
"""Every workload here has these keys, and so has the application."""
SIZE = {"recordcount": RECORDS, "operationcount": 100}
YCSB_SHAPE = {"insertorder": "ordered", "fieldcount": 1}

CLASS = """
from ycsbpy import Fields, Operation, OpKind, Phase, Workload

class Carts(Workload):
    {declaration}

    def draw(self, phase, number):
        key = f"user{{number % {records}}}"
        if phase == Phase.LOAD or {only_inserts}:
            return Operation(number, OpKind.INSERT, key, values={{"{field}": "zoe"}})
        if number % 2:
            return Operation(number, OpKind.UPDATE, key, values={{"{field}": "ada"}})
        return Operation(number, OpKind.READ, key)
"""
SCENARIO = """
from ycsbpy import Scenario

shop = Scenario("shop")
shop.parameter("writes", True, "Whether a visit writes.")

{load}
async def fill(db, draw):
    await db.put(b"user%d" % draw.number, b"new")

@shop.operation
async def visit(db, draw, recordcount, writes):
    key = b"user%d" % draw.uniform(recordcount)
    if await db.get(key) is None and {counts_misses}:
        db.count("missing rows")
    elif writes:
        await db.put(key, b"seen")
"""
KINDS = ("core", "closedeconomy", "ingest", "class", "class without fields", "scenario", "trace")
IN_THE_GATE = pytest.mark.in_ci_with(place=["pg", "etcd"])
each_kind = pytest.mark.parametrize("kind", KINDS)


class Subject(NamedTuple):
    """A workload on a table of a database."""

    place: object
    table: str
    kind: str
    folder: object
    words: list

    def invoke(self, command, *, program="ycsbpy", **properties):
        words = [*command.split(), self.place.database, *self.words]
        words += flags({**self.place.properties, "table": self.table, **properties})
        return CliRunner().invoke(app, words, input="", prog_name=program, catch_exceptions=False)

    def check(self, command, exit_code=0, **properties):
        result = self.invoke(command, **properties)
        assert result.exit_code == exit_code, f"{command}\n{result.output}"
        return result

    def load(self):
        if self.kind == "trace":
            return self.check(f"{self.commands()['replay']} --preload")
        return self.check("load --ingest" if self.kind == "ingest" else "load")

    def commands(self):
        """A command line for each command that takes a table, and for which this workload exists."""
        options = {
            "drop": "--yes",
            "capacity": "--slo p99<10s --minutes 0.5",
            "sweep": f"--vary threads=1,2 --out {self.folder}/sweep",
            "replay": f"{self.folder}/trace.jsonl",
            "load": "--ingest" if self.kind == "ingest" else "",
        }
        names = [name for name in commands_with_a_table(app) if (name == "replay") == (self.kind == "trace")]
        return {name: f"{name} {options.get(name, '')}" for name in names}

    @property
    def run(self):
        return self.commands()["replay" if self.kind == "trace" else "run"]


def commands_with_a_table(group):
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        if isinstance(command, click.Group):
            yield from (f"{name} {inner}" for inner in commands_with_a_table(command))
        elif any("--table" in parameter.opts for parameter in command.params):
            yield name


def make_subject(place, table, kind, folder, *, only_inserts=False):
    """With ``only_inserts``, the workload needs no load."""
    file = folder / "own.py"
    words = ["-P", str(file), *flags(SIZE)]
    if kind == "trace":
        later = {"kind": "insert" if only_inserts else "update", "values": {"field0": "ada", "name": "ada"}}
        lines = [{"key": key, **later} for key in KEYS] + [{"key": key, "kind": "read"} for key in KEYS]
        (folder / "trace.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        words = flags({"fieldcount": 1})
    elif kind == "scenario":
        if place.database in ("redis", "mongodb", "sqlite"):
            pytest.skip("this driver has no key-value API")
        file.write_text(SCENARIO.format(load="" if only_inserts else "@shop.load", counts_misses=not only_inserts))
    elif kind.startswith("class"):
        field = "field0" if kind == "class without fields" and place.database in SQL else "cart"
        declaration = 'fields = Fields("cart")' if kind == "class" else ""
        file.write_text(CLASS.format(declaration=declaration, field=field, records=RECORDS, only_inserts=only_inserts))
    else:
        if kind == "closedeconomy" and place.database == "sqlite":
            pytest.skip("this driver cannot change two records together")
        mix = {"insertproportion": 1, "readproportion": 0, "updateproportion": 0} if only_inserts else {}
        name = "closedeconomy" if kind == "closedeconomy" else "workloada"
        words = ["-P", name, *flags(SIZE | YCSB_SHAPE | mix)]
    return Subject(place, table, kind, folder, words)


@pytest.fixture
def subject(place, table, kind, tmp_path):
    return make_subject(place, table, kind, tmp_path)


def add_application(place, table):
    for key in KEYS[:3]:
        put(place, table, key)
    if place.database in SQL:  # so that the class's writes would succeed
        sql(place, f"ALTER TABLE {table} ADD cart TEXT")
        sql(place, f"ALTER TABLE {table} ADD note TEXT")
        sql(place, f"UPDATE {table} SET note = 'precious'")
    return contents_of(place, table)


def subclasses_of(base):
    return {base}.union(*map(subclasses_of, base.__subclasses__()))


def test_each_kind_of_workload_is_tested():
    assert set(workload_names()) <= set(KINDS)
    core = Job.from_config("load", "memory", ycsbpy.make_config({"recordcount": 1}))
    tested = {WorkloadAdapter, ScenarioAdapter, TraceAdapter, type(core.adapter)}
    assert {adapter for adapter in subclasses_of(WorkloadAdapter) if adapter.__module__.startswith("ycsbpy.")} == tested


def test_each_database_is_tested():
    assert all({entry.name, *entry.aliases} & {*map(str, ALL)} for entry in BUILT_IN_DATABASES)


# -- others' data


@on(*ALL)
@each_kind
@IN_THE_GATE
def test_an_applications_table_stays_as_it_was(subject):
    before = add_application(subject.place, subject.table)
    commands = subject.commands()
    writers = {commands[name] for name in commands.keys() & {"load", "run", "capacity", "replay"}}
    for writer in list(writers):
        writers.add(f"{writer} --ignore-manifest")
    writers.add(f"{commands['replay']} --preload" if "replay" in commands else f"{commands['load']} -p dropdata=true")
    for command in sorted({*commands.values(), *writers}):
        result = subject.invoke(command)
        assert contents_of(subject.place, subject.table) == before, command
        is_other_layout = subject.kind == "scenario" and subject.place.database in SQL  # its calls fail instead
        assert command not in writers or result.exit_code == 2 or is_other_layout, f"{command}\n{result.output}"


@on(*ALL)
@pytest.mark.parametrize("kind", ["core", "class", "trace"])
@IN_THE_GATE
def test_the_metadata_of_an_earlier_table_of_that_name_admits_nothing(subject):
    subject.load()
    erase(subject.place, subject.table)
    for key in KEYS[:3]:
        put(subject.place, subject.table, key, field="secret")
    before = contents_of(subject.place, subject.table)
    subject.check(subject.run, 2)
    subject.check(f"{subject.run} --preload" if subject.kind == "trace" else "load", 2)
    assert contents_of(subject.place, subject.table) == before


@on("etcd", "redis")
@pytest.mark.parametrize("kind", ["core", "class without fields"])
@IN_THE_GATE
def test_force_admits_one_command(subject):
    put(subject.place, subject.table, "zoe")
    assert "--force" in subject.check("load", 2).stderr
    subject.check("load --force")
    subject.check("run", 2)
    subject.check("run --force")


@on("redis")
@pytest.mark.parametrize("kind", ["core"])
def test_a_drop_finds_the_keys_that_the_sample_has_missed(subject, monkeypatch):
    async def see_nothing(*_):
        return TableSample()

    before = add_application(subject.place, subject.table)
    monkeypatch.setattr("ycsbpy.tables.lifecycle.foreign_rows.sample_table", see_nothing)
    subject.check("load", 2, dropdata=True)
    assert contents_of(subject.place, subject.table) == before


@on(*ALL[:2], "etcd")
@pytest.mark.parametrize("kind", ["scenario"])
@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.release)])
def test_a_scenario_may_read_an_applications_keys(place, table, kind, workers, tmp_path):
    subject = make_subject(place, table, kind, tmp_path, only_inserts=True)
    before = add_application(place, table)
    subject.check(f"run --workers {workers}", writes=False)
    assert "--force" in subject.check(f"run --workers {workers}", 2).stderr
    with pytest.raises(UsageError, match="--force"):
        ycsbpy.run(tmp_path / "own.py", database=place.database, properties=place.properties, table=table, **SIZE)
    assert contents_of(place, table) == before
    subject.check("run --force")
    assert len(keys_of(place, table)) > 3


# -- misses


@on(*ALL)
@each_kind
@IN_THE_GATE
def test_a_sound_table_passes_and_lost_records_fail_the_run(subject):
    subject.load()
    subject.check(subject.run)
    is_kept = (subject.kind, subject.place.database) == ("class without fields", "mongodb")  # a drop cannot know it
    subject.check(f"{subject.run} --preload" if subject.kind == "trace" else "load -p dropdata=true", 2 * is_kept)
    subject.check(subject.run)
    lost = KEYS if subject.kind == "trace" else KEYS[4:]  # without --preload, a replay only has to find something
    erase(subject.place, subject.table, lost, key_column="k" if subject.kind == "scenario" else "YCSB_KEY")
    result = subject.invoke(subject.run)
    assert result.exit_code == 1, result.output


# -- sound work


@on(*ALL)
@pytest.mark.parametrize("kind", ["core", "class", "class without fields", "scenario", "trace"])
@IN_THE_GATE
def test_a_second_run_without_a_load_passes(place, table, kind, tmp_path):
    subject = make_subject(place, table, kind, tmp_path, only_inserts=True)
    for _ in range(2):
        subject.check(subject.run)


@on(*ALL)
@pytest.mark.parametrize("kind", ["core", "class", "class without fields", "scenario", "trace"])
@IN_THE_GATE
def test_a_second_load_and_a_run_without_the_manifest_pass(subject):
    subject.load()
    subject.load()
    subject.check(f"{subject.run} --ignore-manifest")


@on(*ALL)
@pytest.mark.parametrize("kind", ["core", "class", "class without fields", "scenario"])
@pytest.mark.parametrize("metadata", ["", "--ignore-manifest"])
@pytest.mark.each_value_once
@IN_THE_GATE
def test_later_shards_pass(subject, metadata):
    subject.check(f"load --shard 0/2 --seed 1 {metadata}")
    subject.check(f"load --shard 1/2 --seed 1 {metadata}")
    subject.check(f"run --shard 1/2 --seed 1 {metadata}")


@on("redis")
@pytest.mark.parametrize("kind", ["core", "class", "trace"])
def test_a_cache_that_has_evicted_the_metadata_passes(subject):
    subject.load()
    subject.place.server.cli("del", f"ycsbpy.tables/{subject.table}")
    subject.check(subject.run, allowmisses="100%")


@on(*ALL)
@pytest.mark.parametrize("kind", ["core"])
@pytest.mark.parametrize("program", ["go-ycsb", "ycsb"])
@IN_THE_GATE
def test_the_scripts_of_the_links_pass(subject, program):
    for command in ("load", "run", "load", "run", "load -p dropdata=true", "run"):
        subject.check(command, program=program)
