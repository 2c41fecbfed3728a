"""Absent keys, blind updates, key lengths, follower reads and old checked values, on the embedded cluster."""

from collections import Counter
from dataclasses import replace
from functools import partial
from uuid import uuid4

import pytest

import ycsbpy
from ycsbpy.config import WorkloadSettings, make_config
from ycsbpy.errors import NotSupportedError, PropertyError
from ycsbpy.minicluster import MiniCluster
from ycsbpy.ops import Phase
from ycsbpy.workload.core import CoreWorkload

DRIVERS = pytest.mark.parametrize("driver", ["native", "python"])


def failures(summary):
    return [problem.title for problem in summary.problems if problem.exit_code]


def new_table(cluster, driver="native", kind="raw", **more):
    properties = {"tikv.pd": cluster.pd_address, "tikv.driver": driver, "tikv.type": kind, "table": uuid4().hex}
    return properties | {"recordcount": 20, "operationcount": 100, "fieldcount": 3, "seed": 1} | more


@DRIVERS
def test_absent_keys_are_answers_but_missing_records_still_fail(cluster, driver):
    table = new_table(cluster, driver, absentreadfraction=0.3, minkeylength=23, maxkeylength=99)
    assert failures(ycsbpy.run("workloadc", properties=table)) == ["Records not found"]
    ycsbpy.load("workloadc", properties=table, dataintegrity=True)
    summary = ycsbpy.run("workloadc", properties=table, dataintegrity=True)
    assert 15 < summary.by_kind["READ_ABSENT"].ok == 100 - summary.by_kind["READ"].ok < 45
    assert not failures(summary)
    assert not failures(ycsbpy.run("workloadc", properties=table | {"batch.size": 4}, dataintegrity=True))


@DRIVERS
@pytest.mark.parametrize("kind", ["raw", "txn"])
@pytest.mark.parametrize("batch", [1, 5])
def test_blind_updates_write_whole_records_without_reading(cluster_for, driver, kind, batch):
    table = new_table(
        cluster_for(kind), driver, kind, operationcount=20, requestdistribution="sequential", dataintegrity=True
    )
    run = partial(ycsbpy.run, properties=table | {"batch.size": batch})
    summary = run(readproportion=0, updateproportion=1, blindupdates=True)
    assert summary.by_kind["UPDATE" if batch == 1 else "BATCH_UPDATE"].ok == 20 // batch
    assert not [name for sums in summary.times.values() for name in sums if "get" in name]
    assert run("workloadc").accounting.ok == 20 // batch


@DRIVERS
def test_java_values_under_go_ycsb_keys_are_right_as_the_first_release_wrote_them(cluster, driver):
    table = new_table(cluster, driver, profile="go-ycsb", dataintegrity=True)
    settings = WorkloadSettings.from_config(make_config(table))
    ycsbpy.load(properties=table, workload=CoreWorkload(replace(settings, go_ycsb_values=False), 1))
    assert ycsbpy.run("workloada", properties=table).accounting.ok == 100  # its updates mix both kinds in a record
    ycsbpy.load(properties=table, workload=CoreWorkload(replace(settings, dataintegrity=False), 1))
    assert ycsbpy.run("workloadc", properties=table).integrity_violations == 100


@pytest.mark.parametrize("kind", ["raw", "txn"])
def test_the_parts_of_the_time_add_up_to_the_service_time(cluster_for, kind):
    table = new_table(cluster_for(kind), kind=kind)
    ycsbpy.load("workloada", properties=table)
    summary = ycsbpy.run("workloada", properties=table)
    for name in ("READ", "UPDATE"):
        parts = [ns for part, ns in summary.times[name].items() if "." not in part or part.endswith(".ns")]
        assert sum(parts) == summary.series[name].service.sum_ns


@pytest.mark.release
def test_followers_serve_reads():
    with MiniCluster(stores=3) as cluster:
        table = new_table(cluster, dataintegrity=True)
        ycsbpy.load("workloadc", properties=table)
        stores = {}
        for choice in ("leader", "follower", "mixed"):
            summary = ycsbpy.run("workloadc", properties=table | {"tikv.replica_read": choice})
            stores[choice] = {one for w in summary.windows for one, part in w.stores.items() if part.service.total}
        assert (len(stores["leader"]), len(stores["mixed"])) == (1, 3)
        assert stores["follower"] == stores["mixed"] - stores["leader"]
        cluster.kill_store([store.id for store in cluster.stores].index(min(stores["follower"])))
        assert (
            ycsbpy.run("workloada", properties=table | {"tikv.replica_read": "follower"}, force=True).accounting.ok
            == 100
        )


def test_a_driver_without_follower_reads_refuses_them(cluster):
    with pytest.raises(NotSupportedError, match="python reads only from leaders"):
        ycsbpy.run("workloadc", properties=new_table(cluster, "python") | {"tikv.replica_read": "follower"})


def core_workload(properties):
    return CoreWorkload.from_config(make_config({"recordcount": 1000, **properties}), 1)


def test_a_steep_exponent_keeps_its_shape_in_a_run_that_inserts():
    workload = core_workload({"requestdistribution": "zipfian", "zipfian.exponent": 2, "insertproportion": 0.001})
    keys = Counter(workload.draw(Phase.RUN, number).key for number in range(10_000))
    assert [count for _, count in keys.most_common(3)] == pytest.approx([6079, 6079 / 4, 6079 / 9], rel=0.1)


def test_keys_have_the_lengths_that_are_set_or_these_are_refused():
    def lengths(**properties):
        return set(map(len, core_workload(properties).load_keys()))

    assert lengths(maxkeylength=48) == {48}
    assert lengths(minkeylength=7, maxkeylength=20, insertorder="ordered") == set(range(7, 21))
    with pytest.raises(PropertyError, match="the prefix and the number take 23 bytes"):
        lengths(minkeylength=7, maxkeylength=30)
    with pytest.raises(PropertyError, match="set maxkeylength"):
        lengths(minkeylength=30)
