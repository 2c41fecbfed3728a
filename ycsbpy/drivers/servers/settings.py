"""Properties that the drivers for database servers have in common, each under its own prefix."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind, printable

if TYPE_CHECKING:
    from ycsbpy.config import Config

__all__ = ["address_text", "host_and_port", "timeout_property"]

_ADDRESS = re.compile(r"(?:\[(?P<ipv6>[0-9A-Fa-f:.]+)\]|(?P<host>[A-Za-z0-9._-]+))(?::(?P<port>[0-9]{1,5}))?")


def timeout_property(prefix: str, *, differs: str = "go-ycsb waits forever") -> Property:
    """``PREFIX.timeout``, the seconds for ``Calls``."""
    return Property(
        f"{prefix}.timeout",
        Kind.DURATION,
        "30",
        "Time limit of one call in seconds, including the wait for a connection. A write that was sent and exceeds it "
        "counts as unknown.",
        minimum=0.001,
        maximum=3600,
        differs=differs,
    )


def host_and_port(config: Config, name: str, address: str, default_port: int) -> tuple[str, int]:
    """Split an address from the property ``name``. Raises ``PropertyError``."""
    parts = _ADDRESS.fullmatch(address.strip())
    if parts is None or not 0 < (port := int(parts["port"] or default_port)) < 2**16:
        raise config.error(name, f'"{printable(address)}" is not an address; write HOST:PORT')
    return parts["ipv6"] or parts["host"], port


def address_text(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
