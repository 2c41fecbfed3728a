"""A cluster with a real PD and real TiKV stores, each started directly from its program. Supports mutual TLS.

The stores have TiKV's default settings, except that they open fewer files.
"""

from __future__ import annotations

import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self
from urllib.request import ProxyHandler, build_opener

import pytest
from pdhelp import pd_get, pd_post
from processes import until
from standins import free_port

from ycsbpy.config.tls import TlsFiles
from ycsbpy.databases.tikv.observe.pd_http import PdHttp, StoreView
from ycsbpy.databases.tikv.observe.verification import verify_replication
from ycsbpy.databases.tikv.playground import server_config
from ycsbpy.databases.tikv.playground.backends.local_processes import SHUTDOWN_SIGNAL, environment_without_proxies
from ycsbpy.databases.tikv.playground.server_config import ServerFolderAndPorts
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.cluster import RunningStore
from ycsbpy.processes.child import Child, ProcessSupervisor

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

__all__ = [
    "PD_SERVER",
    "STORE_LOGS",
    "TIKV_SERVER",
    "RealCluster",
    "StoreLogs",
    "has_real_programs",
    "missing_programs",
    "needs_real_programs",
]

PD_SERVER, TIKV_SERVER = "YCSBPY_PD_SERVER", "YCSBPY_TIKV_SERVER"
"""The variables with the paths of the programs."""


def missing_programs() -> str:
    """Why there can be no real cluster; empty if there can."""
    for variable in (PD_SERVER, TIKV_SERVER):
        if not os.environ.get(variable):
            return f"{variable} names no program; .ci/real runs this test"
        if not os.access(os.environ[variable], os.X_OK):
            return f"there is no program {os.environ[variable]}"
    return ""


def has_real_programs() -> bool:
    return bool(os.environ.get(PD_SERVER) and os.environ.get(TIKV_SERVER))


needs_real_programs = pytest.mark.skipif(bool(missing_programs()), reason=f"it needs a real TiKV: {missing_programs()}")

FEW_FILES = {name: server_config.DEFAULT_TIKV_CONFIG[name] for name in ("rocksdb", "raftdb")}
UP_S = 120.0
"""The time limit for starting the cluster. The elections of a real TiKV take ten to twenty seconds."""


def metrics_of(store):
    """The text of a store's ``/metrics``."""
    with build_opener(ProxyHandler({})).open(f"http://{store.status_address}/metrics", timeout=30) as response:
        return response.read().decode()


class StoreLogs:
    """Finds the crashes of stores, which a test may miss because the other stores go on."""

    def __init__(self) -> None:
        self._read_bytes: dict[Path, int] = {}

    def follow(self, log: Path) -> None:
        self._read_bytes.setdefault(log, 0)

    def new_fatal_lines(self) -> list[str]:
        """Return the ``FATAL`` lines since the last call, each after the path of its log."""
        found = []
        for log, offset in self._read_bytes.items():
            with suppress(FileNotFoundError), log.open("rb") as file:
                file.seek(offset if offset <= log.stat().st_size else 0)  # TiKV rotates its log
                found += [f"{log}: {line.decode(errors='replace').strip()}" for line in file if b"[FATAL]" in line]
                self._read_bytes[log] = file.tell()
        return found


STORE_LOGS = StoreLogs()
"""The logs of all stores of a ``RealCluster``. ``conftest.py`` reads them after each test."""


