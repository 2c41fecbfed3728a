"""The native engine's transactions against stores with scripted answers: commits, locks, conflicts and lost answers."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import pytest
from enginekit import run_engine, source_of
from scripted_cluster import run
from scripted_transactions import ScriptedTransactions, Settled, locked

from ycsbpy._native.workload import PHASE_RUN
from ycsbpy.databases.tikv.client.lock_resolver import LockResolution, LockState
from ycsbpy.ops import OpKind, Outcome
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Callable

    from enginekit import Ended

CONFLICT = kvrpcpb.KeyError(conflict=kvrpcpb.WriteConflict(start_ts=1, conflict_ts=2))
MIDDLE = b"usertable:user5"


def ran(
    *,
    prepare: Callable[[ScriptedTransactions], None] = lambda _: None,
    mix: dict[str, Any] | None = None,
    resolver: Settled | None = None,
    splits: tuple[bytes, ...] = (),
    pds: int = 1,
    **arguments: Any,
) -> tuple[Ended, ScriptedTransactions]:
    """Run one operation by default, an insert."""
    cluster = ScriptedTransactions(splits=splits, pds=pds)
    prepare(cluster)
    given: dict[str, Any] = {"phase": PHASE_RUN, "max_operations": 1, "clients": 1, "resolver": resolver or Settled()}
    ended: list[Ended] = []

    async def test() -> None:
        async with cluster:
            source = source_of(**(mix or {"insertproportion": 1}))
            ended.append(await asyncio.to_thread(run_engine, cluster.pd, source, **{**given, **arguments}))

    run(test())
    return ended[0], cluster


def prewrite_error(error: kvrpcpb.KeyError) -> kvrpcpb.PrewriteResponse:
    return kvrpcpb.PrewriteResponse(errors=[error])


# ---- commits


def test_one_key_is_committed_in_one_phase() -> None:
    ended, cluster = ran()
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    (request,) = cluster.seen
    assert (request.start_version, request.min_commit_ts, request.txn_size) == (101, 102, 1)
    assert request.try_one_pc
    assert request.use_async_commit
    assert request.max_commit_ts > request.start_version
    assert request.primary_lock == request.mutations[0].key
    assert cluster.tso_counts == [1]


def test_async_commit_ends_the_operation_and_commits_in_the_background() -> None:
    ended, cluster = ran(transactions=(False, True, 0))
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    prewrite, commit = cluster.seen
    assert (commit.start_version, commit.commit_version) == (101, 102)
    assert list(commit.keys) == [prewrite.mutations[0].key]
    assert cluster.tso_counts == [1]


def test_refused_short_cuts_lead_to_two_phases() -> None:
    def refuse(cluster: ScriptedTransactions) -> None:
        cluster.commits_in_one_phase = cluster.commits_async = False

    ended, cluster = ran(prepare=refuse)
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    _, commit = cluster.seen
    assert (commit.start_version, commit.commit_version) == (101, 102)
    assert cluster.tso_counts == [1, 1]


def test_a_reader_has_increased_the_minimum_of_the_commit_timestamp() -> None:
    expired = kvrpcpb.KeyError(commit_ts_expired=kvrpcpb.CommitTsExpired(min_commit_ts=103))

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Commit", kvrpcpb.CommitResponse(error=expired))

    ended, cluster = ran(prepare=prepare, transactions=(False, False, 0))
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    assert [request.commit_version for request in cluster.sent(kvrpcpb.CommitRequest)] == [102, 103]


@pytest.mark.parametrize(("commit_ts", "outcome"), [(0, Outcome.FAILED), (300, Outcome.OK)])
def test_a_commit_that_is_refused_is_settled(commit_ts: int, outcome: Outcome) -> None:
    """Usually, other clients have rolled back the primary."""
    gone = kvrpcpb.KeyError(txn_lock_not_found=kvrpcpb.TxnLockNotFound())

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Commit", kvrpcpb.CommitResponse(error=gone))

    ended, _ = ran(prepare=prepare, resolver=Settled(commits=[commit_ts]), transactions=(False, False, 0))
    assert ended.counts == {(OpKind.INSERT, outcome): 1}
    assert [row[2] for row in ended.errors] == ["txn_aborted"] * (outcome == Outcome.FAILED)


def test_a_read_modify_write_reads_once_and_in_the_same_transaction() -> None:
    ended, cluster = ran(mix={"readmodifywriteproportion": 1})
    assert ended.counts == {(OpKind.READ_MODIFY_WRITE, Outcome.OK): 1}
    read, write = cluster.seen
    assert read.version == write.start_version == 101
    assert read.key == write.mutations[0].key


def test_a_scan_reads_all_regions_at_one_timestamp() -> None:
    mix = {"scanproportion": 1, "minscanlength": 5, "maxscanlength": 5}
    ended, cluster = ran(mix=mix, splits=(b"usertable:user7", b"usertable:user8"), max_operations=20)
    assert ended.counts == {(OpKind.SCAN, Outcome.OK): 20}
    versions = [request.version for request in cluster.seen]
    assert len(versions) > len(set(versions)) == 20


def test_a_batch_in_several_regions_is_one_transaction() -> None:
    ended, cluster = ran(splits=(MIDDLE,), max_operations=10, batch_size=10)
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    prewrites = cluster.sent(kvrpcpb.PrewriteRequest)
    assert [request.try_one_pc for request in prewrites] == [False, False]
    assert {request.start_version for request in prewrites} == {101}
    keys = sorted(mutation.key for request in prewrites for mutation in request.mutations)
    first = next(request for request in prewrites if request.mutations[0].key == keys[0])
    assert {request.primary_lock for request in prewrites} == {keys[0]}
    assert sorted(first.secondaries) == keys[1:]
    commits = cluster.sent(kvrpcpb.CommitRequest)
    assert sorted(key for request in commits for key in request.keys) == keys


def test_a_batch_in_two_phases_commits_its_primary_first() -> None:
    ended, cluster = ran(splits=(MIDDLE,), max_operations=10, batch_size=10, transactions=(False, False, 0))
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    prewrites, commits = cluster.sent(kvrpcpb.PrewriteRequest), cluster.sent(kvrpcpb.CommitRequest)
    assert commits[0].keys[0] == prewrites[0].primary_lock
    assert [len(request.keys) for request in commits] == [
        sum(key < MIDDLE for key in commits[0].keys),
        sum(key >= MIDDLE for key in commits[1].keys),
    ]
    assert sum(len(request.keys) for request in commits) == 10


def test_one_region_refuses_async_commit() -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Prewrite", kvrpcpb.PrewriteResponse())

    ended, cluster = ran(prepare=prepare, splits=(MIDDLE,), max_operations=10, batch_size=10)
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    assert cluster.tso_counts == [1, 1]
    assert {request.commit_version for request in cluster.sent(kvrpcpb.CommitRequest)} == {102}


def test_a_conflict_in_one_region_rolls_back_the_whole_batch() -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Prewrite", prewrite_error(CONFLICT))

    ended, cluster = ran(prepare=prepare, splits=(MIDDLE,), max_operations=10, batch_size=10)
    assert [row[1:3] for row in ended.errors] == [(Outcome.FAILED, "write_conflict")]
    assert not cluster.sent(kvrpcpb.CommitRequest)
    assert sum(len(request.keys) for request in cluster.sent(kvrpcpb.BatchRollbackRequest)) == 10


# ---- conflicts and locks


@pytest.mark.parametrize(("retries", "outcome"), [(0, Outcome.FAILED), (1, Outcome.OK)])
@pytest.mark.parametrize("error", [CONFLICT, locked(10_000)], ids=["conflict", "a lock of a later transaction"])
def test_a_write_conflict_ends_the_transaction(error: kvrpcpb.KeyError, retries: int, outcome: Outcome) -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Prewrite", prewrite_error(error))

    ended, cluster = ran(prepare=prepare, transactions=(True, True, retries))
    assert ended.counts == {(OpKind.INSERT, outcome): 1}
    assert ended.attempts == {"write_conflict": 1}
    versions = [request.start_version for request in cluster.sent(kvrpcpb.PrewriteRequest)]
    assert versions == [101, 102][: retries + 1]


@pytest.mark.parametrize(
    ("text", "name"),
    [("Error(KeyTooLarge { size: 9000, limit: 8192 })", "key_too_large"), ("Error(Engine(Timeout))", "txn_aborted")],
)
def test_a_refusal_has_the_same_name_as_without_transactions(text: str, name: str) -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Prewrite", prewrite_error(kvrpcpb.KeyError(abort=text)))

    ended, _ = ran(prepare=prepare)
    assert [row[1:3] for row in ended.errors] == [(Outcome.FAILED, name)]


def test_a_lock_that_disappears_soon_needs_no_question() -> None:
    resolver = Settled()

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Get", *[kvrpcpb.GetResponse(error=locked())] * 3)

    ended, _ = ran(prepare=prepare, mix={"readproportion": 1}, resolver=resolver)
    assert ended.counts == {(OpKind.READ, Outcome.OK): 1}
    assert ended.attempts == {"locked": 3}
    assert not resolver.asked


@pytest.mark.parametrize(
    ("answer", "field"),
    [
        (LockResolution(LockState.READER_MAY_BYPASS), "resolved_locks"),
        (LockResolution(LockState.COMMITTED), "committed_locks"),
        (LockResolution(LockState.REMOVED), ""),
        (LockResolution(LockState.ALIVE, 1), ""),
    ],
)
@pytest.mark.parametrize(
    ("kind", "response"),
    [
        ("read", kvrpcpb.GetResponse(error=locked())),
        ("scan", kvrpcpb.ScanResponse(pairs=[kvrpcpb.KvPair(error=locked())])),
        ("scan", kvrpcpb.ScanResponse(error=locked())),
        ("batch", kvrpcpb.BatchGetResponse(pairs=[kvrpcpb.KvPair(error=locked())])),
    ],
    ids=["read", "scan", "whole scan", "batch"],
)
def test_a_read_goes_on_as_the_resolver_says(answer: LockResolution, field: str, kind: str, response: Any) -> None:
    resolver = Settled(locks=[answer])

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer({"read": "Get", "scan": "Scan", "batch": "BatchGet"}[kind], *[response] * 5)

    mix = {"scanproportion" if kind == "scan" else "readproportion": 1, "maxscanlength": 1}
    size = 3 if kind == "batch" else 1
    ended, cluster = ran(prepare=prepare, mix=mix, resolver=resolver, max_operations=size, batch_size=size)
    assert {outcome for _, outcome in ended.counts} == {Outcome.OK}
    ((lock, start_ts, is_write),) = resolver.asked
    assert (lock.lock_version, start_ts, is_write) == (5, 101, False)
    context = cluster.seen[-1].context
    assert list(context.resolved_locks) == [5] * (field == "resolved_locks")
    assert list(context.committed_locks) == [5] * (field == "committed_locks")


def test_a_write_waits_until_the_lock_is_removed() -> None:
    resolver = Settled(locks=[LockResolution(LockState.ALIVE, 1), LockResolution(LockState.REMOVED)])

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Prewrite", *[prewrite_error(locked())] * 6)

    ended, _ = ran(prepare=prepare, resolver=resolver)
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    assert [is_write for _, _, is_write in resolver.asked] == [True, True]


def test_a_lock_that_stays_fails_the_operation_in_time() -> None:
    """It is still not known what became of the lock when the time limit ends."""
    resolver = Settled(locks=[None])

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.answer("Prewrite", *[prewrite_error(locked())] * 1000)

    ended, _ = ran(prepare=prepare, resolver=resolver, timeout_ns=1_000_000_000, connects_first=True)
    assert [row[1:3] for row in ended.errors] == [(Outcome.FAILED, "locked")]


# ---- lost answers


@pytest.mark.parametrize("method", ["Prewrite", "Commit"])
@pytest.mark.parametrize(
    "fault", [{"cut": True}, {"region_error": "undetermined_result"}, {"region_error": "stale_command"}]
)
def test_a_request_without_a_clear_answer_is_repeated(method: str, fault: dict[str, Any]) -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.inject(method, **fault)

    ended, cluster = ran(prepare=prepare, transactions=(False, False, 0) if method == "Commit" else (True, True, 0))
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    assert cluster.count(method) == 2


@pytest.mark.parametrize(
    ("answer", "outcome"), [(300, Outcome.OK), (0, Outcome.FAILED), ("no store answers", Outcome.UNKNOWN)]
)
@pytest.mark.parametrize("is_silent", [False, True])
def test_an_unclear_result_is_settled(answer: int | str, outcome: Outcome, *, is_silent: bool) -> None:
    """Either the operation times out without an answer, or a conflict follows an answer that was lost."""
    resolver = Settled(commits=[answer])

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.inject("Prewrite", **({"silence": True} if is_silent else {"cut": True}))
        cluster.answer("Prewrite", prewrite_error(CONFLICT))

    ended, cluster = ran(
        prepare=prepare,
        resolver=resolver,
        timeout_ns=1_500_000_000 if is_silent else 20_000_000_000,
        connects_first=True,
    )
    assert ended.counts == {(OpKind.INSERT, outcome): 1}
    key = cluster.seen[0].mutations[0].key
    assert resolver.asked == [(101, key, [key])]
    assert [row[2] for row in ended.errors] == [
        "timeout" if is_silent else "write_conflict" for _ in range(outcome != Outcome.OK)
    ]


def test_a_prewrite_without_an_answer_may_have_committed_although_the_next_one_needs_a_commit() -> None:
    """The second prewrite is a repetition, so the store does not say that the first one was a one-phase commit."""
    resolver = Settled(commits=[300])

    def prepare(cluster: ScriptedTransactions) -> None:
        def hang() -> None:
            cluster.pd_hangs = True  # no timestamp for the commit

        cluster.on_request = hang
        cluster.inject("Prewrite", cut=True)
        cluster.answer("Prewrite", kvrpcpb.PrewriteResponse())

    ended, cluster = ran(
        prepare=prepare, resolver=resolver, transactions=(True, False, 0), timeout_ns=1_500_000_000, connects_first=True
    )
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    assert len(resolver.asked) == 1
    assert not cluster.sent(kvrpcpb.CommitRequest)


def test_a_lost_prewrite_that_needs_a_commit_is_certainly_not_written() -> None:
    resolver = Settled()

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.inject("Prewrite", silence=True)

    ended, cluster = ran(
        prepare=prepare,
        resolver=resolver,
        transactions=(False, False, 0),
        timeout_ns=1_500_000_000,
        connects_first=True,
    )
    assert [row[1:3] for row in ended.errors] == [(Outcome.FAILED, "timeout")]
    assert not resolver.asked
    assert len(cluster.sent(kvrpcpb.BatchRollbackRequest)) == 1


def test_a_batch_of_unknown_result_is_settled_with_all_keys() -> None:
    resolver = Settled(commits=[300])

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.inject("Prewrite", silence=True)

    ended, _ = ran(
        prepare=prepare,
        resolver=resolver,
        splits=(MIDDLE,),
        max_operations=10,
        batch_size=10,
        timeout_ns=1_500_000_000,
        connects_first=True,
    )
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
    ((_, primary, keys),) = resolver.asked
    assert (primary, len(keys)) == (min(keys), 10)


# ---- timestamps


def test_one_request_serves_all_clients_that_wait() -> None:
    ended, cluster = ran(mix={"readproportion": 1}, max_operations=400, clients=40)
    assert ended.counts == {(OpKind.READ, Outcome.OK): 400}
    assert sum(cluster.tso_counts) == 400
    assert len(cluster.tso_counts) <= 100
    versions = [request.version for request in cluster.seen]
    assert len(set(versions)) == 400


def test_timestamps_follow_pds_leader() -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        def move() -> None:
            if len(cluster.seen) == 50:
                cluster.pd_leader = 1

        cluster.on_request = move

    ended, _ = ran(prepare=prepare, pds=2, max_operations=200, clients=4)
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 200}
    assert ended.errors == []


def test_operations_fail_if_pd_gives_no_timestamps() -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.pd_hangs = True

    ended, cluster = ran(prepare=prepare, timeout_ns=200_000_000)
    assert [row[1:3] for row in ended.errors] == [(Outcome.FAILED, "pd_unreachable")]
    assert not cluster.seen


def test_a_timestamp_that_is_not_later_than_the_last_is_refused() -> None:
    def prepare(cluster: ScriptedTransactions) -> None:
        def turn_back() -> None:
            cluster.timestamp = min(cluster.timestamp, 99)

        cluster.on_request = turn_back

    ended, cluster = ran(prepare=prepare, max_operations=2)
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 2}
    assert [request.start_version for request in cluster.seen] == [101, 102]
    assert len(cluster.tso_counts) == 4


def test_the_end_does_not_wait_for_commits_in_the_background() -> None:
    """The operation is complete. Others can remove its lock."""

    def prepare(cluster: ScriptedTransactions) -> None:
        cluster.inject("Commit", silence=True)

    ended, _ = ran(prepare=prepare, transactions=(False, True, 0), timeout_ns=3_600_000_000_000)
    assert ended.counts == {(OpKind.INSERT, Outcome.OK): 1}
