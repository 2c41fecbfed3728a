"""When MySQL and MariaDB acknowledge a write, from the settings and counters that real servers have shown."""

import pytest

from ycsbpy.databases.mysql.durability import DurabilitySettings
from ycsbpy.report.formatting.durability import describe_write_acknowledgement

FLUSH = "innodb_flush_log_at_trx_commit"
USUAL = {FLUSH: "1", "log_bin": "OFF", "sql_log_bin": "ON", "sync_binlog": "1", "flush": "OFF"}
BINLOG = {"log_bin": "ON"}
SEMI_SYNC = {**BINLOG, "rpl_semi_sync_master_enabled": "ON"}
UNKNOWN = "before or after a sync"


def line(engine="InnoDB", variables=(), status=(), **growth):
    writes = DurabilitySettings(engine, USUAL | dict(variables), dict(status))
    return describe_write_acknowledgement(writes.drop_unconfirmed_guarantees(writes.configured_durability(), growth))


@pytest.mark.parametrize(
    ("engine", "variables", "status", "binlog_use", "when"),
    [
        ("InnoDB", {}, {}, 0, "after a sync"),
        ("InnoDB", {FLUSH: "2"}, {}, 0, "before a sync"),
        ("InnoDB", {"innodb_flush_method": "nosync"}, {}, 0, "before a sync"),
        ("InnoDB", {}, {"Innodb_redo_log_enabled": "OFF"}, 0, "before a sync"),
        ("MEMORY", {}, {}, 0, "before a sync"),
        ("MyISAM", {}, {}, 0, "before a sync"),
        ("Aria", {}, {}, 0, UNKNOWN),
        ("MEMORY", BINLOG, {}, 5, "after a sync"),
        ("InnoDB", {**BINLOG, FLUSH: "0"}, {}, 5, "after a sync"),
        ("InnoDB", {**BINLOG, FLUSH: "0"}, {}, 0, UNKNOWN),  # a filter keeps the database out of the log
        ("InnoDB", {**BINLOG, FLUSH: "0", "sql_log_bin": "OFF"}, {}, 5, "before a sync"),
    ],
)
def test_the_engine_and_the_binary_log_decide_about_syncs(engine, variables, status, binlog_use, when):
    assert line(engine, variables, status, binlog_use=binlog_use) == f"{when}, on one server"


@pytest.mark.parametrize(
    ("replicas", "with_replica", "alone", "where"),
    [
        (0, 0, 9, "on one server"),
        (1, 9, 0, "of only the leader, on 2 replicas"),
        (1, 0, 9, "on one server"),  # the replica is frozen
        (1, 4, 5, "on an unknown number of replicas"),
        (0, 4, 5, "on an unknown number of replicas"),
        (1, 0, 0, "on an unknown number of replicas"),
    ],
)
def test_only_commits_that_have_waited_prove_a_replica(replicas, with_replica, alone, where):
    status = {"Rpl_semi_sync_master_clients": str(replicas)}
    told = line("InnoDB", SEMI_SYNC, status, commits_with_replica=with_replica, commits_without_replica=alone)
    assert told.endswith(where)


def test_other_kinds_of_replication_are_unknown():
    lines = [
        line(status={"wsrep_cluster_size": "3"}),
        line(variables={"group_replication_group_name": "a"}),
        line(variables={"aurora_version": "3"}),
        line(variables={"basedir": "/rdsdbbin/mysql-8.0.35.R2/"}),
        line(variables={"version": "8.0.31-google"}),
        line("ndbcluster"),
    ]
    assert all(each.endswith("on an unknown number of replicas") for each in lines)
