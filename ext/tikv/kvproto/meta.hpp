// Region, Peer and RegionEpoch of metapb, with functions to decode and encode them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "network/protobuf/wire.hpp"

namespace ycsbpy::kvproto {

struct Epoch {
    std::uint64_t conf_ver = 0;
    std::uint64_t version = 0;
};

enum class PeerRole : std::uint8_t { voter = 0, learner = 1, incoming_voter = 2, demoting_voter = 3 };

struct Peer {
    std::uint64_t id = 0;
    std::uint64_t store_id = 0;
    PeerRole role = PeerRole::voter;
    bool is_witness = false;
};

struct Region {
    std::uint64_t id = 0;
    std::string start;
    std::string end;  ///< exclusive; empty: unbounded
    Epoch epoch;
    std::vector<Peer> peers;

    [[nodiscard]] bool contains(std::string_view key) const noexcept {
        return key >= start && (end.empty() || key < end);
    }
    [[nodiscard]] const Peer* peer_on_store(std::uint64_t store_id) const noexcept {
        const auto found =
            std::find_if(peers.begin(), peers.end(), [&](const Peer& peer) { return peer.store_id == store_id; });
        return found == peers.end() ? nullptr : &*found;
    }
};

[[nodiscard]] inline bool read_epoch(std::string_view bytes, Epoch& epoch) noexcept {
    Reader reader(bytes);
    for (Field field; reader.next(field);) {
        if (field.type == WireType::varint && field.number == 1) {
            epoch.conf_ver = field.value;
        } else if (field.type == WireType::varint && field.number == 2) {
            epoch.version = field.value;
        }
    }
    return reader.good();
}

[[nodiscard]] inline bool read_peer(std::string_view bytes, Peer& peer) noexcept {
    Reader reader(bytes);
    for (Field field; reader.next(field);) {
        if (field.type != WireType::varint) {
            continue;
        }
        switch (field.number) {
            case 1:
                peer.id = field.value;
                break;
            case 2:
                peer.store_id = field.value;
                break;
            case 3:
                peer.role = static_cast<PeerRole>(field.value);
                break;
            case 4:
                peer.is_witness = field.value != 0;
                break;
            default:
                break;
        }
    }
    return reader.good();
}

[[nodiscard]] inline bool read_region(std::string_view bytes, Region& region) {
    Reader reader(bytes);
    bool good = true;
    for (Field field; reader.next(field);) {
        if (field.type == WireType::varint && field.number == 1) {
            region.id = field.value;
        } else if (field.type == WireType::bytes) {
            switch (field.number) {
                case 2:
                    region.start = field.bytes;
                    break;
                case 3:
                    region.end = field.bytes;
                    break;
                case 4:
                    good = read_epoch(field.bytes, region.epoch) && good;
                    break;
                case 5:
                    good = read_peer(field.bytes, region.peers.emplace_back()) && good;
                    break;
                default:
                    break;
            }
        }
    }
    return good && reader.good();
}

/// A Region and its leader.
struct RegionWithLeader {
    Region region;
    Peer leader;  ///< id 0 if there is none
};

/// Decode all Regions in a response from PD. `number` is the number of the field that has them: 4 in a
/// ScanRegionsResponse, 2 in a BatchScanRegionsResponse. Returns false if the response is invalid.
[[nodiscard]] inline bool read_regions_with_leaders(std::string_view response, std::uint32_t number,
                                                    std::vector<RegionWithLeader>& regions) {
    Reader reader(response);
    bool good = true;
    for (Field field; reader.next(field);) {
        if (field.number != number || field.type != WireType::bytes) {
            continue;
        }
        RegionWithLeader& one = regions.emplace_back();
        Reader parts(field.bytes);
        for (Field part; parts.next(part);) {
            if (part.number == 1 && part.type == WireType::bytes) {
                good = read_region(part.bytes, one.region) && good;
            } else if (part.number == 2 && part.type == WireType::bytes) {
                good = read_peer(part.bytes, one.leader) && good;
            }
        }
        good = parts.good() && good;
    }
    return good && reader.good();
}

[[nodiscard]] inline std::size_t encoded_epoch_size(const Epoch& epoch) noexcept {
    return integer_field_size(1, epoch.conf_ver) + integer_field_size(2, epoch.version);
}
inline char* write_epoch(char* out, const Epoch& epoch) noexcept {
    return write_integer_field(write_integer_field(out, 1, epoch.conf_ver), 2, epoch.version);
}

[[nodiscard]] inline std::size_t encoded_peer_size(const Peer& peer) noexcept {
    return integer_field_size(1, peer.id) + integer_field_size(2, peer.store_id) +
           integer_field_size(3, static_cast<std::uint64_t>(peer.role)) +
           integer_field_size(4, static_cast<std::uint64_t>(peer.is_witness));
}
inline char* write_peer(char* out, const Peer& peer) noexcept {
    out = write_integer_field(write_integer_field(out, 1, peer.id), 2, peer.store_id);
    out = write_integer_field(out, 3, static_cast<std::uint64_t>(peer.role));
    return write_integer_field(out, 4, static_cast<std::uint64_t>(peer.is_witness));
}

}  // namespace ycsbpy::kvproto
