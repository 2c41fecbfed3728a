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
class StoreContacts {
  public:
    /// Record that a store sent data at time `at`.
    void data_received(std::uint64_t store_id, std::int64_t at) {
        Contact& contact = _contacts[store_id];
        contact.received_ns = std::max(contact.received_ns, at);
        if (contact.stalled_since_ns != 0 && contact.received_ns > contact.stalled_since_ns) {
            contact.stalled_since_ns = 0;
            contact.affected = contact.waiting = contact.counted = 0;
            contact.failures = 0;
            _unreachable_stores -= std::exchange(contact.is_unreachable, false) ? 1 : 0;
        }
    }

    /// Count operations that have been waiting for a store since `since`.
    void waiting(std::uint64_t store_id, const std::string& address, std::int64_t since, std::uint64_t operations) {
        Contact& contact = mark_stalled(store_id, address, since);
        contact.affected += operations - take(contact.counted, operations);
        contact.waiting += operations;
    }

    /// Count operations that were waiting on a connection that was lost.
    void lost(std::uint64_t store_id, const std::string& address, std::int64_t at, std::uint64_t operations) {
        Contact& contact = mark_stalled(store_id, address, at);
        contact.affected += operations - take(contact.waiting, operations);
    }

    /// Record that a connection was lost because the store did not respond. `error` must be a string literal.
    void unreachable(std::uint64_t store_id, std::int64_t at, std::string_view error, const std::string& detail) {
        Contact& contact = _contacts.at(store_id);
        contact.error = error;
        contact.detail = detail;
        if (at - contact.received_ns >= kLongNs) {
            _unreachable_stores += std::exchange(contact.is_unreachable, true) ? 0 : 1;
            contact.retry_ns = at + std::min(kMaxBackoffNs, kMinBackoffNs << std::min(contact.failures++, 10U));
        }
    }

    /// Whether the store at this address is unreachable, so that no operation should be sent to it.
    [[nodiscard]] bool is_unreachable(std::uint64_t store_id, const std::string& address) const {
        if (_unreachable_stores == 0) {
            return false;
        }
        const auto found = _contacts.find(store_id);
        return found != _contacts.end() && found->second.is_unreachable && found->second.address == address;
    }

    /// Whether it is time to reconnect to a store that is unreachable.
    [[nodiscard]] bool may_retry(std::uint64_t store_id, std::int64_t now) const {
        return now >= _contacts.at(store_id).retry_ns;
    }

    /// The stores to which it is time to reconnect: those that are unreachable, and those that `lost` reports.
    [[nodiscard]] std::vector<std::uint64_t> to_retry(std::int64_t now) const {
        std::vector<std::uint64_t> due;
        for (const auto& [store_id, contact] : _contacts) {
            if ((contact.is_unreachable || contact.is_lost(now)) && now >= contact.retry_ns) {
                due.push_back(store_id);
            }
        }
        return due;
    }

    /// Forget a store that was removed from the cluster.
    void forget(std::uint64_t store_id) {
        _unreachable_stores -= _contacts.at(store_id).is_unreachable ? 1 : 0;
        _contacts.erase(store_id);
    }

    /// Why a store is unreachable: the name of the error and its detail.
    [[nodiscard]] std::pair<std::string_view, std::string> reason(std::uint64_t store_id) const {
        const Contact& contact = _contacts.at(store_id);
        return {contact.error, contact.detail};
    }

    /// Count one more operation that waits for a store that is unreachable.
    void count_waiting(std::uint64_t store_id) { ++_contacts.at(store_id).affected; }

    /// Start a new count of waiting operations. Operations that moved to another leader still count as affected.
    void forget_waiting() {
        for (auto& [store_id, contact] : _contacts) {
            contact.counted = std::exchange(contact.waiting, 0);
        }
    }

    /// Merge another thread's view of the stores.
    void add(const StoreContacts& other) {
        for (const auto& [store_id, theirs] : other._contacts) {
            if (theirs.stalled_since_ns != 0) {
                mark_stalled(store_id, theirs.address, theirs.stalled_since_ns).affected += theirs.affected;
            }
            _contacts[store_id].received_ns = std::max(_contacts[store_id].received_ns, theirs.received_ns);
        }
    }

    /// Stores that have not responded for at least a second.
    [[nodiscard]] std::vector<LostStore> lost(std::int64_t now) const {
        std::vector<LostStore> all;
        for (const auto& [store_id, contact] : _contacts) {
            if (contact.is_lost(now)) {
                all.push_back({store_id, contact.address, contact.stalled_since_ns, contact.affected});
            }
        }
        return all;
    }

  private:
    static constexpr std::int64_t kLongNs = 1'000'000'000;
    static constexpr std::int64_t kMinBackoffNs = 50'000'000;
    static constexpr std::int64_t kMaxBackoffNs = 500'000'000;

    struct Contact {
        std::string address;
        std::string_view error;  ///< error of the last connection that failed
        std::string detail;
        std::int64_t received_ns = 0;
        std::int64_t stalled_since_ns =
            0;                       ///< since when the thread has waited without a response; 0: it does not wait
        std::uint64_t affected = 0;  ///< operations that have waited for it since `stalled_since_ns`
        std::uint64_t waiting = 0;   ///< operations on connections that are still open
        std::uint64_t counted = 0;   ///< the previous value of `waiting`, which `affected` already includes
        bool is_unreachable = false;
        std::uint32_t failures = 0;  ///< failed connections since the store became unreachable
        std::int64_t retry_ns = 0;   ///< when to try the next connection

        [[nodiscard]] bool is_lost(std::int64_t now) const noexcept {
            return stalled_since_ns != 0 && received_ns <= stalled_since_ns && now - stalled_since_ns >= kLongNs;
        }
    };

    /// Subtract up to `limit` from a count, and return the amount subtracted.
    static std::uint64_t take(std::uint64_t& count, std::uint64_t limit) noexcept {
        const std::uint64_t taken = std::min(count, limit);
        count -= taken;
        return taken;
    }

    Contact& mark_stalled(std::uint64_t store_id, const std::string& address, std::int64_t since) {
        Contact& contact = _contacts[store_id];
        contact.address = address;
        contact.stalled_since_ns = contact.stalled_since_ns == 0 ? since : std::min(contact.stalled_since_ns, since);
        return contact;
    }

    std::map<std::uint64_t, Contact> _contacts;
    std::size_t _unreachable_stores = 0;  ///< number of unreachable stores
};

}  // namespace ycsbpy::engine
