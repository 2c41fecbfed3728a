"""The backends that can run a local TiKV cluster: ``tiup``, ``binaries`` and ``minicluster``.

``--backend auto`` uses the first available backend in that order, so it prefers a real TiKV to the embedded one. The
user's flags can change the choice:

- A backend is skipped if it does not support a flag that selects the TiKV installation, such as ``--version``.
- ``binaries`` is tried first if the user gives the path of a server program.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import ClusterError, UsageError, did_you_mean

if TYPE_CHECKING:
    from ycsbpy.cluster.backends.base import Backend, ClusterLaunchContext
    from ycsbpy.cluster.topology import Spec

__all__ = ["AUTO_BACKEND", "BACKEND_NAMES", "choose_backend", "create_backend"]

AUTO_BACKEND = "auto"
BACKEND_NAMES = ("tiup", "binaries", "minicluster")
TIKV_VERSION_AND_PATH_FLAGS: dict[str, tuple[str, tuple[str, ...]]] = {
    "--version": ("version", ("tiup",)),
    "--tiup": ("tiup", ("tiup",)),
    "--bin-dir": ("bin_dir", ("binaries",)),
    "--pd.binpath": ("pd_binpath", ("binaries", "tiup")),
    "--kv.binpath": ("kv_binpath", ("binaries", "tiup")),
}
"""The command-line flags that select a TiKV installation.

Each maps to the ``Spec`` field that holds its value, and to the backends (cluster launchers) that support it.
``--backend auto`` only considers backends that support all the user's flags.
"""

BACKEND_IMPORT_PATHS = {
    "tiup": "ycsbpy.cluster.backends.tiup:TiupBackend",
    "binaries": "ycsbpy.cluster.backends.binaries:InstalledTikvBackend",
    "minicluster": "ycsbpy.cluster.backends.minicluster:MiniClusterBackend",
}


def choose_backend(spec: Spec) -> tuple[str, str]:
    """Choose how to launch a local TiKV cluster. Return "tiup", "binaries" or "minicluster", and a one-line reason.

    Raises ``UsageError`` if the user's ``--backend`` is unknown or cannot install a requested TiKV version. Raises
    ``ClusterError`` if no suitable launcher is available.
    """
    if (
        spec.version
        and spec.backend in BACKEND_NAMES
        and spec.backend not in TIKV_VERSION_AND_PATH_FLAGS["--version"][1]
    ):
        raise UsageError(f"the backend {spec.backend} cannot choose a version ({spec.version}): use --backend tiup")
    if spec.backend in BACKEND_NAMES:
        availability = _backend_class(spec.backend).availability(spec)
        if not availability.available:
            raise ClusterError(f"the backend {spec.backend} cannot be used: {availability.reason}")
        return spec.backend, availability.reason
    if spec.backend != AUTO_BACKEND:
        near = did_you_mean(spec.backend, (AUTO_BACKEND, *BACKEND_NAMES))
        raise UsageError(
            f'unknown backend "{spec.backend}" (choose from {AUTO_BACKEND}, {", ".join(BACKEND_NAMES)}){near}'
        )
    given = {
        flag: supporting for flag, (field, supporting) in TIKV_VERSION_AND_PATH_FLAGS.items() if getattr(spec, field)
    }
    unavailable_reasons: list[str] = []
    named = not given.keys().isdisjoint({"--pd.binpath", "--kv.binpath"})
    order = sorted(BACKEND_NAMES, key="binaries".__ne__) if named else BACKEND_NAMES
    for name in [name for name in order if all(name in supporting for supporting in given.values())]:
        availability = _backend_class(name).availability(spec)
        if availability.available:
            return name, "; ".join([availability.reason, *unavailable_reasons])
        unavailable_reasons.append(availability.reason)
    why = "; ".join(unavailable_reasons) or "no backend supports all of them"
    raise ClusterError(f"{' and '.join(given)}: need a real TiKV, and none is available: {why}")


def create_backend(name: str, context: ClusterLaunchContext) -> Backend:
    """Create the named backend, which launches a local TiKV cluster."""
    backend: Backend = _backend_class(name)(context)
    return backend


def _backend_class(name: str) -> Any:
    module, _, attribute = BACKEND_IMPORT_PATHS[name].partition(":")
    return getattr(import_module(module), attribute)
