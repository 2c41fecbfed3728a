"""A scenario's scripts touch only what it has made, and a drop removes just that."""

import json

import pytest
from mysql_family import MySQL
from scenariokit import load, run
from serverkit import ask, notes
from servers import PASSWORD, MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.errors import ClusterError, RunError, UsageError

on_both = on(MariaDB, PostgreSQL)

POSTGRES_OBJECTS = """
    CREATE SCHEMA NAME_s;
    CREATE TYPE NAME_s.NAME_mood AS ENUM ('ok');
    CREATE DOMAIN NAME_year AS int;
    CREATE SEQUENCE NAME_ids;
    CREATE TABLE NAME (id int PRIMARY KEY DEFAULT nextval('NAME_ids'), other int, mood NAME_s.NAME_mood);
    CREATE TABLE NAME_b (id int PRIMARY KEY REFERENCES NAME, year NAME_year) PARTITION BY HASH (id);
    DO $$ BEGIN EXECUTE 'CREATE TABLE NAME_b0 PARTITION OF NAME_b FOR VALUES WITH (MODULUS 1, REMAINDER 0)'; END $$;
    ALTER TABLE NAME ADD FOREIGN KEY (other) REFERENCES NAME_b;
    CREATE VIEW NAME_v AS SELECT id FROM NAME;
    CREATE FUNCTION NAME_f(a text, b text) RETURNS SETOF NAME_v LANGUAGE sql AS 'SELECT * FROM NAME_v';
    CREATE MATERIALIZED VIEW NAME_m AS SELECT * FROM NAME_f('', '');
    CREATE FUNCTION NAME_t() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE TRIGGER NAME_g BEFORE INSERT ON NAME_app FOR EACH ROW EXECUTE FUNCTION NAME_t();
    CREATE OPERATOR NAME_s.=== (LEFTARG = int, RIGHTARG = int, FUNCTION = int4eq);
"""
MYSQL_OBJECTS = """
    SET foreign_key_checks = 0;
    DROP TABLE IF EXISTS NAME;
    CREATE TABLE NAME (id int PRIMARY KEY, other int, FOREIGN KEY (other) REFERENCES NAME_b (id));
    CREATE TABLE NAME_b (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES NAME (id));
    CREATE VIEW NAME_v AS SELECT id FROM NAME;
    CREATE FUNCTION NAME_f() RETURNS int DETERMINISTIC RETURN 1;
    CREATE TRIGGER NAME_g BEFORE INSERT ON NAME_app FOR EACH ROW SET NEW.id = NEW.id;
"""


def scenario_of(table, *schema, tables=("NAME",), **more):
    """``more`` has a text for ``after_load``, ``before_run``, ``before_drop`` or ``on_connect``. A text may be a
    function that stands for another program."""
    scenario = ycsbpy.Scenario(table, recordcount=2, tables=[name.replace("NAME", table) for name in tables])

    def sending(*texts):
        texts = [text if callable(text) else text.replace("NAME", table) for text in texts]

        async def send(db):
            for text in texts:
                text() if callable(text) else await db.sql(text)

        return send

    scenario.schema(sending(*schema))
    for part, text in more.items():
        (scenario.before_run(writes=True) if part == "before_run" else getattr(scenario, part))(sending(text))

    @scenario.load
    async def add(db, draw):
        await db.sql(f"INSERT INTO {table} (id) VALUES ($1)", draw.number)

    @scenario.operation
    async def look(db, draw):
        await db.sql(f"SELECT id FROM {table}")

    return scenario


def drop(server, scenario):
    return str(ycsbpy.drop(scenario, database=server.database, properties=server.properties))


def sql(server, table, text):
    return server.sql(text.replace("NAME", table))


