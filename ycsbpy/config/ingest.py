"""Tells whether a configuration asks for ``load --ingest``. Two properties do, one of them only on TiKV."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.config import Config

__all__ = ["INGEST_PROPERTIES", "ingest_property"]

INGEST_PROPERTIES = ("load.ingest", "tikv.ingest")


def ingest_property(config: Config, *, is_tikv: bool = True) -> str:
    """Return the name of the property that decides: the one with the higher rank, or else the one that is true."""
    if not is_tikv:
        return "load.ingest"
    return max(INGEST_PROPERTIES, key=lambda name: (config.rank(name), config.boolean(name)))
