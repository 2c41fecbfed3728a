"""What the work cost a real store, against the kernel's counters of its whole process."""

import os
from pathlib import Path

import pytest

import ycsbpy

RECORD_BYTES = 2000
INSERTS = {"readproportion": 0, "updateproportion": 0, "insertproportion": 1, "operationcount": 0, "threadcount": 32}

pytestmark = [
    pytest.mark.real(only=True),
    pytest.mark.skipif(not Path("/proc/self/io").exists(), reason="it needs the counters of Linux"),
]


def cpu_s_and_written_bytes(pid):
    ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    io = dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), int(io["write_bytes"])


@pytest.mark.parametrize(
    ("titan", "subcompactions"), [(False, 1), (True, 1), (False, 3)], ids=["rocksdb", "titan", "subcompactions"]
)
def test_the_cost_agrees_with_the_kernel(tikv_clusters, titan, subcompactions):
    rocksdb = {
        "max-background-jobs": 4,
        "max-sub-compactions": subcompactions,
        "titan": {"enabled": titan},
        "defaultcf": {"write-buffer-size": "16MB", "titan": {"min-blob-size": "1KB"}},
    }
    with tikv_clusters.own(settings={"rocksdb": rocksdb}) as cluster:
        table = {"tikv.pd": cluster.pd_address, "recordcount": 100, "fieldcount": 1, "fieldlength": RECORD_BYTES}
        ycsbpy.load("workloada", **table)
        pid = cluster.stores[0].process.pid
        cpu_before_s, written_before = cpu_s_and_written_bytes(pid)
        summary = ycsbpy.run("workloada", maxexecutiontime=60, target=4000, **INSERTS, **table)
        cpu_after_s, written_after = cpu_s_and_written_bytes(pid)
        has_blobs = any(cluster.folder.glob("store-0/data/db/titandb/*.blob"))
    inserted, written = summary.accounting.ok * RECORD_BYTES, written_after - written_before
    assert inserted > 300e6, "the machine is too busy"
    assert has_blobs == titan
    assert summary.store_cost == {
        "cpu_ns_per_operation": pytest.approx((cpu_after_s - cpu_before_s) * 1e9 / summary.accounting.ok, rel=0.1),
        "disk_mb_s": pytest.approx(written / 1e6 / summary.seconds, rel=0.1),
        "write_amplification": pytest.approx(written / inserted, rel=0.1),
        "data_growth_bytes": pytest.approx(0.9 * inserted, rel=0.25),  # the size is up to 10 s old
    }, summary.diagnosis.stores[0].figures
