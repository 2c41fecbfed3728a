"""Warns about MongoDB URL options and properties that have no effect.

ycsbpy has two MongoDB clients: its native engine and PyMongo. An option that needs PyMongo selects that client, and so
causes no warning.
"""

from typing import TYPE_CHECKING

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.values import printable
from ycsbpy.databases.mongodb.connector import url_credentials, url_options

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config import Config
    from ycsbpy.databases.mongodb.connector import MongoConnector

_NO_RETRY_REASON, _POOL_OPTION_IGNORED_REASON = (
    "requests are never retried",
    "each client keeps a connection of its own",
)
_IGNORED_OPTIONS = {
    "retrywrites=true": _NO_RETRY_REASON,
    "retryreads=true": _NO_RETRY_REASON,
    "maxadaptiveretries": _NO_RETRY_REASON,
    "enableoverloadretargeting=true": _NO_RETRY_REASON,
    "maxpoolsize": _POOL_OPTION_IGNORED_REASON,
    "maxconnecting": _POOL_OPTION_IGNORED_REASON,
    "waitqueuetimeoutms": _POOL_OPTION_IGNORED_REASON,
    "waitqueuemultiple": _POOL_OPTION_IGNORED_REASON,
    "tlsdisableocspendpointcheck=false": "no OCSP responder is asked",
}
_PYMONGO_ONLY_URL_OPTIONS = {
    "minpoolsize": _POOL_OPTION_IGNORED_REASON,
    "maxidletimems": _POOL_OPTION_IGNORED_REASON,
    "serverselectiontimeoutms": "a call waits up to mongodb.timeout",
    "localthresholdms": "it uses all routers in turn",
}
"""The URL options that the native engine ignores, each with the reason."""
_INSECURE_TLS_OPTIONS = ("tlsinsecure", "tlsallowinvalidcertificates", "tlsallowinvalidhostnames")


def unused_settings(config: Config, connector: MongoConnector) -> list[str]:
    """Return a warning for each option and property that has no effect."""
    return [*_connection_warnings(config), *_login_warnings(config), *_tls_warnings(config, connector)]


def _connection_warnings(config: Config) -> Iterator[str]:
    for name, option in url_options(config).items():
        if reason := _IGNORED_OPTIONS.get(name) or _IGNORED_OPTIONS.get(option.lower()):
            yield f"mongodb.url: {printable(option)} has no effect: {reason}"
        elif name in _PYMONGO_ONLY_URL_OPTIONS and config.text("engine") != "python":
            yield (
                f"mongodb.url: {printable(option)} has no effect in the native engine: "
                f"{_PYMONGO_ONLY_URL_OPTIONS[name]}"
            )


def _login_warnings(config: Config) -> Iterator[str]:
    """Yield warnings about ignored login settings. As in go-ycsb, ``mongodb.username`` replaces the URL's whole
    login."""
    if not config.text("mongodb.username"):
        if not config.is_default("mongodb.authdb"):
            text = "mongodb.authdb: has no effect without mongodb.username; in mongodb.url, write authSource"
            yield no_effect_warning("mongodb.authdb", "it needs mongodb.username", text)
        return
    if url_credentials(config):
        yield "mongodb.url: its user has no effect, because mongodb.username is set"
    source = url_options(config).get("authsource", "")
    if source and source.partition("=")[2] != config.text("mongodb.authdb"):
        yield f"mongodb.url: {printable(source)} has no effect with mongodb.username; set mongodb.authdb"


def _tls_warnings(config: Config, connector: MongoConnector) -> Iterator[str]:
    options = url_options(config)
    if config.text("mongodb.tls_ca_file") and "tlscafile" in options:
        yield "mongodb.url: tlsCAFile has no effect, because mongodb.tls_ca_file is set"
    if config.text("mongodb.url").startswith("mongodb+srv:"):  # implies TLS, but PyMongo shows that only later
        return
    if not connector.can_read_pymongo_tls_context():
        if config.boolean("mongodb.tls_skip_verify") or options.keys() & _INSECURE_TLS_OPTIONS:
            yield "mongodb.url: this version of PyMongo does not reveal whether it uses TLS; tls=true makes sure of it"
        return
    tls = connector.pymongo_tls_context()
    if tls is None:
        for name in _INSECURE_TLS_OPTIONS:
            if options.get(name, "").endswith("=true"):
                yield f"mongodb.url: {options[name]} does not turn on TLS, so there is none; add tls=true"
    if config.boolean("mongodb.tls_skip_verify") and (tls is None or tls.verify_mode):
        yield no_effect_warning(
            "mongodb.tls_skip_verify",
            "it needs TLS",
            "mongodb.tls_skip_verify: has no effect without tls=true in mongodb.url",
        )
