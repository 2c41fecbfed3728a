"""TLS files, and clear error messages for invalid files and failed TLS connections.

gRPC reports failed handshakes with internal terms such as "Unwrap failed (TSI_DATA_CORRUPTED)". The common ones are
translated into messages that name the cause. Others are passed on unchanged.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import unquote

if TYPE_CHECKING:
    from pathlib import Path


@dataclass(frozen=True)
class TlsFiles:
    """PEM files: the CA certificate, and optionally the client's certificate and key."""

    ca: Path
    cert: Path | None = None
    key: Path | None = None


_GRPC_LAST_ERROR_PATTERN = re.compile(r"last error: (?:[A-Z_]+: )?(?:ipv[46]:)?(?P<address>\S+:\d+): (?P<rest>.*)")
_TLS_ERROR_MESSAGES = tuple(
    (re.compile(pattern), message)
    for pattern, message in (
        ("Hostname Verification", "its certificate is for another name or address"),
        ("CERTIFICATE_VERIFY_FAILED: (?P<why>[^:]+)", "its certificate is not accepted: {why}"),
        ("WRONG_VERSION_NUMBER", "it does not use TLS"),
        ("Handshake read failed", "it ended the TLS handshake; perhaps it does not use TLS"),
        (
            "TSI_DATA_CORRUPTED|Socket closed|Connection reset",
            "it closed the connection; perhaps it needs a client certificate or does not accept this one",
        ),
    )
)
_CONNECTION_CLOSED_PATTERN = re.compile("Socket closed|Connection reset")


def find_tls_file_error(ca: Path, cert: Path | None = None, key: Path | None = None) -> tuple[str, str] | None:
    """Check the TLS certificate and key files with OpenSSL, and return the first error, or None.

    The error is a pair: the name of the invalid argument ("ca", "cert" or "key") and the reason. A key that is too weak
    passes this check, and is only rejected when connecting.
    """
    import ssl  # imported here because most runs do not use TLS

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.set_ciphers("ALL:@SECLEVEL=0")
    name, path, wanted = "ca", ca, "certificate in PEM"
    try:
        context.load_verify_locations(ca)
        if cert is not None and key is not None:
            name, path = "cert", cert
            context.load_verify_locations(cert)
            name, path, wanted = "key", key, "key in PEM that can be read without a password"
            context.load_cert_chain(cert, key, password=lambda: "")
    except ssl.SSLError as error:
        if error.reason == "KEY_VALUES_MISMATCH":
            return name, f"{path}: this key does not belong to {cert}"
        return name, f"{path}: does not contain a {wanted}"
    except OSError as error:
        return name, f"{path}: {error.strerror}"
    return None


def explain_connection_error(details: str, *, tls: bool, tls_settings_hint: str = "tikv.ca, --ca") -> tuple[str, str]:
    """Translate gRPC's message about a failed connection into ``(server address, readable cause)``.

    The address is empty if the message has none.

    ``tls`` is whether the client used TLS. If the client used plain text and the server hung up, the server may require
    TLS. The returned cause then suggests the settings named in ``tls_settings_hint``.
    """
    line = " ".join(details.split())
    match = _GRPC_LAST_ERROR_PATTERN.search(line)
    address, rest = (unquote(match["address"]), match["rest"]) if match else ("", line)
    if not tls:
        closed = _CONNECTION_CLOSED_PATTERN.search(rest)
        return address, f"it closed the connection; perhaps it needs TLS ({tls_settings_hint})" if closed else rest
    for pattern, message in _TLS_ERROR_MESSAGES:
        if matched := pattern.search(rest):
            return address, message.format(**matched.groupdict())
    return address, rest
