"""What each error proves about a write: tables of errors, outcomes and names."""

from __future__ import annotations

import itertools

import pytest
from rust_client import need_rust_client

from ycsbpy.databases.tikv.client.errors import (
    LOST_RESPONSE_FAILURE,
    WRITE_OUTCOME_BY_REGION_ERROR,
    Failure,
    WriteOutcome,
    classify_grpc_status,
    classify_key_error,
    classify_region_error,
    classify_store_error,
    result_from_failures,
    snake_case,
)
from ycsbpy.ops import Outcome
from ycsbpy.proto import errorpb_pb2, kvrpcpb_pb2

DEAD, REFUSED, NOTHING = (
    WriteOutcome.NOT_APPLIED,
    WriteOutcome.REQUEST_REFUSED,
    WriteOutcome.MAYBE_APPLIED,
)


def rust_region_error(kind: str, body: str = "") -> str:
    """Format an ``errorpb.Error`` like the Rust client. At most one field is set."""
    names = (
        "not_leader region_not_found key_not_in_region epoch_not_match server_is_busy stale_command store_not_match "
        "raft_entry_too_large max_timestamp_not_synced read_index_not_ready proposal_in_merging_mode data_is_not_ready "
        "region_not_initialized disk_full"
    )
    fields = [f"{name}: {f'Some({body or name})' if name == kind else 'None'}" for name in names.split()]
    return f'Region error: Error {{ message: "peer is not \\"ok\\": stale_command: Some(x)", {", ".join(fields)} }}'


CLUSTER_RS = "[/root/.cargo/git/checkouts/client-rust-5a1ccd35a54db20f/b12f95e/src/pd/cluster.rs"
NO_DETAILS = 'details: [], metadata: MetadataMap { headers: {"content-type": "application/grpc"} }'

RUST_TEXTS = [
    (rust_region_error("server_is_busy", 'ServerIsBusy { reason: "disk_full: Some(1)" }'), "server_is_busy", DEAD),
    (rust_region_error("not_leader"), "not_leader", DEAD),
    (rust_region_error("epoch_not_match"), "epoch_not_match", DEAD),
    (rust_region_error("disk_full"), "disk_full", DEAD),
    (rust_region_error("raft_entry_too_large"), "raft_entry_too_large", REFUSED),
    (rust_region_error("stale_command"), "stale_command", NOTHING),
    (rust_region_error("region_not_found"), "region_not_found", NOTHING),
    (rust_region_error("kind younger than the client"), "region_error", NOTHING),
    ('Multiple key errors: [KvError { message: "max key size exceeded, size: 9" }]', "key_too_large", REFUSED),
    ('Multiple key errors: [KvError { message: "[src/storage/mod.rs:1]: stale command" }]', "store_error", NOTHING),
    ("Kv error. invalid cf name: nope", "invalid_cf", REFUSED),
    (f'gRPC api error: status: Unavailable, message: "scripted", {NO_DETAILS}', "connection_lost", NOTHING),
    (
        ('gRPC api error: status: Unavailable, message: "error trying to connect: tcp connect error: Connection '
        f'refused (os error 111)", {NO_DETAILS}'),
        "store_unreachable",
        DEAD,
    ),
    (f'gRPC api error: status: Cancelled, message: "Timeout expired", {NO_DETAILS}', "timeout", NOTHING),
    (
        ('gRPC api error: status: OutOfRange, message: "Error, message length too large: found 5000005 bytes, the '
        f'limit is: 4194304 bytes", {NO_DETAILS}'),
        "message_too_large",
        NOTHING,
    ),
    (f'gRPC api error: status: Unimplemented, message: "", {NO_DETAILS}', "grpc_unimplemented", DEAD),
    (f'gRPC api error: status: Internal, message: "h2 \\"protocol\\" error", {NO_DETAILS}', "grpc_internal", NOTHING),
    ("gRPC error: transport error", "store_unreachable", DEAD),
    (f"{CLUSTER_RS}:189]: PD cluster failed to respond", "pd_unreachable", DEAD),
    (f"{CLUSTER_RS}:290]: failed to connect to [Member {{ name: \"pd\" }}]", "pd_unreachable", DEAD),
    (f"{CLUSTER_RS}:304]: cluster is not bootstrapped", "not_bootstrapped", DEAD),
    (f"{CLUSTER_RS}:304]: invalid store ID 7, not found", "pd_error", DEAD),
    ("Leader of region 7 is not found", "no_leader", DEAD),
    ("Region is not found for key: [117]", "no_region", DEAD),
    ("Failed to join tokio tasks", "error", NOTHING),
    ("", "error", NOTHING),
]  # fmt: skip


@pytest.mark.parametrize(("text", "name", "proof"), RUST_TEXTS, ids=[row[1] for row in RUST_TEXTS])
def test_texts_of_the_rust_client(text: str, name: str, proof: WriteOutcome) -> None:
    need_rust_client()
    from ycsbpy.databases.tikv.rust_driver import text_failure

    failure = text_failure(text)
    assert (failure.name, failure.write_outcome) == (name, proof)


