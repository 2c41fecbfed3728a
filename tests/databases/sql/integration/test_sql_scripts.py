"""A schema can be a whole script, as the servers' tools for dumps write it."""

import shutil
from pathlib import Path

import pytest
from pgbouncer import PgBouncer
from scenariokit import answer_of, load
from serverkit import invoke
from servers import MariaDB, PostgreSQL, output_of
from shared_servers import on

import ycsbpy
from ycsbpy.errors import RunError

POSTGRES_OBJECTS = """
    CREATE SCHEMA NAME;
    CREATE TYPE NAME.mood AS ENUM ('glad', 'sad;');
    CREATE TABLE NAME.item (id serial PRIMARY KEY, n int, mood NAME.mood DEFAULT 'sad;');
    COMMENT ON TABLE NAME.item IS E'it''s; \\\\ $1';
    CREATE FUNCTION NAME.twice(int) RETURNS int BEGIN ATOMIC SELECT 2 * $1; END;
    CREATE FUNCTION NAME.fill() RETURNS trigger LANGUAGE plpgsql
        AS $body$ BEGIN NEW.n = NAME.twice(NEW.id); PERFORM $$;$$; RETURN NEW; END $body$;
    CREATE TRIGGER fill BEFORE INSERT ON NAME.item FOR EACH ROW EXECUTE FUNCTION NAME.fill();
"""
MYSQL_SCRIPT = """/*M!999999\\- enable the sandbox mode */
/*!40101 SET names latin1 */;
/*!40014 SET FOREIGN_KEY_CHECKS=0 */;
--
-- The table; it's small
--
CREATE TABLE `NAME` (`id` int PRIMARY KEY, `n` int COMMENT 'it\\'s; $1');
DELIMITER ;;
/*!50003 CREATE*/ /*!50003 TRIGGER NAME BEFORE INSERT ON NAME FOR EACH ROW BEGIN
    SET NEW.n = 2 * NEW.id;
END */;;
DELIMITER ;
"""


def load_with(server, script, table, question):
    """Load three rows into the table of a script. Returns all answers to a question, in the schema and in the load."""
    scenario, answers = ycsbpy.Scenario(table.replace(".", "_"), recordcount=3, tables=[table]), []

    @scenario.schema
    async def create(db):
        await db.sql(script)
        answers.extend(await db.sql(question))

    @scenario.load
    async def record(db, draw):
        answers.extend(await db.sql(question))
        await db.sql(f"INSERT INTO {table} (id) VALUES ($1)", draw.number)

    load(server, scenario, threadcount=3)
    assert answer_of(server, lambda db: db.sql(f"SELECT SUM(n) FROM {table}")) == [(6,)]
    return set(answers)


@on(PostgreSQL, PgBouncer)
def test_what_pg_dump_writes_is_a_schema(server, table):
    server.sql(POSTGRES_OBJECTS.replace("NAME", table))
    pg_dump = Path(shutil.which("postgres")).resolve().with_name("pg_dump")
    place = f"host=127.0.0.1 port={getattr(server, 'server_port', server.port)} user=root dbname=postgres"
    script = output_of(pg_dump, "--schema-only", f"--schema={table}", place)
    server.sql(f"DROP SCHEMA {table} CASCADE")
    assert "set_config('search_path', ''" in script
    question = "SELECT current_schema(), current_setting('check_function_bodies')"
    assert load_with(server, script, f"{table}.item", question) == {("public", "on")}


@on(MariaDB)
def test_a_script_in_the_style_of_mysqldump_is_a_schema(server, table):
    question = "SELECT @@foreign_key_checks + 0, @@character_set_client"
    assert load_with(server, MYSQL_SCRIPT.replace("NAME", table), table, question) == {(1, "utf8mb4")}


@on(MariaDB, PostgreSQL)
def test_a_mistake_names_its_line_in_the_script(server, table):
    with pytest.raises(RunError, match="line 3 of the script"):
        load_with(server, f"CREATE TABLE {table} (id int);\n\nCREATE VEIW v;", table, "SELECT 1")


@on(PostgreSQL)
def test_a_dry_run_shows_the_statements_of_a_script_and_finds_wrong_calls(server, table, tmp_path):
    file = tmp_path / "script.py"
    file.write_text(
        "import ycsbpy\n"
        "shop = ycsbpy.Scenario('shop', tables=['item'])\n"
        "@shop.schema\n"
        "async def create(db):\n"
        "    await db.sql('-- a comment\\nSET a = 1;\\nCREATE TABLE item (id int);')\n"
        "@shop.load\n"
        "async def record(db, draw):\n"
        "    await db.sql('INSERT INTO item VALUES ($1)', {1})\n"
    )
    output = invoke(server, f"load -P {file} --dry-run", 1).output
    assert [line.split(maxsplit=1)[1] for line in output.splitlines() if line.startswith("  sql")] == [
        "SET a = 1",
        "CREATE TABLE item (id int)",
    ]
    assert "cannot pass a set" in output
