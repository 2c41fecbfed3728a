// State that the threads of each phase share: the counter of operations and the stop flag. The hot path uses only the
// atomic counter.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/phase/phase_plan.hpp"

namespace ycsbpy::engine {

enum class Stop : int { no = 0, graceful = 1, at_once = 2 };

class SharedPhaseState {
  public:
    explicit SharedPhaseState(const PhasePlan& plan)
        : _operations(plan.planned_operation_count()), _shard(plan.shard), _shards(plan.shards) {}
    virtual ~SharedPhaseState() = default;

    /// Claim the next operation number. Returns `kNoCount` if none is left or the phase was stopped.
    [[nodiscard]] std::uint64_t claim_operation_number() noexcept {
        if (stop.load(std::memory_order_relaxed) != 0) {
            return kNoCount;
        }
        const std::uint64_t number = next.fetch_add(1, std::memory_order_relaxed);
        return number < _operations ? _shard + number * _shards : kNoCount;
    }

    /// Operations that follow each other in this shard. Their numbers are `PhasePlan::shards` apart.
    struct ClaimedOperations {
        std::uint64_t first_number = kNoCount;
        std::uint64_t count = 0;
    };

    /// Claim up to `wanted` operations. The result is empty if none is left or the phase was stopped.
    [[nodiscard]] ClaimedOperations claim_operations(std::uint64_t wanted) noexcept {
        if (stop.load(std::memory_order_relaxed) != 0) {
            return {};
        }
        const std::uint64_t first = next.fetch_add(wanted, std::memory_order_relaxed);
        if (first >= _operations) {
            return {};
        }
        return {_shard + first * _shards, std::min(wanted, _operations - first)};
    }

    void request_stop(Stop how) noexcept {
        stop.store(static_cast<int>(how));
        wake_threads();
    }

    virtual void wake_threads() noexcept = 0;

    alignas(64) std::atomic<std::uint64_t> next{0};
    alignas(64) std::atomic<int> stop{0};
    std::atomic<std::int64_t> last_catch_up_start_ns{0};  ///< latest start time given to an overdue operation
    std::atomic<std::uint32_t> running{0};                ///< threads that have not ended

  private:
    const std::uint64_t _operations;
    const std::uint64_t _shard;
    const std::uint64_t _shards;
};

}  // namespace ycsbpy::engine
