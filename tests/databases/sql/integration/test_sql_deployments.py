"""SQL servers as people have them: with other people's tables, schemas, few rights, limits and balancers."""

import json
from contextlib import ExitStack

import pytest
from balancer import balancer
from serverkit import invoke, notes, session_on, started
from servers import MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy.ops import Operation, OpKind


@pytest.fixture(params=[MariaDB, PostgreSQL], ids=lambda kind: kind.name)
def server(request, shared_servers):
    return shared_servers.of(request.param)


SMALL = {"recordcount": 12, "operationcount": 40, "fieldcount": 1}
MIXED = {"readproportion": 0.4, "updateproportion": 0.3, "scanproportion": 0.2, "insertproportion": 0.1}


def refusal(server, command, code=2, /, **properties):
    (line,) = [line for line in invoke(server, command, code, **properties).stderr.splitlines() if "ycsbpy: " in line]
    return line


def tables_like(server, table):
    found = server.sql(f"SELECT table_name FROM information_schema.tables WHERE table_name LIKE '%{table}%'")
    return sorted(found.split())


def user_with(server, name, rights, table):
    """Return the properties of a new user who has only these rights on the table, and on the notes if they exist."""
    server.sql(f"CREATE USER {name}; GRANT {rights} ON {table} TO {name}; ")
    server.sql(f"GRANT {rights} ON ycsbpy_notes TO {name}")
    return {f"{server.database}.user": name}


# -- tables that somebody else made


@pytest.mark.parametrize(
    ("key", "field"),
    [("CHAR(64)", "CHAR(120)"), ("VARCHAR(30)", "TEXT"), ("BYTES", "BYTES"), ("VARCHAR(64)", "PADDED")],
)
@pytest.mark.each_value_once
def test_columns_of_other_types_return_what_was_written(server, table, key, field):
    own = {"BYTES": "VARBINARY(100)", "PADDED": "BINARY(120)"}
    if server.database == "pg":
        own = {"BYTES": "BYTEA", "PADDED": "CHAR(101)"}
    server.sql(f"CREATE TABLE {table} (YCSB_KEY {own.get(key, key)} PRIMARY KEY, FIELD0 {own.get(field, field)})")
    checked = {**SMALL, "table": table, "dataintegrity": True}
    invoke(server, "load -p batch.size=5", **checked)
    invoke(server, "run", **checked, **MIXED)
    invoke(server, "run -P workloada -p batch.size=4", **checked)
    invoke(server, "verify data", table=table)
    with session_on(server, table, fieldcount=1) as session:
        session.insert(table, b"a", {"field0": b"\\x41"})
        scanned = session.scan(table, b"a", 1)
        (batched,) = session.finish(session.driver.batch_read(table, [Operation(0, OpKind.READ, b"a")]))
    assert (scanned.keys, scanned.rows, batched.row) == ([b"a"], [{"field0": b"\\x41"}], {"field0": b"\\x41"})


@pytest.mark.parametrize(
    ("columns", "command", "reason"),
    [
        ("YCSB_KEY BIGINT PRIMARY KEY, FIELD0 TEXT", "load", "for YCSB_KEY, which needs VARCHAR"),
        ("YCSB_KEY BIGINT PRIMARY KEY, FIELD0 TEXT", "run -P workloadc", "for YCSB_KEY, which needs VARCHAR"),
        ("YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 INT", "load", "for field0, which needs VARCHAR"),
        ("YCSB_KEY VARCHAR(10) PRIMARY KEY, FIELD0 TEXT", "load", "holds 10 bytes in YCSB_KEY, but keys have up to 23"),
        ("YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT, owner INT NOT NULL", "load", "needs a value for owner"),
    ],
)
def test_a_table_that_cannot_hold_the_records_is_refused_first(server, table, columns, command, reason):
    server.sql(f"CREATE TABLE {table} ({columns})")
    assert reason in refusal(server, command, table=table, **SMALL)
    assert server.sql(f"SELECT count(*) FROM {table}") == "0"
    assert not notes(server, table)


def test_a_table_without_a_primary_key_gets_no_record_twice(server, table):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64), FIELD0 TEXT)")
    assert "has no primary key" in invoke(server, "load", table=table, **SMALL).stderr
    invoke(server, "run -P workloada", table=table, **SMALL)
    assert "add the key" in refusal(server, "load", table=table, **SMALL)
    assert server.sql(f"SELECT count(*) FROM {table}") == "12"


def test_a_unique_key_beside_another_primary_key(server, table):
    server.sql(f"CREATE TABLE {table} (id SERIAL PRIMARY KEY, YCSB_KEY VARCHAR(64) UNIQUE, FIELD0 TEXT)")
    for command in ("load", "load", "run -P workloada"):
        invoke(server, command, table=table, **SMALL)
    assert server.sql(f"SELECT count(*) FROM {table}") == "12"


# -- names


