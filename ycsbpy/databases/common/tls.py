"""Builds an ``SSLContext`` for client libraries from the certificate and key properties."""

import os
import ssl
from pathlib import Path
from typing import TYPE_CHECKING, Literal

from ycsbpy.config.tls import find_tls_file_error

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy._native.engine import NativeTlsContext
    from ycsbpy.config import Config

_NAME_MISMATCH_CODES = (62, 64)
"""OpenSSL's ``X509_V_ERR_HOSTNAME_MISMATCH`` and ``X509_V_ERR_IP_ADDRESS_MISMATCH``."""


class TlsContext(ssl.SSLContext):
    """An ``SSLContext`` that also stores the paths of its certificate and key files.

    The C++ engine cannot use Python's ``SSLContext``, so it builds its own TLS context from these files.
    """

    files: Mapping[str, Path]
    """The paths of the TLS files, keyed by ``ca``, ``cert`` and ``key``."""
    _cached_native_context: NativeTlsContext | None = None

    def to_native_context(self, *, http2: bool) -> NativeTlsContext:
        """Return the equivalent TLS configuration for the native engine. Raises ``OSError`` or ``RuntimeError``."""
        from ycsbpy._native.engine import NativeTlsContext

        if self._cached_native_context is None:
            files, folder = dict(self.files), None
            check = verification_level(self)
            if check != "nothing" and "ca" not in files:
                system = ssl.get_default_verify_paths()
                folder = system.capath
                if system.cafile:
                    files["ca"] = Path(system.cafile)
            ca, cert, key = (files[role].read_bytes() if role in files else b"" for role in ("ca", "cert", "key"))
            self._cached_native_context = NativeTlsContext(
                ca=ca, ca_folder=os.fsencode(folder or ""), cert=cert, key=key, check=check, http2=http2
            )
        return self._cached_native_context


def verification_level(context: ssl.SSLContext) -> Literal["nothing", "issuer", "name"]:
    """Return how strictly a context verifies the server's certificate."""
    if context.verify_mode == ssl.CERT_NONE:
        return "nothing"
    return "name" if context.check_hostname else "issuer"


def tls_context(
    config: Config, *, ca: str, cert: str = "", key: str = "", check: Literal["nothing", "issuer", "name"] = "name"
) -> TlsContext:
    """Create the TLS context for connections to a server. Raises ``PropertyError``.

    ``ca``, ``cert`` and ``key`` are names of properties, which may be unset. Without a CA, the system's CAs are
    trusted. ``check`` is the level of certificate verification.
    """
    names = {"ca": ca, "cert": cert, "key": key}
    files = {role: Path(config.text(name)).expanduser() for role, name in names.items() if name and config.value(name)}
    if ("cert" in files) != ("key" in files):
        given, missing = (cert, key) if "cert" in files else (key, cert)
        raise config.error(given, f"needs {missing} too")
    first = "ca" if "ca" in files else "cert"
    if files and (problem := find_tls_file_error(files[first], files.get("cert"), files.get("key"))):
        role, reason = problem
        raise config.error(names[first if role == "ca" else role], reason)
    context = TlsContext(ssl.PROTOCOL_TLS_CLIENT)
    context.files = files
    context.check_hostname = check == "name"
    if check == "nothing":
        context.verify_mode = ssl.CERT_NONE
    elif "ca" in files:
        context.load_verify_locations(files["ca"])
    else:
        context.load_default_certs()
    if "cert" in files:
        try:
            context.load_cert_chain(files["cert"], files["key"])
        except ssl.SSLError as error:
            raise config.error(cert, f"{files['cert']}: {_format_ssl_error(error)}") from None
    return context


def describe_tls_failure(error: BaseException | None) -> str:
    """Describe the TLS handshake failure that caused an exception. Return an empty string if TLS was not the cause."""
    if (error := _find_ssl_error(error)) is None:
        return ""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate is not accepted: {error.verify_message}"
    return (
        "it does not use TLS" if error.reason == "WRONG_VERSION_NUMBER" else f"TLS failed: {_format_ssl_error(error)}"
    )


def is_name_mismatch(error: BaseException) -> bool:
    """Whether an exception's cause is a certificate for another host."""
    cause = _find_ssl_error(error)
    return isinstance(cause, ssl.SSLCertVerificationError) and cause.verify_code in _NAME_MISMATCH_CODES


def _find_ssl_error(error: BaseException | None) -> ssl.SSLError | None:
    while error is not None and not isinstance(error, ssl.SSLError):
        error = error.__cause__ or error.__context__
    return error


def _format_ssl_error(error: ssl.SSLError) -> str:
    return (error.reason or str(error)).lower().replace("_", " ")
