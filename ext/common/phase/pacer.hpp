// Decides when the operations of one thread begin: when they are due, or later if they are late and do not begin at
// once.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/pacing/schedule.hpp"
#include "common/phase/shared_phase.hpp"

namespace ycsbpy::engine {

class Pacer {
  public:
    Pacer(SharedPhase& shared, const PhasePlan& plan) : _shared(shared), _plan(plan), _schedule(plan.schedule) {}

    [[nodiscard]] std::int64_t due_ns(std::uint64_t number) { return _plan.origin_ns + _schedule.due_ns(number); }

    /// When an operation may begin that was due at `due`; `pacing::kNever` if it is so late that it must be dropped.
    [[nodiscard]] std::int64_t start_ns(std::uint64_t number, std::int64_t due, std::int64_t now) {
        return start_after([&] { return _schedule.gap_before(number) * static_cast<std::int64_t>(_plan.shards); }, due,
                           now);
    }

    /// The same for an operation that is due `gap()` after the last one of this engine.
    template <class Gap>
    [[nodiscard]] std::int64_t start_after(Gap&& gap, std::int64_t due, std::int64_t now) {
        if (now - due <= pacing::kLateNs || _plan.catch_up == pacing::CatchUp::burst) [[likely]] {
            return due;
        }
        if (_plan.catch_up == pacing::CatchUp::none) {
            ++_dropped;
            return pacing::kNever;
        }
        return paced(gap(), now);
    }

    [[nodiscard]] std::uint64_t dropped() const noexcept { return _dropped; }

  private:
    /// Late operations of all threads begin in the distances of the schedule, at twice the speed. What is lost by late
    /// timers is made up for.
    [[nodiscard]] std::int64_t paced(std::int64_t gap, std::int64_t now) noexcept {
        std::int64_t last = _shared.late_start_ns.load(std::memory_order_relaxed);
        std::int64_t start = 0;
        do {
            start = std::max(now - pacing::kLateNs, last + gap / 2);
        } while (!_shared.late_start_ns.compare_exchange_weak(last, start, std::memory_order_relaxed));
        return start;
    }

    SharedPhase& _shared;
    const PhasePlan& _plan;
    pacing::Schedule _schedule;
    std::uint64_t _dropped = 0;
};

}  // namespace ycsbpy::engine
