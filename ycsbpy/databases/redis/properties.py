"""Defines the ``redis.*`` properties, most of them from go-ycsb, and parses them into settings."""

from __future__ import annotations

import math
import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Self

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.property_class import Property, Refusal
from ycsbpy.config.values import Kind
from ycsbpy.databases.common.settings import (
    go_duration_property,
    mark_as_supported_by_go_ycsb,
    parse_host_and_port,
    read_go_duration_s,
)
from ycsbpy.databases.common.tls import tls_context

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config import Config
    from ycsbpy.databases.common.tls import TlsContext

Address = tuple[str, int]
"""A host and a port, or the path of a socket and 0."""

_TLS_FILE_PROPERTIES = {"ca": "redis.tls_ca", "cert": "redis.tls_cert", "key": "redis.tls_key"}
_SKIP_VERIFY_PROPERTY = "redis.tls_insecure_skip_verify"
_TIMEOUT_PROPERTIES = ("redis.read_timeout", "redis.write_timeout", "redis.pool_timeout")
_SPARE_CONNECTIONS_PER_MASTER = 8
_NO_RETRY_REASON = "no command is sent twice, because a retry would hide a lost response"
_MASTERS_ONLY_REASON = "all commands go to the masters"
_IDLE_OPTIONS_UNSUPPORTED_REASON = "connections stay open until the end"


def _unsupported_property(name: str, kind: Kind, default: str | None, why: str) -> Property:
    return Property(f"redis.{name}", kind, default, f"Not supported: {why}.", refused=(Refusal(why),))


_GO_YCSB_PROPERTIES = mark_as_supported_by_go_ycsb(
    Property("redis.mode", Kind.CHOICE, "single", "One server, or a Redis Cluster.", choices=("single", "cluster")),
    Property(
        "redis.addr",
        Kind.TEXT,
        "localhost:6379",
        "The server's address; for a cluster, one or more of its nodes, separated by semicolons or commas.",
        minimum=1,
    ),
    Property("redis.network", Kind.CHOICE, "tcp", "With unix, redis.addr is a socket's path.", choices=("tcp", "unix")),
    Property(
        "redis.db",
        Kind.INT,
        "0",
        "The number of the database. Of clusters, only Valkey 9 has others than 0.",
        minimum=0,
    ),
    Property("redis.username", Kind.TEXT, "", "The user, if it is not the default one."),
    Property("redis.password", Kind.TEXT, "", "The password."),
    Property(
        "redis.datatype",
        Kind.CHOICE,
        "hash",
        "A record is a hash, or a string with a JSON object.",
        choices=("hash", "string", "json"),
        refused=(Refusal("RedisJSON is not supported; use hash or string", ("json",)),),
    ),
    Property(
        "redis.pool_size",
        Kind.INT,
        None,
        "Size of the connection pool for each server; a connection has one request in flight. With 0, all clients "
        "share one pipeline.",
        minimum=0,
        maximum=100_000,
        unset="one for each client",
        _applies_to_probes=False,
    ),
    Property(
        "redis.max_redirects",
        Kind.INT,
        "0",
        "Maximum number of cluster redirects (MOVED or ASK) of a command; 0 means 3, and -1 none.",
        minimum=-1,
        maximum=100,
    ),
    go_duration_property("redis.dial_timeout", "5s", "Connection timeout."),
    go_duration_property(
        "redis.read_timeout",
        "3s",
        "Timeout of one request, including the wait for a connection. A write that was sent and exceeds it counts as "
        "unknown.",
    ),
    go_duration_property("redis.write_timeout", None, "Replaces redis.read_timeout if it is longer."),
    go_duration_property("redis.pool_timeout", None, "Replaces redis.read_timeout if it is longer."),
    Property("redis.tls_ca", Kind.PATH, "", "The CA certificate file. Any redis.tls_ property turns on TLS."),
    Property("redis.tls_cert", Kind.PATH, "", "The client certificate file."),
    Property("redis.tls_key", Kind.PATH, "", "The private key file of the client certificate."),
    Property(_SKIP_VERIFY_PROPERTY, Kind.BOOL, "false", "Accept any certificate of the server."),
    Property(
        "redis.max_retries",
        Kind.INT,
        "0",
        f"Only 0 and -1 are supported: {_NO_RETRY_REASON}.",
        aliases=(("-1", "0"),),
        refused=(Refusal(_NO_RETRY_REASON),),
    ),
    *(
        _unsupported_property(name, Kind.TEXT, None, _NO_RETRY_REASON)
        for name in ("min_retry_backoff", "max_retry_backoff")
    ),
    *(
        _unsupported_property(name, Kind.BOOL, "false", _MASTERS_ONLY_REASON)
        for name in ("read_only", "route_by_latency", "route_randomly")
    ),
    *(
        _unsupported_property(name, Kind.TEXT, "-1", _IDLE_OPTIONS_UNSUPPORTED_REASON)
        for name in ("max_conn_age", "idle_timeout")
    ),
    *(
        _unsupported_property(name, Kind.INT, None, _IDLE_OPTIONS_UNSUPPORTED_REASON)
        for name in ("min_idle_conns", "max_idle_conns")
    ),
)
PROPERTIES = (
    *_GO_YCSB_PROPERTIES,
    Property("redis.tls", Kind.BOOL, "false", "Use TLS. Without redis.tls_ca, the system's CAs are trusted."),
)


