"""The drivers for Redis, etcd and MongoDB refuse by name what they cannot honour, before they connect."""

import pytest
from serverkit import config_of

from ycsbpy.databases.common.settings import read_go_duration_s
from ycsbpy.drivers.registry import driver_class
from ycsbpy.errors import UsageError


@pytest.mark.parametrize(
    ("database", "name", "value", "reason"),
    [
        ("redis", "redis.datatype", "json", "RedisJSON"),
        ("redis", "redis.max_retries", "3", "sent twice"),
        ("redis", "redis.read_only", "true", "masters"),
        ("redis", "redis.read_timeout", "-1", "the timeout cannot be turned off"),
        ("redis", "redis.read_timeout", "5", "nanoseconds"),
        ("redis", "redis.addr", "a:1;b:2", "redis.mode=cluster"),
        ("redis", "redis.addr", "redis://a:1", "HOST:PORT"),
        ("redis", "redis.username", "me", "redis.password"),
        ("redis", "redis.tls_ca", "/missing.pem", "No such file"),
        ("etcd", "etcd.endpoints", "http://a:1,https://b:1", "must all begin"),
        ("etcd", "etcd.cacert_file", "ca.pem", "https://"),
        ("etcd", "etcd.dial_timeout", "soon", "not a duration"),
        ("etcd", "etcd.username", "root", "needs etcd.password"),
        ("etcd", "table", "a:b", "colon"),
        ("mongodb", "mongodb.url", "mongodb://127.0.0.1:1/?w=0", "w=0"),
        ("mongodb", "mongodb.url", "mongodb://127.0.0.1:1/?colour=red", "colour"),
        ("mongodb", "mongodb.url", "mongodb://127.0.0.1:port", "port is no number"),
        ("mongodb", "mongodb.username", "me", "mongodb.password"),
        ("mongodb", "table", "a$b", r"\$"),
        ("mongodb", "fieldnameprefix", "a.", "dot"),
    ],
)
def test_it_is_refused_by_name(database, name, value, reason):
    config_of(database, {})
    with pytest.raises(UsageError, match=f"{name}.*{reason}"):
        driver_class(database).from_config(config_of(database, {name: value}))


@pytest.mark.parametrize(("text", "seconds"), [("5000000000", 5), ("500ms", 0.5), ("0", 2), ("", 2)])
def test_times_are_read_as_go_ycsb_reads_them(text, seconds):
    assert read_go_duration_s(config_of("etcd", {"etcd.dial_timeout": text}), "etcd.dial_timeout") == seconds
