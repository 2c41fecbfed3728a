"""Refuses a command that would reach a default server, although the user has given the address of another."""

import re
from typing import TYPE_CHECKING

from ycsbpy.config import PROPERTY_TABLE
from ycsbpy.config.config import Rank
from ycsbpy.config.go_ycsb import NON_TIKV_PROPERTY_PREFIXES
from ycsbpy.config.values import printable
from ycsbpy.drivers.server_names import SERVER_DRIVERS
from ycsbpy.errors import NoClusterError, UsageError

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.database import Database

_PD = "tikv.pd"
_SERVER_PATTERN = re.compile(
    r"hosts?|tikv\.pd|\w+\.(\w*[._])?(host\w*|port|addr\w*|endpoints?|ur[li]|dsn|socket|instances|servers?)"
    r"|pg\.service|cassandra\.cluster|fdb\.cluster(file)?"
)
"""Matches the properties with which go-ycsb, Java YCSB, ycsbpy and plugins name a server."""
_STORE_PATTERN = re.compile(r"\w+\.(db|dbname|database|dir|path)")
"""Matches the properties that name a database within a server, or the files of an embedded one."""


def check_given_address_is_used(name: str, database: Database, config: Config) -> None:
    """Refuse a command that gives addresses, if the database ``name`` uses none of them.

    One file may therefore serve several databases. A link ignores the addresses of others, as its original does.
    Raises ``NoClusterError`` for TiKV, and otherwise ``UsageError``.
    """
    own = [_PD] if database.needs_tikv else []
    own += [entry.name for entry in database.choice.driver_class.properties if not entry.ignored]
    addresses = list(filter(_names_server, own))
    if config.is_through_link or database.traits.may_use_pd or not addresses:
        return
    given = config.given_names
    if any(address in given for address in addresses):
        return
    unused = [each for each in given if _is_unused(each, database, config)]
    mistakes = list(filter(_names_server, unused))
    if not any(_STORE_PATTERN.fullmatch(each) for each in own if each in given):
        mistakes += filter(_names_store_of_database, unused)
    if not mistakes:
        return
    needed = "--pd" if database.needs_tikv else _main_address(addresses)
    message = f"{_explain_unused(mistakes[0], name, config)}; to use {name}, give its address with {needed}"
    raise NoClusterError(message) if database.needs_tikv else UsageError(message)


def warning_if_pd_is_unused(name: str, database: Database, config: Config, *, is_dry_run: bool) -> str:
    """Return a warning if the command line has ``--pd`` for a server that is not TiKV, or else an empty string."""
    if not database.has_server or database.needs_tikv or database.traits.may_use_pd or config.rank(_PD) < Rank.OPTION:
        return ""
    address = database.describe_address() or "server that its own properties name"
    if not database.traits.supports_tidb:
        return f"--pd: has no effect: it is the address of TiKV, and {name} uses the {address}"
    return f"--pd: has no effect, unless the {address} is TiDB" if is_dry_run and name != "tidb" else ""


def _names_server(name: str) -> bool:
    return _SERVER_PATTERN.fullmatch(name.lower()) is not None


def _names_store_of_database(name: str) -> bool:
    return _STORE_PATTERN.fullmatch(name.lower()) is not None and _prefix(name) in NON_TIKV_PROPERTY_PREFIXES


def _prefix(name: str) -> str:
    return name.lower().partition(".")[0]


def _is_unused(name: str, database: Database, config: Config) -> bool:
    """Whether nothing reads a given property. A scenario may have a parameter such as ``api.url``."""
    if name == _PD:
        return not (database.traits.supports_tidb and config.rank(_PD) >= Rank.OPTION)
    if (entry := config.properties.get(name)) is None:
        return name in config.unknown
    return bool(entry.ignored) and name not in PROPERTY_TABLE


def _main_address(addresses: list[str]) -> str:
    return next((each for each in addresses if each.endswith(".host")), addresses[0])


def _explain_unused(address: str, database: str, config: Config) -> str:
    prefix = _prefix(address)
    if any(_prefix(each) == prefix for each in config.properties.keys() - PROPERTY_TABLE.keys()):
        return f"{printable(address)} is not an address that {database} uses"
    meant = prefix if prefix in (*SERVER_DRIVERS, "tikv") else "its name"
    return f"{printable(address)} is for another database, so write {meant} after the command"
