"""Leaders that move between stores, Regions that split and move, and stores that are killed, while a client works."""

from __future__ import annotations

import itertools
import threading
from typing import TYPE_CHECKING, Self

from pdhelp import pd_get, transfer_leader

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.tables.pre_split import split_and_scatter
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.minicluster import MiniCluster

__all__ = ["CHANGES", "Unrest"]

CHANGES = 12
"""Leader changes that a client has to live through."""

PATIENCE_S = 60.0
MOVE_S = 0.2


class Unrest:
    """A context in which leaders change ``wanted`` times. ``changes`` counts them. At the end all Regions are
    replicated.

    With ``"split"``, Regions split at ``keys``, which are those of transactions, and their replicas move.
    """

    def __init__(self, cluster: MiniCluster, kind: str, keys: Sequence[bytes] = (), wanted: int = CHANGES) -> None:
        self.wanted = wanted
        self._cluster = cluster
        self._keys = keys
        self._change = {"moved": self._move, "killed": self._kill, "split": self._split}[kind]
        self._end = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._errors: list[BaseException] = []
        self._turn = itertools.count(1)
        self.changes = 0

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_exc: object) -> None:
        self._end.set()
        self._thread.join()
        self._cluster.wait_replicated(PATIENCE_S)
        if self._errors:
            raise self._errors[0]

    def _run(self) -> None:
        try:
            # Not beyond them: a client whose every try meets another killed store would never come to an end.
            while self.changes < self.wanted and not self._end.wait(MOVE_S):
                self._change()
        except Exception as error:  # noqa: BLE001  the test fails with it
            self._errors.append(error)
            self.changes = self.wanted  # whoever waits for changes need not

    def _move(self) -> None:
        for region in pd_get(self._cluster.pd_address, "/regions")["regions"]:
            transfer_leader(self._cluster.pd_address, region["id"])
            self.changes += 1

    def _kill(self) -> None:
        regions = pd_get(self._cluster.pd_address, "/regions")["regions"]
        victim = regions[next(self._turn) % len(regions)]["leader"]["store_id"]
        place = next(place for place, store in enumerate(self._cluster.stores) if store.id == victim)
        self._cluster.kill_store(place)
        self._cluster.restart_store(place)
        self._cluster.wait_replicated(PATIENCE_S)
        self.changes += 4  # costs as much time as four moves

    def _split(self) -> None:
        turn = next(self._turn)
        keys = self._keys[:turn]
        config = make_config({"tikv.pd": self._cluster.pd_address})
        directory = PdDirectory(TikvSettings.from_config(config), KeyCodec(is_txn=True))
        try:
            split_and_scatter(directory, b"", keys, seconds=PATIENCE_S)
            self.changes += 2
        except ClusterError:  # PD may answer late on a busy machine, so the next turn tries again
            pass
        finally:
            directory.close()
