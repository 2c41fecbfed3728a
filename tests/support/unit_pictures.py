"""Two small snapshots for tests: a healthy cluster, and one with a missing replica."""

from __future__ import annotations

from dataclasses import replace

from ycsbpy.databases.tikv.observe.snapshot import PeerFacts, RegionFacts, Snapshot, StoreFacts

__all__ = ["GOOD", "WRONG"]

GOOD = Snapshot(
    {store: StoreFacts(store, f"127.0.0.1:{20160 + store}", regions=1) for store in (1, 2, 3)},
    (RegionFacts(10, peers=tuple(PeerFacts(100 + store, store) for store in (1, 2, 3)), leader=1),),
    schedulers=("balance-region-scheduler",),
)
WRONG = replace(GOOD, regions=(replace(GOOD.regions[0], peers=GOOD.regions[0].peers[:2]),))
