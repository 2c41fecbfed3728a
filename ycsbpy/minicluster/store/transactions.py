"""The rules of transactions: what each command does with the locks and versions of its keys.

Each rule reads the current data and returns a ``Plan``: the response, and the changes that must be applied together for
it to be true. There is no networking or waiting here. The caller makes sure that no other command changes the same keys
in the meantime.

A transaction has a start timestamp, at which it reads, and a commit timestamp, from which its changes are visible. In
the normal case the client gets both from PD. With an async commit or a one-phase commit, the store computes the commit
timestamp. It must then be greater than that of every read that has not seen the change, so the store remembers the
greatest timestamp of all reads (``max_ts``).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.minicluster.store.versions import (
    MAX_TS,
    Version,
    Versions,
    delete_lock,
    encode_key,
    put_lock,
    put_rollback,
    put_version,
)
from ycsbpy.proto import commandpb_pb2 as commandpb
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.minicluster.store.engine import Mutation

LOGICAL_BITS = 18
MAX_AHEAD_MS = 3_600_000
Action = kvrpcpb.Action


class TransactionError(Exception):
    """A command fails, and changes nothing. ``error`` becomes part of the response."""

    def __init__(self, error: kvrpcpb.KeyError) -> None:
        super().__init__(error)
        self.error = error


class Plan(NamedTuple):
    """``commit_ts`` is the timestamp that the store has computed, or 0. Until the changes are applied, reads at this or
    a later timestamp must wait."""

    response: Any
    mutations: Sequence[Mutation] = ()
    commit_ts: int = 0


class _Prewrite(NamedTuple):
    """A key that a prewrite must write. ``before`` is the transaction's own pessimistic lock."""

    key: bytes
    mutation: kvrpcpb.Mutation
    before: commandpb.StoredLock | None


