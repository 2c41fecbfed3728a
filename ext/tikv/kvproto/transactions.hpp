// Encodes the transactional commands of a BatchCommandsRequest, and decodes their errors and results.
//
// All lengths are computed first, as for the raw commands (`commands.hpp`). Fields are written in any order that puts
// generated values last, which protobuf allows.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "network/protobuf/wire.hpp"
#include "tikv/kvproto/commands.hpp"

namespace ycsbpy::kvproto {

/// The change that a prewrite makes to a key. The values match kvrpcpb.Op.
enum class MutationOp : std::uint8_t { put = 0, remove = 1, lock = 2 };

/// The parameters that all prewrites of one transaction share, including the allowed commit protocols.
struct PrewriteOptions {
    KeyWithTablePrefix primary;
    std::uint64_t start_ts = 0;
    std::uint64_t lock_ttl_ms = 0;
    std::uint64_t keys_in_region = 0;
    std::uint64_t max_commit_ts = 0;  ///< 0: no limit
    bool may_commit_async = false;
    bool try_one_pc = false;          ///< one-phase commit
    std::uint64_t for_update_ts = 0;  ///< not 0: all keys have pessimistic locks
    std::uint64_t latest_ts = 0;      ///< the commit must be later than this
};

namespace commands {

/// Append a KvGet request that reads a key at the timestamp `version`.
[[gnu::flatten]] inline void kv_get(http2::Buffer& batch, std::string_view context, const KeyWithTablePrefix& key,
                                    std::uint64_t version) {
    const std::size_t size = single_key_request_size(context, key) + integer_field_size(3, version);
    write_integer_field(encode_single_key_request(begin_command(batch, Command::kv_get, size), context, key), 3,
                        version);
}

/// Append a KvScan request that reads at most `limit` keys in [start, end) at the timestamp `version`.
inline void kv_scan(http2::Buffer& batch, std::string_view context, const KeyWithTablePrefix& start,
                    std::uint64_t limit, std::string_view end, std::uint64_t version, ScanOptions scan = {}) {
    const std::size_t size = single_key_request_size(context, start) + integer_field_size(3, limit) +
                             integer_field_size(4, version) + integer_field_size(5, scan.is_keys_only) +
                             integer_field_size(6, scan.is_reverse) + bytes_field_size(7, end.size());
    char* out = encode_single_key_request(begin_command(batch, Command::kv_scan, size), context, start);
    out = write_integer_field(write_integer_field(out, 3, limit), 4, version);
    out = write_integer_field(write_integer_field(out, 5, scan.is_keys_only), 6, scan.is_reverse);
    write_bytes_field(out, 7, end);
}

/// Append a KvBatchGet request that reads `count` keys of one Region at the timestamp `version`. `key_at(i)` returns
/// the i-th key.
template <class KeyAt>
void kv_batch_get(http2::Buffer& batch, std::string_view context, std::size_t count, KeyAt&& key_at,
                  std::uint64_t version) {
    std::size_t size = bytes_field_size(1, context.size()) + integer_field_size(3, version);
    for (std::size_t i = 0; i < count; ++i) {
        size += bytes_field_size(2, key_at(i).size());
    }
    char* out = write_bytes_field(begin_command(batch, Command::kv_batch_get, size), 1, context);
    for (std::size_t i = 0; i < count; ++i) {
        const KeyWithTablePrefix key = key_at(i);
        out = key.write(write_bytes_field_prefix(out, 2, key.size()));
    }
    write_integer_field(out, 3, version);
}

/// Append a KvPrewrite request for `count` keys of one Region.
///
/// - `op_at(i)`, `key_at(i)`: return the type and the key of mutation i.
/// - `value_size(i)`, `write_value(i, out)`: measure and write the value, if mutation i is a put.
/// - `secondaries`, `secondary_at(i)`: the number of the transaction's non-primary keys, and the i-th such key. An
///   async commit must list these keys in the primary lock.
template <class OpAt, class KeyAt, class ValueSize, class WriteValue, class SecondaryAt>
void kv_prewrite(http2::Buffer& batch, std::string_view context, const PrewriteOptions& prewrite, OpAt&& op_at,
                 std::size_t count, KeyAt&& key_at, ValueSize&& value_size, WriteValue&& write_value,
                 std::size_t secondaries, SecondaryAt&& secondary_at) {
    const auto is_put = [&](std::size_t i) { return op_at(i) == MutationOp::put; };
    const auto op_number = [&](std::size_t i) { return static_cast<std::uint64_t>(op_at(i)); };
    const std::uint64_t min_commit_ts = std::max({prewrite.start_ts, prewrite.for_update_ts, prewrite.latest_ts}) + 1;
    const auto mutation_size = [&](std::size_t i) {
        return integer_field_size(1, op_number(i)) + bytes_field_size(2, key_at(i).size()) +
               (is_put(i) ? bytes_field_size(3, value_size(i)) : 0);
    };
    std::size_t size = bytes_field_size(1, context.size()) + bytes_field_size(3, prewrite.primary.size()) +
                       integer_field_size(4, prewrite.start_ts) + integer_field_size(5, prewrite.lock_ttl_ms) +
                       integer_field_size(8, prewrite.keys_in_region) + integer_field_size(10, min_commit_ts) +
                       integer_field_size(11, static_cast<std::uint64_t>(prewrite.may_commit_async)) +
                       integer_field_size(13, static_cast<std::uint64_t>(prewrite.try_one_pc)) +
                       integer_field_size(14, prewrite.max_commit_ts);
    for (std::size_t i = 0; i < secondaries; ++i) {
        size += bytes_field_size(12, secondary_at(i).size());
    }
    for (std::size_t i = 0; i < count; ++i) {
        size += bytes_field_size(2, mutation_size(i));
    }
    if (prewrite.for_update_ts != 0) {
        size += bytes_field_size(7, count) + integer_field_size(9, prewrite.for_update_ts);
    }
    char* out = write_bytes_field(begin_command(batch, Command::kv_prewrite, size), 1, context);
    if (prewrite.for_update_ts != 0) {
        constexpr char kMustBeLocked = 1;
        out = std::fill_n(write_bytes_field_prefix(out, 7, count), count, kMustBeLocked);
        out = write_integer_field(out, 9, prewrite.for_update_ts);
    }
    out = prewrite.primary.write(write_bytes_field_prefix(out, 3, prewrite.primary.size()));
    out = write_integer_field(write_integer_field(out, 4, prewrite.start_ts), 5, prewrite.lock_ttl_ms);
    out = write_integer_field(out, 8, prewrite.keys_in_region);
    out = write_integer_field(out, 10, min_commit_ts);
    out = write_integer_field(out, 11, static_cast<std::uint64_t>(prewrite.may_commit_async));
    out = write_integer_field(out, 13, static_cast<std::uint64_t>(prewrite.try_one_pc));
    out = write_integer_field(out, 14, prewrite.max_commit_ts);
    for (std::size_t i = 0; i < secondaries; ++i) {
        const KeyWithTablePrefix key = secondary_at(i);
        out = key.write(write_bytes_field_prefix(out, 12, key.size()));
    }
    for (std::size_t i = 0; i < count; ++i) {
        const KeyWithTablePrefix key = key_at(i);
        out = write_integer_field(write_bytes_field_prefix(out, 2, mutation_size(i)), 1, op_number(i));
        out = key.write(write_bytes_field_prefix(out, 2, key.size()));
        if (is_put(i)) {
            out = write_value(i, write_bytes_field_prefix(out, 3, value_size(i)));
        }
    }
}

/// Append a request that commits `count` keys of one Region at `commit_ts`. If `commit_ts` is 0, append a rollback.
template <class KeyAt>
void kv_commit_or_rollback(http2::Buffer& batch, std::string_view context, std::uint64_t start_ts,
                           std::uint64_t commit_ts, std::size_t count, KeyAt&& key_at) {
    std::size_t size =
        bytes_field_size(1, context.size()) + integer_field_size(2, start_ts) + integer_field_size(4, commit_ts);
    for (std::size_t i = 0; i < count; ++i) {
        size += bytes_field_size(3, key_at(i).size());
    }
    const Command command = commit_ts == 0 ? Command::kv_batch_rollback : Command::kv_commit;
    char* out = write_bytes_field(begin_command(batch, command, size), 1, context);
    out = write_integer_field(write_integer_field(out, 2, start_ts), 4, commit_ts);
    for (std::size_t i = 0; i < count; ++i) {
        const KeyWithTablePrefix key = key_at(i);
        out = key.write(write_bytes_field_prefix(out, 3, key.size()));
    }
}

}  // namespace commands

/// The types of transactional error, numbered like the fields of kvrpcpb.KeyError.
enum class KeyErrorKind : std::uint8_t {
    unknown = 0,
    locked = 1,
    retryable = 2,
    abort = 3,
    conflict = 4,
    already_exist = 5,
    deadlock = 6,
    commit_ts_expired = 7,
    txn_not_found = 8,
    commit_ts_too_large = 9,
    assertion_failed = 10,
    primary_mismatch = 11,
    txn_lock_not_found = 12,
};

/// The error name to report for each `KeyErrorKind`.
inline constexpr std::array<std::string_view, 13> kKeyErrorNames{
    "key_error",   "locked",      "txn_aborted",       "txn_aborted",   "write_conflict",
    "key_exists",  "deadlock",    "commit_ts_expired", "txn_not_found", "commit_ts_too_large",
    "txn_aborted", "txn_aborted", "txn_aborted",
};

struct KeyError {
    KeyErrorKind kind = KeyErrorKind::unknown;
    std::string_view body;      ///< encoded details, such as a kvrpcpb.LockInfo; text for `retryable` and `abort`
    std::uint64_t lock_ts = 0;  ///< for `locked`: the start timestamp of the lock's transaction
};

/// Decode a kvrpcpb.KeyError. Returns false if it is invalid.
[[nodiscard]] inline bool read_key_error(std::string_view bytes, KeyError& error) noexcept {
    Reader reader(bytes);
    for (Field field; reader.next(field);) {
        if (field.type == WireType::bytes && field.number < kKeyErrorNames.size()) {
            error.kind = static_cast<KeyErrorKind>(field.number);
            error.body = field.bytes;
        }
    }
    if (error.kind != KeyErrorKind::locked) {
        return reader.good();
    }
    Reader lock(error.body);
    for (Field field; lock.next(field);) {
        if (field.number == 2 && field.type == WireType::varint) {
            error.lock_ts = field.value;
        }
    }
    return reader.good() && lock.good();
}

/// The result of a successful prewrite. A non-zero timestamp means that TiKV accepted an async or a one-phase commit.
/// If it accepted neither, the transaction needs a normal two-phase commit.
struct PrewriteResult {
    std::uint64_t min_commit_ts = 0;     ///< async commit
    std::uint64_t one_pc_commit_ts = 0;  ///< already committed
};

[[nodiscard, gnu::flatten]] inline PrewriteResult read_prewrite_result(std::string_view body) noexcept {
    PrewriteResult prewritten;
    Reader reader(body);
    for (Field field; reader.next(field);) {
        if (field.type == WireType::varint && field.number == 3) {
            prewritten.min_commit_ts = field.value;
        } else if (field.type == WireType::varint && field.number == 4) {
            prewritten.one_pc_commit_ts = field.value;
        }
    }
    return prewritten;
}

}  // namespace ycsbpy::kvproto
