"""Passwords and TLS."""

import pytest
from serverkit import invoke
from servers import PASSWORD, MariaDB, PostgreSQL
from shared_servers import on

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
