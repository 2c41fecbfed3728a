"""etcd's entry in the driver registry."""

from ycsbpy.drivers.server_entry import DatabaseRegistryEntry

ETCD = DatabaseRegistryEntry(
    name="etcd",
    title="etcd",
    driver="ycsbpy.databases.etcd.driver:EtcdDriver",
    database="ycsbpy.databases.etcd.database:EtcdDatabase",
    unsupported_scheme_hints=dict.fromkeys(
        ("etcd", "http", "https"), "for etcd, write etcd -p etcd.endpoints=http://HOST:PORT"
    ),
    connection_settings=("serializable_reads", r"\w*timeout"),
    unsupported_property_hints={
        "host": "write etcd.endpoints=HOST:PORT",
        "port": "write etcd.endpoints=HOST:PORT",
        "url": "write etcd.endpoints=http://HOST:PORT",
    },
)
