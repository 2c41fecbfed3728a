// One engine thread for a database server. It owns connection pools, and assigns waiting calls to free connections.
//
// Outcomes follow `ycsbpy/databases/common/calls.py`. The worker retries only a scenario's operation, after a conflict.
// Aborting a call closes its connection, whose protocol state is then unknown. Free connections are used round-robin,
// so that several servers get even load at any rate.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/phase/client_loop.hpp"
#include "servers/worker/connection.hpp"
#include "servers/worker/server_client.hpp"
#include "servers/worker/server_shared.hpp"

namespace ycsbpy::servers {

class DatabaseClientThread final : public engine::ClientLoop<DatabaseClientThread, Client, StateSharedByClientThreads> {
  public:
    DatabaseClientThread(StateSharedByClientThreads& shared, std::uint32_t number, const OperationSource& source,
                         std::uint64_t clients, QueryCallback call_python_driver)
        : ClientLoop(shared, number, source, clients),
          _context(_source, _violations, std::move(call_python_driver)),
          _codec(make_codec(_plan.codec, _context)) {
        _reactor.add(_shared.mailboxes[_number].fd(), loop::kReadable, kMailboxEventId);
    }

    /// Add the connections that Python has opened to this thread's event loop. Wait until they are ready for
    /// operations, or until the deadline `until`.
    ///
    /// Repeat this call every few seconds while waiting for the benchmark to start. Nothing else handles the server's
    /// messages during that time.
    void connect(std::int64_t until) override {
        const auto is_opening = [](const auto& connection) { return connection != nullptr && !connection->is_free; };
        for (std::int64_t wait_until = 0;; wait_until = std::min(until, _next_tick_ns)) {
            const auto events = _reactor.wait(wait_until);
            const std::lock_guard lock(_counts_mutex);
            process_mailbox();
            handle_events(events);
            check_connection_timeouts(loop::now_ns());
            flush_all(0);
            if (std::ranges::none_of(_connections, is_opening) || _shared.stop.load() != 0 || loop::now_ns() >= until) {
                return;
            }
        }
    }

    [[nodiscard]] const Codec& codec() const noexcept { return *_codec; }

    void shut_down() {
        process_mailbox();
        for (const auto& connection : std::exchange(_connections, {})) {
            try {
                if (connection != nullptr && !connection->is_closed) {
                    cancel_requests_in_flight(*connection);
                    connection->session().write_disconnect_message();
                    static_cast<void>(connection->send());
                }
            } catch (const std::runtime_error&) {  // the connection is closed anyway
            }
        }
        _pools.clear();
        _matchable.clear();
        _to_flush.clear();
        _closed.clear();
        _unused_ids.clear();
    }

  private:
    friend class engine::ClientLoop<DatabaseClientThread, Client, StateSharedByClientThreads>;

    static constexpr std::uint64_t kMailboxEventId = ~std::uint64_t{0};
    static constexpr std::int64_t kTickNs = 250'000'000;
    static constexpr std::int64_t kOutdatedQueryIntervalNs = 50'000'000;
    static constexpr std::size_t kReadBufferBytes = 256 * 1024;
    static constexpr std::size_t kMaxMatchesPerPass = 100'000;  ///< bounds a pass in which calls fail without I/O
    static constexpr int kBlockingReadUs = 10'000;
    static constexpr std::int64_t kMaxBlockedNs = 20'000'000;  ///< `kBlockingReadUs` plus one kernel timer tick

    struct Pool {
        std::deque<Connection*> free;
        std::deque<std::uint32_t> waiting;  ///< clients that wait for a connection
        std::int64_t next_query_ns = 0;     ///< the earliest time to query Python for outdated connections
        bool is_matchable = false;          ///< whether the pool is in `_matchable`
    };

    // ---- the loop

