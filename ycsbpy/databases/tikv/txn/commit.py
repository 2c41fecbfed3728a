"""Commits a transaction with the protocol that needs the fewest requests.

1. *One-phase commit*, if all keys fit into one request to one Region: the prewrite also commits.
2. *Async commit*, if there are few keys: the transaction is committed as soon as all keys are locked.
3. *Two-phase commit*: lock all keys, commit the primary key (the commit point), then commit the others.

If a store rejects one of the first two, the transaction falls back to two-phase commit.

If a response is lost, the request is retried, because stores recognise duplicates. If the outcome is still unclear, the
primary key's status is checked, and an uncommitted transaction is rolled back. The result is unknown only if that check
fails too.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.client.errors import LOST_RESPONSE_FAILURE, Failure, WriteOutcome, classify_key_error
from ycsbpy.databases.tikv.client.lock_resolver import LockState
from ycsbpy.databases.tikv.client.region_client import CallFailed, KeysSpanRegionsError, StoreRpc
from ycsbpy.databases.tikv.txn.locks import LockBackoff, lock_cleanup_deadline
from ycsbpy.databases.tikv.txn.timestamps import add_ms
from ycsbpy.drivers.access import WRITE_CONFLICT
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ycsbpy.databases.tikv.txn.locks import LockManager

_PREWRITE_BATCH_BYTES = 16 * 1024
"""The target size of one prewrite request. A larger transaction is split into several requests, as in TiKV's Go
client."""
_MAX_ASYNC_COMMIT_KEYS = 256
_MAX_ASYNC_COMMIT_KEY_BYTES = 4096
_MAX_COMMIT_TS_AHEAD_MS = 2000
"""How far in the future an async commit's timestamp may lie before stores reject the async commit."""
_MIN_LOCK_TTL_MS = 3000
_MAX_LOCK_TTL_MS = 20_000
_LOCK_TTL_MS_PER_SQRT_MIB = 6000
_INITIAL_BACKOFF_S = 0.1
_MIN_TXN_STATUS_TIMEOUT_S = 1.0
"""The minimum time allowed for determining whether a transaction was committed, even past its deadline."""


@dataclass(frozen=True, slots=True)
class CommitOptions:
    """The commit optimisations that a transaction may use."""

    async_commit: bool = True
    one_pc: bool = True
    timestamps_per_txn: int = 1
    """The number of timestamps that each transaction fetches from PD before its prewrite.

    - 1: only the start timestamp.
    - 2: also a fresh lower bound for the commit timestamp (``min_commit_ts``). This applies only to async and one-phase
      commits.
    """


def lock_ttl_ms(size: int, age_ms: int) -> int:
    """Return the lock TTL for a transaction that writes ``size`` bytes.

    TiKV counts the TTL from the transaction's start, so the time that has already passed (``age_ms``) is added.
    """
    by_size = int(_LOCK_TTL_MS_PER_SQRT_MIB * (size / 2**20) ** 0.5) if size >= _PREWRITE_BATCH_BYTES else 0
    return min(max(by_size, _MIN_LOCK_TTL_MS), _MAX_LOCK_TTL_MS) + age_ms


async def wait_for_locks(
    errors: Iterable[kvrpcpb.KeyError], locks: LockManager, start_ts: int, backoff: LockBackoff, deadline: float
) -> bool:
    """Try to remove the locks that blocked a write, so that the write can be retried.

    Return ``False`` if all locks were removed. If a lock's owner is still running, sleep for one backoff interval and
    return ``True``.

    ``errors`` are the key errors in the store's response. Raises ``CallFailed`` if one of them is not about a lock.
    """
    for error in errors:
        if not error.HasField("locked"):
            raise CallFailed([classify_key_error(error)])
    for error in errors:
        response = await locks.resolve(error.locked, start_ts, deadline, is_write=True)
        if response.state is LockState.ALIVE:
            await backoff.wait(response.retry_delay_ms, error.locked, deadline)
            return True
    return False


