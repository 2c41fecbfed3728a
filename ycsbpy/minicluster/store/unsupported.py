"""Responses to the calls that a mini-cluster does not support.

Each response contains an error, so the client's call fails at once. With gRPC's UNIMPLEMENTED status, clients would
treat the store as unreachable and retry until their timeout.
"""

from ycsbpy.minicluster.store import encoding

TEXT = "the embedded cluster does not support this call"


def _key_error() -> bytes:
    return encoding.key_error_field(2, TEXT)


def _text(field: int) -> bytes:
    return encoding.bytes_field(encoding.tag(field), TEXT.encode())


_TRANSACTIONAL = {
    "Flush": _key_error(),
    "BufferBatchGet": _key_error(),
    "Import": _text(2),
    "FlashbackToVersion": _text(2),
    "PrepareFlashbackToVersion": _text(2),
}
_OTHERS = {"Coprocessor": _text(4), "RawCoprocessor": _text(2), "BroadcastTxnStatus": b""}

BATCH_RESPONSES: dict[str, bytes] = {**_TRANSACTIONAL, **_OTHERS}
"""Command in a batch → encoded response."""

UNARY_RESPONSES: dict[str, bytes] = {
    **{f"Kv{name}": body for name, body in _TRANSACTIONAL.items()},
    **_OTHERS,
    "GetStoreSafeTS": b"",  # 0: stale reads are not possible
}
"""Method → encoded response."""
