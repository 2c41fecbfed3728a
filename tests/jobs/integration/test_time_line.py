"""The time line of a run in which a store stands still: the slow store, the events, and the recovery.

In a live run, the figures of a recovery depend on the machine, so ``test_recovery.py`` tests them."""

from __future__ import annotations

import threading
import time
from typing import TYPE_CHECKING

import pytest
from faultkit import stopped

from ycsbpy.config import make_config
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.job import Job
from ycsbpy.measure.progress import NullObserver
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
        run_job(Job.from_config("load", "tikv", make_config({**common, "presplit": 6})))
        store = cluster.stores[1].id
        assert store
        stopped_ns, is_due = 0, threading.Event()

        class Clock(NullObserver):
            def progress(self, progress) -> None:
                if progress.elapsed_ns >= BEFORE_S * SECOND:
                    is_due.set()

        def stop_for_a_while() -> None:
            nonlocal stopped_ns
            assert is_due.wait(120)
            stopped_ns = time.time_ns()
            with stopped(cluster, store):
                time.sleep(STOPPED_S)

        fault = threading.Thread(target=stop_for_a_while)
        fault.start()
        run = {"target": 300, "operationcount": 0, "maxexecutiontime": ALL_S}
        document = run_job(Job.from_config("run", "tikv", make_config({**common, **run})), observer=Clock())
        fault.join()
    return document, store, stopped_ns


@pytest.mark.release
def test_a_store_that_stands_still_is_named_and_has_the_slow_requests() -> None:
    document, store, stopped_ns = run_with_a_stopped_store()
    [phase] = document.phases
    own = [event for event in document.events if event.store_id == store and event.kind in ("lost", "back")]
    assert [event.kind for event in own] == ["lost", "back"]
    assert own[1].wall_ns >= stopped_ns + STOPPED_S * SECOND
    assert any(event.kind == "leader" for event in document.events)

    waits = [part.service.max_ns for window in phase.windows for each, part in window.stores.items() if each == store]
    assert max(waits) >= SECOND
    assert phase.recovery is not None
    assert phase.recovery.first_error_ns is not None
