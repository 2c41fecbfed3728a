"""What "Why" says if a real store holds writes back or rejects them, against the store's own counters."""

import re

import pytest
from realcluster import metrics_of

import ycsbpy

pytestmark = pytest.mark.real(only=True)

SMALL_FILES = {
    "defaultcf": {"write-buffer-size": "1MB", "max-bytes-for-level-base": "1MB", "target-file-size-base": "1MB"}
}
SLOW_DISK = {"rate-bytes-per-sec": "5MB", "rate-limiter-auto-tuned": False}
# TiKV rejects a share of the writes that grows with the logarithm of the debt, from the soft limit to the hard one.
# It delays writes if there are many memtables or files in level 0, which would be a second cause.
REJECT_WITHOUT_DELAY = {
    "soft-pending-compaction-bytes-limit": "2B",
    "hard-pending-compaction-bytes-limit": "1000PB",
    "memtables-threshold": 10_000,
    "l0-files-threshold": 10_000,
}
SETTINGS = {
    "Full scheduler": {"storage": {"scheduler-pending-write-threshold": "64KB"}},
    "Flow control": {"storage": {"flow-control": REJECT_WITHOUT_DELAY}, "rocksdb": SMALL_FILES},
}
INSERTS = {"readproportion": 0, "updateproportion": 0, "insertproportion": 1, "ignoremanifest": True}


def overload(tikv_clusters, settings, counter):
    """Insert into a store with these settings. Return the summary, and the sum of one of the store's counters."""
    with tikv_clusters.own(settings=settings) as cluster:
        table = {"tikv.pd": cluster.pd_address, "tikv.type": "txn", "fieldcount": 1, "fieldlength": 20_000}
        # Not a load, because the store would also count its checkpoints.
        summary = ycsbpy.run(properties=table | INSERTS, recordcount=10**5, threads=64, duration=15, check=False)
        values = re.findall(rf"^{counter}\S* (\S+)", metrics_of(cluster.stores[0]), re.MULTILINE)
    return summary, sum(map(float, values))


def causes(summary):
    """If the store serves no write for a while, the first finding is that outage, and its cause comes next."""
    return [(one.rule, one.title) for one in summary.findings if one.rule != "disruption"]


@pytest.mark.parametrize("title", SETTINGS)
def test_rejected_writes_are_explained(tikv_clusters, title):
    summary, rejected = overload(tikv_clusters, SETTINGS[title], "tikv_scheduler_too_busy_total")
    assert summary.attempts.failed.get("server_is_busy", 0) == pytest.approx(rejected, rel=0.1)
    assert causes(summary)[:1] == [("busy_stores", title)], ycsbpy.table(summary)


def test_delayed_writes_are_explained(tikv_clusters):
    settings = {"rocksdb": SMALL_FILES | SLOW_DISK}
    summary, delayed_s = overload(tikv_clusters, settings, "tikv_scheduler_throttle_duration_seconds_sum")
    (insert,) = summary.diagnosis.breakdowns
    assert insert.of("throttle") * insert.count / 1e9 == pytest.approx(delayed_s, rel=0.15)
    assert causes(summary)[:1] == [("compaction_debt", "Compaction debt")], ycsbpy.table(summary)
