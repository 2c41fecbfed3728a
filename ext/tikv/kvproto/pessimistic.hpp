// Encodes the commands for pessimistic locks, and decodes the values that locking returns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "network/http2/buffer.hpp"
#include "network/protobuf/wire.hpp"
#include "tikv/kvproto/commands.hpp"

namespace ycsbpy::kvproto {

struct LockOptions {
    std::string_view primary;
    std::uint64_t start_ts = 0;
    std::uint64_t for_update_ts = 0;
    std::uint64_t lock_ttl_ms = 0;
    bool is_first = false;  ///< the transaction has no lock yet, so it cannot be part of a deadlock
    bool returns_values = false;
};

namespace commands {

/// Append a PessimisticLock request for `count` keys of one Region. The store's default lock wait timeout applies.
template <class KeyAt>
void kv_lock(http2::Buffer& batch, std::string_view context, const LockOptions& locking, std::size_t count,
             KeyAt&& key_at) {
    constexpr std::uint64_t kPessimisticLock = 5;
    const auto mutation_size = [&](std::size_t i) {
        return integer_field_size(1, kPessimisticLock) + bytes_field_size(2, key_at(i).size());
    };
    std::size_t size = bytes_field_size(1, context.size()) + bytes_field_size(3, locking.primary.size()) +
                       integer_field_size(4, locking.start_ts) + integer_field_size(5, locking.lock_ttl_ms) +
                       integer_field_size(6, locking.for_update_ts) + integer_field_size(7, locking.is_first) +
                       integer_field_size(10, locking.returns_values) +
                       integer_field_size(11, locking.for_update_ts + 1);
    for (std::size_t i = 0; i < count; ++i) {
        size += bytes_field_size(2, mutation_size(i));
    }
    char* out = write_bytes_field(begin_command(batch, Command::kv_lock, size), 1, context);
    for (std::size_t i = 0; i < count; ++i) {
        out = write_integer_field(write_bytes_field_prefix(out, 2, mutation_size(i)), 1, kPessimisticLock);
        out = write_bytes_field(out, 2, key_at(i));
    }
    out = write_integer_field(write_bytes_field(out, 3, locking.primary), 4, locking.start_ts);
    out = write_integer_field(write_integer_field(out, 5, locking.lock_ttl_ms), 6, locking.for_update_ts);
    out = write_integer_field(write_integer_field(out, 7, locking.is_first), 10, locking.returns_values);
    write_integer_field(out, 11, locking.for_update_ts + 1);  // min_commit_ts
}

/// Append a PessimisticRollback request, which releases locks in one Region. Unlike BatchRollback, it writes no
/// rollback record.
inline void kv_unlock(http2::Buffer& batch, std::string_view context, std::uint64_t start_ts,
                      std::uint64_t for_update_ts, std::span<const std::string> keys) {
    std::size_t size =
        bytes_field_size(1, context.size()) + integer_field_size(2, start_ts) + integer_field_size(3, for_update_ts);
    for (const std::string& key : keys) {
        size += bytes_field_size(4, key.size());
    }
    char* out = write_bytes_field(begin_command(batch, Command::kv_unlock, size), 1, context);
    out = write_integer_field(write_integer_field(out, 2, start_ts), 3, for_update_ts);
    for (const std::string& key : keys) {
        out = write_bytes_field(out, 4, key);
    }
}

/// Append a TxnHeartBeat, which extends the primary lock to `lock_ttl_ms` after the transaction's start.
inline void kv_heart_beat(http2::Buffer& batch, std::string_view context, std::string_view primary,
                          std::uint64_t start_ts, std::uint64_t lock_ttl_ms) {
    const std::size_t size = bytes_field_size(1, context.size()) + bytes_field_size(2, primary.size()) +
                             integer_field_size(3, start_ts) + integer_field_size(4, lock_ttl_ms);
    char* const out = write_bytes_field(begin_command(batch, Command::kv_heart_beat, size), 1, context);
    write_integer_field(write_integer_field(write_bytes_field(out, 2, primary), 3, start_ts), 4, lock_ttl_ms);
}

}  // namespace commands

/// Decode the values of the locked keys from a PessimisticLockResponse. Result i is stored in `row_at(i)`. Returns
/// false unless the response has exactly `count` complete results.
template <class RowAt>
[[nodiscard]] bool read_locked_values(std::string_view body, std::size_t count, RowAt&& row_at) {
    std::size_t values = 0;
    std::size_t flags = 0;
    const auto flag = [&](std::uint64_t not_found) {
        if (flags++ < count) {
            row_at(flags - 1).exists = not_found == 0;
        }
    };
    Reader reader(body);
    for (Field field; reader.next(field);) {
        if (field.number == 5 && field.type == WireType::bytes && values++ < count) {
            row_at(values - 1).value = field.bytes;
        } else if (field.number == 6 && field.type == WireType::varint) {
            flag(field.value);
        } else if (field.number == 6 && field.type == WireType::bytes) {
            for (Reader packed(field.bytes); !packed.done();) {
                flag(packed.varint());
            }
        }
    }
    return values == count && flags == count;
}

}  // namespace ycsbpy::kvproto
