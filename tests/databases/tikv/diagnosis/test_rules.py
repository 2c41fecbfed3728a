"""Each rule on made-up figures of three stores with 16 cores, and on a case that only looks like its cause."""

from dataclasses import replace

import pytest

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.databases.tikv.diagnosis.cluster_metrics import ClusterMetrics
from ycsbpy.databases.tikv.diagnosis.rules import find_tikv_bottlenecks
from ycsbpy.databases.tikv.diagnosis.store_metrics import THREAD_POOLS
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.count_types import Accounting, Attempts, ClientLoad, Series
from ycsbpy.measure.diagnosis import Breakdown, KeyMap
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.objectives import Objective, Verdict
from ycsbpy.measure.store_info import Store, StoreMetricsSample
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.windows import StoreWindow, Window

SECONDS, RATE, MS = 60, 9000, 10**6


def counts(*pairs):
    made = LatencyCounts()
    for ms, count in pairs:
        made.record(round(ms * MS), round(count))
    return made


def findings(parts=None, every=None, first=None, *, shares=(1, 1, 1), slower=1, debts=(), operations=0, **more):
    """``parts`` are in ms. ``every`` and ``first`` are figures per second of all stores and of the first one."""
    parts = {"read": 0.2, "rest": 0.3, **(parts or {})}
    leaders, keys, is_whole = more.pop("leaders", (9, 9, 9)), more.pop("keys", None), more.pop("is_whole", True)
    count, service = RATE * SECONDS, sum(parts.values()) - parts.get("client", 0)
    stores, served = [], {}
    for number, share in enumerate(shares, 1):
        rate = RATE * share / sum(shares)
        rates = {"cpu": 2, "requests": rate, **(every or {}), **(first or {} if number == 1 else {})}
        store = Store(number, f"tikv{number}.invalid:1", cores=16, leaders=leaders[number - 1], seconds=SECONDS)
        config = {pool.size_setting: "4" for pool in THREAD_POOLS.values()}
        points = tuple(StoreMetricsSample(0, None, None, gib << 30) for gib in debts)
        stores.append(replace(store, config=config, points=points, figures={k: v * SECONDS for k, v in rates.items()}))
        served[number] = StoreWindow(counts((service * (slower if number == 1 else 1), rate * SECONDS)).coarse())
    done, series = Accounting(count, count), {"READ": Series(counts((0.3, 1), (service, count - 1)))}
    summary = Summary("run", 0, SECONDS * 10**9, 0, 1000, RATE, done, {"READ": done}, series, attempts=Attempts(count))
    summary = replace(summary, windows=[Window(0, summary.elapsed_ns, {}, served)], **more)
    breakdown = Breakdown("READ", operations or count, {name: ms * MS for name, ms in parts.items()})
    causes = find_tikv_bottlenecks(ClusterMetrics(summary, [breakdown], is_whole, stores=stores, key_heatmap=keys))
    return [cause.finding for cause in causes]


def rules(*args, **figures):
    return [finding.rule for finding in findings(*args, **figures)]


def sampled(key, region):
    return KeyMap(1000, (), (), (), (("user1", key),), ((7, 1, region),))


def missing(objective):
    return (Verdict(Objective.parse(objective), 9000, met=False, text=""),)


def retried(**failed):
    return Attempts(RATE * SECONDS + sum(failed.values()), failed=failed)


def timer(name, rate, ms):
    return {f"{name}.count": rate, f"{name}.sum": rate * ms / 1000}


