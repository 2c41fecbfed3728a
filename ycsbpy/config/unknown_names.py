"""Says which property or database somebody meant by a name that does not exist."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy.errors import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config.property_class import Property

__all__ = ["database_hint", "hint_for"]

_OTHER_WORDS = {
    "threadcount": ("thread", "clients", "concurrency", "numthreads"),
    "recordcount": ("records", "rows", "rowcount"),
    "operationcount": ("operations", "ops", "opcount"),
    "target": ("rate", "qps", "throughput"),
    "maxexecutiontime": ("time", "runtime", "seconds"),
    "fieldlength": ("valuesize", "fieldsize"),
    "updateproportion": ("writeproportion",),
    "requestdistribution": ("distribution",),
    "tikv.pd": ("endpoint", "endpoints", "address", "addresses", "host", "hosts", "pdaddr", "pdaddress"),
    "tikv.cf": ("columnfamily",),
    "tikv.type": ("mode",),
    "tikv.conncount": ("connections",),
}
_SEPARATOR = re.compile(r"[._-]")

_SQL_URL = "mysql://USER@HOST/DATABASE or postgres://USER@HOST/DATABASE"
_OTHER_DATABASES = {
    "mysql or pg, or a URL: " + _SQL_URL: ("jdbc", "sql"),
    "pg, or postgres://USER@HOST/DATABASE": (
        "postgres", "postgresql", "postgrenosql", "psql", "pgsql", "cockroach", "cockroachdb", "yugabyte", "yugabytedb",
    ),
    "mysql, or mysql://USER@HOST/DATABASE": ("mariadb", "tidb", "percona", "vitess"),
    "redis, or redis://HOST:PORT": ("valkey", "valkeys", "dragonfly", "keydb", "kvrocks", "garnet"),
    "mongodb, or mongodb://HOST/DATABASE": ("mongo", "mongodb-async", "documentdb", "ferretdb"),
}  # fmt: skip
"""What to write for the names in Java YCSB, and for servers that speak the protocol of one of ours."""
_OTHER_PREFIXES = {
    **dict.fromkeys(("postgres", "postgresql", "postgrenosql", "cockroach", "db"), "pg"),
    "mariadb": "mysql",
    "tidb": "mysql",
    "valkey": "redis",
    "mongo": "mongodb",
}
_OTHER_ENDINGS = {
    "passwd": ("password",),
    "user": ("username",),
    "username": ("user",),
    "database": ("db",),
    "dbname": ("db",),
    "ssl": ("tls", "sslmode"),
    "tls": ("sslmode",),
    "timeout": ("read_timeout",),
}
_IN_JAVA_YCSB = {
    "db.driver": "leave it out, because the database's name selects the driver",
    "db.batchsize": "write batch.size",
    "jdbc.batchupdateapi": "write batch.size",
    "jdbc.autocommit": "leave it out, because each statement commits by itself",
    "jdbc.fetchsize": "leave it out, because a scan gets all its rows at once",
    "redis.host": "write redis.addr=HOST:PORT",
    "redis.port": "write redis.addr=HOST:PORT",
    "redis.cluster": "write redis.mode=cluster",
    "mongodb.writeconcern": "write it into the URL, as in mongodb://HOST/DATABASE?w=majority",
    "mongodb.readpreference": "write it into the URL, as in mongodb://HOST/DATABASE?readPreference=secondary",
    "mongodb.host": "write mongodb.url=mongodb://HOST:PORT",
    "mongodb.port": "write mongodb.url=mongodb://HOST:PORT",
    "mongodb.maxconnections": "leave it out, because each client has a connection",
    "mongodb.upsert": "leave it out, because an insert always replaces its record",
    "etcd.host": "write etcd.endpoints=HOST:PORT",
    "etcd.port": "write etcd.endpoints=HOST:PORT",
    "etcd.url": "write etcd.endpoints=http://HOST:PORT",
}
_URL_NAME = re.compile(r"(db|jdbc|mysql|pg|redis)\.(url|uri|dsn)")


def database_hint(name: str) -> str:
    """``'; write …'`` for another name of a database that we have, or an empty string."""
    return next((f"; write {text}" for text, names in _OTHER_DATABASES.items() if name.lower() in names), "")


def hint_for(name: str, table: Mapping[str, Property]) -> str:
    """``'; did you mean "…"?'``, or an empty string. Names of flags and usual words for a property come before
    similar spellings."""
    if name.startswith((";", "//", "[")):
        return "; a comment begins with #"
    if hint := _hint_for_database(name.lower(), table):
        return hint
    known = [entry for entry in table.values() if not entry.name.endswith(".*")]
    effective = [entry for entry in known if not entry.ignored]
    meanings = {word: meant for meant, words in _OTHER_WORDS.items() for word in words}
    meanings |= {_plain(entry.flag): entry.name for entry in effective if entry.flag}
    meanings |= {_plain(entry.name.removeprefix("tikv.")): entry.name for entry in effective}
    meanings |= {_plain(entry.name): entry.name for entry in effective}
    name = name.lower()
    spellings = [name, name.removeprefix("tikv.")]
    if name.startswith(("tikv.", "pd.")):  # tikv.pd.addresses, tikv.tls.ca
        spellings += [f"tikv.{word}" for word in _SEPARATOR.split(name)]
    for spelling in map(_plain, spellings):
        if spelling in meanings:
            return f'; did you mean "{meanings[spelling]}"?'
    return did_you_mean(name, [entry.name for entry in known])


def _hint_for_database(name: str, table: Mapping[str, Property]) -> str:
    """For what Java YCSB and other clients call the properties of a database."""
    prefix, _, ending = name.partition(".")
    if prefix == "db" and "mysql.host" in table:
        prefix = "mysql"
    prefix = _OTHER_PREFIXES.get(prefix, prefix)
    if advice := _IN_JAVA_YCSB.get(name) or _IN_JAVA_YCSB.get(f"{prefix}.{ending}"):
        return f"; {advice}"
    if _URL_NAME.fullmatch(f"{prefix}.{ending}"):
        return '; write the URL, without "jdbc:", in place of the database\'s name'
    for meant in (f"{prefix}.{each}" for each in (ending, *_OTHER_ENDINGS.get(ending, ()))):
        if meant in table:
            return f'; did you mean "{meant}"?'
    return ""


def _plain(name: str) -> str:
    return _SEPARATOR.sub("", name)
