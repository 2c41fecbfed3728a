"""Redis's entry in the driver registry, with its aliases and URL format."""

from typing import TYPE_CHECKING

from ycsbpy.config.database_url import drop_empty_values
from ycsbpy.drivers.server_entry import DatabaseRegistryEntry, UrlSyntax

if TYPE_CHECKING:
    from ycsbpy.config.database_url import DatabaseUrl


def _properties_from_url(url: DatabaseUrl) -> dict[str, str]:
    values = drop_empty_values(addr=url.address, username=url.user, password=url.password, db=url.db)
    if url.scheme in ("rediss", "valkeys"):
        values["tls"] = "true"
    return values | url.options


REDIS = DatabaseRegistryEntry(
    name="redis",
    title="Redis",
    driver="ycsbpy.databases.redis.driver:RedisDriver",
    database="ycsbpy.databases.redis.database:RedisDatabase",
    required_client_libraries=("hiredis",),
    pip_requirements=("hiredis>=3.5",),
    url_syntax=UrlSyntax(
        schemes=("redis", "rediss", "valkey", "valkeys"), example="redis://HOST:PORT", parse_url=_properties_from_url
    ),
    names_in_other_tools=("valkey", "valkeys", "dragonfly", "keydb", "kvrocks", "garnet"),
    connection_settings=("pool_size", r"\w*timeout"),
    table_storage_settings=("datatype",),
    unsupported_property_hints={
        "host": "write redis.addr=HOST:PORT",
        "port": "write redis.addr=HOST:PORT",
        "cluster": "write redis.mode=cluster",
    },
)
