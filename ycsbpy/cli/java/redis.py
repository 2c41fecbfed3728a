"""Translates the properties of Java YCSB's binding ``redis``."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.cli.java.translation import Translation

REDIS_PROPERTIES = ("redis.host", "redis.port", "redis.cluster", "redis.timeout")
_REDIS_LAYOUT_WARNING = (
    "the work differs from Java YCSB's on Redis: Java has keys without the prefix TABLE/ and updates an index with "
    "each insert; neither tool finds the other's records"
)


def translate_redis(translation: Translation) -> None:
    """Translate the address and the timeout, and say that the data differ."""
    host, port = translation.text("redis.host"), translation.integer("redis.port", 6379)
    if "redis.host" in translation.given and not host:
        raise translation.error("redis.host", "is empty")
    if not 0 < port < 2**16:
        raise translation.error("redis.port", "must be from 1 to 65535")
    if host or translation.text("redis.port"):
        is_bare_ipv6 = host.count(":") > 1 and not host.startswith("[")
        address = f"[{host}]:{port}" if is_bare_ipv6 else f"{host or 'localhost'}:{port}"
        translation.assign("redis.addr", address, "redis.host" if host else "redis.port")
    if translation.boolean("redis.cluster", default=False):
        translation.assign("redis.mode", "cluster", "redis.cluster")
    if (milliseconds := translation.integer("redis.timeout", 0)) > 0:
        timeout = translation.timeout(milliseconds, "redis.timeout")
        for name in ("redis.dial_timeout", "redis.read_timeout"):
            translation.assign(name, timeout, "redis.timeout")
    else:
        translation.ignore("redis.timeout", "each request has a timeout; see redis.read_timeout")
    translation.warnings.append(_REDIS_LAYOUT_WARNING)
