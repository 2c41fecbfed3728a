"""A value of ``db.sql`` means the same on all SQL servers, and lets them use their indexes."""
# ruff: noqa: DTZ001

import datetime as dt
import json
from decimal import Decimal

import pytest
from mysql_family import MySQL
from scenariokit import answer_of, perform
from servers import MariaDB, PostgreSQL
from shared_servers import on

MYSQL = pytest.param(MySQL, marks=pytest.mark.release, id=MySQL.name)
on_all = on(MariaDB, PostgreSQL, MYSQL)
NOON = dt.datetime(2024, 2, 29, 12)


@pytest.fixture
def items(server, table):
    """500 rows. The price is half of the id, and every third ``part`` is NULL."""
    rows = ", ".join(f"({n}, {n % 3 or 'NULL'}, {n / 2}, 'n{n}')" for n in range(500))
    server.sql(
        f"CREATE TABLE {table} (id int PRIMARY KEY, part smallint, price decimal(9, 2) UNIQUE, name varchar(9) UNIQUE);"
        f"INSERT INTO {table} VALUES {rows}"
    )
    return table


def answers(server, *calls, **options):
    """The rows of statements, each of which is a text and its values."""

    async def send(db):
        return [await db.sql(*call) for call in calls]

    return answer_of(server, send, **options)


@on_all
@pytest.mark.sanitized
def test_a_value_is_stored_alike_in_a_column_of_another_type(server, table):
    cases = [
        ("text", b"a\\x41", "a\\x41"),
        ("varchar(9)", 5, "5"),
        ("boolean", 1, True),
        ("int", True, 1),
        ("int", 2.5, 2),
        ("decimal(20, 17)", 0.1 + 0.2, Decimal("0.30000000000000004")),
        ("time", dt.timedelta(minutes=61), "01:01:00"),
    ]
    server.sql(f"CREATE TABLE {table} ({', '.join(f'c{n} {kind}' for n, (kind, _, _) in enumerate(cases))})")
    insert = f"INSERT INTO {table} VALUES ({', '.join(f'${n + 1}' for n in range(len(cases)))})"
    _, rows = answers(
        server, (insert, *(given for _, given, _ in cases)), (f"SELECT * FROM {table}",), transaction=True
    )
    assert rows == [tuple(stored for _, _, stored in cases)]


@on_all
def test_no_value_makes_the_server_read_the_whole_table(server, items):
    conditions = [
        ("price = $1", 2.5),
        ("price BETWEEN $1 AND $1", 3.0),
        ("price IN ($1)", [1.5, 2, Decimal(3)]),
        ("id = $1", 7.0),
        ("id = $1", Decimal(7)),
        ("id = $1", 2**40),
        ("name = $1", b"n7"),
        ("id IN ($1)", []),
        ("NOT part = 1 AND id IN ($1)", []),
    ]
    plans = answers(server, *((f"EXPLAIN SELECT * FROM {items} WHERE {text}", value) for text, value in conditions))
    scans = ("Seq Scan", "'ALL'", "Table scan")
    assert [
        each for each, plan in zip(conditions, plans, strict=True) if any(scan in str(plan) for scan in scans)
    ] == []


@on_all
def test_results_have_the_types_of_the_values(server, items):
    values = [5, "abc", 1.5, "007", Decimal("1.5"), None, 2**60 + 1]
    values += [] if server.name == "mysql" else [b"\xff"]  # MySQL returns a text for them
    *alone, computed, divided, measured = answers(
        server,
        *(("SELECT $1", value) for value in values),
        (f"SELECT price * $1, id * $1 FROM {items} WHERE price = $2", 1.5, 2.0),
        (f"SELECT id FROM {items} WHERE id < 2 AND id / $1 > 0.4", 2.0),
        ("SELECT length($1)", b"\xff\0"),
    )
    assert repr([value for [(value,)] in alone]) == repr(values)
    assert repr([computed, divided, measured]) == "[[(3.0, 6.0)], [(1,)], [(2,)]]"


@on_all
@pytest.mark.parametrize("transaction", [False, True])
def test_a_procedure_takes_a_small_integer_and_gives_its_out_parameter(server, table, transaction):
    body = "SET b = a + 1" if server.database == "mysql" else "AS $$ SELECT a + 1 $$ LANGUAGE sql"
    server.sql(f"CREATE PROCEDURE {table}(a smallint, OUT b int) {body}")
    calls = [(f"CALL {table}($1, $2)", number, None) for number in (1, 2)]
    assert answers(server, *calls, transaction=transaction) == [[(2,)], [(3,)]]


