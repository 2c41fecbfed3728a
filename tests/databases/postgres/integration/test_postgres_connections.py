"""PostgreSQL's conventions on real servers and both paths: sessions, TLS, logins, several hosts, and Pgpool-II."""

import asyncio
from urllib.parse import quote

import pytest
from click.testing import CliRunner
from postgres_standby import Pgpool, WithStandby
from processes import reserved_port
from scenariokit import perform
from servers import PASSWORD, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.databases.postgres.hosts import HostSelector
from ycsbpy.databases.postgres.login import ServerRoleMismatchError
from ycsbpy.databases.postgres.settings import PostgresSettings
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.errors import ClusterError

pytestmark = pytest.mark.long
both_paths = pytest.mark.parametrize("engine", ["native", "python"])
WITHOUT_NOTES = {"ignoremanifest": True}
"""For other users than ``bench`` on the shared secured server. They would own the notes, which ``bench`` needs."""


def load(url, table, engine, **properties):
    """Load two records, and return the summary."""
    properties |= {"table": table, "recordcount": 2, "engine": engine, "diagnosis": False}
    summary = ycsbpy.load("workloada", database=url, properties=properties)
    assert summary.accounting.ok == 2
    return summary


def add_witness(server, table, expression):
    """Create a table whose rows note the value of an expression in the session that inserts them."""
    fields = ", ".join(f"field{number} text" for number in range(10))
    server.sql(f"""CREATE FUNCTION {table}() RETURNS text LANGUAGE sql AS $$ SELECT ({expression})::text $$;
        CREATE TABLE {table} (ycsb_key text PRIMARY KEY, {fields}, witness text DEFAULT {table}());
        GRANT ALL ON {table} TO public""")


def witnessed(server, table):
    return server.sql(f"SELECT DISTINCT witness FROM {table}")


def add_rules(server, *rules):
    """The first rule that fits counts."""
    file = server.folder / "rules"
    file.write_text("\n".join([*rules, file.read_text()]))
    server.sql("SELECT pg_reload_conf()")


@on(PostgreSQL)
@both_paths
def test_options_choose_the_schema_whose_table_is_dropped(server, table, engine, monkeypatch):
    url = f"postgres://{server.address}/postgres"
    load(url, table, engine)
    server.sql(f"CREATE SCHEMA {table}; INSERT INTO {table} (ycsb_key) VALUES ('kept')")
    monkeypatch.setenv("PGOPTIONS", f"-c search_path={table}")
    load(url, table, engine, dropdata=True)
    assert server.sql(f"SELECT (SELECT count(*) FROM public.{table}), count(*) FROM {table}.{table}") == "3|2"


@on(PostgreSQL)
@both_paths
def test_the_session_gets_the_options_of_the_url(server, table, engine, monkeypatch):
    add_witness(server, table, "current_setting('application_name') || current_setting('work_mem')")
    monkeypatch.setenv("PGAPPNAME", "loser")
    monkeypatch.setenv("PGHOST", str(server.folder))
    load(f"postgres://:{server.port}/postgres?application_name=app&options=-c%20work_mem%3D7MB", table, engine)
    assert witnessed(server, table) == "app7MB"