def names(server, table):
    """The ends of all names of objects that begin like the table."""
    places = {"pg_class": "relname", "pg_proc": "proname", "pg_type": "typname", "pg_trigger": "tgname"}
    places |= {"pg_namespace": "nspname"}
    if server.database == "mysql":
        kinds = {"tables": "table", "routines": "routine", "triggers": "trigger", "statistics": "index"}
        places = {f"information_schema.{place}": f"{kind}_name" for place, kind in kinds.items()}
    queries = (f"SELECT {name} FROM {place} WHERE {name} LIKE '{table}%'" for place, name in places.items())
    return {name.removeprefix(table) for query in queries for name in server.sql(query).split()}


@pytest.fixture
def app(server, table):
    """An application's table with one row, which every test must leave as it is."""
    sql(server, table, "CREATE TABLE NAME_app (id int); INSERT INTO NAME_app VALUES (7)")
    yield
    assert sql(server, table, "SELECT id FROM NAME_app") == "7"


def as_noted_by_0_5_0(server, table):
    stored = json.loads(notes(server, table)["created"])
    note = {name: stored[name] for name in ("format", "tables", "ready", "unfinished")} | {"others": False}
    ask(
        server,
        table,
        lambda _, it: (
            it.write_metadata("created", json.dumps(note)) if note["tables"] else it.delete_metadata("created")
        ),
    )
    description = json.loads(notes(server, table)[""]) | {"version": "0.5.0"}
    ask(server, table, lambda _, it: it.write_metadata("", json.dumps(description)))


@on_both
def test_a_script_that_would_remove_what_is_not_ours_sends_nothing(server, table, app):
    harms = ["DROP TABLE IF EXISTS NAME_app", "TRUNCATE NAME_app", "DELETE FROM NAME_app WHERE id = 7"]
    harms += ["ALTER TABLE NAME_app rename TO NAME_old"]
    if server.database == "mysql":
        harms += ["CREATE OR REPLACE TABLE NAME_app (a int)", "DROP DATABASE test", "USE mysql"]
        harms += ["CREATE TABLE mysql.NAME (a int)", "EXECUTE IMMEDIATE 'DROP TABLE NAME_app'"]
    else:
        harms += ["DROP SCHEMA public CASCADE", "DO 'BEGIN TRUNCATE NAME_app; END'", "DROP ROLE bench"]
    for harm in harms:
        with pytest.raises(UsageError, match="line 2 "):
            load(server, scenario_of(table, f"CREATE TABLE NAME (id int);\n{harm};"), dropdata=True)
    assert names(server, table) == {"_app"}


@on_both
def test_single_statements_and_all_other_functions_are_checked_too(server, table, app):
    create, harm = "CREATE TABLE NAME (id int)", "SELECT 1; TRUNCATE NAME_app"
    in_transaction = ycsbpy.Scenario(table, tables=[table])

    @in_transaction.schema
    async def clear(db):
        await db.transaction(lambda db: db.sql(f"DELETE FROM {table}_app"))

    for scenario in (scenario_of(table, "DROP TABLE NAME_app"), in_transaction):
        with pytest.raises(UsageError, match=f"{table}_app"):
            load(server, scenario)
    assert {each.exit_code for each in load(server, scenario_of(table, create, after_load=harm)).problems} == {2}
    scenario = scenario_of(table, create, before_run=harm, before_drop=harm)
    load(server, scenario, dropdata=True)
    with pytest.raises(UsageError, match="--ignore-manifest"):
        run(server, scenario)
    drop(server, scenario)


@on(PostgreSQL)
def test_names_mean_what_they_mean_to_the_server(server, table, app):
    sql(server, table, "CREATE SCHEMA NAME_s; CREATE TABLE NAME_s.NAME_x (id int)")
    with pytest.raises(UsageError, match=f"{table}_s.{table}_x"):
        load(server, scenario_of(table, "SET search_path = NAME_s; DROP TABLE NAME_x"))
    script = """CREATE TABLE NAME (id int); /* old: /* note */ DROP TABLE NAME_app; */
        SET search_path = NAME_s; DROP TABLE IF EXISTS NAME_app; CREATE TABLE NAME_app (id int)"""
    load(server, scenario := scenario_of(table, script, before_run="SELECT 1; TRUNCATE NAME CASCADE"))
    run(server, scenario)
    sql(server, table, "ALTER TABLE NAME ADD UNIQUE (id); ALTER TABLE NAME_app ADD n int REFERENCES NAME (id)")
    with pytest.raises(UsageError, match=f"{table}_app"):
        run(server, scenario)


