"""Data types for the cost of an operation on the database, or of an outage: the periods before, during and after it."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

PERIOD_NAMES = ("before", "during", "after")
DEFAULT_STEADY_S = 60.0
RESTART_NOTE = "there were signs of a restart or failover"
"""It replaces the warnings about that, if a command of ``--during`` was the cause, and the server is not known."""
LOW_SHARE = 0.9
"""The throughput is low if it is below this fraction of normal."""
MIN_DELAY_NS = 500_000_000
"""An operation that takes up to this long is never a disturbance by itself."""
BUCKET_WIDTH = 1 / 16
"""The greatest relative width of a bucket in the histograms of single seconds."""


@dataclass(frozen=True, slots=True)
class DowntimeStretch:
    """One uninterrupted part of a downtime, with the times that a server's log can confirm.

    - ``start_s``, ``end_s``: the seconds since the run began.
    - ``start_wall_ns``, ``end_wall_ns``: the same times by the client's clock, in nanoseconds since 1970.
    - ``kind``: the kind of operation that did not succeed, or ``TOTAL`` for all.
    """

    start_s: float
    end_s: float
    start_wall_ns: int
    end_wall_ns: int
    kind: str


@dataclass(frozen=True, slots=True)
class Period:
    """The throughput and latency before, during or after an operation or an outage.

    - ``start_s``, ``end_s``: the seconds since the run began.
    - ``rate``: successful operations per second.
    - ``p50_ns``, ``p99_ns``, ``mean_ns``: their latency; 0 if none succeeded.
    - ``errors``: the operations that failed or have an unknown outcome.
    - ``worst_rate``, ``worst_p99_ns``: the lowest rate and the highest p99 over ten seconds. For "during", the ten
      seconds of the rate may begin before the period; for other periods that are shorter, these are their own figures.
    - ``changes``: the relative change from the period before, by field, such as ``{"rate": -0.2}``. A change within
      the noise is 0. A field is missing if it cannot be compared.
    - ``max_ns``: the longest latency of any operation, also of one that timed out.
    - ``downtime_s``: the sum of the stretches from a failed or blocked attempt to the next success, for the worst
      operation; ``None`` if it is unknown. ``down_operation`` names that operation, or is ``TOTAL`` for all.
    - ``lowest_rate``: the rate in the worst second; ``None`` in reports before version 0.12.0.
    - ``downtime_count``, ``longest_downtime_s``: the number of stretches in ``downtime_s``, and the longest of them;
      0 in reports before version 0.14.0.
    - ``downtime_stretches``: these stretches, in the order of time; empty in reports before version 0.15.0. Each has
      ``start_s`` and ``end_s``, the same times since 1970 as ``start_wall_ns`` and ``end_wall_ns``, and the ``kind`` of
      operation that did not succeed, which is ``TOTAL`` for all.
    """

    start_s: float
    end_s: float
    rate: float
    p50_ns: int
    p99_ns: int
    mean_ns: int
    errors: int
    worst_rate: float
    worst_p99_ns: int
    changes: Mapping[str, float] = field(default_factory=dict)
    max_ns: int = 0
    downtime_s: float | None = None
    down_operation: str = TOTAL
    lowest_rate: float | None = None
    downtime_count: int = 0
    longest_downtime_s: float = 0.0
    downtime_stretches: tuple[DowntimeStretch, ...] = ()

    @property
    def seconds(self) -> float:
        """The length of the period."""
        return self.end_s - self.start_s


@dataclass(frozen=True, slots=True)
class Impact:
    """What one operation on the database, or one outage, has cost the clients.

    - ``kind``: ``command`` for one of ``during``, ``stores`` if TiKV's stores joined or left, or ``outage``.
    - ``title``: the command, or what happened.
    - ``started_wall_ns``: when it began, in nanoseconds since 1970.
    - ``returned_s``, ``settled_s``, ``recovered_s``: the seconds from then until the command returned, until PD's last
      move, and until the clients were back to normal. Each is ``None`` if it was not observed.
    - ``has_ended``: false if the operation, or the clients' backlog, outlasted the measurement.
    - ``low_s``: the seconds in which the throughput was below 90 % of that before, beyond the noise.
    - ``before``, ``during``, ``after``: the periods; ``None`` where the run has no such time.
    - ``replicas``, ``leaders``: PD's counts before and after, by store id.
    - ``notes``: sentences on how the end was determined, and on what set the pace.
    - ``log``: the file with the command's output.
    - ``requests``: each store's share of the requests before and after, if the native TiKV driver sent them.
    - ``probes_succeeded``: whether probes of ``check_writes`` succeeded during its downtime; ``None`` without probes
      or downtime.
    - ``client_limit``: how the number or the timeout of the clients has shaped the downtime, if it has.
    - ``servers``: which servers were affected and what they did, as far as that is known.
    - ``has_one_rate``: false if the rate changes on purpose, as with stages, so that the periods cannot be compared.
    - ``normal_rate``: the throughput with which the later periods are compared. It is that of "before", but without
      its downtime, and at most the target rate. It is ``None`` without "before", and in reports before version 0.14.0.
    """

    kind: str
    title: str
    started_wall_ns: int
    returned_s: float | None = None
    settled_s: float | None = None
    recovered_s: float | None = None
    has_ended: bool = True
    low_s: float = 0.0
    before: Period | None = None
    during: Period | None = None
    after: Period | None = None
    replicas: Mapping[int, tuple[int, int]] = field(default_factory=dict)
    leaders: Mapping[int, tuple[int, int]] = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    log: str = ""
    requests: Mapping[int, tuple[float, float]] = field(default_factory=dict)
    probes_succeeded: bool | None = None
    client_limit: str = ""
    servers: str = ""
    has_one_rate: bool = True
    normal_rate: float | None = None

    @property
    def periods(self) -> dict[str, Period]:
        """The measured periods by name, in the order of time."""
        return {name: period for name in PERIOD_NAMES if (period := getattr(self, name)) is not None}


def period_rows(impacts: Iterable[Impact]) -> list[dict[str, object]]:
    """Return a row of a data frame for each period, with latencies in milliseconds."""
    rows = []
    for number, impact in enumerate(impacts):
        for name, period in impact.periods.items():
            row = {"impact": number, "title": impact.title, "period": name, "seconds": period.seconds}
            for key, value in asdict(period).items():
                if key not in ("changes", "downtime_stretches"):
                    row[key.replace("_ns", "_ms")] = (value / 1e6 or None) if key.endswith("_ns") else value
            row |= {f"{key.removesuffix('_ns')}_change": change for key, change in period.changes.items()}
            if name == "during":
                row |= {key: getattr(impact, key) for key in ("returned_s", "settled_s", "recovered_s", "low_s")}
            rows.append(row)
    return rows
