#include "go/go_engine.hpp"

#include <algorithm>
#include <stdexcept>
#include <tuple>

#include "go/goroutine_loop.hpp"

namespace ycsbpy::go {

struct GoLoadGenerator::Impl {
    explicit Impl(const GoPhasePlan& plan) : shared(plan) {}

    SharedByLoops shared;
    std::vector<std::unique_ptr<GoroutineLoop>> loops;
};

GoLoadGenerator::GoLoadGenerator(const GoPhasePlan& plan, const OperationSource& source,
                                 servers::QueryCallback classify_error)
    : LoadGeneratorBase(plan, source), _impl(std::make_unique<Impl>(plan)) {
    if (plan.threads == 0 || plan.threads > plan.clients) {
        throw std::invalid_argument("threads: must be from 1 to the number of clients");
    }
    for (std::uint32_t i = 0; i < plan.threads; ++i) {
        const std::uint64_t clients = even_split_size(plan.clients, plan.threads, i);
        _impl->loops.push_back(std::make_unique<GoroutineLoop>(_impl->shared, i, source, clients, classify_error));
    }
}

GoLoadGenerator::~GoLoadGenerator() {
    stop(true);
    join();
    if (std::ranges::any_of(_impl->loops, &GoroutineLoop::has_awake_goroutines)) {
        std::ignore = _impl.release();  // an abandoned call may return at any time; the process ends after this job
    }
}

std::uint64_t GoLoadGenerator::empty_read_count() {
    std::uint64_t count = 0;
    for (const auto& one : _impl->loops) {
        one->with_stats_locked([&] { count += one->empty_read_count(); });
    }
    return count;
}

engine::PhasePlan& GoLoadGenerator::plan() noexcept {
    return _impl->shared.plan;
}

engine::SharedPhaseState& GoLoadGenerator::shared() const noexcept {
    return _impl->shared;
}

std::vector<engine::LoopThread*> GoLoadGenerator::make_workers() {
    std::vector<engine::LoopThread*> all;
    for (const auto& one : _impl->loops) {
        all.push_back(one.get());
    }
    return all;
}

}  // namespace ycsbpy::go
