"""Queries PD on behalf of the native engine for Regions, their leaders, store addresses and PD's own leader.

The engine lists the lookups that it needs (``TikvLoadGenerator.dequeue_pd_queries_to_send``), and parses PD's Region
responses itself.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy._native.engine import TikvLoadGenerator
    from ycsbpy.databases.tikv.client.pd_directory import PdDirectory

_POLL_TIMEOUT_NS = 200_000_000


class PdLookupThread:
    """A thread that looks up Regions and store addresses in PD for one native engine. Closing it also closes its
    ``PdDirectory``."""

    def __init__(self, engine: TikvLoadGenerator, directory: PdDirectory, *, needs_timestamps: bool = False) -> None:
        self._needs_timestamps = needs_timestamps
        self._engine = engine
        self._directory = directory
        self._thread = threading.Thread(target=self._serve_lookups, name="ycsbpy-lookups", daemon=True)

    def preload_regions(self, start: bytes, end: bytes) -> None:
        """Preload the Regions of a key range and their leaders' addresses. If PD fails, the engine retries later."""
        self._update_routes([(start, end)], [], needs_pd_leader=self._needs_timestamps)

    def start(self) -> None:
        """Start the thread that looks up Regions and store addresses for the native engine. The engine must already be
        running, and the thread ends when the engine stops."""
        self._thread.start()

    def cancel(self) -> None:
        """Cancel all calls to PD, and allow no new ones."""
        self._directory.close()

    def close(self) -> None:
        """Cancel all calls to PD, and wait until the thread ends."""
        self.cancel()
        if self._thread.is_alive():
            self._thread.join()

    def _serve_lookups(self) -> None:
        while self._engine.is_running:
            ranges, stores, needs_pd_leader = self._engine.dequeue_pd_queries_to_send(_POLL_TIMEOUT_NS)
            if ranges or stores or needs_pd_leader:
                self._engine.notify_pd_queries_finished(
                    self._update_routes(ranges, stores, needs_pd_leader=needs_pd_leader)
                )

    def _update_routes(
        self, ranges: Sequence[tuple[bytes, bytes]], stores: Iterable[int], *, needs_pd_leader: bool
    ) -> str:
        """Look up Regions and store addresses in PD, and update the native engine's routing table. Return an error
        message, or an empty string on success."""
        try:
            if needs_pd_leader:
                self._engine.set_pd_leader(*self._directory.find_leader_again())
            self._directory.scan(ranges, self._engine.update_regions)
            for store in {*stores, *self._engine.stores_without_address()}:
                self._engine.set_store_address(store, self._directory.address(store))
        except (ClusterError, ValueError) as error:
            return str(error)
        return ""
