"""Suggests the intended property for an unknown property name."""

import re
from collections import Counter
from difflib import get_close_matches
from typing import TYPE_CHECKING

from ycsbpy.config.property_class import Property, Section
from ycsbpy.errors import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_PROPERTY_SYNONYMS = {
    "threadcount": ("thread", "clients", "client", "concurrency", "numthreads", "vus", "users"),
    "recordcount": ("records", "rows", "rowcount", "tablesize", "scale"),
    "operationcount": ("operations", "ops", "opcount", "iterations", "transactions", "requests"),
    "target": ("rate", "qps", "rps", "tps", "throughput", "ratelimiting"),
    "maxexecutiontime": ("time", "runtime", "seconds", "testtime", "maxtime"),
    "fieldlength": ("valuesize", "fieldsize", "datasize"),
    "maxkeylength": ("keylength", "keysize", "keylen"),
    "maxscanlength": ("scanlength", "scansize"),
    "updateproportion": ("writeproportion",),
    "requestdistribution": ("distribution", "randtype"),
    "tikv.pd": ("endpoint", "endpoints", "address", "addresses", "host", "hosts", "pdaddr", "pdaddress"),
    "tikv.cf": ("columnfamily",),
    "tikv.type": ("mode",),
    "tikv.conncount": ("connections",),
}
_MIN_SIMILARITY = 0.7
"""The minimum difflib similarity for a "did you mean" hint.

A lower value would suggest unrelated names, such as the property ``silence`` for the input ``smile``.
"""
_MIN_TYPO_SIMILARITY = 0.85
_SEPARATOR_PATTERN = re.compile(r"[._-]")

_OPTION_SYNONYMS = {
    "passwd": ("password",),
    "user": ("username",),
    "username": ("user",),
    "database": ("db",),
    "dbname": ("db",),
    "ssl": ("tls", "sslmode"),
    "tls": ("sslmode",),
    "timeout": ("read_timeout",),
}
_TLS_OPTION_SYNONYMS = {
    "(ssl|tls)?(ca|cacerts?|rootcert)(file|path)?": ("sslrootcert", "tls_ca", "tls_ca_file", "cacert_file"),
    "(ssl|tls)?cert(file|path)?": ("sslcert", "tls_cert", "cert_file"),
    "(ssl|tls)?key(file|path)?": ("sslkey", "tls_key", "key_file"),
    "(use|require)(ssl|tls)|(ssl|tls)mode": ("sslmode", "tls"),
    "ssl(disabled|verify.*)": ("sslmode",),
}
"""Maps patterns for other clients' TLS options (without separators) to the option names of ycsbpy's drivers.

Spelling similarity would mislead here: ``ssl_ca`` is closer to ``sslcert`` than to ``sslrootcert``.
"""
_RUN_ARGUMENT_SYNONYMS = {
    "save": ("report", "json", "html", "out", "output"),
    "database": ("db", "url", "uri", "dsn"),
    "files": ("propertyfile", "scenario", "script"),
    "properties": ("prop", "props", "property", "parameters", "params"),
    "workers": ("processes",),
    "baseline": (),
    "fail_on": (),
}
"""The arguments of ``ycsbpy.run`` that are not properties, each with the synonyms that users may try."""
_JAVA_YCSB_PROPERTY_HINTS = {
    "db.driver": "leave it out, because the database's name selects the driver",
    "db.batchsize": "write batch.size",
    "jdbc.batchupdateapi": "write batch.size",
    "jdbc.autocommit": "leave it out, because each statement commits by itself",
    "jdbc.fetchsize": "leave it out, because a scan gets all its rows at once",
}
_JDBC_PREFIXES = ("db", "jdbc")


class UnsupportedDriverProperty(Property):
    """A driver property that exists in another benchmark tool, but not in ycsbpy.

    Setting it causes the usual "unknown property" error. The declaration only adds advice to that error, taken from the
    ``meaning`` field.
    """


def hint_for_property(name: str, table: Mapping[str, Property], extra: Sequence[Property]) -> str:
    """Return a hint for an unknown property, such as ``'; did you mean "…"?'``, or an empty string.

    Flag names and common synonyms take priority over similar spellings. ``extra`` has the driver's properties.
    """
    if name.startswith((";", "//", "[")):
        return "; a comment begins with #"
    if name.startswith(("{", "<", "---")):
        return "; a property file has lines of NAME=VALUE, not JSON, XML or YAML"
    if name in ("workers", "report", "json", "baseline", "junit"):  # only scenarios have the property workers
        return f"; write --{name}"
    if hint := _hint_for_driver_property(name.lower(), table, extra):
        return hint
    if any(entry.section is Section.DRIVER for entry in extra) and not name.lower().startswith("tikv."):
        table = {known: entry for known, entry in table.items() if not known.startswith("tikv.")}
    if meant := guess_property(name, table):
        return f'; did you mean "{meant}"?'
    known = [entry.name for entry in table.values() if not entry.name.endswith(".*")]
    prefix, _, rest = name.lower().partition(".")
    if rest and prefix in known and not any(other.startswith(f"{prefix}.") for other in known):
        name = rest  # workload.sede is no misspelling of workload
    return did_you_mean(name.lower(), get_close_matches(name.lower(), known, cutoff=_MIN_SIMILARITY))


