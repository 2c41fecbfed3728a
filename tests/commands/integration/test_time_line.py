"""The time line of a run in which a store stands still: the slow store, the events, and the recovery."""

from __future__ import annotations

import threading
import time
from itertools import pairwise
from typing import TYPE_CHECKING

import pytest
from faultkit import stopped

from ycsbpy.config import make_config
from ycsbpy.jobs.bench import perform
from ycsbpy.jobs.job import Job
from ycsbpy.minicluster import MiniCluster

if TYPE_CHECKING:
    from ycsbpy.report.document import Document

SECOND = 1_000_000_000
BEFORE_S, STOPPED_S, ALL_S = 4, 5, 14

pytestmark = pytest.mark.long


def run_with_a_stopped_store() -> tuple[Document, int, int]:
    """Return the document of the run, the id of the store, and the time at which it was stopped."""
    with MiniCluster() as cluster:
        cluster.wait_replicated()
        common = {"tikv.pd": cluster.endpoints[0], "recordcount": 1000, "threadcount": 8, "tikv.driver": "native"}
        perform(Job.of("load", "tikv", make_config({**common, "presplit": 6})))
        store = cluster.stores[1].id
        assert store
        stopped_ns = 0

        def stop_for_a_while() -> None:
            nonlocal stopped_ns
            time.sleep(BEFORE_S)
            with stopped(cluster, store):
                stopped_ns = time.time_ns()
                time.sleep(STOPPED_S)

        fault = threading.Thread(target=stop_for_a_while)
        fault.start()
        run = {"target": 300, "operationcount": 0, "maxexecutiontime": ALL_S}
        document = perform(Job.of("run", "tikv", make_config({**common, **run})))
        fault.join()
    return document, store, stopped_ns


def test_a_store_that_stands_still_is_named_and_the_others_stay_fast() -> None:
    document, store, stopped_ns = run_with_a_stopped_store()
    [phase] = document.phases
    own = [event for event in document.events if event.store_id == store and event.kind in ("lost", "back")]
    assert [event.kind for event in own] == ["lost", "back"]
    assert own[0].wall_ns == pytest.approx(stopped_ns, abs=SECOND)
    assert any(event.kind == "leader" for event in document.events)

    fault_ns = stopped_ns - phase.started_wall_ns
    during = [window for window in phase.windows if fault_ns < window.start_ns < fault_ns + STOPPED_S * SECOND]
    others = [part.service for window in during for store_id, part in window.stores.items() if store_id != store]
    assert sum(others[1:], others[0]).value_at_percentile(99) < SECOND / 2

    recovery = phase.recovery
    assert recovery is not None
    assert recovery.first_error_ns == pytest.approx(fault_ns, abs=SECOND)
    rates = [(window.start_ns - fault_ns, window.glance().rate) for window in phase.windows]
    enough = 0.95 * recovery.rate_before
    dip_ns = min((at for at, rate in rates if -SECOND < at < STOPPED_S * SECOND and rate < enough), default=-SECOND)
    back_ns = min(at for (at, rate), (_, after) in pairwise(rates) if at > dip_ns and min(rate, after) >= enough)
    assert recovery.back_ns == pytest.approx(back_ns, abs=SECOND)
