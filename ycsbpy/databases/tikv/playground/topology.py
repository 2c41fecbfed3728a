"""Data classes that describe a local TiKV cluster. They also define the format of its state file and command responses.

``Spec`` has the requested settings: the number of stores, the backend and the ports. ``Topology`` has the cluster's
processes and addresses. ``Display`` adds the state of the stores according to PD. All convert to and from JSON, because
several processes exchange them.
"""

import enum
import re
from dataclasses import dataclass, field, replace
from pathlib import Path  # noqa: TC003  dataclass_json reads the annotations
from typing import TYPE_CHECKING, Any, ClassVar, Self

from ycsbpy.measure.dataclass_json import InvalidFieldError, dataclass_from_json, dataclass_to_json

if TYPE_CHECKING:
    from collections.abc import Mapping


class Role(enum.StrEnum):
    """The role of a process, named as in ``tiup playground display``."""

    PD = "pd"
    TIKV = "tikv"

    def names(self, name: str) -> bool:
        """Return whether ``name`` is a valid name for a process of this role, such as ``pd-0`` or ``tikv-3``."""
        return re.fullmatch(rf"{self}-[0-9]{{1,10}}", name) is not None


class Phase(enum.StrEnum):
    """The lifecycle phase of a local TiKV cluster, such as starting.

    The phase saved on disk is outdated if the cluster's supervisor process was killed; check with
    ``PlaygroundDir.is_running``.
    """

    STARTING = "starting"
    RUNNING = "running"
    STOPPING = "stopping"
    STOPPED = "stopped"


class _JsonRecord:
    """A dataclass that processes exchange as JSON."""

    __slots__ = ()
    _file_name_fields: ClassVar[tuple[str, ...]] = ()

    def to_json(self) -> dict[str, Any]:
        """Return the fields as a JSON-compatible dict."""
        return dataclass_to_json(self)

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """Parse the result of ``to_json``. Raises ``ValueError`` for invalid input."""
        parsed: Any = dataclass_from_json(cls, value)
        parsed._validate(value)  # noqa: SLF001  of the same class
        # The parser makes texts printable, but a file's name must stay as it is.
        return replace(parsed, **{name: value[name] for name in cls._file_name_fields if name in value})  # type: ignore[no-any-return]

    def _validate(self, stored: Mapping[str, Any]) -> None:
        """Raise ``InvalidFieldError`` for what the types of the fields do not rule out."""


class _DefaultCount(int):
    """A number that the user has not chosen."""


_DEFAULT_STORES = _DefaultCount(3)


@dataclass(frozen=True, slots=True)
class Spec(_JsonRecord):
    """The settings for a new playground (a local TiKV cluster).

    - ``backend``: ``auto``, ``tiup``, ``binaries`` or ``minicluster``.
    - ``kv``: the number of TiKV stores, by default 3. A restart adds stores only if you pass a higher number.
    - ``pd_port``, ``kv_port``: the ports of PD and of the first store; chosen automatically if ``None``.
    - ``pd_config``, ``kv_config``: TOML files that override ycsbpy's defaults for PD and TiKV.
    - ``region_split_size``: in bytes; 0 keeps the store's default.
    - ``tag``: the playground's name.
    - ``data_dir``: a folder of the user's choice for the data.
    - ``monitor``: whether to provide the dashboard and the Prometheus files.
    - ``tiup``, ``version``: the path of TiUP, and the TiKV version that it runs.
    - ``pd_binpath``, ``kv_binpath``, ``bin_dir``: the paths of pd-server and tikv-server, or a folder with both.
    - ``wait_s``: the startup timeout.

    With ``tag`` or ``data_dir``, the data are kept for the next start. Otherwise they are deleted when the playground
    stops.
    """

    backend: str = "auto"
    kv: int = _DEFAULT_STORES
    pd_port: int | None = None
    kv_port: int | None = None
    host: str = "127.0.0.1"
    kv_config: Path | None = None
    pd_config: Path | None = None
    region_split_size: int = 0
    tag: str = ""
    data_dir: Path | None = None
    monitor: bool = True
    version: str = ""
    tiup: str = ""
    bin_dir: Path | None = None
    pd_binpath: Path | None = None
    kv_binpath: Path | None = None
    wait_s: float = 120.0

    _file_name_fields = ("tiup",)


