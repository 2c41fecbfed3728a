"""The tables of a scenario on SQL servers: who may fill and drop them, and loads in blocks."""

import pytest
from scenariokit import answer_of, load, run
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy

on_both = on(MariaDB, PostgreSQL)

SHOP = """
import ycsbpy

shop = ycsbpy.Scenario("NAME", recordcount=600, tables=["NAME_order", "NAME_line", "NAME_view"])
shop.parameter("fail_at", -1)

@shop.schema
async def create(db):
    await db.sql("CREATE TABLE NAME_order (id int PRIMARY KEY, note varchar(9))")
    await db.sql("CREATE TABLE NAME_line (id int, FOREIGN KEY (id) REFERENCES NAME_order (id))")
    await db.sql("CREATE VIEW NAME_view AS SELECT id FROM NAME_order")

@shop.load
async def order(db, draw):
    await db.sql("INSERT INTO NAME_order VALUES ($1, $2)", draw.number, "new")
    for _ in range(draw.number % 3):
        await db.sql("INSERT INTO NAME_line (id) VALUES ($1)", draw.number)

@shop.operation
async def look(db, draw, recordcount):
    [_] = await db.sql("SELECT note FROM NAME_order WHERE id = $1", draw.uniform(recordcount))
"""


@pytest.fixture
def shop(tmp_path, table):
    """Writes the scenario with some changes to a file, and returns the file's flag."""

    def write(changes=None):
        text = SHOP
        for old, new in (changes or {}).items():
            assert old in text
            text = text.replace(old, new)
        (tmp_path / "shop.py").write_text(text.replace("NAME", table))
        return f"-P {tmp_path / 'shop.py'}"

    return write


def count(server, table):
    return answer_of(server, lambda db: db.sql(f"SELECT COUNT(*) FROM {table}"))[0][0]


def tables_like(server, table):
    sql = "SELECT table_name FROM information_schema.tables WHERE table_name LIKE $1"
    return sorted(name.removeprefix(table) for (name,) in answer_of(server, lambda db: db.sql(sql, f"{table}%")))


@on_both
def test_a_scenario_is_loaded_once_run_and_dropped(server, table, shop):
    assert "load it first" in invoke(server, f"run {shop()}", 1).output
    invoke(server, f"load {shop()} --threads 3")
    assert (count(server, f"{table}_order"), count(server, f"{table}_line")) == (600, 600)
    invoke(server, f"run {shop()}", operationcount=20)
    assert "an earlier load has filled" in invoke(server, f"load {shop()}", 2).output
    invoke(server, f"load {shop()}", dropdata=True, recordcount=30)
    assert count(server, f"{table}_order") == 30
    assert "name the scenario with -P" in invoke(server, f"drop --yes --table {table}", 2).output
    assert f"dropped the tables {table}_order, " in invoke(server, f"drop --yes {shop()}").output
    assert tables_like(server, table) == []


@pytest.mark.parametrize("was_ours", [False, True])
@on_both
def test_a_table_of_somebody_else_is_neither_filled_nor_dropped(server, table, shop, was_ours):
    if was_ours:
        invoke(server, f"load {shop()}", recordcount=3)
        answer_of(server, lambda db: db.sql(f"DROP TABLE {table}_line"))
    answer_of(server, lambda db: db.sql(f"CREATE TABLE {table}_line (id int)"))
    before = tables_like(server, table)
    for command in ("load", "load -p dropdata=true", "drop --yes", "drop --yes --all-keys"):
        assert f"has not created the table {table}_line" in invoke(server, f"{command} {shop()}", 2).output
    assert (tables_like(server, table), count(server, f"{table}_line")) == (before, 0)


@on_both
@pytest.mark.release
def test_a_mistake_in_the_schema_names_its_line_and_leaves_no_obstacle(server, shop):
    output = invoke(server, f"load {shop({'CREATE VIEW': 'CREATE VEIW'})}", 1).output
    assert "create has failed: shop.py:11: " in output
    invoke(server, f"load {shop()}", recordcount=3)


@on_both
def test_a_mistake_in_a_merged_insert_names_its_line(server, shop):
    output = invoke(server, f"load {shop({'NAME_line (id) V': 'NAME_line (di) V'})}", 1, recordcount=6).output
    assert output.count("shop.py:17: ") == 1


@on_both
def test_resume_writes_no_record_twice_also_without_keys(server, table, shop, monkeypatch):
    """One block fails, so the progress stays before it, while all later blocks are committed."""
    keyless = {"id int PRIMARY KEY": "id int", ", FOREIGN KEY (id) REFERENCES NAME_order (id)": ""}
    failing = {'"new"': '__import__("os").environ["NOTE"] if draw.number == 101 else "new"'}
    file = shop(keyless | failing)
    monkeypatch.setenv("NOTE", "much too long")
    invoke(server, f"load {file}", 1, **{"batch.size": 50})
    assert count(server, f"{table}_order") == 550
    monkeypatch.setenv("NOTE", "new")
    invoke(server, f"load {file} --resume", **{"batch.size": 7})
    assert (count(server, f"{table}_order"), count(server, f"{table}_line")) == (600, 600)
    assert "complete" in invoke(server, f"load {file} --resume").output


