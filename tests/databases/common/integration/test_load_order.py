"""Load steps and ``after_load`` on all databases: with workers, after a failure, and after a kill."""

import json

import pytest
from processes import until
from serverkit import invoke, said, started
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import TIKV, on

SHOP = """
import asyncio
import os
import pathlib
import ycsbpy

KIND = "DATABASE"
tables = {"redis": ["NAME_"], **dict.fromkeys(("pg", "mysql", "mongodb"), ["NAME_a", "NAME_b"])}
shop = ycsbpy.Scenario("NAME", recordcount=600, tables=tables.get(KIND, []))
shop.parameter("parents", 30)
is_sql = KIND in ("pg", "mysql")

async def write(db, name, number):
    if is_sql:
        await db.sql(f"INSERT INTO {name} VALUES ($1)", number)
    elif KIND == "redis":
        await db.command("SADD", name, number)
    elif KIND == "mongodb":
        await db.command({"insert": name, "documents": [{"_id": number}]})
    else:
        await db.put(b"%s/%d" % (name[-1:].encode() * 2, number), b"v")

async def count(db, name):
    if is_sql:
        return (await db.sql(f"SELECT COUNT(*) FROM {name}"))[0][0]
    if KIND == "redis":
        return await db.command("SCARD", name)
    if KIND == "mongodb":
        return (await db.command({"count": name}))["n"]
    return len(await db.scan(prefix=name[-1:].encode() * 2))

async def trouble(place):
    assert os.environ.get("FAIL_AT") != place
    if os.environ.get("HANG_AT") == place:
        pathlib.Path("FOLDER/hangs").touch()
        await asyncio.Event().wait()

if KIND in tables:
    @shop.schema
    async def create(db):
        for name in tables[KIND] if is_sql else ():
            await db.sql(f"CREATE TABLE {name} (id int)")

@shop.load(count=lambda parents: parents)
async def parent(db, draw):
    if draw.number == 29:
        await asyncio.sleep(0.1)
    await trouble(f"parent {draw.number}")
    await write(db, "NAME_a", draw.number)

@shop.load
async def child(db, draw, parents):
    if draw.number < 4:
        assert await count(db, "NAME_a") == parents
    await trouble(f"child {draw.number}")
    await write(db, "NAME_b", draw.number)

@shop.after_load
async def finish(db, recordcount):
    assert await count(db, "NAME_b") == recordcount
    if is_sql:
        await db.sql("CREATE UNIQUE INDEX NAME_i ON NAME_b (id)")
        await db.sql('''
            ALTER TABLE NAME_a ADD PRIMARY KEY (id);
            -- a script, as a dump has it
            ALTER TABLE NAME_a ADD CONSTRAINT NAME_f FOREIGN KEY (id) REFERENCES NAME_b (id);
        ''')
        await db.sql("ALTER TABLE NAME_a ADD UNIQUE (id)")
        await db.sql("VACUUM NAME_b" if KIND == "pg" else "OPTIMIZE TABLE NAME_b")
    await trouble("after_load")
    with open("FOLDER/finished", "a") as file:
        file.write("once")

@shop.operation
async def look(db, draw):
    pass

@shop.check
async def whole(db, recordcount, parents):
    assert (await count(db, "NAME_a"), await count(db, "NAME_b")) == (parents, recordcount)
"""

on_all = on(TIKV, MariaDB, PostgreSQL, Redis, Etcd, MongoDB)


@pytest.fixture
def shop(server, table, tmp_path, monkeypatch):
    """The flag that names the scenario's file."""
    monkeypatch.setattr("ycsbpy.tables.heartbeat.HEARTBEAT_TIMEOUT_S", 1.5)  # the wait for a killed command
    text = SHOP.replace("NAME", table).replace("DATABASE", server.database).replace("FOLDER", str(tmp_path))
    (tmp_path / "shop.py").write_text(text)
    return f"-P {tmp_path / 'shop.py'}"


def assert_is_unfinished(server, shop):
    assert "the load is unfinished" in said(server, f"run {shop}", 1, recordcount=5)
    assert "the load is unfinished" in said(server, f"verify data {shop}", 3)


def assert_is_whole(server, shop, tmp_path):
    assert "the load is complete" in said(server, f"load {shop} --resume")
    assert (tmp_path / "finished").read_text() == "once"
    invoke(server, f"verify data {shop}")
    invoke(server, f"drop --yes {shop}")
    assert "load it first" in said(server, f"run {shop}", 1)


