"""A load sends its plain inserts with many rows at a time, and stores what single inserts would store."""

import datetime as dt
import uuid
from decimal import Decimal

import pytest
from mysql_family import MySQL
from scenariokit import answer_of, load
from servers import MariaDB, PostgreSQL
from shared_servers import on
from slow_proxy import Proxy

import ycsbpy

on_both = on(MariaDB, PostgreSQL)
MOMENT = dt.datetime(2024, 2, 29, 12, tzinfo=dt.timezone(dt.timedelta(hours=5)))


def loaded(server, tables, record, *, records, more=(), **properties):
    """Load one block into tables with these columns. Returns how many statements each text of the user has needed."""
    scenario = ycsbpy.Scenario(next(iter(tables)), recordcount=records, tables=list(tables))

    @scenario.schema
    async def create(db):
        for statement in (*(f"CREATE TABLE {name} ({columns})" for name, columns in tables.items()), *more):
            await db.sql(statement)

    scenario.load(record)
    statements = load(server, scenario, **{"batch.size": records}, **properties).calls["record"].statements
    return {text: each.count for text, each in statements.items() if any(f"INTO {name} " in text for name in tables)}


def rows(server, query):
    return answer_of(server, lambda db: db.sql(query))


@on_both
@pytest.mark.sanitized
def test_a_record_that_alternates_between_tables_is_merged(server, table):
    parent, child = f"{table}_p", f"{table}_c"
    tables = {parent: "id int PRIMARY KEY, at timestamp", child: f"id int, FOREIGN KEY (id) REFERENCES {parent} (id)"}

    async def record(db, draw):
        await db.sql(f"INSERT INTO {child} VALUES ($1)", None)
        for number in range(64 * draw.number, 64 * draw.number + 64):
            await db.sql(f"INSERT INTO {parent} VALUES ($1, now())", number)
            await db.sql(f"INSERT INTO {child} VALUES ($1)", number)

    assert sum(loaded(server, tables, record, records=2).values()) <= 4
    assert rows(server, f"SELECT COUNT(*), COUNT(at) FROM {child} LEFT JOIN {parent} USING (id)") == [(130, 128)]


@on_both
def test_rows_keep_their_order_if_their_keys_refer_to_each_other(server, table):
    one, other = f"{table}_a", f"{table}_b"
    keys = [f"ALTER TABLE {a} ADD FOREIGN KEY (earlier) REFERENCES {b} (id)" for a, b in ((one, other), (other, one))]

    async def record(db, draw):
        for number in range(20):
            await db.sql(
                f"INSERT INTO {other if number % 2 else one} VALUES ($1, $2)", number, number - 1 if number else None
            )

    loaded(server, dict.fromkeys((one, other), "id int PRIMARY KEY, earlier int"), record, records=1, more=keys)
    assert rows(server, f"SELECT COUNT(*) FROM {one} JOIN {other} ON {other}.earlier = {one}.id") == [(10,)]


@on_both
def test_a_trigger_sees_the_earlier_rows_of_its_record(server, table):
    seeing, seen = f"{table}_a", f"{table}_b"
    work, trigger = (
        f"NEW.n = (SELECT COUNT(*) FROM {seen})",
        f"CREATE TRIGGER {table} BEFORE INSERT ON {seeing} FOR EACH ROW",
    )
    more = [f"{trigger} SET {work}"]
    if server.database == "pg":
        function = f"CREATE FUNCTION {table}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {work}; RETURN NEW; END $$"
        more = [function, f"{trigger} EXECUTE FUNCTION {table}()"]

    async def record(db, draw):
        for name in (seeing, seen) * 3:
            await db.sql(f"INSERT INTO {name} VALUES ($1)", -1)

    loaded(server, dict.fromkeys((seeing, seen), "n int"), record, records=1, more=more)
    assert rows(server, f"SELECT n FROM {seeing} ORDER BY n") == [(0,), (1,), (2,)]


@on(PostgreSQL)
@pytest.mark.parametrize("default", ["lastval()", "{table}()"])
def test_a_default_sees_its_own_record_as_the_last_one(server, table, default):
    parent, child = f"{table}_p", f"{table}_c"
    more = [
        f"CREATE FUNCTION {table}() RETURNS int LANGUAGE sql AS 'SELECT max(id) FROM {parent}'",
        f"ALTER TABLE {child} ALTER id SET DEFAULT {default.format(table=table)}",
    ]

    async def record(db, draw):
        for name in (parent, child):
            await db.sql(f"INSERT INTO {name} VALUES ($1)", draw.number)

    loaded(server, {parent: "n int, id serial", child: "n int, id int"}, record, records=9, more=more)
    assert rows(server, f"SELECT COUNT(*) FROM {parent} JOIN {child} USING (n, id)") == [(9,)]


