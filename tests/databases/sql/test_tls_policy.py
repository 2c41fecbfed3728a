"""When MySQL and PostgreSQL use TLS if the user has not said so, and who gets a password without it."""

import dataclasses
import shutil

import pytest

from ycsbpy.config import make_config
from ycsbpy.databases.common.tls import verification_level
from ycsbpy.databases.sql.tls_policy import crosses_network
from ycsbpy.drivers.registry import driver_class, driver_properties
from ycsbpy.errors import PropertyError

pytest.importorskip("asyncmy")
pytest.importorskip("asyncpg")
both = pytest.mark.parametrize("database", ["mysql", "pg"])


def policy(database, settings, *, is_link=False):
    """Return how the first attempt to connect uses TLS, and whether a password may go without it."""
    pairs = (pair.split("=") for pair in settings.split())
    values = {name if "." in name else f"{database}.{name}": text for name, text in pairs}
    config = dataclasses.replace(make_config(values, extra=driver_properties(database)), as_go_ycsb=is_link)
    dialect = driver_class(database).from_config(config).dialect
    login = dialect.login
    if login.needs_tls:
        return f"checks {verification_level(login.tls)}", login.allows_cleartext_password
    tries_tls = dialect.settings.use_tls_per_attempt[0] if database == "pg" else login.tls is not None
    return "prefers" if tries_tls else "plain", login.allows_cleartext_password


def test_only_loopback_addresses_and_localhost_are_this_machine():
    assert not crosses_network(["localhost", "LOCALHOST", "127.0.0.1", "127.8.8.8", "::1"])
    for host in ("db", "10.0.0.1", "127.example.com", "localhost.example.com", "fe80::1"):
        assert crosses_network(["localhost", host])


@both
@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("", ("plain", True)),
        ("host=db", ("prefers", False)),
        ("host=db sslmode=prefer", ("prefers", False)),
        ("host=db sslmode=disable", ("plain", True)),
        ("sslrootcert={0}/ca.pem", ("checks name", True)),
        ("host=db sslrootcert={0}/ca.pem", ("checks name", False)),
        ("host=db sslrootcert={0}/ca.pem sslmode=require", ("checks issuer", False)),
        ("sslcert={0}/client.pem sslkey={0}/client-key.pem", ("checks nothing", True)),
    ],
)
def test_the_mode_follows_the_host_and_the_files(database, settings, expected, certificates):
    assert policy(database, settings.format(certificates)) == expected


@pytest.mark.parametrize(
    ("database", "settings", "expected"),
    [
        ("pg", "host=localhost,db", ("prefers", False)),
        ("pg", "host=localhost hostaddr=10.0.0.1", ("prefers", False)),
        ("pg", "host=db hostaddr=127.0.0.1", ("plain", True)),
        ("pg", "host=db sslmode=allow", ("plain", False)),
        ("pg", "host=/run", ("plain", True)),
        ("mysql", "host=db socket=/run/mysql", ("plain", True)),
        ("mysql", "tidb.instances=localhost:1,db:1", ("prefers", False)),
    ],
)
def test_the_addresses_that_are_used_decide(database, settings, expected):
    assert policy(database, settings) == expected


@both
def test_no_public_ca_may_vouch_for_a_certificate_of_any_name(database):
    with pytest.raises(PropertyError, match=f"set {database}.sslrootcert"):
        policy(database, "sslmode=verify-ca")
    assert policy(database, "sslmode=verify-full") == ("checks name", True)


@pytest.mark.parametrize("place", ["variable", "home"])
def test_a_ca_that_libpq_finds_is_a_ca(place, certificates, monkeypatch, tmp_path):
    if place == "variable":
        monkeypatch.setenv("PGSSLROOTCERT", str(certificates / "ca.pem"))
    else:
        monkeypatch.setenv("HOME", str(tmp_path))
        (tmp_path / ".postgresql").mkdir()
        shutil.copy(certificates / "ca.pem", tmp_path / ".postgresql" / "root.crt")
    assert policy("pg", "host=db") == ("checks name", False)
    assert policy("pg", "host=db sslmode=verify-ca") == ("checks issuer", False)
    assert policy("pg", "host=db", is_link=True) == policy("pg", "host=db sslmode=disable") == ("plain", True)


@both
def test_the_link_keeps_the_mode_of_go_ycsb(database):
    assert policy(database, "host=db", is_link=True) == ("plain", True)
    assert policy(database, "host=db sslmode=prefer", is_link=True) == ("prefers", False)
