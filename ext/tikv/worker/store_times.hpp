// Counts what each store answered as the leader of Regions: service times of requests, and failed requests.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/recording/coarse_counts.hpp"
#include "tikv/worker/messages.hpp"

namespace ycsbpy::engine {

/// Counts of one thread, or the merged counts of several threads. Each store takes 4 KiB, which are used again after
/// `move_to`: memory that is freed and allocated each second becomes fragmented.
class StoreCounts {
  public:
    void answered(std::uint64_t store_id, std::int64_t service_ns) {
        of(store_id).service.record(static_cast<std::uint64_t>(std::max<std::int64_t>(service_ns, 0)));
    }
    /// `waited_ns` is how long the client waited in vain for an answer. The store needed at least that long.
    void failed(std::uint64_t store_id, std::int64_t waited_ns = 0) {
        ++of(store_id).failed;
        if (waited_ns > 0) {
            answered(store_id, waited_ns);
        }
    }

    /// Add the counts to `all`, and start from zero.
    void move_to(StoreCounts& all) {
        for (auto& [store_id, own] : _stores) {
            if (own.service.total() != 0 || own.failed != 0) {
                StoreTimes& sum = all.of(store_id);
                sum.service.add(own.service);
                own.service.clear();
                sum.failed += std::exchange(own.failed, 0);
            }
        }
    }

    [[nodiscard]] std::vector<StoreRow> rows() const {
        std::vector<StoreRow> rows;
        for (const auto& [store_id, times] : _stores) {
            rows.push_back({store_id, times.service.pack(), times.failed});
        }
        return rows;
    }

  private:
    struct StoreTimes {
        CoarseCounts service;
        std::uint64_t failed = 0;
    };

    [[nodiscard]] StoreTimes& of(std::uint64_t store_id) {
        if (_last == nullptr || _last_id != store_id) {  // answers of one store arrive together
            _last = &_stores[store_id];
            _last_id = store_id;
        }
        return *_last;
    }

    std::map<std::uint64_t, StoreTimes> _stores;
    StoreTimes* _last = nullptr;
    std::uint64_t _last_id = 0;
};

}  // namespace ycsbpy::engine
