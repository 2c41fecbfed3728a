"""Reads a JDBC URL, with the options of MySQL's, MariaDB's and PostgreSQL's JDBC drivers.

A value for TLS that is not understood turns TLS on.
"""

import re
from typing import TYPE_CHECKING
from urllib.parse import unquote_plus

from ycsbpy.config.database_url import DatabaseUrl, check_ports
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.values import printable
from ycsbpy.databases.postgres.libpq import has_default_ca, merge_ports_into_hosts
from ycsbpy.databases.sql.urls import url_to_properties

if TYPE_CHECKING:
    from ycsbpy.cli.java.translation import Translation

_LOGIN_OPTIONS = {"user": "user", "password": "password"}
_PROPERTY_BY_OPTION = {
    "mysql": {**_LOGIN_OPTIONS, "serversslcert": "sslrootcert"},
    "pg": {
        **_LOGIN_OPTIONS,
        **{name: name for name in ("sslrootcert", "sslcert", "sslkey", "options")},
        "applicationname": "application_name",
        "connecttimeout": "connect_timeout",
        "channelbinding": "channel_binding",
    },
}
"""The options, in lower case, whose values ycsbpy's properties take unchanged."""
_PG_SETTING_BY_OPTION = {
    "preparethreshold=0": ("prepare", "never"),
    "loadbalancehosts=true": ("load_balance_hosts", "random"),
    "targetservertype=any": ("target_session_attrs", "any"),
    "targetservertype=primary": ("target_session_attrs", "primary"),
    "targetservertype=master": ("target_session_attrs", "primary"),
    "targetservertype=secondary": ("target_session_attrs", "standby"),
    "targetservertype=prefersecondary": ("target_session_attrs", "prefer-standby"),
}
_CONNECTION_OPTION_PATTERN = re.compile(
    r"\w*(keystore|keystoreurl|truststore|socketfactory|sslfactory|proxyhost|localsocket)=.+"
    r"|readonly=(?!(false|no|0)$).*|(initsql|targetservertype)=.+"
)
"""Matches the options that would change what a connection reaches or may do, as ``name=value`` in lower case."""
_WORK_OPTION_PATTERN = re.compile(r"usecompression=(?!(false|no|0)$).*|transactionisolation=.+")
"""Matches those that would only change what is measured."""
_SESSION_VARIABLE_PATTERN = re.compile(r"(\w+)=('[^']*'|[^,]*)")

_MODE_BY_MARIADB_NAME = {
    "trust": "require",
    "0": "disable",
    "false": "disable",
    "1": "verify-full",
    "true": "verify-full",
}
_MODES_WITH_PLAINTEXT = ("", "disable", "allow", "prefer")

_BOOLEANS = {**dict.fromkeys(("true", "yes", "1", ""), True), **dict.fromkeys(("false", "no", "0"), False)}
"""The spellings of all three drivers. An option without a value is true."""


def jdbc_driver_of(url: str) -> str:
    """Return whose JDBC driver takes a URL: ``mysql``, ``mariadb`` or ``postgresql``."""
    scheme = url.removeprefix("jdbc:").partition(":")[0]
    if scheme == "mysql" and "permitMysqlScheme" in url:
        return "mariadb"
    return "mysql" if scheme == "tidb" else scheme


def read_jdbc_url(translation: Translation, database: str, text: str) -> dict[str, str]:
    """Return a URL's settings by ycsbpy's names, without the database's prefix. Raises ``UsageError``."""
    check_ports(text, "db.url")
    driver = jdbc_driver_of(text)
    address, _, query = text.removeprefix("jdbc:").partition("?")
    url, options = DatabaseUrl(address), _JdbcOptions(translation, query, is_encoded=driver != "mariadb")
    url.options = {"sslmode": options.pop("sslmode")}
    settings = url_to_properties(url, url.address.split(","))  # it knows the names of MySQL's TLS modes
    if sslmode := _SSLMODE_BY_DRIVER[driver](settings.pop("sslmode"), options):
        settings["sslmode"] = sslmode
    for option, name in _PROPERTY_BY_OPTION[database].items():
        if option in options:
            settings[name] = options.pop(option)
    if "sslmode" not in settings and not translation.config.was_set(f"{database}.sslmode"):
        has_ca = "sslrootcert" in settings or translation.config.was_set(f"{database}.sslrootcert")
        has_ca = has_ca or (database == "pg" and has_default_ca())
        if driver == "mariadb":
            if translation.is_link and not has_ca:
                settings["sslmode"] = "disable"  # the default of MariaDB's driver
        elif translation.is_link or not has_ca:
            settings["sslmode"] = "prefer"  # the default of the other JDBC drivers
    if (timeout := options.get("socketTimeout")).isdecimal() and int(timeout):
        milliseconds = int(options.pop("socketTimeout")) * (1000 if database == "pg" else 1)
        settings["timeout"] = translation.timeout(milliseconds, "socketTimeout in db.url")
    if database == "pg":
        settings = _with_postgresql_options(settings, options, translation.text("db.user"))
    else:
        options.pop("permitMysqlScheme")
        for name, value in _SESSION_VARIABLE_PATTERN.findall(options.pop("sessionVariables")):
            settings[f"session.{name}"] = value
        if "," in url.address:
            advice = "name one, and list TiDB's in tidb.instances"
            translation.refuse("several hosts in db.url", "only a JDBC driver fails over between them", advice)
    _report_other_options(translation, options)
    return settings


