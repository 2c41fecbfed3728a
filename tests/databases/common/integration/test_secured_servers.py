"""Passwords and TLS."""

import pytest
from serverkit import invoke
from servers import PASSWORD, MariaDB, MongoDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.errors import ClusterError

pytestmark = pytest.mark.long


@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.each_value_once
def test_a_load_and_a_run_work_and_show_no_password(secured, table, engine, tmp_path):
    records = {"table": table, "recordcount": 20, "engine": engine}
    invoke(secured, "load -P workloada --threads 4", **records)
    result = invoke(secured, f"run -P workloada -v --json {tmp_path}/report.json", **records, operationcount=20)
    assert PASSWORD not in result.output + (tmp_path / "report.json").read_text()


def test_a_wrong_password_is_one_line(secured, table):
    result = invoke(secured, "load", 4, table=table, recordcount=1, **{secured.password_property: "mistaken"})
    assert "mistaken" not in result.output
    assert result.stderr.splitlines()[-1].startswith("ycsbpy: cannot connect to ")


def test_a_certificate_of_another_authority_is_refused(secured, table):
    other = {secured.ca_property: secured.pem("other-ca"), **secured.impatient}
    assert "certificate" in invoke(secured, "load", 4, table=table, recordcount=1, **other).stderr


@on(MariaDB, PostgreSQL, fixture="secured")
def test_sslmode_prefer_uses_the_tls_that_a_server_has(secured, table):
    """The server lets this user in only with TLS."""
    invoke(secured, "load", table=table, recordcount=1, **{f"{secured.database}.sslmode": "prefer"})


@on(MariaDB, PostgreSQL, MongoDB, fixture="secured")
def test_a_server_that_requires_tls_gets_a_hint(secured, table):
    plain = {name: value for name, value in secured.properties.items() if "ssl" not in name and "tls" not in name}
    if secured.database == "mongodb":
        plain["mongodb.url"], hint = f"mongodb://{secured.address}", "add tls=true"
    else:
        plain[f"{secured.database}.sslmode"], hint = "disable", f"set {secured.database}.sslmode=require"
    with pytest.raises(ClusterError, match=hint):
        ycsbpy.load(database=secured.database, properties=plain | secured.impatient, table=table, recordcount=1)
