// Lets operations begin only during the turns of an interleaved sweep, and tells when a turn's last response is in.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>

#include "network/loop/system.hpp"

namespace ycsbpy::engine {

/// How long a turn's operations went on after its end, in nanoseconds.
struct Overtime {
    std::int64_t sum_ns = 0;
    std::int64_t max_ns = 0;
};

/// The gate that each operation passes, in the engine and in Python. Any thread may begin and finish operations.
///
/// A turn is held by whoever has opened it, and by each running operation. Once the last of them lets go, the turn has
/// drained, and nothing can begin before the next `open`.
class TurnGate {
  public:
    /// Begin a turn. The previous one must have drained.
    void open(std::int64_t now, std::int64_t length_ns) {
        const std::lock_guard lock(_overtime_mutex);
        _overtime = {};
        _began_ns = now;
        _end_ns = now + length_ns;
        _open_ns += length_ns;
        _holders = 1;
    }

    /// Let the turn drain. Call this once, when its time is over.
    void close() noexcept { release(); }

    [[nodiscard]] bool is_open(std::int64_t now) const noexcept { return _began_ns <= now && now < _end_ns; }

    /// Whether an operation may begin at `now`. If so, `finish` must follow.
    [[nodiscard, gnu::noinline]] bool try_begin(std::int64_t now) noexcept {
        std::int64_t holders = _holders;
        while (holders > 0 && !_holders.compare_exchange_weak(holders, holders + 1)) {
        }
        if (holders <= 0) {
            return false;
        }
        if (is_open(now)) {  // checked while the turn is held, because `now` may be from before a suspension
            return true;
        }
        release();
        return false;
    }

    [[gnu::noinline]] void finish(std::int64_t now) {
        if (const std::int64_t late_ns = now - _end_ns; late_ns > 0) {
            const std::lock_guard lock(_overtime_mutex);
            _overtime = {_overtime.sum_ns + late_ns, std::max(_overtime.max_ns, late_ns)};
        }
        release();
    }

    /// A descriptor that becomes readable when the turn has drained.
    [[nodiscard]] int drained_fd() const noexcept { return _drained.fd(); }

    /// Return the overtime of the turn that has drained, and reset `drained_fd`.
    [[nodiscard]] Overtime take_overtime() {
        _drained.clear_notifications();
        const std::lock_guard lock(_overtime_mutex);
        return _overtime;
    }

    /// The total time in which operations could begin.
    [[nodiscard]] std::int64_t open_ns() const noexcept { return _open_ns; }

  private:
    void release() noexcept {
        if (--_holders == 0) {
            _drained.notify();
        }
    }

    std::atomic<std::int64_t> _holders{0};
    std::atomic<std::int64_t> _began_ns{0};
    std::atomic<std::int64_t> _end_ns{0};
    std::atomic<std::int64_t> _open_ns{0};
    std::mutex _overtime_mutex;
    Overtime _overtime;
    loop::Waker _drained;
};

}  // namespace ycsbpy::engine