@on(PostgreSQL, fixture="secured")
@both_paths
@pytest.mark.parametrize(
    ("options", "rejected", "uses_tls"),
    [("?sslmode=prefer", "hostssl", "false"), ("", "hostnossl", "true")],
    ids=["prefer", "unset"],
)
@pytest.mark.release
def test_a_server_that_refuses_one_choice_about_tls_gets_the_other(secured, table, engine, options, rejected, uses_tls):
    add_witness(secured, table, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")
    secured.sql(f"CREATE USER {table} SUPERUSER")
    add_rules(secured, f"{rejected} all {table} 127.0.0.1/32 reject")
    load(f"postgres://{table}@{secured.address}/postgres{options}", table, engine, **WITHOUT_NOTES)
    assert witnessed(secured, table) == uses_tls


@on(PostgreSQL, fixture="secured")
@both_paths
def test_variables_demand_tls_and_a_bound_login(secured, table, engine, monkeypatch):
    """The server accepts the bound login only with the hash of its certificate."""
    variables = {"PGSSLMODE": "verify-full", "PGSSLROOTCERT": secured.pem("ca"), "PGCHANNELBINDING": "require"}
    variables |= {"PGSSLCERT": secured.pem("client"), "PGSSLKEY": secured.pem("client-key")}
    for name, text in variables.items():
        monkeypatch.setenv(name, text)
    url = f"postgres://bench:{quote(PASSWORD, safe='')}@{secured.address}/postgres?require_auth=scram-sha-256"
    load(url, table, engine)
    with pytest.raises(ClusterError, match="offers no SCRAM login over TLS"):
        load(f"postgres://root@{secured.address}/postgres", table, engine)
    with pytest.raises(ClusterError, match="certificate is not accepted"):
        load(f"{url}&host=localhost&hostaddr=127.0.0.1", table, engine)


@on(PostgreSQL, fixture="secured")
def test_a_setting_of_tls_that_the_engine_lacks_is_honoured_in_python(secured, table):
    add_witness(secured, table, "SELECT version FROM pg_stat_ssl WHERE pid = pg_backend_pid()")
    url = f"postgres://{secured.address}/postgres?sslmode=require&ssl_max_protocol_version=TLSv1.2"
    assert "pg.ssl_max_protocol_version" in load(url, table, "auto", **WITHOUT_NOTES).why_python
    assert witnessed(secured, table) == "TLSv1.2"


@on(PostgreSQL)
def test_a_login_that_is_not_allowed_is_refused(server, table):
    with pytest.raises(ClusterError, match=r'asks for the authentication method "none", which pg\.require_auth'):
        load(f"postgres://{server.address}/postgres?require_auth=!none", table, "auto")


# -- several servers


@on(WithStandby)
@both_paths
@pytest.mark.release
def test_the_host_that_writes_is_found(server, table, engine):
    with reserved_port() as dead:
        hosts = f"127.0.0.1:{dead},{server.standby.address},{server.address}"
        load(f"postgres://{hosts}/postgres?target_session_attrs=read-write", table, engine)


@on(WithStandby)
def test_each_host_has_its_reason(server):
    with reserved_port() as dead:
        url = f"postgres://127.0.0.1:{dead},{server.address}/postgres?target_session_attrs=standby"
        done = CliRunner().invoke(app, ["run", url, "-P", "workloadc"])
    assert done.exit_code == 4
    assert f"{dead}: nothing listens there; {server.address}: it is not standby" in " ".join(done.stderr.split())


def verify_on_both_paths(url, table):
    for engine in ("native", "python"):
        words = ["verify", "data", url, "--table", table, "--threads", "2", "-p", f"engine={engine}"]
        done = CliRunner().invoke(app, words)
        assert done.exit_code == 0, done.output


@on(WithStandby)
def test_checks_read_the_primary_among_hosts_that_share_the_load(server, table):
    hosts = f"{server.standby.address},{server.address}"
    with server.standby.lagging():  # it will not even have the table
        load(f"postgres://{server.address}/postgres", table, "auto")
        verify_on_both_paths(f"postgres://{hosts}/postgres?load_balance_hosts=random", table)


@on(WithStandby)
@pytest.mark.release
def test_checks_read_the_primary_behind_pgpool(server, table):
    with Pgpool(server) as pgpool, server.standby.lagging():
        load(f"postgres://{pgpool.address}/postgres", table, "auto")
        verify_on_both_paths(f"postgres://{pgpool.address}/postgres", table)


@on(PostgreSQL, fixture="secured")
def test_direct_tls_names_the_version_that_it_needs(secured, table):
    url = f"postgres://{secured.address}/postgres?sslnegotiation=direct"
    if int(secured.sql("SHOW server_version_num")) >= 170000:
        load(url, table, "auto", **WITHOUT_NOTES)
    else:
        with pytest.raises(ClusterError, match=r"sslnegotiation=direct needs PostgreSQL 17"):
            load(url, table, "auto", **WITHOUT_NOTES)


@on(PostgreSQL, fixture="secured")
def test_a_scenario_that_the_engine_cannot_connect_gets_a_remedy(secured):
    with pytest.raises(ClusterError, match=r"a scenario needs .* pg.ssl_max_protocol_version; leave that setting out"):
        perform(secured, lambda db: db.sql("SELECT 1"), **{"pg.ssl_max_protocol_version": "TLSv1.2"})


def test_hosts_of_the_wrong_role_take_no_turn():
    properties = {"pg.host": "primary,a,b", "pg.load_balance_hosts": "random", "pg.target_session_attrs": "standby"}
    hosts = HostSelector(PostgresSettings.from_config(make_config(properties, extra=driver_properties("pg"))), str)

    async def log_in(attempt):
        if attempt.server.host == "primary":
            raise ServerRoleMismatchError(attempt.target_session_attrs)
        return attempt.server.host

    async def connect_six():
        return [await hosts.connect(log_in) for _ in range(6)]

    assert sorted(asyncio.run(connect_six())) == ["a", "a", "a", "b", "b", "b"]
