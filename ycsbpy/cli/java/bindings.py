"""Translates the properties of Java YCSB's bindings ``redis`` and ``mongodb``."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy.config import Placed
from ycsbpy.config.database_url import DatabaseUrl, is_url
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from ycsbpy.cli.java.translation import Translation

__all__ = ["MONGODB_PROPERTIES", "REDIS_PROPERTIES", "translate_mongodb", "translate_redis"]

REDIS_PROPERTIES = ("redis.host", "redis.port", "redis.cluster", "redis.timeout")
MONGODB_PROPERTIES = (
    "batchsize",
    "mongodb.batchsize",
    "mongodb.upsert",
    "mongodb.writeConcern",
    "mongodb.readPreference",
    "mongodb.maxconnections",
    "mongodb.threadsAllowedToBlockForConnectionMultiplier",
)
_REDIS_LAYOUT_WARNING = (
    "the work differs from Java YCSB's on Redis: Java has keys without the prefix TABLE/ and updates an index with "
    "each insert; neither tool finds the other's records"
)
_URL_OPTIONS = {
    "mongodb.writeConcern": {
        "unacknowledged": "w=0",
        "errors_ignored": "w=0",
        "acknowledged": "w=1",
        "journaled": "journal=true",
        "replica_acknowledged": "w=2",
        "majority": "w=majority",
    },
    "mongodb.readPreference": {
        "primary": "readPreference=primary",
        "primary_preferred": "readPreference=primaryPreferred",
        "secondary": "readPreference=secondary",
        "secondary_preferred": "readPreference=secondaryPreferred",
        "nearest": "readPreference=nearest",
    },
}
"""For each value of these properties, the option that Java adds to the URL."""


def translate_redis(translation: Translation) -> None:
    """Translate the address and the timeout, and say that the data differ."""
    host, port = translation.text("redis.host"), translation.integer("redis.port", 6379)
    if "redis.host" in translation.given and not host:
        raise translation.error("redis.host", "is empty")
    if not 0 < port < 2**16:
        raise translation.error("redis.port", "must be from 1 to 65535")
    if host or translation.text("redis.port"):
        is_bare_ipv6 = host.count(":") > 1 and not host.startswith("[")
        address = f"[{host}]:{port}" if is_bare_ipv6 else f"{host or 'localhost'}:{port}"
        translation.assign("redis.addr", address, "redis.host" if host else "redis.port")
    if translation.boolean("redis.cluster", default=False):
        translation.assign("redis.mode", "cluster", "redis.cluster")
    if (milliseconds := translation.integer("redis.timeout", 0)) > 0:
        for name in ("redis.dial_timeout", "redis.read_timeout"):
            translation.assign(name, f"{milliseconds}ms", "redis.timeout")
    else:
        translation.ignore("redis.timeout", "each request has a timeout; see redis.read_timeout")
    translation.warnings.append(_REDIS_LAYOUT_WARNING)


def translate_mongodb(translation: Translation) -> None:
    """Translate the batches, and the properties that Java adds to ``mongodb.url``."""
    _translate_mongodb_url(translation)
    translation.batch_inserts("batchsize")
    translation.ignore("mongodb.batchsize", "Java YCSB ignores it too; write batchsize")
    if not translation.boolean("mongodb.upsert", default=True):
        translation.ignore("mongodb.upsert", "an insert always replaces a record that exists")
    connections = translation.integer("mongodb.maxconnections", 0)
    if 0 < connections < translation.config.integer("threadcount"):
        translation.refuse(f"mongodb.maxconnections={connections}", "each thread needs a connection")
    for name in ("mongodb.maxconnections", "mongodb.threadsAllowedToBlockForConnectionMultiplier"):
        translation.ignore(name, "each thread keeps a connection of its own")


def _translate_mongodb_url(translation: Translation) -> None:
    config = translation.config
    url, origin = config.text("mongodb.url"), config.origin("mongodb.url")
    if not is_url(url):  # the driver says what is wrong
        return
    address, _, query = url.partition("?")
    written = {option.partition("=")[0].lower(): option for option in re.split("[&;]", query) if option}
    options = dict(written)
    if old_spelling := options.pop("j", ""):  # PyMongo rejects this and the next option
        options.setdefault("journal", f"journal={old_spelling.partition('=')[2]}")
    if options.pop("compression", ""):
        reason = "Java's driver ignores it too; the option is compressors"
        translation.warnings.append(no_effect_warning("compression", reason, where="mongodb.url"))
    if options.get("w", "").partition("=")[2] == "0":
        translation.refuse("w=0 in mongodb.url", "writes must be acknowledged")
    for name in _URL_OPTIONS:
        _add_url_option(translation, name, options)
    if options != written:
        separator = "?" if "/" in address.partition("://")[2] else "/?"
        translation.values["mongodb.url"] = Placed(address + separator + "&".join(options.values()), origin)
    _choose_mongodb_database(translation, DatabaseUrl(address).db)


def _add_url_option(translation: Translation, name: str, options: dict[str, str]) -> None:
    """Add the option for a property to those of the URL. As in Java, the URL wins, even if it is the default."""
    value = translation.text(name).lower()
    option = _URL_OPTIONS[name].get(value)
    if option is None:
        translation.ignore(name, f"Java YCSB also knows only {' | '.join(_URL_OPTIONS[name])}")
        return
    key = option.partition("=")[0].lower()
    if options.get(key, option).lower() != option.lower():
        translation.ignore(name, f"mongodb.url has {printable(options[key])}")
    elif option == "w=0":
        translation.refuse(f"{name}={value}", "writes must be acknowledged")
    else:
        options[key] = option


def _choose_mongodb_database(translation: Translation, in_url: str) -> None:
    """Use the URL's database as Java does, but only through the link: without it, ``mongodb.url`` has a meaning."""
    config = translation.config
    if in_url in ("", "admin", config.text("mongodb.db")) or config.was_set("mongodb.db"):
        return
    if translation.is_link:
        translation.values["mongodb.db"] = Placed(in_url, config.origin("mongodb.url"))
    else:
        advice = f"for the one in mongodb.url as in Java YCSB, add -p mongodb.db={printable(in_url)}"
        translation.warnings.append(f"the database is {config.text('mongodb.db')}; {advice}")
