"""Fills in unset ``pg.*`` properties as libpq does: from a service file, then from environment variables such as
``PGOPTIONS``.

The values appear in reports, and are sent to workers on other machines. ``PGPASSWORD`` and file paths are not sent;
each machine uses its own.

To avoid benchmarking the wrong database by accident, some variables are ignored with a warning:

- ``PGHOST``, ``PGDATABASE`` and the like, if the user has named a host.
- These and ``PGUSER`` through a link without a URL, because go-ycsb and Java YCSB do not read them.
"""

import os
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.input_files import MIB, NOT_UTF8, is_utf8, read_text
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.values import format_value, printable
from ycsbpy.errors import PropertyError, UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ycsbpy.config import Config

_TARGET_ENV_VARIABLES = {
    "PGHOST": "host",
    "PGHOSTADDR": "hostaddr",
    "PGPORT": "port",
    "PGDATABASE": "db",
    "PGSERVICE": "service",
}
_OPTION_BY_ENV_VARIABLE = _TARGET_ENV_VARIABLES | {
    "PGUSER": "user",
    "PGOPTIONS": "options",
    "PGAPPNAME": "application_name",
    "PGCONNECT_TIMEOUT": "connect_timeout",
    "PGTARGETSESSIONATTRS": "target_session_attrs",
    "PGLOADBALANCEHOSTS": "load_balance_hosts",
    "PGCHANNELBINDING": "channel_binding",
    "PGREQUIREAUTH": "require_auth",
    "PGREQUIREPEER": "requirepeer",
    "PGSSLMODE": "sslmode",
    "PGSSLNEGOTIATION": "sslnegotiation",
    "PGSSLCERTMODE": "sslcertmode",
    "PGSSLSNI": "sslsni",
    "PGSSLCOMPRESSION": "sslcompression",
    "PGSSLMINPROTOCOLVERSION": "ssl_min_protocol_version",
    "PGSSLMAXPROTOCOLVERSION": "ssl_max_protocol_version",
    "PGGSSENCMODE": "gssencmode",
    "PGGSSDELEGATION": "gssdelegation",
    "PGGSSLIB": "gsslib",
    "PGKRBSRVNAME": "krbsrvname",
    "PGCLIENTENCODING": "client_encoding",
    "PGMINPROTOCOLVERSION": "min_protocol_version",
    "PGMAXPROTOCOLVERSION": "max_protocol_version",
}
"""The libpq option that each environment variable sets."""
_IGNORED_ENV_VARIABLES = {
    "PGTZ": "records have no times",
    "PGDATESTYLE": "records have no dates",
    "PGGEQO": "workloads have no joins",
}
_FILE_ENV_VARIABLES = ("PGPASSFILE", "PGSERVICEFILE", "PGSSLROOTCERT", "PGSSLCERT", "PGSSLKEY", "PGSSLCRL")
_MAX_FILE_SIZE = 16 * MIB
_SYSTEM_CONFIG_DIR = "/etc/postgresql-common"


class _OptionValue(NamedTuple):
    text: str
    origin: str


def is_socket_folder(host: str) -> bool:
    """Return whether a host is a Unix socket directory. Linux's abstract sockets begin with @."""
    return host.startswith(("/", "@"))


def apply_libpq_defaults(config: Config, *, is_url: bool) -> Config:
    """Fill in unset properties from libpq's service file and environment variables. Raises ``UsageError``."""
    values: dict[str, _OptionValue] = {}
    if os.environ.get("PGREQUIRESSL", "").startswith("1"):
        values["sslmode"] = _OptionValue("require", "PGREQUIRESSL")
    for variable, option in _OPTION_BY_ENV_VARIABLE.items():
        if not (text := os.environ.get(variable)) or config.was_set(f"pg.{option}"):
            continue
        if not (reason := _why_variable_is_ignored(variable, config, is_url=is_url)):
            values[option] = _OptionValue(text, variable)
        elif text != format_value(config.value(f"pg.{option}") or ""):
            config = config.with_warning(f"{variable}: has no effect: {reason}; set pg.{option}")
    if config.value("pg.service"):
        values |= _read_service_options(config, _OptionValue(config.text("pg.service"), config.origin("pg.service")))
    elif "service" in values:
        values |= _read_service_options(config, values["service"])
    config = _fill_unset_properties(config, values)
    for warning in _ignored_setting_warnings(config):
        config = config.with_warning(warning)
    return config


def _why_variable_is_ignored(variable: str, config: Config, *, is_url: bool) -> str:
    """Return why one of libpq's environment variables does not apply, or an empty string if it does."""
    is_target = variable in _TARGET_ENV_VARIABLES
    if is_target and (config.was_set("pg.host") or config.was_set("pg.hostaddr")):
        return "it applies only if you name no host"
    if (is_target or variable == "PGUSER") and config.is_through_link and not is_url:
        return "through a link, it applies only to a URL"
    return ""


def _fill_unset_properties(config: Config, values: Mapping[str, _OptionValue]) -> Config:
    """Return the configuration with ``values`` applied to the properties that are still unset."""
    texts = {option: value.text for option, value in values.items() if not config.was_set(f"pg.{option}")}
    if "," in texts.get("port", ""):
        own_hosts = {"host": config.text("pg.host")} if config.was_set("pg.host") else {}
        texts = merge_ports_into_hosts(texts | own_hosts, values["port"].origin)
    for option, text in texts.items():
        name, origin = f"pg.{option}", (values.get(option) or values["port"]).origin
        entry = config.properties[name]
        if not entry.ignored:
            config = config.with_value(name, text, origin)
        elif text != entry.default:
            config = config.with_warning(no_effect_warning(name, entry.ignored, where=origin))
    return config


