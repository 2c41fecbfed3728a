// Encodes kvrpcpb.Context, which addresses a peer of a Region. It is encoded once per Region and leader, then copied.
#pragma once

#include <cstdint>
#include <string>

#include "network/protobuf/wire.hpp"
#include "tikv/kvproto/meta.hpp"

namespace ycsbpy::kvproto {

struct RequestContextFields {
    std::uint64_t region_id = 0;
    Epoch epoch;
    Peer peer;
    std::uint64_t max_execution_duration_ms = 0;
    bool is_retry = false;
    std::uint64_t api_version = 0;
    std::uint64_t keyspace_id = 0;
    bool is_replica_read = false;  ///< a follower may serve the read, after fetching a read index from the leader
};

/// Encode a kvrpcpb.Context.
[[nodiscard]] inline std::string encode_context(const RequestContextFields& spec) {
    const std::size_t epoch = encoded_epoch_size(spec.epoch);
    const std::size_t peer = encoded_peer_size(spec.peer);
    std::string bytes(integer_field_size(1, spec.region_id) + bytes_field_size(2, epoch) + bytes_field_size(3, peer) +
                          integer_field_size(12, static_cast<std::uint64_t>(spec.is_replica_read)) +
                          integer_field_size(14, spec.max_execution_duration_ms) +
                          integer_field_size(20, static_cast<std::uint64_t>(spec.is_retry)) +
                          integer_field_size(21, spec.api_version) + integer_field_size(32, spec.keyspace_id),
                      '\0');
    char* out = write_integer_field(bytes.data(), 1, spec.region_id);
    out = write_epoch(write_bytes_field_prefix(out, 2, epoch), spec.epoch);
    out = write_peer(write_bytes_field_prefix(out, 3, peer), spec.peer);
    out = write_integer_field(out, 12, static_cast<std::uint64_t>(spec.is_replica_read));
    out = write_integer_field(out, 14, spec.max_execution_duration_ms);
    out = write_integer_field(out, 20, static_cast<std::uint64_t>(spec.is_retry));
    out = write_integer_field(out, 21, spec.api_version);
    write_integer_field(out, 32, spec.keyspace_id);
    return bytes;
}

}  // namespace ycsbpy::kvproto
