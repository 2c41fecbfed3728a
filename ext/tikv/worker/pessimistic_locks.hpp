// Acquires the pessimistic locks of a call: on keys that are read for update and, before a commit, on the remaining
// keys. During locking, `Client::rows` lists the rows that still need a lock.
//
// Keys are locked in order, one Region after the other, so one call cannot cause a deadlock. Several calls can. A
// transaction that locks out of key order therefore aborts when its lock wait times out. This breaks deadlocks even if
// no store detects them.
//
// Locks last 20 seconds, unless Python renews them. Stores keep them only in memory, and lose them with their
// leadership. So all locked keys are prewritten, even unchanged ones: this fails if a lock was lost and another
// transaction has used the key.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tikv/kvproto/pessimistic.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/batch.hpp"
#include "tikv/worker/calls.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/transaction_writer.hpp"

namespace ycsbpy::engine {

/// Acquires and releases the pessimistic locks of TiKV transactions. A CRTP base of `Worker`.
template <class Worker>
class PessimisticLocks {
  protected:
    void begin_locking_keys(Client& client, std::uint32_t index, std::int64_t now) {
        KeyValueCall& call = *client.call;
        Transaction& txn = *client.transaction;
        txn.for_update_ts = std::max(txn.start_ts, call.transaction.for_update_ts);
        if (call.transaction.primary.empty()) {
            call.transaction.primary = call.row_buffer.front().key;
        }
        client.rows.clear();
        for (std::uint32_t row = 0; row < call.count; ++row) {
            if (!call.row_buffer[row].is_locked) {
                client.rows.push_back(row);
            } else if (call.row_buffer[row].key == call.transaction.primary) {
                txn.primary = row;
            }
        }
        lock_remaining_keys(client, index, now);
    }

    void write_lock_request(const Client& client, http2::Buffer& out, const tikv::CachedRegion& region) {
        const KeyValueCall& call = *client.call;
        Transaction& txn = *client.transaction;
        txn.locking = count_rows_fitting_request(*client.batch, client.rows, {}, region,
                                                 [](std::uint32_t) { return std::size_t{0}; });
        const kvproto::LockOptions locking{call.transaction.primary,
                                           txn.start_ts,
                                           txn.for_update_ts,
                                           compute_lock_ttl_ms(client.sent_ns - client.start_ns),
                                           call.transaction.last_locked.empty() && call.count == 1,
                                           call.kind == CallKind::lock};
        kvproto::commands::kv_lock(out, region.rpc_context(), locking, txn.locking, [&](std::size_t i) {
            return std::string_view(call.row_buffer[client.rows[i]].key);
        });
    }

    void on_lock_response(Client& client, std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        KeyValueCall& call = *client.call;
        const std::size_t count = client.transaction->locking;
        const auto row = [&](std::size_t i) -> KeyValueRow& { return call.row_buffer[client.rows[i]]; };
        if (call.kind == CallKind::lock && !kvproto::read_locked_values(response.body, count, row)) {
            return worker().finish(client, index, Outcome::failed, "store_error", "the response cannot be read", now);
        }
        call.transaction.last_locked = std::max(call.transaction.last_locked, row(count - 1).key);
        client.rows.erase(client.rows.begin(), client.rows.begin() + static_cast<std::ptrdiff_t>(count));
        lock_remaining_keys(client, index, now);
    }

    [[nodiscard]] static bool is_locking_out_of_key_order(const Client& client) noexcept {
        return client.stage == RequestType::lock && client.key < client.call->transaction.last_locked;
    }

    /// Release the pessimistic locks on the keys in `call`, without waiting for the result.
    void release_locks_in_background(KeyValueCall& call) {
        Transaction end;
        end.start_ts = call.transaction.start_ts;
        end.for_update_ts = call.transaction.for_update_ts;
        std::vector<std::string> keys;
        for (const KeyValueRow& row : call.rows()) {
            keys.push_back(row.key);
        }
        worker().send_background_txn_request(end, std::move(keys));
    }

    /// Keep a transaction's locks from expiring, by sending a heartbeat in the background. Only the primary lock is
    /// renewed, because its TTL applies to all locks of the transaction.
    void renew_locks(const InteractiveTxnState& given, std::int64_t now) {
        Transaction beat;
        beat.start_ts = given.start_ts;
        beat.heartbeat_ttl_ms = compute_lock_ttl_ms(now - given.began_ns);
        worker().send_background_txn_request(beat, {given.primary});
    }

  private:
    static constexpr std::int64_t kMaxLockTtlNs = 20'000'000'000;
    static constexpr std::int64_t kLockTtlMarginNs = 3'000'000'000;  ///< how long a lock outlasts a short timeout

    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }

    /// The TTL for a lock of a transaction that is `age_ns` old. The age is included, because TiKV measures a TTL from
    /// the transaction's start.
    [[nodiscard]] std::uint64_t compute_lock_ttl_ms(std::int64_t age_ns) noexcept {
        return static_cast<std::uint64_t>(age_ns +
                                          std::min(kMaxLockTtlNs, worker()._plan.timeout_ns + kLockTtlMarginNs)) /
               1'000'000;
    }

    void lock_remaining_keys(Client& client, std::uint32_t index, std::int64_t now) {
        if (!client.rows.empty()) {
            client.key = client.call->row_buffer[client.rows.front()].key;
            worker().queue_next_request(client, index, RequestType::lock);
        } else if (client.call->kind == CallKind::lock) {
            worker().finish(client, index, Outcome::ok, {}, {}, now);
        } else {
            client.stage = RequestType::write;
            worker().begin_sub_batch(client, index, RequestType::write, client.transaction->rows);
        }
    }
};

}  // namespace ycsbpy::engine
