"""Recognises the services whose storage copies a write, which PostgreSQL's own settings do not show."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.measure.server_facts import Setup

if TYPE_CHECKING:
    from collections.abc import Collection

__all__ = ["SIGNS", "as_hosted"]

_OWN_STORAGE = ("aurora", "apg_", "neon.", "alloydb.", "polar_")
"""Aurora, Neon, AlloyDB and PolarDB send the log to servers of their own, whatever ``fsync`` says."""
_MAY_MIRROR = ("rds.", "cloudsql.", "azure.", "citus.")
"""RDS, Cloud SQL and Azure can mirror the disk into another zone, and Citus passes writes on to other servers."""

SIGNS = f"""SELECT name FROM pg_catalog.pg_settings WHERE name ~ '^({"|".join((*_OWN_STORAGE, *_MAY_MIRROR))})'
UNION ALL SELECT proname::text FROM pg_catalog.pg_proc WHERE proname = 'aurora_version'"""  # noqa: S608  constants
"""Finds the names of settings and functions that only such a service has."""


def as_hosted(setup: Setup, signs: Collection[str]) -> Setup:
    """Take back what the settings do not prove on a server with these ``SIGNS``."""
    if any(sign.startswith(_OWN_STORAGE) for sign in signs):
        return Setup(settings=setup.settings)
    if setup.copies == 1 and any(sign.startswith(_MAY_MIRROR) for sign in signs):
        return replace(setup, copies=0)
    return setup
