// State that the threads of a phase on TiKV share: the Regions, and the queues to and from the control plane.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <iterator>
#include <limits>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/operation.hpp"
#include "common/generators/rng.hpp"
#include "common/phase/shared_phase.hpp"
#include "common/recording/samples.hpp"
#include "network/loop/reactor.hpp"
#include "network/loop/resolver.hpp"
#include "network/loop/tls.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/lock_queries.hpp"
#include "tikv/worker/pd_queries.hpp"
#include "tikv/worker/plan.hpp"

namespace ycsbpy::engine {

/// The member of PD that gives out timestamps.
struct PdLeader {
    std::string address;
    std::uint64_t cluster_id = 0;
};

/// The result of looking up the Regions of some key ranges in PD. It is sent to all load generator threads after the
/// Region cache has been updated.
struct PdQueryResult {
    std::vector<tikv::KeyRange> ranges;                  ///< sorted, without overlaps
    std::string problem;                                 ///< why the query failed; empty on success
    std::shared_ptr<const tikv::RegionSnapshot> result;  ///< the Region cache after PD's response
    std::vector<tikv::KeyRange> invalidated;             ///< Regions that clients invalidated during the query; sorted

    /// Whether PD was asked for the Region of `key`, but supplied no leader for it.
    ///
    /// The check uses the Region cache as it was when PD responded, so later evictions do not change the result.
    [[nodiscard]] bool has_no_leader_for(std::string_view key) const {
        return tikv::contains(ranges, key) && !result->can_route(key) && !tikv::contains(invalidated, key);
    }
};

/// Delivers the results of PD queries and lock resolution from Python to one engine thread.
class WorkerInbox {
  public:
    void put(std::shared_ptr<const PdQueryResult> completed) {
        {
            const std::lock_guard lock(_mutex);
            _pd_results.push_back(std::move(completed));
        }
        _waker.notify();
    }
    void put(LockResolution reply) {
        {
            const std::lock_guard lock(_mutex);
            _lock_resolutions.push_back(std::move(reply));
        }
        _waker.notify();
    }
    void wake() const noexcept { _waker.notify(); }

    [[nodiscard]] std::vector<std::shared_ptr<const PdQueryResult>> take() {
        _waker.clear_notifications();
        const std::lock_guard lock(_mutex);
        return std::exchange(_pd_results, {});
    }
    [[nodiscard]] std::vector<LockResolution> take_lock_resolutions() {
        const std::lock_guard lock(_mutex);
        return std::exchange(_lock_resolutions, {});
    }
    [[nodiscard]] int fd() const noexcept { return _waker.fd(); }

  private:
    loop::Waker _waker;
    std::mutex _mutex;
    std::vector<std::shared_ptr<const PdQueryResult>> _pd_results;
    std::vector<LockResolution> _lock_resolutions;
};

struct SharedEngineState final : SharedPhaseState {
    /// Create the state that the TiKV engine's threads share. Throws std::runtime_error if TLS cannot be set up.
    explicit SharedEngineState(TikvPhasePlan given)
        : SharedPhaseState(given),
          plan(std::move(given)),
          tls(plan.tls.ca.empty() ? nullptr : std::make_unique<const loop::TlsContext>(plan.tls)),
          regions(static_cast<std::uint64_t>(plan.timeout_ns / 1'000'000), plan.api_version, plan.keyspace_id,
                  plan.transactions.enabled, plan.replica_read != ReplicaRead::leader),
          inboxes(plan.threads) {}

    TikvPhasePlan plan;                                 ///< constant while threads run
    const std::unique_ptr<const loop::TlsContext> tls;  ///< null: no TLS
    tikv::RegionMap regions;
    PdQueryQueue pd_queries;
    LockResolveQueue lock_queries;
    loop::Resolver resolver;
    std::vector<WorkerInbox> inboxes;

    /// Dequeue the PD queries that are ready to be sent.
    ///
    /// If a store may be down, the result also includes the key ranges that it leads, because they may have new
    /// leaders.
    [[nodiscard]] PdQueryBatch take_due_pd_queries(std::int64_t wait_ns) {
        PdQueryBatch query_batch = pd_queries.take(wait_ns);
        regions.take_invalidated_ranges();  // PD's response will be newer
        const auto snapshot = regions.latest_snapshot().first;
        for (const std::uint64_t store_id : query_batch.stores) {
            std::ranges::move(snapshot->ranges_led_by(store_id), std::back_inserter(query_batch.ranges));
        }
        return query_batch;
    }

    /// Notify all threads that a batch of PD queries has finished. `problem` is the error message, or empty on success.
    /// The caller must already have updated the Region cache.
    void broadcast_pd_query_result(PdQueryBatch query_batch, std::string problem) {
        pd_queries.mark_completed(query_batch);
        auto result =
            regions.latest_snapshot().first;  // read first, so that any Region removed from it is listed below
        const auto completed =
            std::make_shared<PdQueryResult>(tikv::merge_ranges(std::move(query_batch.ranges)), std::move(problem),
                                            std::move(result), tikv::merge_ranges(regions.take_invalidated_ranges()));
        for (WorkerInbox& inbox : std::span(inboxes).first(plan.threads)) {  // there may be fewer threads than inboxes
            inbox.put(completed);
        }
    }

    /// The leader of PD; null if it is not known yet.
    [[nodiscard]] std::shared_ptr<const PdLeader> pd_leader() {
        const std::lock_guard lock(_pd_mutex);
        return _pd_leader;
    }
    void set_pd_leader(PdLeader leader) {
        const std::lock_guard lock(_pd_mutex);
        _pd_leader = std::make_shared<const PdLeader>(std::move(leader));
    }

  private:
    void wake_threads() noexcept override {
        for (const WorkerInbox& inbox : inboxes) {
            inbox.wake();
        }
    }

    std::mutex _pd_mutex;
    std::shared_ptr<const PdLeader> _pd_leader;
};

}  // namespace ycsbpy::engine
