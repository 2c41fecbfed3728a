"""ycsbpy and go-ycsb read and check each other's data. ``GO_YCSB_PROGRAM`` must contain the path of its program.

``test_rows_of_go_ycsb.py`` needs only a recording."""

import pytest
from go_ycsb import go_ycsb, needs_go_ycsb
from serverkit import invoke

pytestmark = [needs_go_ycsb, pytest.mark.long]
RECORDS = 200
SHARED = {"recordcount": RECORDS, "operationcount": RECORDS, "threadcount": 4, "dataintegrity": "true"}
COMPLETE = f"{RECORDS} of {RECORDS} records are there"


def test_what_go_ycsb_loads_is_checked_updated_and_dropped_here(server, table):
    theirs = {**server.properties, **SHARED, "table": table}
    assert go_ycsb("load", server.database, "workloada", theirs)["INSERT"] == RECORDS
    ours = {**SHARED, "table": table, "profile": "go-ycsb"}
    invoke(server, "run -P workloada", **ours)
    assert COMPLETE in invoke(server, "verify data", **ours).stdout
    invoke(server, "drop --yes", table=table)
    assert COMPLETE not in invoke(server, "verify data", 3, **ours).stdout


def test_what_is_loaded_here_is_checked_and_updated_by_go_ycsb(server, table):
    ours = {**SHARED, "table": table, "profile": "go-ycsb"}
    invoke(server, "load -P workloada", **ours)
    invoke(server, "run -P workloada", **ours)
    # go-ycsb's zipfian also asks for one record behind the last.
    theirs = {**server.properties, **SHARED, "table": table, "requestdistribution": "sequential"}
    assert go_ycsb("run", server.database, "workloadc", theirs) == {"READ": RECORDS, "TOTAL": RECORDS}

    # go-ycsb takes some missing records for a success, so let it change all of them. Its values are then found here.
    # It writes all fields, because its updates on etcd lose the others.
    updates = {"readproportion": 0, "updateproportion": 1, "writeallfields": "true"}
    counts = go_ycsb("run", server.database, "workloada", {**theirs, **updates, "dataintegrity": "false"})
    assert counts == {"UPDATE": RECORDS, "TOTAL": RECORDS}
    invoke(server, "verify data", 3, **ours)
