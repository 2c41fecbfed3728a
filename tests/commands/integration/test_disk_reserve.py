"""Commands agree with a real store about its reserve, which is 5 GiB by default."""

import os
from contextlib import closing

import pytest
from click.testing import CliRunner
from processes import until

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import TikvSettings
from ycsbpy.drivers.tikv.pd_directory import PdDirectory
from ycsbpy.errors import UsageError

GIB = 1 << 30
SETTINGS = {"raftstore": {"capacity": "8GiB", "pd-store-heartbeat-tick-interval": "1s"}}


def leave_free(cluster, gib):
    """The store counts the file that holds a part of its reserve as used space."""
    os.truncate(cluster.folder / "store-0/data/space_placeholder_file", int((8 - gib) * GIB))
    with closing(PdDirectory(TikvSettings.from_config(ycsbpy.make_config({"tikv.pd": cluster.pd_address})))) as pd:
        assert until(lambda: any(abs(disk.available / GIB - gib) < 0.2 for disk in pd.disks()), 60)


@pytest.mark.real(only=True)
def test_what_is_possible_on_a_disk_that_fills(tikv_clusters):
    def command(line, exit_code=0):
        result = CliRunner().invoke(app, [*line.split(), "--pd", cluster.pd_address, "-p", "tikv.timeout=20"])
        assert result.exit_code == exit_code, result.output
        return result.output

    with tikv_clusters.own(settings=SETTINGS) as cluster:
        leave_free(cluster, 7)
        assert "5.0 GiB must stay free (TiKV's reserve: storage.reserve-space)" in command(
            "load -p recordcount=3000000", 2
        )
        command("load -P workloada -p tikv.type=txn -p recordcount=10")

        leave_free(cluster, 4)
        for line in ("load", "run"):
            refusal = command(f"{line} -P workloada -p tikv.type=txn -p recordcount=10", 2)
            assert "TiKV refuses transactions below its reserve of 5.0 GiB (storage.reserve-space)" in refusal
        command("run -P workloadc -p tikv.type=txn -p operationcount=10")
        assert "10 keys and its description" in command("drop --yes -p tikv.type=txn")
        command("load -p recordcount=10")

        leave_free(cluster, 2)
        assert "refuses all writes below half of its reserve" in command("drop --yes", 2)
        with pytest.raises(UsageError, match="refuses all writes below half of its reserve"):
            ycsbpy.load(properties={"tikv.pd": cluster.pd_address}, recordcount=10)
