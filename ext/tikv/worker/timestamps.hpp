// Fetches timestamps from PD for the clients of one thread.
//
// One request is in flight at a time, and serves all clients that are waiting when it is sent. Later clients are served
// by the next request. So a timestamp is always newer than everything that had ended when the client requested it;
// `transactions.hpp` depends on this.
//
// If the connection is lost or PD does not respond, Python looks up PD's leader again, and the request is retried. The
// clients wait until then, or until their operations time out.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tikv/kvproto/timestamps.hpp"
#include "tikv/regions/backoff.hpp"
#include "tikv/worker/connections.hpp"
#include "tikv/worker/shared.hpp"
#include "tikv/worker/timestamp_stream.hpp"

namespace ycsbpy::engine {

/// Fetches transaction timestamps from PD, with one request for all waiting clients. Each timestamp is delivered
/// through `Owner::on_timestamp`.
template <class Owner>
class TimestampFetcher {
  public:
    /// The lowest id with which a socket to PD is registered for polling. Sockets to TiKV stores have lower ids.
    static constexpr std::uint64_t kFirstEventId = std::uint64_t{1} << 32;

    TimestampFetcher(Owner& owner, SharedEngineState& shared, loop::Reactor& reactor)
        : _owner(owner),
          _shared(shared),
          _connections(*this, reactor, shared.resolver, 1, 1, shared.tls.get(), kFirstEventId),
          _rng(SplitMix64{kGoldenGamma, kGoldenGamma}) {}

    /// Queue a client's request for a timestamp from PD.
    ///
    /// `turn` identifies the client's current wait, and is delivered with the timestamp. The client uses it to ignore a
    /// timestamp that arrives too late, for example after a timeout.
    void enqueue(std::uint32_t client, std::uint64_t turn) { _waiting.push_back({client, turn}); }

    /// Connect to PD before the first timestamp is needed.
    void preconnect() {
        if (const auto pd = _shared.pd_leader(); pd != nullptr) {
            _connections.preconnect(kPdPoolId, pd->address);
        }
        static_cast<void>(_connections.flush());
    }
    [[nodiscard]] bool is_connecting_to_pd() const { return _connections.is_any_connection_opening(); }

    void dispatch_socket_event(std::uint64_t id, std::uint32_t events) {
        _connections.dispatch_socket_event(static_cast<std::uint32_t>(id - kFirstEventId), events);
    }

    /// Send a timestamp request to PD, if clients are waiting and no request is in flight.
    void flush(std::int64_t now) {
        send_request_if_due(now);
        while (_connections.flush()) {
            handle_lost_connections(now);
        }
    }

    /// When to call `flush` to retry a timestamp request; -1 if no request is waiting to be sent.
    [[nodiscard]] std::int64_t next_retry_time_ns() const noexcept {
        return _in_flight.empty() && !_waiting.empty() ? _next_try_ns : -1;
    }

    /// Check whether PD still responds. Call this a few times per second.
    void check_for_stalls(std::int64_t now) {
        if (_in_flight.empty()) {
            _connections.check_for_stalls(now, [](const auto&) {});
            return;
        }
        const std::int64_t waited_ns = now - _sent_ns;
        if (waited_ns >= kLeaderRefreshAfterNs) {
            _shared.pd_queries.query_pd_leader();
        }
        const auto pd = _shared.pd_leader();
        _connections.check_for_stalls(now, [&](auto& connection) {
            const bool is_replaced = connection.address() != pd->address;
            if (connection.in_flight() != 0 && (is_replaced || waited_ns >= kRequestTimeoutNs)) {
                connection.mark_lost("no_timestamp", is_replaced ? "PD has another leader" : "no response in time");
            }
        });
    }

    /// The error of the last failed request to PD; empty after a success.
    [[nodiscard]] const std::string& last_error_message() const noexcept { return _problem; }

    void close() { _connections.close(); }

    // ---- called by connections

    [[nodiscard]] bool handle_message(std::string_view message, std::int64_t now) {
        kvproto::TsoResponse reported;
        if (!kvproto::read_tso_response(message, reported) || reported.has_error ||
            reported.count != _in_flight.size() || reported.last < _last + reported.count) {
            return false;
        }
        _last = reported.last;
        _failures = 0;
        _problem.clear();
        std::swap(_in_flight, _served);
        std::uint64_t timestamp = reported.last - reported.count;
        for (const WaitingClient& one : _served) {
            _owner.on_timestamp(one.client, one.turn, ++timestamp, now);
        }
        _served.clear();
        return true;
    }

  private:
    static constexpr std::uint64_t kPdPoolId = 0;  ///< placeholder for a store id in the connection pool
    static constexpr std::size_t kMaxPerRequest = 10'000;
    static constexpr std::int64_t kLeaderRefreshAfterNs =
        1'000'000'000;                                                ///< wait before PD's leader is looked up again
    static constexpr std::int64_t kRequestTimeoutNs = 3'000'000'000;  ///< wait before the request is retried

    struct WaitingClient {
        std::uint32_t client;
        std::uint64_t turn;
    };

    void send_request_if_due(std::int64_t now) {
        if (_waiting.empty() || !_in_flight.empty() || now < _next_try_ns) {
            return;
        }
        const auto pd = _shared.pd_leader();
        if (pd == nullptr) {
            on_request_failed("the leader of PD is not known", now);
            return;
        }
        const auto first = _waiting.begin();
        const auto last = first + static_cast<std::ptrdiff_t>(std::min(_waiting.size(), kMaxPerRequest));
        _in_flight.assign(first, last);
        _waiting.erase(first, last);
        _sent_ns = now;
        const std::uint32_t number = _connections.connection_to(kPdPoolId, pd->address);
        _connections.connection_by_id(number).request_timestamps(pd->cluster_id, _in_flight.size());
        _connections.mark_for_flush(number);
    }

    void handle_lost_connections(std::int64_t now) {
        while (const auto connection = _connections.take_lost_connection()) {
            if (connection->in_flight() != 0) {
                _waiting.insert(_waiting.begin(), _in_flight.begin(), _in_flight.end());
                _in_flight.clear();
            }
            on_request_failed(connection->address() + ": " + connection->disconnect_message(), now);
        }
    }

    void on_request_failed(std::string problem, std::int64_t now) {
        _problem = std::move(problem);
        _next_try_ns = now + tikv::pause_ns(tikv::BackoffKind::region, ++_failures, _rng.next());
        _shared.pd_queries.query_pd_leader();
    }

    Owner& _owner;
    SharedEngineState& _shared;
    ConnectionPools<TimestampFetcher, TimestampStream<TimestampFetcher>> _connections;
    SplitMix64 _rng;
    std::vector<WaitingClient> _waiting;
    std::vector<WaitingClient> _in_flight;  ///< the clients that the request in flight serves
    std::vector<WaitingClient> _served;     ///< scratch space, kept to avoid allocations
    std::int64_t _sent_ns = 0;
    std::int64_t _next_try_ns = 0;
    std::uint64_t _last = 0;
    std::uint32_t _failures = 0;
    std::string _problem;
};

}  // namespace ycsbpy::engine
