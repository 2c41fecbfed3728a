"""Real servers that pause or end their connections: only the latter may have lost writes."""

import time

import pytest
from servers import MariaDB, PostgreSQL, Redis

import ycsbpy
from ycsbpy.runner.stop import StopSignal

TIMEOUTS = {
    Redis: {"redis.read_timeout": "500ms", "redis.pool_size": 0},
    PostgreSQL: {"pg.timeout": "500ms"},
    MariaDB: {"mysql.timeout": "500ms"},
}


def cut_connections(server):
    if isinstance(server, Redis):
        server.cli("client", "kill", "type", "normal")
    elif isinstance(server, PostgreSQL):
        others = "backend_type = 'client backend' AND pid <> pg_backend_pid()"
        server.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE {others}")
    else:
        with server.killed():
            pass


def run_with(server, table, fault, **arguments):
    """Run workload A, cause the fault once it has begun, and stop it when operations succeed again."""
    common = {"database": server.database, "properties": server.properties | TIMEOUTS[type(server)], "table": table}
    ycsbpy.load("workloada", recordcount=20, **{**common, "properties": server.properties})
    stop, fault_ends_s = StopSignal(), []

    def steer(progress):
        if not fault_ends_s:
            began_s = time.monotonic()
            fault()
            fault_ends_s.append(progress.seconds + time.monotonic() - began_s)
        elif progress.seconds > fault_ends_s[0] + 1 and progress.throughput:
            stop.request()

    limits = {"allowerrors": "100%", "allowmisses": "100%", "maxexecutiontime": 120}
    return ycsbpy.run("workloada", threads=4, target=100, stop=stop, on_progress=steer, **common, **limits, **arguments)


@pytest.mark.long
@pytest.mark.in_ci_with(kind=[Redis])
@pytest.mark.parametrize("kind", TIMEOUTS)
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.parametrize("is_cut", [False, True])
def test_a_pause_is_no_sign_of_a_failover_and_hides_none(kind, engine, is_cut, table):
    with kind() as server:

        def fault():
            with server.frozen():
                time.sleep(1.5)
            if is_cut:
                time.sleep(1)
                cut_connections(server)

        summary = run_with(server, table, fault, engine=engine)
    assert (summary.engine, any(one.error == "timeout" for one in summary.errors)) == (engine, True)
    assert ("writes_not_checked" in {one.kind for one in summary.problems}) == is_cut
