"""Events in the cluster during a phase, such as splits, leader changes and lost stores."""

from __future__ import annotations

from dataclasses import dataclass

__all__ = ["ClusterEvent"]


@dataclass(frozen=True, slots=True)
class ClusterEvent:
    """A change in the cluster, at a time in nanoseconds since 1970.

    ``kind`` is ``split``, ``merge``, ``leader`` (a Region has a new leader), ``peer`` (a replica was added or removed),
    ``store`` (PD reports that a store joined, left, or changed its state), ``lost`` and ``back`` (a store does not
    answer the clients, or answers again), ``replicas`` (replicas are missing or complete again), ``pd`` (PD does not
    answer, or answers again), ``ddl`` (a schema change in TiDB runs or has ended), or ``fault`` (``ycsbpy chaos``
    caused it). ``store_id`` and ``region_id`` are 0 if the event concerns several.
    """

    wall_ns: int
    kind: str
    text: str
    store_id: int = 0
    region_id: int = 0
