"""The interface through which ``--during`` learns when a cluster has settled after a command."""

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Collection

    from ycsbpy.measure.impacts import Impact


class FollowedChange(Protocol):
    """What a cluster has shown of one operation on it so far. Times are seconds since 1970.

    ``active_s`` is the last sign of the change, or 0. ``obstacle`` says what keeps the cluster from settling.
    """

    active_s: float
    obstacle: str
    moves: int

    def awaited(self, not_before_s: float = 0.0) -> str:
        """Say what the cluster still lacks; empty once it has settled. The wait begins at ``not_before_s`` or later."""

    def add_to(self, impact: Impact) -> Impact:
        """Return ``impact`` with the time at which the cluster settled, and with the stores' counts."""


class ClusterChangeWatcher(Protocol):
    """Follows changes of a cluster during a phase, and decides when each has settled."""

    @property
    def stores(self) -> Collection[int]:
        """The ids of the stores; empty while the cluster cannot be read."""

    def begin_change(self) -> FollowedChange: ...
