"""Tracks how the Regions of the workload's tables are distributed over TiKV stores. It uses PD's totals for each
table's key range, which avoids listing every Region."""

from __future__ import annotations

import threading
import time
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING
from urllib.parse import quote

from ycsbpy.errors import ClusterError
from ycsbpy.measure.server_info import RegionCounts
from ycsbpy.observe.downsampled import DownsampledList
from ycsbpy.proto.memcomparable import memcomparable

if TYPE_CHECKING:
    from collections.abc import Collection

    from ycsbpy.observe.pd_http import PdHttp

_POLL_INTERVAL_S, _MAX_TABLE_POLLS_PER_SECOND = 2.0, 5
_THREAD_JOIN_TIMEOUT_S = 1.0
_MAX_REGION_SAMPLES = 240


def _table_start_key(table_id: int) -> str:
    """Return the URL-encoded start key of a table."""
    return quote(memcomparable(b"t" + (table_id + 2**63).to_bytes(8, "big")), safe="")


def count_regions(pd: PdHttp, table_ids: Collection[int]) -> RegionCounts:
    """Fetch the tables' replica and leader counts per store, with the current Unix time. Raises ``ClusterError``."""
    replicas, leaders = Counter[int](), Counter[int]()
    for table_id in table_ids:
        response = pd.get(
            f"/stats/region?start_key={_table_start_key(table_id)}&end_key={_table_start_key(table_id + 1)}"
        )
        try:
            for counts, name in ((replicas, "store_peer_count"), (leaders, "store_leader_count")):
                counts.update({int(store): int(count) for store, count in (response[name] or {}).items()})
        except (AttributeError, KeyError, TypeError, ValueError):
            raise ClusterError("PD sent an unexpected response: /stats/region") from None
    return RegionCounts(time.time(), dict(sorted(replicas.items())), dict(sorted(leaders.items())))


class RegionWatcher:
    """Polls PD for Region counts in a background thread until ``finish_polling``, and records each change."""

    def __init__(self, pd: PdHttp, table_ids: Collection[int]) -> None:
        self._counts: DownsampledList[RegionCounts] = DownsampledList(_MAX_REGION_SAMPLES)
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._poll_loop, args=(pd, table_ids), name="regions", daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._ended.set()

    def finish_polling(self) -> None:
        """Poll one last time, and stop the thread."""
        self.close()
        self._thread.join(_THREAD_JOIN_TIMEOUT_S)

    def region_count_history(self, origin_s: float) -> tuple[RegionCounts, ...]:
        """Return the recorded Region counts, with times relative to the phase start ``origin_s``."""
        return tuple(replace(each, second=round(max(0.0, each.second - origin_s), 1)) for each in [*self._counts])

    def _poll_loop(self, pd: PdHttp, table_ids: Collection[int]) -> None:
        is_last = False
        while table_ids:
            with suppress(ClusterError):  # PD outages are reported as events
                now = count_regions(pd, table_ids)
                if not self._counts or replace(self._counts[-1], second=now.second) != now:
                    self._counts.add(now)
            if is_last:
                return
            is_last = self._ended.wait(max(_POLL_INTERVAL_S, len(table_ids) / _MAX_TABLE_POLLS_PER_SECOND))