@pytest.mark.release
def test_a_table_in_a_schema_with_its_notes(server, table):
    server.sql(f"CREATE SCHEMA {table}")
    invoke(server, "load", table=f"{table}.{table}", **SMALL)
    invoke(server, "run -P workloada -p operationcount=20", table=f"{table}.{table}")
    assert tables_like(server, table) == [table]
    assert server.sql(f"SELECT count(*) FROM {table}.{table}") == "12"
    assert server.sql(f"SELECT DISTINCT about FROM {table}.ycsbpy_notes") == table
    invoke(server, "drop --yes", table=f"{table}.{table}")
    assert tables_like(server, table) == []


def test_both_names_of_a_table_have_one_description(server, table):
    invoke(server, "load", table=table, **SMALL)
    schema = "public" if server.database == "pg" else "test"
    assert "12 of 12" in invoke(server, "verify data", table=f"{schema}.{table}").output


@pytest.mark.release
def test_a_table_with_a_dot_in_its_name_comes_before_a_schema(server, table):
    assert f"there is no schema {table}" in invoke(server, "load", table=f"{table}.t", **SMALL).stderr
    server.sql(f"CREATE SCHEMA {table}; CREATE TABLE {table}.t (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT)")
    invoke(server, "run -P workloada -p operationcount=20", table=f"{table}.t")
    invoke(server, "load -p dropdata=true", table=f"{table}.t", **SMALL)
    assert tables_like(server, table) == [f"{table}.t"]
    assert server.sql(f"SELECT count(*) FROM {table}.t") == "0"


@pytest.mark.parametrize("workload", ["workloada", "workloadc", "workloadd"])
def test_a_run_on_no_table_creates_none(server, table, workload):
    assert f"no such table: {table}" in refusal(server, f"run -P {workload}", 1, table=table)
    assert tables_like(server, table) == []


def test_a_verification_of_no_table_counts_what_is_missing(server, table):
    invoke(server, "load", table=table, **SMALL)
    server.sql(f"DROP TABLE {table}")
    invoke(server, "verify data", 3, table=table)


def test_a_run_that_only_inserts_needs_no_table(server, table):
    invoke(server, "run -p readproportion=0 -p updateproportion=0 -p insertproportion=1", table=table, **SMALL)
    assert server.sql(f"SELECT count(*) FROM {table}") == "40"


# -- rights


@pytest.mark.release
def test_a_user_who_may_not_delete_loads_and_runs(server, table):
    invoke(server, "load", table=table, **SMALL)
    user = user_with(server, table, "SELECT, INSERT, UPDATE", table)
    for command in ("load", "run -P workloada", "run -P workloadd"):
        assert "warning" not in invoke(server, command, table=table, **SMALL, **user).stderr
    with session_on(server, table, fieldcount=1) as session:
        assert not [name for name in session.finish(session.driver.catalog().notes(table)) if "user" in name]
    deletes = "run -p readproportion=0.5 -p updateproportion=0 -p deleteproportion=0.5"
    assert f"grant DELETE on the table {table}" in refusal(server, deletes, table=table, **SMALL, **user)


def test_a_user_who_may_only_read_and_insert_loads_once(server, table):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT)")
    user = user_with(server, table, "SELECT, INSERT", table)
    assert "an insert fails if its record exists" in invoke(server, "load", table=table, **SMALL, **user).stderr
    invoke(server, "run -P workloadc", table=table, **SMALL, **user)
    assert "grant UPDATE on" in refusal(server, "run -P workloada", table=table, **SMALL, **user)
    assert "12 failed" in invoke(server, "load", 1, table=table, **SMALL, **user).stderr


@pytest.mark.release
def test_a_user_who_may_not_create_is_told_so(server, table):
    invoke(server, "load", table=table, **SMALL)
    user = user_with(server, table, "SELECT, INSERT, UPDATE", table)
    assert "grant " in refusal(server, "load", table=f"{table}x", **SMALL, **user)
    assert tables_like(server, table) == [table]
    server.sql(
        f"ALTER TABLE {table} OWNER TO {table}" if server.database == "pg" else f"GRANT DROP ON {table} TO {table}"
    )
    assert "grant CREATE" in refusal(server, "load -p dropdata=true -p fieldlength=101", table=table, **SMALL, **user)
    assert server.sql(f"SELECT count(*) FROM {table}") == "12"
    invoke(server, "load -p dropdata=true", table=table, **SMALL, **user)


def test_a_server_that_only_reads_is_refused_for_writes(server, table, request):
    invoke(server, "load", table=table, **SMALL)
    user = user_with(server, table, "SELECT, INSERT, UPDATE", table)
    if server.database == "pg":
        server.sql(f"ALTER USER {table} SET default_transaction_read_only = on")
    else:
        server.sql("SET GLOBAL read_only = 1")
        request.addfinalizer(lambda: server.sql("SET GLOBAL read_only = 0"))
    assert "is read-only" in refusal(server, "run -P workloada", table=table, **SMALL, **user)
    invoke(server, "run -P workloadc", table=table, **SMALL, **user)


