// Encodes raw commands of a BatchCommandsRequest (tikvpb) one after another into a growing buffer. `transactions.hpp`
// has the transactional ones.
//
//     BatchCommandsRequest { repeated Request requests = 1; repeated uint64 request_ids = 2; }
//     Request { oneof cmd { RawGet = 13; RawPut = 15; RawDelete = 17; RawScan = 19; … } }
//
// The size of each command is computed first, so its length can be written before it, and values can be generated in
// place. The ids of all commands are appended last, as a packed field.
//
// The usual commands are flattened, so that their tags are constants. The engine is so large that the compiler would
// not inline even the smallest functions here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "network/http2/buffer.hpp"
#include "network/protobuf/wire.hpp"

namespace ycsbpy::kvproto {

/// The TiKV commands, numbered as in the `cmd` oneof of BatchCommands requests and responses.
enum class Command : std::uint32_t {
    kv_get = 1,
    kv_scan = 2,
    kv_prewrite = 3,
    kv_commit = 4,
    kv_batch_get = 7,
    kv_batch_rollback = 8,
    raw_get = 13,
    raw_batch_get = 14,
    raw_put = 15,
    raw_batch_put = 16,
    raw_delete = 17,
    raw_batch_delete = 18,
    raw_scan = 19,
    raw_delete_range = 20,
    raw_batch_scan = 21,
    kv_lock = 23,
    kv_unlock = 24,
    kv_heart_beat = 26,
    raw_coprocessor = 34,
    empty = 255,
    raw_swap = 256,  ///< not in the oneof; see `swap.hpp`
};

/// A key in two parts: the common prefix of the table, and the rest.
struct KeyWithTablePrefix {
    std::string_view prefix;
    std::string_view rest;

