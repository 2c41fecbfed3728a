"""The encoding of keys in the messages of PD, and in the bounds of Regions."""

_GROUP = 8


def memcomparable(key: bytes) -> bytes:
    """Encode a key in groups of eight bytes. The last group is padded with zeros, and each group is followed by 255
    minus the number of zeros. This preserves the order of keys, and no encoded key is a prefix of another."""
    groups = (key[at : at + _GROUP] for at in range(0, len(key) + 1, _GROUP))
    return b"".join(group.ljust(_GROUP, b"\0") + bytes([0xFF - _GROUP + len(group)]) for group in groups)


def from_memcomparable(encoded: bytes) -> bytes:
    """Decode a memcomparable key. Raises ``ValueError`` if the encoding is invalid."""
    key = bytearray()
    for at in range(0, len(encoded), _GROUP + 1):
        group, marker = encoded[at : at + _GROUP], encoded[at + _GROUP : at + _GROUP + 1]
        if not marker or 0xFF - marker[0] > _GROUP:
            break
        size = _GROUP - (0xFF - marker[0])
        if any(group[size:]):
            break
        key += group[:size]
        if size < _GROUP:
            if at + _GROUP + 1 != len(encoded):
                break
            return bytes(key)
    raise ValueError(f"no memcomparable key: {encoded.hex()}")
