"""A client of TiKV's raw interface in pure Python, on grpcio.

It supports every version of the storage API, column families, times to live and TLS.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.client.errors import classify_store_error
from ycsbpy.databases.tikv.client.region_client import MAX_SCAN_ROWS, CallFailed, RegionClient, StoreRpc
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    import grpc

    from ycsbpy.databases.tikv.client.keyspace import KeyCodec
    from ycsbpy.databases.tikv.client.pd_directory import PdDirectory


class RawKvClient(RegionClient):
    """A client for TiKV's raw API, bound to one event loop.

    Keys exclude the keyspace prefix. A ``deadline`` is a time on the event loop's clock.
    """

    def __init__(
        self,
        directory: PdDirectory,
        codec: KeyCodec,
        credentials: grpc.ChannelCredentials | None,
        *,
        column_family: str = "",
        ttl: int = 0,
        connections: int = 1,
    ) -> None:
        """Create a client that uses ``connections`` connections to each store, round-robin."""
        super().__init__(directory, codec, credentials, connections)
        self._family = column_family
        self._ttl = ttl

    # ---- calls; all raise ``CallFailed``

    async def get(self, key: bytes, deadline: float) -> bytes | None:
        """Return the value; ``None`` if the key does not exist."""
        call = StoreRpc("RawGet", kvrpcpb.RawGetResponse, lambda: kvrpcpb.RawGetRequest(key=full_key, cf=self._family))
        full_key = self.codec.add_prefix(key)
        response = await self.run(call, full_key, deadline)
        return None if response.not_found else response.value

    async def put(
        self, key: bytes, value: bytes, deadline: float, *, ttl: int | None = None, atomic: bool = False
    ) -> None:
        """Write a value."""
        full_key = self.codec.add_prefix(key)

        def request() -> kvrpcpb.RawPutRequest:
            return kvrpcpb.RawPutRequest(
                key=full_key, value=value, ttl=self._effective_ttl(ttl), cf=self._family, for_cas=atomic
            )

        await self.run(StoreRpc("RawPut", kvrpcpb.RawPutResponse, request, write=True), full_key, deadline)

    async def delete(self, key: bytes, deadline: float, *, atomic: bool = False) -> None:
        """Delete a key. This also succeeds if the key does not exist."""
        full_key = self.codec.add_prefix(key)

        def request() -> kvrpcpb.RawDeleteRequest:
            return kvrpcpb.RawDeleteRequest(key=full_key, cf=self._family, for_cas=atomic)

        await self.run(StoreRpc("RawDelete", kvrpcpb.RawDeleteResponse, request, write=True), full_key, deadline)

    async def get_many(self, keys: Iterable[bytes], deadline: float) -> dict[bytes, bytes]:
        """Return the values of the keys that exist."""
        values: dict[bytes, bytes] = {}

        async def get(group: Sequence[bytes]) -> None:
            call = StoreRpc(
                "RawBatchGet",
                kvrpcpb.RawBatchGetResponse,
                lambda: kvrpcpb.RawBatchGetRequest(keys=group, cf=self._family),
                last_key=group[-1],
            )
            response = await self.run(call, group[0], deadline)
            values.update(self._unpack_pairs(response.pairs))

        await self.run_per_region(map(self.codec.add_prefix, keys), get)
        return values

    async def put_many(
        self, pairs: Mapping[bytes, bytes], deadline: float, *, ttl: int | None = None, atomic: bool = False
    ) -> None:
        """Write all pairs. If this fails, some may have been written."""
        values = {self.codec.add_prefix(key): value for key, value in pairs.items()}
        ttl_s = self._effective_ttl(ttl)

        async def put(group: Sequence[bytes]) -> None:
            def request() -> kvrpcpb.RawBatchPutRequest:
                message = kvrpcpb.RawBatchPutRequest(
                    cf=self._family, ttl=ttl_s, ttls=[ttl_s] if ttl_s else [], for_cas=atomic
                )
                message.pairs.extend(kvrpcpb.KvPair(key=key, value=values[key]) for key in group)
                return message

            call = StoreRpc("RawBatchPut", kvrpcpb.RawBatchPutResponse, request, write=True, last_key=group[-1])
            await self.run(call, group[0], deadline)

        await self.run_per_region(values, put, size=lambda key: len(key) + len(values[key]))

    async def delete_many(self, keys: Iterable[bytes], deadline: float, *, atomic: bool = False) -> None:
        """Delete all keys. If this fails, some may have been deleted."""

        async def delete(group: Sequence[bytes]) -> None:
            call = StoreRpc(
                "RawBatchDelete",
                kvrpcpb.RawBatchDeleteResponse,
                lambda: kvrpcpb.RawBatchDeleteRequest(keys=group, cf=self._family, for_cas=atomic),
                write=True,
                last_key=group[-1],
            )
            await self.run(call, group[0], deadline)

        await self.run_per_region(map(self.codec.add_prefix, keys), delete)

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, deadline: float, *, ttl: int | None = None
    ) -> tuple[bool, bytes | None]:
        """Write ``value`` if the current value is ``expected``. Return whether it was written, and the previous
        value."""
        full_key = self.codec.add_prefix(key)
        request = partial(
            kvrpcpb.RawCASRequest,
            key=full_key,
            value=value,
            previous_not_exist=expected is None,
            previous_value=expected,
            cf=self._family,
            ttl=self._effective_ttl(ttl),
        )
        response = await self.run(
            StoreRpc("RawCompareAndSwap", kvrpcpb.RawCASResponse, request, write=True), full_key, deadline
        )
        return response.succeed, None if response.previous_not_exist else response.previous_value

    async def scan(
        self, start: bytes, end: bytes, count: int, deadline: float, *, reverse: bool = False, keys_only: bool = False
    ) -> list[tuple[bytes, bytes]]:
        """Return up to ``count`` pairs from ``start`` (inclusive) to ``end`` (exclusive), in order, across Regions."""
        start, end = self.codec.add_prefix(start), self.codec.add_prefix(end)
        pairs: list[tuple[bytes, bytes]] = []
        while len(pairs) < count and start < end:
            request = partial(
                kvrpcpb.RawScanRequest,
                start_key=end if reverse else start,
                end_key=start if reverse else end,
                limit=min(count - len(pairs), MAX_SCAN_ROWS),
                cf=self._family,
                reverse=reverse,
                key_only=keys_only,
            )
            call = StoreRpc("RawScan", kvrpcpb.RawScanResponse, request)
            response, rest = await self.run_scan(call, start, end, deadline, reverse=reverse)
            pairs += self._unpack_pairs(response.kvs)
            if len(response.kvs) == MAX_SCAN_ROWS:  # the Region may have more
                last = response.kvs[-1].key
                rest = (start, last) if reverse else (last + b"\0", end)
            start, end = rest
        return pairs

    async def first_key(self, start: bytes, end: bytes, deadline: float, *, family: str = "") -> bytes | None:
        """Return the first key of a range in the column family ``family``, or ``None``. Only the Region that contains
        ``start`` is searched."""
        call = StoreRpc(
            "RawScan",
            kvrpcpb.RawScanResponse,
            lambda: kvrpcpb.RawScanRequest(start_key=start, end_key=end, limit=1, key_only=True, cf=family),
        )
        response = await self.run(call, start, deadline)
        return next((pair.key for pair in response.kvs if start <= pair.key < end), None)

    def _effective_ttl(self, ttl: int | None) -> int:
        return self._ttl if ttl is None else ttl

    def _unpack_pairs(self, pairs: Iterable[kvrpcpb.KvPair]) -> Iterator[tuple[bytes, bytes]]:
        """Yield the keys and values of a response. Raises ``CallFailed`` if the store could not read a pair, for
        example from a damaged file."""
        for pair in pairs:
            if pair.HasField("error"):
                raise CallFailed([classify_store_error(pair.error.abort or str(pair.error))])
            yield pair.key.removeprefix(self.codec.prefix), pair.value
