"""Defines the ``etcd.*`` properties, and builds connectors from their values."""

import os
import ssl
from pathlib import Path
from typing import TYPE_CHECKING

import grpc

from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind
from ycsbpy.databases.common.settings import (
    go_duration_property,
    mark_as_supported_by_go_ycsb,
    parse_host_and_port,
    timeout_property,
)
from ycsbpy.databases.common.tls import tls_context
from ycsbpy.databases.etcd.members import EtcdConnector

if TYPE_CHECKING:
    from ycsbpy.config import Config

_ENDPOINTS_PROPERTY = "etcd.endpoints"
_CA_PROPERTY, _CERT_PROPERTY, _TLS_KEY_PROPERTY = "etcd.cacert_file", "etcd.cert_file", "etcd.key_file"
_USER_PROPERTY, _PASSWORD_PROPERTY = "etcd.username", "etcd.password"
_GRPC_ROOTS_ENV_VAR = "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"

_GO_YCSB_PROPERTIES = mark_as_supported_by_go_ycsb(
    Property(
        _ENDPOINTS_PROPERTY,
        Kind.LIST,
        "localhost:2379",
        "The members' addresses. Requests go to them round-robin. With https://, the connections use TLS.",
        minimum=1,
    ),
    go_duration_property("etcd.dial_timeout", "2s", "Connection timeout."),
    Property("etcd.serializable_reads", Kind.BOOL, "false", "Reads and scans ask only one member, so can be stale."),
    Property(_CA_PROPERTY, Kind.PATH, "", "The CA certificate file."),
    Property(_CERT_PROPERTY, Kind.PATH, "", "The client certificate file."),
    Property(_TLS_KEY_PROPERTY, Kind.PATH, "", "The private key file of the client certificate."),
)
PROPERTIES = (
    *_GO_YCSB_PROPERTIES,
    Property(_USER_PROPERTY, Kind.TEXT, "", "The user. Without one, the client's certificate names it."),
    Property(_PASSWORD_PROPERTY, Kind.TEXT, "", "The user's password."),
    timeout_property("etcd"),
)


def make_connectors(config: Config) -> list[EtcdConnector]:
    """Create a connector for each endpoint. Raises ``PropertyError``."""
    schemes, addresses = set(), []
    for endpoint in config.items(_ENDPOINTS_PROPERTY):
        scheme, _, address = endpoint.removesuffix("/").rpartition("://")
        schemes.add(scheme)
        addresses.append(parse_host_and_port(config, _ENDPOINTS_PROPERTY, address, 2379))
    if not (schemes <= {"", "http"} or schemes <= {"", "https"}):
        raise config.error(_ENDPOINTS_PROPERTY, "must all begin with http://, or all with https://")
    for given, missing in ((_USER_PROPERTY, _PASSWORD_PROPERTY), (_PASSWORD_PROPERTY, _USER_PROPERTY)):
        if config.text(given) and not config.text(missing):
            raise config.error(given, f"needs {missing} too")
    tls, credentials = None, None
    if "https" in schemes:
        config = _with_default_ca(config)
        # First, because gRPC's errors about files are vague.
        tls = tls_context(config, ca=_CA_PROPERTY, cert=_CERT_PROPERTY, key=_TLS_KEY_PROPERTY)
        credentials = grpc.ssl_channel_credentials(
            *(_read_tls_file(config, name) for name in (_CA_PROPERTY, _TLS_KEY_PROPERTY, _CERT_PROPERTY))
        )
    else:
        for name in filter(config.text, (_CA_PROPERTY, _CERT_PROPERTY, _TLS_KEY_PROPERTY)):
            raise config.error(name, f"has no effect unless {_ENDPOINTS_PROPERTY} begins with https://")
    return [EtcdConnector(host, port, tls, credentials, config) for host, port in addresses]


def _with_default_ca(config: Config) -> Config:
    """Fill in the TLS CA file if the user has set none, from gRPC's environment variable or else the system's CA
    bundle.

    This makes the Python client and the C++ client trust the same CAs. Their built-in defaults differ.
    """
    if config.text(_CA_PROPERTY):
        return config
    if grpc_ca := os.environ.get(_GRPC_ROOTS_ENV_VAR):
        return config.with_value(_CA_PROPERTY, grpc_ca, _GRPC_ROOTS_ENV_VAR)
    system_ca = ssl.get_default_verify_paths().cafile
    return config.with_value(_CA_PROPERTY, system_ca, "the system's authorities") if system_ca else config


def _read_tls_file(config: Config, name: str) -> bytes | None:
    return Path(config.text(name)).expanduser().read_bytes() if config.text(name) else None
