"""Computes MySQL's password authentication responses. asyncmy has no public functions for this."""

from __future__ import annotations

from hashlib import sha1, sha256
from itertools import cycle

_SALT_BYTES = 20
"""The length of the salt, excluding the zero byte that a server may append."""


def scramble_native_password(password: bytes, salt: bytes) -> bytes:
    """Compute the authentication response for ``mysql_native_password``."""
    if not password:
        return b""
    hashed = sha1(password).digest()  # noqa: S324  the protocol prescribes SHA-1
    return _xor(hashed, sha1(salt[:_SALT_BYTES] + sha1(hashed).digest()).digest())  # noqa: S324


def scramble_sha2_password(password: bytes, salt: bytes) -> bytes:
    """Compute the first authentication response for ``caching_sha2_password``."""
    if not password:
        return b""
    hashed = sha256(password).digest()
    return _xor(hashed, sha256(sha256(hashed).digest() + salt[:_SALT_BYTES]).digest())


def encrypted_password(password: bytes, salt: bytes, public_key: bytes) -> bytes:
    """Encrypt the password with the server's RSA key. This is needed without TLS if the server has not cached the
    password."""
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import padding, rsa

    key = serialization.load_pem_public_key(public_key)
    if not salt or not isinstance(key, rsa.RSAPublicKey) or key.key_size < 1024:
        raise ConnectionError("its salt or its RSA key is too weak to protect the password")
    digest = hashes.SHA1()  # noqa: S303  the protocol prescribes SHA-1
    return key.encrypt(_xor(password + b"\0", salt[:_SALT_BYTES]), padding.OAEP(padding.MGF1(digest), digest, None))


def _xor(data: bytes, mask: bytes) -> bytes:
    return bytes(one ^ other for one, other in zip(data, cycle(mask)))
