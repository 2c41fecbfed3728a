// Runs one phase on TiKV.
//
// This header and those that it includes are all that the bindings see. `engine.cpp` includes the rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/phase/phase_engine.hpp"
#include "tikv/worker/messages.hpp"
#include "tikv/worker/plan.hpp"

namespace ycsbpy::tikv {
class RegionMap;
}

namespace ycsbpy::engine {

class TikvLoadGenerator final : public LoadGeneratorBase {
  public:
    /// Create an engine that runs the operations from `source` on TiKV. Throws std::invalid_argument if the settings in
    /// `plan` are inconsistent or do not fit the workload.
    TikvLoadGenerator(TikvPhasePlan plan, const OperationSource& source);
    /// Create an engine that generates no load itself, and only executes the gets, puts and scans that Python submits.
    explicit TikvLoadGenerator(TikvPhasePlan plan);
    ~TikvLoadGenerator() override;

    /// Whether the engine was compiled with TLS.
    [[nodiscard]] static bool has_tls() noexcept;

    // ---- for the control plane (the Python code that queries PD): call from one thread, before and during the phase

    /// Update the Region cache from a serialised PD response. `field` is the number of the protobuf field with the
    /// Regions. Throws std::invalid_argument if the response cannot be decoded.
    RegionScanSummary update_regions(std::string_view reply, std::uint32_t field);

    /// Set the member of PD that gives out timestamps. Only for transactions.
    void set_pd_leader(const std::string& address, std::uint64_t cluster_id);

    /// Set the address of a store. An empty address removes it.
    void set_store_address(std::uint64_t store_id, const std::string& address);

    [[nodiscard]] tikv::RegionMap& regions() noexcept;

    /// Stores that lead Regions but whose address is unknown.
    [[nodiscard]] std::vector<std::uint64_t> stores_without_address() const;

    /// Take the routing lookups that the engine needs Python to send to PD. If there are none, wait up to `wait_ns`,
    /// unless the phase has ended.
    [[nodiscard]] PdQueryBatch dequeue_pd_queries_to_send(std::int64_t wait_ns);

    /// Notify the threads that the last PD queries are complete and the Region cache is up to date. `problem` is the
    /// error message if PD did not respond.
    void notify_pd_queries_finished(std::string problem);

    /// Dequeue the next job for the lock resolver, which runs in Python. A job either resolves a lock that blocks a
    /// transaction, or finds out whether a commit succeeded. Waits up to `wait_ns` for one.
    [[nodiscard]] std::optional<LockResolveRequest> take_lock_resolver_request(std::int64_t wait_ns);
    void resume_txn_after_lock_resolution(LockResolution reply);

    // ---- results, also during the phase

    /// The stores from which no engine thread has received a response for at least a second.
    [[nodiscard]] std::vector<LostStore> unresponsive_stores();

    /// Addresses of the stores that lead Regions, by their id.
    [[nodiscard]] std::map<std::uint64_t, std::string> addresses_by_store_id() const;

    /// The connections of all threads to one store. The number is final once the engine has connected.
    [[nodiscard]] std::uint32_t connections_per_store() const noexcept;

    /// Return and reset each store's service times and number of failed requests.
    [[nodiscard]] std::vector<StoreStatsRow> drain_request_stats_by_store();

    /// Return and reset the time spent on timestamps, locks, retries and each TiKV command. The result has separate
    /// entries for each thread, which the caller must add up.
    [[nodiscard]] std::vector<TimeBreakdownRow> take_latency_breakdown();

    /// Return a uniform sample of the keys requested since the last call, each with its Region and store.
    [[nodiscard]] std::vector<SampledRequest> take_key_sample();

  private:
    [[nodiscard]] PhasePlan& plan() noexcept override;
    [[nodiscard]] SharedPhaseState& shared() const noexcept override;
    [[nodiscard]] std::vector<LoopThread*> make_workers() override;
    void on_all_threads_ended() override;

    struct Impl;
    std::unique_ptr<Impl> _impl;
};

}  // namespace ycsbpy::engine