QUEUED = {"parts": {"read_queue": 9}, "first": {"cpu.read": 3.9}, "shares": (18, 1, 1), "slower": 10}
THREE_OF_FIVE = {**QUEUED, "shares": (10, 5, 5, 0.1, 0.1), "leaders": (9,) * 5, "slower": 1.9}
TWO_JOINED = Impact("stores", "", 0, replicas={1: (20, 15), 4: (0, 7), 5: (0, 8)})
MISSES = {"cache_misses": 2900, "cache_hits": 100, "cpu.read": 0.6}
LOAD = {"phase": "load", "clients": 1, "target": None, "elapsed_ns": 500 * MS}
ALL_BUSY = {"clients": 5, "target": None}
REJECTED = {"parts": {"retries": 5}, "attempts": retried(server_is_busy=900, not_leader=5)}
CASES = {
    "healthy": ({}, []),
    "clients without a target": ({"clients": 5, "target": None}, ["few_clients"]),
    "clients behind their target": ({"clients": 5, "parts": {"client": 900}}, ["few_clients"]),
    "a small load": ({**LOAD, "operations": 1000}, []),
    "a small load in short blocks": ({**LOAD, "operations": 1000, "batch": 10, "short_batch": 9000}, []),
    "a larger load": ({**LOAD, "operations": 1001}, ["few_clients"]),
    "clients that keep up": ({"clients": 5}, []),
    "clients in a queue": ({"clients": 90, "target": None, "parts": {"rest": 10}}, []),
    "clients that miss a latency": ({**ALL_BUSY, "objectives": missing("READ.p99 < 1us")}, []),
    "clients that miss a rate": ({**ALL_BUSY, "objectives": missing("rate > 20000")}, ["few_clients"]),
    "clients on full machines": ({"clients": 5, "target": None, "every": {"cpu": 15}}, []),
    "clients that lose swaps": ({**ALL_BUSY, "calls": {"READ": CallCounts(swaps=100, lost_swaps=40)}}, ["conflicts"]),
    "clients that lose few swaps": (
        {**ALL_BUSY, "calls": {"READ": CallCounts(swaps=1000, lost_swaps=20)}},
        ["few_clients"],
    ),
    "clients that repeat transactions": (
        {**ALL_BUSY, "calls": {"READ": CallCounts(transactions=100, repeated_transactions=50)}},
        ["conflicts"],
    ),
    "clients that sleep beside a hot key": (
        {
            "clients": 450,
            "target": None,
            "parts": {"scenario": 49.5},
            "calls": {"READ": CallCounts(own_ns=RATE * SECONDS * 49 * MS)},
            "keys": sampled(0.8, 0.85),
        },
        ["few_clients"],
    ),
    "client's CPU": ({"client_load": ClientLoad(1, 0.97, 0), "clients": 5, "target": None}, ["client_cpu"]),
    "slow store": ({"slower": 8}, ["slow_store"]),
    "store with all writes": (
        {"slower": 8, "every": timer("raw_get", 1000, 0.5), "first": timer("raw_put", 2000, 6)},
        [],
    ),
    "store with a slow disk": (
        {"parts": {"sync": 7}, "slower": 8, "every": timer("sync", 50, 1), "first": timer("sync", 50, 20)},
        ["slow_syncs"],
    ),
    "slow syncs that no operation needs": ({"every": timer("sync", 5, 20)}, []),
    "syncs of a cloud disk": ({"parts": {"sync": 2}, "every": timer("sync", 400, 2)}, []),
    "leaders": ({**QUEUED, "leaders": (25, 1, 1)}, ["uneven_leaders", "full_pool"]),
    "Region": ({**QUEUED, "keys": sampled(0.01, 0.85)}, ["hot_region", "full_pool"]),
    "three of five stores": (THREE_OF_FIVE, ["hot_region", "full_pool"]),
    "three stores, until two joined": ({**THREE_OF_FIVE, "impacts": (TWO_JOINED,)}, ["full_pool"]),
    "key": ({**QUEUED, "keys": sampled(0.8, 0.85)}, ["hot_keys", "full_pool"]),
    "skew without a queue": ({"shares": (18, 1, 1), "keys": sampled(0.8, 0.85)}, []),
    "locks": ({"parts": {"locks": 3}}, ["conflicts"]),
    "apply pool": ({"parts": {"apply_queue": 9}, "every": {"cpu.apply": 3.8}}, ["full_pool"]),
    "starved pool": ({"parts": {"read_queue": 9}, "every": timer("read_queue", 3000, 9)}, ["full_pool"]),
    "host": ({"parts": {"read_queue": 9}, "every": {"cpu": 15}}, ["full_host"]),
    "other programs": (
        {"parts": {"rest": 9}, "every": {"machine_ticks": 1600, "machine_busy_ticks": 1590}},
        ["other_programs"],
    ),
    "few clients on a busy machine": (
        {
            **ALL_BUSY,
            "clients": 3,
            "parts": {"rest": 9},
            "every": {"machine_ticks": 1600, "machine_busy_ticks": 1590},
        },
        ["other_programs"],
    ),
    "one gRPC thread": ({"parts": {"rest": 9}, "every": {"busiest.grpc": 0.98, "cpu.grpc": 1.2}}, ["one_stream"]),
    "all gRPC threads": ({"parts": {"rest": 9}, "every": {"busiest.grpc": 0.98, "cpu.grpc": 3.8}}, ["full_pool"]),
    "misses on disk": ({"parts": {"read": 1}, "every": MISSES | timer("raw_get.work", 3000, 1)}, ["cache_misses"]),
    "misses in the page cache": ({"every": MISSES | timer("raw_get.work", 3000, 0.2)}, []),
    "debt that grows": ({"debts": (1, 3, 2, 5, 7, 9)}, ["compaction_debt"]),
    "debt that is paid": ({"debts": (3, 0, 2, 4, 0, 3)}, []),
    "flow control": ({"parts": {"throttle": 5}}, ["compaction_debt"]),
    "clients that are held back for 39 %": ({**ALL_BUSY, "parts": {"throttle": 0.32}}, ["compaction_debt"]),
    "clients that are held back for 9 %": ({**ALL_BUSY, "parts": {"throttle": 0.05}}, []),
    "clients that were held back once": ({**ALL_BUSY, "parts": {"throttle": 0.001}}, ["few_clients"]),
    "clients whose writes RocksDB stalls": ({**ALL_BUSY, "first": {"stall_us": 40_000}}, []),
    "clients of a store that discards writes": ({**ALL_BUSY, "first": {"discarding": 1}}, []),
    "clients that pile up debt": ({**ALL_BUSY, "debts": (1, 3, 2, 5, 7, 9)}, ["compaction_debt"]),
    "rejected writes": ({**REJECTED, **ALL_BUSY}, ["busy_stores"]),
    "a few rejected writes": ({**REJECTED, "parts": {"retries": 0.01}}, []),
    "retries after a change of leader": ({**REJECTED, "attempts": retried(server_is_busy=5, not_leader=900)}, []),
    "timestamps": ({"parts": {"timestamps": 5}}, ["slow_timestamps"]),
    "usual timestamps": ({"parts": {"timestamps": 0.6}}, []),
    "others fill the hosts": (
        {"parts": {"read_queue": 9}, "every": {"requests": 30_000, "cpu": 15}},
        ["other_traffic", "full_host"],
    ),
    "other shards": ({"every": {"requests": 30_000}, "is_whole": False}, []),
    "four causes": (
        {"parts": {"locks": 5, "sync": 6, "throttle": 7}, "every": timer("sync", 99, 6) | {"requests": 9000}},
        ["compaction_debt", "slow_syncs", "conflicts"],
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_findings(case):
    figures, expected = CASES[case]
    assert rules(**figures) == expected


@pytest.mark.parametrize(
    ("counted", "title", "stores"),
    [
        ({"rejected": 15, "discarding": 1}, "Flow control", (1,)),
        ({"rejected": 15}, "Full scheduler", (1,)),
        ({}, "Busy stores", ()),
    ],
)
def test_the_stores_counters_tell_why_they_reject_requests(counted, title, stores):
    (finding,) = findings(**REJECTED, first=counted)
    assert (finding.title, finding.stores) == (title, stores)
