"""Values stay values when they are written into a statement: with ``mysql.prepare=never``, and in a load's batches."""
# ruff: noqa: DTZ001

import datetime as dt
import random
import re
import struct
from decimal import Decimal

import pytest
from mysql_family import MySQL
from scenariokit import answer_of, load, perform, run
from serverkit import invoke
from servers import MariaDB
from slow_proxy import Proxy
from tidb_cluster import SingleTiDB

import ycsbpy
from ycsbpy.errors import UsageError

SERVERS = [
    MariaDB,
    pytest.param(MySQL, marks=pytest.mark.release),
    pytest.param(SingleTiDB, marks=[pytest.mark.real, pytest.mark.release]),
]
pytestmark = pytest.mark.parametrize("server", SERVERS, indirect=True, ids=lambda kind: kind.name)

NEVER = {"mysql.prepare": "never"}
PIECES = [*"''\\\\\"`\0\n\r\x1a?%_#;a ä中¿😀", "$1", "-- ", "/*", "*/", "),(", "NULL"]
COLUMNS = "id int, t text CHARACTER SET utf8mb4, b blob, i decimal(30), f double, d decimal(40, 20), at datetime(6)"
MODES = ["", "NO_BACKSLASH_ESCAPES", "ANSI", "ANSI,NO_BACKSLASH_ESCAPES", "TRADITIONAL"]


def random_rows(seed):
    draw = random.Random(seed)
    return [
        (
            number,
            "".join(draw.choices(PIECES, k=draw.randrange(6))),
            bytes(draw.choices(b"\0'\\\x81\xbf\xffa", k=draw.randrange(5))),
            draw.choice([None, -(2**63), 2**64, draw.randint(-9, 9)]),
            draw.choice([-1, 1]) * struct.unpack("d", struct.pack("Q", draw.randrange(0x7FF << 52)))[0],
            Decimal(draw.randint(-999, 999)).scaleb(draw.randint(-20, 15)),
            dt.datetime(2024, 2, 29, microsecond=draw.choice([0, 1, 500_000])),
        )
        for number in range(150)
    ]


def inserting(table, columns, rows, setting="DO 0", after_begin="DO 0"):
    """A scenario whose load and whose operation both insert these rows."""
    scenario = ycsbpy.Scenario(table, recordcount=1, tables=[table])
    marks = ", ".join(f"${number + 1}" for number in range(len(rows[0])))

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} ({columns})")

    @scenario.on_connect
    async def set_up(db):
        await db.sql(setting)

    async def insert(db, draw):
        await db.sql(after_begin)
        for row in rows:
            await db.sql(f"INSERT INTO {table} VALUES ({marks})", *row)

    scenario.load(insert)
    scenario.operation(name="again", transaction=True)(insert)
    return scenario


def select(server, query, *values, **properties):
    return answer_of(server, lambda db: db.sql(query, *values), **properties)


def inserts_in(summary, table):
    return sum(each.count for text, each in summary.calls["insert"].statements.items() if f"INTO {table} " in text)


@pytest.mark.sanitized
def test_random_values_are_stored_unchanged_in_every_sql_mode(server, table):
    for seed, mode in enumerate(MODES + ["ORACLE", "MSSQL"] * (server.name == MariaDB.name)):
        rows, name = random_rows(seed), f"{table}_{seed}"
        scenario = inserting(name, COLUMNS, rows, after_begin=f"SET sql_mode = '{mode}'")  # ORACLE has no BEGIN
        assert inserts_in(load(server, scenario), name) == 1
        assert run(server, scenario, **NEVER).accounting.ok == 1
        stored = select(server, f"SELECT * FROM {name} ORDER BY id")
        assert stored == select(server, f"SELECT * FROM {name} ORDER BY id", **NEVER)
        assert stored[::2] == stored[1::2]
        assert [(*row[:-1], dt.datetime.fromisoformat(row[-1])) for row in stored[::2]] == rows


