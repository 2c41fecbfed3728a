// Encodes a RawCASRequest and decodes its response. BatchCommands has no such command, so it is a gRPC call of its own.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "network/http2/buffer.hpp"
#include "network/protobuf/wire.hpp"
#include "tikv/kvproto/commands.hpp"

namespace ycsbpy::kvproto {

inline constexpr std::string_view kSwapPath = "/tikvpb.Tikv/RawCompareAndSwap";

/// Append a RawCASRequest. `expected` is null if the key must be absent.
inline void write_cas_request(http2::Buffer& message, std::string_view context, const KeyWithTablePrefix& key,
                              const std::string* expected, std::string_view value, const RawKvOptions& options) {
    const std::size_t size = commands::single_key_request_size(context, key) + bytes_field_size(3, value.size()) +
                             (expected == nullptr ? integer_field_size(4, 1) : bytes_field_size(5, expected->size())) +
                             commands::text_field_size(6, options.cf) + integer_field_size(7, options.ttl);
    char* out = commands::encode_single_key_request(reinterpret_cast<char*>(message.extend(size)), context, key);
    out = write_bytes_field(out, 3, value);
    out = expected == nullptr ? write_integer_field(out, 4, 1) : write_bytes_field(out, 5, *expected);
    write_integer_field(commands::write_text_field(out, 6, options.cf), 7, options.ttl);
}

struct CasResult {
    bool has_swapped = false;
    bool was_absent = false;
    std::string_view before;
};

[[nodiscard]] inline CasResult read_cas_result(std::string_view body) noexcept {
    CasResult swapped;
    Reader reader(body);
    for (Field field; reader.next(field);) {
        if (field.type == WireType::varint && field.number == 3) {
            swapped.has_swapped = field.value != 0;
        } else if (field.type == WireType::varint && field.number == 4) {
            swapped.was_absent = field.value != 0;
        } else if (field.type == WireType::bytes && field.number == 5) {
            swapped.before = field.bytes;
        }
    }
    return swapped;
}

}  // namespace ycsbpy::kvproto
