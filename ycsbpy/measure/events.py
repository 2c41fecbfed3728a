"""Events in the cluster during a phase, such as splits, leader changes and lost stores."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ClusterEvent:
    """A change in the cluster, at a time in nanoseconds since 1970.

    ``store_id`` and ``region_id`` are 0 if the event concerns several stores or Regions. ``kind`` is one of:

    - ``split``, ``merge``: Regions were split or merged.
    - ``leader``: a Region has a new leader.
    - ``peer``: a replica was added or removed.
    - ``store``: PD reports that a store joined, left, or changed its state.
    - ``lost``, ``back``: a store stopped or resumed responding to the clients.
    - ``replicas``: replicas are missing, or complete again.
    - ``pd``: PD stopped or resumed responding.
    - ``ddl``: a schema change in TiDB is running or has ended.
    - ``fault``: ``ycsbpy chaos`` injected a fault.

    ``is_recovery`` marks the events ``replicas`` and ``pd`` after which all is well again.
    """

    wall_ns: int
    kind: str
    text: str
    store_id: int = 0
    region_id: int = 0
    is_recovery: bool = False