class Transactions:
    """The rules, on the data of a store. Each takes a request and the stored form of the keys in it. ``now_ms`` returns
    milliseconds since the epoch."""

    def __init__(self, versions: Versions, now_ms: Callable[[], int]) -> None:
        self.versions = versions
        self._now_ms = now_ms
        self.max_ts = 0
        self.safe_ts = 0
        """Versions that are only needed before this timestamp may be deleted."""

    def check_age(self, start_ts: int) -> None:
        """Raise ``TransactionError`` if the versions that a transaction needs may be deleted."""
        if start_ts < self.safe_ts:
            text = f"the transaction {start_ts} is too old: it started before the safe point {self.safe_ts}"
            raise TransactionError(kvrpcpb.KeyError(abort=text))

    def observe(self, *timestamps: int) -> None:
        """Remember the timestamps of a read. Refuse one from the far future, after which nothing could be committed."""
        for each in timestamps:
            if self.max_ts < each < MAX_TS:
                if each >> LOGICAL_BITS > self._now_ms() + MAX_AHEAD_MS:
                    text = f"the timestamp {each} is more than an hour ahead of the store's clock"
                    raise TransactionError(kvrpcpb.KeyError(abort=text))
                self.max_ts = each

    # ---- prewrite ----

    def prewrite(self, request: kvrpcpb.PrewriteRequest, keys: Sequence[bytes]) -> Plan:
        """Lock the keys and store their new values. With a one-phase commit, commit them at once."""
        self.check_age(request.start_version)
        own_locks: list[commandpb.StoredLock] = []
        writes: list[_Prewrite] = []
        response = kvrpcpb.PrewriteResponse()
        wrong: TransactionError | None = None
        for index, (key, mutation) in enumerate(zip(keys, request.mutations, strict=True)):
            lock = self.versions.lock(key)
            try:
                if lock is None or lock.info.lock_version != request.start_version or _is_pessimistic(lock):
                    self._check_prewrite(request, index, key, lock)
                    if mutation.op != kvrpcpb.CheckNotExists:
                        writes.append(_Prewrite(key, mutation, lock))
                else:
                    own_locks.append(lock)
            except TransactionError as refused:
                commit_ts = self.versions.commit_ts(key, request.start_version)
                if commit_ts:  # the request was repeated after the transaction was committed
                    return Plan(_prewritten(request, commit_ts))
                if refused.error.HasField("locked"):
                    response.errors.append(refused.error)
                elif refused.error.HasField("assertion_failed"):  # other errors are more important
                    wrong = wrong or refused
                else:
                    raise
        if wrong is not None:
            raise wrong
        if response.errors:
            return Plan(response)
        return self._write_prewrite(request, own_locks, writes)

    def _check_prewrite(
        self, request: kvrpcpb.PrewriteRequest, index: int, key: bytes, lock: commandpb.StoredLock | None
    ) -> None:
        """Raise ``TransactionError`` if a key cannot be prewritten."""
        start_ts, mutation = request.start_version, request.mutations[index]
        action = request.pessimistic_actions[index] if index < len(request.pessimistic_actions) else 0
        must_be_new = mutation.op in (kvrpcpb.Insert, kvrpcpb.CheckNotExists)
        if must_be_new:
            self.observe(start_ts)
        if lock is not None and lock.info.lock_version != start_ts:
            if action == kvrpcpb.PrewriteRequest.DO_PESSIMISTIC_CHECK:
                raise _lock_lost(mutation.key)
            raise _locked(lock, ttl=0 if request.for_update_ts else None)
        # The transaction's own pessimistic lock has protected the key.
        is_checked = lock is None and self._check_versions(request, action, key, mutation.key)
        if is_checked and must_be_new and self.versions.value(key) is not None:
            raise TransactionError(kvrpcpb.KeyError(already_exist=kvrpcpb.AlreadyExist(key=mutation.key)))
        if request.assertion_level == kvrpcpb.PrewriteRequest.STRICT or (is_checked and request.assertion_level):
            self._check_assertion(start_ts, key, mutation)

    def _check_versions(self, request: kvrpcpb.PrewriteRequest, action: int, key: bytes, name: bytes) -> bool:
        """Raise ``TransactionError`` if the transaction is finished, or if it conflicts with a later version.

        A pessimistic transaction may also write keys that it has not locked. Then later versions are no conflict, and
        the result is False.
        """
        start_ts, for_update_ts = request.start_version, request.for_update_ts
        newest = next(self.versions.of(key), None)
        newest_ts = newest.commit_ts if newest is not None else 0
        is_rolled_back = self.versions.is_rolled_back(key, start_ts)
        if action == kvrpcpb.PrewriteRequest.DO_PESSIMISTIC_CHECK:
            if newest_ts >= start_ts or is_rolled_back:
                raise _lock_lost(name)
            return True
        is_unlocked_key = for_update_ts > 0 and action == kvrpcpb.PrewriteRequest.SKIP_PESSIMISTIC_CHECK
        if newest is not None and newest_ts > start_ts and not is_unlocked_key:
            reason = kvrpcpb.WriteConflict.LazyUniquenessCheck if for_update_ts else kvrpcpb.WriteConflict.Optimistic
            raise _conflict(name, start_ts, newest.start_ts, newest_ts, request.primary_lock, reason)
        if is_rolled_back:
            reason = kvrpcpb.WriteConflict.SelfRolledBack
            raise _conflict(name, start_ts, start_ts, start_ts, request.primary_lock, reason)
        if not is_unlocked_key:
            return True
        is_repeated = request.context.is_retry_request
        if (is_repeated and newest_ts > for_update_ts) or self.versions.commit_ts(key, start_ts):
            raise _lock_lost(name)
        return is_repeated

    def _check_assertion(self, start_ts: int, key: bytes, mutation: kvrpcpb.Mutation) -> None:
        """Raise ``TransactionError`` if the client is wrong about the existence of the key."""
        if mutation.assertion == kvrpcpb.NoAssertion:
            return
        newest = self.versions.newest_change(key)
        exists = newest is not None and newest.kind == kvrpcpb.Put
        if exists != (mutation.assertion == kvrpcpb.Exist):
            failed = kvrpcpb.AssertionFailed(start_ts=start_ts, key=mutation.key, assertion=mutation.assertion)
            if newest is not None:
                failed.existing_start_ts, failed.existing_commit_ts = newest.start_ts, newest.commit_ts
            raise TransactionError(kvrpcpb.KeyError(assertion_failed=failed))

    def _write_prewrite(
        self, request: kvrpcpb.PrewriteRequest, own_locks: Sequence[commandpb.StoredLock], writes: Sequence[_Prewrite]
    ) -> Plan:
        commit_ts = self._compute_commit_ts(request, own_locks, writes)
        if not commit_ts:  # a two-phase commit, wanted or because the store refuses the others
            return Plan(kvrpcpb.PrewriteResponse(), [_prewrite_lock(request, write, 0) for write in writes])
        if not request.try_one_pc:
            locks = [_prewrite_lock(request, write, commit_ts) for write in writes]
            return Plan(kvrpcpb.PrewriteResponse(min_commit_ts=commit_ts), locks, commit_ts)
        mutations = []
        for key, mutation, before in writes:
            version = Version(commit_ts, request.start_version, _kind(mutation), mutation.value)
            mutations += [put_version(key, version), *([delete_lock(key)] if before is not None else [])]
        return Plan(kvrpcpb.PrewriteResponse(one_pc_commit_ts=commit_ts), mutations, commit_ts)

    def _compute_commit_ts(
        self, request: kvrpcpb.PrewriteRequest, own_locks: Sequence[commandpb.StoredLock], writes: Sequence[_Prewrite]
    ) -> int:
        """The commit timestamp of a one-phase commit or the smallest one of an async commit; 0 if neither is wanted or
        possible."""
        if not (request.use_async_commit or request.try_one_pc):
            return 0
        if own_locks and (request.try_one_pc or not all(lock.info.use_async_commit for lock in own_locks)):
            return 0
        locks = [*own_locks, *(write.before for write in writes if write.before is not None)]
        commit_ts = max((lock.info.min_commit_ts for lock in locks), default=0)
        if own_locks and not writes:  # a repeated request
            return commit_ts
        after = max(self.max_ts, request.start_version, request.for_update_ts)
        commit_ts = max(commit_ts, request.min_commit_ts, after + 1)
        return 0 if 0 < request.max_commit_ts < commit_ts else commit_ts

    # ---- commit and rollback ----

    def commit(self, request: kvrpcpb.CommitRequest, keys: Sequence[bytes]) -> Plan:
        """Make the values of the locks visible from the commit timestamp on."""
        start_ts, commit_ts = request.start_version, request.commit_version
        mutations: list[Mutation] = []
        for key, name in zip(keys, request.keys, strict=True):
            mutations += self._commit_key(key, name, start_ts, commit_ts)
        return Plan(kvrpcpb.CommitResponse(commit_version=commit_ts), mutations)

    def _commit_key(self, key: bytes, name: bytes, start_ts: int, commit_ts: int) -> list[Mutation]:
        if commit_ts <= start_ts:
            raise _abort(f"the commit timestamp {commit_ts} is not after the start timestamp {start_ts}", name)
        lock = self._own_lock(key, start_ts)
        if lock is None:
            if self.versions.commit_ts(key, start_ts):
                return []
            text = f"the transaction {start_ts} has no lock on the key {name!r}"
            raise TransactionError(
                kvrpcpb.KeyError(retryable=text, txn_lock_not_found=kvrpcpb.TxnLockNotFound(key=name))
            )
        if _is_pessimistic(lock):
            return [delete_lock(key)]
        if commit_ts < lock.info.min_commit_ts:
            expired = kvrpcpb.CommitTsExpired(
                start_ts=start_ts, attempted_commit_ts=commit_ts, key=name, min_commit_ts=lock.info.min_commit_ts
            )
            raise TransactionError(kvrpcpb.KeyError(commit_ts_expired=expired))
        version = Version(commit_ts, start_ts, lock.info.lock_type, lock.value)
        return [put_version(key, version), delete_lock(key)]

    def batch_rollback(self, request: kvrpcpb.BatchRollbackRequest, keys: Sequence[bytes]) -> Plan:
        """Roll back a transaction. Fails if it was committed."""
        mutations: list[Mutation] = []
        for key, name in zip(keys, request.keys, strict=True):
            mutations += self._roll_back_key(key, name, request.start_version)
        return Plan(kvrpcpb.BatchRollbackResponse(), mutations)

    def _roll_back_key(self, key: bytes, name: bytes, start_ts: int) -> list[Mutation]:
        if self._own_lock(key, start_ts) is not None:
            return [delete_lock(key), put_rollback(key, start_ts)]
        commit_ts = self.versions.commit_ts(key, start_ts)
        if commit_ts:
            raise _abort(f"the transaction {start_ts} was committed at {commit_ts}", name)
        return [put_rollback(key, start_ts)]

    def cleanup(self, request: kvrpcpb.CleanupRequest, keys: Sequence[bytes]) -> Plan:
        """Roll back a transaction by its primary key, unless it is committed or its lock has not expired.

        Old clients send no current time, which means that the lock has expired. But an async commit may already be
        successful in this state, and these clients do not check that. So it stays locked.
        """
        key, start_ts = keys[0], request.start_version
        lock = self._own_lock(key, start_ts)
        if lock is not None:
            if lock.info.use_async_commit or (request.current_ts and not _has_expired(lock, request.current_ts)):
                raise _locked(lock)
        else:
            commit_ts = self.versions.commit_ts(key, start_ts)
            if commit_ts:
                return Plan(kvrpcpb.CleanupResponse(commit_version=commit_ts))
        return Plan(kvrpcpb.CleanupResponse(), self._roll_back_key(key, request.key, start_ts))

    def resolve(self, statuses: Mapping[int, int], keys: Sequence[bytes], names: Sequence[bytes] = ()) -> Plan:
        """Commit or roll back the locks of transactions. ``statuses``: start timestamp → commit timestamp, or 0.

        ``names`` are the keys as the client knows them. Without them, keys that have no such lock any more are ignored.
        """
        mutations: list[Mutation] = []
        for index, key in enumerate(keys):
            if names:
                ((start_ts, commit_ts),) = statuses.items()
                name = names[index]
            else:
                lock = self.versions.lock(key)
                if lock is None or lock.info.lock_version not in statuses:
                    continue
                start_ts, name = lock.info.lock_version, lock.info.key
                commit_ts = statuses[start_ts]
            if commit_ts:
                mutations += self._commit_key(key, name, start_ts, commit_ts)
            else:
                mutations += self._roll_back_key(key, name, start_ts)
        return Plan(kvrpcpb.ResolveLockResponse(), mutations)

    # ---- pessimistic locks ----

    def pessimistic_lock(self, request: kvrpcpb.PessimisticLockRequest, keys: Sequence[bytes]) -> Plan:
        """Lock keys before they are written, so that the transaction has no conflict at its end."""
        self.check_age(request.start_version)
        self.observe(request.for_update_ts)
        response = kvrpcpb.PessimisticLockResponse()
        mutations: list[Mutation] = []
        for key, mutation in zip(keys, request.mutations, strict=True):
            self._check_pessimistic_lock(request, key, mutation.key)
            version = self.versions.value(key)
            if version is not None and mutation.assertion == kvrpcpb.NotExist:
                raise TransactionError(kvrpcpb.KeyError(already_exist=kvrpcpb.AlreadyExist(key=mutation.key)))
            if version is not None or not request.lock_only_if_exists:
                mutations.append(self._pessimistic_lock(request, key, mutation.key))
            if request.return_values:
                response.values.append(version.value if version is not None else b"")
            if request.return_values or request.check_existence:
                response.not_founds.append(version is None)
        return Plan(response, mutations)

    def _check_pessimistic_lock(self, request: kvrpcpb.PessimisticLockRequest, key: bytes, name: bytes) -> None:
        start_ts = request.start_version
        lock = self.versions.lock(key)
        if lock is not None:
            if lock.info.lock_version != start_ts:
                raise _locked(lock)
            if not _is_pessimistic(lock):
                raise _abort(f"the transaction {start_ts} has already prewritten the key", name)
            return
        if self.versions.is_rolled_back(key, start_ts):
            raise _abort(f"the transaction {start_ts} was rolled back", name)
        newest = next(self.versions.of(key), None)
        if newest is not None and newest.commit_ts > request.for_update_ts:
            reason = kvrpcpb.WriteConflict.PessimisticRetry
            raise _conflict(name, start_ts, newest.start_ts, newest.commit_ts, request.primary_lock, reason)

    def _pessimistic_lock(self, request: kvrpcpb.PessimisticLockRequest, key: bytes, name: bytes) -> Mutation:
        before = self._own_lock(key, request.start_version) or commandpb.StoredLock()
        info = kvrpcpb.LockInfo(
            primary_lock=request.primary_lock,
            lock_version=request.start_version,
            key=name,
            lock_ttl=max(request.lock_ttl, before.info.lock_ttl),
            lock_type=kvrpcpb.PessimisticLock,
            lock_for_update_ts=max(request.for_update_ts, before.info.lock_for_update_ts),
            min_commit_ts=max(request.min_commit_ts, before.info.min_commit_ts),
        )
        return put_lock(key, commandpb.StoredLock(info=info))

    def check_released(self, request: kvrpcpb.PessimisticLockRequest, lock: kvrpcpb.LockInfo) -> None:
        """Raise a conflict if the lock that a request waits for is gone.

        The client must send the request again. It may have given up in the meantime, and a lock that it does not know
        of would stay until it expires.
        """
        key, other_ts = encode_key(lock.key), lock.lock_version
        if self._own_lock(key, other_ts) is None:
            commit_ts, reason = self.versions.commit_ts(key, other_ts), kvrpcpb.WriteConflict.PessimisticRetry
            raise _conflict(lock.key, request.start_version, other_ts, commit_ts, request.primary_lock, reason)

    def pessimistic_rollback(self, request: kvrpcpb.PessimisticRollbackRequest, keys: Sequence[bytes]) -> Plan:
        """Delete pessimistic locks of a transaction, which can continue."""
        locks = ((key, self.versions.lock(key)) for key in keys)
        mutations = [delete_lock(key) for key, lock in locks if lock is not None and is_abandoned(request, lock)]
        return Plan(kvrpcpb.PessimisticRollbackResponse(), mutations)

    # ---- the status of a transaction ----

    def check_txn_status(self, request: kvrpcpb.CheckTxnStatusRequest, keys: Sequence[bytes]) -> Plan:
        """Say what became of a transaction, by its primary key. Roll it back if its lock has expired."""
        self.observe(request.lock_ts, request.current_ts, request.caller_start_ts)
        key = keys[0]
        lock = self._own_lock(key, request.lock_ts)
        if lock is None:
            return self._check_without_lock(request, key)
        if request.verify_is_primary and lock.info.primary_lock != request.primary_key:
            if request.resolving_pessimistic_lock or not _is_pessimistic(lock):
                raise TransactionError(kvrpcpb.KeyError(primary_mismatch=kvrpcpb.PrimaryMismatch(lock_info=lock.info)))
            plan = self._check_without_lock(request, key)
            return plan._replace(mutations=[delete_lock(key), *plan.mutations])
        if lock.info.use_async_commit and not request.force_sync_commit:
            return Plan(_still_locked(lock, Action.NoAction))
        if _has_expired(lock, request.current_ts):
            if _is_pessimistic(lock) and request.resolving_pessimistic_lock:
                response = kvrpcpb.CheckTxnStatusResponse(action=Action.TTLExpirePessimisticRollback)
                return Plan(response, [delete_lock(key)])
            response = kvrpcpb.CheckTxnStatusResponse(action=Action.TTLExpireRollback)
            return Plan(response, [delete_lock(key), put_rollback(key, request.lock_ts)])
        return self._push_commit(request, key, lock)

    def _push_commit(self, request: kvrpcpb.CheckTxnStatusRequest, key: bytes, lock: commandpb.StoredLock) -> Plan:
        """Let the transaction commit only after the caller's timestamp, so that the caller need not wait for it."""
        reader_ts, info = request.caller_start_ts, lock.info
        mutations: list[Mutation] = []
        if 0 < info.min_commit_ts <= reader_ts < MAX_TS:
            info.min_commit_ts = max(reader_ts + 1, request.current_ts)
            mutations.append(put_lock(key, lock))
        pushed = reader_ts == MAX_TS or 0 < reader_ts < info.min_commit_ts
        return Plan(_still_locked(lock, Action.MinCommitTSPushed if pushed else Action.NoAction), mutations)

    def _check_without_lock(self, request: kvrpcpb.CheckTxnStatusRequest, key: bytes) -> Plan:
        start_ts = request.lock_ts
        commit_ts = self.versions.commit_ts(key, start_ts)
        if commit_ts or self.versions.is_rolled_back(key, start_ts):
            return Plan(kvrpcpb.CheckTxnStatusResponse(commit_version=commit_ts))
        if not request.rollback_if_not_exist:
            missing = kvrpcpb.TxnNotFound(start_ts=start_ts, primary_key=request.primary_key)
            raise TransactionError(kvrpcpb.KeyError(txn_not_found=missing))
        if request.resolving_pessimistic_lock:
            return Plan(kvrpcpb.CheckTxnStatusResponse(action=Action.LockNotExistDoNothing))
        response = kvrpcpb.CheckTxnStatusResponse(action=Action.LockNotExistRollback)
        return Plan(response, [put_rollback(key, start_ts)])

    def check_secondary_locks(self, request: kvrpcpb.CheckSecondaryLocksRequest, keys: Sequence[bytes]) -> Plan:
        """Return the locks of an async commit. If one is missing, the transaction is committed or rolled back."""
        start_ts = request.start_version
        self.observe(start_ts)
        response = kvrpcpb.CheckSecondaryLocksResponse()
        for key in keys:
            lock = self._own_lock(key, start_ts)
            if lock is not None and not _is_pessimistic(lock):
                response.locks.append(lock.info)
                continue
            commit_ts = self.versions.commit_ts(key, start_ts)
            mutations = [put_rollback(key, start_ts)] if not commit_ts else []
            if lock is not None:
                mutations.append(delete_lock(key))
            return Plan(kvrpcpb.CheckSecondaryLocksResponse(commit_ts=commit_ts), mutations)
        return Plan(response)

    def heart_beat(self, request: kvrpcpb.TxnHeartBeatRequest, keys: Sequence[bytes]) -> Plan:
        """Extend the life of a transaction."""
        lock = self._own_lock(keys[0], request.start_version)
        if lock is None:
            missing = kvrpcpb.TxnNotFound(start_ts=request.start_version, primary_key=request.primary_lock)
            raise TransactionError(kvrpcpb.KeyError(txn_not_found=missing))
        response = kvrpcpb.TxnHeartBeatResponse(lock_ttl=max(lock.info.lock_ttl, request.advise_lock_ttl))
        if response.lock_ttl == lock.info.lock_ttl:
            return Plan(response)
        lock.info.lock_ttl = response.lock_ttl
        return Plan(response, [put_lock(keys[0], lock)])

    def _own_lock(self, key: bytes, start_ts: int) -> commandpb.StoredLock | None:
        lock = self.versions.lock(key)
        return lock if lock is not None and lock.info.lock_version == start_ts else None


