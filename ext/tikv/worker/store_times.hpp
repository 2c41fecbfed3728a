// Records the service times and the failed requests of each store.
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

/// The latency histogram and failure count of each TiKV store, for one thread or merged from several. The 4 KiB
/// histograms are cleared and reused, because reallocating them every second fragments memory.
class StoreRequestStats {
  public:
    void on_response(std::uint64_t store_id, std::int64_t service_ns) {
        stats_for_store(store_id).service.record(static_cast<std::uint64_t>(std::max<std::int64_t>(service_ns, 0)));
    }
    /// Count a failed request to a store. If no response arrived, pass the time spent waiting as `waited_ns`. That time
    /// is recorded as the request's latency, although it is only a lower bound.
    void record_failed_request(std::uint64_t store_id, std::int64_t waited_ns = 0) {
        ++stats_for_store(store_id).failed;
        if (waited_ns > 0) {
            on_response(store_id, waited_ns);
        }
    }

    /// Add this thread's per-store statistics to `all`, and reset them here.
    void drain_into(StoreRequestStats& all) {
        for (auto& [store_id, local] : _stores) {
            if (local.service.total_count() != 0 || local.failed != 0) {
                StoreTimes& sum = all.stats_for_store(store_id);
                sum.service.add(local.service);
                local.service.clear();
                sum.failed += std::exchange(local.failed, 0);
            }
        }
    }

    [[nodiscard]] std::vector<StoreStatsRow> rows() const {
        std::vector<StoreStatsRow> rows;
        for (const auto& [store_id, times] : _stores) {
            rows.push_back({store_id, times.service.pack(), times.failed});
        }
        return rows;
    }

  private:
    struct StoreTimes {
        LowResolutionHistogram service;
        std::uint64_t failed = 0;
    };

    [[nodiscard]] StoreTimes& stats_for_store(std::uint64_t store_id) {
        if (_last == nullptr || _last_id != store_id) {  // responses of one store arrive together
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
