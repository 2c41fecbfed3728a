"""Compares the replicas of a stopped mini-cluster by reading the stores' files."""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING

from ycsbpy.minicluster.store.engine import CF_DEFAULT
from ycsbpy.minicluster.store.engine_choice import open_engine
from ycsbpy.minicluster.store.peerstorage import region_states
from ycsbpy.proto import raft_serverpb_pb2 as raft_serverpb

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["replica_digests"]


def replica_digests(stores: list[Path]) -> dict[int, dict[str, str]]:
    """For each Region, return a digest of all rows in its range per replica, by the name of the store's folder."""
    digests: dict[int, dict[str, str]] = {}
    for folder in stores:
        engine = open_engine(folder)
        try:
            for state in list(region_states(engine)):
                if state.state == raft_serverpb.Normal:
                    digest = hashlib.sha256()
                    for key, value in engine.rows(CF_DEFAULT, state.region.start_key, state.region.end_key):
                        digest.update(len(key).to_bytes(8, "big") + key + len(value).to_bytes(8, "big") + value)
                    digests.setdefault(state.region.id, {})[folder.name] = digest.hexdigest()
        finally:
            engine.close()
    return digests
