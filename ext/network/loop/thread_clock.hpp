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

}  // namespace ycsbpy::loop
