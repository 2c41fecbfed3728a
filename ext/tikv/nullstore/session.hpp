// One client connection of a null store: HTTP/2 and gRPC on an accepted socket.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <queue>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/recording/recorder.hpp"
#include "network/grpc/message.hpp"
#include "network/grpc/server.hpp"
#include "network/http2/connection.hpp"
#include "network/loop/reactor.hpp"
#include "network/loop/socket.hpp"
#include "tikv/kvproto/timestamps.hpp"
#include "tikv/nullstore/delays.hpp"
#include "tikv/nullstore/responses.hpp"

namespace ycsbpy::nullstore {

/// Traffic counters, summed over all fake stores.
struct TrafficCounters {
    std::uint64_t connections = 0;  ///< accepted connections
    std::uint64_t commands = 0;
    std::uint64_t batches = 0;  ///< messages of BatchCommands
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t timestamps = 0;  ///< timestamps given out, as PD does
};

class Session {
  public:
    /// Serve an accepted client connection. It is closed after `drop_after` responses (0: never).
    Session(loop::Fd fd, const FakeTikvResponses& responses, TrafficCounters& counts, std::uint64_t drop_after,
            DelaySimulator& delays, LatencyRecorder& times)
        : _fd(std::move(fd)),
          _responses(responses),
          _counts(counts),
          _drop_after(drop_after),
          _delays(delays),
          _times(times),
          _http2(http2::Role::server, config(), *this) {}
    Session(const Session&) = delete;
    Session& operator=(const Session&) = delete;

    [[nodiscard]] int fd() const noexcept { return _fd.get(); }
    [[nodiscard]] bool wants_write() const noexcept { return _wants_write; }

    /// When the first delayed response is due; -1 if there is none.
    [[nodiscard]] std::int64_t response_due_ns() const noexcept {
        return _delayed.empty() ? -1 : _delayed.top().response_due_ns;
    }

    /// Send all delayed responses that are due, and record their service times. Returns false if the connection has
    /// ended.
    [[nodiscard]] bool send_due_responses() {
        bool some = false;
        for (std::int64_t now = 0; !_delayed.empty() && _delayed.top().response_due_ns <= (now = loop::now_ns());) {
            const DelayedResponse held = _delayed.top();
            _delayed.pop();
            for (std::uint64_t i = 0; i < held.commands; ++i) {
                _times.record(0, 0, held.arrived_ns, held.arrived_ns, now);
            }
            send_buffered_response(held.stream, held.buffer_index);
            some = true;
        }
        return !some || flush_to_socket();
    }

    /// Read all available requests and write the responses. Returns false if the connection has ended.
    [[nodiscard]] bool serve(std::span<std::byte> buffer) {
        bool alive = true;
        const std::uint64_t before = _counts.commands;
        for (;;) {
            const auto count = loop::read_some(_fd.get(), buffer);
            if (count == loop::kWouldBlock) {
                break;
            }
            if (count <= 0) {
                return false;
            }
            _arrived_ns = loop::now_ns();
            _counts.bytes_in += static_cast<std::uint64_t>(count);
            const auto size = static_cast<std::size_t>(count);
            alive = _http2.receive(buffer.first(size), static_cast<std::uint64_t>(_arrived_ns));
            if (!alive || size < buffer.size()) {
                break;
            }
        }
        _response_count += _counts.commands - before;
        return flush_to_socket() && alive && (_drop_after == 0 || _response_count < _drop_after);
    }

    // ---- http2::Handler

    void on_settings(const http2::PeerSettings&) noexcept {}
    void on_headers(http2::StreamRef ref, http2::Fields fields, bool end) {
        const std::string_view path = grpc::request_path(fields);
        const bool is_batch = path == "/tikvpb.Tikv/BatchCommands";
        const bool is_health = path == "/grpc.health.v1.Health/Check";
        const bool is_tso = path == "/pdpb.PD/Tso";
        const std::uint32_t command = is_batch || is_health || is_tso ? 0 : command_for_grpc_path(path);
        if (end || (!is_batch && !is_health && !is_tso && command == 0)) {
            _http2.send_response_headers(ref.id, grpc::trailers_only(grpc::StatusCode::unimplemented, "a null store"),
                                         true);
            _http2.reset(ref.id, http2::ErrorCode::no_error);
            return;
        }
        Stream& stream = _streams[ref.id];
        stream.command = command;
        stream.is_batch = is_batch;
        stream.is_health = is_health;
        stream.is_tso = is_tso;
        if (stream.is_streaming_rpc()) {
            _http2.send_response_headers(ref.id, _head);
        }
    }
    void on_data(http2::StreamRef ref, http2::Bytes data, bool end) {
        const auto found = _streams.find(ref.id);
        if (found == _streams.end()) {
            return;
        }
        Stream& stream = found->second;
        const bool good = stream.reader.feed(data, [&](http2::Bytes message) { reply(ref.id, stream, message); });
        if (!good || _broken) {
            _broken = false;
            _streams.erase(found);
            _http2.reset(ref.id, http2::ErrorCode::internal_error);
        } else if (end) {
            const bool is_streaming_rpc = stream.is_streaming_rpc();
            _streams.erase(found);
            if (is_streaming_rpc) {
                _http2.send_trailers(ref.id, _trailers, kNoBuffer);
            }
        }
    }
    void on_trailers(http2::StreamRef ref, http2::Fields) { on_data(ref, {}, true); }
    void on_closed(http2::StreamRef ref, const http2::StreamCloseReason&) { _streams.erase(ref.id); }
    void on_send_buffer_released(std::uint64_t buffer_index, http2::Sent) {
        if (buffer_index != kNoBuffer) {
            _buffers[buffer_index]->clear();
            _free.push_back(buffer_index);
        }
    }
    void on_pong(std::uint64_t) noexcept {}
    void on_goaway(std::uint32_t, http2::ErrorCode, std::string_view) noexcept {}

