"""The interface through which a Raft node reads its stored log.

The Raft package never writes. ``Ready`` tells the caller what to write, and the storage only reads it back. Recent
entries stay in memory (``log.py``); older ones are read from the storage, for a replica that lags or after a restart.
"""

from typing import TYPE_CHECKING, Protocol

from ycsbpy.minicluster.raft.messages import NO_LIMIT, entry_size

if TYPE_CHECKING:
    from ycsbpy.minicluster.raft.messages import ConfState, Entry, HardState, Snapshot


class Storage(Protocol):
    """Read access to the stored log, which holds the entries ``first_index() .. last_index()``. The entry at
    ``first_index() - 1`` is compacted, but its term is still known."""

    def initial_state(self) -> tuple[HardState, ConfState]:
        """The stored state at start. ``ConfState`` is the configuration as of the last applied entry."""
        ...

    def first_index(self) -> int:
        """Index of the oldest entry; ``last_index() + 1`` if the log is empty."""
        ...

    def last_index(self) -> int:
        """Index of the newest entry; the index of the last compacted entry if the log is empty."""
        ...

    def term(self, index: int) -> int:
        """Term of an entry, or of the last compacted one.

        Raises CompactedError if ``index`` is too old and UnavailableError if it is beyond the end.
        """
        ...

    def entries(self, low: int, high: int, max_bytes: int) -> list[Entry]:
        """Entries ``low <= index < high``: as many as fit into ``max_bytes``, but at least one. The caller may change
        the list.

        Raises CompactedError and UnavailableError as ``term`` does.
        """
        ...

    def snapshot(self, to: int) -> Snapshot:
        """A snapshot for the node ``to``.

        Raises TemporarilyUnavailableError while the snapshot is being made; the node retries later.
        """
        ...


def limit_size(entries: list[Entry], max_bytes: int) -> list[Entry]:
    """The longest prefix of ``entries`` that fits into ``max_bytes``, but at least one entry."""
    if max_bytes >= NO_LIMIT:
        return entries
    size = 0
    for count, entry in enumerate(entries):
        size += entry_size(entry)
        if size > max_bytes and count:
            return entries[:count]
    return entries