@on_all
@pytest.mark.in_ci_with(server=[TIKV, MariaDB, Redis])
def test_resume_goes_on_after_a_failure_in_each_part(server, shop, tmp_path, monkeypatch):
    for flag, place in (("", "parent 7"), ("--resume", "child 300"), ("--resume", "after_load")):
        monkeypatch.setenv("FAIL_AT", place)
        invoke(server, f"load {shop} {flag} --threads 4", 1)
        assert_is_unfinished(server, shop)
    monkeypatch.delenv("FAIL_AT")
    assert said(server, f"load {shop} --resume").count("there twice") == (server.database in ("pg", "mysql"))
    assert_is_whole(server, shop, tmp_path)


@on_all
@pytest.mark.in_ci_with(server=[MariaDB])
def test_workers_wait_for_each_other(server, shop, tmp_path, monkeypatch):
    monkeypatch.setenv("FAIL_AT", "parent 7")
    assert "child:" not in said(server, f"load {shop} --workers 2 --threads 4", 1)
    assert_is_unfinished(server, shop)
    monkeypatch.delenv("FAIL_AT")
    invoke(server, f"load {shop} --resume --workers 3 --threads 3")
    assert_is_whole(server, shop, tmp_path)


@on_all
@pytest.mark.in_ci_with(server=[MariaDB])
def test_a_load_that_is_killed_in_after_load_is_not_complete(server, shop, tmp_path, monkeypatch):
    monkeypatch.setenv("HANG_AT", "after_load")
    with started(server, f"load {shop} --threads 4") as load:
        hangs = until((tmp_path / "hangs").exists)
        load.kill()
        assert hangs, load.stdout.read()
    monkeypatch.delenv("HANG_AT")
    assert_is_unfinished(server, shop)
    invoke(server, f"load {shop} --resume")
    assert_is_whole(server, shop, tmp_path)


@on(PostgreSQL)
@pytest.mark.release
def test_results_count_records(server, shop, tmp_path):
    report = tmp_path / "load.json"
    output = said(server, f"load {shop} --json {report} --target 100000", recordcount=1001)
    [phase] = json.loads(report.read_text())["phases"]
    assert phase["records_by_kind"] == {"parent": 30, "child": 1001}
    assert phase["accounting"]["ok"] == 30 + 334
    assert phase["throughput"] == pytest.approx(1031e9 / phase["elapsed_ns"])
    assert "Count: 1031," in output


@on(PostgreSQL)
@pytest.mark.release
def test_a_continued_load_counts_only_the_records_that_it_writes(server, shop, monkeypatch):
    monkeypatch.setenv("FAIL_AT", "child 300")
    assert "Count: 620," in said(server, f"load {shop}", 1, **{"batch.size": 10})
    monkeypatch.delenv("FAIL_AT")
    assert "Count: 10," in said(server, f"load {shop} --resume")


@on(PostgreSQL)
@pytest.mark.parametrize("change", ["count", "lost block"])
def test_resume_refuses_what_would_break_the_order(server, table, shop, tmp_path, monkeypatch, change):
    monkeypatch.setenv("FAIL_AT", "child 300")
    invoke(server, f"load {shop}", 1, **{"batch.size": 11})
    monkeypatch.delenv("FAIL_AT")
    if change == "count":
        file = tmp_path / "shop.py"
        file.write_text(file.read_text().replace("@shop.load\n", "@shop.load(count=lambda: 600 + 1)\n"))
    else:
        server.sql("DELETE FROM ycsbpy_notes WHERE about LIKE 'blocks of %' AND name = '22' AND note = '30'")
    assert "dropdata=true" in said(server, f"load {shop} --resume", 2)


@on(PostgreSQL)
@pytest.mark.release
def test_a_load_with_one_step_is_continued_as_the_first_of_several(server, table, shop, tmp_path, monkeypatch):
    file = tmp_path / "shop.py"
    several = file.read_text().replace("(count=lambda parents: parents)", "").replace("draw, parents)", "draw)")
    several = several.replace('"parents", 30', '"parents", 600').replace("== parents\n", "== 600\n")
    file.write_text(several.replace("@shop.load\nasync def child", "async def child").replace("@shop.after_load", ""))
    monkeypatch.setenv("FAIL_AT", "parent 300")
    invoke(server, f"load {shop}", 1)
    monkeypatch.delenv("FAIL_AT")
    file.write_text(several)
    invoke(server, f"load {shop} --resume")
    assert_is_whole(server, shop, tmp_path)


@on(PostgreSQL)
@pytest.mark.release
def test_a_sweep_loads_anew_for_each_count(server, shop, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    output = said(server, f"sweep {shop} --repeat 1 --vary parents=2,3", operationcount=5, recordcount=10)
    assert "loading 12 records" in output
    assert "loading 13 records" in output
    assert (tmp_path / "finished").read_text() == "once" * 2
