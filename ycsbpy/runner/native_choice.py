"""Decides whether the native engine runs a phase by itself, or the clients run in Python."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.workload.base import Workload

__all__ = ["not_native"]


def not_native(driver: type[DriverBase], workload: Workload, *, retries_inserts: bool, pessimistic: bool) -> str:
    """Why the engine cannot run a phase by itself; an empty string if it can."""
    if workload.native_source is None:
        return "its engine does not draw a workload that is written in Python"
    if retries_inserts:
        return "its engine leaves retries of inserts to Python"
    if pessimistic:
        return "its engine leaves the steps of pessimistic transactions to Python"
    if driver.needs_tikv:  # the engine is imported only for TiKV's drivers
        from ycsbpy.drivers.tikv.tikv_native import TikvNativeDriver

        if issubclass(driver, TikvNativeDriver):
            return ""
    return f"the driver is {driver.name}"
