// Generates the bytes of values. Definition: drawing.md, section 5.
//
// Each draw gives eight new random bytes. Nothing is copied from a pool of bytes, so that a database cannot gain from
// compression or deduplication across records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "common/generators/bytes.hpp"
#include "common/generators/fill.hpp"
#include "common/generators/key_names.hpp"
#include "common/generators/rng.hpp"

namespace ycsbpy::values {

/// Number of random 64-bit words needed for `length` bytes.
[[nodiscard]] constexpr std::uint64_t uint64_count_for_bytes(std::uint64_t length) noexcept {
    return (length + 7) / 8;
}

/// Write exactly `length` random bytes from `rng` to `out`, and return a pointer past them.
[[gnu::always_inline]] inline char* fill_random(SplitMix64 rng, char* out, std::size_t length) noexcept {
    static const auto best = select_random_bytes_generator();
    return best(rng.state(), rng.state_increment(), out, length);
}

/// Write a verifiable field value of `length` bytes (`dataintegrity`), and return a pointer past it. The value depends
/// only on the key and the field name.
///
/// `as_go_ycsb` selects go-ycsb's hash, FNV-1a, instead of Java YCSB's signed String.hashCode. Java hashes UTF-16 units
/// and this function hashes bytes, which gives the same result for ASCII.
inline char* fill_deterministic(std::string_view key, std::string_view field, char* out, std::size_t length,
                                bool as_go_ycsb) noexcept {
    char* const end = out + length;
    std::uint64_t hash = as_go_ycsb ? kFnvBasis : 0;
    const auto append = [&](std::string_view text) {
        for (const char c : text) {
            if (out == end) {
                return;
            }
            *out++ = c;
            const auto byte = static_cast<unsigned char>(c);
            hash = as_go_ycsb ? (hash ^ byte) * kFnvPrime : static_cast<std::uint32_t>(hash * 31 + byte);
        }
    };
    append(key);
    append(":");
    append(field);
    while (out != end) {
        append(":");
        const bool negative = !as_go_ycsb && hash >> 31 != 0;
        const std::uint64_t magnitude = negative ? (std::uint64_t{1} << 32) - hash : hash;
        char digits[decimal::kBufferBytes];
        const char* const digits_end = decimal::DecimalDigits(magnitude).write(digits);
        append(negative ? "-" : "");
        append({digits, digits_end});
    }
    return end;
}

/// Whether a field has the expected value, which is computed from its key and name.
///
/// - `scratch`: a work buffer, whose size must be the expected length of the value.
/// - `as_go_ycsb`: accept go-ycsb's value in addition to Java YCSB's. Java's stays valid so that tables loaded by
///   ycsbpy's first release still pass.
[[nodiscard]] inline bool matches_deterministic_value(std::string_view value, std::string_view key,
                                                      std::string_view field, std::string& scratch,
                                                      bool as_go_ycsb) noexcept {
    fill_deterministic(key, field, scratch.data(), scratch.size(), as_go_ycsb);
    return value == scratch || (as_go_ycsb && matches_deterministic_value(value, key, field, scratch, false));
}

}  // namespace ycsbpy::values
