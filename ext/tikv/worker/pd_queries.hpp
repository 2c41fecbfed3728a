// A queue of PD queries: which Regions hold certain keys, which stores now lead the Regions of an unreachable store,
// and which PD member is the leader.
//
// The control plane takes all due queries together. Duplicates from several threads are merged. Repeated queries are
// delayed with an increasing backoff to limit the load on PD.
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/rng.hpp"
#include "network/loop/clock.hpp"
#include "tikv/regions/backoff.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/messages.hpp"

namespace ycsbpy::engine {

class PdQueryQueue {
  public:
    /// Queue a query for the Regions that hold a range of keys.
    void request_region_lookup(tikv::KeyRange range) {
        const std::lock_guard lock(_mutex);
        if (!is_query_pending(range.start)) {
            QueryState& query = _ranges[range.start];
            query.end = std::move(range.end);
            query.enqueue(loop::now_ns());
            _not_empty.notify_one();
        }
    }

    /// Poll PD about a store that may be down, for its address and the current leaders of its Regions. PD sees new
    /// leaders with a delay, so polling continues until the store responds or `kMaxStorePollNs` has passed.
    void poll_pd_about_store(std::uint64_t store_id) {
        const std::lock_guard lock(_mutex);
        QueryState& query = _stores[store_id];
        query.repeat_until_ns = loop::now_ns() + kMaxStorePollNs;
        if (!query.is_queued && !query.is_in_flight) {  // each retry of each waiting operation gets here
            query.enqueue(loop::now_ns());
            _not_empty.notify_one();
        }
    }
    /// Queue a query for PD's current leader.
    void query_pd_leader() {
        const std::lock_guard lock(_mutex);
        _pd_leader.enqueue(loop::now_ns());
        _not_empty.notify_one();
    }
    /// Called when a store has sent data. If the store was thought to be down, stop polling PD for new leaders of its
    /// Regions.
    void on_store_responded(std::uint64_t store_id, std::int64_t received_ns) {
        const std::lock_guard lock(_mutex);
        const auto found = _stores.find(store_id);
        if (found != _stores.end() && received_ns > found->second.repeat_until_ns - kMaxStorePollNs) {
            found->second.repeat_until_ns = 0;
        }
    }

    /// Take all queued PD queries whose backoff has expired. If there are none, wait up to `wait_ns`, unless the queue
    /// is closed.
    [[nodiscard]] PdQueryBatch take(std::int64_t wait_ns) {
        const std::int64_t until = loop::now_ns() + wait_ns;
        std::unique_lock lock(_mutex);
        for (;;) {
            const std::int64_t now = loop::now_ns();
            PdQueryBatch query_batch = take_due_queries(now);
            if (_is_closed || !query_batch.empty() || now >= until) {
                return query_batch;
            }
            const std::int64_t due = next_query_due_ns();
            _not_empty.wait_for(lock, std::chrono::nanoseconds((due < 0 ? until : std::min(due, until)) - now));
        }
    }

    /// Mark PD queries as completed, successfully or not. The same queries can be repeated only after a backoff.
    void mark_completed(const PdQueryBatch& query_batch) {
        const std::lock_guard lock(_mutex);
        const std::int64_t now = loop::now_ns();
        if (query_batch.pd_leader) {
            _pd_leader.start_backoff(now, _rng.next());
        }
        for (const tikv::KeyRange& range : query_batch.ranges) {
            if (const auto found = _ranges.find(range.start); found != _ranges.end()) {
                found->second.start_backoff(now, _rng.next());
            }
        }
        for (const std::uint64_t store_id : query_batch.stores) {
            if (const auto found = _stores.find(store_id); found != _stores.end()) {
                found->second.start_backoff(now, _rng.next());
                if (now < found->second.repeat_until_ns) {
                    found->second.enqueue(now);
                }
            }
        }
    }

    /// The earliest time at which a queued PD query may be sent; -1 if none is queued.
    [[nodiscard]] std::int64_t earliest_send_time_ns() {
        const std::lock_guard lock(_mutex);
        return next_query_due_ns();
    }

    void close() {
        {
            const std::lock_guard lock(_mutex);
            _is_closed = true;
        }
        _not_empty.notify_all();
    }

  private:
    static constexpr std::int64_t kMaxStorePollNs = 20'000'000'000;
    static constexpr std::int64_t kBackoffResetNs = 1'000'000'000;  ///< idle time after which the backoff is reset

    struct QueryState {
        std::string end;                   ///< for a key range: its exclusive end
        std::int64_t repeat_until_ns = 0;  ///< for a store: repeat the query until this time
        std::int64_t due_ns = 0;           ///< earliest time of the next query
        std::uint32_t attempts = 0;        ///< number of queries in short succession
        bool is_queued = false;
        bool is_in_flight = false;  ///< sent to PD, but not completed yet

        [[nodiscard]] bool is_expired(std::int64_t now) const noexcept {
            return !is_queued && !is_in_flight && now >= due_ns + kBackoffResetNs;
        }
        void enqueue(std::int64_t now) noexcept {
            if (is_expired(now)) {
                attempts = 0;
                due_ns = now;
            }
            is_queued = !is_in_flight;
        }
        void start_backoff(std::int64_t now, std::uint64_t random_bits) noexcept {
            is_in_flight = false;
            due_ns = now + tikv::pause_ns(tikv::BackoffKind::region, ++attempts, random_bits);
        }
        [[nodiscard]] bool take(std::int64_t now) noexcept {
            const bool is_due = is_queued && due_ns <= now;
            if (is_due) {
                is_queued = false;
                is_in_flight = true;
            }
            return is_due;
        }
    };

    [[nodiscard]] bool is_query_pending(std::string_view key) const {
        const auto behind = _ranges.upper_bound(key);
        if (behind == _ranges.begin()) {
            return false;
        }
        const QueryState& query = std::prev(behind)->second;
        return (query.is_queued || query.is_in_flight) && (query.end.empty() || key < query.end);
    }

    [[nodiscard]] PdQueryBatch take_due_queries(std::int64_t now) {
        PdQueryBatch query_batch;
        std::erase_if(_ranges, [&](const auto& query) { return query.second.is_expired(now); });
        std::erase_if(_stores, [&](const auto& query) { return query.second.is_expired(now); });
        for (auto& [start, query] : _ranges) {
            if (query.take(now)) {
                query_batch.ranges.push_back({start, query.end});
            }
        }
        for (auto& [store_id, query] : _stores) {
            if (query.take(now)) {
                query_batch.stores.push_back(store_id);
            }
        }
        query_batch.pd_leader = _pd_leader.take(now);
        return query_batch;
    }

    [[nodiscard]] std::int64_t next_query_due_ns() const noexcept {
        std::int64_t first = _pd_leader.is_queued ? _pd_leader.due_ns : -1;
        const auto scan = [&](const auto& queries) {
            for (const auto& [name, query] : queries) {
                if (query.is_queued && (first < 0 || query.due_ns < first)) {
                    first = query.due_ns;
                }
            }
        };
        scan(_ranges);
        scan(_stores);
        return first;
    }

    std::mutex _mutex;
    std::condition_variable _not_empty;
    std::map<std::string, QueryState, std::less<>> _ranges;  ///< by start key
    std::map<std::uint64_t, QueryState> _stores;
    QueryState _pd_leader;
    SplitMix64 _rng{kGoldenGamma, kGoldenGamma};
    bool _is_closed = false;
};

}  // namespace ycsbpy::engine
