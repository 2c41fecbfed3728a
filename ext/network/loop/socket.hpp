// Non-blocking TCP sockets.
#pragma once

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "network/loop/system.hpp"

namespace ycsbpy::loop {

/// The system closes a connection if the peer does not acknowledge sent data for this long.
inline constexpr int kAckTimeoutMs = 5000;

/// The parts of HOST:PORT or [IPv6]:PORT.
struct Address {
    std::string host;
    std::string port;
};

[[nodiscard]] inline Address split_address(std::string_view address) {
    const std::size_t colon = address.rfind(':');
    std::string host(address.substr(0, colon == std::string_view::npos ? address.size() : colon));
    if (host.size() >= 2 && host.front() == '[' && host.back() == ']') {
        host = host.substr(1, host.size() - 2);
    }
    return {std::move(host), std::string(colon == std::string_view::npos ? "" : address.substr(colon + 1))};
}

/// A socket address to connect to.
struct Endpoint {
    sockaddr_storage address{};
    socklen_t size = 0;
};

/// All endpoints of an address, in the order in which to try them. Empty if the host is unknown. Blocks during a DNS
/// lookup. If `flags` is `AI_NUMERICHOST`, accepts only numeric addresses and never blocks.
[[nodiscard]] inline std::vector<Endpoint> resolve_endpoints(std::string_view address, int flags = 0) {
    const auto [host, port] = split_address(address);
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = flags;
    addrinfo* first = nullptr;
    std::vector<Endpoint> all;
    if (getaddrinfo(host.c_str(), port.c_str(), &hints, &first) != 0 || first == nullptr) {
        return all;
    }
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> list(first, &freeaddrinfo);
    for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
        Endpoint& endpoint = all.emplace_back();
        endpoint.size = each->ai_addrlen;
        std::memcpy(&endpoint.address, each->ai_addr, each->ai_addrlen);
    }
    return all;
}

/// Start to connect. Returns an empty Fd and sets errno if that fails immediately.
[[nodiscard]] inline Fd connect_to(const Endpoint& endpoint) {
    Fd fd = open_socket(endpoint.address.ss_family);
    if (!fd) {
        return fd;
    }
    const int on = 1;
    setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    set_ack_timeout(fd.get(), kAckTimeoutMs);
    if (::connect(fd.get(), reinterpret_cast<const sockaddr*>(&endpoint.address), endpoint.size) != 0 &&
        errno != EINPROGRESS) {
        return Fd();
    }
    return fd;
}

/// The result of an attempt to connect: 0, or an errno value.
[[nodiscard]] inline int connect_error(int fd) noexcept {
    int error = 0;
    socklen_t size = sizeof error;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

/// Status codes that reads and writes return instead of a byte count.
inline constexpr std::ptrdiff_t kWouldBlock = -1, kConnectionLost = -2;

/// Read from a socket without blocking. Returns the number of bytes read, 0 at the end of the stream, `kWouldBlock` or
/// `kConnectionLost`.
[[nodiscard]] inline std::ptrdiff_t read_some(int fd, std::span<std::byte> buffer) noexcept {
    for (;;) {
        const auto count = ::recv(fd, buffer.data(), buffer.size(), MSG_DONTWAIT);
        if (count >= 0) {
            return count;
        }
        if (errno != EINTR) {
            return errno == EAGAIN || errno == EWOULDBLOCK ? kWouldBlock : kConnectionLost;
        }
    }
}

/// Read from a socket, waiting until data arrives. First put the socket in blocking mode with `allow_blocking_reads`.
/// Returns the byte count, 0 at the end of the stream, `kWouldBlock` after a timeout or signal, or `kConnectionLost`.
[[nodiscard]] inline std::ptrdiff_t read_blocking(int fd, std::span<std::byte> buffer) noexcept {
    const auto count = ::recv(fd, buffer.data(), buffer.size(), 0);
    if (count >= 0) {
        return count;
    }
    return errno == EAGAIN || errno == EINTR ? kWouldBlock : kConnectionLost;
}

/// Write to a socket without blocking. Returns the number of bytes written, 0 if the socket's buffer is full, or
/// `kConnectionLost`.
[[nodiscard]] inline std::ptrdiff_t write_some(int fd, std::span<iovec> iovecs) noexcept {
    msghdr message{};
    message.msg_iov = iovecs.data();
    message.msg_iovlen = static_cast<decltype(message.msg_iovlen)>(iovecs.size());
    for (;;) {
        // For a single buffer, `send` saves the kernel from copying the msghdr and its iovec array.
        const auto count = iovecs.size() == 1 ? ::send(fd, iovecs[0].iov_base, iovecs[0].iov_len, kSendFlags)
                                              : ::sendmsg(fd, &message, kSendFlags);
        if (count >= 0) {
            return count;
        }
        if (errno != EINTR) {
            return errno == EAGAIN || errno == EWOULDBLOCK ? 0 : kConnectionLost;
        }
    }
}

}  // namespace ycsbpy::loop
