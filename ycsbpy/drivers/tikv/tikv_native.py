"""The native driver. It runs whole phases of the core workload in ``ext/engine``, without the GIL.

The engine cannot run workloads that decide each operation in Python. This driver extends the driver in pure Python and
uses it for their single calls. ``tikv.driver=auto`` therefore selects this driver only if the engine can run the whole
phase.
"""

from __future__ import annotations

from importlib.util import find_spec
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.drivers.tikv.pd_client import read_pem
from ycsbpy.drivers.tikv.tikv_python import TikvPythonDriver
from ycsbpy.processes.cpus import usable_cpus
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import TikvSettings

__all__ = ["TikvNativeDriver"]


class TikvNativeDriver(TikvPythonDriver):
    name: ClassVar[str] = "native"
    reads_from_followers: ClassVar[bool] = True

    @classmethod
    def refusals(cls, settings: TikvSettings) -> Mapping[str, str]:
        refused = dict(super().refusals(settings))
        if find_spec("ycsbpy._native.engine") is None:
            refused["tikv.driver"] = "the native engine is not built; reinstall ycsbpy"
        elif settings.ca is not None and not _has_tls():
            refused["tikv.ca"] = "native was built without OpenSSL, so it has no TLS; write tikv.driver=python"
        return refused

    @property
    def column_family(self) -> str:
        """The column family; empty for the default one."""
        return "" if self.settings.cf == "default" else self.settings.cf

    @property
    def threads(self) -> int:
        """The maximum number of OS threads of the engine."""
        return self.settings.native_threads or usable_cpus()

    @property
    def tls(self) -> tuple[bytes, bytes, bytes]:
        """The contents of the CA, certificate and key files; empty if they are not set."""
        ca, cert, key = map(read_pem, (self.settings.ca, self.settings.cert, self.settings.key))
        return ca or b"", cert or b"", key or b""

    @property
    def transactions(self) -> tuple[bool, bool, int] | None:
        """The engine's settings for transactions; ``None`` for the raw API."""
        settings = self.settings
        return (settings.one_pc, settings.async_commit, settings.txn_retries) if settings.type == "txn" else None

    def describe(self) -> Mapping[str, str]:
        return {
            **super().describe(),
            "client": f"ycsbpy {__version__}",
            "engine": f"native, up to {self.threads} OS threads, batches of up to {self.settings.batchsize}",
            "connections per store": f"{self.settings.conncount}, but at least one for each OS thread",
        }


def _has_tls() -> bool:
    from ycsbpy._native.engine import HAS_TLS

    return HAS_TLS
