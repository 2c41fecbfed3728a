"""Properties that the drivers for database servers have in common, each under its own prefix."""

import re
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.property_class import Property, Tool
from ycsbpy.config.values import Kind, parse_duration, printable
from ycsbpy.drivers.catalog import UNMEASURED_S

if TYPE_CHECKING:
    from ycsbpy.config import Config

_ADDRESS_PATTERN = re.compile(r"(?:\[(?P<ipv6>[0-9A-Fa-f:.]+)\]|(?P<host>[A-Za-z0-9._-]+))(?::(?P<port>[0-9]{1,5}))?")


def mark_as_supported_by_go_ycsb(*properties: Property) -> tuple[Property, ...]:
    """Mark properties that go-ycsb has too."""
    return tuple(replace(entry, tools=(Tool.GO,)) for entry in properties)


def timeout_property(prefix: str) -> Property:
    """Define a driver's request timeout property, such as ``mysql.timeout``."""
    return Property(
        f"{prefix}.timeout",
        Kind.DURATION,
        "30",
        "Timeout of one request or statement in seconds, including the wait for a connection. A write that was sent "
        "and exceeds it counts as unknown.",
        minimum=0.001,
        maximum=int(UNMEASURED_S),
        differs="go-ycsb waits forever",
    )


def go_duration_property(name: str, default: str | None, meaning: str) -> Property:
    """Define a duration property in which a bare number means nanoseconds, as in go-ycsb. Read it with
    ``read_go_duration_s``."""
    return Property(name, Kind.TEXT, default, f"{meaning} A time such as 2s, or nanoseconds as in go-ycsb.")


def read_go_duration_s(config: Config, name: str) -> float:
    """Parse a duration property, such as ``2s``, and return seconds. As in go-ycsb, a bare number means nanoseconds,
    and 0 means the default. Raises ``PropertyError``."""
    text = str(config.value(name) or "0").strip()
    if text == "0":
        return parse_duration(config.properties[name].default or "0")
    if text.startswith("-"):
        raise config.error(name, "the timeout cannot be turned off; write a long one, such as 10m")
    try:
        seconds = float(text) / 1e9 if re.fullmatch("[0-9.]*[0-9]", text) else parse_duration(text)
    except ValueError:
        raise config.error(name, f'"{printable(text)}" is not a duration; write for example 2s') from None
    if not 0.001 <= seconds <= UNMEASURED_S:
        raise config.error(name, "must be from 1ms to 7d; a number without a unit means nanoseconds, as in go-ycsb")
    return seconds


def parse_host_and_port(config: Config, name: str, address: str, default_port: int) -> tuple[str, int]:
    """Split an address from the property ``name`` into host and port. Raises ``PropertyError``."""
    parts = _ADDRESS_PATTERN.fullmatch(address.strip())
    if parts is None or not 0 < (port := int(parts["port"] or default_port)) < 2**16:
        raise config.error(name, f'"{printable(address)}" is not an address; write HOST:PORT')
    return parts["ipv6"] or parts["host"], port


def format_address(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