def has_default_store_count(spec: Spec) -> bool:
    """Return whether ``kv`` was left unset, so that a restart must not add stores."""
    return isinstance(spec.kv, _DefaultCount)


@dataclass(frozen=True, slots=True)
class Instance(_JsonRecord):
    """A PD or TiKV server process of a local cluster.

    - ``start``: the start time as the operating system reports it. With ``pid``, it identifies the process.
    - ``started_at``: the start time in seconds since 1970.
    - ``address``, ``status_address``, ``peer_address``: host:port for clients, for ``/metrics`` and for peers.
    - ``log``: the path of the log file.
    - ``store_id``: the TiKV store's id; 0 for PD, or if not yet known.
    - ``ended``: how the process exited, such as ``exit status 1`` or ``signal 9``; empty while it runs.
    - ``leaving``: whether the store is being removed, and waits for PD to move its Regions.
    """

    name: str
    role: Role
    pid: int
    start: str = ""
    started_at: float = 0.0
    address: str = ""
    status_address: str = ""
    peer_address: str = ""
    log: str = ""
    store_id: int = 0
    ended: str = ""
    leaving: bool = False

    _file_name_fields = ("log",)

    def _validate(self, stored: Mapping[str, Any]) -> None:
        if not self.role.names(self.name):  # it is also a folder's name
            raise InvalidFieldError(f"is not the name of a {self.role} process", "name")
        for name in ("address", "status_address", "peer_address"):
            if not re.fullmatch(r"(.+:[0-9]{1,5})?", getattr(self, name)):
                raise InvalidFieldError("is not an address", name)


@dataclass(frozen=True, slots=True)
class Topology(_JsonRecord):
    """The processes and addresses of a playground (a local TiKV cluster).

    - ``tag``: the playground's name.
    - ``why``: one line that explains the choice of ``backend``.
    - ``endpoints``: PD's addresses (host:port).
    - ``dashboard``: the dashboard's URL, if there is one.
    - ``prometheus``: the path of the generated Prometheus configuration, if there is one.
    - ``keeps_data``: whether the data are kept when the cluster stops.
    - ``data_id``: a random id that identifies the data folder, and is also stored there.
    - ``owns_data``: whether this playground created the data, and so may delete them.
    - ``pid``, ``start``, ``boot_id``: the process id, start time and boot id of the servers' supervisor.
    """

    tag: str
    backend: str
    phase: Phase = Phase.STARTING
    why: str = ""
    endpoints: tuple[str, ...] = ()
    dashboard: str = ""
    prometheus: str = ""
    data_dir: str = ""
    keeps_data: bool = False
    data_id: str = ""
    owns_data: bool = False
    pid: int = 0
    start: str = ""
    boot_id: str = ""
    started_at: float = 0.0
    instances: tuple[Instance, ...] = field(default=())

    _file_name_fields = ("data_dir", "prometheus")

    @property
    def stores(self) -> tuple[Instance, ...]:
        """The TiKV store processes, without PD."""
        return tuple(instance for instance in self.instances if instance.role is Role.TIKV)

    def _validate(self, stored: Mapping[str, Any]) -> None:
        for name in ("phase", "endpoints", "instances"):  # with their defaults, a cluster would seem to have no servers
            if name not in stored:
                raise InvalidFieldError("is missing", name)


@dataclass(frozen=True, slots=True)
class Row(_JsonRecord):
    """The status of one PD or TiKV process, as listed by ``ycsbpy playground display``.

    - ``address``, ``status_address``: host:port for clients and for ``/metrics``.
    - ``state``: a store's state in PD, such as ``Up``.
    - ``ended``: the exit status; empty while the process runs.
    - ``regions``, ``leaders``: how many Region replicas and Region leaders a store holds.
    """

    name: str
    role: Role
    pid: int
    uptime_s: float
    ended: str = ""
    address: str = ""
    status_address: str = ""
    store_id: int = 0
    state: str = ""
    regions: int | None = None
    leaders: int | None = None


@dataclass(frozen=True, slots=True)
class Display(_JsonRecord):
    """The result of ``playground display``: one row per process. ``problem`` is the error if PD did not respond."""

    topology: Topology
    rows: tuple[Row, ...]
    problem: str = ""