    /// Wait for socket events until the time `until`.
    ///
    /// As an optimization, a thread with one client and one connection first tries a blocking `recv` instead of
    /// polling. This saves one of the three system calls per operation.
    ///
    /// The `recv` gives up within `kMaxBlockedNs`, so that a stop request is noticed. It is skipped if `until` is
    /// nearer than that, so that timeouts stay exact.
    [[nodiscard]] std::span<const loop::Event> wait_for_events(std::int64_t until) {
        static constexpr std::array<loop::Event, 1> kFirstIsReadable{{{loop::kReadable, {.u64 = 0}}}};
        const bool may_block = has_single_connection() && !_shared.mailboxes[_number].has_messages() &&
                               until - loop::now_ns() > kMaxBlockedNs;
        return may_block && _connections[0]->try_blocking_read(_read_buffer) ? kFirstIsReadable : _reactor.wait(until);
    }

    [[nodiscard]] bool has_single_connection() const noexcept {
        return _clients.size() == 1 && _connections.size() == 1 && _connections[0] != nullptr;
    }

    void process_events_and_timers(std::span<const loop::Event> events) {
        handle_events(events);
        const std::int64_t now = loop::now_ns();
        run_timers(now);
        check_connection_timeouts(now);
        flush_all(now);
    }

    void handle_events(std::span<const loop::Event> events) {
        for (const loop::Event& event : events) {
            if (event.data.u64 == kMailboxEventId) {
                process_mailbox();
            } else if (event.data.u64 == kQueueEventId) {
                clear_wakeup_notifications();
            } else if (Connection& connection = *_connections[event.data.u64]; !connection.is_closed) {
                with_connection(connection, [&] {
                    if ((event.events & (loop::kReadable | loop::kFailed)) != 0) {
                        _received_ns = connection.receive(_read_buffer);
                        if (connection.calls == 0 && connection.session().is_preparing_statement()) {
                            connection.opening_ns = _received_ns;
                        }
                    }
                });
            }
            assign_connections();
        }
    }

    void check_connection_timeouts(std::int64_t now) {
        if (now < _next_tick_ns) {
            return;
        }
        _next_tick_ns = now + kTickNs;
        for (const auto& connection : _connections) {
            if (connection != nullptr && !connection->is_closed) {
                with_connection(*connection, [&] {
                    connection->session().on_periodic_timer(now);
                    const bool is_useless = connection->calls == 0 && !connection->session().can_start_operation();
                    if (is_useless && now - connection->opening_ns > _plan.timeout_ns) {
                        throw ConnectionTimedOut("it does not get ready");
                    }
                });
            }
        }
    }

    /// Send the requests that were buffered during this event loop iteration, and destroy closed connections.
    void flush_all(std::int64_t) {
        assign_connections();
        while (!_to_flush.empty()) {
            Connection& connection = *_to_flush.back();
            _to_flush.pop_back();
            if (!connection.is_closed) {
                with_connection(connection, [&] { send(connection); });
            }
            connection.needs_flush = false;
        }
        for (const std::uint32_t id : _closed) {  // no pending event refers to these IDs now
            _connections[id].reset();
            _unused_ids.push_back(id);
        }
        _closed.clear();
    }

    [[nodiscard]] std::int64_t next_poll_ns() const noexcept { return _matchable.empty() ? _next_tick_ns : 0; }

    void process_mailbox() {
        for (auto& letter : _shared.mailboxes[_number].take()) {
            if (NewConnection* const arrival = std::get_if<NewConnection>(&letter)) {
                add_connection(*arrival);
            } else {
                _codec->on_routing_update(std::get<CodecArgs>(letter));
                reroute_waiting_calls();
            }
        }
    }

    // ---- connections

    void add_connection(NewConnection& arrival) {
        if (_unused_ids.empty()) {
            _unused_ids.push_back(static_cast<std::uint32_t>(_connections.size()));
            _connections.emplace_back();
        }
        const std::uint32_t id = _unused_ids.back();
        _unused_ids.pop_back();
        _connections[id] = std::make_unique<Connection>(std::move(arrival.socket),
                                                        _codec->create_session(arrival.login), _plan.max_message_bytes);
        Connection& connection = *_connections[id];
        connection.id = id;
        connection.opening_ns = loop::now_ns();
        connection.pool = arrival.pool;
        connection.slot_id = arrival.slot_id;
        if (has_single_connection()) {
            connection.enable_blocking_read(kBlockingReadUs);
        }
        _reactor.add(connection.fd(), loop::kReadable, id);
        with_connection(connection, [&] { _received_ns = connection.receive(_read_buffer); });
    }

