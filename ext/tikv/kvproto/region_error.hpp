// Decodes errorpb.Error: why a store has rejected a request, and newer Region information, if any.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "network/protobuf/wire.hpp"
#include "tikv/kvproto/meta.hpp"

namespace ycsbpy::kvproto {

/// The types of Region error, numbered like the fields of errorpb.Error. An error that sets no type field, or several,
/// is ambiguous and is classified as `message_only`.
enum class RegionErrorKind : std::uint8_t {
    message_only = 1,
    not_leader = 2,
    region_not_found = 3,
    key_not_in_region = 4,
    epoch_not_match = 5,
    server_is_busy = 6,
    stale_command = 7,
    store_not_match = 8,
    raft_entry_too_large = 9,
    max_timestamp_not_synced = 10,
    read_index_not_ready = 11,
    proposal_in_merging_mode = 12,
    data_is_not_ready = 13,
    region_not_initialized = 14,
    disk_full = 15,
    recovery_in_progress = 16,
    flashback_in_progress = 17,
    flashback_not_prepared = 18,
    is_witness = 19,
    mismatch_peer_id = 20,
    bucket_version_not_match = 21,
    undetermined_result = 22,
};

inline constexpr std::array<std::string_view, 23> kRegionErrorNames{
    "",
    "region_error",
    "not_leader",
    "region_not_found",
    "key_not_in_region",
    "epoch_not_match",
    "server_is_busy",
    "stale_command",
    "store_not_match",
    "raft_entry_too_large",
    "max_timestamp_not_synced",
    "read_index_not_ready",
    "proposal_in_merging_mode",
    "data_is_not_ready",
    "region_not_initialized",
    "disk_full",
    "recovery_in_progress",
    "flashback_in_progress",
    "flashback_not_prepared",
    "is_witness",
    "mismatch_peer_id",
    "bucket_version_not_match",
    "undetermined_result",
};

struct RegionError {
    RegionErrorKind kind = RegionErrorKind::message_only;
    std::string message;
    Peer leader;                   ///< for not_leader: the new leader; id 0 if unknown
    std::vector<Region> current;   ///< for epoch_not_match: the current Regions
    std::uint64_t backoff_ms = 0;  ///< for server_is_busy: the suggested pause
};

[[nodiscard]] inline bool read_region_error(std::string_view bytes, RegionError& error) {
    Reader reader(bytes);
    bool good = true;
    bool several = false;
    for (Field field; reader.next(field);) {
        if (field.type != WireType::bytes) {
            continue;
        }
        if (field.number == 1) {
            error.message = field.bytes;
            continue;
        }
        if (field.number >= kRegionErrorNames.size()) {
            continue;  // unknown field of a newer version
        }
        const auto kind = static_cast<RegionErrorKind>(field.number);
        several = several || (error.kind != RegionErrorKind::message_only && error.kind != kind);
        error.kind = kind;
        Reader detail(field.bytes);
        for (Field inner; detail.next(inner);) {
            if (error.kind == RegionErrorKind::not_leader && inner.number == 2 && inner.type == WireType::bytes) {
                good = read_peer(inner.bytes, error.leader) && good;
            } else if (error.kind == RegionErrorKind::epoch_not_match && inner.number == 1 &&
                       inner.type == WireType::bytes) {
                good = read_region(inner.bytes, error.current.emplace_back()) && good;
            } else if (error.kind == RegionErrorKind::server_is_busy && inner.number == 2 &&
                       inner.type == WireType::varint) {
                error.backoff_ms = inner.value;
            }
        }
        good = detail.good() && good;
    }
    if (several) {
        error.kind = RegionErrorKind::message_only;
    }
    return good && reader.good();
}

}  // namespace ycsbpy::kvproto
