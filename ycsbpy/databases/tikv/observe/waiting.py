"""Repeats a check until it has passed for long enough, or until a timeout.

The clock and the sleep function are parameters, so tests run without real delays.
"""

from __future__ import annotations

import math
import time
from array import array
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.databases.tikv.observe.health import Verdict
    from ycsbpy.databases.tikv.observe.snapshot import Snapshot

SNAPSHOT_INTERVAL_S = 2.0
POLL_INTERVAL_WHILE_REBALANCING_S = 15.0
"""The interval between full cluster snapshots while PD is moving Regions.

A balance check cannot pass until the moves end, so these snapshots only show progress and can be infrequent.
"""
PD_POLL_BACKOFF_FACTOR = 10
"""The minimum pause between two fetches of all Regions, as a multiple of the last fetch's duration. This limits the
load on PD."""


@dataclass(frozen=True, slots=True)
class VerificationResult:
    """The result of verifying a cluster's replication or balance.

    - ``snapshot``, ``verdict``: the last state of the cluster that was checked, and the result of that check.
    - ``stable``: whether the check kept passing for the required time.
    - ``waited_s``: the seconds spent waiting for the result.
    - ``at_rest_s``: normally 0. If the verification gave up early because PD had stopped moving Regions, the seconds
      since the last move.
    """

    snapshot: Snapshot
    verdict: Verdict
    stable: bool
    waited_s: float
    at_rest_s: float = 0.0

    @property
    def good(self) -> bool:
        """Whether the check passed, and kept passing for the required time."""
        return self.verdict.good and self.stable

    @property
    def why(self) -> str:
        """One sentence on why the cluster failed the verification; empty if it passed."""
        if self.good:
            return ""
        if not self.verdict.findings:
            return "the check passed, but not for long enough"
        rest = f", and nothing has moved for {self.at_rest_s:.0f} s" if self.at_rest_s else ""
        return self.verdict.findings[0].text + rest


def wait_for(
    look: Callable[[], Snapshot],
    judge: Callable[[Snapshot], Verdict],
    *,
    timeout_s: float,
    stable_s: float = 0.0,
    rest_s: float = math.inf,
    every_s: float = 0.5,
    progress: Callable[[Snapshot, Verdict], None] = lambda _picture, _verdict: None,
    now: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], object] = time.sleep,
    glance: Callable[[Snapshot], Snapshot] | None = None,
) -> VerificationResult:
    """Poll a cluster until a check has passed for ``stable_s`` seconds with no Region moving.

    Give up after ``timeout_s``, or earlier if the check fails and PD has moved no Region for ``rest_s``. Raises
    ``ClusterError`` if PD is unreachable when the time is up.

    The callbacks are:

    - ``look``: fetches the full state of the cluster.
    - ``judge``: checks a fetched state. It is called at least once.
    - ``glance``: an optional, cheaper fetch that skips the list of Regions. It is used for most polls, but never for
      the final result.
    """
    begun = moved_at = now()
    good_since: float | None = None
    last_fingerprint: object = None
    last: VerificationResult | None = None
    poller = _ClusterStatePoller(look, glance, now)
    while True:
        problem: ClusterError | None = None
        ends_at = min(begun + timeout_s, moved_at + rest_s if good_since is None else good_since + stable_s)
        try:
            snapshot, is_whole = poller.poll(None if now() >= ends_at else last)
        except ClusterError as error:
            problem, good_since = error, None
        else:
            verdict = judge(snapshot)
            fingerprint = timeout_s > 0 and _region_layout_fingerprint(snapshot)  # a single check compares nothing
            moved, last_fingerprint = fingerprint != last_fingerprint, fingerprint
            if moved or snapshot.operators:
                moved_at = now()
            if not verdict.good:
                good_since = None
            elif good_since is None or moved:
                good_since = now()
            stable = good_since is not None and now() - good_since >= stable_s
            last = VerificationResult(snapshot, verdict, stable, now() - begun)
            progress(snapshot, verdict)
            if not is_whole:
                sleep(max(0.0, min(every_s, ends_at - now())))
                continue
            if last.good:
                return last
            if not verdict.good and now() - moved_at >= rest_s:
                return replace(last, at_rest_s=now() - moved_at)
        left = timeout_s - (now() - begun)
        if left <= 0:
            if problem is not None or last is None:
                raise problem or ClusterError("PD does not respond")
            return last
        sleep(min(every_s, left))


@dataclass(slots=True)
class _ClusterStatePoller:
    """Polls PD, choosing between a full snapshot and a cheap refresh of the stores and operators."""

    fetch_full_snapshot: Callable[[], Snapshot]
    refresh_stores_callback: Callable[[Snapshot], Snapshot] | None
    now: Callable[[], float]
    fetched_at: float = 0.0
    fetch_duration_s: float = 0.0
    region_counts_per_store: list[tuple[int, int]] | None = None

    def poll(self, last: VerificationResult | None) -> tuple[Snapshot, bool]:
        """Fetch the cluster's state from PD. Return the snapshot, and whether its list of Regions is fresh.

        Listing Regions is expensive, so the list may be reused from ``last``. Pass ``None`` to force a fresh list.
        """
        began = self.now()
        if self.refresh_stores_callback is not None and last is not None:
            pause = max(
                POLL_INTERVAL_WHILE_REBALANCING_S if last.snapshot.operators else SNAPSHOT_INTERVAL_S,
                PD_POLL_BACKOFF_FACTOR * self.fetch_duration_s,
            )
            is_outdated = (
                not last.verdict.good or _region_counts_per_store(last.snapshot) != self.region_counts_per_store
            )
            if not is_outdated or began - self.fetched_at < pause:
                return self.refresh_stores_callback(last.snapshot), False
        snapshot = self.fetch_full_snapshot()
        self.fetched_at = self.now()
        self.fetch_duration_s, self.region_counts_per_store = (
            self.fetched_at - began,
            _region_counts_per_store(snapshot),
        )
        return snapshot, True


def _region_layout_fingerprint(snapshot: Snapshot) -> object:
    """Return a compact value that changes whenever a Region splits, moves or changes its leader."""
    hashes = array("q", (hash((each.id, each.conf_ver, each.version, each.leader)) for each in snapshot.regions))
    return hashes, _region_counts_per_store(snapshot)


def _region_counts_per_store(snapshot: Snapshot) -> list[tuple[int, int]]:
    return [(store.regions, store.leaders) for store in snapshot.tikv_stores]
