// TiKV's memcomparable encoding. With API V2, PD and Region boundaries use encoded keys.
//
// A key is divided into groups of eight bytes. The last group is padded with zeros. Each group is followed by a byte
// with the value 0xFF minus the number of padding bytes. If the last group is full, a group of eight padding bytes
// follows. Encoded keys sort in the same order as the original keys.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace ycsbpy::tikv {

inline constexpr std::size_t kGroupBytes = 8;

[[nodiscard]] inline std::string encode_memcomparable(std::string_view key) {
    std::string encoded;
    encoded.reserve((key.size() / kGroupBytes + 1) * (kGroupBytes + 1));
    for (std::size_t at = 0; at <= key.size(); at += kGroupBytes) {
        const std::string_view part = key.substr(at, kGroupBytes);
        const std::size_t zeros = kGroupBytes - part.size();
        encoded.append(part).append(zeros, '\0').push_back(static_cast<char>(0xFF - zeros));
    }
    return encoded;
}

/// Decode a key. Returns false if the encoding is invalid; the content of `key` is then undefined.
[[nodiscard]] inline bool decode_memcomparable(std::string_view encoded, std::string& key) {
    key.clear();
    for (;; encoded.remove_prefix(kGroupBytes + 1)) {
        if (encoded.size() < kGroupBytes + 1) {
            return false;
        }
        const std::string_view group = encoded.substr(0, kGroupBytes);
        const std::size_t zeros = 0xFF - static_cast<std::size_t>(static_cast<unsigned char>(encoded[kGroupBytes]));
        if (zeros > kGroupBytes ||
            !std::ranges::all_of(group.substr(kGroupBytes - zeros), [](char c) { return c == '\0'; })) {
            return false;
        }
        key.append(group.substr(0, kGroupBytes - zeros));
        if (zeros != 0) {
            return encoded.size() == kGroupBytes + 1;
        }
    }
}

/// Decode a Region boundary in place. An empty boundary means unbounded and stays empty.
[[nodiscard]] inline bool decode_region_boundary(std::string& bound) {
    std::string key;
    if (bound.empty()) {
        return true;
    }
    if (!decode_memcomparable(bound, key)) {
        return false;
    }
    bound = std::move(key);
    return true;
}

}  // namespace ycsbpy::tikv
