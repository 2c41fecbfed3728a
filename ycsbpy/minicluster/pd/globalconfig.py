"""PD's gRPC calls for the global configuration, which is the part of the ``MetaStore`` below ``/global/config/``."""

from __future__ import annotations

from contextlib import aclosing
from typing import TYPE_CHECKING

import grpc

from ycsbpy.minicluster.pd.calls import CallFactory, parse
from ycsbpy.minicluster.pd.metastore import ForgottenError, MetaStore, MetaStoreError
from ycsbpy.minicluster.pd.state import ErrorType, PdError
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.minicluster.rpc import Context

ROOT = "/global/config/"


class GlobalConfig:
    """The handlers of ``LoadGlobalConfig``, ``StoreGlobalConfig`` and ``WatchGlobalConfig``."""

    def __init__(self, calls: CallFactory, store: MetaStore) -> None:
        self._calls = calls
        self._store = store

    async def load(self, data: bytes, context: Context) -> bytes:
        request = await parse(pdpb.LoadGlobalConfigRequest, data, context)
        path = await _checked_path(request.config_path, context)
        response = pdpb.LoadGlobalConfigResponse()
        if not request.names:
            response.revision = self._store.revision
            for item in self._store.range(path, path + b"\xff").items:  # UTF-8 has no byte 0xff
                response.items.add(name=item.key.decode(errors="replace"), payload=item.value)
        for name in request.names:
            if found := self._store.get(_key(path, name)):
                response.items.add(name=name, payload=found.value)
            else:
                error = pdpb.Error(type=pdpb.GLOBAL_CONFIG_NOT_FOUND, message=f"key {name} not found")
                response.items.add(name=name, error=error)
        return response.SerializeToString()

    async def store(self, data: bytes, context: Context) -> bytes:
        request = await parse(pdpb.StoreGlobalConfigRequest, data, context)
        path = await _checked_path(request.config_path, context)
        changes = [
            (_key(path, item.name), None if item.kind == pdpb.DELETE else item.value.encode() or item.payload)
            for item in request.changes
        ]
        try:
            self._store.write(changes)
        except MetaStoreError as error:
            await context.abort(grpc.StatusCode.UNKNOWN, str(error))
        return pdpb.StoreGlobalConfigResponse().SerializeToString()

    async def watch(self, requests: AsyncIterator[bytes], context: Context) -> None:
        async for data in requests:
            request = await parse(pdpb.WatchGlobalConfigRequest, data, context)
            try:
                await self._send_changes(await _checked_path(request.config_path, context), request.revision, context)
            except ForgottenError as error:
                header = self._calls.error_header(PdError(ErrorType.DATA_COMPACTED, str(error)))
                await context.write(pdpb.WatchGlobalConfigResponse(header=header).SerializeToString())
                await context.abort(grpc.StatusCode.UNKNOWN, str(error))

    async def _send_changes(self, path: bytes, first_revision: int, context: Context) -> None:
        async with aclosing(self._store.follow(first_revision)) as changes:
            async for revision, events in changes:
                response = pdpb.WatchGlobalConfigResponse(revision=revision)
                for key, before, after in events:
                    if key.startswith(path) and (item := after or before):
                        kind = pdpb.PUT if after else pdpb.DELETE
                        response.changes.add(name=key.decode(errors="replace"), payload=item.value, kind=kind)
                if response.changes:
                    await context.write(response.SerializeToString())


async def _checked_path(path: str, context: Context) -> bytes:
    if path in ("", ROOT.rstrip("/")):
        return ROOT.encode()
    if not path.startswith(ROOT):
        await context.abort(grpc.StatusCode.INVALID_ARGUMENT, f'global config path "{path}" is not allowed')
    return path.encode()


def _key(path: bytes, name: str) -> bytes:
    return path.rstrip(b"/") + (f"/{name}".encode() if name else b"")
