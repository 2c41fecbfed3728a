"""Classifies TiKV's errors by whether a write may have been applied. All TiKV drivers use these rules.

A write that ends with an error is reported as ``FAILED`` only if it was certainly not applied and never will be.
Otherwise it is ``UNKNOWN``.

For a single attempt:

- Most errors mean "not applied". The store rejected the request before proposing it to Raft, or every replica rejected
  it when applying the entry.
- ``stale_command`` (the leader changed) and ``region_not_found`` (the peer was removed) mean "maybe applied". The
  request may be in the Raft log, and the next leader may commit it.
- A broken connection also means "maybe applied".

Client libraries retry, so earlier attempts matter too. For example, the first attempt is applied but its response is
lost, and the second fails because the server is busy. A write is therefore ``FAILED`` only in two cases:

- Every attempt was "not applied".
- The request itself is invalid (too large, wrong column family), so no attempt can have succeeded.
"""

import enum
import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.access import WRITE_CONFLICT
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb


class WriteOutcome(enum.IntEnum):
    """How certainly an error shows that a write was not applied."""

    MAYBE_APPLIED = 0
    """No guarantee: the write may have been applied, or may still be applied."""
    NOT_APPLIED = 1
    """The attempt was never sent, or was refused and will not be applied."""
    REQUEST_REFUSED = 2
    """The request itself is invalid, so every attempt was refused."""


class Failure(NamedTuple):
    """The error of one request attempt: a stable name, whether a write may have been applied, and the original
    message."""

    name: str
    write_outcome: WriteOutcome
    detail: str = ""


LOST_RESPONSE_FAILURE = Failure("lost", WriteOutcome.MAYBE_APPLIED, "the result of an earlier attempt is unknown")
"""The failure that is assumed for an attempt whose result is unknown, as when a client library retried silently. A
write may have been applied."""

PD_UNREACHABLE_FAILURE = Failure("pd_unreachable", WriteOutcome.NOT_APPLIED)
"""The failure of a request that was not sent, because PD did not respond to the Region or store lookup."""


LOCK_LOST_FAILURE = Failure(
    "lock_lost",
    WriteOutcome.NOT_APPLIED,
    "a store has lost a lock of the transaction, and another one has used the key",
)
"""The failure for a lost pessimistic lock. TiKV keeps these locks only in the leader's memory."""

WRITE_OUTCOME_BY_REGION_ERROR: Mapping[str, WriteOutcome] = {
    # Checked before the request is proposed. The last three of the first group are checked again when the entry is
    # applied, with the same result on every replica.
    "not_leader": WriteOutcome.NOT_APPLIED,
    "store_not_match": WriteOutcome.NOT_APPLIED,
    "mismatch_peer_id": WriteOutcome.NOT_APPLIED,
    "region_not_initialized": WriteOutcome.NOT_APPLIED,
    "is_witness": WriteOutcome.NOT_APPLIED,
    "server_is_busy": WriteOutcome.NOT_APPLIED,  # the queue was full, or the deadline passed in the queue
    "disk_full": WriteOutcome.NOT_APPLIED,
    "max_timestamp_not_synced": WriteOutcome.NOT_APPLIED,
    "recovery_in_progress": WriteOutcome.NOT_APPLIED,
    "proposal_in_merging_mode": WriteOutcome.NOT_APPLIED,
    "flashback_in_progress": WriteOutcome.NOT_APPLIED,
    "flashback_not_prepared": WriteOutcome.NOT_APPLIED,
    "epoch_not_match": WriteOutcome.NOT_APPLIED,
    "key_not_in_region": WriteOutcome.NOT_APPLIED,
    "raft_entry_too_large": WriteOutcome.REQUEST_REFUSED,
    # Also returned for requests that were already proposed, whose entries may still be committed.
    "stale_command": WriteOutcome.MAYBE_APPLIED,
    "region_not_found": WriteOutcome.MAYBE_APPLIED,
    "undetermined_result": WriteOutcome.MAYBE_APPLIED,
    # Returned for reads; writes should never receive them.
    "read_index_not_ready": WriteOutcome.MAYBE_APPLIED,
    "data_is_not_ready": WriteOutcome.MAYBE_APPLIED,
    "bucket_version_not_match": WriteOutcome.MAYBE_APPLIED,
}
"""Maps each kind of Region error (a field of ``errorpb.Error``) to whether the write may have been applied. After an
unlisted error, the write counts as possibly applied."""


def _compile_patterns(*known: tuple[str, str]) -> Sequence[tuple[re.Pattern[str], str]]:
    return tuple((re.compile(pattern, re.IGNORECASE | re.ASCII), name) for pattern, name in known)


_REJECTED_BEFORE_RAFT_PATTERNS = _compile_patterns(
    (r"raft: proposal dropped", "proposal_dropped"),  # usually because leadership is being transferred
    (r"discard due to", "request_discarded"),  # the Region's queue was closed
    (r"deadline is exceeded", "deadline_exceeded"),  # newer versions return `server_is_busy`
)
"""Patterns for the Region error messages which prove that a write never reached the Raft log.

They classify the errors that TiKV reports only as text. If no pattern matches, the write may have been applied, for
example after a disk error or an internal error in TiKV.
"""

_REGION_NOT_FOUND_MESSAGE = "region is not found"
"""The text of TiKV's ``region_not_found`` error for a request that was never proposed to Raft, and so had no effect.

The request was still queued when the peer was removed, usually by a merge. The similar text "region N not found" gives
no such guarantee.
"""

