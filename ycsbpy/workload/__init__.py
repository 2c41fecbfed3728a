"""Workloads, which generate the operations of a run from a seed."""

from ycsbpy.ops import Phase
from ycsbpy.workload.base import Workload

__all__ = ["Phase", "Workload"]
