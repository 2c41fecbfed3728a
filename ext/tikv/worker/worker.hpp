// One thread of the TiKV engine: its connections, its cached Regions, and the requests of each operation. `ClientLoop`
// starts and records the operations.
//
// Each iteration of the loop reads responses and continues their operations, handles messages from the control plane,
// runs timers, and writes pending requests with about one system call per connection. The loop does not use the Python
// interpreter.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "common/phase/client_loop.hpp"
#include "tikv/regions/backoff.hpp"
#include "tikv/regions/follower_reads.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/regions/retry_throttle.hpp"
#include "tikv/regions/retry_verdict.hpp"
#include "tikv/worker/batch_parts.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/command_writer.hpp"
#include "tikv/worker/connections.hpp"
#include "tikv/worker/data_checks.hpp"
#include "tikv/worker/key_sample.hpp"
#include "tikv/worker/messages.hpp"
#include "tikv/worker/pessimistic_locks.hpp"
#include "tikv/worker/python_call_handler.hpp"
#include "tikv/worker/region_lookup.hpp"
#include "tikv/worker/request_queue.hpp"
#include "tikv/worker/row_reads.hpp"
#include "tikv/worker/shared.hpp"
#include "tikv/worker/store_connection.hpp"
#include "tikv/worker/store_times.hpp"
#include "tikv/worker/timestamps.hpp"
#include "tikv/worker/transactions.hpp"
#include "tikv/worker/unresponsive_stores.hpp"

