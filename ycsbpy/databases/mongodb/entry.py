"""MongoDB's entry in the driver registry, with its aliases and URL format."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.server_entry import DatabaseRegistryEntry, UrlSyntax

if TYPE_CHECKING:
    from ycsbpy.config.database_url import DatabaseUrl


def _properties_from_url(url: DatabaseUrl) -> dict[str, str]:
    """Convert a MongoDB URL to property values. Parsing the hosts and options is left to PyMongo."""
    if url.db in ("", "admin"):  # admin only serves the login
        return {"url": url.text}
    return {"url": url.text, "db": url.db}


MONGODB = DatabaseRegistryEntry(
    name="mongodb",
    title="MongoDB",
    driver="ycsbpy.databases.mongodb.driver:MongoDriver",
    database="ycsbpy.databases.mongodb.database:MongoDatabase",
    required_client_libraries=("pymongo",),
    pip_requirements=("pymongo>=4.21", "scramp>=1.5"),
    url_syntax=UrlSyntax(
        schemes=("mongodb", "mongodb+srv"), example="mongodb://HOST/DATABASE", parse_url=_properties_from_url
    ),
    names_in_other_tools=("mongo", "mongodb-async", "documentdb", "ferretdb"),
    connection_settings=("timeout",),
    unsupported_property_hints={
        "writeconcern": "write it into the URL, as in mongodb://HOST/DATABASE?w=majority",
        "readpreference": "write it into the URL, as in mongodb://HOST/DATABASE?readPreference=secondary",
        "host": "write mongodb.url=mongodb://HOST:PORT",
        "port": "write mongodb.url=mongodb://HOST:PORT",
        "maxconnections": "leave it out, because each client has a connection",
        "upsert": "leave it out, because an insert always replaces its record",
    },
)
