// Writes the requests of transactions. Values are generated directly in the send buffer, as for the raw commands.
//
// Other TiKV clients fetch a second timestamp from PD before a prewrite, for linearizability. By default, ycsbpy does
// not: the fresh `start_ts` already orders an operation after all transactions that ended before it began.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "network/http2/buffer.hpp"
#include "tikv/kvproto/pessimistic.hpp"
#include "tikv/kvproto/timestamps.hpp"
#include "tikv/kvproto/transactions.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/batch.hpp"
#include "tikv/worker/call_writer.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/command_writer.hpp"
#include "tikv/worker/shared.hpp"

namespace ycsbpy::engine {

/// The state of one client's transaction, shared by its requests to all Regions.
struct Transaction {
    std::uint64_t start_ts = 0;
    std::uint64_t commit_ts = 0;
    std::uint64_t for_update_ts = 0;     ///< timestamp of the latest pessimistic lock; 0: there is none
    std::uint64_t latest_ts = 0;         ///< taken before the prewrite, with `txn.timestamps=2`
    std::uint64_t heartbeat_ttl_ms = 0;  ///< if not 0, only send a heartbeat with this TTL for the primary lock
    std::string resolved_lock_fields;    ///< `resolved_locks` and `committed_locks`, encoded as fields of a Context
    std::vector<std::uint32_t> rows;     ///< for a batch: the rows to write, one for each key
    std::size_t primary = 0;             ///< index of the primary key in `rows`
    std::size_t locking = 0;             ///< number of keys in the current request for pessimistic locks
    std::vector<std::string> keys;       ///< the keys to commit, or to roll back
    std::vector<std::string> secondary_keys;  ///< secondary keys to commit after `keys`, which include the primary
    std::uint32_t retry_count = 0;            ///< retries of the whole transaction
    bool has_locks = false;                   ///< a prewrite has succeeded
    bool needs_two_phase_commit = false;      ///< a store has rejected one-phase commit and async commit
    bool prewrite_may_commit = false;         ///< a prewrite was sent that can commit without another request
    bool is_committed = false;                ///< committed by one-phase commit
    bool may_be_committed = false;            ///< a prewrite whose response was lost may have committed it
    bool is_resolving_status = false;         ///< the control plane is resolving whether it was committed
    bool is_background = false;               ///< commits or rolls back keys in the background
};

class TxnRequestEncoder {
  public:
    TxnRequestEncoder(const TikvPhasePlan& plan, const CommandWriter& rows) : _plan(plan), _rows(rows) {}

    /// Encode the read, scan or prewrite of an operation that is not a batch.
    void write(const Client& client, Transaction& txn, http2::Buffer& out, const tikv::CachedRegion& region) {
        namespace commands = kvproto::commands;
        const std::string_view context = context_with_resolved_locks(region.rpc_context(), txn);
        const kvproto::KeyWithTablePrefix key{_plan.key_prefix, client.key};
        switch (client.stage) {
            case RequestType::read:
            case RequestType::read_for_update:
                commands::kv_get(out, context, key, txn.start_ts);
                break;
            case RequestType::scan:
                if (const KeyValueCall* const call = client.call) {
                    commands::kv_scan(out, context, scan_start_key(*call), scan_page_limit(*call), call->bound,
                                      txn.start_ts, {call->is_reverse, call->is_keys_only});
                    break;
                }
                commands::kv_scan(out, context, {client.key, {}}, client.scan_request_limit(),
                                  scan_end_key_in_region(region), txn.start_ts);
                break;
            case RequestType::write:
                _rows.write_value(client, [&](std::size_t size) {
                    return encode_single_key_prewrite(client, txn, out, context, kvproto::MutationOp::put, size);
                });
                break;
            case RequestType::remove:
                encode_single_key_prewrite(client, txn, out, context, kvproto::MutationOp::remove, 0);
                break;
            case RequestType::commit:  // see `encode_txn_control_request`
            case RequestType::lock:    // see `PessimisticLocks`
                break;
        }
    }

