// One connection to a server, with one gRPC stream for requests and responses. Methods that the stream cannot carry
// are unary calls beside it.
//
// All addresses of the server's host are tried in turn. If nothing is received for a while, the connection sends an
// HTTP/2 PING, and closes if the PING is not answered. `flush`, called once per pass of the event loop, writes all
// pending data with as few system calls as possible.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <unordered_map>
#include <utility>
#include <vector>

#include "network/grpc/call.hpp"
#include "network/http2/connection.hpp"
#include "network/loop/reactor.hpp"
#include "network/loop/socket.hpp"
#include "network/loop/tcp_or_tls_socket.hpp"

namespace ycsbpy::engine {

/// A connection with one long-lived gRPC stream. The base class of `StoreConnection` and `TimestampStream`.
class GrpcClientStream {
  public:
    enum class State : std::uint8_t { resolving, connecting, handshaking, open, lost };

    GrpcClientStream(const GrpcClientStream&) = delete;
    GrpcClientStream& operator=(const GrpcClientStream&) = delete;
    virtual ~GrpcClientStream() = default;

    /// Number of requests without a response.
    [[nodiscard]] virtual std::size_t in_flight() const noexcept = 0;

    [[nodiscard]] int fd() const noexcept { return _socket.fd(); }
    [[nodiscard]] bool is_lost() const noexcept { return _state == State::lost; }
    /// Whether the TCP connection is being established.
    [[nodiscard]] bool is_connecting() const noexcept { return _state == State::connecting; }
    [[nodiscard]] bool is_resolving() const noexcept { return _state == State::resolving; }
    /// Whether the server has sent its HTTP/2 settings.
    [[nodiscard]] bool is_ready() const noexcept { return _is_ready; }
    /// Whether the connection was lost because the server did not complete the handshake or stopped responding to
    /// PINGs. Meaningful only if `is_lost()`.
    [[nodiscard]] bool is_unresponsive() const noexcept { return !_is_ready || _is_stalled; }
    /// The number of sockets opened by connection attempts. When it changes, the caller must register the new socket
    /// with the event loop.
    [[nodiscard]] std::uint32_t sockets_opened() const noexcept { return _sockets_opened; }
    [[nodiscard]] bool is_usable() const noexcept { return _state != State::lost && !_is_draining; }
    [[nodiscard]] const std::string& address() const noexcept { return _address; }
    /// Why the connection was lost: the name of an error.
    [[nodiscard]] std::string_view disconnect_error_name() const noexcept { return _reason; }
    [[nodiscard]] const std::string& disconnect_message() const noexcept { return _detail; }
    [[nodiscard]] bool wants_write() const noexcept { return _wants_write; }
    /// When data was last received; 0 if never.
    [[nodiscard]] std::int64_t received_ns() const noexcept { return _received_ns; }
    /// When the current stall began, or 0 if there is none. In a stall, requests are in flight but the server sends
    /// nothing. `check_for_stalls` updates this time.
    [[nodiscard]] std::int64_t stalled_since_ns() const noexcept { return _stalled_since_ns; }

    /// Whether the server has been silent for too long while requests are in flight.
    ///
    /// The limit is 1 s while connecting. It is 1.5 s on an established connection, which allows time for a PING.
    [[nodiscard]] bool has_stalled(std::int64_t now) const noexcept {
        return _stalled_since_ns != 0 && now - _stalled_since_ns >= (_is_ready ? kStallNs : kBusyPingAfterNs);
    }

    // ---- time

    /// Check whether the server still responds. Call this a few times per second.
    void check_for_stalls(std::int64_t now) {
        if (in_flight() == 0) {
            _stalled_since_ns = 0;
        } else if (_stalled_since_ns == 0 || _received_ns >= _stalled_since_ns) {
            _stalled_since_ns = now;
        }
        if (_is_ready) {
            check_keepalive(now);
        } else if (_state == State::connecting && now - _dialled_ns >= kConnectTimeoutNs) {
            dial_next_address("it did not accept the connection in time");
        } else if (_state > State::connecting && now - _dialled_ns >= kHandshakeTimeoutNs) {
            mark_lost("store_unreachable", "it accepted the connection, but does not respond");
        }
    }

