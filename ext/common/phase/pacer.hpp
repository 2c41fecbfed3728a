// Computes the start times of one thread's operations from the schedule and the catch-up policy.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/pacing/schedule.hpp"
#include "common/phase/shared_phase.hpp"

namespace ycsbpy::engine {

class Pacer {
  public:
    Pacer(SharedPhaseState& shared, const PhasePlan& plan) : _shared(shared), _plan(plan), _schedule(plan.schedule) {}

    [[nodiscard]] std::int64_t due_ns(std::uint64_t number) { return _plan.origin_ns + _schedule.due_ns(number); }

    /// Return the start time of an operation that is due at `due`, or `pacing::kNever` if it must be dropped as too
    /// late.
    [[nodiscard]] std::int64_t operation_start_ns(std::uint64_t number, std::int64_t due, std::int64_t now) {
        return adjusted_start_time_ns(
            [&] { return _schedule.interarrival_ns(number) * static_cast<std::int64_t>(_plan.shards); }, due, now);
    }

    /// Return the start time of an operation that is scheduled for `due`.
    ///
    /// Depending on the settings, a late operation starts at once, is dropped (`pacing::kNever`), or is rescheduled.
    /// Rescheduled operations start `gap() / 2` apart, where `gap()` is this process's normal interval between
    /// operations.
    template <class Gap>
    [[nodiscard]] std::int64_t adjusted_start_time_ns(Gap&& gap, std::int64_t due, std::int64_t now) {
        if (now - due <= pacing::kStartDelayToleranceNs || _plan.catch_up == pacing::CatchUp::burst) [[likely]] {
            return due;
        }
        if (_plan.catch_up == pacing::CatchUp::none) {
            ++_dropped;
            return pacing::kNever;
        }
        return schedule_overdue_operation(gap(), now);
    }

    [[nodiscard]] std::uint64_t dropped_operation_count() const noexcept { return _dropped; }

  private:
    /// Reserve a start time for an overdue operation, so that the backlog is sent at twice the target rate.
    ///
    /// `gap` is the normal time between two operations, so start times are spaced `gap / 2` apart, across all threads.
    /// A start time may have just passed, which means "send now". This makes up for a thread that woke up late.
    [[nodiscard]] std::int64_t schedule_overdue_operation(std::int64_t gap, std::int64_t now) noexcept {
        std::int64_t last = _shared.last_catch_up_start_ns.load(std::memory_order_relaxed);
        std::int64_t start = 0;
        do {
            start = std::max(now - pacing::kStartDelayToleranceNs, last + gap / 2);
        } while (!_shared.last_catch_up_start_ns.compare_exchange_weak(last, start, std::memory_order_relaxed));
        return start;
    }

    SharedPhaseState& _shared;
    const PhasePlan& _plan;
    pacing::Schedule _schedule;
    std::uint64_t _dropped = 0;
};

}  // namespace ycsbpy::engine
