"""What a report says about the writes of MariaDB is true for this table, also when a replica fails."""

import pytest
from processes import until
from servers import MariaDB
from shared_servers import on
from slow_disk import SlowMariaDB

import ycsbpy
from ycsbpy.report.formatting.durability import describe_durability, describe_write_acknowledgement


def setup_of_a_load(server, table):
    properties = {**server.properties, "table": table, "recordcount": 5, "fieldcount": 1, "dropdata": True}
    return ycsbpy.load(database="mysql", **properties).diagnosis.setup


@on(SlowMariaDB)
def test_a_table_in_memory_is_not_synced(server, table):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 VARCHAR(100)) ENGINE=MEMORY")
    assert (
        describe_durability(setup_of_a_load(server, table))
        == "acknowledged before a sync, on one server (ENGINE=MEMORY)"
    )


class WithBinlog(MariaDB):
    def commands(self):
        return [[*command, "--log-bin=bin", f"--server-id={self.port}"] for command in super().commands()]

    def set_up(self):
        pass


@pytest.mark.release
def test_a_replica_counts_only_while_the_source_waits_for_it(table):
    with WithBinlog() as source, WithBinlog() as replica:
        source.sql("SET GLOBAL rpl_semi_sync_master_enabled = 1, GLOBAL rpl_semi_sync_master_timeout = 1")
        assert describe_write_acknowledgement(setup_of_a_load(source, table)) == "before a sync, on one server"

        source.sql("SET GLOBAL rpl_semi_sync_master_timeout = 60000")
        replica.sql(
            "SET GLOBAL rpl_semi_sync_slave_enabled = 1;"
            f"CHANGE MASTER TO master_host = '127.0.0.1', master_port = {source.port}, master_user = 'root';"
            "START SLAVE"
        )
        assert until(lambda: source.sql("SHOW STATUS LIKE 'Rpl_semi_sync_master_status'").endswith("ON"))
        assert describe_write_acknowledgement(setup_of_a_load(source, table)) == "before a sync, on 2 replicas"

        source.sql("SET GLOBAL rpl_semi_sync_master_timeout = 1")
        with replica.frozen():
            assert describe_write_acknowledgement(setup_of_a_load(source, table)) == "before a sync, on one server"
