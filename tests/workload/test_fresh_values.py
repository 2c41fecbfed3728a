"""A seed repeats kinds, keys and sizes, but no job writes the values of an earlier one."""

import pytest

import ycsbpy
from ycsbpy.ops import Phase
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.workload.registry import make_workload

SMALL = {"seed": 5, "recordcount": 10, "fieldlengthdistribution": "uniform", "minfieldlength": 20}


class Keeping(ycsbpy.MemoryDriver):
    def __init__(self):
        super().__init__()
        self.written = []

    async def insert(self, table, key, values):
        self.written += [(key, name, value) for name, value in values.items()]
        return await super().insert(table, key, values)

    async def update(self, table, key, values):
        self.written += [(key, name, value) for name, value in values.items()]
        return await super().update(table, key, values)


def twice(command, *files, **more):
    first, second = Keeping(), Keeping()
    for driver in (first, second):
        command(*files, driver=driver, properties=SMALL, **more)
    return first.written, second.written


def assert_fresh(first, second):
    assert first
    assert [(key, name, len(value)) for key, name, value in first] == [(k, n, len(value)) for k, n, value in second]
    assert not set(first) & set(second)


@pytest.mark.parametrize("more", [{}, {"shard": "1/2"}])
@pytest.mark.parametrize("command", [ycsbpy.load, ycsbpy.run])
def test_a_repeated_job_writes_other_bytes(command, more):
    assert_fresh(*twice(command, "workloada", operationcount=40, **more))


def test_so_does_a_workload_that_is_used_again():
    workload = make_workload(ycsbpy.make_config(SMALL), 5)
    assert_fresh(*twice(ycsbpy.load, workload=workload))


def test_so_does_a_replay_of_sizes(tmp_path):
    (tmp_path / "trace.csv").write_text("0,key1,4,30,1,set,0\n0,key2,4,40,1,set,0\n")
    assert_fresh(*twice(ycsbpy.replay, tmp_path / "trace.csv"))


def test_the_steps_of_a_search_keep_the_seed_of_values():
    plain, seeded = (make_workload(ycsbpy.make_config(SMALL), 5) for _ in range(2))
    adapt(seeded).set_value_seed(1)
    for copy in (lambda one: one.with_seed(6), lambda one: one.with_inserts_from(20), lambda one: one.for_thread()):
        assert copy(plain).draw(Phase.LOAD, 0).values != copy(seeded).draw(Phase.LOAD, 0).values


def test_valueseed_repeats_the_values():
    first, second = twice(ycsbpy.load, valueseed=0)
    assert first == second
    assert first[0][2] == make_workload(ycsbpy.make_config(SMALL), 5).draw(Phase.LOAD, 0).values["field0"]
