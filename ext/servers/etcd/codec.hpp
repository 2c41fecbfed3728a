// The etcd codec: unary gRPC calls that share one HTTP/2 connection to a member.
//
// After a GOAWAY or a rejected token, the session accepts no new calls and closes once its calls have finished. Python
// then reconnects and logs in again. Calls that etcd has not executed are retried on another connection. The codec
// sends no PINGs, because etcd closes idle connections that do.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "network/grpc/call.hpp"
#include "servers/etcd/exchange.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::etcd {

class Session final : public servers::Session {
  public:
    /// Create the protocol state for a new connection to etcd.
    ///
    /// The strings in `login` are, in order:
    /// - the etcd member's address;
    /// - whether TLS is used;
    /// - the auth token, which may be empty;
    /// - how many milliseconds to wait for the server's HTTP/2 SETTINGS frame;
    /// - the error messages that indicate an expired token.
    Session(TableSettingsAndBuffers& table, const servers::CodecArgs& login)
        : _table(table),
          _settings_timeout_ns(static_cast<std::int64_t>(servers::parse_uint(login.at(3))) * 1'000'000),
          _expired_token_errors(login.begin() + 4, login.end()) {
        for (const char* method : {"Range", "Put", "DeleteRange", "Txn"}) {
            const std::string path = std::string("/etcdserverpb.KV/") + method;
            _heads.push_back(
                grpc::encode_request_headers({path, login[0], "ycsbpy", servers::parse_uint(login[1]) != 0}));
            if (!login[2].empty()) {
                _heads.back().add("token", login[2], true);
            }
        }
    }

    [[nodiscard]] bool can_start_operation() const noexcept override {
        return _close_reason == nullptr && _http.has_peer_settings() && _http.can_open_stream();
    }

