"""Builds operators that respect the state of the stores."""

from typing import TYPE_CHECKING

from ycsbpy.minicluster.placement.filters import can_add_leader
from ycsbpy.minicluster.placement.operators import Kind, Operator, Priority, move

if TYPE_CHECKING:
    from ycsbpy.minicluster.model import Role
    from ycsbpy.minicluster.placement.view import Cluster, RegionInfo


def move_replicas(
    cluster: Cluster,
    info: RegionInfo,
    desc: str,
    target: dict[int, Role],
    *,
    kind: Kind,
    priority: Priority = Priority.MEDIUM,
) -> Operator:
    """Like ``operators.move``, but moves the leadership only to stores that can receive leaders."""
    return move(
        info,
        desc,
        target,
        kind=kind,
        priority=priority,
        new_id=cluster.new_id,
        joint=cluster.schedule.enable_joint_consensus,
        can_lead=lambda store: store in cluster.stores and can_add_leader(cluster.stores[store]),
    )
