"""Watches a load for signs of a restart or failover, and remembers which records were being written at the time."""

import math
from collections import deque
from time import monotonic
from typing import TYPE_CHECKING

from ycsbpy.tables.metadata.suspect_ranges import PossiblyLostRecords
from ycsbpy.tables.records.lost_records import can_map_record_number_to_key
from ycsbpy.workload.core import source_with_load_results

if TYPE_CHECKING:
    from ycsbpy.measure.windows import Window
    from ycsbpy.tables.metadata.load_parts import ShardLoadRange
    from ycsbpy.workload.base import Workload

_STALL_THRESHOLD_NS = 500_000_000
_LOAD_PROGRESS_HISTORY_LENGTH = 4
"""The number of recent progress samples to keep during a data load.

A failover may be detected late, so all records written since the oldest sample count as possibly lost.
"""


class FailoverWatch:
    """Tracks which records a load was writing when the database may have restarted or failed over."""

    def __init__(self, part: ShardLoadRange, workload: Workload, heartbeat_timeout_s: float) -> None:
        """Start watching a data load for failovers.

        - ``part``: the record range that this process loads.
        - ``heartbeat_timeout_s``: the duration of this process's lease on the table. If the lease expires, missing data
          may be due to another process rather than a failover.
        """
        self._part, self._workload, self._heartbeat_timeout_s = part, workload, heartbeat_timeout_s
        self.possibly_lost_ranges = PossiblyLostRecords()
        self.server_loss_count = 0
        self.has_lost_metadata = False
        self.disruption_count = 0
        """The signs of a failover so far: lost servers and lost metadata."""
        self.can_look_up_records = can_map_record_number_to_key(workload)
        self._positions = deque([part.first], maxlen=_LOAD_PROGRESS_HISTORY_LENGTH)
        """The record number that the load had reached at the end of each recent time window."""
        self._last_window_s = math.inf
        self._stalled_earlier = False

    def record_possible_failover(self) -> None:
        """Called when a connection breaks or a server changes its role. Marks the records being written as possibly
        lost."""
        self.server_loss_count += 1
        self.disruption_count += 1
        part, position = self._part, self._first_record_not_yet_inserted()
        start = position
        if not self.can_look_up_records:  # no search can find where the hole begins
            start = max(part.first, min(self._positions[0], position - part.batch * part.shards))
        self.possibly_lost_ranges += PossiblyLostRecords([range(start, position + 1)])

    def on_time_window_end(self, window: Window | None) -> None:
        position = self._first_record_not_yet_inserted()
        if window is not None and any(one.service.max_ns >= _STALL_THRESHOLD_NS for one in window.series.values()):
            self.possibly_lost_ranges += PossiblyLostRecords(
                written_during_stalls=[range(self._positions[-1], position)]
            )
        self._positions.append(position)
        self._stalled_earlier, self._last_window_s = self._has_process_stalled(), monotonic()

    def on_metadata_write_lost(self) -> None:
        """Called when the database has lost a recent metadata write. Marks the recently written records as possibly
        lost."""
        self.has_lost_metadata = True
        self.disruption_count += 1
        lately = [range(self._positions[0], self._first_record_not_yet_inserted() + 1)]
        self.possibly_lost_ranges += (
            PossiblyLostRecords(written_during_stalls=lately)
            if self.server_loss_count
            else PossiblyLostRecords(written_during_outages=lately)
        )

    def did_failover_cause_metadata_loss(self) -> bool:
        """Return whether the table's metadata probably vanished in a failover, rather than through ``ycsbpy drop``.

        A server connection must have broken. Also, this process must never have paused long enough for its heartbeat to
        expire, because only a live heartbeat keeps other processes from dropping the table.
        """
        return self.server_loss_count > 0 and not self._has_process_stalled()

    def _has_process_stalled(self) -> bool:
        return self._stalled_earlier or monotonic() > self._last_window_s + self._heartbeat_timeout_s

    def _first_record_not_yet_inserted(self) -> int:
        source = source_with_load_results(self._workload)
        ended = self._workload.loaded_operations() if source is None else source.finished_load_insert_count
        return min(self._part.end, self._part.record_at_offset(ended))

    def inserted_record_ranges(self) -> list[range]:
        """Return the ranges of record numbers that this process has inserted successfully."""
        part, workload = self._part, self._workload
        edges = [0, workload.loaded_operations()]
        if (source := source_with_load_results(workload)) is not None:
            ended = source.finished_load_insert_count
            failed = source.failed_load_inserts(0, ended)
            edges = [0, *(edge for run in failed for edge in (run.start, run.stop)), ended]
        records = [min(part.end, part.record_at_offset(edge)) for edge in edges]
        return [range(start, stop) for start, stop in zip(records[::2], records[1::2], strict=True)]