@pytest.mark.in_ci_with(server=[MariaDB, PostgreSQL])
@on(MariaDB, MySQL, PostgreSQL)
def test_a_drop_removes_what_the_load_has_created_and_nothing_else(server, table, app):
    def another_program():
        sql(server, table, "CREATE TABLE IF NOT EXISTS NAME_theirs (id int)")

    is_mysql = server.database == "mysql"
    sql(server, table, f"CREATE PROCEDURE NAME_f(a int) {'SELECT 1' if is_mysql else 'BEGIN ATOMIC END'}")
    schema = [MYSQL_OBJECTS if is_mysql else POSTGRES_OBJECTS, another_program]
    schema += [f"CREATE TABLE IF NOT EXISTS NAME_{name} (id int)" for name in ("theirs", "app")]
    after_load = "CREATE VIEW NAME_w AS SELECT id FROM NAME_v; CREATE INDEX NAME_i ON NAME_app (id)"
    scenario = scenario_of(table, *schema, after_load=after_load)
    for _ in range(2):
        assert not any(problem.exit_code for problem in load(server, scenario).problems)
        assert names(server, table) > {"", "_b", "_v", "_w", "_g", "_i"}
        drop(server, scenario)
        assert names(server, table) == {"_app", "_theirs", "_f"}
    assert notes(server, table) == {}


@on_both
def test_before_drop_spares_what_a_failed_schema_did_not_create(server, table):
    create = "CREATE FUNCTION NAME_best() RETURNS int " + "DETERMINISTIC " * (server.database == "mysql") + "RETURN 1"
    sql(server, table, create)
    scenario = scenario_of(
        table, "CREATE TABLE NAME (id int)", "CREATE TPYE", create, before_drop="DROP FUNCTION NAME_best"
    )
    for _ in range(2):
        with pytest.raises(RunError):
            load(server, scenario)
    drop(server, scenario)
    assert names(server, table) == {"_best"}


@on_both
def test_a_table_that_another_program_creates_during_the_schema_is_not_ours(server, table):
    scenario = scenario_of(
        table, lambda: sql(server, table, "CREATE TABLE NAME (id int)"), "CREATE TABLE NAME (id int)"
    )
    with pytest.raises(RunError):
        load(server, scenario)
    with pytest.raises(UsageError):
        drop(server, scenario)


@on_both
def test_a_blocked_drop_deletes_nothing_or_says_what_went(server, table, app):
    objects = MYSQL_OBJECTS if server.database == "mysql" else POSTGRES_OBJECTS
    load(server, scenario := scenario_of(table, objects, tables=["NAME", "NAME_v"], before_drop="DROP VIEW NAME_v"))
    sql(server, table, "CREATE TABLE NAME_user (id int, FOREIGN KEY (id) REFERENCES NAME (id))")
    before = names(server, table)
    with pytest.raises(UsageError, match=f"{table}_user"):
        drop(server, scenario)
    assert names(server, table) == before
    assert run(server, scenario).accounting.ok == 1
    as_noted_by_0_5_0(server, table)
    with pytest.raises(ClusterError, match="gone already"):
        drop(server, scenario)


@on(PostgreSQL)
def test_a_table_that_somebody_has_attached_as_a_partition_stays(server, table, app):
    schema = """CREATE TABLE NAME_p (id int); CREATE TABLE NAME (id int) PARTITION BY LIST (id);
        ALTER TABLE NAME ATTACH PARTITION NAME_p DEFAULT"""
    load(server, scenario := scenario_of(table, schema))
    sql(server, table, "ALTER TABLE NAME ATTACH PARTITION NAME_app FOR VALUES IN (7)")
    with pytest.raises(UsageError, match=f"{table}_app"):
        drop(server, scenario)
    sql(server, table, "ALTER TABLE NAME DETACH PARTITION NAME_app")
    drop(server, scenario)