@on_both
def test_inserts_are_merged_but_keep_their_order_and_their_last_id(server, table):
    serial, last = ("int AUTO_INCREMENT", "LAST_INSERT_ID()") if server.database == "mysql" else ("serial", "lastval()")
    parent, child = f"{table}_p", f"{table}_c"
    scenario = ycsbpy.Scenario(table, recordcount=300, tables=[parent, child])

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {parent} (id {serial} PRIMARY KEY, n int UNIQUE)")
        await db.sql(f"CREATE TABLE {child} (n int, id int, FOREIGN KEY (n) REFERENCES {parent} (n))")

    @scenario.load
    async def record(db, draw):
        number = draw.number
        if number % 100:  # the first record of a block has only a child
            await db.sql(f"INSERT INTO {parent} (n) VALUES ($1)", number)
        if number % 100 == 70:
            await db.sql(f"INSERT INTO {child} VALUES ($1, {last})", number)
        else:
            await db.sql(f"INSERT INTO {child} (n) VALUES ($1)", number if number % 100 else None)

    statements = load(server, scenario, **{"batch.size": 100}).calls["record"].statements
    assert sum(each.count for each in statements.values()) < 70
    joined = f"SELECT p.n FROM {parent} p JOIN {child} c ON c.id = p.id AND c.n = p.n ORDER BY 1"
    assert answer_of(server, lambda db: db.sql(joined)) == [(70,), (170,), (270,)]
    assert (count(server, parent), count(server, child)) == (297, 300)


@on(PostgreSQL)
@pytest.mark.release
def test_workers_share_one_schema(server, table, shop):
    invoke(server, f"load {shop()} --workers 2 --threads 2")
    assert (count(server, f"{table}_order"), count(server, f"{table}_line")) == (600, 600)


@on(PostgreSQL)
def test_a_dry_run_shows_statements_and_sends_nothing(server, table, shop):
    assert f"INSERT INTO {table}_order VALUES ($1, $2)" in invoke(server, f"load {shop()} --dry-run").output
    assert "depends on the server's responses" in invoke(server, f"run {shop()} --dry-run").output
    assert tables_like(server, table) == []


@on(PostgreSQL)
def test_resume_loads_a_block_that_the_server_has_lost(server, table, shop):
    """A crash takes a block together with its entry in the log, while the progress may be stored afterwards."""
    invoke(server, f"load {shop()}", **{"batch.size": 37})
    server.sql("DELETE FROM ycsbpy_notes WHERE about LIKE 'blocks of %' AND name = '74' AND note = '111'")
    server.sql(";".join(f"DELETE FROM {table}_{name} WHERE id BETWEEN 74 AND 110" for name in ("line", "order")))
    invoke(server, f"load {shop()} --resume")
    assert (count(server, f"{table}_order"), count(server, f"{table}_line")) == (600, 600)


@on(PostgreSQL)
def test_a_disturbed_load_counts_the_blocks_that_the_server_has_lost(server, table):
    scenario, faults = ycsbpy.Scenario(table, recordcount=60, tables=[table]), [59]

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int)")

    @scenario.load
    async def add(db, draw):
        if draw.number in faults:
            faults.clear()
            [(session,)] = await db.sql("SELECT pg_backend_pid()")
            server.sql("DELETE FROM ycsbpy_notes WHERE about LIKE 'blocks of %' AND name = '13' AND note = '26'")
            server.sql(f"SELECT pg_terminate_backend({session}, 60000)")
        await db.sql(f"INSERT INTO {table} VALUES ($1)", draw.number)

    problems = {problem.title: problem.text for problem in load(server, scenario, **{"batch.size": 13}).problems}
    assert problems["Records lost"].startswith("13 acknowledged records are gone (between the numbers 13 and 25)")
    assert "Load not checked" not in problems


@on(PostgreSQL)
def test_a_sweep_replaces_its_own_tables_and_keeps_those_of_the_user(server, table, shop, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    sweep = f"sweep {shop()} --repeat 1 -p operationcount=5"
    for varied in ("recordcount=3,4", "threadcount=1,2"):
        assert "using your" not in invoke(server, f"{sweep} --vary {varied}", recordcount=4).output
    assert tables_like(server, table) == []
    invoke(server, f"load {shop()}", recordcount=5)
    output = invoke(server, f"{sweep} --vary threadcount=1,2 --reload always").output
    assert f"using your {table}_line, " in output
    assert output.count("warning: --reload always") == 1
    assert count(server, f"{table}_order") == 5


@on(PostgreSQL)
def test_a_schema_needs_no_load_step(server, table):
    scenario = ycsbpy.Scenario(table, recordcount=1, tables=[table])

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int)")

    @scenario.operation
    async def add(db, draw):
        await db.sql(f"INSERT INTO {table} VALUES ($1)", draw.number)

    load(server, scenario)
    assert run(server, scenario, operationcount=3).accounting.ok == count(server, table) == 3