_INVALID_REQUEST_PATTERNS = _compile_patterns(
    (r"max key size exceeded|KeyTooLarge", "key_too_large"),
    (r"invalid cf name|InvalidCf", "invalid_cf"),
    (r"cf is deprecated", "invalid_cf"),
    (r"ttl is not enabled|TtlNotEnabled", "ttl_not_enabled"),
    (r"api version in request does not match|ApiVersionNotMatched", "api_version_not_matched"),
    (r"key mode mismatched|InvalidKey(Range)?Mode", "invalid_key_mode"),
)
"""Patterns for TiKV's error messages about invalid requests, such as an oversized key. These requests wrote nothing,
whereas other errors can occur after a write was applied."""

WRITE_OUTCOME_BY_GRPC_STATUS: Mapping[str, WriteOutcome] = {
    # The gRPC layer returns this before any handler runs. A broken connection can cause any of the other codes.
    "unimplemented": WriteOutcome.NOT_APPLIED,
    "unauthenticated": WriteOutcome.NOT_APPLIED,
    "permission_denied": WriteOutcome.NOT_APPLIED,
}

CONNECT_FAILED_PATTERN = re.compile(
    r"failed to connect|error trying to connect|tcp connect error|dns (error|resolution failed)",
    re.IGNORECASE,
)
"""Matches the errors of grpcio and the Rust client for a request that was not sent for lack of a connection."""

_TIMEOUT_PATTERN = re.compile(r"timeout expired|deadline exceeded", re.IGNORECASE)
_MESSAGE_TOO_LARGE_PATTERN = re.compile(r"message length too large|larger than max", re.IGNORECASE)


def classify_region_error(kind: str, detail: str = "") -> Failure:
    """Classify a Region error. ``kind`` is its field in ``errorpb.Error``, or empty if there is only a message."""
    if not kind:
        for pattern, name in _REJECTED_BEFORE_RAFT_PATTERNS:
            if pattern.search(detail):
                return Failure(name, WriteOutcome.NOT_APPLIED, detail)
    if kind == "region_not_found" and detail == _REGION_NOT_FOUND_MESSAGE:
        return Failure(kind, WriteOutcome.NOT_APPLIED, detail)
    return Failure(kind or "region_error", WRITE_OUTCOME_BY_REGION_ERROR.get(kind, WriteOutcome.MAYBE_APPLIED), detail)


def classify_store_error(text: str) -> Failure:
    """Classify the text in a response's ``error`` field."""
    for pattern, name in _INVALID_REQUEST_PATTERNS:
        if pattern.search(text):
            return Failure(name, WriteOutcome.REQUEST_REFUSED, text)
    if "fail to get ts" in text.lower():  # with API V2, a store needs a timestamp from PD before it writes
        return Failure("no_timestamp", WriteOutcome.NOT_APPLIED, text)
    return Failure("store_error", WriteOutcome.MAYBE_APPLIED, text)


def classify_key_error(error: kvrpcpb.KeyError) -> Failure:
    """Classify a transaction's ``KeyError``. A request that received one had no effect."""
    text = error.retryable or error.abort
    rejection = classify_store_error(error.abort)
    if rejection.write_outcome is WriteOutcome.REQUEST_REFUSED:
        return rejection
    if error.HasField("conflict"):
        detail = text or "another transaction has changed the same record"
        return Failure(WRITE_CONFLICT, WriteOutcome.NOT_APPLIED, detail)
    if "PessimisticLockNotFound" in error.abort:
        return LOCK_LOST_FAILURE
    if text or error.HasField("txn_lock_not_found"):
        detail = text or "another client has rolled back the transaction"
        return Failure("txn_aborted", WriteOutcome.NOT_APPLIED, detail)
    kind = next((field.name for field, _ in error.ListFields()), "key_error")
    return Failure(kind, WriteOutcome.NOT_APPLIED, " ".join(str(error).split()))


def classify_grpc_status(status: str, message: str) -> Failure:
    """Classify a gRPC status. ``status`` is the code's name in any spelling (``Unavailable``, ``UNAVAILABLE``)."""
    code = snake_case(status)
    if code == "unavailable" and CONNECT_FAILED_PATTERN.search(message):
        return Failure("store_unreachable", WriteOutcome.NOT_APPLIED, message)
    if code == "deadline_exceeded" or (code == "cancelled" and _TIMEOUT_PATTERN.search(message)):
        return Failure("timeout", WriteOutcome.MAYBE_APPLIED, message)
    if code == "unavailable":
        return Failure("connection_lost", WriteOutcome.MAYBE_APPLIED, message)
    if _MESSAGE_TOO_LARGE_PATTERN.search(message):
        return Failure("message_too_large", WriteOutcome.MAYBE_APPLIED, message)
    return Failure(f"grpc_{code}", WRITE_OUTCOME_BY_GRPC_STATUS.get(code, WriteOutcome.MAYBE_APPLIED), message)


def result_from_failures(attempts: Sequence[Failure], *, write: bool) -> Result:
    """Build the ``FAILED`` or ``UNKNOWN`` result of an operation from the failures of all its attempts, in order."""
    last = attempts[-1]
    certain = last.write_outcome is WriteOutcome.REQUEST_REFUSED or all(attempt.write_outcome for attempt in attempts)
    outcome = Outcome.UNKNOWN if write and not certain else Outcome.FAILED
    return Result(outcome, error=last.name, detail=last.detail)


def snake_case(name: str) -> str:
    """Convert ``DeadlineExceeded`` or ``DEADLINE_EXCEEDED`` to ``deadline_exceeded``."""
    if name.isupper():
        return name.lower()
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()
