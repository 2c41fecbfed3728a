// The cluster for the tests of the engine, and the answers of its store.
#pragma once

#include <cstdint>
#include <string>

#include "common/generators/row_codec.hpp"
#include "tikv/regions/region_map.hpp"

namespace ycsbpy {

inline std::string local(std::uint16_t port) {
    return "127.0.0.1:" + std::to_string(port);
}

/// Tell the engine that there is one Region, led by the store at this address.
inline void tell(tikv::RegionMap& regions, const std::string& address) {
    const kvproto::Peer leader{2, 3, kvproto::PeerRole::voter, false};
    regions.update_regions({{{1, "", "", {1, 1}, {leader}}, leader}});
    regions.set_store_address(leader.store_id, address);
}

/// The value that every read returns.
inline std::string row_of_two() {
    std::string row(64, 'x');
    char* out = row.data();
    for (const std::int64_t column : {0, 1}) {
        out = row::write_header(column, 10, out) + 10;
    }
    row.resize(static_cast<std::size_t>(out - row.data()));
    return row;
}

}  // namespace ycsbpy
