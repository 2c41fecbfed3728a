"""The clusters of tests that hold for the embedded TiKV and for a real one. With ``pytest --real``, they are real."""

from __future__ import annotations

import os
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from realcluster import PD_SERVER, TIKV_SERVER, RealCluster

from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.playground.server_config import merge_configs
from ycsbpy.minicluster import MiniCluster

if TYPE_CHECKING:
    import pytest

__all__ = ["TikvClusters"]

STORAGE = {"V1": {}, "V1TTL": {"enable-ttl": True}, "V2": {"enable-ttl": True, "api-version": 2}}


class TikvClusters:
    """The fixture ``tikv_clusters``. ``api`` is a value of ``tikv.apiversion``; the embedded cluster has no V2.
    ``embedded`` are further arguments of ``MiniCluster``."""

    def __init__(self, folders: pytest.TempPathFactory, *, are_real: bool, tiup_version: str = "") -> None:
        self.are_real = are_real
        self._folders = folders
        self._tiup_version = tiup_version
        self._shared: dict[str, RealCluster] = {}
        self._running = ExitStack()

    @contextmanager
    def shared(self, kind, *, api="V1", split_at=(), **embedded):
        """A cluster for "raw" or "txn" data, with Regions that begin at the keys ``split_at`` of this kind.

        A real one keeps running for other tests, so use tables of your own. There are four: raw, txn, V1TTL and V2.
        That for txn has three stores, the others have one.
        """
        codec = KeyCodec(2 if api == "V2" else 0, is_txn=kind == "txn")
        split_keys = [codec.to_pd_key(codec.add_prefix(key)) for key in split_at]
        if not self.are_real:
            with self.own(split_keys=split_keys, **embedded) as cluster:
                yield cluster
            return
        name = kind if api == "V1" else api
        if name not in self._shared:
            self._shared[name] = self._running.enter_context(self.own(api=api, stores=3 if name == "txn" else 1))
        self._shared[name].split(split_keys)
        yield self._shared[name]

    @contextmanager
    def own(self, *, api="V1", stores=1, split_keys=(), settings=None, **embedded):
        """A new cluster, for tests that need an empty one or spoil it. ``split_keys`` are as PD has them, and
        ``settings`` are sections of a real TiKV's configuration."""
        if not self.are_real:
            assert api != "V2", "mark the test with real(only=True)"
            with MiniCluster(stores=stores, split_keys=split_keys, **embedded) as cluster:
                yield cluster
            return
        settings = merge_configs({"storage": STORAGE[api]}, settings or {})
        with RealCluster(self._folders.mktemp(api), stores=stores, settings=settings) as real:
            real.split(split_keys)
            yield real

    def playground_flags(self):
        """The flags for a command that starts a playground."""
        if not self.are_real:
            return ["--backend", "minicluster"]
        if self._tiup_version:
            return ["--version", self._tiup_version, "--wait", "600"]
        programs = ["--pd.binpath", os.environ[PD_SERVER], "--kv.binpath", os.environ[TIKV_SERVER]]
        return ["--backend", "binaries", *programs]

    def close(self):
        """Stop the shared clusters. They start again if a test asks for them."""
        self._shared.clear()
        self._running.close()
