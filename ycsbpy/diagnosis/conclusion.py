"""Builds the diagnosis of a phase from recorded metrics. Contacts no server, so it also works on saved reports."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.drivers.registry import own_diagnosis_for
from ycsbpy.measure.diagnosis import (
    Diagnosis,
    get_server_counters,
)
from ycsbpy.measure.store_info import shift_timestamps

if TYPE_CHECKING:
    from collections.abc import Collection

    from ycsbpy.measure.summary import Summary


def diagnose_from_recorded_metrics(
    summary: Summary, recorded: Diagnosis, *, covers_all_shards: bool = True
) -> Diagnosis:
    """Find the bottlenecks of a benchmark phase without contacting the database.

    ``summary`` has the client's measurements. ``recorded`` has the server metrics that were collected during the phase.
    """
    if (diagnose := own_diagnosis_for(recorded)) is not None:
        return diagnose(summary, recorded, covers_all_shards=covers_all_shards)
    from ycsbpy.diagnosis.server_diagnosis import diagnose_server

    return diagnose_server(summary, recorded, covers_all_shards=covers_all_shards)


def metrics_of_merged_shards(merged: Summary, shards: Collection[Summary], *, is_expected: bool) -> Diagnosis | None:
    """Return the server's metrics that one of the ``shards`` has recorded, on the time line of the ``merged`` phase."""
    first = next((shard for shard in shards if shard.diagnosis), None)
    if first is None or first.diagnosis is None:
        return Diagnosis(0.0, gap="the shard that reads the stores has no result") if is_expected else None
    late_s = (first.started_wall_ns - merged.started_wall_ns) / 1e9
    stores = tuple(shift_timestamps(store, late_s) for store in first.diagnosis.stores)
    if (counters := get_server_counters(first.diagnosis)) is not None:
        # A shard that began later may have been warming up until then.
        apart_s = (max(shard.started_wall_ns for shard in shards) - first.started_wall_ns) / 1e9
        return replace(first.diagnosis, stores=stores, _counters=replace(counters, lag_s=counters.lag_s + apart_s))
    keys = first.diagnosis.keys
    if keys is not None:
        factor = merged.accounting.done / max(1, first.accounting.done)
        keys = replace(keys, rates=tuple(tuple(round(rate * factor, 1) for rate in column) for column in keys.rates))
    return replace(first.diagnosis, stores=stores, keys=keys, gap="" if stores else first.diagnosis.gap)
