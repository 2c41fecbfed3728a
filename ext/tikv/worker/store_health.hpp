// Tracks when each store last sent data, which stores are unreachable, and when to reconnect to those.
//
// A store is unreachable if a connection to it failed and nothing was received from it for a second. No operation is
// sent to it while it is unreachable. One connection at a time is tried until the store responds or is removed from the
// cluster.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tikv/worker/messages.hpp"

namespace ycsbpy::engine {

/// The reachability of each store, as seen by one thread or merged from several.
class StoreHealthTracker {
  public:
    /// Record that a store sent data at time `at`.
    void on_data_received(std::uint64_t store_id, std::int64_t at) {
        StoreHealth& health = _health[store_id];
        health.received_ns = std::max(health.received_ns, at);
        if (health.stalled_since_ns != 0 && health.received_ns > health.stalled_since_ns) {
            health.stalled_since_ns = 0;
            health.affected_operations = health.waiting = health.previously_waiting = 0;
            health.failures = 0;
            _unreachable_stores -= std::exchange(health.is_unreachable, false) ? 1 : 0;
        }
    }

    /// Record that a store has not responded since the time `since`, while `operations` requests wait for it. Requests
    /// that were already waiting at the previous check are not counted twice.
    void record_stalled_operations(std::uint64_t store_id, const std::string& address, std::int64_t since,
                                   std::uint64_t operations) {
        StoreHealth& health = mark_stalled(store_id, address, since);
        health.affected_operations += operations - take_from_counter(health.previously_waiting, operations);
        health.waiting += operations;
    }

    /// Mark a store as stalled after a lost connection. `operations` is the number of requests that were in flight.
    void record_lost_connection(std::uint64_t store_id, const std::string& address, std::int64_t at,
                                std::uint64_t operations) {
        StoreHealth& health = mark_stalled(store_id, address, at);
        health.affected_operations += operations - take_from_counter(health.waiting, operations);
    }

    /// Record that a connection was lost because the store did not respond. `error` must be a string literal.
    void record_connection_failure(std::uint64_t store_id, std::int64_t at, std::string_view error,
                                   const std::string& detail) {
        StoreHealth& health = _health.at(store_id);
        health.error = error;
        health.detail = detail;
        if (at - health.received_ns >= kUnreachableAfterNs) {
            _unreachable_stores += std::exchange(health.is_unreachable, true) ? 0 : 1;
            health.retry_ns = at + std::min(kMaxBackoffNs, kMinBackoffNs << std::min(health.failures++, 10U));
        }
    }

    /// Whether the store at this address is unreachable, so that no operation should be sent to it.
    [[nodiscard]] bool is_unreachable(std::uint64_t store_id, const std::string& address) const {
        if (_unreachable_stores == 0) {
            return false;
        }
        const auto found = _health.find(store_id);
        return found != _health.end() && found->second.is_unreachable && found->second.address == address;
    }

    /// Whether it is time to reconnect to a store that is unreachable.
    [[nodiscard]] bool may_reconnect(std::uint64_t store_id, std::int64_t now) const {
        return now >= _health.at(store_id).retry_ns;
    }

    /// The unreachable or stalled stores whose reconnect backoff has expired.
    [[nodiscard]] std::vector<std::uint64_t> stores_to_reconnect(std::int64_t now) const {
        std::vector<std::uint64_t> due;
        for (const auto& [store_id, health] : _health) {
            if ((health.is_unreachable || health.is_lost(now)) && now >= health.retry_ns) {
                due.push_back(store_id);
            }
        }
        return due;
    }

    /// Forget a store that was removed from the cluster.
    void remove_store(std::uint64_t store_id) {
        _unreachable_stores -= _health.at(store_id).is_unreachable ? 1 : 0;
        _health.erase(store_id);
    }

    /// Why a store is unreachable: the name of the error and its detail.
    [[nodiscard]] std::pair<std::string_view, std::string> last_connection_error(std::uint64_t store_id) const {
        const StoreHealth& health = _health.at(store_id);
        return {health.error, health.detail};
    }

    /// Count one more operation that waits for a store that is unreachable.
    void count_waiting_operation(std::uint64_t store_id) { ++_health.at(store_id).affected_operations; }

    /// Reset each store's count of currently waiting operations, so that the next health check can count them again.
    /// The cumulative count of operations that each store has delayed is kept.
    void reset_waiting_operation_counts() {
        for (auto& [store_id, health] : _health) {
            health.previously_waiting = std::exchange(health.waiting, 0);
        }
    }

    /// Merge another thread's view of the stores.
    void merge_from(const StoreHealthTracker& other) {
        for (const auto& [store_id, theirs] : other._health) {
            if (theirs.stalled_since_ns != 0) {
                mark_stalled(store_id, theirs.address, theirs.stalled_since_ns).affected_operations +=
                    theirs.affected_operations;
            }
            _health[store_id].received_ns = std::max(_health[store_id].received_ns, theirs.received_ns);
        }
    }

    /// Stores that have not responded for at least a second.
    [[nodiscard]] std::vector<LostStore> unresponsive_stores(std::int64_t now) const {
        std::vector<LostStore> all;
        for (const auto& [store_id, health] : _health) {
            if (health.is_lost(now)) {
                all.push_back({store_id, health.address, health.stalled_since_ns, health.affected_operations});
            }
        }
        return all;
    }

  private:
    static constexpr std::int64_t kUnreachableAfterNs = 1'000'000'000;
    static constexpr std::int64_t kMinBackoffNs = 50'000'000;
    static constexpr std::int64_t kMaxBackoffNs = 500'000'000;

    struct StoreHealth {
        std::string address;
        std::string_view error;  ///< error of the last connection that failed
        std::string detail;
        std::int64_t received_ns = 0;
        std::int64_t stalled_since_ns =
            0;  ///< since when the thread has waited without a response; 0: it does not wait
        std::uint64_t affected_operations = 0;  ///< operations that have waited for it since `stalled_since_ns`
        std::uint64_t waiting = 0;              ///< operations on connections that are still open
        std::uint64_t previously_waiting =
            0;  ///< the previous value of `waiting`, which `affected_operations` already includes
        bool is_unreachable = false;
        std::uint32_t failures = 0;  ///< failed connections since the store became unreachable
        std::int64_t retry_ns = 0;   ///< when to try the next connection

        [[nodiscard]] bool is_lost(std::int64_t now) const noexcept {
            return stalled_since_ns != 0 && received_ns <= stalled_since_ns &&
                   now - stalled_since_ns >= kUnreachableAfterNs;
        }
    };

    /// Subtract up to `limit` from a count, and return the amount subtracted.
    static std::uint64_t take_from_counter(std::uint64_t& count, std::uint64_t limit) noexcept {
        const std::uint64_t taken = std::min(count, limit);
        count -= taken;
        return taken;
    }

    StoreHealth& mark_stalled(std::uint64_t store_id, const std::string& address, std::int64_t since) {
        StoreHealth& health = _health[store_id];
        health.address = address;
        health.stalled_since_ns = health.stalled_since_ns == 0 ? since : std::min(health.stalled_since_ns, since);
        return health;
    }

    std::map<std::uint64_t, StoreHealth> _health;
    std::size_t _unreachable_stores = 0;  ///< number of unreachable stores
};

}  // namespace ycsbpy::engine
