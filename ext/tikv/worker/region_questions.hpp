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
    void query_range(tikv::KeyRange range) {
        const std::lock_guard lock(_mutex);
        if (!is_query_pending(range.start)) {
            Topic& topic = _ranges[range.start];
            topic.end = std::move(range.end);
            topic.want(loop::now_ns());
            _some.notify_one();
        }
    }

    /// Queue a query for a store's address and the current leaders of its Regions. It is repeated until the store
    /// responds (`store_responded`) or `kSuspectNs` has passed, because PD learns of new leaders with a delay.
    void suspect_store(std::uint64_t store_id) {
        const std::lock_guard lock(_mutex);
        Topic& topic = _stores[store_id];
        topic.wanted_until_ns = loop::now_ns() + kSuspectNs;
        topic.want(loop::now_ns());
        _some.notify_one();
    }
    /// Queue a query for PD's current leader.
    void query_pd_leader() {
        const std::lock_guard lock(_mutex);
        _pd_leader.want(loop::now_ns());
        _some.notify_one();
    }
    /// Stop querying PD about a store, because the store sent data at `received_ns`.
    void store_responded(std::uint64_t store_id, std::int64_t received_ns) {
        const std::lock_guard lock(_mutex);
        const auto found = _stores.find(store_id);
        if (found != _stores.end() && received_ns > found->second.wanted_until_ns - kSuspectNs) {
            found->second.wanted_until_ns = 0;
        }
    }

    /// Take all due queries. Waits up to `wait_ns` for the first one. Returns at once after `close`.
    [[nodiscard]] Wanted take(std::int64_t wait_ns) {
        const std::int64_t until = loop::now_ns() + wait_ns;
        std::unique_lock lock(_mutex);
        for (;;) {
            const std::int64_t now = loop::now_ns();
            Wanted wanted = take_due(now);
            if (_is_closed || !wanted.empty() || now >= until) {
                return wanted;
            }
            const std::int64_t due = next_due();
            _some.wait_for(lock, std::chrono::nanoseconds((due < 0 ? until : std::min(due, until)) - now));
        }
    }

    /// Mark PD queries as completed, successfully or not, and start their backoff.
    void completed(const Wanted& wanted) {
        const std::lock_guard lock(_mutex);
        const std::int64_t now = loop::now_ns();
        if (wanted.pd_leader) {
            _pd_leader.rest(now, _chance.next());
        }
        for (const tikv::KeyRange& range : wanted.ranges) {
            if (const auto found = _ranges.find(range.start); found != _ranges.end()) {
                found->second.rest(now, _chance.next());
            }
        }
        for (const std::uint64_t store_id : wanted.stores) {
            if (const auto found = _stores.find(store_id); found != _stores.end()) {
                found->second.rest(now, _chance.next());
                if (now < found->second.wanted_until_ns) {
                    found->second.want(now);
                }
            }
        }
    }

    /// When the next query is due; -1 if there is none.
    [[nodiscard]] std::int64_t due_ns() {
        const std::lock_guard lock(_mutex);
        return next_due();
    }

    void close() {
        {
            const std::lock_guard lock(_mutex);
            _is_closed = true;
        }
        _some.notify_all();
    }

  private:
    static constexpr std::int64_t kSuspectNs = 20'000'000'000;
    static constexpr std::int64_t kQuietNs = 1'000'000'000;  ///< idle time after which the backoff is reset

    struct Topic {
        std::string end;                   ///< for a key range: its exclusive end
        std::int64_t wanted_until_ns = 0;  ///< for a store: repeat the query until this time
        std::int64_t due_ns = 0;           ///< earliest time of the next query
        std::uint32_t times = 0;           ///< number of queries in short succession
        bool is_wanted = false;
        bool is_in_flight = false;  ///< sent to PD, but not completed yet

        [[nodiscard]] bool is_over(std::int64_t now) const noexcept {
            return !is_wanted && !is_in_flight && now >= due_ns + kQuietNs;
        }
        void want(std::int64_t now) noexcept {
            if (is_over(now)) {
                times = 0;
                due_ns = now;
            }
            is_wanted = !is_in_flight;
        }
        void rest(std::int64_t now, std::uint64_t chance) noexcept {
            is_in_flight = false;
            due_ns = now + tikv::pause_ns(tikv::Pause::region, ++times, chance);
        }
        [[nodiscard]] bool take(std::int64_t now) noexcept {
            const bool is_due = is_wanted && due_ns <= now;
            if (is_due) {
                is_wanted = false;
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
        const Topic& topic = std::prev(behind)->second;
        return (topic.is_wanted || topic.is_in_flight) && (topic.end.empty() || key < topic.end);
    }

    [[nodiscard]] Wanted take_due(std::int64_t now) {
        Wanted wanted;
        std::erase_if(_ranges, [&](const auto& topic) { return topic.second.is_over(now); });
        std::erase_if(_stores, [&](const auto& topic) { return topic.second.is_over(now); });
        for (auto& [start, topic] : _ranges) {
            if (topic.take(now)) {
                wanted.ranges.push_back({start, topic.end});
            }
        }
        for (auto& [store_id, topic] : _stores) {
            if (topic.take(now)) {
                wanted.stores.push_back(store_id);
            }
        }
        wanted.pd_leader = _pd_leader.take(now);
        return wanted;
    }

    [[nodiscard]] std::int64_t next_due() const noexcept {
        std::int64_t first = _pd_leader.is_wanted ? _pd_leader.due_ns : -1;
        const auto scan = [&](const auto& topics) {
            for (const auto& [name, topic] : topics) {
                if (topic.is_wanted && (first < 0 || topic.due_ns < first)) {
                    first = topic.due_ns;
                }
            }
        };
        scan(_ranges);
        scan(_stores);
        return first;
    }

    std::mutex _mutex;
    std::condition_variable _some;
    std::map<std::string, Topic, std::less<>> _ranges;  ///< by start key
    std::map<std::uint64_t, Topic> _stores;
    Topic _pd_leader;
    SplitMix64 _chance{kGolden, kGolden};
    bool _is_closed = false;
};

}  // namespace ycsbpy::engine
