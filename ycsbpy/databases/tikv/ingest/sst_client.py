"""The client of TiKV's ImportSST service, which uploads a file to all peers of a Region and then ingests it.

**A peer that lacks the file crashes when it applies the ingest, and does not start again.** The leader checks only its
own file, and nothing compares the peers' files. So ``SstClient.ingest`` is the only way to ingest, and keeps to these
rules:

1. It ingests only after every peer of the Region's epoch, learners included, has confirmed the whole file. If the peers
   change meanwhile, so does the epoch, and all of them reject the ingest.
2. All peers get the same messages. After a failure, the streams are cancelled, because closing one confirms its file.
3. Each upload has a new UUID. Its ingest is sent again only if the last request has certainly had no effect.
"""

from __future__ import annotations

import asyncio
import re
import uuid
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

import grpc

from ycsbpy.config.values import printable
from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome, classify_grpc_status, classify_region_error
from ycsbpy.databases.tikv.client.pd_directory import is_tiflash
from ycsbpy.databases.tikv.client.region_client import connect
from ycsbpy.proto import import_sstpb_pb2 as import_sstpb
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterable, Sequence

    from ycsbpy.databases.tikv.client.pd_directory import RegionPeers
    from ycsbpy.proto import metapb_pb2 as metapb

RETRY_DELAYS_S = (0.05, 0.1, 0.2, 0.4, 0.8)
"""The pauses before the first, second, … retry. Further retries reuse the last."""

_SERVICE = "/import_sstpb.ImportSST"
_MIN_STORE_VERSION = (7, 5)
"""Older stores accept a file for an epoch that they have not reached, and may then delete it as stale."""
_ERRORS_THAT_KEEP_THE_FILE = ("not_leader", "server_is_busy")
_UPLOAD_ERROR_NAMES = {
    "RequestTooNew": "epoch_not_match",
    "RequestTooOld": "epoch_not_match",
    "DiskSpaceNotEnough": "disk_full",
    "ResourceNotEnough": "server_is_busy",
    "Internal error from Core": "upload_failed",  # grpcio can overwrite the status while a message is being sent
}
"""The names of the errors that come only as the text of a gRPC status."""


class IngestError(Exception):
    """A file was not ingested, or its outcome is unknown. A new upload may succeed."""

    def __init__(self, failure: Failure, store: metapb.Store | None = None) -> None:
        super().__init__(failure.name)
        self.failure = failure
        self.store = store


class IngestStoppedError(Exception):
    """The load must not send further files."""


class UnsafeRegionError(IngestStoppedError):
    """A Region has a peer that an ingest could crash."""


@dataclass(slots=True)
class SstFile:
    """The content of one file. Its keys are encoded like a Region's bounds, and ``batches`` are serialised requests."""

    first_key: bytes
    last_key: bytes
    batches: Iterable[bytes]
    may_be_ingested: bool = False
    sent_bytes: int = 0
    """What each peer has got at most. The stores keep it even if the file is never ingested."""


class _Connection(NamedTuple):
    peer: metapb.Peer
    store: metapb.Store
    channel: grpc.aio.Channel


async def pause_before_retry(earlier_retries: int) -> None:
    await asyncio.sleep(RETRY_DELAYS_S[min(earlier_retries, len(RETRY_DELAYS_S) - 1)])


def why_store_is_too_old(store: metapb.Store) -> str:
    """Return why a store's version makes ingests unsafe, or an empty string."""
    found = re.match(r"v?(\d+)\.(\d+)", store.version)
    if found and (int(found[1]), int(found[2])) >= _MIN_STORE_VERSION:
        return ""
    version = f"TiKV {printable(store.version)}" if store.version else "an unknown version"
    return f"store {store.id} runs {version}, and an ingest can crash versions before 7.5"


