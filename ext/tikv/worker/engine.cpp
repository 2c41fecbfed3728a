#include "tikv/worker/engine.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "network/loop/fd.hpp"
#include "network/loop/tls.hpp"
#include "tikv/worker/shared.hpp"
#include "tikv/worker/worker.hpp"

namespace ycsbpy::engine {

namespace {

TikvPhasePlan cap_threads_at_client_count(TikvPhasePlan plan) {
    plan.threads =
        static_cast<std::uint32_t>(std::max<std::uint64_t>(1, std::min<std::uint64_t>(plan.threads, plan.clients)));
    return plan;
}

/// Create a dummy operation generator. The engine's constructor requires one even if Python supplies all requests.
OperationSource make_dummy_operation_source() {
    return OperationSource::for_python_workload({""}, false, nullptr);
}

}  // namespace

struct TikvLoadGenerator::Impl {
    Impl(TikvPhasePlan plan, const OperationSource& drawn)
        : source(drawn), shared(cap_threads_at_client_count(std::move(plan))) {}

    /// Create one worker per thread, and divide the clients and connections among the workers.
    ///
    /// Threads and connections are capped to stay within the open-file limit. Fill the Region cache first, because it
    /// supplies the number of stores.
    void make_workers() {
        TikvPhasePlan& p = shared.plan;
        const std::uint64_t stores =
            std::max<std::uint64_t>(1, shared.regions.latest_snapshot().first->addresses_by_store_id()->size());
        // Half of the files that may be open are left for other purposes, and for stores that are added.
        const std::uint64_t sockets = std::max<std::uint64_t>(1, loop::max_open_files() / 2 / stores);
        p.threads = static_cast<std::uint32_t>(std::min<std::uint64_t>(p.threads, sockets));
        p.connections = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(p.connections, p.threads, sockets));
        for (std::uint32_t i = 0; i < p.threads; ++i) {
            const std::uint64_t clients = even_split_size(p.clients, p.threads, i);
            const auto connections = static_cast<std::uint32_t>(even_split_size(p.connections, p.threads, i));
            workers.push_back(std::make_unique<Worker>(shared, i, source, clients, connections));
        }
    }

    /// Call `use(worker)` for each worker, between two passes of its event loop.
    template <class Use>
    void for_each_worker(Use&& use) {
        for (const auto& worker : workers) {
            worker->with_stats_locked([&] { use(*worker); });
        }
    }

    OperationSource source;
    SharedEngineState shared;
    PdQueryBatch pending_queries;
    std::vector<std::unique_ptr<Worker>> workers;
};

TikvLoadGenerator::TikvLoadGenerator(TikvPhasePlan plan, const OperationSource& source)
    : LoadGeneratorBase(plan, source), _impl(std::make_unique<Impl>(std::move(plan), source)) {}

TikvLoadGenerator::TikvLoadGenerator(TikvPhasePlan plan)
    : TikvLoadGenerator(std::move(plan), make_dummy_operation_source()) {}

TikvLoadGenerator::~TikvLoadGenerator() {
    stop(true);
    join();
}

bool TikvLoadGenerator::has_tls() noexcept {
    return loop::kHasTls;
}

// ---- the control plane

RegionScanSummary TikvLoadGenerator::update_regions(std::string_view reply, std::uint32_t field) {
    std::vector<tikv::RegionWithLeader> regions;
    if (!kvproto::read_regions_with_leaders(reply, field, regions)) {
        throw std::invalid_argument("PD's response cannot be read");
    }
    RegionScanSummary summary{regions.size(), regions.empty() ? std::string() : regions.back().region.end};
    _impl->shared.regions.update_regions(std::move(regions));
    return summary;
}

void TikvLoadGenerator::set_pd_leader(const std::string& address, std::uint64_t cluster_id) {
    _impl->shared.set_pd_leader({address, cluster_id});
}

void TikvLoadGenerator::set_store_address(std::uint64_t store_id, const std::string& address) {
    _impl->shared.regions.set_store_address(store_id, address);
}

tikv::RegionMap& TikvLoadGenerator::regions() noexcept {
    return _impl->shared.regions;
}

std::vector<std::uint64_t> TikvLoadGenerator::stores_without_address() const {
    std::vector<std::uint64_t> missing;
    for (const auto& [store_id, address] : addresses_by_store_id()) {
        if (address.empty()) {
            missing.push_back(store_id);
        }
    }
    return missing;
}

PdQueryBatch TikvLoadGenerator::dequeue_pd_queries_to_send(std::int64_t wait_ns) {
    return _impl->pending_queries = _impl->shared.take_due_pd_queries(wait_ns);
}

void TikvLoadGenerator::notify_pd_queries_finished(std::string problem) {
    _impl->shared.broadcast_pd_query_result(std::exchange(_impl->pending_queries, {}), std::move(problem));
}

std::optional<LockResolveRequest> TikvLoadGenerator::take_lock_resolver_request(std::int64_t wait_ns) {
    return _impl->shared.lock_queries.take(wait_ns);
}

void TikvLoadGenerator::resume_txn_after_lock_resolution(LockResolution reply) {
    _impl->shared.inboxes.at(reply.lock_ticket.thread).put(std::move(reply));
}

// ---- the threads

PhasePlan& TikvLoadGenerator::plan() noexcept {
    return _impl->shared.plan;
}

SharedPhaseState& TikvLoadGenerator::shared() const noexcept {
    return _impl->shared;
}

std::vector<LoopThread*> TikvLoadGenerator::make_workers() {
    _impl->make_workers();
    std::vector<LoopThread*> all;
    for (const auto& worker : _impl->workers) {
        all.push_back(worker.get());
    }
    return all;
}

void TikvLoadGenerator::on_all_threads_ended() {
    _impl->shared.pd_queries.close();
    _impl->shared.lock_queries.close();
}

// ---- results

std::vector<LostStore> TikvLoadGenerator::unresponsive_stores() {
    StoreHealthTracker all;
    _impl->for_each_worker([&](const Worker& one) { all.merge_from(one.store_health()); });
    return all.unresponsive_stores(loop::now_ns());
}

std::map<std::uint64_t, std::string> TikvLoadGenerator::addresses_by_store_id() const {
    const auto known = _impl->shared.regions.latest_snapshot().first;
    return {known->addresses_by_store_id()->begin(), known->addresses_by_store_id()->end()};
}

std::uint32_t TikvLoadGenerator::connections_per_store() const noexcept {
    return _impl->shared.plan.connections;
}

std::vector<StoreStatsRow> TikvLoadGenerator::drain_request_stats_by_store() {
    StoreRequestStats all;
    _impl->for_each_worker([&](Worker& one) { one.store_request_stats().drain_into(all); });
    return all.rows();
}

std::vector<TimeBreakdownRow> TikvLoadGenerator::take_latency_breakdown() {
    std::vector<TimeBreakdownRow> rows;
    _impl->for_each_worker([&](Worker& one) { one.latency_breakdown().drain_into(rows); });
    return rows;
}

std::vector<SampledRequest> TikvLoadGenerator::take_key_sample() {
    KeySampler all(static_cast<std::uint64_t>(loop::now_ns()));
    _impl->for_each_worker([&](Worker& one) { one.key_sampler().drain_into(all); });
    return all.take_sampled_requests();
}

}  // namespace ycsbpy::engine