@on_all
def test_times_can_be_added_and_subtracted(server):
    day = dt.timedelta(days=1)
    results = answers(
        server,
        ("SELECT $1 - interval '1' day", NOON),
        ("SELECT $1 - $2", NOON, day),
        ("SELECT $1 + $2", NOON, -day),
        ("SELECT $1 + $2", -day, NOON),
        transaction=True,
    )
    assert [dt.datetime.fromisoformat(text) for [(text,)] in results] == [NOON - day] * 4


@on_all
def test_a_session_with_another_zone_keeps_a_moment_and_stores_utc_where_there_is_no_zone(server, table):
    is_mysql = server.database == "mysql"
    moment = NOON.replace(tzinfo=dt.timezone(dt.timedelta(hours=5)))
    columns = "moment timestamp, clock datetime" if is_mysql else "moment timestamptz, clock timestamp"
    seconds = "UNIX_TIMESTAMP(moment)" if is_mysql else "extract(epoch FROM moment)::bigint"
    conditions = "moment = $1 AND $2 = t.clock AND clock BETWEEN $3 AND $4 AND moment IN ($5) AND clock IN ($6)"
    *_, rows = answers(
        server,
        ("SET time_zone = '+02:00'" if is_mysql else "SET timezone = 'Etc/GMT-2'",),
        (f"CREATE TABLE {table} ({columns})",),
        (f"INSERT INTO {table} VALUES ($1, $2)", moment, moment),
        (f"INSERT INTO {table} (clock, moment) VALUES (NULL, $1), ($2, $3)", moment, moment, moment),
        (f"UPDATE {table} SET clock = $1 WHERE clock IS NULL", moment),
        (f"SELECT {seconds}, clock FROM {table} t WHERE {conditions}", *[moment] * 4, [moment], [moment, moment]),
    )
    assert rows == [(moment.timestamp(), "2024-02-29 07:00:00")] * 3


@on_all
@pytest.mark.sanitized
def test_a_list_fills_in(server, items):
    cases = [
        (("id IN ($1)", [3, 1]), 2),
        (("id IN ($1)", 3), 1),
        (("id in ( $2 ) AND id > $1", 1, tuple(range(101))), 99),
        (("id NOT IN ($1) OR id IN ($1)", [1, 2]), 500),
        (("name IN ($1)", ["n1", b"n2", "', '"]), 2),
        (("(id, part) IN ($1)", [(1, 1), (2, 1), (5, 2)]), 2),
        (("coalesce(part, id) IN ($1)", [3, 6]), 2),
        (("id IN ($1) OR id = 1", []), 1),
        (("part NOT IN ($1) AND id < $2", [], 10), 10),
        (("NOT part IN ($1)", []), 500),
        (("NOT (id, part) IN ($1)", []), 500),
    ]
    calls = [(f"SELECT COUNT(*) FROM {items} WHERE {text}", *values) for (text, *values), _ in cases]
    assert answers(server, *calls) == [[(count,)] for _, count in cases]


@on(MariaDB)
def test_a_list_is_json_with_a_warning_where_that_is_unlikely_to_be_meant(server, table):
    server.sql(f"CREATE TABLE {table} (state text, tags text)")
    for text, value, warns in [
        (f"INSERT INTO {table} (tags) VALUES ($1)", ("a",), True),
        (f"UPDATE {table} SET state = 'set' WHERE tags = $1", ["a"], True),
        (f"UPDATE {table} SET state = 'on', /* where */ tags = $1", ["b", 2], False),
    ]:
        summary, rows = perform(server, lambda db, call=(text, value): db.sql(*call))
        assert rows.changed == 1
        assert [one.exit_code for one in summary.problems if "without a tuple" in one.text] == [0] * warns
    assert server.sql(f"SELECT tags FROM {table}") == '["b", 2]'


@on(PostgreSQL)
def test_a_tuple_around_the_values_is_an_error_that_says_what_to_write(server, items):
    for condition, *values in [("id = $1", (7,)), ("name = $1", ["n7"]), ("id > $1 AND name = $2", 0, ("n7",))]:
        call = (f"SELECT * FROM {items} WHERE {condition}", *values)
        [error] = perform(server, lambda db, call=call: db.sql(*call))[0].errors
        assert error.is_mistake
        assert "without a tuple" in error.example
    assert answers(server, (f"UPDATE {items} SET name = $1 WHERE id = $2", [1], 1))[0].changed == 1


