"""Finds the settings in which runs differ."""

from typing import TYPE_CHECKING

from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

INGEST_SETTINGS = ("load.ingest", "tikv.ingest")
"""The settings that ask for ``load --ingest``. Only reports and sweeps up to version 0.15.0 have the second."""
TLS_PROPERTIES = (
    "tikv.ca",
    "mysql.sslmode",
    "mysql.sslrootcert",
    "mysql.sslcert",
    "mysql.sslkey",
    "pg.sslmode",
    "pg.sslrootcert",
    "pg.sslcert",
    "pg.sslkey",
    "pg.sslcrl",
    "pg.sslcrldir",
    "pg.sslnegotiation",
    "pg.channel_binding",
    "redis.tls",
    "redis.tls_ca",
    "redis.tls_cert",
    "redis.tls_key",
    "redis.tls_insecure_skip_verify",
    "mongodb.tls_ca_file",
)
"""The properties that turn TLS on. A host is none of them, although its server decides with ``sslmode=prefer``."""


def differing_values(settings: Sequence[Mapping[str, str]]) -> dict[str, list[str]]:
    """Return the settings whose values differ between runs, with those values.

    Each setting is compared only among the runs that have it, because older reports lack newer settings. But a session
    variable of MySQL that a run did not set counts as ``DEFAULT``.
    """
    names = sorted({name for each in settings for name in each})
    found = {}
    for name in names:
        unset = value_if_unset(name)
        values = [text for text in dict.fromkeys(each.get(name, unset) for each in settings) if text is not None]
        if len(values) > 1:
            found[name] = values
    return found


def value_if_unset(name: str) -> str | None:
    """Return what a setting counts as in a run that lacks it; ``None`` if that is unknown."""
    return "DEFAULT" if name.startswith("mysql.session.") and name != "mysql.session.*" else None


def differing_settings(settings: Sequence[Mapping[str, str]]) -> list[str]:
    """Return the names of the settings whose values differ between runs."""
    return list(differing_values(settings))


def scenarios_with_changed_statements(checksums: Collection[str | None]) -> list[str]:
    """Return the built-in scenarios of which some of these checksums are from before their SQL changed in 0.7.0."""
    return [
        scenario
        for scenario, identity in BUILTIN_SCENARIO_VERSIONS.items()
        if identity.legacy_script_checksum_v0_6
        and {identity.script_checksum, identity.legacy_script_checksum_v0_6} <= set(checksums)
    ]