@dataclass(frozen=True, slots=True)
class SstClient:
    """Ingests files. ``timeout_s`` limits each wait for a store, and ``on_retry`` is told of its own retries."""

    credentials: grpc.ChannelCredentials | None
    is_txn: bool
    timeout_s: float
    on_retry: Callable[[Failure], None]

    async def ingest(self, target: RegionPeers, file: SstFile) -> None:
        """Make a file part of a Region. Raises ``IngestError`` or ``UnsafeRegionError``."""
        _check_peers(target)
        region = target.region
        meta = import_sstpb.SSTMeta(
            uuid=uuid.uuid4().bytes,
            range=import_sstpb.Range(start=file.first_key, end=file.last_key),
            region_id=region.id,
            region_epoch=region.region_epoch,
        )
        async with AsyncExitStack() as stack:
            peers = []
            for peer in region.peers:  # each file has its own connections, so none is stale or shared
                store = target.stores[peer.store_id]
                channel = await stack.enter_async_context(connect(store.address, self.credentials))
                peers.append(_Connection(peer, store, channel))
            first, *others = await self._upload(peers, meta, file)
            if not first or any(one.uuid != meta.uuid for one in first) or any(other != first for other in others):
                raise IngestError(Failure("file_not_confirmed", WriteOutcome.NOT_APPLIED, "the peers' files differ"))
            await self._send_ingest(peers, target.leader.id, first, file)

    async def _upload(
        self, peers: Sequence[_Connection], meta: import_sstpb.SSTMeta, file: SstFile
    ) -> list[list[import_sstpb.SSTMeta]]:
        """Stream a file to all peers. Return what each has confirmed: one file for each column family."""
        method = f"{_SERVICE}/{'Write' if self.is_txn else 'RawWrite'}"
        streams: list[tuple[metapb.Store, Any]] = [(one.store, one.channel.stream_unary(method)()) for one in peers]
        try:
            for store, stream in streams:  # while one store is down, the others shall not begin files in vain
                async with self._waiting_for(store):
                    await stream.wait_for_connection()
            for message in chain([import_sstpb.WriteRequest(meta=meta).SerializeToString()], file.batches, [None]):
                file.sent_bytes += len(message or b"")
                for store, stream in streams:
                    async with self._waiting_for(store):
                        await _write(stream, message)
            return [await self._read_confirmation(store, stream) for store, stream in streams]
        finally:
            for _, stream in streams:
                stream.cancel()

    async def _read_confirmation(self, store: metapb.Store, stream: Any) -> list[import_sstpb.SSTMeta]:
        async with self._waiting_for(store):
            response = import_sstpb.WriteResponse.FromString(await stream)
        if response.HasField("error"):
            raise IngestError(Failure("store_error", WriteOutcome.NOT_APPLIED, response.error.message), store)
        return list(response.metas)

    async def _send_ingest(
        self, peers: Sequence[_Connection], leader_id: int, metas: Sequence[import_sstpb.SSTMeta], file: SstFile
    ) -> None:
        """Ask the leader to ingest a file that all peers have. Follow the leader, and wait while it is busy."""
        peer_ids = [one.peer.id for one in peers]
        leader = peer_ids.index(leader_id) if leader_id in peer_ids else 0
        retries = 0
        while True:
            peer, store, channel = peers[leader]
            context = kvrpcpb.Context(region_id=metas[0].region_id, region_epoch=metas[0].region_epoch, peer=peer)
            request = import_sstpb.MultiIngestRequest(context=context, ssts=metas).SerializeToString()
            call: Any = channel.unary_unary(f"{_SERVICE}/MultiIngest")
            file.may_be_ingested = True
            async with self._waiting_for(store):
                answer = await call(request)
            response = import_sstpb.IngestResponse.FromString(answer)
            if not response.HasField("error"):
                return
            kinds = [field.name for field, _ in response.error.ListFields() if field.name != "message"]
            failure = classify_region_error(kinds[0] if len(kinds) == 1 else "", response.error.message)
            file.may_be_ingested = failure.write_outcome is WriteOutcome.MAYBE_APPLIED
            if failure.name not in _ERRORS_THAT_KEEP_THE_FILE:
                raise IngestError(failure, store)
            self.on_retry(failure)
            if failure.name == "not_leader":
                named = response.error.not_leader.leader.id
                leader = peer_ids.index(named) if named in peer_ids else (leader + 1) % len(peers)
            await pause_before_retry(retries)
            retries += 1

    @asynccontextmanager
    async def _waiting_for(self, store: metapb.Store) -> AsyncIterator[None]:
        """Limit a wait for a store, and raise ``IngestError`` if its call fails."""
        try:
            async with asyncio.timeout(self.timeout_s):
                yield
        except TimeoutError:
            text = f"store {store.id} did not respond within {self.timeout_s:g} s"
            raise IngestError(Failure("timeout", WriteOutcome.MAYBE_APPLIED, text), store) from None
        except grpc.aio.AioRpcError as error:
            details = error.details() or ""
            failure = classify_grpc_status(error.code().name, details)
            name = next((name for text, name in _UPLOAD_ERROR_NAMES.items() if text in details), failure.name)
            raise IngestError(failure._replace(name=name), store) from None


def _check_peers(target: RegionPeers) -> None:
    for peer in target.region.peers:
        store = target.stores[peer.store_id]
        if peer.is_witness or is_tiflash(store):
            kind = "a witness" if peer.is_witness else "a TiFlash replica"
            raise UnsafeRegionError(f"Region {target.region.id} has {kind} on store {store.id}, which takes no files")
        if reason := why_store_is_too_old(store):
            raise UnsafeRegionError(reason)


async def _write(stream: Any, message: bytes | None) -> None:
    """Send a message, or with ``None`` close the stream. A stream that has ended has failed, whatever its status."""
    if not stream.done():
        with suppress(grpc.aio.AioRpcError, grpc.aio.InternalError):  # these lack the store's own error
            await (stream.done_writing() if message is None else stream.write(message))
            return
    await stream
    raise IngestError(Failure("file_not_confirmed", WriteOutcome.NOT_APPLIED, "a store has ended the upload early"))
