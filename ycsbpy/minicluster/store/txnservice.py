"""The transactional calls of a store: finds the replica, waits for other commands, and executes the rules.

A command that changes data takes the latches of its keys. It then makes sure that this store still leads the Region and
has applied everything committed before. So it decides on the current data, and its changes are an ordinary ``Write``.
A new leader continues with what is in the data.

Commands are never cancelled, even if the client is gone: the latches must be held until the changes are applied.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.store import encoding
from ycsbpy.minicluster.store.admission import ForeignClusterError
from ycsbpy.minicluster.store.checks import (
    RegionError,
    check_entry_size,
    check_key,
    check_range_end,
    check_scan_start,
    max_timestamp_not_synced,
)
from ycsbpy.minicluster.store.commands import Write
from ycsbpy.minicluster.store.engine import CF_WRITE, DATA_CFS, DELETE, DELETE_RANGE
from ycsbpy.minicluster.store.latches import Latches
from ycsbpy.minicluster.store.rawkv import MAX_KEY_BYTES, StorageError
from ycsbpy.minicluster.store.transactions import Plan, TransactionError, Transactions, is_abandoned
from ycsbpy.minicluster.store.versions import Reader, Version, decode_key, encode_key, obsolete_rows
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from ycsbpy.clock import Clock
    from ycsbpy.minicluster.model import Region
    from ycsbpy.minicluster.store.admission import Admissions, Admitted
    from ycsbpy.minicluster.store.proposals import Proposals
    from ycsbpy.proto import commandpb_pb2 as commandpb

log = logging.getLogger(__name__)

MAX_RESOLVED = 256
"""Locks that are resolved in one step if a request does not name the keys."""

DEFAULT_WAIT_MS = 1000
LOCK_CHECK_S = 0.01
"""Interval at which a request that waits for a lock looks at it."""

type Rule = Callable[[Any, Sequence[bytes]], Plan]


class _MustWaitError(Exception):
    """A read cannot be executed yet: these writes must be applied, or the replica must confirm that it leads."""

    def __init__(self, writes: set[asyncio.Future[Any]]) -> None:
        super().__init__()
        self.writes = writes


class _Computed(NamedTuple):
    """A commit timestamp that the store has computed for a key, and the end of the write."""

    commit_ts: int
    applied: asyncio.Future[Any]


class TransactionCalls:
    """The transactional commands by name. ``take_timestamp`` gets a timestamp from PD."""

    def __init__(
        self,
        rules: Transactions,
        admissions: Admissions,
        proposals: Proposals,
        clock: Clock,
        take_timestamp: Callable[[], Awaitable[int]],
    ) -> None:
        self._rules = rules
        self._admit = admissions
        self._proposals = proposals
        self._clock = clock
        self._take_timestamp = take_timestamp
        self._latches = Latches()
        self._computed: dict[bytes, _Computed] = {}
        self._synced_terms: dict[int, int] = {}
        """Region → term in which ``max_ts`` was compared with PD's time."""
        self._tasks: set[asyncio.Task[bytes]] = set()
        self._reads: Mapping[str, Callable[..., Message]] = {
            "Get": self._get,
            "BatchGet": self._batch_get,
            "Scan": self._scan,
            "ScanLock": self._scan_lock,
        }
        write = self._write
        self.commands: Mapping[str, Callable[[Any], Awaitable[Message]]] = {
            **{name: partial(self._read, read) for name, read in self._reads.items()},
            "Prewrite": partial(write, rules.prewrite, lambda request: [each.key for each in request.mutations]),
            "Commit": partial(write, rules.commit, lambda request: request.keys),
            "BatchRollback": partial(write, rules.batch_rollback, lambda request: request.keys),
            "Cleanup": partial(write, rules.cleanup, lambda request: [request.key]),
            "CheckTxnStatus": partial(write, rules.check_txn_status, lambda request: [request.primary_key]),
            "CheckSecondaryLocks": partial(write, rules.check_secondary_locks, lambda request: request.keys),
            "TxnHeartBeat": partial(write, rules.heart_beat, lambda request: [request.primary_lock]),
            "ResolveLock": self._resolve_lock,
            "PessimisticLock": self._pessimistic_lock,
            "PessimisticRollback": self._pessimistic_rollback,
            "DeleteRange": self._delete_range,
            "GC": self._collect_garbage,
        }

    def read_now(self, name: str, request: Any) -> bytes | None:
        """The encoded response to a read. ``None`` if the command is no read, must wait or fails; then ``start`` it."""
        read = self._reads.get(name)
        if read is None:
            return None
        try:
            return read(request).SerializeToString()
        except _MustWaitError, RegionError, TransactionError, StorageError, ForeignClusterError:
            return None

    def start(self, name: str, request: Any) -> asyncio.Task[bytes]:
        """Start a command. The result is the encoded response, also if the command fails. Do not cancel the task."""
        task = asyncio.get_running_loop().create_task(self._run(name, request))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def has_data(self, region: Region) -> bool:
        """Whether a Region has a version or a lock."""
        versions = self._rules.versions
        return any(versions.rows(region.start, region.end)) or any(versions.locks(region.start, region.end))

    def raise_safe_point(self, safe_ts: int) -> bool:
        """Refuse transactions that started before ``safe_ts``. Returns whether this is new."""
        if safe_ts <= self._rules.safe_ts:
            return False
        self._rules.safe_ts = safe_ts
        return True

    async def close(self) -> None:
        """Stop all commands, because the store stops."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _run(self, name: str, request: Any) -> bytes:
        try:
            return (await self.commands[name](request)).SerializeToString()
        except RegionError as refused:
            return encoding.region_error(refused.error)
        except TransactionError as refused:
            error = refused.error
        except (StorageError, ForeignClusterError) as refused:
            error = kvrpcpb.KeyError(abort=str(refused))
        except Exception:
            log.exception("%s failed", name)
            error = kvrpcpb.KeyError(abort="internal error of the store")
        response = getattr(kvrpcpb, f"{name}Response")()
        if "errors" in response.DESCRIPTOR.fields_by_name:
            response.errors.append(error)
        elif isinstance(response.error, str):
            response.error = error.abort
        else:
            response.error.CopyFrom(error)
        encoded: bytes = response.SerializeToString()
        return encoded

    # ---- reads ----

    async def _read(self, read: Callable[..., Message], request: Any) -> Message:
        """Execute a read, if necessary after waiting."""
        try:
            return read(request)
        except _MustWaitError as pending:
            writes = pending.writes
        if writes:
            await asyncio.wait(writes)
        await self._admit_current(request.context)
        return read(request, has_waited=True)

    def _admit_read(self, context: kvrpcpb.Context, read_ts: int, keys: Iterable[bytes], has_waited: bool) -> Admitted:
        """Return the replica for a read, which sees all writes to ``keys`` up to ``read_ts``.

        The store computes no commit timestamp up to ``read_ts`` any more. Raises ``_MustWaitError`` if there are writes
        that have one.
        """
        admitted = self._admit(context.SerializeToString(), "transaction")
        if has_waited:
            return admitted
        self._rules.observe(read_ts)
        writes = set()
        if self._computed:
            found = (self._computed.get(key) for key in keys)
            writes = {each.applied for each in found if each is not None and each.commit_ts <= read_ts}
        if writes or not admitted.replica.group.may_read():
            raise _MustWaitError(writes)
        return admitted

    def _get(self, request: kvrpcpb.GetRequest, *, has_waited: bool = False) -> kvrpcpb.GetResponse:
        key = encode_key(request.key)
        self._rules.check_age(request.version)
        admitted = self._admit_read(request.context, request.version, [key], has_waited)
        check_key(admitted.replica.region, key)
        found = self._rules.versions.get(key, _reader(request))
        if found is None:
            return kvrpcpb.GetResponse(not_found=True)
        if isinstance(found, Version):
            return kvrpcpb.GetResponse(value=found.value, commit_ts=found.commit_ts if request.need_commit_ts else 0)
        return kvrpcpb.GetResponse(error=kvrpcpb.KeyError(locked=found.info))

    def _batch_get(self, request: kvrpcpb.BatchGetRequest, *, has_waited: bool = False) -> kvrpcpb.BatchGetResponse:
        keys = {encode_key(key): key for key in request.keys}
        self._rules.check_age(request.version)
        admitted = self._admit_read(request.context, request.version, keys, has_waited)
        for key in keys:
            check_key(admitted.replica.region, key)
        reader, versions = _reader(request), self._rules.versions
        response = kvrpcpb.BatchGetResponse()
        for key, name in keys.items():
            found = versions.get(key, reader)
            if found is not None:
                response.pairs.append(_pair(name, found))
            if request.need_commit_ts and isinstance(found, Version):
                response.pairs[-1].commit_ts = found.commit_ts
        return response

    def _scan(self, request: kvrpcpb.ScanRequest, *, has_waited: bool = False) -> kvrpcpb.ScanResponse:
        """Scan a part of one Region. A client takes a response with fewer pairs than ``limit`` as its end."""
        first, last = request.start_key, request.end_key
        if request.reverse:
            first, last = last, first
        start, end = encode_key(first), encode_key(last) if last else b""
        self._rules.check_age(request.version)
        written = self._computed_between(start, end)
        region = self._admit_read(request.context, request.version, written, has_waited).replica.region
        if request.reverse and end:
            check_scan_start(region, end)
        elif not request.reverse:
            check_scan_start(region, start)
        if (end and region.end and end > region.end) or (start and start < region.start):
            text = f"InvalidReqRange: the scan goes beyond its Region, which ends at {region.end!r}"
            raise TransactionError(kvrpcpb.KeyError(abort=text))
        start, end = max(start, region.start), end or region.end
        response = kvrpcpb.ScanResponse()
        if request.limit == 0 or (end and start >= end):
            return response
        rows = self._rules.versions.scan(start, end, _reader(request), reverse=request.reverse)
        for key, found in islice(rows, request.limit):
            response.pairs.append(_pair(decode_key(key), found, key_only=request.key_only))
        return response

    def _scan_lock(self, request: kvrpcpb.ScanLockRequest, *, has_waited: bool = False) -> kvrpcpb.ScanLockResponse:
        """The locks of transactions that started up to ``max_version``."""
        start, end = encode_key(request.start_key), encode_key(request.end_key) if request.end_key else b""
        written = self._computed_between(start, end)
        admitted = self._admit_read(request.context, request.max_version, written, has_waited)
        start = max(start, admitted.start)
        end = min(end, admitted.end) if end and admitted.end else end or admitted.end
        response = kvrpcpb.ScanLockResponse()
        if end and start >= end:
            return response
        locks = (lock.info for _, lock in self._rules.versions.locks(start, end))
        found = (info for info in locks if info.lock_version <= request.max_version)
        response.locks.extend(islice(found, request.limit or None))
        return response

    def _computed_between(self, start: bytes, end: bytes) -> list[bytes]:
        return [key for key in self._computed if start <= key and (not end or key < end)]

    # ---- writes ----

    async def _write(self, rule: Rule, names: Callable[[Any], Sequence[bytes]], request: Any) -> Message:
        keys = []
        for name in names(request):
            key = encode_key(name)
            if len(key) > MAX_KEY_BYTES:
                raise StorageError(f"max key size exceeded, size: {len(key)}, limit: {MAX_KEY_BYTES}")
            keys.append(key)
        return await self._execute(rule, request, keys)

    async def _execute(self, rule: Rule, request: Any, keys: Sequence[bytes]) -> Message:
        """Execute a rule on the current data, and return its response after the changes are applied."""
        computes = isinstance(request, kvrpcpb.PrewriteRequest) and (request.use_async_commit or request.try_one_pc)
        if computes:
            await self._sync_max_ts(request.context)
        async with self._latches.hold(keys):
            admitted = await self._admit_current(request.context)
            if computes and not self._is_synced(admitted):  # the leader has changed in the meantime
                raise max_timestamp_not_synced(admitted.replica.region.id)
            for key in keys:
                check_key(admitted.replica.region, key)
            response, mutations, commit_ts = rule(request, keys)
            if mutations:
                size = sum(len(key) + len(value) for _, _, key, value in mutations)
                check_entry_size(admitted.replica.region, size)
                deadline_ns = self._clock.now_ns() + admitted.deadline_ms * 1_000_000 if admitted.deadline_ms else 0
                applied = self._proposals.propose(
                    admitted.replica, admitted.version, Write(list(mutations), size), deadline_ns
                )
                if commit_ts:
                    self._computed.update(dict.fromkeys(keys, _Computed(commit_ts, applied)))
                try:
                    await applied
                finally:
                    if commit_ts:
                        for key in keys:
                            self._computed.pop(key, None)
        return response  # type: ignore[no-any-return]

    async def _resolve_lock(self, request: kvrpcpb.ResolveLockRequest) -> Message:
        """Resolve the locks of the named keys, or all locks of the transactions in the Region."""
        statuses = {request.start_version: request.commit_version}
        if request.keys:
            rule = partial(self._rules.resolve, statuses, names=request.keys)
            return await self._write(lambda _request, keys: rule(keys), lambda request: request.keys, request)
        if request.txn_infos:
            statuses = {each.txn: each.status for each in request.txn_infos}
        await self._execute_on_locks(
            lambda _request, keys: self._rules.resolve(statuses, keys),
            request,
            lambda lock: lock.info.lock_version in statuses,
        )
        return kvrpcpb.ResolveLockResponse()

    async def _execute_on_locks(
        self, rule: Rule, request: Any, matches: Callable[[commandpb.StoredLock], bool]
    ) -> None:
        """Execute a rule on all keys of the Region that have a matching lock. The rule must remove these locks."""
        while True:
            admitted = await self._admit_current(request.context)
            locks = self._rules.versions.locks(admitted.start, admitted.end)
            keys = list(islice((key for key, lock in locks if matches(lock)), MAX_RESOLVED))
            if not keys:
                return
            await self._execute(rule, request, keys)

    async def _pessimistic_lock(self, request: kvrpcpb.PessimisticLockRequest) -> Message:
        """Lock keys. If another transaction has locked one, wait until that lock is gone."""
        wait_ms = request.wait_timeout or DEFAULT_WAIT_MS
        deadline_ns = self._clock.now_ns() + wait_ms * 1_000_000
        try:
            return await self._write(
                self._rules.pessimistic_lock, lambda request: [each.key for each in request.mutations], request
            )
        except TransactionError as refused:
            if refused.error.HasField("locked"):
                while self._clock.now_ns() < deadline_ns:
                    await asyncio.sleep(LOCK_CHECK_S)
                    self._rules.check_released(request, refused.error.locked)
            raise

    async def _pessimistic_rollback(self, request: kvrpcpb.PessimisticRollbackRequest) -> Message:
        rule = self._rules.pessimistic_rollback
        if request.keys:
            return await self._write(rule, lambda request: request.keys, request)
        await self._execute_on_locks(rule, request, partial(is_abandoned, request))
        return kvrpcpb.PessimisticRollbackResponse()

    async def _delete_range(self, request: kvrpcpb.DeleteRangeRequest) -> Message:
        """Delete a range of one Region in all column families, with all versions and locks."""
        start, end = encode_key(request.start_key), encode_key(request.end_key)
        if start >= end or max(len(request.start_key), len(request.end_key)) > MAX_KEY_BYTES:
            raise StorageError("invalid delete range command")
        admitted = await self._admit_current(request.context)
        check_key(admitted.replica.region, start)
        check_range_end(admitted.replica.region, end)
        if not request.notify_only:
            command = Write([(DELETE_RANGE, cf, start, end) for cf in DATA_CFS], len(DATA_CFS) * len(start + end))
            await self._proposals.propose(admitted.replica, admitted.version, command)
        return kvrpcpb.DeleteRangeResponse()

    async def _collect_garbage(self, request: kvrpcpb.GCRequest) -> Message:
        """Delete the versions of a Region that nobody needs after the safe point."""
        admitted = await self._admit_current(request.context)
        versions = self._rules.versions.rows(admitted.start, admitted.end)
        for rows in obsolete_rows(versions, request.safe_point):
            await asyncio.sleep(0)
            if rows:
                command = Write([(DELETE, CF_WRITE, row, b"") for row in rows], sum(map(len, rows)))
                await self._proposals.propose(admitted.replica, admitted.version, command)
        return kvrpcpb.GCResponse()

    # ---- the replica ----

    async def _admit_current(self, context: kvrpcpb.Context) -> Admitted:
        """Return the replica for a request. It leads the Region, and has applied everything committed until now."""
        encoded = context.SerializeToString()
        admitted = self._admit(encoded, "transaction")
        if admitted.replica.group.may_read():
            return admitted
        await admitted.replica.group.read_barrier()
        return self._admit(encoded, "transaction")

    def _is_synced(self, admitted: Admitted) -> bool:
        return self._synced_terms.get(admitted.replica.region.id) == admitted.replica.term

    async def _sync_max_ts(self, context: kvrpcpb.Context) -> None:
        """Learn which reads another leader may have served, before computing the first commit timestamp of a term.

        They have timestamps from PD, so they are older than a new one. The old leader serves no more of them.
        """
        admitted = self._admit(context.SerializeToString(), "transaction")
        if self._is_synced(admitted):
            return
        region_id, term = admitted.replica.region.id, admitted.replica.term
        try:
            self._rules.observe(await self._take_timestamp())
        except ClusterError:
            raise max_timestamp_not_synced(region_id) from None
        self._synced_terms[region_id] = term


def _pair(key: bytes, found: Version | commandpb.StoredLock, *, key_only: bool = False) -> kvrpcpb.KvPair:
    if isinstance(found, Version):
        return kvrpcpb.KvPair(key=key, value=b"" if key_only else found.value)
    return kvrpcpb.KvPair(error=kvrpcpb.KeyError(locked=found.info))


def _reader(request: kvrpcpb.GetRequest | kvrpcpb.BatchGetRequest | kvrpcpb.ScanRequest) -> Reader:
    context = request.context
    if not (context.resolved_locks or context.committed_locks):
        return Reader(request.version)
    # A lock does not know when it was committed. If the client needs this time, it has to resolve the lock first.
    needs_commit_ts = not isinstance(request, kvrpcpb.ScanRequest) and request.need_commit_ts
    committed = () if needs_commit_ts else context.committed_locks
    return Reader(request.version, frozenset(context.resolved_locks), frozenset(committed))
