#include "engine/engine.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/shared.hpp"
#include "engine/worker.hpp"
#include "generators/operation_source.hpp"
#include "loop/fd.hpp"
#include "loop/tls.hpp"
#include "recording/recorder.hpp"

namespace ycsbpy::engine {

namespace {

Plan fitted(Plan plan) {
    plan.threads =
        static_cast<std::uint32_t>(std::max<std::uint64_t>(1, std::min<std::uint64_t>(plan.threads, plan.clients)));
    return plan;
}

std::uint64_t share(std::uint64_t all, std::uint32_t parts, std::uint32_t part) noexcept {
    return all / parts + (part < all % parts ? 1 : 0);
}

/// The smallest valid workload, for workers without clients.
OperationSource unused_source() {
    WorkloadSpec spec;
    spec.recordcount = spec.insertcount = spec.firstinsert = 1;
    spec.proportions[0] = 1;
    spec.fieldnames.resize(1);
    return OperationSource(spec);
}

}  // namespace

struct Engine::Parts {
    Parts(Plan plan, const OperationSource& drawn) : source(drawn), shared(fitted(std::move(plan))) {}

    /// Create the workers and divide clients and connections among them. The number of stores must be known: there are
    /// fewer threads if each would have few clients for each store, and fewer connections if too few files may be open.
    void make_workers() {
        Plan& p = shared.plan;
        if (!workers.empty()) {
            return;
        }
        const std::uint64_t stores = std::max<std::uint64_t>(1, shared.regions.latest().first->addresses()->size());
        const std::uint64_t enough = p.clients * p.batch_size / (p.clients_per_store * stores);
        p.threads = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(enough, 1, p.threads));
        // Half of the files that may be open are left for other purposes, and for stores that are added.
        const std::uint64_t sockets = std::max<std::uint64_t>(1, loop::most_open_files() / 2 / stores);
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

    /// Run `work`. If it throws, stop the phase and keep the error message.
    template <class Work>
    void guard(Work&& work) {
        try {
            work();
        } catch (const std::exception& error) {
            const std::lock_guard lock(broken_mutex);
            broken = error.what();
            shared.request_stop(Stop::at_once);
        }
    }

    /// Call `use(worker)` for each worker, between two passes of its event loop.
    template <class Use>
    void for_each(Use&& use) {
        for (const auto& worker : workers) {
            worker->between_passes(use);
        }
    }

    template <class RecorderOf>
    void move_into(Recorder& recorder, std::size_t kinds, RecorderOf&& recorder_of) {
        if (recorder.kinds() < kinds) {
            throw std::invalid_argument("the recorder has not all kinds of operations that are recorded");
        }
        for (const auto& worker : workers) {
            Recorder taken(kinds, kOutcomes, shared.plan.paced);
            worker->between_passes([&](Worker& one) {
                recorder_of(one).swap(taken);
                recorder_of(one).flush_samples();
            });
            recorder.add(taken);
        }
    }

