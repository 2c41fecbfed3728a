"""The registry entry and URL syntax for MySQL, MariaDB and TiDB."""

from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin
from ycsbpy.databases.sql.urls import url_to_properties
from ycsbpy.drivers.server_entry import DatabaseRegistryEntry, UrlSyntax
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from ycsbpy.config.database_url import DatabaseUrl

_SESSION_VARIABLE_PREFIXES = ("tidb_", "tikv_", "tiflash_", "innodb_", "sql_", "optimizer_", "transaction_", "tx_")
"""The prefixes by which a URL option is recognised as a session variable, as in ``?sql_mode=…``. No client option
starts with them. Other variables must be written as ``?session.NAME=…``."""


def _read_mysql_url(url: DatabaseUrl) -> dict[str, str]:
    addresses = url.address.split(",")
    values = url_to_properties(url, addresses)
    if len(addresses) > 1:
        raise UsageError(f"{Origin.URL}: takes only one host; for several, add -p tidb.instances=HOST:PORT,HOST:PORT")
    return {
        f"session.{name}" if name.startswith(_SESSION_VARIABLE_PREFIXES) else name: value
        for name, value in values.items()
    }


MYSQL = DatabaseRegistryEntry(
    name="mysql",
    aliases=("tidb", "mariadb"),
    title="MySQL, MariaDB and TiDB",
    driver="ycsbpy.databases.mysql.driver:MysqlDriver",
    database="ycsbpy.databases.tidb.database:TidbDatabase",
    required_client_libraries=("asyncmy", "cryptography"),
    pip_requirements=("asyncmy>=0.3", "cryptography>=51.0"),
    url_syntax=UrlSyntax(
        schemes=("mysql", "tidb"),
        example="mysql://USER@HOST/DATABASE",
        parse_url=_read_mysql_url,
        defaults_by_scheme={"tidb": {"port": "4000"}},  # the bare name tidb has 3306, as in go-ycsb
    ),
    names_in_other_tools=("jdbc", "sql", "percona", "vitess"),
    connection_settings=(r"session\.", "prepare", "force_index", "ssl", "timeout"),
    table_storage_settings=(
        "storage_engine|row_format|compression|collation|primary_key",
        "cluster(ed)?_index|row_id_bits|pre_split|scatter",  # of TiDB
        r"^mysql\.db=.*\?",
    ),
)
