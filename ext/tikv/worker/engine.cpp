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

Plan fitted(Plan plan) {
    plan.threads =
        static_cast<std::uint32_t>(std::max<std::uint64_t>(1, std::min<std::uint64_t>(plan.threads, plan.clients)));
    return plan;
}

/// Create a placeholder source for an engine that only serves calls from Python.
OperationSource unused_source() {
    return OperationSource::for_given({""}, false, nullptr);
}

}  // namespace

struct Engine::Parts {
    Parts(Plan plan, const OperationSource& drawn) : source(drawn), shared(fitted(std::move(plan))) {}

    /// Create the workers and divide clients and connections among them. The number of stores must be known: there are
    /// fewer threads if each would have few clients for each store, and fewer connections if too few files may be open.
    void make_workers() {
        Plan& p = shared.plan;
        const std::uint64_t stores = std::max<std::uint64_t>(1, shared.regions.latest().first->addresses()->size());
        const std::uint64_t enough = p.clients * p.batch_size / (p.clients_per_store * stores);
        p.threads = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(enough, 1, p.threads));
        // Half of the files that may be open are left for other purposes, and for stores that are added.
        const std::uint64_t sockets = std::max<std::uint64_t>(1, loop::max_open_files() / 2 / stores);
        p.threads = static_cast<std::uint32_t>(std::min<std::uint64_t>(p.threads, sockets));
        if (p.connections == 0) {  // one gRPC thread of a store serves a whole connection, so many clients need several
            p.connections = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(p.clients / (8 * stores), 1, 16));
        }
        p.connections = static_cast<std::uint32_t>(std::min<std::uint64_t>(p.connections, sockets));
        for (std::uint32_t i = 0; i < p.threads; ++i) {
            const std::uint64_t clients = share(p.clients, p.threads, i);
            const auto connections =
                static_cast<std::uint32_t>(std::max<std::uint64_t>(1, share(p.connections, p.threads, i)));
            workers.push_back(std::make_unique<Worker>(shared, i, source, clients, connections));
        }
    }

    /// Call `use(worker)` for each worker, between two passes of its event loop.
    template <class Use>
    void for_each(Use&& use) {
        for (const auto& worker : workers) {
            worker->between_passes([&] { use(*worker); });
        }
    }

    OperationSource source;
    Shared shared;
    Wanted pending_queries;
    std::vector<std::unique_ptr<Worker>> workers;
};

Engine::Engine(Plan plan, const OperationSource& source)
    : PhaseEngine(plan, source), _parts(std::make_unique<Parts>(std::move(plan), source)) {}

Engine::Engine(Plan plan) : Engine(std::move(plan), unused_source()) {}

Engine::~Engine() {
    stop(true);
    join();
}

bool Engine::has_tls() noexcept {
    return loop::kHasTls;
}

// ---- the control plane

Learnt Engine::learn(std::string_view reply, std::uint32_t field) {
    std::vector<tikv::LedRegion> regions;
    if (!kvproto::read_led_regions(reply, field, regions)) {
        throw std::invalid_argument("PD's response cannot be read");
    }
    Learnt learnt{regions.size(), regions.empty() ? std::string() : regions.back().region.end};
    _parts->shared.regions.learn(std::move(regions));
    return learnt;
}

void Engine::set_pd_leader(const std::string& address, std::uint64_t cluster_id) {
    _parts->shared.set_pd_leader({address, cluster_id});
}

void Engine::set_address(std::uint64_t store_id, const std::string& address) {
    _parts->shared.regions.set_address(store_id, address);
}

tikv::RegionMap& Engine::regions() noexcept {
    return _parts->shared.regions;
}

std::vector<std::uint64_t> Engine::stores_without_address() const {
    std::vector<std::uint64_t> missing;
    for (const auto& [store_id, address] : addresses()) {
        if (address.empty()) {
            missing.push_back(store_id);
        }
    }
    return missing;
}

Wanted Engine::pd_queries(std::int64_t wait_ns) {
    return _parts->pending_queries = _parts->shared.take_due_pd_queries(wait_ns);
}

void Engine::on_response(std::string problem) {
    _parts->shared.reply(std::exchange(_parts->pending_queries, {}), std::move(problem));
}

std::optional<LockQuery> Engine::take_lock_query(std::int64_t wait_ns) {
    return _parts->shared.lock_queries.take(wait_ns);
}

void Engine::complete_lock_query(LockResolution reply) {
    _parts->shared.inboxes.at(reply.ticket.thread).put(std::move(reply));
}

// ---- the threads

PhasePlan& Engine::plan() noexcept {
    return _parts->shared.plan;
}

SharedPhase& Engine::shared() const noexcept {
    return _parts->shared;
}

std::vector<LoopThread*> Engine::make_workers() {
    _parts->make_workers();
    std::vector<LoopThread*> all;
    for (const auto& worker : _parts->workers) {
        all.push_back(worker.get());
    }
    return all;
}

void Engine::all_ended() {
    _parts->shared.pd_queries.close();
    _parts->shared.lock_queries.close();
}

// ---- results

std::vector<LostStore> Engine::lost_stores() {
    StoreContacts all;
    _parts->for_each([&](const Worker& one) { all.add(one.stores()); });
    return all.lost(loop::now_ns());
}

std::map<std::uint64_t, std::string> Engine::addresses() const {
    const auto known = _parts->shared.regions.latest().first;
    return {known->addresses()->begin(), known->addresses()->end()};
}

std::vector<StoreRow> Engine::take_store_counts() {
    StoreCounts all;
    _parts->for_each([&](Worker& one) { one.store_counts().move_to(all); });
    return all.rows();
}

std::vector<TimeRow> Engine::take_times() {
    std::vector<TimeRow> rows;
    _parts->for_each([&](Worker& one) { one.times().move_to(rows); });
    return rows;
}

std::vector<SentKey> Engine::take_keys() {
    KeySample all(static_cast<std::uint64_t>(loop::now_ns()));
    _parts->for_each([&](Worker& one) { one.key_sample().move_to(all); });
    return all.take();
}

}  // namespace ycsbpy::engine
