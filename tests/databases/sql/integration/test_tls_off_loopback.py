"""Real SQL servers that count as another machine get TLS if they have it, and no password without it."""

import shutil
from itertools import product

import pytest
from mysql_family import MySQL
from servers import PASSWORD, MariaDB, PostgreSQL, ProgramError, eventually, output_of
from shared_servers import on

import ycsbpy
from ycsbpy.errors import ClusterError, PropertyError

pytestmark = pytest.mark.long
both_paths = pytest.mark.parametrize("engine", ["native", "python"])


class MySQLWithoutTls(MySQL):
    name = "mysql-without-tls"

    def commands(self):
        return [[*super().commands()[0], "--tls-version="]]


@pytest.fixture(autouse=True)
def _off_loopback(monkeypatch):
    monkeypatch.setattr("ycsbpy.databases.sql.tls_policy._is_loopback", lambda _host: False)


def load(server, table, engine, **login):
    """Load two records with no other TLS settings than these, and return what the report says about TLS."""
    properties = {name: text for name, text in server.properties.items() if name.endswith((".port", ".db"))}
    properties |= {f"{server.database}.{name}": text for name, text in login.items()}
    properties |= {"table": table, "recordcount": 2, "engine": engine, "ignoremanifest": True}
    summary = ycsbpy.load("workloada", database=server.database, properties=properties, save="load.json")
    assert (summary.accounting.ok, summary.engine) == (2, engine)
    return ycsbpy.read_document("load.json").driver["tls"]


@pytest.fixture(autouse=True)
def _own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def add_cleartext_user(server, name):
    server.sql(f"CREATE USER {name} SUPERUSER PASSWORD '{PASSWORD}'")
    rules = server.folder / "rules"
    rules.write_text(f"host all {name} 127.0.0.1/32 password\n{rules.read_text()}")
    loaded = server.sql("SELECT pg_conf_load_time()")
    server.sql("SELECT pg_reload_conf()")
    eventually(lambda: server.sql("SELECT pg_conf_load_time()") != loaded)
    return {"user": name, "password": PASSWORD}


@on(PostgreSQL, fixture="secured")
@both_paths
def test_postgresql_gets_a_cleartext_password_over_the_tls_that_it_offers(secured, table, engine):
    login = add_cleartext_user(secured, table)
    assert load(secured, table, engine, **login) == load(secured, table, engine, **login, sslmode="allow") == "on"


@on(PostgreSQL)
@both_paths
def test_postgresql_without_tls_gets_a_cleartext_password_only_with_disable(server, table, engine):
    login = add_cleartext_user(server, table)
    for mode in ({}, {"sslmode": "prefer"}, {"sslmode": "allow"}):
        with pytest.raises(ClusterError, match=r"pg\.sslmode=disable"):
            load(server, table, engine, **login, **mode)
    assert load(server, table, engine, **login, sslmode="disable") == "off"


@on(PostgreSQL, MariaDB)
@both_paths
def test_a_server_without_tls_still_works(server, table, engine):
    assert load(server, table, engine) == "off"


@on(MySQL)
@both_paths
def test_mysql_gets_the_tls_that_it_offers(server, table, engine):
    server.sql(f"CREATE USER {table} IDENTIFIED BY 'pw' REQUIRE SSL; GRANT ALL ON test.* TO {table}")
    assert load(server, table, engine, user=table, password="pw") == "on"


@on(MySQLWithoutTls)
@both_paths
def test_mysql_without_tls_gets_the_password_for_its_key_only_with_disable(server, table, engine, monkeypatch):
    from ycsbpy.databases.mysql.driver import MysqlAdapter

    async def forget_passwords(*_):  # after the driver has logged in
        server.sql("FLUSH PRIVILEGES")

    login = {"user": "bench", "password": PASSWORD}
    monkeypatch.setattr(MysqlAdapter, "prepare_to_connect", forget_passwords)
    server.sql("FLUSH PRIVILEGES")
    if engine == "native":  # the driver gets in by the server's cache, so it is the engine that must refuse
        load(server, table, "python", **login, sslmode="disable")
    with pytest.raises(ClusterError, match=r"mysql\.sslmode=disable"):
        load(server, table, engine, **login)
    assert load(server, table, engine, **login, sslmode="disable") == "off"


@on(MySQL)
@both_paths
def test_the_certificate_of_a_new_mysql_needs_verify_ca(server, table, engine):
    login = {"user": "bench", "password": PASSWORD, "sslrootcert": server.folder / "data" / "ca.pem"}
    for host in ("127.0.0.1", "localhost"):
        with pytest.raises(ClusterError, match=r"mismatch.*mysql\.sslmode=verify-ca"):
            load(server, table, engine, **login, host=host)
    assert load(server, table, engine, **login, sslmode="verify-ca") == "on"


@pytest.fixture
def root_certificate(tmp_path, monkeypatch):
    """The path at which libpq looks for a CA."""
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".postgresql").mkdir()
    return tmp_path / ".postgresql" / "root.crt"


@on(PostgreSQL, fixture="secured")
@pytest.mark.parametrize("ca", [None, "ca", "other-ca"])
def test_postgresql_accepts_the_certificates_that_psql_accepts(secured, table, root_certificate, ca):
    """The server's certificate is for 127.0.0.1, and not for localhost."""

    def succeeds(connect, *arguments, **settings):
        try:
            connect(*arguments, **settings)
        except ProgramError, ClusterError, PropertyError:
            return False
        return True

    if ca:
        shutil.copy(secured.pem(ca), root_certificate)
    for host, mode in product(("127.0.0.1", "localhost"), ("require", "verify-ca", "verify-full", None)):
        meant = mode or ("verify-full" if ca else "prefer")
        place = f"host={host} hostaddr=127.0.0.1 port={secured.port} user=root dbname=postgres sslmode={meant}"
        ours = succeeds(load, secured, table, "native", host=host, hostaddr="127.0.0.1", sslmode=mode)
        assert ours == succeeds(output_of, "psql", place, "--no-psqlrc", "-c", "SELECT 1"), place


@on(PostgreSQL)
def test_a_server_without_tls_names_the_ca_that_demands_it(server, table, root_certificate, certificates):
    shutil.copy(certificates / "ca.pem", root_certificate)
    with pytest.raises(ClusterError, match=r"root\.crt.*pg\.sslmode=prefer"):
        load(server, table, "native")
    assert load(server, table, "native", sslmode="prefer") == "off"
