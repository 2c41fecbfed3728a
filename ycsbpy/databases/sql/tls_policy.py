"""Decides when MySQL and PostgreSQL use TLS, and when a password may travel without it."""

import ipaddress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.config import Config


def crosses_network(hosts: Iterable[str]) -> bool:
    """Whether one of these hosts may be another machine. No name is resolved, since its address can change."""
    return not all(map(_is_loopback, hosts))


def is_tls_waived(config: Config, prefix: str) -> bool:
    """Whether the user has chosen ``sslmode=disable``, or the link ``go-ycsb``, whose original has that default."""
    name = f"{prefix}.sslmode"
    return config.text(name) == "disable" and (config.was_set(name) or config.as_go_ycsb)


def default_sslmode(*, has_ca: bool, needs_tls: bool, prefers_tls: bool) -> str:
    """Return the mode for a user who has set no ``sslmode``; empty if nothing speaks for TLS."""
    if has_ca:
        return "verify-full"
    if needs_tls:
        return "require"
    return "prefer" if prefers_tls else ""


def explain_cleartext_refusal(prefix: str) -> str:
    return f"it asks for the password without TLS; turn on the server's TLS, or set {prefix}.sslmode=disable"


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"