    /// Run the callback `work`, which uses `connection`, and close the connection if a protocol or network error
    /// occurs.
    ///
    /// After the callback, this sends any new requests, completes the finished operations, and marks the connection as
    /// free or busy.
    template <class Work>
    void with_connection(Connection& connection, Work&& work) {
        const bool was_busy = std::exchange(_is_busy, true);
        _received_ns = 0;
        try {
            work();
            if (const auto [call, at_ns] = std::exchange(connection.session().progress, {}); call != nullptr) {
                restart_operation_timeout(_clients[call->client], call->client, at_ns);
            }
            send_or_defer(connection);
            collect_ended_calls(connection);
            update_free_connections(connection);
            close_if_outdated_and_idle(connection);
        } catch (const BadReply& error) {
            close(connection, "bad_reply", std::string("the reply is not understood: ") + error.what());
        } catch (const ConnectionTimedOut& error) {
            close(connection, "connection_lost", error.what(), /*has_timed_out=*/true);
        } catch (const ConnectionLost& error) {
            close(connection, "connection_lost", error.what());
        }
        _is_busy = was_busy;
    }

    /// Send a connection's buffered requests, now or at the end of this event loop iteration.
    ///
    /// Sending is deferred while more requests can be pipelined on the connection, so that they share one system call.
    void send_or_defer(Connection& connection) {
        if (!connection.session().can_start_operation()) {
            send(connection);
        } else if (!std::exchange(connection.needs_flush, true)) {
            _to_flush.push_back(&connection);
        }
    }

    void send(Connection& connection) {
        const bool is_blocked = connection.send();
        if (std::exchange(connection.is_blocked, is_blocked) != is_blocked) {
            _reactor.set_watched_events(connection.fd(), loop::kReadable | (is_blocked ? loop::kWritable : 0),
                                        connection.id);
        }
    }

    void collect_ended_calls(Connection& connection) {
        auto& ended = connection.session().ended;
        if (ended.empty()) {
            return;
        }
        const std::int64_t now = _received_ns != 0 ? _received_ns : loop::now_ns();
        bool must_close = false;
        std::optional<std::string> failover_message;
        for (const auto [call, retry_pool] : ended) {
            --connection.calls;
            must_close = must_close || call->connection_action_after_error() == ConnectionAction::close;
            if (call->connection_action_after_error() == ConnectionAction::renew) {
                failover_message = call->error_message();
            }
            if (retry_pool != kNoPool) {
                wait_for_connection(retry_pool, call->client);
            } else {
                on_call_ended(call->client, now);
            }
        }
        ended.clear();
        if (failover_message) {
            reconnect_after_failover(connection, *failover_message, now);
        }
        if (must_close) {
            close(connection, "connection_lost", "it was closed after an error of another call");
        }
    }

    void update_free_connections(Connection& connection) {
        const bool is_free = !connection.is_closed && !connection.is_outdated && connection.reserved_for == nullptr &&
                             connection.session().can_start_operation();
        if (std::exchange(connection.is_free, is_free) == is_free) {
            return;
        }
        if (is_free) {
            queue_pool_for_dispatch(connection.pool).free.push_back(&connection);
        } else {
            std::erase(_pools[connection.pool].free, &connection);
        }
    }

    /// Close a connection, and end its operations in flight with `error`.
    ///
    /// Unless the run is being aborted, this also notifies the Python driver, which reports the loss and reconnects.
    void close(Connection& connection, std::string_view error, std::string_view detail, bool has_timed_out = false) {
        if (std::exchange(connection.is_closed, true)) {
            return;
        }
        const bool was_busy = std::exchange(_is_busy, true);
        _reactor.remove(connection.fd());
        _closed.push_back(connection.id);
        if (connection.reserved_for != nullptr) {
            connection.reserved_for->connection = nullptr;
        }
        cancel_requests_in_flight(connection);
        if (!_is_force_stopping) {
            _shared.lost.put({connection.slot_id, has_timed_out});
        }
        update_free_connections(connection);
        collect_ended_calls(connection);
        const std::int64_t now = loop::now_ns();
        for (std::uint32_t index = 0; connection.calls != 0; ++index) {
            if (Client& client = _clients[index]; client.wait == Wait::response && client.connection == &connection) {
                --connection.calls;
                if (client.deadline_ns <= now) {
                    client.call.abort_call("timeout", timeout_message("no response"));
                } else {
                    client.call.abort_call(error, detail);
                }
                on_call_ended(index, now);
            }
        }
        _is_busy = was_busy;
    }

