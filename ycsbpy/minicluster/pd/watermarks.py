"""The resolved timestamps that stores report, and the external timestamp for stale reads.

The embedded stores report none; PD only keeps what other programs send.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

UNKNOWN_TS = (1 << 64) - 1
"""The resolved timestamp of a store that is unknown or has no leaders."""


class Watermarks:
    """``keep`` stores each change, and ``kept`` is what it stored last. Timestamps are PD's, as one integer."""

    def __init__(self, kept: dict[str, Any] | None, keep: Callable[[dict[str, Any]], None]) -> None:
        self._keep = keep
        self._of_store: dict[int, int] = {}
        self.min_resolved: int = (kept or {}).get("min_resolved", 0)
        """The cluster's, which only grows."""
        self.external: int = (kept or {}).get("external", 0)

    def report(self, store_id: int, resolved: int, leading: Iterable[int]) -> None:
        """Record a store's timestamp. The cluster's is the lowest one of the ``leading`` stores."""
        self._of_store[store_id] = resolved
        lowest = min((self._of_store.get(each, 0) for each in leading), default=0)
        if lowest > self.min_resolved:
            self._keep({"min_resolved": lowest, "external": self.external})
            self.min_resolved = lowest

    def of_store(self, store_id: int, leading: Iterable[int]) -> int:
        """What a store has reported."""
        return self._of_store.get(store_id, 0) if store_id in set(leading) else UNKNOWN_TS

    def set_external(self, timestamp: int, now: int) -> str:
        """Take a later external timestamp that is not beyond ``now``; return what is wrong with it, or nothing."""
        if timestamp > now:
            return "the external timestamp should not be larger than global ts"
        if timestamp <= self.external:
            return "the external timestamp should be larger than current external timestamp"
        self._keep({"min_resolved": self.min_resolved, "external": timestamp})
        self.external = timestamp
        return ""