    // ---- the socket

    /// Connect to the first of these endpoints that accepts the connection.
    void dial(std::vector<loop::Endpoint> endpoints) {
        _endpoints = std::move(endpoints);
        dial_next_address("the host's name is not known");
    }

    void on_socket_event(bool writable, bool readable_now, std::span<std::byte> buffer, std::int64_t now_ns) {
        if (_state == State::connecting && writable) {
            on_connect_result();
        } else if (_state == State::handshaking) {
            continue_handshake();
        }
        if (_state == State::open && readable_now) {
            read_socket(buffer, now_ns);
        }
    }

    /// Write all pending data.
    void flush() {
        if (_state == State::lost) {
            return;
        }
        send_pending();
        if (_state != State::open) {
            return;
        }
        _wants_write = false;
        std::array<iovec, 64> iovecs;
        for (;;) {
            const std::size_t count = _http2.wants_write() ? _http2.gather_output(iovecs) : 0;
            if (count == 0) {
                if (_socket.has_unsent_bytes() && _socket.write({}) == loop::kConnectionLost) {
                    mark_lost("connection_lost", _socket.error_message("the connection was reset"));
                }
                _wants_write = _socket.has_unsent_bytes();
                return;
            }
            std::size_t all = 0;
            for (std::size_t i = 0; i < count; ++i) {
                all += iovecs[i].iov_len;
            }
            const auto written = _socket.write(std::span(iovecs).first(count));
            _http2.on_bytes_written(written > 0 ? static_cast<std::size_t>(written) : 0);
            if (written == loop::kConnectionLost) {
                mark_lost("connection_lost", _socket.error_message("the connection was reset"));
                return;
            }
            if (static_cast<std::size_t>(written) < all) {
                _wants_write = true;
                return;
            }
        }
    }

    /// Send no new requests. The connection is closed when all requests have a response.
    void close_when_idle() noexcept { _is_draining = true; }

    void mark_lost(std::string_view reason, std::string detail) {
        if (_state == State::lost) {
            return;
        }
        _reason = reason;
        _detail = std::move(detail);
        _state = State::lost;
        _http2.disconnect();
    }

    // ---- http2::Handler

    void on_settings(const http2::PeerSettings&) {
        if (!std::exchange(_is_ready, true)) {
            on_ready();
        }
    }
    void on_headers(http2::StreamRef stream, http2::Fields fields, bool end) {
        on_call_progress(stream, grpc_call_for_stream(stream).on_headers(fields, end));
    }
    void on_data(http2::StreamRef stream, http2::Bytes data, bool end) {
        const auto on_message = [&](http2::Bytes message) {
            if (stream.id != _stream) {
                _unary[stream.id].response = http2::as_text(message);
            } else if (!handle_message(http2::as_text(message))) {
                _is_broken = true;
            }
        };
        on_call_progress(stream, grpc_call_for_stream(stream).on_data(data, end, on_message));
    }
    void on_trailers(http2::StreamRef stream, http2::Fields fields) {
        on_call_progress(stream, grpc_call_for_stream(stream).on_trailers(fields));
    }
    void on_closed(http2::StreamRef stream, const http2::StreamCloseReason& closed) {
        on_call_progress(stream, grpc_call_for_stream(stream).on_closed(closed));
    }
    void on_send_buffer_released(std::uint64_t tag, http2::Sent sent) { on_buffer_released(tag, sent); }
    void on_pong(std::uint64_t) noexcept {}
    void on_goaway(std::uint32_t, http2::ErrorCode, std::string_view) noexcept { _is_draining = true; }

  protected:
    /// Create a gRPC stream that is not connected until `dial` is called.
    ///
    /// `tls` is null for a plaintext connection. A TLS context must outlive the stream.
    GrpcClientStream(const std::string& address, const loop::TlsContext* tls, std::string_view path)
        : _http2(http2::Role::client, config(), *this), _address(address), _tls(tls) {
        _call.start(grpc::CallKind::streaming);
        _stream = _http2.open(request_headers_for(path), 0);
    }