    /// Encode a batch get or a prewrite for the rows of a batch that are in one Region. `start_ns` is when the batch
    /// began.
    void write_sub_batch(const Client& sub_batch, const Batch& batch, Transaction& txn, std::int64_t start_ns,
                         http2::Buffer& out, std::string_view region_context) {
        const std::string_view context = context_with_resolved_locks(region_context, txn);
        const auto key_of = [&](std::uint32_t row) {
            return kvproto::KeyWithTablePrefix{_plan.key_prefix, batch.rows[row].key};
        };
        const auto key = [&](std::size_t i) { return key_of(sub_batch.rows[i]); };
        const std::size_t count = sub_batch.rows.size();
        if (!sub_batch.is_write_request()) {
            kvproto::commands::kv_batch_get(out, context, count, key, txn.start_ts);
            return;
        }
        const bool has_all_keys = count == txn.rows.size();
        const kvproto::PrewriteOptions prewrite =
            make_prewrite_options(txn, key_of(txn.rows[txn.primary]), sub_batch.sent_ns - start_ns, count, has_all_keys,
                                  txn.rows.size() <= kMaxAsyncCommitKeys);
        const bool has_primary = std::ranges::binary_search(sub_batch.rows, txn.rows[txn.primary]);
        const std::size_t secondaries = prewrite.may_commit_async && has_primary ? txn.rows.size() - 1 : 0;
        const auto secondary = [&](std::size_t i) { return key_of(txn.rows[i < txn.primary ? i : i + 1]); };
        const auto write = [&](auto&& op, auto&& size, auto&& value) {
            kvproto::commands::kv_prewrite(out, context, prewrite, op, count, key, size, value, secondaries, secondary);
        };
        if (sub_batch.call != nullptr) {
            const auto row = [&](std::size_t i) -> const KeyValueRow& {
                return sub_batch.call->row_buffer[sub_batch.rows[i]];
            };
            write([&](std::size_t i) { return static_cast<kvproto::MutationOp>(row(i).change); },
                  [&](std::size_t i) { return row(i).value.size(); },
                  [&](std::size_t i, char* destination) { return std::ranges::copy(row(i).value, destination).out; });
        } else if (sub_batch.stage == RequestType::remove) {
            write(ConstantOp{kvproto::MutationOp::remove}, kNoSize, kNoValue);
        } else {
            _rows.encode_batch_row_values(sub_batch, batch, [&](auto&& size, auto&& value) {
                write(ConstantOp{kvproto::MutationOp::put}, size, value);
            });
        }
    }

    /// Encode the request that commits a transaction's keys, rolls them back, or extends their locks with a heartbeat.
    static void encode_txn_control_request(const Transaction& txn, http2::Buffer& out, std::string_view context) {
        if (txn.heartbeat_ttl_ms != 0) {
            return kvproto::commands::kv_heart_beat(out, context, txn.keys.front(), txn.start_ts, txn.heartbeat_ttl_ms);
        }
        if (txn.commit_ts == 0 && txn.for_update_ts != 0) {
            return kvproto::commands::kv_unlock(out, context, txn.start_ts, txn.for_update_ts, txn.keys);
        }
        kvproto::commands::kv_commit_or_rollback(
            out, context, txn.start_ts, txn.commit_ts, txn.keys.size(),
            [&](std::size_t i) { return kvproto::KeyWithTablePrefix{txn.keys[i], {}}; });
    }

  private:
    static constexpr std::uint64_t kLockTtlMs = 3000;  ///< lock TTL, after which other transactions may remove the lock
    static constexpr std::uint64_t kLargeTxnLockTtlMs = 20'000;
    /// How far in the future a store may choose the timestamp of an async or one-phase commit.
    static constexpr std::uint64_t kMaxCommitTsAheadMs = 2000;
    /// The maximum number of keys in an async commit. It is limited because the primary lock must list all keys.
    static constexpr std::size_t kMaxAsyncCommitKeys = 256;
    static constexpr auto kNoSize = [](std::size_t) { return std::size_t{0}; };
    static constexpr auto kNoValue = [](std::size_t, char* out) { return out; };

