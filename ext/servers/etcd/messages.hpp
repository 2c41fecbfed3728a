// The messages of etcd's service KV. `ycsbpy/proto/etcdpb.proto` has the numbers of their fields.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "network/protobuf/wire.hpp"
#include "servers/worker/bytes.hpp"

namespace ycsbpy::etcd {

/// The methods of etcd's KV service. The values are the field numbers in `RequestOp` and `ResponseOp`.
enum class Method : std::uint8_t { range = 1, put = 2, delete_range = 3, txn = 4 };

// ---- requests

inline void append_field_header(std::string& out, std::uint32_t field, std::size_t size) {
    char head[16];
    out.append(head, kvproto::write_bytes_field_prefix(head, field, size));
}

inline void append_bytes_field(std::string& out, std::uint32_t field, std::string_view bytes) {
    append_field_header(out, field, bytes.size());
    out += bytes;
}

inline void append_varint_field(std::string& out, std::uint32_t field, std::uint64_t value) {
    char number[16];
    out.append(number, kvproto::write_integer_field(number, field, value));
}

/// Append a `RangeRequest`. Without `end`, it reads a single key.
inline void append_range(std::string& out, std::string_view key, bool is_serializable, std::string_view end = {},
                         std::uint64_t limit = 0) {
    append_bytes_field(out, 1, key);
    if (!end.empty()) {
        append_bytes_field(out, 2, end);
    }
    append_varint_field(out, 3, limit);
    append_varint_field(out, 7, is_serializable ? 1 : 0);
}

inline void append_put(std::string& out, std::string_view key, std::string_view value, bool ignores_lease = false) {
    append_bytes_field(out, 1, key);
    append_bytes_field(out, 2, value);
    append_varint_field(out, 6, ignores_lease ? 1 : 0);
}

inline void append_delete(std::string& out, std::string_view key) {
    append_bytes_field(out, 1, key);
}

/// Append an etcd transaction that puts the value only if the key exists. Its condition is "the key is missing", and
/// the put is in the else branch. So `succeeded` in the response means that nothing was written.
inline void append_put_if_key_exists(std::string& out, std::string_view key, std::string_view value) {
    const std::size_t put = kvproto::bytes_field_size(1, key.size()) + kvproto::bytes_field_size(2, value.size());
    append_field_header(out, 1, kvproto::bytes_field_size(3, key.size()));
    append_bytes_field(out, 3, key);
    append_field_header(out, 3, kvproto::bytes_field_size(2, put));
    append_field_header(out, 2, put);
    append_put(out, key, value);
}

/// Append one request to an unconditional transaction.
inline void append_to_txn(std::string& out, Method method, std::string_view request) {
    const auto field = static_cast<std::uint32_t>(method);
    append_field_header(out, 2, kvproto::bytes_field_size(field, request.size()));
    append_bytes_field(out, field, request);
}

// ---- responses; all functions throw `BadReply`

/// Call `use` for each occurrence of a field in a protobuf message.
template <class Use>
void for_each_field(std::string_view message, std::uint32_t number, kvproto::WireType type, Use&& use) {
    kvproto::Reader reader(message);
    for (kvproto::Field field; reader.next(field);) {
        if (field.number == number) {
            servers::expect(field.type == type, "a field has another type");
            use(field);
        }
    }
    servers::expect(reader.good(), "a message is not valid protobuf");
}

[[nodiscard]] inline std::string_view read_bytes_field(std::string_view message, std::uint32_t number) {
    std::string_view bytes;
    for_each_field(message, number, kvproto::WireType::bytes,
                   [&](const kvproto::Field& field) { bytes = field.bytes; });
    return bytes;
}

[[nodiscard]] inline std::uint64_t read_varint_field(std::string_view message, std::uint32_t number) {
    std::uint64_t value = 0;
    for_each_field(message, number, kvproto::WireType::varint,
                   [&](const kvproto::Field& field) { value = field.value; });
    return value;
}

[[nodiscard]] inline bool has_response_header(std::string_view response) {
    return !read_bytes_field(response, 1).empty();
}

/// Calls `use(key, value)` for each record of a `RangeResponse`.
template <class Use>
void for_each_record(std::string_view response, Use&& use) {
    for_each_field(response, 2, kvproto::WireType::bytes, [&](const kvproto::Field& pair) {
        use(read_bytes_field(pair.bytes, 1), read_bytes_field(pair.bytes, 5));
    });
}

[[nodiscard]] inline bool has_deleted_keys(std::string_view response) {
    return read_varint_field(response, 2) != 0;
}

[[nodiscard]] inline bool has_succeeded(std::string_view txn_response) {
    return read_varint_field(txn_response, 2) != 0;
}

/// Call `use(response)` for each response in a `TxnResponse`. Throws `BadReply` if one is not a response to `method`.
template <class Use>
void for_each_txn_response(std::string_view txn_response, Method method, Use&& use) {
    for_each_field(txn_response, 3, kvproto::WireType::bytes, [&](const kvproto::Field& each) {
        const std::string_view response = read_bytes_field(each.bytes, static_cast<std::uint32_t>(method));
        servers::expect(response.data() != nullptr, "a transaction has the response to another request");
        use(response);
    });
}

}  // namespace ycsbpy::etcd
