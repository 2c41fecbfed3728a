"""Translates the properties of Java YCSB's binding ``mongodb``, and reads ``mongodb.url`` as Java's driver does."""

import re
from typing import TYPE_CHECKING

from ycsbpy.config import Placed
from ycsbpy.config.database_url import DatabaseUrl, is_url
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.values import printable
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from ycsbpy.cli.java.translation import Translation

MONGODB_PROPERTIES = (
    "batchsize",
    "mongodb.batchsize",
    "mongodb.upsert",
    "mongodb.writeConcern",
    "mongodb.readPreference",
    "mongodb.maxconnections",
    "mongodb.threadsAllowedToBlockForConnectionMultiplier",
)
_OPTION_BY_VALUE = {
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
_CURRENT_NAMES = {"j": "journal", "wtimeout": "wTimeoutMS", "sslInvalidHostnameAllowed": "tlsAllowInvalidHostnames"}
_SHORTHANDS = {
    "slaveOk": ({"true": "readPreference=secondaryPreferred", "false": "readPreference=primary"}, ("readPreference",)),
    "safe": ({"true": "w=1", "false": "w=0"}, ("w", "wTimeoutMS", "journal", "fsync")),
}
"""For each of these options, what its values stand for, and the options that override it."""
_OPTIONS_WITHOUT_EFFECT = {
    "compression": "Java's driver ignores it too; the option is compressors",
    "maxLifeTimeMS": "each thread keeps a connection of its own",
    "streamType": "there is no Java driver",
}
_BOOLEAN_OPTION_PATTERN = re.compile(
    r"(ssl|tls|tlsInsecure|tlsAllowInvalidHostnames|journal|fsync|safe|slaveOk|retry(?:Reads|Writes)|directConnection)"
    r"=(?:(true|yes|1)|false|no|0)",
    re.IGNORECASE,
)
_DEFAULT_POOL_SIZE = 100


class _UrlOptions:
    """The options of a URL as they are written. Their names ignore case, and some may occur several times."""

    def __init__(self, query: str) -> None:
        self.written = [option for option in re.split("[&;]", query) if option]

    def find(self, name: str) -> str:
        """Return the last option of this name as ``name=value``; empty if there is none."""
        return next((one for one in reversed(self.written) if one.lower().startswith(f"{name.lower()}=")), "")

    def pop(self, name: str) -> str:
        """Like ``find``, but also remove all options of this name."""
        found = self.find(name)
        self.written = [one for one in self.written if not one.lower().startswith(f"{name.lower()}=")]
        return found


def translate_mongodb(translation: Translation) -> None:
    """Translate the URL, the properties that Java adds to it, and the batches."""
    url = translation.config.text("mongodb.url")
    address, _, query = url.partition("?")
    options = _UrlOptions(query)
    if is_url(url):  # otherwise the driver says what is wrong
        _translate_url(translation, address, options)
    translation.batch_inserts("batchsize")
    translation.ignore("mongodb.batchsize", "Java YCSB ignores it too; write batchsize")
    if not translation.boolean("mongodb.upsert", default=True):
        translation.ignore("mongodb.upsert", "an insert always replaces a record that exists")
    _compare_pool_with_threads(translation, has_size_in_url=bool(options.find("maxPoolSize")))


def _translate_url(translation: Translation, address: str, options: _UrlOptions) -> None:
    url, original = DatabaseUrl(address), list(options.written)
    for old_name, name in _CURRENT_NAMES.items():
        if (option := options.pop(old_name)) and not options.find(name):
            options.written.append(f"{name}={option.partition('=')[2]}")
    options.written = [_with_plain_boolean(option) for option in options.written]
    for name, reason in _OPTIONS_WITHOUT_EFFECT.items():
        if options.pop(name):
            translation.warnings.append(no_effect_warning(name, reason, where="mongodb.url"))
    w_as_written = f"{options.find('w') or options.find('safe')} in mongodb.url"
    if not options.find("w") and translation.text("mongodb.writeConcern"):
        w_as_written = f"mongodb.writeConcern={translation.text('mongodb.writeConcern')}"
    for name in _OPTION_BY_VALUE:
        _add_option_of_property(translation, name, options)
    for name in _SHORTHANDS:
        _expand_shorthand(translation, name, options)
    if options.find("w").lower() == "w=0":
        options.pop("w")
        _report_unacknowledged_writes(translation, w_as_written)
    names_topology = any(map(options.find, ("replicaSet", "directConnection", "loadBalanced")))
    if translation.is_link and url.scheme == "mongodb" and "," not in url.address and not names_topology:
        options.written.append("directConnection=true")  # PyMongo would look for the host's replica set
    if options.written != original:
        separator = "?" if "/" in address.partition("://")[2] else "/?"
        text = (address + separator + "&".join(options.written)).removesuffix("?")
        translation.values["mongodb.url"] = Placed(text, translation.config.origin("mongodb.url"))
    _choose_database(translation, url.db)


def _with_plain_boolean(option: str) -> str:
    """Write ``yes`` and ``1`` as ``true``. The driver refuses any other value, which Java would ignore."""
    parts = _BOOLEAN_OPTION_PATTERN.fullmatch(option)
    if parts is None:
        return option
    value = "true" if parts[2] else "false"
    return f"{parts[1]}={value}"


def _add_option_of_property(translation: Translation, name: str, options: _UrlOptions) -> None:
    """Add the option for a property to those of the URL. As in Java, the URL wins, even if it is the default."""
    option = _OPTION_BY_VALUE[name].get(translation.text(name).lower())
    if option is None:
        translation.ignore(name, f"Java YCSB also knows only {' | '.join(_OPTION_BY_VALUE[name])}")
    elif not (in_url := options.find(option.partition("=")[0])):
        options.written.append(option)
    elif in_url.lower() != option.lower():
        translation.ignore(name, f"mongodb.url has {printable(in_url)}")


def _expand_shorthand(translation: Translation, name: str, options: _UrlOptions) -> None:
    meanings, overriding = _SHORTHANDS[name]
    if not (option := options.pop(name)):
        return
    meaning = meanings.get(option.partition("=")[2])
    if stronger := next(filter(options.find, overriding), ""):
        translation.warnings.append(no_effect_warning(name, f"{stronger} overrides it", where="mongodb.url"))
    elif meaning is None:
        translation.warnings.append(no_effect_warning(name, "it is neither true nor false", where="mongodb.url"))
    else:
        options.written.append(meaning)


def _report_unacknowledged_writes(translation: Translation, setting: str) -> None:
    if translation.may_write_records:
        advice = "write acknowledged" if setting.startswith("mongodb.writeConcern") else "write w=1"
        translation.refuse(setting, "an unacknowledged write has no latency and no outcome", advice)
    else:
        reason = "this command writes no records"
        translation.warnings.append(no_effect_warning("w", reason, f"{setting}: has no effect: {reason}"))


def _compare_pool_with_threads(translation: Translation, *, has_size_in_url: bool) -> None:
    """Java's threads share a pool of connections, but here each has its own."""
    size, threads = translation.integer("mongodb.maxconnections", 0), translation.config.integer("threadcount")
    if translation.is_measured and 0 < size < threads:
        advice = f"raise it to {threads}, or use {size} threads"
        translation.refuse(f"mongodb.maxconnections={size}", "each thread needs a connection", advice)
    has_size = has_size_in_url or "mongodb.maxconnections" in translation.given
    if translation.is_measured and not has_size and threads > _DEFAULT_POOL_SIZE:
        translation.warnings.append(
            f"each of the {threads} threads has a connection, whereas Java YCSB's share at most {_DEFAULT_POOL_SIZE}; "
            f"for comparable results, give Java YCSB maxPoolSize={threads} in mongodb.url"
        )
    for name in ("mongodb.maxconnections", "mongodb.threadsAllowedToBlockForConnectionMultiplier"):
        translation.ignore(name, "each thread keeps a connection of its own")


def _choose_database(translation: Translation, in_url: str) -> None:
    """Use the URL's database as Java does, but only through the link: without it, ``mongodb.url`` has a meaning."""
    config = translation.config
    if in_url in ("", "admin", config.text("mongodb.db")) or config.was_set("mongodb.db"):
        return
    if translation.is_link:
        translation.values["mongodb.db"] = Placed(in_url, config.origin("mongodb.url"))
    else:
        flag = format_command("-p", f"mongodb.db={in_url}")
        advice = f"for the one in mongodb.url as in Java YCSB, add {flag}"
        translation.warnings.append(f"the database is {config.text('mongodb.db')}; {advice}")