    OperationSource source;
    Shared shared;
    Wanted asked;
    std::vector<std::unique_ptr<Worker>> workers;
    std::vector<std::thread> threads;
    std::mutex broken_mutex;
    std::string broken;
};

Engine::Engine(Plan plan, const OperationSource& source) : _parts(std::make_unique<Parts>(std::move(plan), source)) {
    const Plan& p = _parts->shared.plan;
    if (p.batch_size == 0) {
        throw std::invalid_argument("batch_size: an operation has one row at the least");
    }
    if (p.batch_size > 1 && source.spec().proportions[static_cast<std::size_t>(OpKind::scan)] > 0) {
        throw std::invalid_argument("batch_size: a scan is one request by itself; it cannot be part of a batch");
    }
}

Engine::Engine(Plan plan) : Engine(std::move(plan), unused_source()) {}

Engine::~Engine() {
    stop(true);
    join();
}

bool Engine::has_tls() noexcept {
    return loop::kHasTls;
}

// ---- the control plane

Learnt Engine::learn(std::string_view answer, std::uint32_t field) {
    std::vector<tikv::LedRegion> regions;
    if (!kvproto::read_led_regions(answer, field, regions)) {
        throw std::invalid_argument("PD's answer cannot be read");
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

Wanted Engine::questions(std::int64_t wait_ns) {
    return _parts->asked = _parts->shared.questions_due(wait_ns);
}

void Engine::answered(std::string problem) {
    _parts->shared.answer(std::exchange(_parts->asked, {}), std::move(problem));
}

std::optional<LockQuestion> Engine::lock_question(std::int64_t wait_ns) {
    return _parts->shared.lock_questions.take(wait_ns);
}

void Engine::lock_answered(LockAnswer answer) {
    _parts->shared.inboxes.at(answer.ticket.thread).put(std::move(answer));
}

void Engine::connect(std::int64_t until) {
    Parts& parts = *_parts;
    parts.make_workers();
    for (const auto& worker : parts.workers) {
        parts.threads.emplace_back([&parts, &one = *worker, until] { parts.guard([&] { one.connect(until); }); });
    }
    join();
    parts.threads.clear();
}

void Engine::start(std::int64_t origin_ns, std::int64_t deadline_ns) {
    Parts& parts = *_parts;
    Shared& shared = parts.shared;
    parts.make_workers();
    shared.plan.origin_ns = origin_ns;
    shared.plan.deadline_ns = deadline_ns;
    shared.running.store(static_cast<std::uint32_t>(parts.workers.size()));
    for (const auto& worker : parts.workers) {
        parts.threads.emplace_back([&parts, &shared, &one = *worker] {
            parts.guard([&] { one.run(); });
            if (shared.running.fetch_sub(1) == 1) {
                shared.questions.close();
                shared.lock_questions.close();
            }
        });
    }
}

bool Engine::is_running() const noexcept {
    return _parts->shared.running.load() != 0;
}

void Engine::stop(bool at_once) noexcept {
    _parts->shared.request_stop(at_once ? Stop::at_once : Stop::gently);
}

void Engine::join() {
    for (std::thread& thread : _parts->threads) {
        if (thread.joinable()) {
            thread.join();
        }
    }
}

// ---- results

Totals Engine::totals() {
    Totals all;
    _parts->for_each([&](const Worker& one) {
        all.begun += one.begun();
        all.dropped += one.dropped();
        all.requests += one.requests();
        all.recorded += one.recorder().recorded();
        all.errors += one.errors().total();
        if (all.violations == 0) {
            all.violation = one.violation();
        }
        all.violations += one.violations();
        all.ended_ns = std::max(all.ended_ns, one.ended_ns());
        all.worst_lag_ns = std::max(all.worst_lag_ns, one.worst_lag_ns());
    });
    return all;
}

std::vector<ThreadLoad> Engine::loads() {
    std::vector<ThreadLoad> all;
    _parts->for_each([&](const Worker& one) { all.push_back(one.load()); });
    return all;
}

std::vector<ErrorRow> Engine::errors() {
    ErrorCounts all;
    _parts->for_each([&](const Worker& one) { all.add(one.errors()); });
    return all.rows();
}

std::map<std::string, std::uint64_t> Engine::attempts() {
    std::map<std::string, std::uint64_t> all;
    _parts->for_each([&](const Worker& one) {
        for (const auto& [name, count] : one.attempts().counts()) {
            all[name] += count;
        }
    });
    return all;
}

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

void Engine::merge_into(Recorder& recorder) {
    _parts->move_into(recorder, _parts->shared.plan.kinds(),
                      [](Worker& worker) -> Recorder& { return worker.recorder(); });
}

void Engine::merge_inner_into(Recorder& recorder) {
    _parts->move_into(recorder, kInnerKinds, [](Worker& worker) -> Recorder& { return worker.inner(); });
}

std::string Engine::broken() {
    const std::lock_guard lock(_parts->broken_mutex);
    return _parts->broken;
}

}  // namespace ycsbpy::engine
