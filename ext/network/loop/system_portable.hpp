// The event loop's interface to macOS, with calls that Linux has too; see `system.hpp`.
#pragma once

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <limits>
#include <span>
#include <system_error>
#include <vector>

#include "network/loop/fd.hpp"

namespace ycsbpy::loop {

struct Event {
    std::uint32_t events = 0;
    struct {
        std::uint64_t u64 = 0;
    } data;  ///< as in Linux's epoll_event
};
inline constexpr std::uint32_t kReadable = POLLIN;
inline constexpr std::uint32_t kWritable = POLLOUT;
inline constexpr std::uint32_t kFailed = POLLERR | POLLHUP | POLLNVAL;

/// Waits for socket events with poll(2). The caller registers each socket with an id, which its events carry in
/// `data.u64`. Registering a new socket with the id of a closed one replaces the old entry.
class Poller {
  public:
    void add(int fd, std::uint32_t events, std::uint64_t id) {
        const auto entry = std::ranges::find(_ids, id);
        if (entry == _ids.end()) {
            _ids.push_back(id);
            _sockets.push_back(make_pollfd(fd, events));
        } else {
            _sockets[static_cast<std::size_t>(entry - _ids.begin())] = make_pollfd(fd, events);
        }
    }
    void set_watched_events(int fd, std::uint32_t events, std::uint64_t id) { add(fd, events, id); }
    void remove(int fd) noexcept {
        const auto entry = std::ranges::find(_sockets, fd, &pollfd::fd);
        if (entry != _sockets.end()) {
            _ids.erase(_ids.begin() + (entry - _sockets.begin()));
            _sockets.erase(entry);
        }
    }

    /// Return -1, because poll(2) has no descriptor that another event loop could watch.
    [[nodiscard]] int fd() const noexcept { return -1; }

    /// Wait up to `timeout_ns` (-1: no limit) for socket events, write them to `buffer`, and return their number. May
    /// return 0 up to a millisecond early, because the timeout of poll(2) is rounded down.
    [[nodiscard]] std::size_t wait(std::span<Event> buffer, std::int64_t timeout_ns) {
        constexpr std::int64_t kMaxTimeoutMs = std::numeric_limits<int>::max();
        const auto timeout = static_cast<int>(timeout_ns < 0 ? -1 : std::min(timeout_ns / 1'000'000, kMaxTimeoutMs));
        int left = ::poll(_sockets.data(), static_cast<nfds_t>(_sockets.size()), timeout);
        std::size_t count = 0;
        for (std::size_t i = 0; left > 0 && count < buffer.size() && i < _sockets.size(); ++i) {
            _next = _next + 1 < _sockets.size() ? _next + 1 : 0;  // round-robin, in case not all events fit
            if (const auto events = static_cast<std::uint16_t>(_sockets[_next].revents); events != 0) {
                buffer[count++] = {events, {_ids[_next]}};
                --left;
            }
        }
        return count;
    }

  private:
    [[nodiscard]] static pollfd make_pollfd(int fd, std::uint32_t events) noexcept {
        return {fd, static_cast<short>(events), 0};
    }

    std::vector<pollfd> _sockets;
    std::vector<std::uint64_t> _ids;  ///< parallel to `_sockets`
    std::size_t _next = 0;
};

namespace detail {

/// Make a new descriptor non-blocking and close-on-exec.
inline Fd set_nonblocking_and_cloexec(Fd fd) noexcept {
    if (fd) {
        fcntl(fd.get(), F_SETFL, fcntl(fd.get(), F_GETFL) | O_NONBLOCK);
        fcntl(fd.get(), F_SETFD, FD_CLOEXEC);
    }
    return fd;
}

inline Fd set_socket_flags(Fd fd) noexcept {
#ifdef SO_NOSIGPIPE
    const int on = 1;
    setsockopt(fd.get(), SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof on);
#endif
    return set_nonblocking_and_cloexec(std::move(fd));
}

}  // namespace detail

class Waker {
  public:
    Waker() {
        std::array<int, 2> ends{};
        if (::pipe(ends.data()) != 0) {
            throw std::system_error(errno, std::generic_category(), "pipe");
        }
        _out = detail::set_nonblocking_and_cloexec(Fd(ends[0]));
        _in = detail::set_nonblocking_and_cloexec(Fd(ends[1]));
    }
    void notify() const noexcept {
        const char one = 1;
        [[maybe_unused]] const auto ignored = ::write(_in.get(), &one, sizeof one);  // a full pipe is readable already
    }
    void clear_notifications() const noexcept {
        std::array<char, 512> given{};
        while (::read(_out.get(), given.data(), given.size()) == static_cast<ssize_t>(given.size())) {
        }
    }
    [[nodiscard]] int fd() const noexcept { return _out.get(); }

  private:
    Fd _out;
    Fd _in;
};

[[nodiscard]] inline Fd open_socket(int family) noexcept {
    return detail::set_socket_flags(Fd(::socket(family, SOCK_STREAM, 0)));
}
[[nodiscard]] inline Fd accept_from(int listener) noexcept {
    return detail::set_socket_flags(Fd(::accept(listener, nullptr, nullptr)));
}
#ifdef MSG_NOSIGNAL
inline constexpr int kSendFlags = MSG_NOSIGNAL;
#else
inline constexpr int kSendFlags = 0;
#endif

/// Return false: blocking reads are not supported. On macOS, `send` ignores `MSG_DONTWAIT`, so writes on a blocking
/// socket would block too.
[[nodiscard]] inline bool allow_blocking_reads(int, int) noexcept {
    return false;
}

inline void set_ack_timeout([[maybe_unused]] int fd, [[maybe_unused]] int milliseconds) noexcept {
#ifdef TCP_RXT_CONNDROPTIME
    const int seconds = (milliseconds + 999) / 1000;
    setsockopt(fd, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, &seconds, sizeof seconds);
#endif
}

#ifdef __APPLE__
inline constexpr clockid_t kMonotonic = CLOCK_UPTIME_RAW;
#else
inline constexpr clockid_t kMonotonic = CLOCK_MONOTONIC;
#endif

/// Return 0, because no portable call reports how long a thread waited for a CPU.
[[nodiscard]] inline std::int64_t cpu_wait_ns() noexcept {
    return 0;
}

}  // namespace ycsbpy::loop