COPIED = [
    ("text", "a\t\\N\r\n\\.ä"),
    ("varchar(9)", b"\\x41"),
    ("text", 5),
    ("bytea", b"\0\\\xff"),
    ("bigint", -(2**63)),
    ("numeric", 0.1 + 0.2),
    ("numeric", 5.0),
    ("numeric(9, 2)", Decimal("1E+2")),
    ("float8", float("inf")),
    ("boolean", True),
    ("date", MOMENT.date()),
    ("timestamptz", MOMENT),
    ("timestamp", MOMENT.replace(tzinfo=None)),
    ("timestamp", MOMENT),
    ("uuid", uuid.UUID(int=7)),
    ("jsonb", {"a": ["\\\n"]}),
]


@on(PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize(
    "cases",
    [COPIED, [("int", 2.5)], [("int", True)], [("int[]", [1])], [("numeric", 2**70)]],
    ids=["copied", "rounded", "boolean", "array", "huge"],
)
def test_many_rows_store_what_a_single_insert_stores(server, table, cases):
    """Nine rows are one COPY, or else one INSERT."""
    columns = ", ".join(f"c{number} {kind}" for number, (kind, _) in enumerate(cases))
    marks = ", ".join(f"${number + 1}" for number in range(len(cases)))
    insert, values = f"INSERT INTO {table} VALUES (007, 'a,b', NULL, 1.50, {marks})", [value for _, value in cases]

    async def record(db, draw):
        await db.sql(insert, *values)

    tables = {table: f'a text, "B b" text, n int DEFAULT 1, d numeric, {columns}, rest int DEFAULT 3'}
    with Proxy(server.port) as proxy:
        assert sum(loaded(server, tables, record, records=9, **server.properties_at(proxy.port)).values()) == 1
    assert any(b"FROM STDIN" in sent for sent in proxy.requests.values()) == (cases is COPIED)
    answer_of(server, lambda db: db.sql(insert, *values))
    assert rows(server, f"SELECT COUNT(*), COUNT(DISTINCT t::text) FROM {table} t") == [(10, 1)]


@on_both
def test_nulls_and_numbers_of_all_sizes_need_no_further_prepared_statements(server, table):
    prepared = []
    question = "SHOW SESSION STATUS LIKE 'Com_stmt_prepare'"
    if server.database == "pg":
        question = "SELECT COUNT(*) FROM pg_prepared_statements"

    async def record(db, draw):
        values = (draw.choice([None, 1, 2**40]), draw.choice([None, 1, 0.5]), draw.choice([None, MOMENT]))
        if draw.number % 257:
            await db.sql(f"INSERT INTO {table} VALUES ($1, $2, $3, abs(0))", *values)
        else:
            prepared.append(await db.sql(question))

    loaded(server, {table: "a bigint, b decimal(5, 1), c timestamp NULL, d int"}, record, records=257 * 8)
    first, *_, last = (int(answer[0][-1]) for answer in prepared[2:])
    assert last == first


@on(MariaDB, PostgreSQL, pytest.param(MySQL, marks=pytest.mark.release, id=MySQL.name))
def test_a_text_stays_a_text_after_numbers_for_the_same_mark(server, table):
    async def record(db, draw):
        await db.sql(f"INSERT INTO {table} VALUES ($1)", 5 if draw.number < 256 else "007")

    loaded(server, {table: "name varchar(9)"}, record, records=512)
    assert rows(server, f"SELECT name, COUNT(*) FROM {table} GROUP BY 1 ORDER BY 1") == [("007", 256), ("5", 256)]


@on_both
def test_a_value_that_changes_while_its_row_waits_is_stored_as_it_was(server, table):
    document = {}

    async def record(db, draw):
        document["n"] = draw.number
        await db.sql(f"INSERT INTO {table} VALUES ($1)", document)

    loaded(server, {table: "document text"}, record, records=2)
    assert rows(server, f"SELECT * FROM {table} ORDER BY 1") == [('{"n": 0}',), ('{"n": 1}',)]


@on_both
@pytest.mark.sanitized
def test_a_batch_is_one_statement_unless_it_has_too_many_parameters(server, table):
    async def record(db, draw):
        await db.sql(f"INSERT INTO {table} VALUES ($2, abs($1), $3, $4, '{{}}')", -draw.number, draw.number, None, "a")

    statements = loaded(server, {table: "a int, b int, c int, d text, e text"}, record, records=9000)
    assert sum(statements.values()) == (2 if server.database == "pg" else 1)
    assert rows(server, f"SELECT COUNT(DISTINCT a) FROM {table} WHERE a = b AND e = '{{}}'") == [(9000,)]