def _ignored_setting_warnings(config: Config) -> Iterator[str]:
    for variable, reason in _IGNORED_ENV_VARIABLES.items():
        if os.environ.get(variable):
            yield f"{variable}: has no effect: {reason}"
    has_only_sockets = all(map(is_socket_folder, config.text("pg.host").split(",")))
    if has_only_sockets and config.text("pg.sslmode") not in ("disable", "allow", "prefer"):
        yield no_effect_warning("pg.sslmode", "a Unix socket has no TLS", where=config.origin("pg.sslmode"))


def merge_ports_into_hosts(options: Mapping[str, str], origin: str) -> dict[str, str]:
    """Merge libpq's separate host and port lists into the single ``HOST:PORT`` list of ``pg.host``.

    >>> merge_ports_into_hosts({"host": "a,::1,c", "port": "1,2,"}, "PGPORT")
    {'host': 'a:1,[::1]:2,c'}
    """
    result = dict(options)
    if "," not in options.get("port", ""):
        return result
    hosts = (options.get("host") or options.get("hostaddr", "")).split(",")
    ports = result.pop("port").split(",")
    if len(hosts) != len(ports):
        raise PropertyError("pg.port", f"has {len(ports)} ports; write one, or one for each host", origin)
    return result | {"host": ",".join(map(_host_with_port, hosts, ports, strict=True))}


def _host_with_port(host: str, port: str) -> str:
    if not port:
        return host
    return f"[{host}]:{port}" if ":" in host and not is_socket_folder(host) else f"{host or '127.0.0.1'}:{port}"


# -- files


def password_file(config: Config) -> Path:
    given = str(config.value("pg.passfile") or os.environ.get("PGPASSFILE", ""))
    return Path(os.path.expanduser(given or "~/.pgpass"))  # noqa: PTH111  this one raises nothing


def default_tls_file(name: str) -> Path | None:
    """Return the file with this name in ``~/.postgresql``, if it exists."""
    file = Path(os.environ.get("HOME", "/"), ".postgresql", name)
    return file if os.access(file, os.F_OK) else None


def has_default_ca() -> bool:
    """Whether libpq finds a CA without being given one."""
    return bool(os.environ.get("PGSSLROOTCERT") or default_tls_file("root.crt"))


def _service_files() -> list[Path]:
    """Return the paths of the user's and the system's ``pg_service.conf``."""
    own = os.environ.get("PGSERVICEFILE") or os.path.expanduser("~/.pg_service.conf")  # noqa: PTH111
    return [Path(own), Path(os.environ.get("PGSYSCONFDIR") or _SYSTEM_CONFIG_DIR, "pg_service.conf")]


def credential_files() -> Iterator[tuple[str, Path | str]]:
    """Yield a label and path for each file that libpq reads implicitly, such as ``~/.pgpass``."""
    for path in (Path(os.path.expanduser("~/.pgpass")), *_service_files()):  # noqa: PTH111
        yield "a file of PostgreSQL's clients", path
    for variable in _FILE_ENV_VARIABLES:
        yield f"the file of {variable}", os.environ.get(variable, "")


def read_client_file(file: Path) -> list[str]:
    """Return the lines of a service file or a password file. Raises ``UsageError``."""
    return read_text(file, _MAX_FILE_SIZE, decompress=False).split("\n")


def _read_service_options(config: Config, service: _OptionValue) -> dict[str, _OptionValue]:
    """Read a service's options from the first service file that defines it."""
    files, hint = _service_files(), ""
    for file in files:
        try:
            lines = [line.strip() for line in read_client_file(file)] if file.is_file() else []
        except (OSError, UsageError) as error:
            raise PropertyError("pg.service", str(error), service.origin) from None
        if (heading := f"[{service.text}]") in lines:
            return _parse_service_section(config, file, lines, lines.index(heading) + 1)
        if any(line.startswith("[") and not is_utf8(line) for line in lines):
            hint = f"; in a heading of {printable(str(file))}, {NOT_UTF8}"
    paths = " or ".join(printable(str(file)) for file in files)
    raise PropertyError("pg.service", f"there is no [{printable(service.text, 60)}] in {paths}{hint}", service.origin)


def _parse_service_section(config: Config, file: Path, lines: list[str], first: int) -> dict[str, _OptionValue]:
    """Parse the service file section that starts at line ``first``. Errors never quote a line, because it may contain
    part of a password."""
    values: dict[str, _OptionValue] = {}
    for number, line in enumerate(lines[first:], first + 1):
        if line.startswith("["):
            break
        if not line or line.startswith("#"):
            continue
        origin = f"{printable(str(file))}:{number}"
        if not is_utf8(line):
            raise PropertyError("pg.service", NOT_UTF8, origin)
        if line.startswith("ldap"):
            raise PropertyError("pg.service", "LDAP is not supported; write the options into the file", origin)
        option, equals, text = line.partition("=")
        option = "db" if option == "dbname" else option
        if not equals or option == "service" or f"pg.{option}" not in config.properties:
            raise PropertyError("pg.service", "write OPTION=VALUE, with an option of libpq", origin)
        if text:
            values.setdefault(option, _OptionValue(text, origin))
    return values
