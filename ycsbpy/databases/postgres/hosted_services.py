"""Detects hosted services that replicate writes in their storage layer, which PostgreSQL's settings do not show."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.measure.server_info import DatabaseSetup

if TYPE_CHECKING:
    from collections.abc import Collection

_REMOTE_STORAGE_SETTING_PREFIXES = ("aurora", "apg_", "neon.", "alloydb.", "polar_")
"""The setting prefixes of Aurora, Neon, AlloyDB and PolarDB, which send the WAL to storage servers regardless of
``fsync``."""
_MANAGED_CLOUD_SETTING_PREFIXES = ("rds.", "cloudsql.", "azure.", "citus.")
"""The prefixes of the server settings that identify RDS, Cloud SQL, Azure and Citus.

These services can replicate data in ways that PostgreSQL does not show, such as disk mirroring or forwarding writes. So
ycsbpy reports their replica count as unknown.
"""

_CLOUD_VENDOR_SETTINGS_PATTERN = "|".join((*_REMOTE_STORAGE_SETTING_PREFIXES, *_MANAGED_CLOUD_SETTING_PREFIXES))
HOSTED_SERVICE_QUERY = f"""SELECT name FROM pg_catalog.pg_settings WHERE name ~ '^({_CLOUD_VENDOR_SETTINGS_PATTERN})'
UNION ALL SELECT proname::text FROM pg_catalog.pg_proc WHERE proname = 'aurora_version'"""  # noqa: S608  constants
"""The query for setting and function names that reveal a hosted service."""


def adjust_for_hosted_service(setup: DatabaseSetup, markers: Collection[str]) -> DatabaseSetup:
    """Correct the reported durability of writes (``setup``) for a hosted service such as Aurora.

    Such a service may replicate its storage regardless of PostgreSQL's settings. So the number of copies, and on some
    services the fsync behaviour, is reported as unknown. ``markers`` are the setting and function names that identify
    the service.
    """
    if any(marker.startswith(_REMOTE_STORAGE_SETTING_PREFIXES) for marker in markers):
        return DatabaseSetup(settings=setup.settings)
    if setup.copies == 1 and any(marker.startswith(_MANAGED_CLOUD_SETTING_PREFIXES) for marker in markers):
        return replace(setup, copies=0)
    return setup
