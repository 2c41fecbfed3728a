"""A run fails if its heartbeat proves a loss, but not if it only reads from a replica that lags."""

import asyncio

import pytest

from ycsbpy.runner.stop import StopSignal
from ycsbpy.tables import heartbeat
from ycsbpy.tables.table import BenchmarkTable


class Servers:
    def __init__(self):
        self.written = self.read = {}

    async def notes(self, table):
        return dict(self.read)

    async def write_note(self, table, name, text):
        self.written[name] = text

    async def delete_note(self, table, name):
        del self.written[name]


@pytest.mark.parametrize(("is_promoted", "expected"), [(True, [("writes_lost", 3)]), (False, [])])
def test_an_old_heartbeat_proves_a_loss_only_beside_a_later_write(is_promoted, expected, monkeypatch):
    monkeypatch.setattr(heartbeat, "HEARTBEAT_INTERVAL_S", 0)
    servers, problems = Servers(), []
    table = BenchmarkTable(None, servers, "usertable")
    beat = heartbeat.Heartbeat(table, heartbeat.WriterProcessInfo("run"), problems.append, StopSignal())

    async def run():
        await beat.write()
        await beat.register_as_writer()
        servers.read = dict(servers.written)
        await beat.write()
        if is_promoted:
            servers.written = servers.read
        await beat.check_table_intact_and_renew()

    asyncio.run(run())
    assert [(one.kind, one.exit_code) for one in problems] == expected
    assert list(servers.written) == [beat.name]
