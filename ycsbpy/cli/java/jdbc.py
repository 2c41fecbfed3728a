"""Translates the properties of Java YCSB's binding ``jdbc``."""

import re
from typing import TYPE_CHECKING

from ycsbpy.cli.java.jdbc_url import jdbc_driver_of, read_jdbc_url
from ycsbpy.config.masking import register_secrets
from ycsbpy.errors import PropertyError, UsageError

if TYPE_CHECKING:
    from ycsbpy.cli.java.translation import Translation
    from ycsbpy.config import Placed

JDBC_PROPERTIES = (
    "db.driver",
    "db.url",
    "db.user",
    "db.passwd",
    "db.batchsize",
    "jdbc.batchupdateapi",
    "jdbc.autocommit",
    "jdbc.fetchsize",
)
_DATABASE_BY_SCHEME = {"mysql": "mysql", "mariadb": "mysql", "tidb": "mysql", "postgresql": "pg"}
_DRIVERS_THAT_PREFER_URL = ("mariadb", "postgresql")
"""These JDBC drivers prefer the URL's login to ``db.user`` and ``db.passwd``."""
_URL_FORM = "jdbc:mysql://HOST:PORT/DATABASE, or the same with mariadb, tidb or postgresql"


def database_of_jdbc_url(url: Placed | None) -> str:
    """Return the name of the database that ``db.url`` is for. Raises ``UsageError``."""
    if url is None:
        raise UsageError(f"jdbc needs -p db.url={_URL_FORM}")
    register_secrets("db.url", url)
    scheme = re.match(r"\s*jdbc:(\w+)://", url)
    if scheme is None or scheme[1] not in _DATABASE_BY_SCHEME:
        reason = "the quotes are part of the value" if url.startswith(("'", '"')) else f"write {_URL_FORM}"
        raise PropertyError("db.url", reason, url.place)
    return _DATABASE_BY_SCHEME[scheme[1]]


def translate_jdbc(translation: Translation) -> None:
    """Translate the URL, the login and the batches."""
    database = database_of_jdbc_url(translation.given["db.url"])
    first, *shards = filter(None, translation.text("db.url").split(";"))
    if shards:
        translation.refuse("shards in db.url", "ycsbpy uses one database", "leave out the URLs after the semicolon")
    settings = read_jdbc_url(translation, database, first)
    for name, source in (("user", "db.user"), ("password", "db.passwd")):
        if not translation.given.get(source):
            continue
        if name in settings and jdbc_driver_of(first) in _DRIVERS_THAT_PREFER_URL:
            translation.ignore(source, f"db.url has a {name}")
        else:
            settings.pop(name, None)
            translation.assign(f"{database}.{name}", translation.given[source], source)
    for name, text in settings.items():
        translation.assign(f"{database}.{name}", text, "db.url")
    _translate_transactions(translation)
    if translation.integer("jdbc.fetchsize", 0) > 0:
        translation.ignore("jdbc.fetchsize", "a scan gets all its rows at once")


def _translate_transactions(translation: Translation) -> None:
    """Without auto-commit, Java commits only after inserts. So a load has batches, and a run open transactions."""
    commits_itself = translation.boolean("jdbc.autocommit", default=True)
    uses_batch_api = translation.boolean("jdbc.batchupdateapi", default=False)
    size = translation.integer("db.batchsize", 0)
    if translation.command == "run" and not commits_itself:
        translation.refuse("jdbc.autocommit=false", "a run cannot keep transactions open", "set it to true")
    if uses_batch_api and size <= 0:
        translation.ignore("jdbc.batchupdateapi", "a batch needs a size, such as db.batchsize=1000")
    if uses_batch_api or not commits_itself:
        translation.batch_inserts("db.batchsize")
    elif size > 1:
        translation.ignore("db.batchsize", "as in Java YCSB, it needs jdbc.batchupdateapi=true")
