// A TCP connection with or without TLS, behind one interface.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "network/loop/reactor.hpp"
#include "network/loop/socket.hpp"
#include "network/loop/tls.hpp"

namespace ycsbpy::loop {

class TcpOrTlsSocket {
  public:
    TcpOrTlsSocket() = default;

    /// Takes a socket that is connecting to `host` (a name or an IP address). Uses TLS if `tls` is not null.
    TcpOrTlsSocket(Fd fd, const TlsContext* tls, const std::string& host) : _fd(std::move(fd)) {
        if (_fd && tls != nullptr) {
            _tls = std::make_unique<TlsSession>(*tls, host);
        }
    }

    [[nodiscard]] explicit operator bool() const noexcept { return static_cast<bool>(_fd); }
    [[nodiscard]] int fd() const noexcept { return _fd.get(); }
    [[nodiscard]] bool is_plain() const noexcept { return _tls == nullptr; }

    /// Upgrade a plaintext connection to TLS.
    void start_tls(const TlsContext& tls, const std::string& host) { _tls = std::make_unique<TlsSession>(tls, host); }

    /// Continue the TLS handshake. With TLS, call this after connecting until it is done.
    [[nodiscard]] TlsSession::Handshake handshake() { return _tls->handshake(_fd.get()); }

    /// Read without blocking. Returns the byte count, 0 at the end of the stream, `kWouldBlock` or `kConnectionLost`.
    [[nodiscard]] std::ptrdiff_t read(std::span<std::byte> buffer) {
        return is_plain() ? read_some(_fd.get(), buffer) : _tls->read(_fd.get(), buffer);
    }
    [[nodiscard]] std::ptrdiff_t write(std::span<iovec> iovecs) {
        return is_plain() ? write_some(_fd.get(), iovecs) : _tls->write(_fd.get(), iovecs);
    }

    /// Whether data from an earlier `write` is still in the TLS buffer, waiting for the socket to become writable.
    [[nodiscard]] bool has_unsent_bytes() const noexcept { return !is_plain() && _tls->has_unsent_bytes(); }

    /// The server's certificate in DER; empty without TLS.
    [[nodiscard]] std::string peer_certificate() const { return is_plain() ? std::string() : _tls->peer_certificate(); }

    /// Why the connection failed; `fallback` if the reason is unknown.
    [[nodiscard]] std::string error_message(const char* fallback) const {
        return is_plain() || _tls->error_message().empty() ? std::string(fallback) : _tls->error_message();
    }

  private:
    Fd _fd;
    std::unique_ptr<TlsSession> _tls;
};

}  // namespace ycsbpy::loop
