// The etcd codec: unary gRPC calls that share one HTTP/2 connection to a member.
//
// After a GOAWAY or a rejected token, the session accepts no new calls and closes once its calls have finished. Python
// then reconnects and logs in again. Calls that etcd has not executed are retried on another connection. The codec
// sends no PINGs, because etcd closes idle connections that do.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "network/grpc/unary_calls.hpp"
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
        return _close_reason == nullptr && _calls.can_start();
    }

    void begin_call(DatabaseRequest& call) override {
        const std::size_t index = _calls.take_index();
        if (index == _exchanges.size()) {
            _exchanges.emplace_back(_table);
        }
        _exchanges[index].begin_call(call);
        send_next_request(index);
    }

    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t now_ns) override {
        const bool is_understood = _calls.receive(bytes, now_ns);
        if (_calls.is_server_leaving()) {
            _close_reason = "the server is leaving";
        }
        for (const std::size_t index : _calls.finished) {
            complete_stream(index);
        }
        _calls.finished.clear();
        expect(is_understood, _calls.failure());
        close_if_drained();
        return bytes.size();
    }

    void on_periodic_timer(std::int64_t now_ns) override {
        if (_first_tick_ns < 0) {
            _first_tick_ns = now_ns;
        }
        if (!_calls.has_peer_settings() && now_ns - _first_tick_ns > _settings_timeout_ns) {
            throw servers::ConnectionTimedOut("the server does not respond");
        }
    }

    void flush_to_output_buffer() override { _calls.copy_output_to(out); }

    void write_disconnect_message() override { _calls.shutdown(); }

  private:
    static constexpr std::uint32_t kMaxRestarts = 8;  ///< per call; each member may reject the same expired token

    /// Send a call's next gRPC request, or finish the call if no request is left.
    void send_next_request(std::size_t index) {
        EtcdRequestSequence& exchange = _exchanges[index];
        if (!exchange.try_select_next_batch()) {
            return finish_call(index);
        }
        const auto& head = _heads[static_cast<std::size_t>(exchange.method()) - 1];
        if (!_calls.try_start(index, head, [&](std::string& request) { exchange.encode_grpc_message(request); })) {
            retry_call(index);
        }
    }

    void complete_stream(std::size_t index) {
        EtcdRequestSequence& exchange = _exchanges[index];
        const grpc::Status& status = _calls.status(index);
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
            exchange.on_response(_calls.response(index));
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
        end_call(_exchanges[index].call());
        _calls.give_back(index);
    }

    void retry_call(std::size_t index) {
        DatabaseRequest& call = _exchanges[index].call();
        if (call.redirects++ >= kMaxRestarts) {
            call.fail_rows_without_response("unavailable", "the server takes no calls");
            return finish_call(index);
        }
        retry_in_pool(call, 0);
        _calls.give_back(index);
    }

    void close_if_drained() const {
        if (_calls.is_idle() && _calls.has_peer_settings() && !can_start_operation()) {
            throw servers::ConnectionLost(_close_reason != nullptr ? _close_reason
                                                                   : "the connection has no stream left");
        }
    }

    TableSettingsAndBuffers& _table;
    const std::int64_t _settings_timeout_ns;
    const servers::CodecArgs _expired_token_errors;
    std::vector<http2::hpack::EncodedHeaders> _heads;  ///< request headers for each method
    std::deque<EtcdRequestSequence> _exchanges;        ///< the driver calls, by their index in `_calls`
    const char* _close_reason = nullptr;
    std::int64_t _first_tick_ns = -1;
    grpc::UnaryCalls _calls;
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