def test_another_character_set_is_refused_without_prepared_statements_and_keeps_the_bytes_of_a_batch(server, table):
    """TiDB rejects a statement that is not valid GBK, and lacks the other two."""
    names = ["latin1", "utf8"] + ["gbk", "sjis", "big5"] * (server.name != SingleTiDB.name)
    for name in names:
        rows = [row[:3] for row in random_rows(name)]
        scenario = inserting(f"{table}_{name}", "id int, t blob, b blob", rows, f"SET NAMES {name}")
        assert load(server, scenario).errors == ()
        stored = select(server, f"SELECT * FROM {table}_{name} ORDER BY id")
        assert stored == [(number, text.encode(), data) for number, text, data in rows]
        with pytest.raises(UsageError, match=f"session has .*{name}"):
            run(server, scenario, **NEVER)


def test_literals_are_converted_like_parameters(server, table):
    moment = dt.datetime(2024, 2, 29, 12, tzinfo=dt.timezone(dt.timedelta(hours=5)))
    cases = [
        *(("text", b"a\\x41"), ("varchar(9)", 5), ("varchar(9)", 1.5), ("boolean", True), ("int", 2.25), ("int", b"7")),
        *(("decimal(20, 17)", 0.1 + 0.2), ("time(3)", dt.timedelta(minutes=61)), ("json", {"ä": ['"\\']})),
        *(("timestamp NULL", moment), ("datetime", moment), ("date", moment.date()), ("enum('a', 'b')", "b")),
        *(("char(2) CHARACTER SET latin1", "ä\\"), ("bit(8)", 5), ("text", "ä".encode())),
    ]
    columns = ", ".join(f"c{number} {kind}" for number, (kind, _) in enumerate(cases))
    scenario = inserting(table, columns, [[value for _, value in cases]] * 2, "SET time_zone = '+02:00'")
    loaded = load(server, scenario)
    assert run(server, scenario).errors == run(server, scenario, **NEVER).errors == loaded.errors == ()
    assert inserts_in(loaded, table) == 1
    as_text, prepared = (select(server, f"SELECT * FROM {table}", **each) for each in (NEVER, {}))
    assert repr(as_text) == repr(prepared) == repr([prepared[-1]] * 6)


def test_literals_find_their_rows_by_an_index(server, table):
    rows = [(f"ä\\{number}", b"\xff%d" % number) for number in range(500)]
    load(server, inserting(table, "t varchar(9) CHARACTER SET utf8mb4 UNIQUE, b varbinary(9) UNIQUE", rows))
    for column, value in zip("tb", rows[7], strict=True):
        query = f"SELECT * FROM {table} WHERE {column} = $1"
        assert select(server, query, value, **NEVER) == [rows[7]]
        assert not re.search("'ALL'|Table scan|FullScan", str(select(server, f"EXPLAIN {query}", value, **NEVER)))


def test_only_placeholders_are_replaced(server):
    query = "SELECT '?$1', /* ? */ 1-$2, $1 = CONCAT($1, ''), 2 IN ($3) LIMIT $4"
    assert select(server, query, "ä\\", -2, [1, 2], 1, **NEVER) == [("?$1", 3, 1, 1)]


def test_what_has_no_certain_literal_is_refused(server):
    for call in [("SELECT $1", float("inf")), ("SELECT $1", Decimal("NaN")), ("SELECT 'a\\'', $1", "b")]:
        summary, _ = perform(server, lambda db, call=call: db.sql(*call), **NEVER)
        assert [error.is_mistake for error in summary.errors] == [True]


def test_a_batch_is_split_at_max_allowed_packet(server, table):
    scenario = inserting(table, "id int, t text", [(number, "'" * 500) for number in range(100)])
    before = server.sql("SELECT @@max_allowed_packet")
    server.sql("SET GLOBAL max_allowed_packet = 32768")
    try:
        assert inserts_in(load(server, scenario), table) == 4
    finally:
        server.sql(f"SET GLOBAL max_allowed_packet = {before}")
    assert select(server, f"SELECT COUNT(DISTINCT id), SUM(LENGTH(t)) FROM {table}") == [(100, 50_000)]


def test_both_paths_send_text(server):
    load(server, "oltp", recordcount=1, dropdata=True, **NEVER)
    for engine in ("native", "python"):
        with Proxy(server.port) as proxy:
            summary = run(server, "oltp_point_select", engine=engine, **NEVER, **server.properties_at(proxy.port))
        sent = b"".join(proxy.requests.values())
        assert summary.calls["point_select"].keys_found == sent.count(b"\3SELECT c FROM oltp_rows WHERE id = 1") == 1
        assert b"WHERE id = ?" not in sent
    invoke(server, "drop --yes -P oltp")
