"""What the counters of etcd's members prove about their syncs."""

import pytest

from ycsbpy.databases.etcd.counters import _detect_durability


def member(syncs, log_bytes=2384, version="3.5.5"):
    return {
        "etcd_disk_wal_fsync_duration_seconds_count": str(syncs),
        "etcd_disk_wal_write_bytes_total": str(log_bytes),
        "Put": "140",
        "server_version": version,
    }


@pytest.mark.parametrize(
    ("voters", "syncs"),
    [
        ([member(12)], True),
        ([member(2)], False),
        ([member(4, 1.40308504e08)], False),
        ([member(2) | {"Put": "0"}], None),
        ([member(12), member(12), member(2)], None),
        ([member(12), {}, {}], None),
        ([member(12, version="3.4.20")], None),
        ([member(12, version="3.5.4")], None),
        ([member(12, version="3.4.21")], True),
        ([member(12, version="3.5.40")], True),
        ([member(12, version="3.4.16")] * 3, True),
    ],
)
def test_a_sync_is_promised_only_if_each_voter_shows_it(voters, syncs):
    assert _detect_durability(voters).syncs is syncs
