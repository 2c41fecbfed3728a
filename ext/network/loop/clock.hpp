// The clock of the event loop and of all code that runs on it.
//
// By default this is the system's monotonic clock. Tests can use a virtual clock instead, to check exact times without
// waiting: they define YCSBPY_VIRTUAL_CLOCK before including any header, and implement the two functions declared
// below. The clock is chosen at compile time, so it costs nothing in normal builds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <ctime>
#include <span>

#include "network/loop/system.hpp"

namespace ycsbpy::loop {

#ifdef YCSBPY_VIRTUAL_CLOCK

/// The simulated time in nanoseconds, for tests. Only `wait_for_events` advances it.
[[nodiscard]] std::int64_t now_ns() noexcept;

/// Wait for socket events in simulated time, until `deadline_ns` (-1: no limit). Tests implement this in place of
/// `Poller::wait`. Returns the number of events written to `buffer`; 0 means that the clock has reached the deadline.
[[nodiscard]] std::size_t wait_for_events(Poller& poller, std::span<Event> buffer, std::int64_t deadline_ns);

#else

/// The monotonic time in nanoseconds, on the same clock as Python's time.monotonic_ns().
[[nodiscard]] inline std::int64_t now_ns() noexcept {
    timespec now{};
    clock_gettime(kMonotonic, &now);
    return now.tv_sec * 1'000'000'000 + now.tv_nsec;
}

#endif

}  // namespace ycsbpy::loop