def is_abandoned(request: kvrpcpb.PessimisticRollbackRequest, lock: commandpb.StoredLock) -> bool:
    """Whether a pessimistic rollback deletes this lock."""
    return (
        _is_pessimistic(lock)
        and lock.info.lock_version == request.start_version
        and lock.info.lock_for_update_ts <= request.for_update_ts
    )


def _kind(mutation: kvrpcpb.Mutation) -> kvrpcpb.Op:
    return kvrpcpb.Put if mutation.op == kvrpcpb.Insert else mutation.op


def _is_pessimistic(lock: commandpb.StoredLock) -> bool:
    return lock.info.lock_type == kvrpcpb.PessimisticLock


def _has_expired(lock: commandpb.StoredLock, now_ts: int) -> bool:
    return (lock.info.lock_version >> LOGICAL_BITS) + lock.info.lock_ttl < now_ts >> LOGICAL_BITS


def _prewrite_lock(request: kvrpcpb.PrewriteRequest, write: _Prewrite, commit_ts: int) -> Mutation:
    """The lock of a prewrite. ``commit_ts`` is that of an async commit, or 0."""
    before = write.before.info if write.before is not None else kvrpcpb.LockInfo()
    info = kvrpcpb.LockInfo(
        primary_lock=request.primary_lock,
        lock_version=request.start_version,
        key=write.mutation.key,
        lock_ttl=max(request.lock_ttl, before.lock_ttl),
        txn_size=request.txn_size,
        lock_type=_kind(write.mutation),
        lock_for_update_ts=max(request.for_update_ts, before.lock_for_update_ts),
        use_async_commit=bool(commit_ts),
        min_commit_ts=max(commit_ts, request.min_commit_ts, before.min_commit_ts),
    )
    if commit_ts and write.mutation.key == request.primary_lock:
        info.secondaries.extend(request.secondaries)
    return put_lock(write.key, commandpb.StoredLock(info=info, value=write.mutation.value))


