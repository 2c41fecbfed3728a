// Encodes and decodes the messages for timestamps from PD: pdpb.TsoRequest and pdpb.TsoResponse.
//
// A timestamp has the milliseconds since 1970 in its upper 46 bits, and a counter in the others. A response has the
// last of `count` consecutive timestamps.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "network/protobuf/wire.hpp"

namespace ycsbpy::kvproto {

inline constexpr unsigned kLogicalBits = 18;

[[nodiscard]] constexpr std::uint64_t timestamp_of_ms(std::uint64_t ms) noexcept {
    return ms << kLogicalBits;
}

struct TsoResponse {
    std::uint64_t last = 0;
    std::uint64_t count = 0;
    bool has_error = false;
};

[[nodiscard]] inline std::string encode_tso_request(std::uint64_t cluster_id, std::uint64_t count) {
    const std::size_t header = integer_field_size(1, cluster_id);
    std::string bytes(bytes_field_size(1, header) + integer_field_size(2, count), '\0');
    char* const out = write_integer_field(write_bytes_field_prefix(bytes.data(), 1, header), 1, cluster_id);
    write_integer_field(out, 2, count);
    return bytes;
}

[[nodiscard]] inline std::string encode_tso_response(std::uint64_t last, std::uint64_t count) {
    const std::uint64_t ms = last >> kLogicalBits;
    const std::uint64_t counter = last - timestamp_of_ms(ms);
    const std::size_t timestamp = integer_field_size(1, ms) + integer_field_size(2, counter);
    std::string bytes(integer_field_size(2, count) + bytes_field_size(3, timestamp), '\0');
    char* const out = write_integer_field(bytes.data(), 2, count);
    write_integer_field(write_integer_field(write_bytes_field_prefix(out, 3, timestamp), 1, ms), 2, counter);
    return bytes;
}

/// Decode a pdpb.TsoResponse. Returns false if it is invalid.
[[nodiscard]] inline bool read_tso_response(std::string_view message, TsoResponse& reported) noexcept {
    Reader reader(message);
    bool good = true;
    for (Field field; reader.next(field);) {
        if (field.number == 2 && field.type == WireType::varint) {
            reported.count = field.value;
        } else if (field.type == WireType::bytes && (field.number == 1 || field.number == 3)) {
            Reader inner(field.bytes);
            for (Field part; inner.next(part);) {
                if (field.number == 1) {
                    reported.has_error = reported.has_error || part.number == 2;
                } else if (part.number == 1) {
                    reported.last += timestamp_of_ms(part.value);
                } else if (part.number == 2) {
                    reported.last += part.value;
                }
            }
            good = inner.good() && good;
        }
    }
    return good && reader.good();
}

}  // namespace ycsbpy::kvproto
