"""ycsbpy uses the rows that go-ycsb was recorded to load into TiKV, and loads the same ones."""

import pytest
from stored_rows import RECORDS, SHAPE, TikvRows, recorded

import ycsbpy
from ycsbpy.errors import UsageError

AS_GO_YCSB = {**SHAPE, "profile": "go-ycsb"}


def columns(rows):
    """go-ycsb writes the two columns in any order."""
    return {key: {row[: len(row) // 2], row[len(row) // 2 :]} for key, row in rows.items()}


def test_its_rows_are_read_here(cluster):
    TikvRows(cluster, "restored").write(recorded("tikv")["rows"])
    reads = {"table": "restored", "pd": cluster.pd_address, "operationcount": RECORDS, **SHAPE}
    reads["requestdistribution"] = "sequential"
    assert ycsbpy.run("workloadc", profile="go-ycsb", **reads).accounting.ok == RECORDS
    assert ycsbpy.run("workloadc", **reads).accounting.ok == RECORDS
    with pytest.raises(UsageError, match="was loaded with the keys of go-ycsb"):
        ycsbpy.run("workloadc", profile="ycsb", **reads)
    ycsbpy.load("workloadc", **reads)
    assert len(TikvRows(cluster, "restored").read()) == RECORDS


@pytest.mark.parametrize("driver", ["native", "python"])
def test_the_same_rows_are_loaded_here(cluster, driver):
    table = f"as_go_ycsb_{driver}"
    ycsbpy.load("workloada", table=table, pd=cluster.pd_address, **AS_GO_YCSB, **{"tikv.driver": driver})
    assert columns(TikvRows(cluster, table).read()) == columns(recorded("tikv")["rows"])
