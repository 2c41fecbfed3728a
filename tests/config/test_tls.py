from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from certificates import openssl

from ycsbpy.config.tls import explain_connection_error, find_tls_file_error

if TYPE_CHECKING:
    from pathlib import Path

ENDED = "it closed the connection; perhaps it needs a client certificate or does not accept this one"
VERIFY_FAILED = (
    "failed to connect to all addresses; last error: UNKNOWN: ipv4:10.0.0.1:2379: Tls handshake failed"
    " (TSI_PROTOCOL_FAILURE): SSL_ERROR_SSL: error:1000007d:SSL routines:OPENSSL_internal:CERTIFICATE_VERIFY_FAILED:"
    " certificate has expired: OK"
)


def last_error(text: str, address: str = "ipv4:10.0.0.1:2379") -> str:
    return f"failed to connect to all addresses; last error: UNAVAILABLE: {address}: {text}"


@pytest.mark.parametrize(
    ("details", "tls", "said"),
    [
        (VERIFY_FAILED, True, ("10.0.0.1:2379", "its certificate is not accepted: certificate has expired")),
        (last_error("Socket closed"), True, ("10.0.0.1:2379", ENDED)),
        (last_error("Unwrap failed (TSI_DATA_CORRUPTED)"), True, ("10.0.0.1:2379", ENDED)),
        (
            last_error("Socket closed"),
            False,
            ("10.0.0.1:2379", "it closed the connection; perhaps it needs TLS (tikv.ca, --ca)"),
        ),
        (
            last_error("Handshake read failed (Socket closed)"),
            True,
            ("10.0.0.1:2379", "it ended the TLS handshake; perhaps it does not use TLS"),
        ),
        (
            last_error("Failed to connect to remote host: Connection refused", "ipv6:%5B::1%5D:2379"),
            True,
            ("[::1]:2379", "Failed to connect to remote host: Connection refused"),
        ),
        ("etcdserver: no\n leader", True, ("", "etcdserver: no leader")),
        ("", False, ("", "")),
    ],
)
def test_what_grpc_says(details: str, tls: bool, said: tuple[str, str]) -> None:
    assert explain_connection_error(details, tls=tls) == said


def test_files_that_can_be_used(certificates: Path) -> None:
    ca, cert, key = (certificates / f"{name}.pem" for name in ("ca", "client", "client-key"))
    assert find_tls_file_error(ca) is None
    assert find_tls_file_error(ca, cert, key) is None
    assert (
        find_tls_file_error(
            certificates / "both-cas.pem", certificates / "expired.pem", certificates / "expired-key.pem"
        )
        is None
    )


@pytest.mark.parametrize(
    ("names", "which", "words"),
    [
        (("ca-key",), "ca", "does not contain a certificate in PEM"),
        (("empty",), "ca", "does not contain a certificate in PEM"),
        (("none",), "ca", "No such file or directory"),
        (("ca", "client-key", "client-key"), "cert", "does not contain a certificate in PEM"),
        (("ca", "client", "server-key"), "key", "this key does not belong to {folder}/client.pem"),
        (("ca", "client", "client"), "key", "does not contain a key in PEM that can be read without a password"),
        (("ca", "client", "locked-key"), "key", "does not contain a key in PEM that can be read without a password"),
        (("ca", "client", "none"), "key", "No such file or directory"),
    ],
)
def test_files_that_cannot(certificates: Path, tmp_path: Path, names: tuple[str, ...], which: str, words: str) -> None:
    for name in certificates.glob("*.pem"):
        (tmp_path / name.name).symlink_to(name)
    (tmp_path / "empty.pem").write_text("")
    key, locked = tmp_path / "client-key.pem", tmp_path / "locked-key.pem"
    openssl("pkey", "-in", key, "-aes128", "-passout", "pass:secret", "-out", locked)
    paths = [tmp_path / f"{name}.pem" for name in names]
    wrong = dict(zip(("ca", "cert", "key"), paths, strict=False))[which]
    assert find_tls_file_error(*paths) == (which, f"{wrong}: {words.format(folder=tmp_path)}")
