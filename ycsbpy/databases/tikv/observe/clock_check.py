"""Detects clock skew between this machine and PD, the common reference for all clients of a cluster."""

import time
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.wording import format_seconds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config.tls import TlsFiles

MAX_CLOCK_SKEW_S = 2.0


def clock_skew_warnings(endpoints: Sequence[str], tls: TlsFiles | None) -> list[str]:
    """Return a warning if the local clock differs from PD's by 2 s or more. Return none if PD does not respond."""
    pd = PdHttp(endpoints, timeout_s=2.0, tls=tls)
    if not pd.healthy() or pd.date is None:
        return []
    ahead_s = time.time() - pd.date.timestamp() - 0.5  # PD sends whole seconds
    if abs(ahead_s) < MAX_CLOCK_SKEW_S:
        return []
    difference = f"{format_seconds(abs(ahead_s))} {'ahead of' if ahead_s > 0 else 'behind'} PD's"
    return [f"this machine's clock is {difference}; use NTP, because --log and --start-at need clocks that agree"]
