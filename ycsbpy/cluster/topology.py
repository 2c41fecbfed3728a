"""Data classes that describe a local TiKV cluster. They also define the format of its state file and command responses.

``Spec`` has the requested settings: the number of stores, the backend and the ports. ``Topology`` has the cluster's
processes and addresses. ``Display`` adds the state of the stores according to PD. All convert to and from JSON, because
several processes exchange them.
"""

from __future__ import annotations

import dataclasses
import enum
import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self, TypeVar

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["Display", "Instance", "Phase", "Role", "Row", "Spec", "Topology"]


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


class _DefaultCount(int):
    """A number that the user has not chosen."""


_DEFAULT_STORES = _DefaultCount(3)


@dataclass(frozen=True, slots=True)
class Spec:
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

    def to_json(self) -> dict[str, Any]:
        """Return the settings as a JSON-compatible dict, with paths as strings."""
        return {name: str(value) if isinstance(value, Path) else value for name, value in _fields_as_dict(self).items()}

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """Parse the result of ``to_json``."""
        paths = {"kv_config", "pd_config", "data_dir", "bin_dir", "pd_binpath", "kv_binpath"}
        known = _drop_unknown_fields(cls, value)
        values: dict[str, Any] = {
            name: Path(field_value) if name in paths and field_value is not None else field_value
            for name, field_value in known.items()
        }
        return cls(**values)


def has_default_store_count(spec: Spec) -> bool:
    """Return whether ``kv`` was left unset, so that a restart must not add stores."""
    return isinstance(spec.kv, _DefaultCount)


@dataclass(frozen=True, slots=True)
class Instance:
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

    def to_json(self) -> dict[str, Any]:
        """Return the fields as a JSON-compatible dict."""
        return _fields_as_dict(self)

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """Parse the result of ``to_json``. Raises ``KeyError``, ``TypeError`` or ``ValueError`` for invalid input.

        The process name must look like ``tikv-3``, because it is also used as a folder name.
        """
        parsed = _process_info_from_json(cls, value)
        _check_field_types(parsed)
        if not parsed.role.names(parsed.name):
            raise ValueError(f"{parsed.name[:80]!r} is not the name of a {parsed.role} process")
        for address in (parsed.address, parsed.status_address, parsed.peer_address):
            if not re.fullmatch(r"(.+:[0-9]{1,5})?", address):
                raise ValueError(f"{address[:80]!r} is not an address")
        return parsed


@dataclass(frozen=True, slots=True)
class Topology:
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

    @property
    def stores(self) -> tuple[Instance, ...]:
        """The TiKV store processes, without PD."""
        return tuple(instance for instance in self.instances if instance.role is Role.TIKV)

    def to_json(self) -> dict[str, Any]:
        """Return the topology as a JSON-compatible dict."""
        return {**_fields_as_dict(self), "instances": [instance.to_json() for instance in self.instances]}

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """Parse the result of ``to_json``. Raises ``KeyError``, ``TypeError`` or ``ValueError`` for anything else."""
        known = _drop_unknown_fields(cls, value)
        parsed = cls(
            **{
                **known,
                "phase": Phase(known["phase"]),
                "endpoints": tuple(known["endpoints"]),
                "instances": tuple(Instance.from_json(instance) for instance in known["instances"]),
            }
        )
        _check_field_types(parsed)
        return parsed


@dataclass(frozen=True, slots=True)
class Row:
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

    def to_json(self) -> dict[str, Any]:
        """Return the row as a JSON-compatible dict."""
        return _fields_as_dict(self)

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """Parse the result of ``to_json``."""
        return _process_info_from_json(cls, value)


@dataclass(frozen=True, slots=True)
class Display:
    """The result of ``playground display``: one row per process. ``problem`` is the error if PD did not respond."""

    topology: Topology
    rows: tuple[Row, ...]
    problem: str = ""

    def to_json(self) -> dict[str, Any]:
        """Return the cluster's topology and the status of its processes as a JSON-compatible dict."""
        return {
            "topology": self.topology.to_json(),
            "rows": [row.to_json() for row in self.rows],
            "problem": self.problem,
        }

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """Parse the result of ``to_json``."""
        rows = tuple(Row.from_json(row) for row in value["rows"])
        return cls(Topology.from_json(value["topology"]), rows, value["problem"])


DataclassT = TypeVar("DataclassT")
TYPE_BY_ANNOTATION = {"str": str, "int": int, "float": int | float, "bool": bool}
"""Maps annotation names to Python types, for validating the fields of a playground's state file."""


def _fields_as_dict(value: Any) -> dict[str, Any]:
    return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}


def _process_info_from_json(cls: type[DataclassT], value: Mapping[str, Any]) -> DataclassT:
    known = _drop_unknown_fields(cls, value)
    return cls(**{**known, "role": Role(known["role"])})


def _check_field_types(parsed: Any) -> None:
    for name, kind in ((item.name, TYPE_BY_ANNOTATION.get(str(item.type))) for item in dataclasses.fields(parsed)):
        if kind is not None and not isinstance(getattr(parsed, name), kind):
            raise ValueError(f"{name} is {getattr(parsed, name)!r:.80}")


def _drop_unknown_fields(cls: type[Any], value: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entries that are fields of ``cls``, ignoring fields that a newer version added to the state file."""
    names = {field.name for field in dataclasses.fields(cls)}
    return {name: item for name, item in value.items() if name in names}