    /// Send a message on the gRPC stream. Its buffer must stay unchanged until `on_buffer_released` is called with this
    /// tag.
    void send(http2::Bytes message, std::uint64_t tag) {
        if (!_http2.send(_stream, message, tag)) {
            on_buffer_released(tag, http2::Sent::nothing);
            _is_broken = true;  // the stream has ended; the next read of the socket tells why
        }
    }

    /// Send a message as a unary gRPC call.
    ///
    /// - `tag` identifies the message's buffer, and is passed to `on_buffer_released`.
    /// - `id` identifies the call, and is passed to `on_unary_rpc_ended` unless the connection is lost first.
    void send_unary(std::string_view path, http2::Bytes message, std::uint64_t tag, std::uint64_t id) {
        const std::uint32_t stream = _http2.open(request_headers_for(path), id);
        if (stream != 0 && _http2.send(stream, message, tag, true)) {
            _unary[stream].call.start(grpc::CallKind::unary);
            return;
        }
        on_buffer_released(tag, http2::Sent::nothing);
        grpc::Status refused;
        refused.code = grpc::StatusCode::resource_exhausted;
        refused.message = "the connection takes no more calls; increase tikv.conncount";
        refused.unprocessed = true;
        on_unary_rpc_ended(id, refused, {});
    }

    /// Close the socket after the connection was lost.
    void close_socket() { _socket = loop::TcpOrTlsSocket(); }

  private:
    static constexpr std::int64_t kSecond = 1'000'000'000;
    static constexpr std::int64_t kConnectTimeoutNs = 2 * kSecond;    ///< timeout for connecting to one address
    static constexpr std::int64_t kHandshakeTimeoutNs = 5 * kSecond;  ///< timeout including TLS and the HTTP/2 settings
    /// How long the server may be silent, while requests are in flight, before an HTTP/2 PING is sent.
    static constexpr std::int64_t kBusyPingAfterNs = 1 * kSecond;
    static constexpr std::int64_t kStallNs =
        3 * kSecond / 2;  ///< `kBusyPingAfterNs` plus time for the response to the PING
    static constexpr std::int64_t kIdlePingAfterNs =
        10 * kSecond;  ///< idle time before a PING, without requests in flight
    static constexpr std::int64_t kPingTimeoutNs = 3 * kSecond;  ///< timeout for the response to a PING

    /// Called when the server has sent its first HTTP/2 settings.
    virtual void on_ready() = 0;
    /// Called just before the socket is written, so that the subclass can `send` its buffered requests.
    virtual void send_pending() = 0;
    /// Called for each gRPC message from the server. Returns false if the message is invalid.
    [[nodiscard]] virtual bool handle_message(std::string_view message) = 0;
    /// Called when the buffer of a message passed to `send` can be reused.
    virtual void on_buffer_released(std::uint64_t tag, http2::Sent sent) = 0;
    /// Whether no client is waiting for a response on this connection.
    [[nodiscard]] virtual bool is_idle() const noexcept = 0;

    /// Called when a unary call has ended. The response is valid only if the status is OK.
    virtual void on_unary_rpc_ended(std::uint64_t, const grpc::Status&, std::string_view) {}

    struct UnaryCall {
        grpc::Call call{std::numeric_limits<std::uint32_t>::max()};
        std::string response;
    };

    [[nodiscard]] http2::hpack::EncodedHeaders request_headers_for(std::string_view path) const {
        return grpc::encode_request_headers({path, _address, "ycsbpy-native", _tls != nullptr});
    }

    [[nodiscard]] grpc::Call& grpc_call_for_stream(http2::StreamRef stream) {
        return stream.id == _stream ? _call : _unary[stream.id].call;
    }

    void on_call_progress(http2::StreamRef stream, grpc::Progress progress) {
        if (stream.id != _stream && progress == grpc::Progress::finished && _state != State::lost) {
            const auto unary = _unary.extract(stream.id);
            _http2.reset(stream.id, unary.mapped().call.rst_stream_error_code());
            on_unary_rpc_ended(stream.context, unary.mapped().call.status(), unary.mapped().response);
        }
    }

    [[nodiscard]] static http2::Config config() {
        http2::Config config;
        config.stream_window = 1U << 30;
        config.connection_window = 1U << 30;
        config.max_frame_size = 1U << 20;
        return config;
    }