def _with_postgresql_options(settings: dict[str, str], options: _JdbcOptions, user: str) -> dict[str, str]:
    """Add the options of pgJDBC to ``settings``, and remove them from ``options``."""
    for option in options.remaining():
        if setting := _PG_SETTING_BY_OPTION.get(f"{option}={options.get(option)}".lower()):
            settings.setdefault(*setting)
            options.pop(option)
    if schema := options.pop("currentSchema").replace(" ", ""):
        settings["options"] = f"{settings.get('options', '')} -c search_path={schema}".strip()
    if name := settings.get("user") or user:
        settings.setdefault("db", name)
    return merge_ports_into_hosts(settings, "db.url")


def _report_other_options(translation: Translation, options: _JdbcOptions) -> None:
    """Refuse the options that would change this command, and name the others, which only tune a JDBC driver."""
    unused = []
    for name in options.remaining():
        option = f"{name}={options.get(name)}".lower()
        changes_work = translation.is_measured and _WORK_OPTION_PATTERN.fullmatch(option)
        if changes_work or _CONNECTION_OPTION_PATTERN.fullmatch(option):
            translation.refuse(f"{name} in db.url", "only a JDBC driver has it", _advice_for(name))
        elif name in options.after_password:
            reason = (
                "the option after the password has no effect; if it belongs to the password, pass that in db.passwd"
            )
            translation.warnings.append(f"db.url: {reason}")
        else:
            unused.append(name)
    if unused:
        translation.warnings.append(no_effect_warning(unused, "there is no JDBC driver", where="db.url"))


def _advice_for(option: str) -> str:
    if "store" in option.lower() or option.lower() == "sslfactory":
        return "leave it out, and name PEM files in the properties for sslrootcert, sslcert and sslkey"
    return "leave it out"


def _mysql_sslmode(written: str, options: _JdbcOptions) -> str:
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


def _mariadb_sslmode(written: str, options: _JdbcOptions) -> str:
    """Return the mode of MariaDB's Connector/J. It has the options of MySQL's, if its own ask for no TLS."""
    if not options.boolean("useSSL") and not options.is_unclear("useSSL"):
        return _mysql_sslmode(written, options)
    mode = _mysql_sslmode(written, options)
    if written and mode not in _MODES_WITH_PLAINTEXT:
        return mode
    if options.pop_boolean("trustServerCertificate"):
        return "require"
    return "verify-ca" if options.pop_boolean("disableSslHostnameVerification") else "verify-full"


def _postgresql_sslmode(written: str, options: _JdbcOptions) -> str:
    """Return the mode of pgJDBC. ``written`` is the option ``sslmode``, which overrides ``ssl``."""
    uses = options.pop_tls_switch("ssl")
    mode = written.lower() or ("verify-full" if uses else "")
    if options.get("gssEncMode").lower() == "require" and mode in _MODES_WITH_PLAINTEXT:
        mode = "require"  # only TLS can encrypt here; the option itself is named as having no effect
    if options.get("sslfactory").endswith(".NonValidatingFactory"):
        options.pop("sslfactory")
        return "require" if uses or mode.startswith("verify") else mode
    return mode


_SSLMODE_BY_DRIVER = {"mysql": _mysql_sslmode, "mariadb": _mariadb_sslmode, "postgresql": _postgresql_sslmode}


class _JdbcOptions:
    """The options that have not been translated yet. Their names ignore case.

    ``is_encoded`` says whether ``+`` and ``%`` in a value are escapes. Raises ``PropertyError``.
    """

    def __init__(self, translation: Translation, query: str, *, is_encoded: bool) -> None:
        self._translation = translation
        self._values: dict[str, str] = {}
        self._spellings: dict[str, str] = {}
        self.after_password: set[str] = set()
        """The options without a value that follow a password, and so may be a part of it."""
        follows_password = False
        for option in filter(None, query.split("&")):
            name, equals, value = option.partition("=")
            follows_password = name.lower().endswith("password") if equals else follows_password
            if follows_password and not equals:
                self.after_password.add(printable(name))
            try:
                self._values[name.lower()] = unquote_plus(value, errors="strict") if is_encoded else value
            except UnicodeDecodeError:
                raise translation.error("db.url", "its escapes are not UTF-8; write % as %25") from None
            self._spellings[name.lower()] = printable(name)

    def __contains__(self, name: str) -> bool:
        return name.lower() in self._values

    def remaining(self) -> list[str]:
        """Return the names as they are written."""
        return [self._spellings[name] for name in self._values]

    def get(self, name: str) -> str:
        return self._values.get(name.lower(), "")

    def pop(self, name: str) -> str:
        return self._values.pop(name.lower(), "")

    def boolean(self, name: str) -> bool | None:
        """Return ``None`` if the option is missing or unclear."""
        return _BOOLEANS.get(self.get(name).strip().lower()) if name in self else None

    def is_unclear(self, name: str) -> bool:
        """Return whether the option is there, but is neither true nor false."""
        return name in self and self.boolean(name) is None

    def pop_boolean(self, name: str) -> bool | None:
        """Like ``boolean``, but remove the option unless it is unclear."""
        if (value := self.boolean(name)) is not None:
            self.pop(name)
        return value

    def pop_tls_switch(self, name: str) -> bool | None:
        """Remove an option that turns on TLS or its checks. An unclear value counts as true, with a warning."""
        if not self.is_unclear(name):
            return self.pop_boolean(name)
        written = f"{self._spellings[name.lower()]}={printable(self.pop(name))}"
        self._translation.warnings.append(f"db.url: {written} is neither true nor false, so TLS is required")
        return True