    [[nodiscard]] std::size_t size() const noexcept { return prefix.size() + rest.size(); }
    char* write(char* out) const noexcept {
        std::memcpy(out, prefix.data(), prefix.size());
        out += prefix.size();
        if (!rest.empty()) {
            std::memcpy(out, rest.data(), rest.size());
        }
        return out + rest.size();
    }
};

/// Options for all raw commands of a phase. An empty `cf` selects the default column family.
struct RawKvOptions {
    std::string_view cf;
    std::uint64_t ttl = 0;   ///< time to live of written values in seconds; 0: unlimited
    bool is_atomic = false;  ///< only for writes: they wait for a compare-and-swap of the same key
};

/// The options of a scan. A reverse scan goes from `start` (exclusive) down to `end` (inclusive).
struct ScanOptions {
    bool is_reverse = false;
    bool is_keys_only = false;
};

namespace commands {

/// Encoded size of a string field. Empty strings are not written and have size 0.
[[nodiscard]] constexpr std::size_t text_field_size(std::uint32_t field, std::string_view text) noexcept {
    return text.empty() ? 0 : bytes_field_size(field, text.size());
}

inline char* write_text_field(char* out, std::uint32_t field, std::string_view text) noexcept {
    return text.empty() ? out : write_bytes_field(out, field, text);
}

/// Append a command's header to a BatchCommandsRequest, and reserve `body` bytes after it. Returns a pointer to the
/// reserved bytes.
[[nodiscard]] inline char* begin_command(http2::Buffer& batch, Command command, std::size_t body) {
    const auto number = static_cast<std::uint32_t>(command);
    const std::size_t request = bytes_field_size(number, body);
    char* const out = reinterpret_cast<char*>(batch.extend(bytes_field_size(1, request)));
    return write_bytes_field_prefix(write_bytes_field_prefix(out, 1, request), number, body);
}

[[nodiscard]] inline std::size_t single_key_request_size(std::string_view context,
                                                         const KeyWithTablePrefix& key) noexcept {
    return bytes_field_size(1, context.size()) + bytes_field_size(2, key.size());
}

inline char* encode_single_key_request(char* out, std::string_view context, const KeyWithTablePrefix& key) noexcept {
    out = write_bytes_field(out, 1, context);
    return key.write(write_bytes_field_prefix(out, 2, key.size()));
}

/// Append a RawGet or RawDelete of one key.
[[gnu::flatten]] inline void raw_get_or_delete(http2::Buffer& batch, Command command, std::string_view context,
                                               const KeyWithTablePrefix& key, const RawKvOptions& options = {}) {
    const std::size_t size = single_key_request_size(context, key) + text_field_size(3, options.cf) +
                             integer_field_size(4, options.is_atomic);
    char* const out = encode_single_key_request(begin_command(batch, command, size), context, key);
    write_integer_field(write_text_field(out, 3, options.cf), 4, options.is_atomic);
}

/// Append a RawPut, and return where to write its value. The caller must write exactly `value_size` bytes before it
/// changes the batch again.
[[nodiscard, gnu::flatten]] inline char* raw_put(http2::Buffer& batch, std::string_view context,
                                                 const KeyWithTablePrefix& key, std::size_t value_size,
                                                 const RawKvOptions& options = {}) {
    const std::size_t size = single_key_request_size(context, key) + text_field_size(4, options.cf) +
                             integer_field_size(5, options.ttl) + integer_field_size(6, options.is_atomic) +
                             bytes_field_size(3, value_size);
    char* out = encode_single_key_request(begin_command(batch, Command::raw_put, size), context, key);
    out = write_integer_field(write_text_field(out, 4, options.cf), 5, options.ttl);
    return write_bytes_field_prefix(write_integer_field(out, 6, options.is_atomic), 3, value_size);
}

/// Append a RawScan request for at most `limit` keys from `start` (inclusive) to `end` (exclusive).
inline void raw_scan(http2::Buffer& batch, std::string_view context, const KeyWithTablePrefix& start,
                     std::uint64_t limit, std::string_view end, const RawKvOptions& options = {},
                     ScanOptions scan = {}) {
    const std::size_t size = single_key_request_size(context, start) + integer_field_size(3, limit) +
                             integer_field_size(4, scan.is_keys_only) + text_field_size(5, options.cf) +
                             integer_field_size(6, scan.is_reverse) + bytes_field_size(7, end.size());
    char* out = encode_single_key_request(begin_command(batch, Command::raw_scan, size), context, start);
    out = write_text_field(write_integer_field(out, 3, limit), 5, options.cf);
    out = write_integer_field(write_integer_field(out, 4, scan.is_keys_only), 6, scan.is_reverse);
    write_bytes_field(out, 7, end);
}

/// Append a RawBatchGet or RawBatchDelete request for `count` keys of one Region. `key_at(i)` returns the i-th key.
template <class KeyAt>
void raw_batch_get_or_delete(http2::Buffer& batch, Command command, std::string_view context, std::size_t count,
                             KeyAt&& key_at, const RawKvOptions& options = {}) {
    std::size_t size =
        bytes_field_size(1, context.size()) + text_field_size(3, options.cf) + integer_field_size(4, options.is_atomic);
    for (std::size_t i = 0; i < count; ++i) {
        size += bytes_field_size(2, key_at(i).size());
    }
    char* out = write_bytes_field(begin_command(batch, command, size), 1, context);
    for (std::size_t i = 0; i < count; ++i) {
        const KeyWithTablePrefix key = key_at(i);
        out = key.write(write_bytes_field_prefix(out, 2, key.size()));
    }
    write_integer_field(write_text_field(out, 3, options.cf), 4, options.is_atomic);
}

/// Append a RawBatchPut request for `count` keys of one Region. `write_value(i, out)` must write exactly
/// `value_size(i)` bytes, and return a pointer past them.
template <class KeyAt, class ValueSize, class WriteValue>
void raw_batch_put(http2::Buffer& batch, std::string_view context, std::size_t count, KeyAt&& key_at,
                   ValueSize&& value_size, WriteValue&& write_value, const RawKvOptions& options = {}) {
    const auto pair_size = [&](std::size_t i) {
        return bytes_field_size(2, key_at(i).size()) + bytes_field_size(3, value_size(i));
    };
    // Old servers read `ttl`, newer ones `ttls`. A single value in `ttls` applies to all pairs.
    const std::size_t ttls = options.ttl == 0 ? 0 : bytes_field_size(6, varint_size(options.ttl));
    std::size_t size = bytes_field_size(1, context.size()) + text_field_size(3, options.cf) +
                       integer_field_size(4, options.ttl) + integer_field_size(5, options.is_atomic) + ttls;
    for (std::size_t i = 0; i < count; ++i) {
        size += bytes_field_size(2, pair_size(i));
    }
    char* out = write_bytes_field(begin_command(batch, Command::raw_batch_put, size), 1, context);
    for (std::size_t i = 0; i < count; ++i) {
        const KeyWithTablePrefix key = key_at(i);
        out = write_bytes_field_prefix(out, 2, pair_size(i));
        out = key.write(write_bytes_field_prefix(out, 2, key.size()));
        out = write_value(i, write_bytes_field_prefix(out, 3, value_size(i)));
    }
    out = write_integer_field(write_text_field(out, 3, options.cf), 4, options.ttl);
    out = write_integer_field(out, 5, options.is_atomic);
    if (options.ttl != 0) {
        write_varint(write_bytes_field_prefix(out, 6, varint_size(options.ttl)), options.ttl);
    }
}

/// Finish a BatchCommandsRequest by appending the ids of its commands, in order.
inline void append_request_ids(http2::Buffer& batch, const std::vector<std::uint64_t>& ids) {
    std::size_t size = 0;
    for (const std::uint64_t id : ids) {
        size += varint_size(id);
    }
    char* out = reinterpret_cast<char*>(batch.extend(bytes_field_size(2, size)));
    out = write_bytes_field_prefix(out, 2, size);
    for (const std::uint64_t id : ids) {
        out = write_varint(out, id);
    }
}

}  // namespace commands

}  // namespace ycsbpy::kvproto