    void on_connect_result() {
        const int error = loop::connect_error(_socket.fd());
        if (error != 0) {
            dial_next_address(std::system_category().message(error));
        } else if (_socket.is_plain()) {
            mark_open();
        } else {
            _state = State::handshaking;
            continue_handshake();
        }
    }

    /// Continue the TLS handshake.
    void continue_handshake() {
        switch (_socket.handshake()) {
            case loop::TlsSession::Handshake::done:
                mark_open();
                break;
            case loop::TlsSession::Handshake::failed:
                mark_lost("tls_failed", _socket.error_message(""));
                break;
            case loop::TlsSession::Handshake::waiting:
                _wants_write = _socket.has_unsent_bytes();
        }
    }

    void read_socket(std::span<std::byte> buffer, std::int64_t now_ns) {
        for (;;) {
            const auto count = _socket.read(buffer);
            if (count == loop::kWouldBlock) {
                return;
            }
            if (count <= 0) {
                mark_lost("connection_lost", count == 0 ? "the server closed the connection"
                                                        : _socket.error_message("the connection was reset"));
                return;
            }
            _received_ns = now_ns;
            if (!_http2.receive(buffer.first(static_cast<std::size_t>(count)), static_cast<std::uint64_t>(now_ns))) {
                mark_lost("connection_lost", _http2.failure().reason);
                return;
            }
            if (_call.progress() == grpc::Progress::finished || _is_broken) {
                mark_lost("connection_lost",
                          _is_broken ? std::string("a response cannot be read") : format_grpc_status());
                return;
            }
            if (static_cast<std::size_t>(count) < buffer.size()) {
                return;
            }
        }
    }

    /// Connect to the host's next address. If none is left, the connection fails with `problem`, the last attempt's
    /// error.
    void dial_next_address(std::string problem) {
        while (_tried != _endpoints.size()) {
            loop::Fd fd = loop::connect_to(_endpoints[_tried++]);
            if (fd) {
                _socket = loop::TcpOrTlsSocket(std::move(fd), _tls, loop::split_address(_address).host);
                ++_sockets_opened;
                _dialled_ns = loop::now_ns();
                _state = State::connecting;
                return;
            }
            problem = std::system_category().message(errno);
        }
        mark_lost("store_unreachable", std::move(problem));
    }

    void mark_open() {
        _state = State::open;
        _wants_write = true;
    }

    void check_keepalive(std::int64_t now) {
        if (_is_draining && is_idle()) {
            mark_lost("connection_lost", "it is no longer used");
        } else if (_pinged_ns > _received_ns) {
            if (now - _pinged_ns >= kPingTimeoutNs) {
                _is_stalled = true;
                mark_lost("connection_lost", "the server no longer responds");
            }
        } else if (now - _received_ns >= (in_flight() != 0 ? kBusyPingAfterNs : kIdlePingAfterNs)) {
            _http2.ping(0);
            _pinged_ns = now;
        }
    }

    [[nodiscard]] std::string format_grpc_status() const {
        return std::string(grpc::name(_call.status().code)) + ": " + _call.status().message;
    }

    http2::Connection<GrpcClientStream> _http2;
    std::string _address;
    const loop::TlsContext* _tls;
    grpc::Call _call{std::numeric_limits<std::uint32_t>::max()};  ///< no size limit: a message has up to 128 responses
    std::uint32_t _stream = 0;
    std::unordered_map<std::uint32_t, UnaryCall> _unary;  ///< pending unary calls by stream id
    std::vector<loop::Endpoint> _endpoints;
    std::size_t _tried = 0;  ///< number of endpoints tried
    loop::TcpOrTlsSocket _socket;
    std::uint32_t _sockets_opened = 0;
    State _state = State::resolving;
    bool _is_ready = false;
    bool _is_draining = false;
    bool _is_broken = false;
    bool _wants_write = true;
    std::string_view _reason;
    std::string _detail;
    std::int64_t _received_ns = 0;
    std::int64_t _stalled_since_ns = 0;
    std::int64_t _dialled_ns = 0;
    std::int64_t _pinged_ns = 0;
    bool _is_stalled = false;  ///< closed because the server did not respond
};

}  // namespace ycsbpy::engine
