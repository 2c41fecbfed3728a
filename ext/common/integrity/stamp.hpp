// The stamp of a row, with `dataintegrity=strict`: who wrote it, for which record, and a checksum.
//
// It replaces the first 32 bytes of the row's first field. The checksum covers the whole row, so a changed byte is
// found. The key follows from the number of the record, so a value that belongs to another key is found too.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <stdexcept>
#include <string_view>

#include "common/generators/bytes.hpp"
#include "common/generators/rng.hpp"
#include "common/generators/row_codec.hpp"

namespace ycsbpy::integrity {

/// The header that is embedded in a row to identify the write that produced it.
struct IntegrityHeader {
    std::uint64_t writer = 0;  ///< a random number for each command that writes
    std::uint64_t record = 0;
    std::uint64_t number = 0;  ///< the write's sequence number; see `make_write_id`

    [[nodiscard]] bool operator==(const IntegrityHeader&) const = default;
};

inline constexpr std::size_t kIntegrityHeaderBytes = 32;

/// Combine an operation's number and its phase into a write id that is unique within one ycsbpy command.
[[nodiscard]] constexpr std::uint64_t make_write_id(std::uint64_t operation, PhaseKind phase_kind) noexcept {
    return operation << 2 | static_cast<std::uint64_t>(phase_kind);
}

/// A 64-bit checksum. It detects every corruption within one aligned word, and misses other corruption with a
/// probability of 2^-64. Four words are processed in parallel to hide the latency of multiplication.
class Checksum {
  public:
    void add(std::string_view text) noexcept {
        Lanes lanes = _lanes;  // a copy, which stays in registers
        const char* at = text.data();
        std::size_t left = text.size();
        for (; left >= sizeof(Lanes); left -= sizeof(Lanes), at += sizeof(Lanes)) {
            lanes.add(at);
        }
        std::array<char, sizeof(Lanes)> rest{};
        std::memcpy(rest.data(), at, left);
        lanes.add(rest.data());
        lanes.a = mix_word(lanes.a, text.size());
        _lanes = lanes;
    }

    [[nodiscard]] std::uint64_t value() const noexcept {
        return mix64(mix64(mix64(mix64(_lanes.a) ^ _lanes.b) ^ _lanes.c) ^ _lanes.d);
    }

  private:
    [[nodiscard]] static std::uint64_t mix_word(std::uint64_t lane, std::uint64_t word) noexcept {
        return std::rotl((lane ^ word) * 0xBF58476D1CE4E5B9, 29);
    }

    /// The checksum's four accumulators. They are not an array, because compilers would then use slower vector
    /// instructions.
    struct Lanes {
        std::uint64_t a = 1;
        std::uint64_t b = 2;
        std::uint64_t c = 3;
        std::uint64_t d = 4;

        void add(const char* block) noexcept {
            a = mix_word(a, bytes::load64(block));
            b = mix_word(b, bytes::load64(block + 8));
            c = mix_word(c, bytes::load64(block + 16));
            d = mix_word(d, bytes::load64(block + 24));
        }
    };

    Lanes _lanes;
};

namespace detail {

/// Find the integrity header (write id and checksum) at the start of a row's first field. Returns null if the field is
/// too short for one. Throws std::invalid_argument if the field cannot be decoded.
[[nodiscard]] inline const char* find_integrity_header(std::string_view row) {
    row::Reader reader({reinterpret_cast<const unsigned char*>(row.data()), row.size()});
    if (reader.done()) {
        return nullptr;
    }
    const row::DecodedField first = reader.next();
    return first.value.size() < kIntegrityHeaderBytes ? nullptr : reinterpret_cast<const char*>(first.value.data());
}

[[nodiscard]] inline std::uint64_t checksum(std::string_view row, const char* stamp) noexcept {
    const char* const address = stamp + kIntegrityHeaderBytes - 8;  // the checksum itself does not count
    Checksum sum;
    sum.add({row.data(), address});
    sum.add({address + 8, row.data() + row.size()});
    return sum.value();
}

}  // namespace detail

/// Embed a header in an encoded row, so that a later read can detect stale or corrupt data.
///
/// The header identifies the write and has the row's checksum. It replaces the start of the first field's value, which
/// must have at least `kIntegrityHeaderBytes` bytes.
inline void write_integrity_header(const IntegrityHeader& stamp, char* row, std::size_t size) {
    const std::string_view whole{row, size};
    char* const address = row + (detail::find_integrity_header(whole) - row);
    bytes::store64(address, stamp.writer);
    bytes::store64(address + 8, stamp.record);
    bytes::store64(address + 16, stamp.number);
    bytes::store64(address + 24, detail::checksum(whole, address));
}

/// Read the header that identifies which write produced a row. Returns nothing if the header is missing or the row's
/// checksum does not match.
[[nodiscard]] inline std::optional<IntegrityHeader> read_integrity_header(std::string_view value) {
    const char* address = nullptr;
    try {
        address = detail::find_integrity_header(value);
    } catch (const std::invalid_argument&) {  // not a row
    }
    if (address == nullptr || bytes::load64(address + 24) != detail::checksum(value, address)) {
        return std::nullopt;
    }
    return IntegrityHeader{bytes::load64(address), bytes::load64(address + 8), bytes::load64(address + 16)};
}

}  // namespace ycsbpy::integrity