def hint_for_misspelt_kwarg(name: str) -> str:
    """Return a hint if an unknown Python keyword resembles an argument of ``ycsbpy.run``, else an empty string."""
    if name in (*_RUN_ARGUMENT_SYNONYMS, "junit"):
        return f"; {name}= is an argument of some functions, such as ycsbpy.run"
    for argument, synonyms in _RUN_ARGUMENT_SYNONYMS.items():
        if get_close_matches(
            _strip_separators(name.lower()).removesuffix("path"), (argument, *synonyms), cutoff=_MIN_TYPO_SIMILARITY
        ):
            return f"; did you mean {argument}=?"
    return ""


def guess_property(name: str, table: Mapping[str, Property]) -> str:
    """Guess which property the user meant by an unknown name, or return "".

    Recognises flag names (``threads`` for ``threadcount``), common synonyms, and spellings with other separators.
    """
    effective = [entry for entry in table.values() if not entry.name.endswith(".*") and not entry.ignored]
    meanings = {word: meant for meant, synonyms in _PROPERTY_SYNONYMS.items() for word in synonyms}
    if "warehouses" in table:  # the size of TPC-C
        meanings["scale"] = "warehouses"
    meanings |= {_strip_separators(entry.flag): entry.name for entry in effective if entry.flag}
    meanings |= {_strip_separators(entry.name.removeprefix("tikv.")): entry.name for entry in effective}
    meanings |= {_strip_separators(entry.name): entry.name for entry in effective}
    name = name.lower()
    spellings = [name, name.removeprefix("tikv.")]
    if name.startswith(("tikv.", "pd.")):  # tikv.pd.addresses, tikv.tls.ca
        spellings += [f"tikv.{word}" for word in _SEPARATOR_PATTERN.split(name)]
    guesses = (meanings.get(spelling, "") for spelling in map(_strip_separators, spellings))
    return next((guess for guess in guesses if guess in table), "")


def _hint_for_driver_property(name: str, table: Mapping[str, Property], extra: Sequence[Property]) -> str:
    """Suggest the driver property for a name from another client, such as JDBC's ``db.passwd``, or return "".

    ``extra`` has the selected driver's properties.
    """
    if advice := _JAVA_YCSB_PROPERTY_HINTS.get(name):
        return f"; {advice}"
    prefix, _, option = name.partition(".")
    is_jdbc = prefix in _JDBC_PREFIXES
    driver_prefixes = Counter(entry.name.partition(".")[0] for entry in extra if entry.section is Section.DRIVER)
    if driver_prefixes and not any(known.startswith(f"{prefix}.") for known in table):  # such as postgres. for pg.
        [(prefix, _)] = driver_prefixes.most_common(1)
    for entry in extra:
        if isinstance(entry, UnsupportedDriverProperty) and entry.name == f"{prefix}.{option}":
            return f"; {entry.meaning}"
    for meant in (f"{prefix}.{each}" for each in (option, *_option_synonyms(option))):
        if meant in table:
            return f'; did you mean "{meant}"?'
    if option in ("url", "uri", "dsn") and (is_jdbc or prefix in driver_prefixes):
        return '; write the URL, without "jdbc:", in place of the database\'s name'
    return _hint_for_wrong_prefix(name, prefix, table)


def _hint_for_wrong_prefix(name: str, prefix: str, table: Mapping[str, Property]) -> str:
    """Suggest the property without its prefix, or a session variable of the driver with ``prefix``, or return ""."""
    if get_close_matches(name, table, cutoff=_MIN_TYPO_SIMILARITY):
        return ""
    option = name.partition(".")[2]
    unprefixed = guess_property(option, table)  # such as seed for workload.seed
    if unprefixed and not unprefixed.startswith("tikv.") and not guess_property(name, table):
        return f'; did you mean "{unprefixed}"?'
    may_be_variable = f"{prefix}.session.*" in table and (option or name.startswith(("tidb_", "innodb_")))
    if may_be_variable:
        return f"; a session variable is set with -p {prefix}.session.NAME=VALUE"
    return ""


def _option_synonyms(option: str) -> tuple[str, ...]:
    """Return ycsbpy's possible names for another client's connection option, such as ``db`` for ``dbname``.

    The names have no driver prefix such as ``mysql.``.
    """
    for pattern, options in _TLS_OPTION_SYNONYMS.items():
        if re.fullmatch(pattern, _strip_separators(option)):
            return options
    return _OPTION_SYNONYMS.get(option, ())


def _strip_separators(name: str) -> str:
    return _SEPARATOR_PATTERN.sub("", name)
