"""Creates the drivers that tests use."""

from __future__ import annotations

from rust_client import need_rust_client

from ycsbpy.config import make_config
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.registry import driver_class

__all__ = ["made"]


def made(name: str, pd: str, fields: int, **properties: object) -> Driver:
    """Create a driver for TiKV, not yet connected. ``tikv_type`` stands for the property ``tikv.type``."""
    if name == "tikv-client":
        need_rust_client()
    values = {"tikv.pd": pd, "fieldcount": fields}
    values.update({key.replace("_", ".", 1): value for key, value in properties.items()})
    driver = driver_class(name).from_config(make_config(values))
    assert isinstance(driver, Driver)
    return driver
