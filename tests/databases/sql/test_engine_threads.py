"""The default number of engine threads on SQL servers."""

import pytest

from ycsbpy.config import make_config
from ycsbpy.drivers.registry import database_of, driver_class, driver_properties
from ycsbpy.processes import shared_limits

pytest.importorskip("asyncmy")
pytest.importorskip("asyncpg")

MYSQL, POSTGRES = {"mysql.host": "127.0.0.1"}, {"pg.host": "127.0.0.1"}


@pytest.fixture
def threads(monkeypatch):
    """A function that applies the rule on a simulated machine. It opens no connection."""

    def choose(properties, clients, *, cores=2, usable=None, workers=1, is_closed_loop_run=True):
        monkeypatch.setattr("os.cpu_count", lambda: cores)
        monkeypatch.setattr(shared_limits, "usable_cores", lambda: usable or cores)
        name = next(iter(properties)).partition(".")[0]
        driver = driver_class(name).from_config(make_config(properties, extra=driver_properties(name)))
        adapter = database_of(driver).create_engine_adapter()
        token = shared_limits.WORKERS_ON_HOST.set(workers)
        try:
            return adapter.default_thread_count(clients, is_closed_loop_run=is_closed_loop_run)
        finally:
            shared_limits.WORKERS_ON_HOST.reset(token)

    return choose


def test_a_few_clients_of_a_local_server_get_a_thread_each(threads):
    assert [threads(MYSQL, clients) for clients in (1, 4, 16, 17, 256)] == [1, 4, 16, 1, 2]
    assert [threads(POSTGRES, clients) for clients in (4, 8, 9, 64)] == [4, 8, 1, 2]
    assert threads({"mysql.socket": "/no/mysql.sock"}, 4) == 4


def test_a_large_machine_has_a_fixed_maximum(threads):
    assert [threads(MYSQL, clients, cores=64) for clients in (64, 256, 4096)] == [64, 16, 64]


def test_workers_divide_the_cores(threads):
    assert [threads(MYSQL, clients, workers=2) for clients in (8, 16)] == [8, 1]


def test_clients_share_a_thread_in_all_other_cases(threads):
    assert threads({"mysql.host": "db.invalid"}, 4) == 1
    assert threads({"tidb.instances": "127.0.0.1:1,127.0.0.1:2"}, 4) == 1
    assert threads(MYSQL, 4, cores=8, usable=4) == 1
    assert threads(MYSQL, 4, is_closed_loop_run=False) == 1
