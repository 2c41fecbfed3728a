"""``read_only`` does not bind the administrators of MySQL and MariaDB, but it binds ycsbpy with their accounts."""

import pytest
from mysql_family import MySQL
from serverkit import invoke, said
from servers import MariaDB

import ycsbpy


@pytest.fixture(scope="module", params=[MariaDB, pytest.param(MySQL, marks=pytest.mark.release)], ids=lambda k: k.name)
def replica(request):
    with request.param() as server:
        invoke(server, "load", recordcount=5)
        invoke(server, "load -P oltp", recordcount=10)
        server.sql("SET GLOBAL read_only = 1")
        yield server


@pytest.fixture(autouse=True)
def unchanged(replica):
    def state():
        return [replica.sql(f"CHECKSUM TABLE {name}") for name in replica.sql("SHOW TABLES").split()]

    before = state()
    yield
    assert state() == before


@pytest.mark.parametrize(
    ("command", "exit_code"),
    [
        ("load -p recordcount=9", 2),
        ("load -p recordcount=9 -p dropdata=true --force", 2),
        ("load -p recordcount=9 --table other", 2),
        ("load -P oltp -p recordcount=20 -p dropdata=true", 4),
        ("run -P workloada -p operationcount=20", 2),
        ("run -P workloadc -p operationcount=20 --check-writes", 4),
        ("run -P oltp -p operationcount=5", 1),
        ("drop --yes", 4),
    ],
)
def test_nothing_is_written(replica, command, exit_code):
    assert "read-only" in said(replica, command, exit_code).lower().replace("read only", "read-only")


def test_the_library_is_refused_too(replica):
    with pytest.raises(ycsbpy.errors.UsageError, match="read-only"):
        ycsbpy.load(database="mysql", properties=replica.properties, recordcount=9)


@pytest.mark.parametrize("workload", ["workloadc", "oltp_read_only"])
def test_reads_are_allowed(replica, workload):
    invoke(replica, f"run -P {workload}", operationcount=5)


def test_a_session_variable_allows_temporary_tables(replica):
    scenario = ycsbpy.Scenario("scratch")

    @scenario.operation
    async def work(db, draw):
        await db.sql("CREATE TEMPORARY TABLE IF NOT EXISTS scratch_rows (n int)")

    variable = "transaction_read_only" if isinstance(replica, MySQL) else "tx_read_only"
    properties = replica.properties | {f"mysql.session.{variable}": 0, "ignoremanifest": True}
    assert ycsbpy.run(scenario, database="mysql", properties=properties, operationcount=2).accounting.ok == 2
