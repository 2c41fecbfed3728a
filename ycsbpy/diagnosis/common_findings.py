"""Messages and thresholds that the diagnosis rules of all databases share."""

from typing import TYPE_CHECKING

from ycsbpy.measure.diagnosis import Finding
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from ycsbpy.diagnosis.phase_metrics import LatencyComponent

MIN_BOTTLENECK_TIME_FRACTION = 0.25
"""The reporting threshold for bottlenecks: a bottleneck must account for at least this fraction of an operation type's
latency."""
SPREAD_WRITES_ADVICE = "Spread the writes over more keys, or use fewer clients"
"""The advice for conflicts and locks when the benchmark's clients are known to contend for a few keys."""
SLOW_ROUND_TRIP_NS = 2_000_000
"""The round-trip time from which the network counts as slow. A round trip within one data centre takes less."""
_MIN_OTHER_CLIENT_REQUESTS_PER_S = 20


def format_possible_causes(*causes: str, test: str) -> str:
    """Format advice that lists the possible causes of a bottleneck. ``test`` is a final sentence on how the user can
    find the actual cause."""
    *others, last = causes
    return f"Usual suspects: {', '.join(others)}, or {last}. {test}"


CONTENTION_ADVICE = format_possible_causes(
    "the clients contend for a few records",
    "another program uses them",
    test="With --threads 1, only the second remains",
)


def format_percent_of_latency(time: LatencyComponent) -> str:
    """Format a fraction of latency, such as ``90% of UPDATE's time``."""
    whose = "the" if time.most_affected_operation == TOTAL else f"{time.most_affected_operation}'s"
    return f"{min(1.0, time.service_time_fraction):.0%} of {whose} time"


def slow_disk_finding(log: str, sync_ns: float, where: str, time: LatencyComponent, setting: str = "") -> Finding:
    """Build the "Slow disk" finding, which reports that fsyncs of the database's log are slow.

    The message begins like "syncing the WAL takes 9 ms on store 1", for ``log="WAL"`` and ``where="on store 1"``.
    ``setting`` names the server setting that moves the log to another disk.
    """
    takes = f"{format_latency(sync_ns)} {where}".strip()
    evidence = f"syncing the {log} takes {takes}, and explains {format_percent_of_latency(time)}"
    advice = f"Put the {log} on a faster disk"
    if setting:
        advice += f" ({setting})"
    return Finding("slow_syncs", "Slow disk", evidence, advice, time.mean_ns)


def cache_miss_finding(
    title: str, unit: str, miss_ratio: float, time: LatencyComponent | None, setting: str
) -> Finding:
    """Build the finding that reports cache misses. ``time`` is the latency that they cause, or ``None`` if the server
    does not measure it."""
    evidence = [] if time is None else [f"reading {unit} from disk explains {format_percent_of_latency(time)}"]
    if miss_ratio:
        evidence.append(f"{miss_ratio:.0%} of the {unit} are not in the cache")
    advice = f"Raise {setting}, or warm the cache (warmuptime)"
    return Finding("cache_misses", title, "; ".join(evidence), advice, 0.0 if time is None else time.mean_ns)


def other_traffic_finding(
    other_clients_rate: float, total_rate: float, rate_label: str, affected_ns: float
) -> Finding | None:
    """Build the "Other traffic" finding, or return ``None`` if few of the server's requests come from other programs.

    ``affected_ns`` is the latency that depends on the server's load. If other programs send 40 % of the requests, they
    are blamed for 40 % of that latency.
    """
    if other_clients_rate < max(_MIN_OTHER_CLIENT_REQUESTS_PER_S, MIN_BOTTLENECK_TIME_FRACTION * total_rate):
        return None
    evidence = f"at least {format_rate(other_clients_rate)} of the {format_rate(total_rate)} {rate_label} are not ours"
    advice = "Stop the other clients, or read the result as the capacity that they leave free"
    return Finding("other_traffic", "Other traffic", evidence, advice, affected_ns * other_clients_rate / total_rate)
