"""The operations on a key keep their order."""

import asyncio
import json
import threading

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from ycsbpy.commands.replay import prepare_trace_replay
from ycsbpy.config import make_config
from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.jobs.execute import run_job
from ycsbpy.ops import Operation, OpKind
from ycsbpy.workload.key_order import PerKeySequencer


@seed(1)
@settings(max_examples=100, deadline=None)
@given(st.lists(st.tuples(st.integers(0, 5), st.sampled_from([b"a", b"b"]), st.booleans()), min_size=10))
def test_no_operation_passes_a_conflicting_one_and_the_first_never_waits(steps):
    order = PerKeySequencer()
    places, taken = [order.new_client_handle() for _ in range(6)], {}
    for client, key, writes in steps:
        places[client].enqueue_operation(
            Operation(0, OpKind.DELETE if writes else OpKind.READ, key)
        )  # also if it was waiting
        taken.pop(client, None)
        taken[client] = (key, writes)
        before = {b"a": [], b"b": []}
        for other, (its_key, it_writes) in taken.items():
            if not before[its_key] or it_writes or any(before[its_key]):
                assert places[other].is_blocked_by_earlier_ops == bool(before[its_key])
            before[its_key].append(it_writes)
    for place in places:
        place.finish_operation()
    assert not order.last


def test_reads_run_together():
    order = PerKeySequencer()
    places = [order.new_client_handle() for _ in range(4)]
    for place, kind in zip(places, [OpKind.INSERT, OpKind.READ, OpKind.SCAN, OpKind.UPDATE], strict=True):
        place.enqueue_operation(Operation(0, kind, b"a"))
    places[0].finish_operation()
    assert [place.is_blocked_by_earlier_ops for place in places[1:]] == [False, False, True]


class SlowInserts(MemoryDriver):
    async def insert(self, *arguments):
        for _ in range(5):
            await asyncio.sleep(0)
        return await super().insert(*arguments)


class Blocking(MemoryTables, SyncDriver):
    """Two inserts end only together, so the operations between them have been taken by then."""

    name = "blocking"
    from_config = open = close = None
    pair = threading.Barrier(2, timeout=60)
    lock = threading.Lock()  # the first insert makes the table

    def insert(self, *arguments):
        self.pair.wait()
        with self.lock:
            return super().insert(*arguments)


@pytest.mark.parametrize("driver", [SlowInserts, Blocking])
@pytest.mark.parametrize("target", [0, 1_000_000])
def test_a_replay_with_many_clients_finds_what_it_has_written(tmp_path, driver, target):
    kinds = ("insert", "update", "read", "delete")
    lines = [json.dumps({"kind": kind, "key": f"k{key}", "size": 3}) for key in range(50) for kind in kinds]
    (tmp_path / "trace").write_text("\n".join(lines))
    config = make_config({"threadcount": 16, "target": target})
    with prepare_trace_replay(tmp_path / "trace", "memory", config, driver=driver()) as job:
        document = run_job(job)
    assert document.phases[0].accounting.ok == 200
    if driver is SlowInserts and not target:
        assert "operations waited for an earlier one on their key" in "".join(document.warnings)
