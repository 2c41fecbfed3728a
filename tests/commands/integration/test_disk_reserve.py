"""Commands agree with a real store about its reserve, which is 5 GiB by default."""

from contextlib import closing

import pytest
from click.testing import CliRunner
from processes import until

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.errors import UsageError

GIB = 1 << 30
FORCED = "load -p recordcount=1 -p tikv.timeout=3 --force --ignore-manifest"


def restart(cluster, gib):
    """Give the store another capacity, of which it uses 1.3 GiB by itself. It measures its disk when it starts."""
    cluster.kill_store(0)
    cluster._settings["raftstore"]["capacity"] = f"{gib}GiB"
    cluster.restart_store(0)
    with closing(PdDirectory(TikvSettings.from_config(ycsbpy.make_config({"tikv.pd": cluster.pd_address})))) as pd:
        assert until(lambda: any(disk.capacity == gib * GIB for disk in pd.disks()), 120)


@pytest.mark.real(only=True)
def test_what_is_possible_on_a_disk_that_fills(tikv_clusters):
    def command(line, exit_code=0):
        result = CliRunner().invoke(app, [*line.split(), "--pd", cluster.pd_address])
        assert result.exit_code == exit_code, result.output
        return result.output

    raftstore = {"capacity": "8GiB", "pd-store-heartbeat-tick-interval": "1s"}
    with tikv_clusters.own(settings={"raftstore": raftstore}) as cluster:
        assert "5 GiB must stay free (TiKV's reserve: storage.reserve-space)" in command(
            "load -p recordcount=3000000", 2
        )
        command("load -P workloada -p tikv.type=txn -p recordcount=10")
        command("load -p tikv.type=txn -p recordcount=1 -p keyprefix=b:user --ignore-manifest")

        restart(cluster, 6)
        for line in ("load", "run"):
            refusal = command(f"{line} -P workloada -p tikv.type=txn -p recordcount=10", 2)
            assert "TiKV rejects transactions below its reserve of 5 GiB (storage.reserve-space)" in refusal
        command("run -P workloadc -p tikv.type=txn -p operationcount=10")
        assert "disk_full" in command(f"{FORCED} -p tikv.type=txn", 1)
        assert "the old versions of 10 keys stay" in command("drop --yes -p tikv.type=txn")
        command("drop --yes --all-keys -p tikv.type=txn")
        command("load -p recordcount=10")

        restart(cluster, 3)
        assert "rejects all writes below half of its reserve" in command("drop --yes", 2)
        assert "disk_full" in command(FORCED, 1)
        with pytest.raises(UsageError, match="rejects all writes below half of its reserve"):
            ycsbpy.load(properties={"tikv.pd": cluster.pd_address}, recordcount=10)
