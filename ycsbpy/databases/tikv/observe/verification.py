"""Functions that verify the replication and the balance of any TiKV cluster.

    from ycsbpy.cluster import Playground, verify_balance, verify_replication

    with Playground(kv=3) as playground:
        assert verify_replication(playground.endpoints, timeout_s=60).good
        new = [store.store_id for store in playground.scale_out(2)]
        result = verify_balance(playground.endpoints, new_stores=new)
        print(result.why or "balanced", result.verdict.spreads)

By default, a cluster must become balanced within ``BALANCED_WITHIN_S`` seconds, and stay so for ``STABLE_S`` seconds.

A failed check does not raise an exception. The ``VerificationResult`` has the problem (``why``), possible causes
(``verdict.hints``) and the state of the cluster (``snapshot``). ``ClusterError`` is raised if PD does not respond.
"""

from __future__ import annotations

import math
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.health import balance, replication, with_moves_first, with_reads
from ycsbpy.databases.tikv.observe.leader_reads import probe_region_leaders
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import fetch_topology_of_key_range, take_snapshot, with_current_stores
from ycsbpy.databases.tikv.observe.waiting import wait_for

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from ycsbpy.databases.tikv.observe.health import Verdict
    from ycsbpy.databases.tikv.observe.snapshot import Snapshot
    from ycsbpy.databases.tikv.observe.waiting import VerificationResult

BALANCED_WITHIN_S = 300.0
STABLE_S = 10.0
REST_S = 60.0
"""The seconds without any Region move after which PD counts as done with balancing. If moves are needed, PD starts them
within seconds."""


def verify_replication(
    pd: PdHttp | Sequence[str],
    *,
    timeout_s: float = 0.0,
    progress: Callable[[Snapshot, Verdict], None] = lambda _picture, _verdict: None,
    notify: Callable[[str], None] = lambda _line: None,
) -> VerificationResult:
    """Check that every Region is fully replicated, and that its leader serves reads.

    PD must report ``max-replicas`` voters for each Region, on different stores that are Up. Then one key of each Region
    is read through its leader. The returned object has the results of these reads in ``verdict.reads``.

    - ``pd``: a playground's ``endpoints``, or the addresses (host:port) of any PD.
    - ``timeout_s``: how long to retry a failing check; 0 checks once.
    - ``notify``: receives progress messages on a large cluster.
    """
    http = _pd_client(pd)
    fetch_snapshot = partial(take_snapshot, http, notify=notify)

    def judge(snapshot: Snapshot) -> Verdict:
        verdict = replication(snapshot)
        return _check_leaders_serve_reads(http, snapshot, verdict, notify) if verdict.good else verdict

    return wait_for(fetch_snapshot, judge, timeout_s=timeout_s, progress=progress)


def verify_balance(
    pd: PdHttp | Sequence[str],
    *,
    new_stores: Collection[int] = (),
    tolerance: float | None = None,
    timeout_s: float = BALANCED_WITHIN_S,
    stable_s: float = STABLE_S,
    rest_s: float = math.inf,
    progress: Callable[[Snapshot, Verdict], None] = lambda _picture, _verdict: None,
    notify: Callable[[str], None] = lambda _line: None,
) -> VerificationResult:
    """Wait until the Regions are balanced across the stores, then test one read from each Region's leader.

    - ``new_stores``: the ids of stores that must hold Regions.
    - ``tolerance``: the largest allowed difference between the stores' Region counts, as a fraction of their mean. By
      default there is no limit, because PD balances by its own score.
    - ``stable_s``: how long the cluster must stay balanced with no Region moving.
    - ``timeout_s``: how long to keep checking.
    - ``rest_s``: give up early if the cluster is unbalanced and no Region has moved for this long.
    """

    def judge(snapshot: Snapshot) -> Verdict:
        return balance(snapshot, new_stores=new_stores, tolerance=tolerance)

    http = _pd_client(pd)
    fetch_snapshot = partial(take_snapshot, http, notify=notify)
    result = wait_for(
        fetch_snapshot,
        judge,
        timeout_s=max(timeout_s, stable_s),
        stable_s=stable_s,
        rest_s=rest_s,
        progress=lambda snapshot, verdict: progress(snapshot, with_moves_first(verdict, snapshot, new_stores)),
        glance=partial(with_current_stores, http),
    )
    if not result.good:
        return result
    return replace(result, verdict=_check_leaders_serve_reads(http, result.snapshot, result.verdict, notify))


def _check_leaders_serve_reads(
    pd: PdHttp, snapshot: Snapshot, verdict: Verdict, notify: Callable[[str], None]
) -> Verdict:
    return with_reads(
        verdict,
        probe_region_leaders(snapshot, partial(fetch_topology_of_key_range, pd), pd.tls, notify=notify),
        snapshot,
    )


def _pd_client(pd: PdHttp | Sequence[str]) -> PdHttp:
    return pd if isinstance(pd, PdHttp) else PdHttp(tuple(pd))
