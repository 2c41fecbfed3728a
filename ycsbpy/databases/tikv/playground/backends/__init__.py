"""The backends that can run a local TiKV cluster: ``tiup``, ``binaries`` and ``minicluster``.

``--backend auto`` prefers ``binaries`` to the embedded cluster, and never falls back to that if the user has asked for
a particular TiKV. It never chooses ``tiup``, whose command port lets anyone on the network start programs.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import ClusterError, UsageError, did_you_mean

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.playground.backends.base import Backend, ClusterLaunchContext
    from ycsbpy.databases.tikv.playground.topology import Spec

AUTO_BACKEND = "auto"
BACKEND_NAMES = ("tiup", "binaries", "minicluster")
TIKV_VERSION_AND_PATH_FLAGS = {
    "--version": "version",
    "--tiup": "tiup",
    "--bin-dir": "bin_dir",
    "--pd.binpath": "pd_binpath",
    "--kv.binpath": "kv_binpath",
}
"""The command-line flags that ask for a real TiKV, each with the ``Spec`` field that holds its value."""

BACKEND_IMPORT_PATHS = {
    "tiup": "ycsbpy.databases.tikv.playground.backends.tiup:TiupBackend",
    "binaries": "ycsbpy.databases.tikv.playground.backends.binaries:InstalledTikvBackend",
    "minicluster": "ycsbpy.databases.tikv.playground.backends.minicluster:MiniClusterBackend",
}


def choose_backend(spec: Spec) -> tuple[str, str]:
    """Choose how to launch a local TiKV cluster. Return "tiup", "binaries" or "minicluster", and a one-line reason.

    Raises ``UsageError`` if the user's ``--backend`` is unknown or cannot install a requested TiKV version. Raises
    ``ClusterError`` if no suitable launcher is available.
    """
    if spec.version and spec.backend == "minicluster":
        raise UsageError(f"the backend minicluster cannot choose a version ({spec.version}); leave out --backend")
    if spec.version and spec.bin_dir is not None:
        raise UsageError("--version and --bin-dir both choose the programs; leave one of them out")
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
    real = _backend_class("binaries").availability(spec)
    if real.available:
        return "binaries", real.reason
    given = [flag for flag, field in TIKV_VERSION_AND_PATH_FLAGS.items() if getattr(spec, field)]
    if given:
        raise ClusterError(f"{' and '.join(given)}: need a real TiKV, and none is available: {real.reason}")
    return "minicluster", f"{_backend_class('minicluster').availability(spec).reason}; {real.reason}"


def create_backend(name: str, context: ClusterLaunchContext) -> Backend:
    """Create the named backend, which launches a local TiKV cluster."""
    backend: Backend = _backend_class(name)(context)
    return backend


def _backend_class(name: str) -> Any:
    module, _, attribute = BACKEND_IMPORT_PATHS[name].partition(":")
    return getattr(import_module(module), attribute)
