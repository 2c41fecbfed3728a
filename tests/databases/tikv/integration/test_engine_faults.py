"""The native engine while stores and PD fail: it continues as soon as there are new leaders, and never reports a wrong
result of a write.

``bench/bench_faults.py`` measures how long that takes, also with a real PD and TiKV.
"""

from __future__ import annotations

import shutil
import time
from typing import TYPE_CHECKING

import pytest
from faultkit import FAULTS, Load, can_cut_off, leaders, moved_away, slow_dns
from pdhelp import still_leaders
from processes import until

from ycsbpy.minicluster import MiniCluster

if TYPE_CHECKING:
    from collections.abc import Iterator

PATIENCE_S = 60.0


@pytest.fixture(scope="module")
def cluster() -> Iterator[MiniCluster]:
    with MiniCluster(region_heartbeat_s=1.0) as made:
        made.wait_replicated()
        still_leaders(made.pd_address)
        yield made


@pytest.mark.parametrize("txn", [False, True], ids=["raw", "txn"])
@pytest.mark.parametrize(
    "fault",
    [
        pytest.param(name, marks=() if name in ("a store is killed", "PD hangs") else pytest.mark.long)
        for name in FAULTS
    ],
)
@pytest.mark.each_value_once
@pytest.mark.in_ci_with(fault=["a store is killed", "PD hangs"])
def test_it_goes_on(cluster: MiniCluster, fault: str, *, txn: bool) -> None:
    if fault == "a store is cut off" and not can_cut_off():
        pytest.skip(f"dropping packets: {'the system does not allow it' if shutil.which('nft') else 'nft is missing'}")
    cluster.wait_replicated()
    (victim,) = set(leaders(cluster))
    with Load(cluster.pd_address, txn=txn, records=200) as load:
        assert until(lambda: load.succeeded(0) > 100, PATIENCE_S)
        with FAULTS[fault](cluster, victim):
            if "store" in fault:
                assert until(lambda: moved_away(cluster, victim), PATIENCE_S)
            moment = time.monotonic()
            needs_pd = txn and "PD" in fault  # for timestamps
            assert needs_pd or until(lambda: load.succeeded(moment) > 10 * load.clients, PATIENCE_S)
        moment = time.monotonic()
        assert until(lambda: load.succeeded(moment) > load.clients, PATIENCE_S)
    ended = load.summary.accounting
    assert ended.failed == 0, load.summary.errors
    lost_answers = 0 if txn else load.clients  # what became of a transaction can be found out later
    assert ended.unknown <= lost_answers, load.summary.errors


@pytest.mark.release
def test_slow_dns_delays_only_one_store() -> None:
    ended = slow_dns(rate=100, clients=100, hold_s=2).ended
    assert 0 < ended.failed < ended.ok
