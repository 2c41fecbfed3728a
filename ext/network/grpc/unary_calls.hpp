// Concurrent unary gRPC calls on one HTTP/2 connection. It does no I/O, and sends no PINGs.
//
// A call is known by its index, which the owner takes, may use for several requests in a row, and gives back.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "network/grpc/call.hpp"

namespace ycsbpy::grpc {

class UnaryCalls {
  public:
    explicit UnaryCalls(std::uint32_t message_limit = kDefaultMessageLimit) : _message_limit(message_limit) {}

    [[nodiscard]] bool has_peer_settings() const noexcept { return _http.has_peer_settings(); }
    [[nodiscard]] bool can_start() const noexcept { return has_peer_settings() && _http.can_open_stream(); }
    /// Whether the server has sent GOAWAY.
    [[nodiscard]] bool is_server_leaving() const noexcept { return _is_server_leaving; }
    /// Whether all indexes have been given back.
    [[nodiscard]] bool is_idle() const noexcept { return _unused.size() == _streams.size(); }

    /// Return an unused index. A new one is the lowest that was never returned.
    [[nodiscard]] std::size_t take_index() {
        if (_unused.empty()) {
            _streams.emplace_back(_message_limit);
            return _streams.size() - 1;
        }
        const std::size_t index = _unused.back();
        _unused.pop_back();
        return index;
    }

    void give_back(std::size_t index) { _unused.push_back(index); }

    /// Send the message that `encode` appends to a string. Returns false, without encoding, if no stream is available.
    template <class Encode>
    [[nodiscard]] bool try_start(std::size_t index, const http2::hpack::EncodedHeaders& head, Encode&& encode) {
        Stream& stream = _streams[index];
        stream.id = _http.open(head, index);
        if (stream.id == 0) {
            return false;
        }
        stream.request.assign(kPrefixSize, '\0');
        encode(stream.request);
        write_prefix(reinterpret_cast<std::byte*>(stream.request.data()),
                     static_cast<std::uint32_t>(stream.request.size() - kPrefixSize));
        stream.response.shrink(kMaxRetainedBytes);
        stream.response.clear();
        stream.rpc.start(CallKind::unary);
        _http.send(stream.id, http2::as_bytes(stream.request), index, true);
        return true;
    }

    /// Send a message. `can_start` must be true.
    void start(std::size_t index, const http2::hpack::EncodedHeaders& head, std::string_view message) {
        static_cast<void>(try_start(index, head, [&](std::string& request) { request += message; }));
    }

    /// Reset a call's stream, and return whether it was still open. If not, the call is in `finished`.
    bool try_cancel(std::size_t index) {
        const std::uint32_t id = std::exchange(_streams[index].id, 0);
        if (id != 0) {
            _http.reset(id);
        }
        return id != 0;
    }

    /// Process bytes from the server. Returns false if the connection has failed, for the reason `failure()`.
    [[nodiscard]] bool receive(std::string_view bytes, std::int64_t now_ns) {
        return _http.receive(http2::as_bytes(bytes), static_cast<std::uint64_t>(now_ns));
    }

    [[nodiscard]] const char* failure() const noexcept { return _http.failure().reason; }
    [[nodiscard]] const Status& status(std::size_t index) const noexcept { return _streams[index].rpc.status(); }
    [[nodiscard]] std::string_view response(std::size_t index) const noexcept {
        return http2::as_text(_streams[index].response.view());
    }

    /// Append the pending HTTP/2 frames to `out`.
    ///
    /// The copy is needed because frames point into a request's memory, which may be reused before the bytes are sent
    /// if the request is cancelled.
    void copy_output_to(http2::Buffer& out) {
        std::array<iovec, 64> places;
        while (const std::size_t count = _http.gather_output(places)) {
            const std::size_t before = out.size();
            for (const iovec& place : std::span(places).first(count)) {
                out.append({static_cast<const std::byte*>(place.iov_base), place.iov_len});
            }
            _http.on_bytes_written(out.size() - before);
        }
    }

    void shutdown() { _http.shutdown(); }

    std::vector<std::size_t> finished;  ///< the calls that `receive` has ended; the owner clears it

    // ---- the handler of the HTTP/2 connection

    void on_headers(http2::StreamRef stream, http2::Fields fields, bool end) {
        close_stream_if_finished(stream, _streams[stream.context].rpc.on_headers(fields, end));
    }
    void on_data(http2::StreamRef stream, http2::Bytes data, bool end) {
        Stream& own = _streams[stream.context];
        close_stream_if_finished(stream,
                                 own.rpc.on_data(data, end, [&](Bytes message) { own.response.append(message); }));
    }
    void on_trailers(http2::StreamRef stream, http2::Fields fields) {
        close_stream_if_finished(stream, _streams[stream.context].rpc.on_trailers(fields));
    }
    void on_closed(http2::StreamRef stream, const http2::StreamCloseReason& closed) {
        close_stream_if_finished(stream, _streams[stream.context].rpc.on_closed(closed));
    }
    void on_goaway(std::uint32_t, http2::ErrorCode, std::string_view) { _is_server_leaving = true; }
    void on_settings(const http2::PeerSettings&) {}
    void on_send_buffer_released(std::uint64_t, http2::Sent) {}
    void on_pong(std::uint64_t) {}

  private:
    struct Stream {
        explicit Stream(std::uint32_t message_limit) : rpc(message_limit) {}

        Call rpc;
        std::uint32_t id = 0;  ///< 0 after the stream has finished
        std::string request;
        http2::Buffer response;
    };

    static constexpr std::size_t kMaxRetainedBytes = 1 << 20;

    void close_stream_if_finished(http2::StreamRef ref, Progress rpc_progress) {
        Stream& stream = _streams[ref.context];
        if (rpc_progress == Progress::finished && stream.id != 0) {
            finished.push_back(ref.context);
            _http.reset(std::exchange(stream.id, 0), stream.rpc.rst_stream_error_code());
        }
    }

    const std::uint32_t _message_limit;
    std::deque<Stream> _streams;
    std::vector<std::size_t> _unused;
    bool _is_server_leaving = false;
    http2::Connection<UnaryCalls> _http{http2::Role::client, http2::Config{}, *this};
};

}  // namespace ycsbpy::grpc
