// Waits for socket events, deadlines and wake-ups from other threads.
//
// A reactor belongs to one thread. Other threads may only call `Waker::notify`.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "network/loop/clock.hpp"
#include "network/loop/system.hpp"

namespace ycsbpy::loop {

class Reactor {
  public:
    static constexpr std::size_t kMaxEvents = 64;

    void add(int fd, std::uint32_t events, std::uint64_t id) { _poller.add(fd, events, id); }
    void set_watched_events(int fd, std::uint32_t events, std::uint64_t id) {
        _poller.set_watched_events(fd, events, id);
    }
    void remove(int fd) noexcept { _poller.remove(fd); }

    /// Wait for events until `deadline_ns` (-1: no limit). Does not wait if the deadline has passed.
    [[nodiscard]] std::span<const Event> wait(std::int64_t deadline_ns) {
#ifdef YCSBPY_VIRTUAL_CLOCK
        const std::size_t count = wait_for_events(_poller, _events, deadline_ns);
#else
        const std::int64_t timeout_ns = deadline_ns < 0 ? -1 : std::max<std::int64_t>(0, deadline_ns - now_ns());
        const std::size_t count = _poller.wait(_events, timeout_ns);
#endif
        return std::span(_events).first(count);
    }

  private:
    Poller _poller;
    std::array<Event, kMaxEvents> _events{};
};

}  // namespace ycsbpy::loop