    /// Pass a closing connection to Python if it has requests in flight, so that Python cancels them on the server.
    void cancel_requests_in_flight(Connection& connection) {
        if (connection.calls > connection.session().ended.size() || connection.session().is_preparing_statement()) {
            _shared.unanswered.put({connection.slot_id, loop::Fd(duplicate_socket(connection.fd()))});
        }
    }

    /// Replace the connections that still lead to the old server after a failover.
    ///
    /// Called when the connection `origin` gets an error `message` that suggests a failover, such as "read only".
    /// Python (`ycsbpy/databases/common/reconnects.py`) decides which connections are affected. Each is closed once it
    /// is idle.
    void reconnect_after_failover(const Connection& origin, const std::string& message, std::int64_t now) {
        Pool& pool = _pools[origin.pool];
        if (origin.is_closed || origin.is_outdated || now < pool.next_query_ns) {
            return;
        }
        pool.next_query_ns = now + kOutdatedQueryIntervalNs;
        const CodecArgs response = _context.call_python_driver({"outdated", std::to_string(origin.slot_id), message});
        const std::set<std::string> slot_ids(response.begin(), response.end());
        for (const auto& connection : _connections) {
            if (connection != nullptr && slot_ids.contains(std::to_string(connection->slot_id))) {
                connection->is_outdated = true;
                update_free_connections(*connection);
                close_if_outdated_and_idle(*connection);
            }
        }
    }

    void close_if_outdated_and_idle(Connection& connection) {
        if (connection.is_outdated && connection.calls == 0) {
            close(connection, {}, {});
        }
    }

    // ---- calls

    /// Return the connection pool with this index, and queue it for `assign_connections`, which hands the pool's free
    /// connections to waiting operations.
    [[nodiscard]] Pool& queue_pool_for_dispatch(std::uint32_t number) {
        if (number >= _pools.size()) {
            _pools.resize(number + std::size_t{1});
        }
        if (!std::exchange(_pools[number].is_matchable, true)) {
            _matchable.push_back(number);
        }
        return _pools[number];
    }

    void wait_for_connection(std::uint32_t pool, std::uint32_t index) {
        _clients[index].wait = Wait::connection;
        _clients[index].pool = pool;
        queue_pool_for_dispatch(pool).waiting.push_back(index);
    }

    void reroute_waiting_calls() {
        for (std::size_t pool = 0; pool < _pools.size(); ++pool) {
            for (const std::uint32_t index : std::exchange(_pools[pool].waiting, {})) {
                wait_for_connection(_codec->pool_index_for(_clients[index].call), index);
            }
        }
    }

    /// Assign free connections to the calls that are waiting for one. To avoid reentrancy, this does nothing while a
    /// connection is being processed or closed; the event loop calls it again afterwards.
    void assign_connections() {
        for (std::size_t steps = 0; !_is_busy && !_matchable.empty() && steps < kMaxMatchesPerPass; ++steps) {
            Pool& pool = _pools[_matchable.back()];
            if (pool.free.empty() || pool.waiting.empty()) {
                pool.is_matchable = false;
                _matchable.pop_back();
                continue;
            }
            Client& client = _clients[pool.waiting.front()];
            Connection& connection = *pool.free.front();
            pool.waiting.pop_front();
            pool.free.pop_front();
            connection.is_free = false;
            begin_call(client, connection);
        }
    }

    void begin_call(Client& client, Connection& connection) {
        ++connection.calls;
        ++_requests;
        client.wait = Wait::response;
        client.connection = &connection;
        with_connection(connection, [&] { connection.session().begin_call(client.call); });
    }

    // ---- operations

    void begin_operation(Client& client, std::uint32_t index, std::int64_t) {
        if (client.batch == nullptr) {
            client.key = _source.key_of(client.op, _key_buffer.data());
        }
        client.call.client = index;
        begin_attempt(client, index);
    }

