"""What "Why" says if a real store holds writes back or rejects them, against the store's own counters."""

import re

import pytest
from realcluster import metrics_of

import ycsbpy

pytestmark = pytest.mark.real(only=True)

SLOW_COMPACTION = {
    "rate-bytes-per-sec": "15MB",
    "rate-limiter-auto-tuned": False,
    "defaultcf": {"write-buffer-size": "1MB", "max-bytes-for-level-base": "1MB", "target-file-size-base": "1MB"},
}
LOW_LIMITS = {
    "soft-pending-compaction-bytes-limit": "1KB",
    "hard-pending-compaction-bytes-limit": "1MB",
    "l0-files-threshold": 10_000,
}
SETTINGS = {
    "Full scheduler": {"storage": {"scheduler-pending-write-threshold": "64KB"}},
    "Flow control": {"storage": {"flow-control": LOW_LIMITS}, "rocksdb": SLOW_COMPACTION},
}
INSERTS = {"readproportion": 0, "updateproportion": 0, "insertproportion": 1, "ignoremanifest": True}


def rejections_counted_by(store):
    counts = re.findall(r"^tikv_scheduler_too_busy_total\S* (\d+)", metrics_of(store), re.MULTILINE)
    return sum(map(int, counts))


@pytest.mark.parametrize("title", SETTINGS)
def test_rejected_writes_are_explained(tikv_clusters, title):
    with tikv_clusters.own(settings=SETTINGS[title]) as cluster:
        table = {"tikv.pd": cluster.pd_address, "tikv.type": "txn", "fieldcount": 1, "fieldlength": 20_000}
        # Not a load, because the store would also count the rejections of its checkpoints.
        # Flow control throttles writes before it rejects them, so the run must be long enough.
        summary = ycsbpy.run(properties=table | INSERTS, recordcount=10**5, threads=64, duration=40, check=False)
        counted = rejections_counted_by(cluster.stores[0])
    assert summary.attempts.failed.get("server_is_busy", 0) == pytest.approx(counted, rel=0.1)
    # If the store rejects all writes for a while, the first finding is that outage, and its cause comes next.
    causes = [(one.rule, one.title) for one in summary.findings if one.rule != "disruption"]
    assert causes[:1] == [("busy_stores", title)], ycsbpy.table(summary)