namespace ycsbpy::engine {

/// One thread of the TiKV engine, which runs many simulated clients on an event loop. It creates extra, internal
/// clients for background commits and for the per-Region requests of a batch.
class Worker final : public ClientLoop<Worker, Client, SharedEngineState>,
                     private BatchSplitter<Worker>,
                     private DataVerifier<Worker>,
                     private UnresponsiveStoreHandler<Worker>,
                     private RegionLookup<Worker>,
                     private RequestQueue<Worker>,
                     private PessimisticLocks<Worker>,
                     private ReadResponseHandler<Worker>,
                     private PythonCallHandler<Worker>,
                     private TransactionRunner<Worker> {
  public:
    using Connection = StoreConnection<Worker>;

    Worker(SharedEngineState& shared, std::uint32_t number, const OperationSource& source, std::uint64_t clients,
           std::uint32_t connections)
        : ClientLoop(shared, number, source, shared.plan.calls == nullptr ? clients : 0),
          _writer(_plan, _source, _row_layout),
          _txn_request_encoder(_plan, _writer),
          _regions(shared.regions),
          _rng(SplitMix64{mix64(number + 1), kGoldenGamma}),
          _connections(*this, _reactor, shared.resolver, connections, clients, shared.tls.get()),
          _timestamps(*this, shared, _reactor) {
        _reactor.add(_shared.inboxes[_number].fd(), loop::kReadable, kInboxEventId);
        for (std::size_t i = 0; i < _clients.size(); ++i) {
            prepare_client(_clients[i]);
        }
    }

    /// Connect to all stores that lead Regions, so that the first operations do not have to wait.
    ///
    /// Blocks no longer than the deadline `until`. Slower connections finish connecting during the benchmark.
    ///
    /// To keep the connections alive until the benchmark starts, call this method every few seconds. It responds to
    /// PINGs and replaces lost connections.
    void connect(std::int64_t until) override {
        for (auto events = _reactor.wait(0); !events.empty(); events = _reactor.wait(0)) {
            handle_events(events);
            flush_all(loop::now_ns());
        }
        const auto known = _regions.snapshot();
        for (const auto& [store_id, address] : *known->addresses_by_store_id()) {
            if (!address.empty()) {
                _connections.preconnect(store_id, address);
            }
        }
        _timestamps.preconnect();
        for (;;) {
            flush_all(loop::now_ns());
            const bool is_opening = _connections.is_any_connection_opening() || _timestamps.is_connecting_to_pd();
            if (!is_opening || _shared.stop.load() != 0 || loop::now_ns() >= until) {
                return;
            }
            handle_events(_reactor.wait(until));
        }
    }

    // ---- results; other threads may call these only inside `with_stats_locked`

    [[nodiscard]] StoreRequestStats& store_request_stats() noexcept { return _store_counts; }
    [[nodiscard]] TimeBreakdown& latency_breakdown() noexcept { return _times; }
    [[nodiscard]] KeySampler& key_sampler() noexcept { return _key_sample; }
    using UnresponsiveStoreHandler<Worker>::store_health;

    // ---- called by connections

    using UnresponsiveStoreHandler<Worker>::on_store_ready;

    /// Queue a client's command again, because the connection discarded it unsent.
    void requeue_unsent(std::uint32_t index, std::int64_t now) {
        _clients[index].sent_ns = now;
        queue_request(index);
    }

    /// Handle a unary call that failed although its connection is still open.
    void on_unary_rpc_failed(std::uint32_t index, std::string_view detail, bool is_unapplied) {
        on_attempt_failed(
            _clients[index], index, "call_failed", detail,
            {is_unapplied ? tikv::WriteOutcome::not_applied : tikv::WriteOutcome::nothing, tikv::RetryAction::pause},
            loop::now_ns());
    }

    void on_response(std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        Client& client = _clients[index];
        const std::int64_t sent_ns = std::exchange(client.sent_ns, now);  // the next request is usually sent at once
        _times.on_response(client.times, response, sent_ns, now);
        if (response.has_region_error) [[unlikely]] {
            _retry_throttle.on_rejected(client.revision, now);
        } else {
            _retry_throttle.on_served(client.revision);
        }
        if (response.command == 0) {
            on_attempt_failed(client, index, "not_supported", "the store does not know this command",
                              {tikv::WriteOutcome::not_applied, tikv::RetryAction::give_up}, now);
        } else if (response.has_region_error) {
            handle_region_error(client, index, response, now);
        } else if (_plan.transactions.enabled) {
            _store_counts.on_response(client.store_id, now - sent_ns);
            on_transaction_response(client, index, response, now);
        } else if (!response.error.empty()) {
            const tikv::ClassifiedError error = tikv::classify_store_error(response.error);
            on_attempt_failed(client, index, error.name, response.error, error.verdict, now);
        } else {
            _store_counts.on_response(client.store_id, now - sent_ns);
            on_request_succeeded(client, index, response, now);
        }
    }

    void on_timestamp(std::uint32_t index, std::uint64_t turn, std::uint64_t timestamp, std::int64_t now) {
        if (Client& client = _clients[index]; client.turn == turn) {
            _times.record_timestamp_wait(client.times, client.sent_ns, now);
            continue_with_timestamp(client, index, timestamp, now);
        }
    }

  private:
    friend class ClientLoop<Worker, Client, SharedEngineState>;
    friend class BatchSplitter<Worker>;
    friend class DataVerifier<Worker>;
    friend class PessimisticLocks<Worker>;
    friend class RegionLookup<Worker>;
    friend class RequestQueue<Worker>;
    friend class ReadResponseHandler<Worker>;
    friend class PythonCallHandler<Worker>;
    friend class UnresponsiveStoreHandler<Worker>;
    friend class TransactionRunner<Worker>;

    static constexpr std::uint64_t kInboxEventId = ~std::uint64_t{0};
    static constexpr std::uint64_t kCallsEventId = kInboxEventId - 1;
    static constexpr std::size_t kMinClientsToThrottle = 300;  ///< fewer send at most about 1,000 retries a second
    static constexpr std::int64_t kBackgroundCommitWaitNs =
        2'000'000'000;  ///< at shutdown, the maximum wait for the next background commit to finish

    // ---- the loop

    void prepare_client(Client& client) const {
        client.transaction = _plan.transactions.enabled ? std::make_shared<Transaction>() : nullptr;
    }

    void on_phase_start() {
        if (_plan.calls != nullptr) {
            _reactor.add(_plan.calls->sent.fd(), loop::kReadable, kCallsEventId);
        }
    }

    [[nodiscard]] bool has_work() const noexcept { return _running != 0 || (_plan.calls != nullptr && !_is_stopping); }

    void process_events_and_timers(std::span<const loop::Event> events) {
        handle_events(events);
        const std::int64_t now = loop::now_ns();
        handle_lost_connections(now);
        run_timers(now);
        check_for_stalls(now);
        flush_all(now);
        send_results_to_python();
    }

    void shut_down() {
        wait_for_background_commits();
        _connections.close();
        _timestamps.close();
    }

    /// At shutdown, wait for the remaining background commits. Give up if none finishes for `kBackgroundCommitWaitNs`.
    void wait_for_background_commits() {
        for (std::int64_t until = loop::now_ns() + kBackgroundCommitWaitNs;
             background_task_count() != 0 && loop::now_ns() < until;) {
            const std::uint64_t before = background_task_count();
            run_one_iteration();
            if (background_task_count() < before) {
                until = loop::now_ns() + kBackgroundCommitWaitNs;
            }
        }
    }

    /// Send all queued requests.
    void flush_all(std::int64_t now) {
        send_queued_requests();
        while (_connections.flush()) {
            handle_lost_connections(now);  // this may queue requests again
            send_queued_requests();
        }
        if (_plan.transactions.enabled) {
            _timestamps.flush(now);
        }
    }

    void handle_events(std::span<const loop::Event> events) {
        for (const loop::Event& event : events) {
            if (event.data.u64 == kInboxEventId) {
                process_pd_results();
                process_lock_resolver_results();
            } else if (event.data.u64 == kCallsEventId) {
                start_calls_queued_by_python();
            } else if (event.data.u64 == kQueueEventId) {
                clear_wakeup_notifications();
            } else if (event.data.u64 >= TimestampFetcher<Worker>::kFirstEventId) {
                _timestamps.dispatch_socket_event(event.data.u64, event.events);
            } else {
                _connections.dispatch_socket_event(static_cast<std::uint32_t>(event.data.u64), event.events);
            }
        }
    }

    [[nodiscard]] std::int64_t next_poll_ns() const noexcept {
        const std::int64_t next_try = _timestamps.next_retry_time_ns();
        return next_try >= 0 ? std::min(next_check_ns(), next_try) : next_check_ns();
    }

    // ---- time

    void on_phase_stop() {
        if (_plan.calls != nullptr) {
            start_calls_queued_by_python();  // the last rollbacks
        }
    }

    void on_timer(Client& client, std::uint32_t index, std::int64_t now) {
        if (client.wait == Wait::pause && client.deadline_ns > now) {  // otherwise it times out
            client.sent_ns = now;
            queue_request(index);
        }
    }

    void abort_operation(Client& client, std::uint32_t index, std::int64_t now) {
        if (client.wait != Wait::parts) {
            abandon_attempt(client);
            finish(client, index, outcome_without_response(client), "interrupted", {}, now);
        }
    }

    void on_operation_timeout(std::uint32_t index, std::int64_t now) {
        Client& client = _clients[index];
        if (client.wait == Wait::parts) {
            for (const std::uint32_t part : std::vector(client.batch->parts)) {
                on_operation_timeout(part, now);
            }
            return;
        }
        set_timestamp_timeout_error(client);
        const bool in_flight = client.wait == Wait::response;
        if (in_flight) {
            _store_counts.record_failed_request(client.store_id, now - client.sent_ns);
            refresh_region(prefixed_key(client));  // the Region may have a new leader
        }
        if (client.wait == Wait::timestamp) {
            _times.record_timestamp_wait(client.times, client.sent_ns, now);
        } else if (client.times.delayed_ns == 0) {
            _times.record_failed_attempt(client.times, client.sent_ns);
        }
        abandon_attempt(client);
        const std::string_view name = in_flight || client.last_error.empty() ? "timeout" : client.last_error;
        const std::string detail = in_flight || client.last_error.empty() ? std::string() : client.last_detail;
        finish(client, index, outcome_without_response(client), name, detail, now);
    }

    /// Stop waiting for the response to the client's request. A write that may have reached the store gets an unknown
    /// outcome.
    void abandon_attempt(Client& client) {
        if (client.wait == Wait::response &&
            _connections.connection_by_id(client.connection).abandon_command(client.slot)) {
            client.uncertain = client.uncertain || client.is_write_request();
        }
    }

    [[nodiscard]] static Outcome outcome_without_response(const Client& client) noexcept {
        return client.is_write_request() && client.uncertain ? Outcome::unknown : Outcome::failed;
    }

    // ---- beginning operations

    static void on_row_batch_generated(Batch& batch) { batch.sort(); }

    void begin_operation(Client& client, std::uint32_t index, std::int64_t now) {
        client.times = {_plan.latency_histogram_index(client.op)};
        client.sent_ns = now;
        reset_client(client);
        if (_plan.transactions.enabled) {
            begin_transaction(client, index);
        } else {
            send_first_requests(client, index);
        }
    }

    /// Queue the first TiKV request of the client's operation. A batch is later split into one request per Region.
    void send_first_requests(Client& client, std::uint32_t index) {
        if (client.batch != nullptr) {
            begin_batch_requests(client, index);
            return;
        }
        client.key = _source.key_of(client.op, _key_buffer.data());
        if (client.stage == RequestType::scan) {
            client.key.insert(0, _plan.key_prefix);
        }
        queue_request(index);
    }

    void reset_client(Client& client) const {
        client.stage = first_request_type(client.op.kind);
        client.uncertain = false;
        client.read_ns = 0;
        client.attempts = 0;
        client.returned = {};
        client.last_error = {};
        client.last_detail.clear();
    }

    [[nodiscard]] RequestType first_request_type(OpKind kind) const noexcept {
        static constexpr RequestType kFirst[kOpKinds] = {RequestType::read,  RequestType::read_for_update,
                                                         RequestType::write, RequestType::scan,
                                                         RequestType::read,  RequestType::remove};
        return _source.spec().writes_without_reading(kind) ? RequestType::write
                                                           : kFirst[static_cast<std::size_t>(kind)];
    }

    // ---- requests

    /// The client's key with the table's prefix. It is built in `buffer` if necessary.
    [[nodiscard, gnu::flatten]] std::string_view prefixed_key(const Client& client, http2::Buffer& buffer) const {
        if (client.stage == RequestType::scan || _plan.key_prefix.empty()) {
            return client.key;
        }
        const kvproto::KeyWithTablePrefix key{_plan.key_prefix, client.key};
        buffer.clear();
        key.write(reinterpret_cast<char*>(buffer.extend(key.size())));
        return http2::as_text(buffer.view());
    }
    /// The client's key with the table's prefix, valid until the next call.
    [[nodiscard]] std::string_view prefixed_key(const Client& client) { return prefixed_key(client, _full_key); }

    // ---- responses

    /// Whether the client's request may be sent again although an earlier attempt may have been applied.
    [[nodiscard]] bool is_safe_to_resend(const Client& client) const noexcept {
        return !client.is_write_request() || _plan.transactions.enabled ||
               (_plan.retries_inserts && client.op.kind == OpKind::insert);
    }

    void on_attempt_failed(Client& client, std::uint32_t index, std::string_view name, std::string_view detail,
                           tikv::RetryVerdict verdict, std::int64_t now, std::uint64_t suggested_ms = 0) {
        _attempts.add(name);
        if (client.wait != Wait::region) {  // otherwise PD does not know the store
            _store_counts.record_failed_request(client.store_id,
                                                client.wait == Wait::response ? now - client.sent_ns : 0);
        }
        _times.record_failed_attempt(client.times, client.sent_ns);
        client.last_error = name;
        client.last_detail = detail;
        if (client.is_write_request() && verdict.write_outcome == tikv::WriteOutcome::nothing) {
            client.uncertain = true;
        }
        if (verdict.next == tikv::RetryAction::give_up || (client.uncertain && !is_safe_to_resend(client))) {
            const bool certain = !client.is_write_request() || !client.uncertain ||
                                 verdict.write_outcome == tikv::WriteOutcome::always_rejected;
            finish(client, index, certain ? Outcome::failed : Outcome::unknown, name, detail, now);
            return;
        }
        if (verdict.next == tikv::RetryAction::at_once) {
            client.sent_ns = now;
            queue_request(index);
            return;
        }
        if (verdict.next == tikv::RetryAction::relocate) {
            _shared.regions.evict_region(prefixed_key(client), client.revision);
        }
        const std::uint32_t number = std::max<std::uint32_t>(client.attempts, 1);
        const std::int64_t pause = verdict.next == tikv::RetryAction::long_pause
                                       ? tikv::busy_backoff_ns(suggested_ms, number, _rng.next())
                                       : tikv::pause_ns(tikv::BackoffKind::region, number, _rng.next());
        set_timer(client, index, std::min(now + pause, client.deadline_ns), Wait::pause);
    }

    /// Let a retry pause again, unsent, if its Region gets enough retries. Returns whether it does.
    [[nodiscard, gnu::noinline]] bool postpone_retry(Client& client, std::uint32_t index) {
        const std::int64_t now = loop::now_ns();
        if (_clients.size() < kMinClientsToThrottle || _retry_throttle.try_retry(client.revision, now)) {
            return false;
        }
        const std::int64_t pause = tikv::pause_ns(tikv::BackoffKind::region, ++client.attempts, _rng.next());
        set_timer(client, index, std::min(now + pause, client.deadline_ns), Wait::pause);
        return true;
    }

    void on_request_succeeded(Client& client, std::uint32_t index, const kvproto::Response& response,
                              std::int64_t now) {
        if (client.call != nullptr) {
            return on_call_response(client, index, response, now);
        }
        if (client.handles_part_of_batch() && !client.is_write_request()) {
            return on_sub_batch_read(client, index, response, now);
        }
        switch (client.stage) {
            case RequestType::read:
            case RequestType::read_for_update:
                return on_read_response(client, index, response, now);
            case RequestType::scan:
                return on_scan_page(client, index, response, now);
            default:  // a raw write
                _connections.connection_by_id(client.connection).record_write_success(now);
                return finish(client, index, Outcome::ok, {}, {}, now);
        }
    }

    void queue_next_request(Client& client, std::uint32_t index, RequestType stage) {
        client.stage = stage;
        client.attempts = 0;
        queue_request(index);
    }

    void finish(Client& client, std::uint32_t index, Outcome outcome, std::string_view error, std::string_view detail,
                std::int64_t now) {
        if (client.handles_part_of_batch()) {
            finish_sub_batch(client, index, outcome, error, detail, now);
            return;
        }
        if (_plan.transactions.enabled && !try_end_transaction(client, index, outcome, error, detail, now)) {
            return;
        }
        _times.record_retry_delay(client.times, now);
        if (client.call != nullptr) {
            return on_call_ended(client, index, outcome, error, detail);
        }
        log_writes(client, outcome);
        end_operation(client, index, outcome, error, detail, now);
    }

    RowLayout _row_layout;
    CommandWriter _writer;
    TxnRequestEncoder _txn_request_encoder;
    tikv::RegionCacheReader _regions;
    tikv::RetryThrottle _retry_throttle;
    SplitMix64 _rng;
    ConnectionPools<Worker> _connections;
    TimestampFetcher<Worker> _timestamps;  ///< only used by transactions, like `_txn_request_encoder`
    http2::Buffer _full_key;
    StoreRequestStats _store_counts;
    TimeBreakdown _times;
    KeySampler _key_sample{_number};
    tikv::ReadReplicaChooser _followers{_shared.regions, _plan.replica_read == ReplicaRead::mixed};
};

}  // namespace ycsbpy::engine
