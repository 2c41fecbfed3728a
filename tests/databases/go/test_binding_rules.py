"""What is decided before a checkout is built: names, properties, deletions and refusals. These tests need no Go."""

import threading
from dataclasses import replace

import pytest
from tiny_checkout import CHECKOUT, TinyStore

import ycsbpy
from ycsbpy.databases.go.checkout import _find_cause
from ycsbpy.databases.go.settings import BindingSettings, check_deletes_nothing_unasked
from ycsbpy.drivers.go_bindings import BindingName
from ycsbpy.drivers.registry import with_checkout
from ycsbpy.errors import DriverError, UsageError
from ycsbpy.jobs.command_config import read_command_config
from ycsbpy.jobs.job import Job


@pytest.fixture(autouse=True)
def failing_go(tmp_path, monkeypatch):
    (tmp_path / "go").write_text("#!/bin/sh\nexit 1\n")
    (tmp_path / "go").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))


def job_with(command, *properties):
    database = with_checkout("tiny", CHECKOUT)
    return Job.from_config(command, database, read_command_config(database, ["workloada"], properties))


def given_to_binding(command, *properties):
    return BindingSettings.from_job(job_with(command, *properties)).properties


def test_our_drivers_keep_their_names():
    names = ["tikv", "redis", "mariadb", "basic", "my:Driver", "badger", "go:redis"]
    chosen = [with_checkout(name, CHECKOUT) for name in names]
    assert [name.binding for name in chosen if isinstance(name, BindingName)] == ["badger", "redis"]


@pytest.mark.parametrize("name", ["badger", "mystore", "psql", "go:redis"])
def test_no_property_names_a_checkout(name):
    with pytest.raises(UsageError, match="--go-ycsb DIR"):
        ycsbpy.load("workloada", database=name, properties={"go-ycsb": CHECKOUT, "go_ycsb": CHECKOUT})


def test_the_binding_gets_properties_as_they_are_spelt():
    own = {"My.Store/Addr": "db1", "verbose": "true", "basicdb.simulatedelay": "3", "redis.addr": "", "batch.size": "5"}
    given = given_to_binding("run", *(f"{name}={text}" for name, text in own.items()), "x=${verbose}", "command=load")
    of_go_ycsb = {"command": "run", "dotransactions": "true", "threadcount": "1", "table": "usertable"}
    assert given.items() >= {**own, **of_go_ycsb, "fieldcount": "10", "fieldlength": "100", "x": "true"}.items()


def test_only_near_misses_get_a_warning():
    usual = ["badger.dir", "bolt.timeout", "cassandra.connections", "s3.endpoint", "host", "mystore.batch.size"]
    assert not job_with("run", *(f"{name}=1" for name in usual)).warnings
    assert len(job_with("run", "recordcont=1", "threads=2", "go-ycsb=elsewhere").warnings) == 3


def test_only_a_load_that_asks_for_it_gets_dropdata():
    assert given_to_binding("load", "dropdata=true")["dropdata"] == "true"
    assert "dropdata" not in {*given_to_binding("load"), *given_to_binding("run", "dropdata=true")}


def test_a_verification_does_not_delete_the_table_of_dynamodb():
    job = replace(job_with("run", "dynamodb.delete.after.run.stage=true"), needs_existing_data=True)
    assert "dynamodb.delete.after.run.stage" not in BindingSettings.from_job(job).properties


@pytest.mark.parametrize("name", ["elastic", "dynamodb"])
def test_a_load_that_deletes_by_default_needs_dropdata(name):
    with pytest.raises(UsageError, match="dropdata=true"):
        ycsbpy.load("workloada", database=name, go_ycsb=CHECKOUT, **{"DynamoDB.ensure.clean.table": False})
    check_deletes_nothing_unasked(name, job_with("load", "dropdata=true"))
    check_deletes_nothing_unasked(name, job_with("run"))
    check_deletes_nothing_unasked("dynamodb", job_with("load", "dynamodb.ensure.clean.table=false"))


class Unsendable(ycsbpy.Workload):
    def __init__(self):
        self.lock = threading.Lock()

    def draw(self, phase, number):
        raise AssertionError


@pytest.mark.parametrize(
    ("function", "options", "reason"),
    [
        (ycsbpy.run, {"files": "tpcb"}, "scenarios"),
        (ycsbpy.run, {"check_writes": True}, "table of its own"),
        (ycsbpy.run, {"workers": 2}, "--workers"),
        (ycsbpy.run, {"workers": "tcp://127.0.0.1:1"}, "--workers"),
        (ycsbpy.run, {"workload": Unsendable()}, "cannot be sent"),
        (ycsbpy.run, {"dataintegrity": "strict"}, "strict"),
        (ycsbpy.run, {"go_ycsb": CHECKOUT / "db"}, "not a checkout"),
        (ycsbpy.run, {"history": "/dev/fd/1"}, "FIFO"),
        (ycsbpy.load, {"resume": True}, "--resume"),
        (ycsbpy.load, {"dropdata": True, "insertstart": 5}, "other parts; .* delete the old data yourself"),
        (ycsbpy.drop, {}, "drop"),
    ],
)
def test_the_rest_is_refused_before_anything_is_built(function, options, reason):
    with pytest.raises(UsageError, match=reason):
        function(**{"files": "workloada", "database": "tiny", "go_ycsb": CHECKOUT, **options})


def test_a_dry_run_builds_and_opens_nothing(tmp_path):
    done = TinyStore(tmp_path).cli("load tiny -P workloada --dry-run", dropdata=True)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize(
    ("before", "cause"),
    [
        (
            ["go/link: running gcc failed: exit status 1", "/usr/bin/gcc -m64 -shared -o a.out", "ld: warning: text"],
            "ld: a.o: relocation R_X86_64_32 can not be used when making a shared object; recompile with -fPIC",
        ),
        (["ld: a.o: in function `open':"], "a.c:3: undefined reference to `put'"),
        (
            ["In file included from a.c:1:", "a.h: In function 'f':", "a.h:2:1: warning: x", "  2 | x"],
            "a.h:3:1: error: y",
        ),
        (["go: downloading example.test/store v1.0.0"], "go: updates to go.mod needed; to update it:"),
    ],
)
def test_a_failed_build_names_its_reason(before, cause):
    assert _find_cause(["# example.test/fork", *before, cause, "collect2: error: ld returned 1 exit status"]) == cause


def test_missing_go_is_named(tmp_path):
    (tmp_path / "go").unlink()
    with pytest.raises(DriverError, match="PATH"):
        TinyStore(tmp_path).load()
