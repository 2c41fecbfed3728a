"""Deletes old versions of transactional data, so that a long run does not fill the disk.

Reads can go back for ten minutes. What became of an older transaction is only known from versions that will be deleted.
So a store that leads transactional data first commits or rolls back all old locks in the cluster. Then it raises PD's
safe point, and each store deletes what nobody needs any more from the Regions that it leads. In a cluster with only raw
data the safe point stays 0, as in a real one.
"""

import asyncio
import logging
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster import wire
from ycsbpy.minicluster.store.pdlink import PdRefusedError
from ycsbpy.minicluster.store.transactions import LOGICAL_BITS
from ycsbpy.minicluster.store.versions import MAX_TS, encode_key
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.store.pdlink import PdLink
    from ycsbpy.minicluster.store.regions import ReplicaMap
    from ycsbpy.minicluster.store.remote import RemoteCalls
    from ycsbpy.minicluster.store.txnservice import TransactionCalls

log = logging.getLogger(__name__)

LOCKS_PER_CALL = 256
ROUNDS = 5
"""Collections in the time for which versions are kept."""


class Collector:
    """The garbage collection of one store. Old versions can be read for ``keep_s``."""

    def __init__(
        self,
        link: PdLink,
        remote: RemoteCalls,
        replicas: ReplicaMap,
        transactions: TransactionCalls,
        keep_s: float,
    ) -> None:
        self._link = link
        self._remote = remote
        self._replicas = replicas
        self._transactions = transactions
        self._keep_s = keep_s

    async def run(self) -> None:
        """Collect at the start and then periodically. What fails is repeated in the next round."""
        while True:
            try:
                if any(replica.is_leader and self._transactions.has_data(replica.region) for replica in self._replicas):
                    await self.advance_safe_point()
                await self.collect()
            except (ClusterError, PdRefusedError) as error:
                log.warning("old versions stay for now: %s", error)
            except Exception:
                log.exception("the garbage collection failed")
            finally:
                await self._remote.close()
            await asyncio.sleep(self._keep_s / ROUNDS)

    async def advance_safe_point(self) -> None:
        """Finish all old transactions, then raise the safe point. It stays if one of them is still alive."""
        now_ts = await self._link.take_timestamp()
        safe_ts = now_ts - (int(self._keep_s * 1000) << LOGICAL_BITS)
        start = b""
        while True:
            answer, region = await self._remote.call("ScanLock", start, max_version=safe_ts, limit=LOCKS_PER_CALL)
            for lock in answer.locks:
                if not await self._finish(lock, now_ts):
                    log.info("the transaction %d is still alive, so old versions stay", lock.lock_version)
                    return
            if len(answer.locks) < LOCKS_PER_CALL:
                start = region.end_key
                if not start:
                    break
        request = pdpb.UpdateGCSafePointRequest(safe_point=safe_ts)
        await self._link.call("UpdateGCSafePoint", request, pdpb.UpdateGCSafePointResponse)

    async def _finish(self, lock: kvrpcpb.LockInfo, now_ts: int) -> bool:
        """Commit or roll back a lock like its transaction. Returns False if the transaction is still alive."""
        commit_ts = await self._status(lock, now_ts)
        if commit_ts is None:
            return False
        key = encode_key(lock.key)
        if lock.lock_type == kvrpcpb.PessimisticLock:
            fields = {"start_version": lock.lock_version, "keys": [lock.key], "for_update_ts": MAX_TS}
            await self._remote.call("PessimisticRollback", key, **fields)
            return True
        fields = {"start_version": lock.lock_version, "keys": [lock.key], "commit_version": commit_ts}
        await self._remote.call("ResolveLock", key, **fields)
        return True

    async def _status(self, lock: kvrpcpb.LockInfo, now_ts: int, *, force: bool = False) -> int | None:
        """When a transaction was committed; 0 if it was rolled back, ``None`` if it is still alive."""
        answer, _ = await self._remote.call(
            "CheckTxnStatus",
            encode_key(lock.primary_lock),
            primary_key=lock.primary_lock,
            lock_ts=lock.lock_version,
            current_ts=now_ts,
            rollback_if_not_exist=True,
            force_sync_commit=force,
            resolving_pessimistic_lock=lock.lock_type == kvrpcpb.PessimisticLock,
        )
        if not answer.lock_ttl:
            return int(answer.commit_version)
        primary = answer.lock_info
        expired_ms = (primary.lock_version >> LOGICAL_BITS) + primary.lock_ttl
        if not primary.use_async_commit or expired_ms >= now_ts >> LOGICAL_BITS:
            return None
        # An async commit has succeeded if all keys are locked.
        commit_ts = primary.min_commit_ts
        for key in primary.secondaries:
            fields = {"keys": [key], "start_version": lock.lock_version}
            found, _ = await self._remote.call("CheckSecondaryLocks", encode_key(key), **fields)
            if not found.locks:
                return int(found.commit_ts)
            if not found.locks[0].use_async_commit:
                return await self._status(lock, now_ts, force=True)
            commit_ts = max(commit_ts, found.locks[0].min_commit_ts)
        return int(commit_ts)

    async def collect(self) -> None:
        """Delete what nobody needs after PD's safe point, in the Regions that this store leads."""
        answer = await self._link.call("GetGCSafePoint", pdpb.GetGCSafePointRequest(), pdpb.GetGCSafePointResponse)
        if not self._transactions.raise_safe_point(answer.safe_point):
            return
        for replica in list(self._replicas):
            if replica.is_leader:
                region, peer = wire.region_to_pb(replica.region), wire.peer_to_pb(replica.peer)
                context = kvrpcpb.Context(region_id=region.id, region_epoch=region.region_epoch, peer=peer)
                request = kvrpcpb.GCRequest(context=context, safe_point=answer.safe_point)
                await self._transactions.start("GC", request)
