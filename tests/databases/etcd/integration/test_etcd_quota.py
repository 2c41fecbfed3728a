"""No job fills etcd up to its quota, at which all its clients would lose their writes."""

import pytest
from serverkit import invoke
from servers import Etcd

import ycsbpy
from ycsbpy.errors import UsageError

pytestmark = pytest.mark.long

BATCHES = {"batch.size": 20, "threadcount": 4}


class SmallEtcd(Etcd):
    def commands(self):
        return [[*command, "--quota-backend-bytes", 16 * 2**20] for command in super().commands()]


@pytest.fixture
def etcd():
    with SmallEtcd() as server:
        yield server
        assert server.cli("put", "application", "still writes") == "OK"


def test_a_load_that_cannot_fit_is_refused(etcd, tmp_path):
    """Its values have 9 MB, but they take twice as much in etcd."""
    (tmp_path / "file").write_text("force=true")
    assert "--quota-backend-bytes" in invoke(etcd, f"load -P {tmp_path}/file", 2, recordcount=9000).stderr
    with pytest.raises(UsageError, match="rejects all writes at 16 MiB"):
        ycsbpy.load(database="etcd", properties=etcd.properties, recordcount=9000)
    assert etcd.cli("get", "", "--prefix", "--keys-only") == ""
    # At full speed, so small a quota can be within three polls, and then the watch stops the load.
    invoke(etcd, "load --target 1000", recordcount=5000, **BATCHES)
    invoke(etcd, "load", 2, recordcount=5000, table="second")
    forced = invoke(etcd, "load --force --target 10 --duration 0.1", 1, recordcount=5000, table="second")
    assert "Check overridden" in forced.stderr


def test_a_run_stops_before_its_revisions_fill_the_quota(etcd):
    invoke(etcd, "load", recordcount=100)
    # At full speed, one late poll on a busy machine would be enough to fill so small a quota.
    result = invoke(etcd, "run -P workloada --duration 5m --target 2000", 4, **BATCHES)
    assert "Disk almost full" in result.output
    invoke(etcd, "run -P workloadc", operationcount=20)
