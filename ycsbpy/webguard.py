"""Protects the HTTP servers of playgrounds from requests by foreign web pages.

Any web page can make the user's browser send requests to 127.0.0.1. Two headers reveal such a request:

- ``Origin`` names the foreign site in an ordinary cross-site request.
- ``Host`` names the foreign site if its domain was pointed at 127.0.0.1 (DNS rebinding).

Curl, Prometheus, Grafana and ``pd-ctl`` pass both checks, because they send no ``Origin`` and use an IP address or a
local host name.
"""

from __future__ import annotations

import ipaddress
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

if TYPE_CHECKING:
    from collections.abc import Collection

LOCAL_DOMAIN_SUFFIXES = (".localhost", ".internal")
"""Domain suffixes that are trusted in an HTTP ``Host`` header, because no attacker can register such a domain."""


def rejection_reason(host: str, origin: str, server_names: Collection[str] = ()) -> str:
    """Return why a request with these ``Host`` and ``Origin`` headers must be rejected, or an empty string."""
    if host and not _is_local_host(host, server_names):
        return f"Host {host[:80]} is refused: use this machine's IP address or localhost"
    if origin and (not host or origin.partition("://")[2].lower() != host.lower()):
        return f"Origin {origin[:80]} is refused: pages of other sites cannot use this server"
    return ""


def _is_local_host(host: str, server_names: Collection[str]) -> bool:
    """Return whether a ``Host`` header is an IP address, or a name that no public web site can have."""
    try:
        name = urlsplit(f"//{host}").hostname or ""
    except ValueError:
        return False
    if (
        name in {own_name.lower() for own_name in server_names}
        or "." not in name.rstrip(".")
        or name.endswith(LOCAL_DOMAIN_SUFFIXES)
    ):
        return bool(name)
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return False
    return True
