// One connection to a database server: it moves bytes between a socket and a `Session`.
//
// A request and its reply need one system call each. The functions throw `ConnectionLost` and `BadReply`.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "network/loop/clock.hpp"
#include "network/loop/tcp_or_tls_socket.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::servers {

/// Describe why a connection was lost, given the `result` of the failed read or write.
[[nodiscard]] inline std::string describe_connection_loss(const loop::TcpOrTlsSocket& socket, std::ptrdiff_t result) {
    return result == 0 ? "the server closed the connection" : socket.error_message("the connection was reset");
}

class Client;

class Connection {
  public:
    Connection(loop::TcpOrTlsSocket socket, std::unique_ptr<Session> session, std::uint64_t max_message_bytes)
        : _socket(std::move(socket)), _session(std::move(session)), _max_message_bytes(max_message_bytes) {}

    [[nodiscard]] int fd() const noexcept { return _socket.fd(); }
    [[nodiscard]] Session& session() noexcept { return *_session; }

    /// Let `try_blocking_read` block on this socket for up to `timeout_us`. Does nothing on a TLS connection.
    void enable_blocking_read(int timeout_us) noexcept {
        _can_prefetch = _socket.is_plain() && loop::allow_blocking_reads(fd(), timeout_us);
    }

    /// Wait for a response with a blocking read into `buffer`, which saves the system call for polling.
    ///
    /// - Returns true if data arrived or the connection was lost. Next, call `receive` with the same buffer.
    /// - Returns false if nothing was read. Next, poll the socket as usual.
    [[nodiscard]] bool try_blocking_read(std::span<std::byte> buffer) noexcept {
        if (_can_prefetch && calls != 0 && !is_blocked) {
            _prefetched = loop::read_blocking(fd(), buffer);
        }
        return _prefetched != loop::kWouldBlock;
    }

    /// Read available data into the scratch buffer, and pass it to the session. Returns the time of the read.
    std::int64_t receive(std::span<std::byte> buffer) {
        for (;;) {
            const std::ptrdiff_t count =
                _prefetched == loop::kWouldBlock ? _socket.read(buffer) : std::exchange(_prefetched, loop::kWouldBlock);
            const std::int64_t now = loop::now_ns();
            if (count == loop::kWouldBlock) {
                return now;
            }
            if (count <= 0) {
                throw ConnectionLost(describe_connection_loss(_socket, count));
            }
            parse_received_bytes(buffer.first(static_cast<std::size_t>(count)), now);
            if (_socket.is_plain() || static_cast<std::size_t>(count) < buffer.size()) {
                return now;  // the reactor reports what is left in the socket, but not what TLS has kept
            }
        }
    }

    /// Send the session's pending output. Returns true if some bytes must wait until the socket is writable.
    [[nodiscard]] bool send() {
        _session->flush_to_output_buffer();
        SendBuffer& out = _session->out;
        if (out.empty() && !_socket.has_unsent_bytes()) {
            return false;
        }
        std::array<iovec, 1> place{{{out.data() + _sent, out.size() - _sent}}};
        const std::ptrdiff_t written = _socket.write(place);
        if (written < 0) {
            throw ConnectionLost(describe_connection_loss(_socket, written));
        }
        _sent += static_cast<std::size_t>(written);
        if (_sent >= out.size() - _sent) {  // compact, because a shared connection's buffer may never drain
            out.drop_front(std::exchange(_sent, 0));
        }
        return !out.empty() || _socket.has_unsent_bytes();
    }

    // ---- for the worker

    std::uint64_t slot_id = 0;
    std::int64_t opening_ns = 0;  ///< when the connection was added, or last began to prepare a statement
    std::uint32_t id = 0;
    std::uint32_t pool = 0;
    std::uint32_t calls = 0;   ///< the number of calls in flight
    bool is_free = false;      ///< listed in its pool's queue of free connections
    bool needs_flush = false;  ///< will be flushed at the end of the pass
    bool is_blocked = false;   ///< waiting for the socket to become writable
    bool is_outdated = false;  ///< will be replaced once its calls have finished
    bool is_closed = false;
    Client* reserved_for = nullptr;  ///< the client that will retry its call here

  private:
    void parse_received_bytes(std::span<const std::byte> bytes, std::int64_t now) {
        if (_partial_message.empty()) {
            _partial_message.append(bytes.subspan(_session->receive(http2::as_text(bytes), now)));
            return;
        }
        _partial_message.append(bytes);
        if (const std::size_t used = _session->receive(http2::as_text(_partial_message.view()), now); used != 0) {
            _partial_message.drop_front(used);
        }
        expect(_partial_message.size() <= _max_message_bytes, "a message is longer than this workload can need");
    }

    loop::TcpOrTlsSocket _socket;
    std::unique_ptr<Session> _session;
    std::uint64_t _max_message_bytes;
    http2::Buffer _partial_message;                  ///< an incomplete message
    std::size_t _sent = 0;                           ///< bytes of the session's output already sent
    std::ptrdiff_t _prefetched = loop::kWouldBlock;  ///< the result of the read in `try_blocking_read`
    bool _can_prefetch = false;
};

}  // namespace ycsbpy::servers
