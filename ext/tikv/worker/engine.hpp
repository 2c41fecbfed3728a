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

class Engine final : public PhaseEngine {
  public:
    /// Throws std::invalid_argument if the plan is inconsistent or does not fit the workload.
    Engine(Plan plan, const OperationSource& source);
    /// Create an engine that only serves calls from Python, and generates no operations.
    explicit Engine(Plan plan);
    ~Engine() override;

    /// Whether the engine was compiled with TLS.
    [[nodiscard]] static bool has_tls() noexcept;

    // ---- for the control plane (the Python code that queries PD): call from one thread, before and during the phase

    /// Add the Regions in a response from PD to the map; see `kvproto::read_regions_with_leaders`. Throws
    /// std::invalid_argument if the response cannot be decoded.
    RegionScanSummary update_regions(std::string_view reply, std::uint32_t field);

    /// Set the member of PD that gives out timestamps. Only for transactions.
    void set_pd_leader(const std::string& address, std::uint64_t cluster_id);

    /// Set the address of a store. An empty address removes it.
    void set_address(std::uint64_t store_id, const std::string& address);

    [[nodiscard]] tikv::RegionMap& regions() noexcept;

    /// Stores that lead Regions but whose address is unknown.
    [[nodiscard]] std::vector<std::uint64_t> stores_without_address() const;

    /// Take the threads' pending PD queries. Waits up to `wait_ns` for the first. Returns at once after the phase.
    [[nodiscard]] PdQueries pd_queries(std::int64_t wait_ns);

    /// Notify the threads that the last PD queries are complete and the Region cache is up to date. `problem` is the
    /// error message if PD did not respond.
    void on_response(std::string problem);

    /// Take the next request to resolve a lock or a transaction; see `LockQueryQueue::take`.
    [[nodiscard]] std::optional<LockQuery> take_lock_query(std::int64_t wait_ns);
    void complete_lock_query(LockResolution reply);

    // ---- results, also during the phase

    /// Stores that do not respond to any thread.
    [[nodiscard]] std::vector<LostStore> lost_stores();

    /// Addresses of the stores that lead Regions, by their id.
    [[nodiscard]] std::map<std::uint64_t, std::string> addresses() const;

    /// Return and reset each store's service times and number of failed requests.
    [[nodiscard]] std::vector<StoreStatsRow> take_store_counts();

    /// Return and reset the latency breakdown. Rows with the same kind and name must be added.
    [[nodiscard]] std::vector<TimeBreakdownRow> take_latency_breakdown();

    /// A uniform sample of the requests since the last call.
    [[nodiscard]] std::vector<SampledRequest> take_key_sample();

  private:
    [[nodiscard]] PhasePlan& plan() noexcept override;
    [[nodiscard]] SharedPhase& shared() const noexcept override;
    [[nodiscard]] std::vector<LoopThread*> make_workers() override;
    void on_all_threads_ended() override;

    struct Impl;
    std::unique_ptr<Impl> _impl;
};

}  // namespace ycsbpy::engine