    void begin_call(DatabaseRequest& call) override {
        if (_unused.empty()) {
            _unused.push_back(_streams.size());
            _streams.emplace_back(_table);
        }
        const std::size_t index = _unused.back();
        _unused.pop_back();
        _streams[index].exchange.begin_call(call);
        send_next_request(index);
    }

    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t now_ns) override {
        const bool is_understood = _http.receive(http2::as_bytes(bytes), static_cast<std::uint64_t>(now_ns));
        for (const std::size_t index : _finished) {
            complete_stream(index);
        }
        _finished.clear();
        expect(is_understood, _http.failure().reason);
        close_if_drained();
        return bytes.size();
    }

    void on_periodic_timer(std::int64_t now_ns) override {
        if (_first_tick_ns < 0) {
            _first_tick_ns = now_ns;
        }
        if (!_http.has_peer_settings() && now_ns - _first_tick_ns > _settings_timeout_ns) {
            throw servers::ConnectionTimedOut("the server does not respond");
        }
    }

    /// Copy pending HTTP/2 frames to the connection's output buffer.
    ///
    /// The copy is needed because frames point into a request's memory, which may be reused before the bytes are sent
    /// if the request is cancelled.
    void flush_to_output_buffer() override {
        std::array<iovec, 64> places;
        while (const std::size_t count = _http.gather_output(places)) {
            const std::size_t before = out.size();
            for (const iovec& place : std::span(places).first(count)) {
                out.append({static_cast<const std::byte*>(place.iov_base), place.iov_len});
            }
            _http.on_bytes_written(out.size() - before);
        }
    }

    void write_disconnect_message() override { _http.shutdown(); }

    // ---- the handler of the HTTP/2 connection

    void on_headers(http2::StreamRef stream, http2::Fields fields, bool end) {
        close_stream_if_finished(stream, _streams[stream.context].rpc.on_headers(fields, end));
    }
    void on_data(http2::StreamRef stream, http2::Bytes data, bool end) {
        Stream& own = _streams[stream.context];
        close_stream_if_finished(
            stream, own.rpc.on_data(data, end, [&](grpc::Bytes message) { own.response.append(message); }));
    }
    void on_trailers(http2::StreamRef stream, http2::Fields fields) {
        close_stream_if_finished(stream, _streams[stream.context].rpc.on_trailers(fields));
    }
    void on_closed(http2::StreamRef stream, const http2::StreamCloseReason& closed) {
        close_stream_if_finished(stream, _streams[stream.context].rpc.on_closed(closed));
    }
    void on_goaway(std::uint32_t, http2::ErrorCode, std::string_view) { _close_reason = "the server is leaving"; }
    void on_settings(const http2::PeerSettings&) {}
    void on_send_buffer_released(std::uint64_t, http2::Sent) {}
    void on_pong(std::uint64_t) {}

  private:
    /// A driver call in progress, and the HTTP/2 stream of its current gRPC request.
    struct Stream {
        explicit Stream(TableSettingsAndBuffers& table) : exchange(table) {}

        EtcdRequestSequence exchange;
        grpc::Call rpc;
        std::uint32_t id = 0;  ///< 0 after the stream has finished
        std::string request;
        http2::Buffer response;
    };

    static constexpr std::uint32_t kMaxRestarts = 8;  ///< per call; each member may reject the same expired token
    static constexpr std::size_t kMaxRetainedBytes = 1 << 20;

    /// Send a call's next gRPC request, or finish the call if no request is left.
    void send_next_request(std::size_t index) {
        Stream& stream = _streams[index];
        if (!stream.exchange.try_select_next_batch()) {
            return finish_call(index);
        }
        stream.id = _http.open(_heads[static_cast<std::size_t>(stream.exchange.method()) - 1], index);
        if (stream.id == 0) {
            return retry_call(index);
        }
        stream.request.assign(grpc::kPrefixSize, '\0');
        stream.exchange.encode_grpc_message(stream.request);
        grpc::write_prefix(reinterpret_cast<std::byte*>(stream.request.data()),
                           static_cast<std::uint32_t>(stream.request.size() - grpc::kPrefixSize));
        stream.response.shrink(kMaxRetainedBytes);
        stream.response.clear();
        stream.rpc.start(grpc::CallKind::unary);
        _http.send(stream.id, http2::as_bytes(stream.request), index, true);
    }

    void close_stream_if_finished(http2::StreamRef ref, grpc::Progress rpc_progress) {
        Stream& stream = _streams[ref.context];
        if (rpc_progress == grpc::Progress::finished && stream.id != 0) {
            _finished.push_back(ref.context);
            _http.reset(std::exchange(stream.id, 0), stream.rpc.rst_stream_error_code());
        }
    }

    void complete_stream(std::size_t index) {
        EtcdRequestSequence& exchange = _streams[index].exchange;
        const grpc::Status& status = _streams[index].rpc.status();
        if (status.origin == grpc::Origin::client) {
            throw servers::BadReply(status.message);
        }
        if (status.unprocessed) {
            exchange.mark_writes_not_applied();
            return retry_call(index);
        }
        if (status.origin != grpc::Origin::server) {
            _close_reason = "the server has ended a call without a response";
            exchange.call().fail_rows_without_response("connection_lost", status.message);
            return finish_call(index);
        }
        if (status.code == grpc::StatusCode::ok) {
            exchange.on_response(http2::as_text(_streams[index].response.view()));
            return send_next_request(index);
        }
        if (std::ranges::find(_expired_token_errors, status.message) != _expired_token_errors.end()) {
            _close_reason = "the login has expired";
            if (exchange.call().redirects < kMaxRestarts) {
                exchange.mark_writes_not_applied();
                return retry_call(index);
            }
        }
        exchange.on_error(std::string(grpc::name(status.code)) + ' ' + status.message, status.message);
        send_next_request(index);
    }

    void finish_call(std::size_t index) {
        end_call(_streams[index].exchange.call());
        _unused.push_back(index);
    }

    void retry_call(std::size_t index) {
        DatabaseRequest& call = _streams[index].exchange.call();
        if (call.redirects++ >= kMaxRestarts) {
            call.fail_rows_without_response("unavailable", "the server takes no calls");
            return finish_call(index);
        }
        retry_in_pool(call, 0);
        _unused.push_back(index);
    }

    void close_if_drained() const {
        if (_unused.size() == _streams.size() && _http.has_peer_settings() && !can_start_operation()) {
            throw servers::ConnectionLost(_close_reason != nullptr ? _close_reason
                                                                   : "the connection has no stream left");
        }
    }

    TableSettingsAndBuffers& _table;
    const std::int64_t _settings_timeout_ns;
    const servers::CodecArgs _expired_token_errors;
    std::vector<http2::hpack::EncodedHeaders> _heads;  ///< request headers for each method
    std::deque<Stream> _streams;
    std::vector<std::size_t> _unused;
    std::vector<std::size_t> _finished;  ///< streams to complete after the HTTP/2 parser returns
    const char* _close_reason = nullptr;
    std::int64_t _first_tick_ns = -1;
    http2::Connection<Session> _http{http2::Role::client, http2::Config{}, *this};
};

class Codec final : public servers::Codec {
  public:
    explicit Codec(servers::WorkloadAndDriverAccess& context) : _table(context) {}

    [[nodiscard]] std::unique_ptr<servers::Session> create_session(const servers::CodecArgs& login) override {
        return std::make_unique<Session>(_table, login);
    }

  private:
    TableSettingsAndBuffers _table;
};

}  // namespace ycsbpy::etcd
