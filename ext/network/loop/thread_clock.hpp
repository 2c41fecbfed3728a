// CPU time of a thread, and the time that it waited for a CPU.
#pragma once

#include <cstdint>
#include <ctime>

#include "network/loop/system.hpp"

namespace ycsbpy::loop {

/// A thread's total CPU time and run queue wait, in nanoseconds.
struct ThreadTimes {
    std::int64_t cpu_ns = 0;
    std::int64_t waited_ns = 0;  ///< ready to run, but waiting for a CPU; 0 if the system does not record it
};

/// Measure the calling thread's CPU time and run queue wait.
[[nodiscard]] inline ThreadTimes thread_times() noexcept {
    timespec cpu{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    return {cpu.tv_sec * 1'000'000'000 + cpu.tv_nsec, cpu_wait_ns()};
}

/// Sums the times of one thread over the periods in which it is set to run. Only that thread may set it.
class ThreadStopwatch {
  public:
    void set_running(bool is_running) noexcept {
        if (is_running == _is_running) {
            return;
        }
        _is_running = is_running;
        const ThreadTimes now = thread_times();
        const int sign = is_running ? -1 : 1;
        _times = {_times.cpu_ns + sign * now.cpu_ns, _times.waited_ns + sign * now.waited_ns};
    }

    /// The sums, which are valid while the stopwatch does not run.
    [[nodiscard]] const ThreadTimes& times() const noexcept { return _times; }

  private:
    ThreadTimes _times;
    bool _is_running = false;
};

}  // namespace ycsbpy::loop