  private:
    static constexpr std::uint64_t kNoBuffer = ~std::uint64_t{0};
    static constexpr std::string_view kServing = "\x08\x01";  // HealthCheckResponse{status: SERVING}

    /// A response that is held back until its simulated service time has passed.
    struct DelayedResponse {
        std::int64_t response_due_ns;
        std::int64_t arrived_ns;
        std::uint32_t stream;
        std::uint64_t buffer_index;
        std::uint64_t commands;
        bool operator>(const DelayedResponse& other) const noexcept { return response_due_ns > other.response_due_ns; }
    };

    struct Stream {
        grpc::MessageReader reader;
        std::uint32_t command = 0;
        bool is_batch = false;
        bool is_health = false;
        bool is_tso = false;

        /// Whether this is a streaming RPC, on which the client may send several messages.
        [[nodiscard]] bool is_streaming_rpc() const noexcept { return is_batch || is_tso; }
    };

    [[nodiscard]] static http2::Config config() {
        http2::Config config;
        config.stream_window = 1U << 30;
        config.connection_window = 1U << 30;
        config.max_frame_size = 1U << 20;
        config.max_concurrent_streams = 1U << 16;
        config.flood_burst = 1U << 30;  // no flood protection is needed
        return config;
    }

    void reply(std::uint32_t id, Stream& stream, http2::Bytes message) {
        if (_free.empty()) {
            _free.push_back(_buffers.size());
            _buffers.push_back(std::make_unique<http2::Buffer>());
        }
        const std::uint64_t buffer_index = _free.back();
        http2::Buffer& out = *_buffers[buffer_index];
        const std::uint64_t before = _counts.commands;
        [[maybe_unused]] std::byte* const prefix = out.extend(grpc::kPrefixSize);
        if (stream.is_batch) {
            ++_counts.batches;
            if (!_batch.reply(_responses, http2::as_text(message), out, _counts.commands)) {
                out.clear();
                _broken = true;
                return;
            }
        } else if (stream.is_health) {
            out.append(http2::as_bytes(kServing));
        } else if (stream.is_tso) {
            append_tso_response(http2::as_text(message), out);
        } else {
            ++_counts.commands;
            _body.clear();
            _responses.append_response_body(stream.command, http2::as_text(message), _body);
            out.append(http2::as_bytes(_body));
        }
        _free.pop_back();
        grpc::write_prefix(out.data(), static_cast<std::uint32_t>(out.size() - grpc::kPrefixSize));
        if (stream.is_batch && !_delays.is_disabled()) {
            const std::uint64_t commands = _counts.commands - before;
            _delayed.push({_delays.response_due_ns(_arrived_ns, commands), _arrived_ns, id, buffer_index, commands});
            return;
        }
        if (!stream.is_streaming_rpc()) {
            _http2.send_response_headers(id, _head);
        }
        if (!_http2.send(id, out.view(), buffer_index)) {
            on_send_buffer_released(buffer_index, http2::Sent::nothing);
        } else if (!stream.is_streaming_rpc()) {
            _http2.send_trailers(id, _trailers, kNoBuffer);
        }
    }

    /// Append the response to a pdpb.TsoRequest. All sessions take their timestamps from one counter.
    void append_tso_response(std::string_view request, http2::Buffer& out) {
        const std::uint64_t count = read_number_field(request, 2);
        _counts.timestamps += count;
        const std::string response = kvproto::encode_tso_response(_counts.timestamps, count);
        out.append(http2::as_bytes(response));
    }

    void send_buffered_response(std::uint32_t stream, std::uint64_t buffer_index) {
        if (!_http2.send(stream, _buffers[buffer_index]->view(), buffer_index)) {
            on_send_buffer_released(buffer_index, http2::Sent::nothing);
        }
    }

    [[nodiscard]] bool flush_to_socket() {
        _wants_write = false;
        std::array<iovec, 64> iovecs;
        for (;;) {
            const std::size_t count = _http2.gather_output(iovecs);
            if (count == 0) {
                return true;
            }
            std::size_t all = 0;
            for (std::size_t i = 0; i < count; ++i) {
                all += iovecs[i].iov_len;
            }
            const auto written = loop::write_some(_fd.get(), std::span(iovecs).first(count));
            const std::size_t done = written > 0 ? static_cast<std::size_t>(written) : 0;
            _counts.bytes_out += done;
            _http2.on_bytes_written(done);
            if (written == loop::kConnectionLost) {
                return false;
            }
            if (done < all) {
                _wants_write = true;
                return true;
            }
        }
    }

    loop::Fd _fd;
    const FakeTikvResponses& _responses;
    TrafficCounters& _counts;
    std::uint64_t _drop_after;
    std::uint64_t _response_count = 0;
    DelaySimulator& _delays;
    LatencyRecorder& _times;
    std::priority_queue<DelayedResponse, std::vector<DelayedResponse>, std::greater<>> _delayed;
    std::int64_t _arrived_ns = 0;
    bool _wants_write = false;
    bool _broken = false;
    BatchResponder _batch;
    std::string _body;
    std::unordered_map<std::uint32_t, Stream> _streams;
    std::vector<std::unique_ptr<http2::Buffer>> _buffers;
    std::vector<std::uint64_t> _free;
    http2::hpack::EncodedHeaders _head = grpc::encode_response_headers();
    http2::hpack::EncodedHeaders _trailers = grpc::trailers(grpc::StatusCode::ok);
    http2::Connection<Session> _http2;
};

}  // namespace ycsbpy::nullstore
