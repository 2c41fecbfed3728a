"""Describes how the Regions of the benchmark's TiDB tables are distributed over the TiKV stores."""

from typing import TYPE_CHECKING

from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.server_info import TIDB_STORAGE_ENGINE_SETTING
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.measure.server_info import RegionCounts
    from ycsbpy.measure.summary import Summary

_MAX_STORES_LISTED = 8


def get_region_counts(summary: Summary) -> Sequence[RegionCounts]:
    counters = get_server_counters(summary.diagnosis) if summary.diagnosis else None
    return counters.regions if counters else ()


def describe_regions_per_store(summary: Summary) -> list[tuple[str, str]]:
    """Describe how many Regions each TiKV store holds, as a (title, text) report line. Only for TiDB on TiKV."""
    diagnosis, counts = summary.diagnosis, get_region_counts(summary)
    if (
        diagnosis is None
        or diagnosis.setup is None
        or diagnosis.setup.settings.get(TIDB_STORAGE_ENGINE_SETTING) != "tikv"
    ):
        return []
    if not diagnosis.stores and not counts:
        return [("Stores", "not read; --pd HOST:PORT adds their time and findings, replicas, Regions and events")]
    if not counts:
        return []
    first, last = counts[0], counts[-1]
    stores = sorted({*first.replicas, *last.replicas, *(store.id for store in diagnosis.stores)})
    names = (
        f"stores {_join_with_slashes(stores)}"
        if 1 < len(stores) <= _MAX_STORES_LISTED
        else f"the {format_count(len(stores), 'store')}"
    )
    text = f"{sum(last.leaders.values()):,}; on {names}: {_format_regions_per_store(last, stores)}"
    if _format_regions_per_store(first, stores) != _format_regions_per_store(last, stores):
        text += f"; at the start: {_format_regions_per_store(first, stores)}"
    return [("Regions", text)]


def _format_regions_per_store(counts: RegionCounts, stores: Sequence[int]) -> str:
    replicas, leaders = ([each.get(store, 0) for store in stores] for each in (counts.replicas, counts.leaders))
    if len(stores) > _MAX_STORES_LISTED:
        return f"replicas {min(replicas):,} to {max(replicas):,}, leaders {min(leaders):,} to {max(leaders):,}"
    return f"replicas {_join_with_slashes(replicas)}, leaders {_join_with_slashes(leaders)}"


def _join_with_slashes(numbers: Iterable[int]) -> str:
    return "/".join(map(str, numbers))
