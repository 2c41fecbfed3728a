"""An embedded TiKV cluster: one PD process and several store processes that TiKV clients can use.

It is for tests, demos and learning, not for benchmarks. ``NullCluster`` stores nothing and answers at once, to measure
clients. See README.md in this folder for the structure of the code.
"""

from typing import TYPE_CHECKING, Any

from ycsbpy.minicluster.store.engine_choice import check_data_folder

if TYPE_CHECKING:
    from ycsbpy.minicluster.cluster import MiniCluster
    from ycsbpy.minicluster.null_cluster import NullCluster

__all__ = ["MiniCluster", "NullCluster", "check_data_folder"]


def __getattr__(name: str) -> Any:
    """Import the classes only when they are used, because the child processes import this package too."""
    if name == "MiniCluster":
        from ycsbpy.minicluster.cluster import MiniCluster

        return MiniCluster
    if name == "NullCluster":
        from ycsbpy.minicluster.null_cluster import NullCluster

        return NullCluster
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