class RealCluster:
    """A context manager.

    ``certificates`` is a folder that was filled by ``make_certificates``. With it, all processes present ``server.pem``
    and accept clients whose certificate has the name ``server`` or ``client``. ``tls`` has the files for such a client.
    ``settings`` are sections of TiKV's configuration. At the end, the data are deleted and the logs stay.
    ``stores`` and the methods that stop and start processes are the same as in ``MiniCluster``.
    """

    def __init__(
        self,
        folder: Path,
        *,
        stores: int = 3,
        settings: Mapping[str, Any] | None = None,
        certificates: Path | None = None,
    ) -> None:
        self.folder = folder
        self._settings = server_config.merge_configs(FEW_FILES, settings or {})
        self._certificates = certificates
        self.tls = (
            None
            if certificates is None
            else TlsFiles(*(certificates / f"{name}.pem" for name in ("ca", "client", "client-key")))
        )
        self._programs = {name: Path(os.environ[name]).absolute() for name in (PD_SERVER, TIKV_SERVER)}
        base = free_port()
        self._pd = self._place("pd-0", base, base + 1)
        self._places = [self._place(f"store-{n}", base + 2 + n, base + 12 + n) for n in range(stores)]
        self._supervisor = ProcessSupervisor()
        self.stores: list[RunningStore] = []
        self.pd: Child | None = None
        self.pd_address = self._pd.address
        self.endpoints = [self.pd_address]

    def _place(self, name: str, port: int, other: int) -> ServerFolderAndPorts:
        folder = self.folder / name
        folder.mkdir()
        return ServerFolderAndPorts(name, folder, "127.0.0.1", port, other)

    def __enter__(self) -> Self:
        try:
            for place in (self._pd, *self._places):  # each store fills a fifth of its reserve with a file
                (place.folder / "data").mkdir()
                self._supervisor.remove_on_exit(place.folder / "data")
            self._start_pd()
            children = [self._start_store(place) for place in self._places]
            assert until(self._all_up, UP_S), f"not every store is Up; see {self.folder}"
            ids = {view.address: view.id for view in self.views()}
            self.stores = [
                RunningStore(ids[place.address], place.address, place.peer_or_status_address, child, place.name)
                for place, child in zip(self._places, children, strict=True)
            ]
            self.wait_replicated()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_exc: object) -> None:
        self._supervisor.close(grace_s=0.0)

    def _start_pd(self) -> None:
        security = self._security("cacert-path", "cert-path", "key-path")
        replicas = {"replication": {"max-replicas": min(3, len(self._places))}}
        config = server_config.write_toml(self._pd.folder / "pd.toml", server_config.pd_config(security | replicas))
        self.pd = self._start(self._pd, server_config.pd_command(self._programs[PD_SERVER], self._pd, config))
        assert until(self.http().healthy, UP_S), f"PD has no leader; see {self._pd.folder}"

    def _security(self, ca: str, cert: str, key: str) -> dict[str, Any]:
        """The security section of a configuration file. The parameters are the names of its keys."""
        if self._certificates is None:
            return {}
        files = {ca: "ca", cert: "server", key: "server-key"}
        section: dict[str, Any] = {name: str(self._certificates / f"{file}.pem") for name, file in files.items()}
        return {"security": {**section, "cert-allowed-cn": ["server", "client"]}}

    def http(self) -> PdHttp:
        return PdHttp(self.endpoints, tls=self.tls)

    def _start_store(self, place: ServerFolderAndPorts) -> Child:
        for name in ("tikv.log", "output.log"):
            STORE_LOGS.follow(place.folder / name)
        security = self._security("ca-path", "cert-path", "key-path")
        config = server_config.write_toml(
            place.folder / "tikv.toml", server_config.merge_configs(self._settings, security)
        )
        return self._start(
            place, server_config.tikv_command(self._programs[TIKV_SERVER], place, (self.pd_address,), config)
        )

    def _start(self, place: ServerFolderAndPorts, command: list[str]) -> Child:
        if self._certificates is not None:
            command = [word.replace("http://", "https://") for word in command]
        log = place.folder / "output.log"
        return self._supervisor.start(
            place.name, command, log, environment=environment_without_proxies(), stop_signal=SHUTDOWN_SIGNAL
        )

    def views(self) -> list[StoreView]:
        return self.http().stores()

    def _all_up(self) -> bool:
        try:
            up = {view.address for view in self.views() if view.state == "Up"}
        except ClusterError:  # this PD has no cluster yet
            return False
        return up == {place.address for place in self._places}

    def wait_replicated(self) -> None:
        """Wait until every Region has all its voters and none of them lags."""
        judged = verify_replication(self.http(), timeout_s=UP_S)
        assert judged.good, judged.why

    def split(self, keys: Iterable[bytes]) -> None:
        """Let Regions begin at these keys, which are as PD has them."""
        missing = {key.hex().upper() for key in keys}

        def all_begin() -> bool:
            missing.difference_update(one["start_key"] for one in pd_get(self.pd_address, "/regions")["regions"])
            if missing:
                with suppress(TimeoutError):
                    pd_post(self.pd_address, "/regions/split", split_keys=sorted(missing))
            return not missing

        assert until(all_begin, UP_S), f"no Regions begin at {missing}; see {self.folder}"

    def add_store(self) -> None:
        """Start one more store, and wait until it is Up."""
        port = free_port()
        place = self._place(f"store-{len(self._places)}", port, port + 1)
        self._places.append(place)
        (place.folder / "data").mkdir()
        self._supervisor.remove_on_exit(place.folder / "data")
        child = self._start_store(place)
        assert until(self._all_up, UP_S), f"the new store is not Up; see {self.folder}"
        store_id = next(view.id for view in self.views() if view.address == place.address)
        self.stores.append(RunningStore(store_id, place.address, place.peer_or_status_address, child, place.name))

    def kill_store(self, index: int) -> None:
        """Kill a store. Its files remain."""
        self.stores[index].process.kill()
        self._supervisor.untrack(self.stores[index].process)

    def restart_store(self, index: int, *, port: int = 0) -> None:
        """Start a killed store again with its files, at the same address or at another port."""
        place = self._places[index] = replace(self._places[index], port=port or self._places[index].port)
        self.stores[index] = replace(self.stores[index], address=place.address, process=self._start_store(place))

    def restart_pd(self) -> None:
        """Kill PD if it is running, and start it again with its files and address."""
        assert self.pd is not None
        self.pd.kill()
        self._supervisor.untrack(self.pd)
        self._start_pd()