@dataclass(frozen=True, slots=True)
class RedisSettings:
    addresses: tuple[Address, ...]
    is_cluster: bool
    db: int
    username: str
    password: str = field(repr=False)
    tls: TlsContext | None
    pool_size: int | None
    """The connections per server. ``None`` means one for each client, and 0 means one shared by all clients."""
    max_redirects: int
    connect_timeout_s: float
    call_timeout_s: float

    @classmethod
    def from_config(cls, config: Config) -> Self:
        """Parse and validate the ``redis.*`` properties. Raises ``PropertyError``."""
        is_cluster, tls = config.text("redis.mode") == "cluster", _make_tls_context(config)
        if config.text("redis.username") and not config.text("redis.password"):
            raise config.error("redis.username", "needs redis.password too")
        if config.text("redis.network") == "unix":
            if is_cluster or tls:
                raise config.error("redis.network", "unix is for a single server without TLS")
            addresses: tuple[Address, ...] = ((config.text("redis.addr"), 0),)
        else:
            if "://" in config.text("redis.addr"):
                raise config.error("redis.addr", "takes HOST:PORT; write the URL in place of the database's name")
            parts = re.split("[;,]", re.sub("[;,]$", "", config.text("redis.addr")))
            addresses = tuple(parse_host_and_port(config, "redis.addr", part, 6379) for part in parts)
        if len(addresses) > 1 and not is_cluster:
            raise config.error("redis.addr", "has several addresses, which needs redis.mode=cluster")
        return cls(
            addresses=addresses,
            is_cluster=is_cluster,
            db=config.integer("redis.db"),
            username=config.text("redis.username"),
            password=config.text("redis.password"),
            tls=tls,
            pool_size=None if config.value("redis.pool_size") is None else config.integer("redis.pool_size"),
            max_redirects=max(0, config.integer("redis.max_redirects") or 3),
            connect_timeout_s=read_go_duration_s(config, "redis.dial_timeout"),
            call_timeout_s=max(read_go_duration_s(config, name) for name in _TIMEOUT_PROPERTIES),
        )

    @property
    def timeouts(self) -> dict[str, float]:
        return {"redis.read_timeout": self.call_timeout_s, "redis.dial_timeout": self.connect_timeout_s}

    def connections_per_master(self, clients: int, masters: int) -> int:
        """Return how many connections to open to each master before a phase.

        In a large cluster, fewer than ``clients`` suffice, because the clients are spread over the masters.
        """
        if self.pool_size is None:
            return min(clients, _SPARE_CONNECTIONS_PER_MASTER + math.ceil(3 * clients / masters))
        return max(1, min(clients, self.pool_size))


def settings_without_effect(config: Config) -> Iterator[str]:
    """Yield a warning for each property that the user has set but another property overrides."""
    longest = max(_TIMEOUT_PROPERTIES, key=lambda name: read_go_duration_s(config, name))
    limit_s = read_go_duration_s(config, longest)
    for name in _TIMEOUT_PROPERTIES:
        if config.was_set(name) and 0 < read_go_duration_s(config, name) < limit_s:
            reason = f"a request has a single timeout, which is the {limit_s:g} s of {longest}"
            yield no_effect_warning(name, reason, f"{name} has no effect: {reason}")
    if config.integer("redis.max_redirects") > 0 and config.text("redis.mode") != "cluster":
        yield no_effect_warning(
            "redis.max_redirects", "it needs a cluster", "redis.max_redirects has no effect without redis.mode=cluster"
        )
    needs_tls = [name for name in (*_TLS_FILE_PROPERTIES.values(), _SKIP_VERIFY_PROPERTY) if config.value(name)]
    if needs_tls and config.was_set("redis.tls") and not config.boolean("redis.tls"):
        yield f"redis.tls=false has no effect, because {needs_tls[0]} turns on TLS"
    if 0 < (config.optional_integer("redis.pool_size") or 0) < config.integer("native.threads"):
        yield "redis.pool_size is exceeded, because each of the native.threads needs a connection"


def _make_tls_context(config: Config) -> TlsContext | None:
    if not any(map(config.value, ("redis.tls", *_TLS_FILE_PROPERTIES.values(), _SKIP_VERIFY_PROPERTY))):
        return None
    return tls_context(
        config, **_TLS_FILE_PROPERTIES, check="nothing" if config.boolean(_SKIP_VERIFY_PROPERTY) else "name"
    )