def _prewritten(request: kvrpcpb.PrewriteRequest, commit_ts: int) -> kvrpcpb.PrewriteResponse:
    """The response to a prewrite whose transaction was committed before."""
    return kvrpcpb.PrewriteResponse(
        one_pc_commit_ts=commit_ts if request.try_one_pc else 0,
        min_commit_ts=commit_ts if request.use_async_commit else 0,
    )


def _still_locked(lock: commandpb.StoredLock, action: kvrpcpb.Action) -> kvrpcpb.CheckTxnStatusResponse:
    return kvrpcpb.CheckTxnStatusResponse(lock_ttl=lock.info.lock_ttl, action=action, lock_info=lock.info)


# ---- errors ----


def _locked(lock: commandpb.StoredLock, *, ttl: int | None = None) -> TransactionError:
    error = kvrpcpb.KeyError(locked=lock.info)
    if ttl is not None:
        error.locked.lock_ttl = ttl
    return TransactionError(error)


def _lock_lost(key: bytes) -> TransactionError:
    return _abort("PessimisticLockNotFound: the pessimistic lock of the transaction is gone", key)


def _abort(text: str, key: bytes) -> TransactionError:
    return TransactionError(kvrpcpb.KeyError(abort=f"{text}, key {key!r}"))


def _conflict(
    key: bytes, start_ts: int, other_ts: int, commit_ts: int, primary: bytes, reason: kvrpcpb.WriteConflict.Reason
) -> TransactionError:
    conflict = kvrpcpb.WriteConflict(
        start_ts=start_ts,
        conflict_ts=other_ts,
        conflict_commit_ts=commit_ts,
        key=key,
        primary=primary,
        reason=reason,
    )
    text = f"write conflict: transaction {start_ts} with {other_ts}, key {key!r}"
    return TransactionError(kvrpcpb.KeyError(conflict=conflict, retryable=text))
