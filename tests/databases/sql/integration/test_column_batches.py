"""A load step with a ``Batch`` writes the same rows as one that is called for each record."""

import hashlib
import os
import subprocess
import sys
from decimal import Decimal

import pytest
from scenariokit import answer_of, load
from serverkit import arguments
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.databases.sql.catalog import SqlTableAdmin
from ycsbpy.ops import Phase

OLTP = [f"SELECT id, k, RTRIM(c), RTRIM(pad) FROM oltp_rows{number}" for number in ("", 2, 3)]
TPCB = [
    "SELECT aid, bid, abalance, RTRIM(filler) FROM tpcb_accounts",
    "SELECT * FROM tpcb_tellers",
    "SELECT * FROM tpcb_branches",
]
RELEASED_ROWS = [
    ("oltp", {"tables": 3, "recordcount": 2500, "rows_in_turn": 700}, OLTP, "2140d4a335d90be5"),
    (
        "oltp",
        {"tables": 3, "recordcount": 300, "load_rand_type": "special", "batch.size": 77},
        OLTP,
        "18bedab54d53e44f",
    ),
    ("tpcb", {"recordcount": 100_100, "batch.size": 7000}, TPCB, "7f66ce48de37289e"),
]
"""The digests are those of the rows that release 81683839 loads."""


def loaded_rows(server, scenario, queries, **properties):
    async def read(db):
        return [sorted(await db.sql(query)) for query in queries]

    try:
        load(server, scenario, seed=7, threadcount=2, dropdata=True, **properties)
        return answer_of(server, read)
    finally:
        ycsbpy.drop(scenario, database=server.database, properties=server.properties)


def digest(rows):
    return hashlib.sha256(repr(rows).encode()).hexdigest()[:16]


def scenario_with(table, step, columns="id int PRIMARY KEY, n int, word text, price decimal(5, 2)"):
    scenario = ycsbpy.Scenario(table, tables=[table], recordcount=200, properties={"batch.size": 150})

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} ({columns})")

    @scenario.operation
    async def idle(db, draw):
        pass

    scenario.load(step)
    return scenario


@on(MariaDB, PostgreSQL)
@pytest.mark.each_value_once
@pytest.mark.parametrize("case", RELEASED_ROWS, ids=["oltp", "skewed", "tpcb"])
def test_a_seed_gives_the_released_rows(server, case):
    model, properties, queries, released = case
    assert digest(loaded_rows(server, model, queries, **properties)) == released


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("clause", ["", "RETURNING id"], ids=["merged", "not merged"])
def test_a_batch_writes_the_rows_of_single_records(server, table, clause):
    insert, prices, lengths = f"INSERT INTO {table} VALUES ($1, $3, $2, $4) {clause}", [None, 3, Decimal("1.5")], []

    async def single(db, draw):
        await db.sql(insert, draw.number, draw.text(9), draw.between(-5, 5), draw.choice(prices))

    async def batched(db, draw):
        batch = ycsbpy.Batch(draw, limit=50)
        lengths.append(len(batch))
        ids = range(draw.number, draw.number + len(batch))
        await batch.sql(db, insert, ids, batch.text(9), batch.between(-5, 5), [each.choice(prices) for each in batch])

    rows = [loaded_rows(server, scenario_with(table, step), [f"SELECT * FROM {table}"]) for step in (single, batched)]
    assert rows[0] == rows[1]
    assert (len(rows[0][0]), sum(lengths), max(lengths)) == (200, 200, 50)


@on(PostgreSQL)
def test_large_records_still_commit_after_8_mib(server, table):
    async def batched(db, draw):
        await ycsbpy.Batch(draw).sql(db, f"INSERT INTO {table} VALUES ($1)", "x" * 2**16)

    query = f"SELECT COUNT(*) FROM {table} GROUP BY xmin::text"
    [counts] = loaded_rows(server, scenario_with(table, batched, "word text"), [query])
    assert sum(count for (count,) in counts) == 200
    assert 128 <= counts[-1][0] <= 132


def test_wrong_arguments_are_named():
    draw = OperationRngFactory(1, Phase.LOAD).rng_for_operation(0)
    with pytest.raises(ValueError, match="limit must be from 1"):
        ycsbpy.Batch(draw, limit=0)
    for table in (b"01", bytes(range(256))):
        with pytest.raises(ValueError, match="256 ASCII"):
            ycsbpy.Batch(draw).text(3, table)
    with pytest.raises(ValueError, match=r"\$2 has the length 2, but the batch 1"):
        ycsbpy.Batch(draw).sql(ycsbpy.Db(None, None), "", 1, [1, 2])


@on(PostgreSQL)
def test_more_indexes_do_not_rewrite_the_list_of_tables_more_often(server, monkeypatch):
    names, counts, write_note = [], [], SqlTableAdmin.write_note

    def record(catalog, table, name, text):
        names.append(name)
        return write_note(catalog, table, name, text)

    monkeypatch.setattr(SqlTableAdmin, "write_note", record)
    for tables in (1, 6):
        names.clear()
        query = "SELECT note FROM ycsbpy_notes WHERE about = 'oltp' AND name = 'sent'"
        assert loaded_rows(server, "oltp", [query], tables=tables, recordcount=5) == [[]]
        counts.append(names.count("created"))
    assert counts[1] <= counts[0]


KILLED_AFTER_INDEXES = """
import os, ycsbpy
scenario = ycsbpy.Scenario("TABLE_", tables=["TABLE_"], recordcount=1)
@scenario.schema
async def create(db):
    await db.sql("CREATE TABLE TABLE_ (id int)")
@scenario.load
async def add(db, draw):
    await db.sql("INSERT INTO TABLE_ VALUES (1)")
@scenario.after_load
async def add_indexes(db):
    for number in range(105):
        await db.sql(f"CREATE INDEX TABLE__{number} ON TABLE_ (id)")
    if "DIE" in os.environ and await db.sql("SELECT 1"):  # the offline check gets no rows
        os._exit(9)
@scenario.operation
async def idle(db, draw):
    pass
"""


@on(PostgreSQL)
@pytest.mark.long
def test_a_resumed_load_knows_both_early_and_recent_indexes(server, table, tmp_path):
    (path := tmp_path / "killed.py").write_text(KILLED_AFTER_INDEXES.replace("TABLE_", table))
    command = [sys.executable, "-m", "ycsbpy", *arguments(server, f"load -P {path}", {})]
    assert subprocess.run(command, env=os.environ | {"DIE": "1"}, capture_output=True, check=False).returncode == 9
    recent = f"SELECT note FROM ycsbpy_notes WHERE about = '{table}' AND name = 'sent'"
    assert len(server.sql(recent).split()) == 4
    resumed = subprocess.run([*command, "--resume"], capture_output=True, text=True, check=False)
    assert resumed.returncode == 0, resumed.stderr
    assert not server.sql(recent).split()
