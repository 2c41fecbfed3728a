"""A load outlasts a server that is read-only for a while, in whichever step that begins."""

import pkgutil

import pytest
from ownershipkit import AppDatabase
from serverkit import notes, said
from servers import MariaDB, PostgreSQL, Redis, set_read_only

from ycsbpy.tables.progress import outage

RETRIES = 5
WAITS = (
    "ycsbpy.tables.progress.outage:_database_responds_within",
    "ycsbpy.tables.scenarios.schema:_SchemaChangeSupervisor._database_responds_before",
    "ycsbpy.runner.retries:InsertRetrier._retry_delay_s",
)
GUARD = "ycsbpy.databases.sql.schema.script_guard:DestructiveSqlGuard"
CHECKPOINTER = "ycsbpy.tables.progress.checkpointer:Checkpointer"
STEPS = {
    "schema": (f"{GUARD}.validate", 2),
    "manifest": (f"{CHECKPOINTER}.store_initial_checkpoint", 1),
    "first batch": ("ycsbpy.jobs.running_job:RunningJob.run_measured_phase", 1),
    "first index": ("ycsbpy.jobs.kinds.scenario_load:run_post_load_hooks", 1),
    "second index": ("ycsbpy.scenario.after_load:call_hook_with_db", 2),
    "last checkpoint": ("ycsbpy.tables.scenarios.step_checkpoints:MultiStepLoadCheckpointer.mark_load_complete", 1),
}
"""The function, and the number of its call, before which the server becomes read-only."""


@pytest.fixture(scope="module", params=[MariaDB, PostgreSQL], ids=lambda kind: kind.name)
def own_server(request):
    with request.param() as running:
        yield running


@pytest.fixture
def app(own_server):
    with AppDatabase(own_server) as database:
        if database.is_mysql:  # root may always write
            database.sql(f"CREATE USER {database.name}; GRANT ALL ON {database.name}.* TO {database.name}")
            database.properties["mysql.user"] = database.name
        yield database
        set_read_only(own_server, is_on=False)


@pytest.fixture
def spell(monkeypatch):
    """Makes a server read-only from a call until the load has retried several times. Returns the retries."""
    monkeypatch.setattr(outage, "_INITIAL_RETRY_DELAY_S", 0.001)

    def before_call(path, number, calls, action):
        function = pkgutil.resolve_name(path)

        def counted(*given, **named):
            calls.append(path)
            if len(calls) == number:
                action()
            return function(*given, **named)

        monkeypatch.setattr(path.replace(":", "."), counted)

    def begin(server, path, number):
        retries = []
        before_call(path, number, [], lambda: set_read_only(server, is_on=True))
        for wait in WAITS:
            before_call(wait, RETRIES, retries, lambda: set_read_only(server, is_on=False))
        return retries

    return begin


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.in_ci_with(step=["schema", "second index"])
@pytest.mark.each_value_once
def test_oltp(app, spell, step):
    retries = spell(app.server, *STEPS[step])
    said(app, "load -P oltp --workers 1 --threads 1", tables=2, recordcount=10)
    assert len(retries) >= RETRIES
    for table in ("oltp_rows", "oltp_rows2"):
        assert f"{table}_k" in app.sql(f"SHOW INDEX FROM {table}" if app.is_mysql else "SELECT * FROM pg_indexes")
    assert "all 20 rows" in said(app, "verify data -P oltp")
    said(app, "drop -P oltp --yes")
    assert not app.tables()


def test_a_server_that_is_read_only_from_the_start_is_not_waited_for(app):
    set_read_only(app.server, is_on=True)
    assert "retrying" not in said(app, "load -P oltp --workers 1", 4, recordcount=10)


@pytest.mark.parametrize("workload", ["workloada", "leaderboard"])
@pytest.mark.parametrize("method", ["store_initial_checkpoint", "store_final_checkpoint"])
@pytest.mark.each_value_once
def test_the_metadata_on_redis(spell, workload, method):
    with Redis() as server:
        retries = spell(server, f"{CHECKPOINTER}.{method}", 1)
        assert "not stored" not in said(server, f"load -P {workload} --workers 1", table="t", recordcount=10)
        assert len(retries) >= RETRIES
        assert "" in notes(server, "t")
        assert "complete" in said(server, f"load -P {workload} --resume", table="t")
