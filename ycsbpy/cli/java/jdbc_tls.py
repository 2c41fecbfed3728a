"""Finds the ``sslmode`` that the options of a JDBC URL ask for. A value that is not understood turns TLS on."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.cli.java.jdbc_options import JdbcOptions

_MODE_BY_MARIADB_NAME = {
    "trust": "require",
    "0": "disable",
    "false": "disable",
    "1": "verify-full",
    "true": "verify-full",
}
_MODES_WITH_PLAINTEXT = ("", "disable", "allow", "prefer")


def mysql_sslmode(written: str, options: JdbcOptions) -> str:
    """Return the mode of MySQL's Connector/J. ``written`` is the option ``sslMode``, which overrides the older ones."""
    is_unclear = options.is_unclear("useSSL")
    uses, requires, verifies = map(options.pop_tls_switch, ("useSSL", "requireSSL", "verifyServerCertificate"))
    if written:
        return _MODE_BY_MARIADB_NAME.get(written.lower(), written)
    if uses is False:
        return "disable"
    if verifies:
        return "verify-ca"
    return "require" if requires or is_unclear else ""


def mariadb_sslmode(written: str, options: JdbcOptions) -> str:
    """Return the mode of MariaDB's Connector/J. It has the options of MySQL's, if its own ask for no TLS."""
    if not options.boolean("useSSL") and not options.is_unclear("useSSL"):
        return mysql_sslmode(written, options)
    mode = mysql_sslmode(written, options)
    if written and mode not in _MODES_WITH_PLAINTEXT:
        return mode
    if options.pop_boolean("trustServerCertificate"):
        return "require"
    return "verify-ca" if options.pop_boolean("disableSslHostnameVerification") else "verify-full"


def postgresql_sslmode(written: str, options: JdbcOptions) -> str:
    """Return the mode of pgJDBC. ``written`` is the option ``sslmode``, which overrides ``ssl``."""
    uses = options.pop_tls_switch("ssl")
    mode = written.lower() or ("verify-full" if uses else "")
    if options.get("gssEncMode").lower() == "require" and mode in _MODES_WITH_PLAINTEXT:
        mode = "require"  # only TLS can encrypt here; the option itself is named as having no effect
    if options.get("sslfactory").endswith(".NonValidatingFactory"):
        options.pop("sslfactory")
        return "require" if uses or mode.startswith("verify") else mode
    return mode
