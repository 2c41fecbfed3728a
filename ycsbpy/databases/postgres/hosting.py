"""Detects hosted services that replicate writes in their storage layer, which PostgreSQL's settings do not show."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.measure.server_facts import Setup

if TYPE_CHECKING:
    from collections.abc import Collection

__all__ = ["SIGNS", "as_hosted"]

_REMOTE_STORAGE_PREFIXES = ("aurora", "apg_", "neon.", "alloydb.", "polar_")
"""The setting prefixes of Aurora, Neon, AlloyDB and PolarDB, which send the WAL to storage servers regardless of
``fsync``."""
_MAY_MIRROR = ("rds.", "cloudsql.", "azure.", "citus.")
"""The setting prefixes of RDS, Cloud SQL and Azure, which can mirror the disk to another zone, and of Citus, which
forwards writes to other servers."""

SIGNS = f"""SELECT name FROM pg_catalog.pg_settings WHERE name ~ '^({"|".join((*_REMOTE_STORAGE_PREFIXES, *_MAY_MIRROR))})'
UNION ALL SELECT proname::text FROM pg_catalog.pg_proc WHERE proname = 'aurora_version'"""  # noqa: S608  constants
"""The query for setting and function names that reveal a hosted service."""


def as_hosted(setup: Setup, signs: Collection[str]) -> Setup:
    """Reset the durability values in ``setup`` that are unreliable on a hosted service, given the names that ``SIGNS``
    found."""
    if any(sign.startswith(_REMOTE_STORAGE_PREFIXES) for sign in signs):
        return Setup(settings=setup.settings)
    if setup.copies == 1 and any(sign.startswith(_MAY_MIRROR) for sign in signs):
        return replace(setup, copies=0)
    return setup
