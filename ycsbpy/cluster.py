"""The public names for TiKV clusters: playgrounds, and the checks of replication and balance."""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.observe.health import Verdict
    from ycsbpy.databases.tikv.observe.snapshot import Snapshot, StoreFacts
    from ycsbpy.databases.tikv.observe.verification import verify_balance, verify_replication
    from ycsbpy.databases.tikv.observe.waiting import VerificationResult
    from ycsbpy.databases.tikv.playground.playground import Playground
    from ycsbpy.databases.tikv.playground.topology import Display, Instance, Spec, Topology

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
    "Display": "ycsbpy.databases.tikv.playground.topology",
    "Instance": "ycsbpy.databases.tikv.playground.topology",
    "Playground": "ycsbpy.databases.tikv.playground.playground",
    "Snapshot": "ycsbpy.databases.tikv.observe.snapshot",
    "Spec": "ycsbpy.databases.tikv.playground.topology",
    "StoreFacts": "ycsbpy.databases.tikv.observe.snapshot",
    "Topology": "ycsbpy.databases.tikv.playground.topology",
    "Verdict": "ycsbpy.databases.tikv.observe.health",
    "VerificationResult": "ycsbpy.databases.tikv.observe.waiting",
    "verify_balance": "ycsbpy.databases.tikv.observe.verification",
    "verify_replication": "ycsbpy.databases.tikv.observe.verification",
}


def __getattr__(name: str) -> Any:
    """Import a public name when it is first used. This keeps the start of the command line fast."""
    if name not in LAZY_EXPORTS:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from importlib import import_module

    return getattr(import_module(LAZY_EXPORTS[name]), name)
