// The event loop's interface to Linux; see `system.hpp`.
#pragma once

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <memory>
#include <span>
#include <system_error>

#include "network/loop/fd.hpp"

namespace ycsbpy::loop {

using Event = epoll_event;
inline constexpr std::uint32_t kReadable = EPOLLIN;
inline constexpr std::uint32_t kWritable = EPOLLOUT;
inline constexpr std::uint32_t kFailed = EPOLLERR | EPOLLHUP;

/// Waits for socket events with epoll. The caller registers each socket with an id, which its events carry in
/// `data.u64`. Closing a socket unregisters it, so a new socket can then use the same id.
class Poller {
  public:
    Poller() : _fd(epoll_create1(EPOLL_CLOEXEC)) {
        if (!_fd) {
            throw std::system_error(errno, std::generic_category(), "epoll_create1");
        }
    }

    void add(int fd, std::uint32_t events, std::uint64_t id) { call_epoll_ctl(EPOLL_CTL_ADD, fd, events, id); }
    void set_watched_events(int fd, std::uint32_t events, std::uint64_t id) {
        call_epoll_ctl(EPOLL_CTL_MOD, fd, events, id);
    }
    void remove(int fd) noexcept { epoll_ctl(_fd.get(), EPOLL_CTL_DEL, fd, nullptr); }

    /// A descriptor that is readable while there are events, so that another event loop can watch this poller.
    [[nodiscard]] int fd() const noexcept { return _fd.get(); }

    /// Wait up to `timeout_ns` (-1: no limit) for socket events, write them to `buffer`, and return their number. May
    /// return 0 before the timeout.
    [[nodiscard]] std::size_t wait(std::span<Event> buffer, std::int64_t timeout_ns) {
        const int count = call_epoll_wait(buffer.data(), static_cast<int>(buffer.size()), timeout_ns);
        return count > 0 ? static_cast<std::size_t>(count) : 0;
    }

  private:
    int call_epoll_wait(Event* buffer, int size, std::int64_t timeout_ns) {
        if (timeout_ns <= 0) {
            return epoll_wait(_fd.get(), buffer, size, timeout_ns < 0 ? -1 : 0);
        }
#ifdef SYS_epoll_pwait2
        if (_has_pwait2) {  // has a resolution of nanoseconds; epoll_wait only of milliseconds
            const timespec timeout{timeout_ns / 1'000'000'000, timeout_ns % 1'000'000'000};
            const auto count = ::syscall(SYS_epoll_pwait2, _fd.get(), buffer, size, &timeout, nullptr, 0);
            if (count >= 0 || errno == EINTR) {
                return static_cast<int>(count);
            }
            _has_pwait2 = false;  // an old kernel lacks the call, or a seccomp profile forbids it
        }
#endif
        return epoll_wait(_fd.get(), buffer, size, static_cast<int>(timeout_ns / 1'000'000));
    }

    void call_epoll_ctl(int what, int fd, std::uint32_t events, std::uint64_t id) {
        epoll_event event{};
        event.events = events;
        event.data.u64 = id;
        if (epoll_ctl(_fd.get(), what, fd, &event) != 0) {
            throw std::system_error(errno, std::generic_category(), "epoll_ctl");
        }
    }

    Fd _fd;
    [[maybe_unused]] bool _has_pwait2 = true;
};

class Waker {
  public:
    Waker() : _fd(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
        if (!_fd) {
            throw std::system_error(errno, std::generic_category(), "eventfd");
        }
    }
    void notify() const noexcept {
        const std::uint64_t one = 1;
        [[maybe_unused]] const auto ignored = ::write(_fd.get(), &one, sizeof one);
    }
    void clear_notifications() const noexcept {
        std::uint64_t count = 0;
        [[maybe_unused]] const auto ignored = ::read(_fd.get(), &count, sizeof count);
    }
    [[nodiscard]] int fd() const noexcept { return _fd.get(); }

  private:
    Fd _fd;
};

[[nodiscard]] inline Fd open_socket(int family) noexcept {
    return Fd(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}
[[nodiscard]] inline Fd accept_from(int listener) noexcept {
    return Fd(::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
}
inline constexpr int kSendFlags = MSG_NOSIGNAL | MSG_DONTWAIT;

/// Make a `recv` without `MSG_DONTWAIT` block for up to `timeout_us` (less than a second). Returns false on failure.
[[nodiscard]] inline bool allow_blocking_reads(int fd, int timeout_us) noexcept {
    const timeval timeout{0, timeout_us};
    return setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 && ::fcntl(fd, F_SETFL, 0) == 0;
}

inline void set_ack_timeout(int fd, int milliseconds) noexcept {
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds, sizeof milliseconds);
}

inline constexpr clockid_t kMonotonic = CLOCK_MONOTONIC;

/// How long the calling thread was ready to run, but waited for a CPU; 0 if the kernel does not record it.
[[nodiscard]] inline std::int64_t cpu_wait_ns() noexcept {
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen("/proc/thread-self/schedstat", "re"),
                                                               &std::fclose);
    long long running = 0;
    long long waited = 0;
    return file != nullptr && std::fscanf(file.get(), "%lld %lld", &running, &waited) == 2 ? waited : 0;
}

}  // namespace ycsbpy::loop
