"""``ycsbpy load --pre-split`` on a cluster with three stores."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import take_snapshot
from ycsbpy.minicluster import MiniCluster
from ycsbpy.report.document import read_document

if TYPE_CHECKING:
    from pathlib import Path

REGIONS = 64
RECORDS = 20 * REGIONS


def writes_by_store(pd: str, report: Path) -> Counter[int]:
    """Load the table, and count the writes of each store."""
    flags = ["-P", "workloada", "-p", f"recordcount={RECORDS}", "-p", f"tikv.pd={pd}", "--pre-split", str(REGIONS)]
    result = CliRunner().invoke(app, ["load", *flags, "--threads", "16", "--json", str(report)])
    assert result.exit_code == 0, result.output
    writes = Counter[int]()
    for window in read_document(str(report)).phases[0].windows:
        writes.update({store: part.service.total for store, part in window.stores.items()})
    return writes


@pytest.mark.release
def test_a_load_uses_all_stores_equally(tmp_path: Path) -> None:
    with MiniCluster(election_s=5.0) as cluster:  # a busy machine must not move leaders
        cluster.wait_replicated()
        writes = writes_by_store(cluster.pd_address, tmp_path / "report.json")
        assert writes.total() == RECORDS
        assert len(writes) == 3
        assert max(writes.values()) <= 1.3 * RECORDS / 3

        regions = take_snapshot(PdHttp(cluster.endpoints)).regions
        assert sum(region.end > b"usertable:" or not region.end for region in regions) == REGIONS
        writes_by_store(cluster.pd_address, tmp_path / "report.json")  # the Regions exist already
        assert len(take_snapshot(PdHttp(cluster.endpoints)).regions) == len(regions)
