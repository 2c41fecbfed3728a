"""Finds, starts, scales and stops TiKV clusters, with TiUP, plain binaries or the embedded TiKV.

A *playground* is a local cluster that ycsbpy has started. The modules are::

    topology    a playground's settings and current state (plain values)
    locate      chooses the cluster that a command uses
    ports       reserves ports for a user's playgrounds
    statedir    the state folders of a user's playgrounds
    backends/   base (the interface) · minicluster · binaries · tiup
    host        the process that owns a playground
    control     sends commands to the host process over a Unix socket
    playground  Playground: the Python interface to all of the above

The package also re-exports the checks of Region replication and balance from ``ycsbpy.observe``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ycsbpy.cluster.playground import Playground
    from ycsbpy.cluster.topology import Display, Instance, Spec, Topology
    from ycsbpy.observe.health import Verdict
    from ycsbpy.observe.snapshot import Snapshot, StoreFacts
    from ycsbpy.observe.verification import verify_balance, verify_replication
    from ycsbpy.observe.waiting import VerificationResult

__all__ = [
    "Display",
    "Instance",
    "Playground",
    "Snapshot",
    "Spec",
    "StoreFacts",
    "Topology",
    "Verdict",
    "VerificationResult",
    "verify_balance",
    "verify_replication",
]

LAZY_EXPORTS = {
    "Display": "ycsbpy.cluster.topology",
    "Instance": "ycsbpy.cluster.topology",
    "Playground": "ycsbpy.cluster.playground",
    "Snapshot": "ycsbpy.observe.snapshot",
    "Spec": "ycsbpy.cluster.topology",
    "StoreFacts": "ycsbpy.observe.snapshot",
    "Topology": "ycsbpy.cluster.topology",
    "Verdict": "ycsbpy.observe.health",
    "VerificationResult": "ycsbpy.observe.waiting",
    "verify_balance": "ycsbpy.observe.verification",
    "verify_replication": "ycsbpy.observe.verification",
}


def __getattr__(name: str) -> Any:
    """Import a public name when it is first used. This keeps the start of the command line fast."""
    if name not in LAZY_EXPORTS:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from importlib import import_module

    return getattr(import_module(LAZY_EXPORTS[name]), name)