    /// Wait before a retry. The client keeps its connection, because a statement may rely on what earlier ones have
    /// left in the session, as with LAST_INSERT_ID().
    void back_off(Client& client, std::uint32_t index, std::int64_t until) {
        if (client.wait == Wait::response && !client.connection->is_closed) {
            client.connection->reserved_for = &client;
        } else {
            client.connection = nullptr;
        }
        set_timer(client, index, until, Wait::backoff);
    }

    /// Retry an operation whose backoff has expired.
    void on_timer(Client& client, std::uint32_t index, std::int64_t now) {
        restart_operation_timeout(client, index, now);
        if (client.connection == nullptr) {
            return begin_attempt(client, index);
        }
        client.connection->reserved_for = nullptr;
        client.start_operation(_context);
        begin_call(client, *client.connection);
    }

    void begin_attempt(Client& client, std::uint32_t index) {
        client.start_operation(_context);
        wait_for_connection(_codec->pool_index_for(client.call), index);
        assign_connections();
    }

    void on_call_ended(std::uint32_t index, std::int64_t now) {
        Client& client = _clients[index];
        client.call.fail_rows_without_response("bad_reply", "the reply says nothing about a record");
        if (const auto backoff_ns = _codec->end_attempt(client.call, now, !_is_force_stopping)) {
            back_off(client, index, now + *backoff_ns);
        } else if (!client.begin_update_after_read(_context, now)) {
            end_operation(client, index, client.outcome(), client.call.error(), client.call.error_message(), now);
        } else if (_is_force_stopping) {
            client.call.abort_call("interrupted", {});
            on_call_ended(index, now);
        } else {
            restart_operation_timeout(client, index, now);
            wait_for_connection(_codec->pool_index_for(client.call), index);
        }
    }

    void on_operation_timeout(std::uint32_t index, std::int64_t now) {
        Client& client = _clients[index];
        if (client.wait == Wait::backoff || client.has_batch_progressed()) {
            restart_operation_timeout(client, index, now);
        } else if (client.wait == Wait::response) {
            close(*client.connection, "connection_lost", "it was closed, because another call got no response",
                  /*has_timed_out=*/true);
        } else {
            const std::string connect_error = _shared.connect_error(client.pool);
            fail_waiting_call(index, "no_connection",
                              connect_error.empty() ? timeout_message("no connection") : connect_error, now);
        }
    }

    void abort_operation(Client& client, std::uint32_t index, std::int64_t now) {
        if (client.wait == Wait::response) {
            close(*client.connection, "interrupted", {});
        } else {
            fail_waiting_call(index, "interrupted", {}, now);
        }
    }

    void fail_waiting_call(std::uint32_t index, std::string_view error, std::string_view detail, std::int64_t now) {
        if (Client& client = _clients[index]; client.wait == Wait::backoff) {  // its last attempt has failed
            return end_operation(client, index, Outcome::failed, client.call.error(), client.call.error_message(), now);
        }
        auto& waiting = _pools[_clients[index].pool].waiting;
        waiting.erase(std::ranges::find(waiting, index));
        _clients[index].call.abort_call(error, detail);
        on_call_ended(index, now);
    }

    [[nodiscard]] std::string timeout_message(const char* what) const {
        std::array<char, 80> text{};
        std::snprintf(text.data(), text.size(), "%s within %g s", what, static_cast<double>(_plan.timeout_ns) / 1e9);
        return text.data();
    }

    WorkloadAndDriverAccess _context;
    std::unique_ptr<Codec> _codec;
    std::vector<std::unique_ptr<Connection>> _connections;  ///< indexed by ID
    std::vector<std::uint32_t> _unused_ids;
    std::vector<std::uint32_t> _closed;
    std::vector<Connection*> _to_flush;
    std::deque<Pool> _pools;
    std::vector<std::uint32_t> _matchable;
    std::vector<std::byte> _read_buffer = std::vector<std::byte>(kReadBufferBytes);
    std::int64_t _received_ns = 0;  ///< the time of the read in the current `with_connection`, or 0
    std::int64_t _next_tick_ns = 0;
    bool _is_busy = false;
};

}  // namespace ycsbpy::servers