# -- sizes


@pytest.mark.parametrize(
    "shape",
    [
        {"recordcount": 2, "fieldcount": 300, "fieldlength": 40},
        {"recordcount": 2, "fieldcount": 300, "fieldlength": 20},
        {"recordcount": 2, "fieldcount": 150, "fieldlength": 60},
        {"recordcount": 200, "fieldlength": 10_000, "batch.size": 200},
    ],
    ids=["wide", "wide and short", "wide and longer", "large batch"],
)
@pytest.mark.release
def test_wide_records_and_large_batches_load(server, table, shape):
    invoke(server, "load -p dataintegrity=true", table=table, **shape)
    invoke(server, "verify data", table=table)
    invoke(server, "drop --yes", table=table)


@pytest.mark.parametrize(
    ("server", "shape", "reason"),
    [
        (MariaDB, {"fieldcount": 2000, "fieldlength": 1}, "a table has at most"),
        (MariaDB, {"fieldcount": 600}, "600 fields of 100 bytes are too many"),
        (MariaDB, {"fieldlength": 2_000_000}, "raise its max_allowed_packet"),
        (PostgreSQL, {"fieldcount": 2000, "fieldlength": 1}, "a table has at most"),
        (PostgreSQL, {"fieldcount": 600}, "600 fields of 100 bytes are too many"),
    ],
    indirect=["server"],
)
def test_what_no_table_can_hold_is_refused_before_the_old_one_is_dropped(server, table, shape, reason):
    invoke(server, "load", table=table, **SMALL)
    assert reason in refusal(server, "load -p dropdata=true -p recordcount=2", table=table, **shape)
    assert server.sql(f"SELECT count(*) FROM {table}") == "12"


# -- addresses


def test_a_host_with_its_port_and_tls_only_if_the_server_has_it(server, table, tmp_path):
    login = {f"{server.database}.host": server.address, f"{server.database}.sslmode": "prefer"}
    invoke(server, f"load --json {tmp_path}/report.json", table=table, **SMALL, **login)
    driver = json.loads((tmp_path / "report.json").read_text())["driver"]
    assert (driver["address"], driver["tls"], driver["statements"]) == (server.address, "off", "prepared")


def test_a_unix_socket(server, table):
    socket = {"pg.host": server.folder} if server.database == "pg" else {"mysql.socket": server.folder / "data/socket"}
    assert f" at {server.folder}/" in invoke(server, "load --threads 2", table=table, **SMALL, **socket).stderr
    assert server.sql(f"SELECT count(*) FROM {table}") == "12"


BALANCED = {"recordcount": 12, "fieldcount": 1, "dataintegrity": "true"}
IN_A_VALUE = b":field0:"


def update_in_turn(server, table, clients, updates, ways):
    """A slow server keeps a connection busy for longer, and then gets fewer requests. So these tests either have one
    client, or as many updates as connections: taken in turn, each connection then gets one, whatever its speed.
    Only updates are counted, because the checks before a run read some records."""
    invoke(server, "load", table=table, **BALANCED)
    only_updates = {"readproportion": 0, "updateproportion": 1, "operationcount": updates, "native.threads": 1}
    command = f"run -P workloada --ignore-manifest {clients}"  # a note would take a connection's turn
    with started(server, command, table=table, **BALANCED, **only_updates, **ways) as run:
        output, _ = run.communicate()
    assert run.returncode == 0, output


@pytest.mark.parametrize(
    ("clients", "updates"),
    [
        ("--threads 48 --target 100", 48),
        ("--threads 1", 60),
        ("--threads 6 --target 20 -p engine=python", 6),
        ("--threads 1 -p engine=python", 60),
        pytest.param("--threads 6 --workers 3", 9, marks=pytest.mark.long),
    ],
)
@on(MariaDB)
@pytest.mark.release
def test_instances_get_even_load(server, table, clients, updates):
    with ExitStack() as stack:
        instances = [stack.enter_context(balancer(server.port, word=IN_A_VALUE)) for _ in range(3)]
        addresses = {"tidb.instances": ",".join(f"127.0.0.1:{each.port}" for each in instances)}
        update_in_turn(server, table, clients, updates, addresses)
    assert [each.keys[0] for each in instances] == [updates // 3] * 3


@pytest.mark.parametrize(
    ("clients", "updates"),
    [
        ("--threads 48", 48),
        pytest.param("--threads 6 --workers 3", 6, marks=pytest.mark.long),
        pytest.param("--threads 6 --workers 3 -p engine=python", 6, marks=[pytest.mark.long, pytest.mark.release]),
    ],
)
@pytest.mark.each_value_once
@pytest.mark.release
def test_the_servers_behind_a_balancer_get_even_load(server, table, clients, updates):
    with balancer(server.port, ways=3, word=IN_A_VALUE) as front:
        update_in_turn(server, table, f"--target 100 {clients}", updates, server.properties_at(front.port))
    assert front.keys == [updates // 3] * 3
