"""The TiKV store information in a report: each store's version, configuration and metrics during a phase."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.measure.dataclass_json import dataclass_from_json, dataclass_to_json, from_json_value

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

CPU_PER_OPERATION = "cpu_ns_per_operation"
DISK_WRITE_RATE = "disk_mb_s"
WRITE_AMPLIFICATION = "write_amplification"
DATA_GROWTH = "data_growth_bytes"
"""The keys of ``Summary.store_cost``."""

SLOW_FSYNC_THRESHOLD_S = 0.004
"""The duration above which an fsync counts as slow. SSDs sync in less than 1 ms, and cloud disks in 1 to 3 ms.

The number of faster fsyncs is recorded for each TiKV store as ``quick_syncs``.
"""

_HOST_SPECIFIC_SETTING_PATTERN = re.compile(r"(addr|dir|path|endpoints|filename|log-file)$|^server\.labels")
"""Matches the names of TiKV settings for addresses, paths and labels.

Comparisons skip these settings, because they differ between any two clusters.
"""


class StoreMetricsSample(NamedTuple):
    """A TiKV store's metrics for the period between two scrapes.

    - ``second``: the period's midpoint, in seconds since the phase began.
    - ``cpu``: the number of CPU cores in use.
    - ``sync_ns``: the mean time to sync the Raft log.
    - ``debt_bytes``: the bytes pending compaction at the end.
    """

    second: float
    cpu: float | None
    sync_ns: float | None
    debt_bytes: float


@dataclass(frozen=True, slots=True)
class Store:
    """A TiKV store's version, configuration and metrics during a phase.

    - ``cores``: the number of CPU cores; 0 if unknown.
    - ``leaders``: the number of Regions that the store leads.
    - ``config``: the settings by dotted name, without secrets.
    - ``begin_s``, ``seconds``: the start and length of the measured period.
    - ``figures``: the increase of each metric in that period, including the work of other clients.
      ``databases/tikv/diagnosis/store_metrics.py`` defines the names.
    - ``points``: a time series of CPU use, Raft log sync time and pending compaction.
    - ``problem``: the reason why the store could not be queried, if any.
    """

    id: int
    address: str
    version: str = ""
    git_hash: str = ""
    cores: float = 0.0
    leaders: int = 0
    labels: Mapping[str, str] = field(default_factory=dict)
    config: Mapping[str, str] = field(default_factory=dict, repr=False)
    begin_s: float = 0.0
    seconds: float = 0.0
    figures: Mapping[str, float] = field(default_factory=dict, repr=False)
    points: tuple[StoreMetricsSample, ...] = field(default=(), repr=False)
    problem: str = ""

    def rate(self, name: str) -> float:
        """Return a metric's growth per second. For CPU time, this is the number of cores in use."""
        return self.figures.get(name, 0.0) / self.seconds if self.seconds else 0.0

    def count(self, name: str) -> float:
        """Return the number of samples of a duration metric."""
        return self.figures.get(f"{name}.count", 0.0)

    def mean_ns(self, name: str) -> float:
        """Return the mean of a duration metric; 0 without samples."""
        return self.figures.get(f"{name}.sum", 0.0) * 1e9 / self.count(name) if self.count(name) else 0.0


def shift_timestamps(store: Store, seconds: float) -> Store:
    """Return a copy of a TiKV store's metrics in which every sample time is ``seconds`` later."""
    points = tuple(point._replace(second=round(point.second + seconds, 1)) for point in store.points)
    return replace(store, begin_s=round(store.begin_s + seconds, 3), points=points)


def host_of(address: str) -> str:
    """Return the host of ``host:port``, or ``localhost`` for any loopback address."""
    host = address.rpartition(":")[0]
    return "localhost" if host.startswith("127.") or host == "[::1]" else host


def is_on_this_machine(address: str) -> bool:
    """Whether a server shares the client's machine: its address is a Unix socket, or on the loopback interface."""
    return address.startswith(("/", "@", "localhost:", "127.", "[::1]")) or address == "localhost"


def summarize_stores(stores: Sequence[Store]) -> dict[str, str]:
    """Summarise the stores' versions, cores, labels and settings. Values that no store reported are omitted."""
    labels = sorted({name for store in stores for name in store.labels})
    settings = sorted({name for store in stores for name in store.config})
    info = {
        "stores": str(len(stores)),
        "version": _format_setting_across_stores(store.version for store in stores if store.version),
        "build": _format_setting_across_stores(_shorten_git_hash(store.git_hash) for store in stores if store.git_hash),
        "cores": _format_setting_across_stores(f"{store.cores:g}" for store in stores if store.cores),
        **{
            f"label {name}": _format_setting_across_stores(store.labels.get(name, "unset") for store in stores)
            for name in labels
        },
        **{
            name: _format_setting_across_stores(
                store.config.get(name, "unset") or '""' for store in stores if store.config
            )
            for name in settings
            if not _HOST_SPECIFIC_SETTING_PATTERN.search(name)
        },
    }
    return {name: text for name, text in info.items() if text}


def _shorten_git_hash(build: str) -> str:
    """Abbreviate a commit's hash. Other names of a build stay whole, such as an embedded store's ``ycsbpy-0.10.0``."""
    return re.sub(r"^([0-9a-f]{10})[0-9a-f]+", r"\1", build)


def _format_setting_across_stores(values: Iterable[str]) -> str:
    counts = Counter(values)
    return ", ".join(value if len(counts) == 1 else f"{value} on {counts[value]}" for value in sorted(counts))


def diff_stores(before: Mapping[str, str], after: Mapping[str, str]) -> list[tuple[str, str, str]]:
    """Return the differences between two results of ``summarize_stores``, as (name, old value, new value).

    Settings that only one version has, or that only one cluster reported, are ignored.
    """
    if not before or not after:
        return []
    names = [name for name in {**before, **after} if name.startswith("label ") or (name in before and name in after)]
    pairs = ((name, before.get(name, "unset"), after.get(name, "unset")) for name in names)
    return [(name, was, now) for name, was, now in pairs if was != now]


def stores_to_json(stores: Sequence[Store]) -> dict[str, Any]:
    """Convert stores to JSON, writing shared settings only once. Unknown settings become ``null``."""
    first, *others = [store.config for store in stores if store.config] or [{}]
    shared = {name: value for name, value in first.items() if all(other.get(name) == value for other in others)}
    entries = []
    for store in stores:
        specific = {name: value for name, value in store.config.items() if name not in shared}
        entries.append(dataclass_to_json(store, config=specific if store.config else None))
    return {"stores": entries, "shared_config": shared}


def stores_from_json(data: Mapping[str, Any]) -> tuple[Store, ...]:
    """Parse the output of ``stores_to_json``. Raises ``KeyError``, ``TypeError`` or ``ValueError`` for invalid data."""
    stores = []
    for entry in data["stores"]:
        config = {} if entry["config"] is None else data["shared_config"] | entry["config"]
        rows = from_json_value(list[tuple[float, float | None, float | None, float]], [p[:4] for p in entry["points"]])
        points = tuple(StoreMetricsSample(*row) for row in rows)
        stores.append(dataclass_from_json(Store, entry | {"config": config}, points=points))
    return tuple(stores)