class Committer:
    """Runs TiKV's commit protocol (prewrite and commit) for one transaction.

    ``writes`` maps each key to its value, or to ``None`` for a deletion. A pessimistic transaction must already have
    locked all its keys, and also passes:

    - ``for_update_ts``: the timestamp of its pessimistic locks.
    - ``primary``: the first key that it locked.
    - ``locked``: all locked keys. Even unchanged ones are prewritten, to detect whether a store has lost their locks.
    """

    def __init__(
        self,
        locks: LockManager,
        start_ts: int,
        writes: Mapping[bytes, bytes | None],
        options: CommitOptions,
        deadline: float,
        *,
        began: float,
        for_update_ts: int = 0,
        primary: bytes = b"",
        locked: Iterable[bytes] = (),
    ) -> None:
        self._locks = locks
        self._regions = locks.regions
        self._start_ts = start_ts
        self._writes = writes
        self._primary = primary or min(writes)
        self._keys = sorted({*writes, *locked})
        self._deadline = deadline
        self._began = began
        self._for_update_ts = for_update_ts
        self._size = sum(map(self._mutation_bytes, self._keys))
        few = len(self._keys) <= _MAX_ASYNC_COMMIT_KEYS and sum(map(len, self._keys)) <= _MAX_ASYNC_COMMIT_KEY_BYTES
        self._is_async = options.async_commit and few
        self._one_pc = options.one_pc
        self._fetches_min_commit_ts = options.timestamps_per_txn > 1 and (self._is_async or self._one_pc)
        self._latest_ts = 0
        self._prewrites: list[StoreRpc[kvrpcpb.PrewriteResponse]] = []
        self._prewrite_responses: list[kvrpcpb.PrewriteResponse] = []
        self._primary_batch: Sequence[bytes] = ()
        """The keys that were locked together with the primary key."""

    async def run(self) -> int:
        """Commit the transaction and return its commit timestamp. Raises ``CallFailed``."""
        try:
            if self._fetches_min_commit_ts:
                self._latest_ts = await self._locks.timestamps.next(self._deadline)
            await self._regions.run_per_region(
                self._keys, self._prewrite, size=self._mutation_bytes, target_bytes=_PREWRITE_BATCH_BYTES
            )
        except CallFailed as error:
            may_be_committed = self._is_async or self._one_pc
            return await self._recover_after_failure(
                error, is_in_doubt=may_be_committed and any(c.may_have_run for c in self._prewrites)
            )
        if commit_ts := self._prewrite_responses[0].one_pc_commit_ts:
            return commit_ts
        if self._is_async and all(response.min_commit_ts for response in self._prewrite_responses):
            commit_ts = max(response.min_commit_ts for response in self._prewrite_responses)
            self._commit_in_background(self._keys, commit_ts)
            return commit_ts
        return await self._commit_primary()

    # ---- the first phase

    async def _prewrite(self, group: Sequence[bytes]) -> None:
        call = StoreRpc(
            "KvPrewrite", kvrpcpb.PrewriteResponse, lambda: self._prewrite_request(group, call), last_key=group[-1]
        )
        self._prewrites.append(call)
        backoff = LockBackoff(_INITIAL_BACKOFF_S)
        while True:
            response = await self._regions.run(call, group[0], self._deadline)
            if not response.errors:
                break
            if any(error.locked.lock_version > self._start_ts for error in response.errors) and not self._for_update_ts:
                raise CallFailed(
                    [Failure(WRITE_CONFLICT, WriteOutcome.NOT_APPLIED, "a later transaction has locked a key")]
                )
            await wait_for_locks(response.errors, self._locks, self._start_ts, backoff, self._deadline)
        self._prewrite_responses.append(response)
        if self._primary in group:
            self._primary_batch = group

    def _prewrite_request(
        self, group: Sequence[bytes], call: StoreRpc[kvrpcpb.PrewriteResponse]
    ) -> kvrpcpb.PrewriteRequest:
        age_ms = round(1000 * (asyncio.get_running_loop().time() - self._began))
        one_pc = self._one_pc and len(group) == len(self._keys)
        request = kvrpcpb.PrewriteRequest(
            context=kvrpcpb.Context(is_retry_request=bool(call.failures)),
            mutations=map(self._build_mutation, group),
            primary_lock=self._primary,
            start_version=self._start_ts,
            lock_ttl=lock_ttl_ms(self._size, age_ms),
            txn_size=len(self._keys),
            for_update_ts=self._for_update_ts,
            min_commit_ts=max(self._start_ts, self._for_update_ts, self._latest_ts) + 1,
            use_async_commit=self._is_async,
            try_one_pc=one_pc,
        )
        if self._for_update_ts:
            request.pessimistic_actions.extend([kvrpcpb.PrewriteRequest.DO_PESSIMISTIC_CHECK] * len(group))
        if self._is_async and self._primary in group:
            request.secondaries.extend(key for key in self._keys if key != self._primary)
        if self._is_async or one_pc:
            request.max_commit_ts = add_ms(self._start_ts, age_ms + _MAX_COMMIT_TS_AHEAD_MS)
        return request

    def _build_mutation(self, key: bytes) -> kvrpcpb.Mutation:
        if key not in self._writes:
            return kvrpcpb.Mutation(op=kvrpcpb.Lock, key=key)
        value = self._writes[key]
        return kvrpcpb.Mutation(op=kvrpcpb.Del if value is None else kvrpcpb.Put, key=key, value=value or b"")

    def _mutation_bytes(self, key: bytes) -> int:
        return len(key) + len(self._writes.get(key) or b"")

    # ---- the second phase

    async def _commit_primary(self) -> int:
        """Run the second phase of two-phase commit, and return the commit timestamp.

        The batch of keys that contains the primary key is committed first. The other keys are committed in the
        background.
        """
        calls: list[StoreRpc[Any]] = []
        if self._is_async or self._one_pc:  # a prewrite with a lost response may have committed everything
            calls += self._prewrites
        try:
            while True:
                commit_ts = await self._locks.timestamps.next(self._deadline)
                try:
                    response = await self._commit(self._primary_batch, commit_ts, calls, self._deadline)
                except KeysSpanRegionsError:
                    self._primary_batch = [self._primary]
                    continue
                if not response.error.HasField("commit_ts_expired"):
                    break
            if response.HasField("error"):
                calls.clear()  # the store has decided, whatever became of earlier attempts
                raise CallFailed([classify_key_error(response.error)])
        except CallFailed as error:
            return await self._recover_after_failure(error, is_in_doubt=any(call.may_have_run for call in calls))
        self._commit_in_background({*self._keys} - {*self._primary_batch}, commit_ts)
        return commit_ts

    async def _commit(
        self, keys: Sequence[bytes], commit_ts: int, calls: list[StoreRpc[Any]], deadline: float
    ) -> kvrpcpb.CommitResponse:
        def request() -> kvrpcpb.CommitRequest:
            return kvrpcpb.CommitRequest(start_version=self._start_ts, keys=keys, commit_version=commit_ts)

        call = StoreRpc("KvCommit", kvrpcpb.CommitResponse, request, last_key=keys[-1])
        calls.append(call)
        return await self._regions.run(call, keys[0], deadline)

    def _commit_in_background(self, keys: Collection[bytes], commit_ts: int) -> None:
        async def commit(group: Sequence[bytes]) -> None:
            await self._commit(group, commit_ts, [], max(self._deadline, lock_cleanup_deadline()))

        if keys:
            self._locks.run_in_background(self._regions.run_per_region(keys, commit))

    # ---- failures

    async def _recover_after_failure(self, error: CallFailed, *, is_in_doubt: bool) -> int:
        """Handle an error during the commit. If the transaction was committed despite the error, return its commit
        timestamp.

        Raises ``CallFailed`` if the transaction was not committed, or its outcome stays unknown. ``is_in_doubt`` means
        that a response was lost, so the commit may have succeeded.
        """
        if is_in_doubt:
            deadline = max(self._deadline, asyncio.get_running_loop().time() + _MIN_TXN_STATUS_TIMEOUT_S)
            try:
                commit_ts = await self._locks.resolve_commit(self._start_ts, self._primary, self._keys, deadline)
            except CallFailed:
                raise CallFailed([LOST_RESPONSE_FAILURE, *error.failures]) from None
            if commit_ts:
                return commit_ts
        elif self._prewrite_responses or self._for_update_ts or any(call.may_have_run for call in self._prewrites):
            self._locks.roll_back(self._start_ts, self._keys)
        raise CallFailed(
            [failure._replace(write_outcome=WriteOutcome.NOT_APPLIED) for failure in error.failures]
        ) from None