@on(PostgreSQL)
def test_another_list_is_an_array(server, table):
    server.sql(f"CREATE TABLE {table} (numbers int[], texts text[], data bytea[], document jsonb)")
    _, [row], unnested = answers(
        server,
        (f"INSERT INTO {table} VALUES ($1, $2, $3, $4)", [[1], [None]], ['"\\,', b"b"], [b"\0"], [1, "a"]),
        (f"SELECT numbers, texts[1], texts[2], data[1], document FROM {table} WHERE 1 = ANY($1)", [1, 2]),
        ("SELECT * FROM unnest($1, $2)", [1, 2], ["a", "NULL"]),
    )
    assert row == ("{{1},{NULL}}", '"\\,', "b", b"\0", '[1, "a"]')
    assert unnested == [(1, "a"), (2, "NULL")]


@on_all
def test_a_dict_is_json(server, table):
    server.sql(f"CREATE TABLE {table} (document json)")
    given = {"ä": [1, None, True], "price": Decimal("1.5"), "at": NOON}
    _, [(text,)] = answers(server, (f"INSERT INTO {table} VALUES ($1)", given), (f"SELECT * FROM {table}",))
    assert json.loads(text) == {"ä": [1, None, True], "price": 1.5, "at": "2024-02-29T12:00:00"}


@on(PostgreSQL)
def test_null_needs_no_prepared_statement_of_its_own(server):
    patterns = [[1 if number >> bit & 1 else None for bit in range(4)] for number in (1, 2, 4, 8, *range(16))]
    calls = [("SELECT $1, $2, $3, $4", *pattern) for pattern in patterns]
    *rows, prepared = answers(server, *calls, ("SELECT COUNT(*) FROM pg_prepared_statements",))
    assert rows == [[tuple(pattern)] for pattern in patterns]
    assert prepared == [(4 + 1,)]  # one after each mark's first value, and the question


@on(PostgreSQL)
def test_the_advice_to_cast_helps(server):
    summary, _ = perform(server, lambda db: db.sql("SELECT $1 - interval '1 day'", str(NOON)))
    assert "$1::timestamp" in summary.errors[0].example
    assert answers(server, ("SELECT $1::timestamp - interval '1 day'", str(NOON))) == [[("2024-02-28 12:00:00",)]]


@on_all
def test_a_procedure_that_fails_may_have_committed_a_part(server, items):
    work = f"DELETE FROM {items}; COMMIT; INSERT INTO {items} (id) VALUES (NULL);"
    is_mysql = server.database == "mysql"
    body = f"BEGIN {work} END" if is_mysql else f"AS $$ BEGIN {work} END $$ LANGUAGE plpgsql"
    answers(server, (f"CREATE PROCEDURE {items}() {body}",))

    def unknown_after(text, **options):
        counts = perform(server, lambda db: db.sql(text), **options)[0].accounting
        assert counts.ok == 0
        return counts.unknown

    assert unknown_after(f"CALL {items}()") == 1
    assert server.sql(f"SELECT COUNT(*) FROM {items}") == "0"
    assert unknown_after(f"CALL {items}()", transaction=True) == is_mysql  # PostgreSQL refuses the COMMIT
    assert unknown_after(f"CALL no_{items}()") == 0
    assert unknown_after(f"CREATE TABLE {items} (id int)") == 0
    assert unknown_after(f"CREATE TABLE {items} (id int)", transaction=True) == is_mysql


async def send_texts_twice(db, count):
    for _ in range(2):
        for number in range(count):
            await db.sql(f"SELECT $1 + {number}", 1)


@on(MariaDB, PostgreSQL)
def test_a_thousand_texts_stay_prepared(server):
    async def prepared(db):
        await send_texts_twice(db, 1000)
        if server.database == "pg":
            return await db.sql("SELECT COUNT(*) FROM pg_prepared_statements")
        return [(int(count),) for _, count in await db.sql("SHOW SESSION STATUS LIKE 'Com_stmt_prepare'")]

    summary, result = perform(server, prepared)
    assert result == [(1001,)]
    assert "statements_not_kept" not in [problem.kind for problem in summary.problems]


@on(MariaDB)
@pytest.mark.parametrize("is_known", [True, False])
def test_the_result_says_if_the_server_keeps_too_few_statements(server, is_known):
    """The limit may also be reached by the statements of others, or be lowered during the run."""
    lower = "SET GLOBAL max_prepared_stmt_count = 100"

    async def many(db):
        await db.sql(lower)
        await send_texts_twice(db, 120)

    try:
        server.sql(lower if is_known else "DO 0")
        summary, _ = perform(server, many)
    finally:
        server.sql("SET GLOBAL max_prepared_stmt_count = DEFAULT")
    assert summary.accounting.ok == 1
    [text] = [problem.text for problem in summary.problems if problem.kind == "statements_not_kept"]
    assert "max_prepared_stmt_count" in text
