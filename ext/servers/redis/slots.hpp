// Maps Redis Cluster hash slots to connection pools. Python assigns one pool to each node.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "servers/worker/codec.hpp"

namespace ycsbpy::redis {

class HashSlotRoutingTable {
  public:
    static constexpr std::size_t kCount = 16384;

    /// Return the hash slot of a key, or of its hash tag if it has one.
    [[nodiscard]] static std::size_t slot_of_key(std::string_view key) noexcept {
        if (const std::size_t begin = key.find('{') + 1; begin != 0) {
            if (const std::size_t end = key.find('}', begin); end != std::string_view::npos && end > begin) {
                key = key.substr(begin, end - begin);
            }
        }
        std::uint16_t crc = 0;
        for (const char each : key) {
            crc = static_cast<std::uint16_t>(crc << 8) ^ kCrc[(crc >> 8) ^ static_cast<std::uint8_t>(each)];
        }
        return crc % kCount;
    }

    /// Assign ranges of hash slots to connection pools. From index `first` on, `args` holds three numbers per range:
    /// first slot, end slot (exclusive) and pool.
    void update_slot_routing(const servers::CodecArgs& args, std::size_t first) {
        for (std::size_t at = first; at + 3 <= args.size(); at += 3) {
            for (std::size_t slot = servers::parse_uint(args[at]), end = servers::parse_uint(args[at + 1]); slot < end;
                 ++slot) {
                _pools.at(slot) = static_cast<std::uint32_t>(servers::parse_uint(args[at + 2]));
            }
        }
        _redirect_cache.clear();
    }

    [[nodiscard]] std::uint32_t pool_index_for(std::string_view key) const noexcept { return _pools[slot_of_key(key)]; }

    /// Handle a Redis Cluster redirection such as `MOVED 3999 10.0.1.5:6379`. Return the index of the connection pool
    /// for the node that it names, or `kNoPool` if `error` is not a redirection.
    [[nodiscard]] std::uint32_t redirect(servers::WorkloadAndDriverAccess& context, std::string_view error,
                                         std::string_view key, std::uint32_t from) {
        const bool has_moved = error.starts_with("MOVED ");
        if (!has_moved && !error.starts_with("ASK ")) {
            return servers::kNoPool;
        }
        const servers::CodecArgs query{"pool", std::to_string(from), std::string(error.substr(error.rfind(' ') + 1))};
        auto known = _redirect_cache.find(query);
        if (known == _redirect_cache.end()) {
            const servers::CodecArgs response = context.call_python_driver(query);
            if (response.empty()) {
                return servers::kNoPool;
            }
            known = _redirect_cache.emplace(query, static_cast<std::uint32_t>(servers::parse_uint(response[0]))).first;
        }
        if (has_moved) {
            _pools[slot_of_key(key)] = known->second;
        }
        return known->second;
    }

  private:
    /// The lookup table for CRC-16/XMODEM, with which Redis Cluster hashes keys to slots.
    static constexpr std::array<std::uint16_t, 256> kCrc = [] {
        std::array<std::uint16_t, 256> table{};
        for (unsigned byte = 0; byte < table.size(); ++byte) {
            unsigned crc = byte << 8;
            for (int bit = 0; bit < 8; ++bit) {
                crc = (crc & 0x8000) != 0 ? crc << 1 ^ 0x1021 : crc << 1;
            }
            table[byte] = static_cast<std::uint16_t>(crc);
        }
        return table;
    }();

    std::vector<std::uint32_t> _pools = std::vector<std::uint32_t>(kCount);
    std::map<servers::CodecArgs, std::uint32_t> _redirect_cache;
};

}  // namespace ycsbpy::redis
