// An RAII wrapper for file descriptors.
#pragma once

#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <utility>

namespace ycsbpy::loop {

/// Owns a file descriptor and closes it in the destructor.
class Fd {
  public:
    explicit Fd(int fd = -1) noexcept : _fd(fd) {}
    Fd(Fd&& other) noexcept : _fd(std::exchange(other._fd, -1)) {}
    Fd& operator=(Fd&& other) noexcept {
        std::swap(_fd, other._fd);
        return *this;
    }
    Fd(const Fd&) = delete;
    Fd& operator=(const Fd&) = delete;
    ~Fd() {
        if (_fd >= 0) {
            ::close(_fd);
        }
    }
    [[nodiscard]] int get() const noexcept { return _fd; }
    [[nodiscard]] explicit operator bool() const noexcept { return _fd >= 0; }

  private:
    int _fd;
};

/// How many files this process may have open.
[[nodiscard]] inline std::uint64_t max_open_files() noexcept {
    rlimit limit{RLIM_INFINITY, RLIM_INFINITY};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    return limit.rlim_cur;
}

}  // namespace ycsbpy::loop