@on_both
def test_a_dump_may_contain_the_table_of_notes(server, table):
    script = """DROP TABLE IF EXISTS ycsbpy_notes; CREATE TABLE ycsbpy_notes (about text, name text, note text);
        INSERT INTO ycsbpy_notes VALUES ('NAME', 'drop', '{}'); CREATE TABLE NAME (id int)"""
    load(server, scenario := scenario_of(table, script))
    assert run(server, scenario).accounting.ok == 1


@on_both
def test_a_scenario_without_tables_may_clear_what_it_has_created(server, table):
    copy = "DROP TABLE IF EXISTS NAME_copy; CREATE TABLE NAME_copy AS SELECT * FROM NAME"
    scenario = scenario_of(table, "DROP TABLE IF EXISTS NAME", "CREATE TABLE NAME (id int)", tables=[], after_load=copy)
    for _ in range(2):
        load(server, scenario)
    as_noted_by_0_5_0(server, table)
    with pytest.raises(UsageError, match="dropdata=true"):
        load(server, scenario)
    for properties in ({"dropdata": True}, {}):
        assert not any(problem.exit_code for problem in load(server, scenario, **properties).problems)
    assert sql(server, table, "SELECT COUNT(*) FROM NAME_copy") == "2"
    drop(server, scenario)
    assert names(server, table) == set()


@on(PostgreSQL)
def test_a_load_without_notes_may_change_its_own_tables(server, table):
    scenario = scenario_of(table, "CREATE TABLE NAME (id int, n int)", after_load="ALTER TABLE NAME DROP n")
    assert not any(problem.exit_code for problem in load(server, scenario, ignoremanifest=True).problems)
    assert notes(server, table) == {}


@on(PostgreSQL)
def test_rows_that_row_security_hides_are_not_replaced(server, table):
    policy = """ALTER TABLE NAME ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
        CREATE POLICY own ON NAME USING (current_setting('app.tenant', true) = '1')"""
    scenario = scenario_of(table, f"CREATE TABLE NAME (id int); {policy}", on_connect="SET app.tenant = '1'")
    sql(server, table, f"CREATE SCHEMA NAME_s; CREATE USER NAME PASSWORD '{PASSWORD}'")
    sql(server, table, "GRANT ALL ON SCHEMA NAME_s TO NAME; ALTER USER NAME SET search_path = NAME_s")
    load(server, scenario, **{"pg.user": table})
    with pytest.raises(UsageError, match="earlier load has filled"):
        load(server, scenario, **{"pg.user": table})
    assert run(server, scenario, **{"pg.user": table}).accounting.ok == 1


@on_both
def test_on_connect_cannot_lead_a_load_to_another_table(server, table):
    sql(server, table, "CREATE SCHEMA NAME_s; CREATE TABLE NAME_s.NAME (id int)")
    setting = "USE NAME_s" if server.database == "mysql" else "SET search_path = NAME_s, public"
    with pytest.raises(UsageError, match="on_connect"):
        load(server, scenario_of(table, "CREATE TABLE NAME (id int)", on_connect=setting))
    assert sql(server, table, "SELECT COUNT(*) FROM NAME_s.NAME") == "0"


@pytest.mark.parametrize("owner", ["NAME_app", "NAME"])
@on(PostgreSQL)
def test_resume_does_not_take_another_index_for_its_own(server, table, app, owner):
    schema = ["CREATE TABLE NAME (id int, n int)", f"CREATE INDEX NAME_by ON {owner} (id)"]
    scenario = scenario_of(table, *schema, after_load="CREATE INDEX NAME_by ON NAME (n)")
    for resume in (False, True):
        summary = ycsbpy.load(scenario, database=server.database, properties=server.properties, resume=resume)
        assert "load_incomplete" in {problem.kind for problem in summary.problems}
