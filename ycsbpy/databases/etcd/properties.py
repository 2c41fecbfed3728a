"""Defines the ``etcd.*`` properties, and builds connectors from their values."""

from __future__ import annotations

import os
import ssl
from pathlib import Path
from typing import TYPE_CHECKING

import grpc

from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind
from ycsbpy.databases.common.settings import go_time_property, host_and_port, of_go_ycsb, timeout_property
from ycsbpy.databases.common.tls import tls_context
from ycsbpy.databases.etcd.members import EtcdConnector

if TYPE_CHECKING:
    from ycsbpy.config import Config

__all__ = ["PROPERTIES", "connectors"]

_ENDPOINTS = "etcd.endpoints"
_CA, _CERT, _KEY = "etcd.cacert_file", "etcd.cert_file", "etcd.key_file"
_USER, _PASSWORD = "etcd.username", "etcd.password"
_ROOTS_OF_GRPC = "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"

_OF_GO_YCSB = of_go_ycsb(
    Property(
        _ENDPOINTS,
        Kind.LIST,
        "localhost:2379",
        "The members' addresses. Requests go to them round-robin. With https://, the connections use TLS.",
        minimum=1,
    ),
    go_time_property("etcd.dial_timeout", "2s", "Connection timeout."),
    Property("etcd.serializable_reads", Kind.BOOL, "false", "Reads and scans ask only one member, so can be stale."),
    Property(_CA, Kind.PATH, "", "The CA certificate file."),
    Property(_CERT, Kind.PATH, "", "The client certificate file."),
    Property(_KEY, Kind.PATH, "", "The private key file of the client certificate."),
)
PROPERTIES = (
    *_OF_GO_YCSB,
    Property(_USER, Kind.TEXT, "", "The user. Without one, the client's certificate names it."),
    Property(_PASSWORD, Kind.TEXT, "", "The user's password."),
    timeout_property("etcd"),
)


def connectors(config: Config) -> list[EtcdConnector]:
    """Create a connector for each endpoint. Raises ``PropertyError``."""
    schemes, addresses = set(), []
    for endpoint in config.items(_ENDPOINTS):
        scheme, _, address = endpoint.removesuffix("/").rpartition("://")
        schemes.add(scheme)
        addresses.append(host_and_port(config, _ENDPOINTS, address, 2379))
    if not (schemes <= {"", "http"} or schemes <= {"", "https"}):
        raise config.error(_ENDPOINTS, "must all begin with http://, or all with https://")
    for given, missing in ((_USER, _PASSWORD), (_PASSWORD, _USER)):
        if config.text(given) and not config.text(missing):
            raise config.error(given, f"needs {missing} too")
    tls, credentials = None, None
    if "https" in schemes:
        config = _with_authorities(config)
        tls = tls_context(config, ca=_CA, cert=_CERT, key=_KEY)  # first, because gRPC's errors about files are vague
        credentials = grpc.ssl_channel_credentials(*(_content(config, name) for name in (_CA, _KEY, _CERT)))
    else:
        for name in filter(config.text, (_CA, _CERT, _KEY)):
            raise config.error(name, f"has no effect unless {_ENDPOINTS} begins with https://")
    return [EtcdConnector(host, port, tls, credentials, config) for host, port in addresses]


def _with_authorities(config: Config) -> Config:
    """Return the configuration with a default CA file, unless the user has set one.

    Without a file, gRPC would trust its bundled CAs, while the native engine would trust the system's CAs.
    """
    if config.text(_CA):
        return config
    if of_grpc := os.environ.get(_ROOTS_OF_GRPC):
        return config.with_value(_CA, of_grpc, _ROOTS_OF_GRPC)
    of_system = ssl.get_default_verify_paths().cafile
    return config.with_value(_CA, of_system, "the system's authorities") if of_system else config


def _content(config: Config, name: str) -> bytes | None:
    return Path(config.text(name)).expanduser().read_bytes() if config.text(name) else None
