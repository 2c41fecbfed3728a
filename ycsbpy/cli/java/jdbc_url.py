"""Reads a JDBC URL, with the options of MySQL's, MariaDB's and PostgreSQL's JDBC drivers."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy.config.database_url import DatabaseUrl
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.values import printable
from ycsbpy.databases.postgres.libpq import merge_ports_into_hosts
from ycsbpy.databases.sql.urls import url_to_properties

if TYPE_CHECKING:
    from ycsbpy.cli.java.translation import Translation

__all__ = ["read_jdbc_url"]

_LOGIN_OPTIONS = {"user": "user", "password": "password"}
_PROPERTY_BY_OPTION = {
    "mysql": {**_LOGIN_OPTIONS, "serversslcert": "sslrootcert"},
    "pg": {
        **_LOGIN_OPTIONS,
        **{name: name for name in ("sslmode", "sslrootcert", "sslcert", "sslkey", "options")},
        "applicationname": "application_name",
        "connecttimeout": "connect_timeout",
        "channelbinding": "channel_binding",
    },
}
"""The options, in lower case, whose values ycsbpy's properties take unchanged."""
_PG_SETTING_BY_OPTION = {
    "ssl=true": ("sslmode", "verify-full"),
    "preparethreshold=0": ("prepare", "never"),
    "loadbalancehosts=true": ("load_balance_hosts", "random"),
    "targetservertype=any": ("target_session_attrs", "any"),
    "targetservertype=primary": ("target_session_attrs", "primary"),
    "targetservertype=master": ("target_session_attrs", "primary"),
    "targetservertype=secondary": ("target_session_attrs", "standby"),
    "targetservertype=prefersecondary": ("target_session_attrs", "prefer-standby"),
}
_UNSUPPORTED_OPTION_PATTERN = re.compile(
    r"\w*(keystore|keystoreurl|truststore|socketfactory|sslfactory|proxyhost|localsocket)=.+"
    r"|(usecompression|readonly)=true|(transactionisolation|initsql|targetservertype)=.+"
)
"""Matches the options that would change the work or a connection's security, as ``name=value`` in lower case."""
_SESSION_VARIABLE_PATTERN = re.compile(r"(\w+)=('[^']*'|[^,]*)")


def read_jdbc_url(translation: Translation, database: str, text: str) -> dict[str, str]:
    """Return a URL's settings by ycsbpy's names, without the database's prefix. Raises ``UsageError``."""
    url = DatabaseUrl(re.sub(r"([?&]ssl)=?(?=&|$)", r"\1=true", text.removeprefix("jdbc:")))
    spellings = {name.lower(): printable(name) for name in url.options}
    options = {name.lower(): value for name, value in url.options.items()}
    url.options = {name: options.pop(name) for name in ("sslmode",) if name in options}
    settings = url_to_properties(url, url.address.split(","))  # it knows the names of MySQL's TLS modes
    for option, name in _PROPERTY_BY_OPTION[database].items():
        if option in options:
            settings[name] = options.pop(option)
    if (timeout := options.get("sockettimeout", "")).isdecimal() and int(timeout):
        settings["timeout"] = options.pop("sockettimeout") + ("s" if database == "pg" else "ms")
    if database == "pg":
        settings = _with_postgresql_options(settings, options, translation.text("db.user"))
    else:
        settings = _with_mysql_options(settings, options, is_mariadb=url.scheme == "mariadb")
        if "," in url.address:
            translation.refuse("several hosts in db.url", "for TiDB, write tidb.instances")
    if url.scheme != "mariadb" and not translation.config.was_set(f"{database}.sslmode"):
        settings.setdefault("sslmode", "prefer")  # the default of these JDBC drivers
    _report_other_options(translation, {spellings[name]: value for name, value in options.items()})
    return settings


def _with_postgresql_options(settings: dict[str, str], options: dict[str, str], user: str) -> dict[str, str]:
    """Add the options of pgJDBC to ``settings``, and remove them from ``options``."""
    if options.get("sslfactory", "").endswith(".NonValidatingFactory"):
        del options["sslfactory"]
        if options.get("ssl") == "true" or settings.get("sslmode", "").startswith("verify"):
            settings["sslmode"] = "require"
    for option, value in list(options.items()):
        if setting := _PG_SETTING_BY_OPTION.get(f"{option}={value.lower()}"):
            settings.setdefault(*setting)
            del options[option]
    if schema := options.pop("currentschema", "").replace(" ", ""):
        settings["options"] = f"{settings.get('options', '')} -c search_path={schema}".strip()
    if name := settings.get("user") or user:
        settings.setdefault("db", name)
    return merge_ports_into_hosts(settings, "db.url")


def _with_mysql_options(settings: dict[str, str], options: dict[str, str], *, is_mariadb: bool) -> dict[str, str]:
    """Add the options of MySQL's and MariaDB's Connector/J to ``settings``, and remove them from ``options``."""
    uses, requires, verifies, trusts = (
        options.pop(name, "").lower()
        for name in ("usessl", "requiressl", "verifyservercertificate", "trustservercertificate")
    )
    if settings.get("sslmode") == "trust":
        settings["sslmode"] = "require"
    if uses in ("false", "no"):
        settings.setdefault("sslmode", "disable")
    elif uses and is_mariadb:
        settings.setdefault("sslmode", "require" if trusts == "true" else "verify-full")
    elif verifies == "true":
        settings.setdefault("sslmode", "verify-ca")
    elif requires == "true":
        settings.setdefault("sslmode", "require")
    for name, value in _SESSION_VARIABLE_PATTERN.findall(options.pop("sessionvariables", "")):
        settings[f"session.{name}"] = value
    return settings


def _report_other_options(translation: Translation, options: dict[str, str]) -> None:
    """Refuse the options that would change the work, and name the others, which only tune a JDBC driver."""
    unused = []
    for name, value in options.items():
        if _UNSUPPORTED_OPTION_PATTERN.fullmatch(f"{name}={value}".lower()):
            translation.refuse(f"{name} in db.url", "only a JDBC driver has it")
        else:
            unused.append(name)
    if unused:
        translation.warnings.append(no_effect_warning(unused, "there is no JDBC driver", where="db.url"))