    struct ConstantOp {
        kvproto::MutationOp op;
        kvproto::MutationOp operator()(std::size_t) const noexcept { return op; }
    };

    /// Encode a prewrite request for one key. Returns the address at which the caller must write the `size` bytes of
    /// the value.
    [[gnu::flatten]] char* encode_single_key_prewrite(const Client& client, Transaction& txn, http2::Buffer& out,
                                                      std::string_view context, kvproto::MutationOp op,
                                                      std::size_t size) const {
        const kvproto::KeyWithTablePrefix key{_plan.key_prefix, client.key};
        const kvproto::PrewriteOptions prewrite =
            make_prewrite_options(txn, key, client.sent_ns - client.start_ns, 1, true, true);
        char* value = nullptr;
        kvproto::commands::kv_prewrite(
            out, context, prewrite, ConstantOp{op}, 1, [&](std::size_t) { return key; },
            [&](std::size_t) { return size; },
            [&](std::size_t, char* destination) {
                value = destination;
                return destination + size;
            },
            0, [&](std::size_t) { return key; });
        return value;
    }

    /// Build the parameters of a prewrite request, including the commit protocols that TiKV may use.
    ///
    /// - `age_ns`: the time since the operation began, which is added to the lock TTL.
    /// - `has_all_keys`: whether the request has all keys of the transaction, as a one-phase commit requires.
    /// - `is_small`: whether the transaction is small enough for an async commit.
    [[nodiscard]] kvproto::PrewriteOptions make_prewrite_options(Transaction& txn,
                                                                 const kvproto::KeyWithTablePrefix& primary,
                                                                 std::int64_t age_ns, std::size_t count,
                                                                 bool has_all_keys, bool is_small) const noexcept {
        const std::uint64_t age_ms = static_cast<std::uint64_t>(age_ns) / 1'000'000;
        kvproto::PrewriteOptions prewrite{
            primary, txn.start_ts, age_ms + (is_small ? kLockTtlMs : kLargeTxnLockTtlMs), count, 0, false, false};
        prewrite.for_update_ts = txn.for_update_ts;
        prewrite.latest_ts = txn.latest_ts;
        prewrite.may_commit_async = _plan.transactions.async_commit && !txn.needs_two_phase_commit && is_small;
        prewrite.try_one_pc = _plan.transactions.one_pc && !txn.needs_two_phase_commit && has_all_keys;
        if (prewrite.may_commit_async || prewrite.try_one_pc) {
            prewrite.max_commit_ts = txn.start_ts + kvproto::timestamp_of_ms(age_ms + kMaxCommitTsAheadMs);
            txn.prewrite_may_commit = true;
        }
        return prewrite;
    }

    /// The end key of a scan request. Stores reject a transactional scan that goes beyond its Region.
    [[nodiscard]] std::string_view scan_end_key_in_region(const tikv::CachedRegion& region) const noexcept {
        return region.end_key().empty() ? _plan.key_end : std::min<std::string_view>(region.end_key(), _plan.key_end);
    }

    /// Return an encoded kvrpcpb.Context, extended by the locks that the transaction has resolved. TiKV then does not
    /// block the request on those locks again.
    [[nodiscard]] std::string_view context_with_resolved_locks(std::string_view context, const Transaction& txn) {
        return txn.resolved_lock_fields.empty() ? context : _context.assign(context).append(txn.resolved_lock_fields);
    }

    const TikvPhasePlan& _plan;
    const CommandWriter& _rows;
    std::string _context;
};

}  // namespace ycsbpy::engine