def test_every_region_error_there_is_has_been_thought_about() -> None:
    kinds = {name for name in errorpb_pb2.Error.DESCRIPTOR.fields_by_name if name != "message"}
    assert set(WRITE_OUTCOME_BY_REGION_ERROR) == kinds


def test_errors_that_also_answer_proposed_writes_prove_nothing() -> None:
    """Pending proposals get these errors when the leader changes or a peer is removed. The next leader may
    commit them."""
    for kind in ("stale_command", "region_not_found", "undetermined_result", "", "unheard_of"):
        assert classify_region_error(kind).write_outcome is NOTHING
    assert classify_region_error("region_not_found", "region 7 not found").write_outcome is NOTHING


def test_a_request_that_still_waited_when_the_peer_was_removed_was_never_proposed() -> None:
    assert classify_region_error("region_not_found", "region is not found").write_outcome is DEAD


@pytest.mark.parametrize(
    ("abort", "name", "proof"),
    [
        ("Error(ApiVersionNotMatched { cmd: get, storage_api_version: V1ttl })", "api_version_not_matched", REFUSED),
        ("Error(InvalidKeyMode { mode: V2 })", "invalid_key_mode", REFUSED),
        ("Error(Txn(Error(Engine(Error(Timeout)))))", "txn_aborted", DEAD),
    ],
)
def test_errors_of_transactions(abort: str, name: str, proof: WriteOutcome) -> None:
    failure = classify_key_error(kvrpcpb_pb2.KeyError(abort=abort))
    assert (failure.name, failure.write_outcome) == (name, proof)


DEAD_FAILURE = Failure("server_is_busy", DEAD)
REFUSAL = Failure("key_too_large", REFUSED)


@pytest.mark.parametrize(
    ("attempts", "outcome"),
    [
        ([DEAD_FAILURE], Outcome.FAILED),
        ([DEAD_FAILURE, DEAD_FAILURE], Outcome.FAILED),
        ([LOST_RESPONSE_FAILURE], Outcome.UNKNOWN),
        ([LOST_RESPONSE_FAILURE, DEAD_FAILURE], Outcome.UNKNOWN),
        ([DEAD_FAILURE, LOST_RESPONSE_FAILURE], Outcome.UNKNOWN),
        ([LOST_RESPONSE_FAILURE, REFUSAL], Outcome.FAILED),
        ([REFUSAL, LOST_RESPONSE_FAILURE], Outcome.UNKNOWN),
    ],
)
def test_a_write_failed_only_if_no_attempt_can_have_been_applied(attempts: list[Failure], outcome: Outcome) -> None:
    result = result_from_failures(attempts, write=True)
    assert (result.outcome, result.error) == (outcome, attempts[-1].name)


def test_a_read_is_never_unknown() -> None:
    for attempts in itertools.product([DEAD_FAILURE, LOST_RESPONSE_FAILURE, REFUSAL], repeat=2):
        assert result_from_failures(attempts, write=False).outcome is Outcome.FAILED


@pytest.mark.parametrize(
    ("status", "message", "name", "proof"),
    [
        ("UNAVAILABLE", "Socket closed", "connection_lost", NOTHING),
        ("Unavailable", "dns error: failed to lookup address", "store_unreachable", DEAD),
        ("UNAVAILABLE", "DNS resolution failed for pd:2379", "store_unreachable", DEAD),
        ("DeadlineExceeded", "", "timeout", NOTHING),
        ("CANCELLED", "the call was cancelled", "grpc_cancelled", NOTHING),
        ("RESOURCE_EXHAUSTED", "Received message larger than max (5 vs. 4)", "message_too_large", NOTHING),
        ("RESOURCE_EXHAUSTED", "memory", "grpc_resource_exhausted", NOTHING),
        ("UNAUTHENTICATED", "", "grpc_unauthenticated", DEAD),
    ],
)
def test_statuses(status: str, message: str, name: str, proof: WriteOutcome) -> None:
    failure = classify_grpc_status(status, message)
    assert (failure.name, failure.write_outcome) == (name, proof)


@pytest.mark.parametrize(
    ("text", "name", "proof"),
    [
        ("cf is deprecated in API V2, cf name: write", "invalid_cf", REFUSED),
        ("ttl is not enabled, but get put request with ttl", "ttl_not_enabled", REFUSED),
        ("Api version in request does not match with TiKV storage, cmd: raw_put", "api_version_not_matched", REFUSED),
        ("Key mode mismatched with the request mode, cmd: raw_put", "invalid_key_mode", REFUSED),
        ("timeout after 5s", "store_error", NOTHING),
    ],
)
def test_errors_of_stores(text: str, name: str, proof: WriteOutcome) -> None:
    assert classify_store_error(text) == Failure(name, proof, text)


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("DeadlineExceeded", "deadline_exceeded"),
        ("DEADLINE_EXCEEDED", "deadline_exceeded"),
        ("not_leader", "not_leader"),
    ],
)
def test_snake_case(name: str, expected: str) -> None:
    assert snake_case(name) == expected
