// One thread of the engine: its clients, connections, cached Regions and recorder, and its event loop.
//
// Each pass of the loop waits for events, reads responses and continues their operations, handles messages from the
// control plane, runs timers, and writes pending requests with about one system call per connection. On the hot path,
// threads share only the counter of operations. The loop does not use the Python interpreter. Other threads read
// results between passes (`between_passes`).
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <mutex>
#include <queue>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/batch_parts.hpp"
#include "engine/client.hpp"
#include "engine/command_writer.hpp"
#include "engine/connections.hpp"
#include "engine/data_checks.hpp"
#include "engine/error_counts.hpp"
#include "engine/key_sample.hpp"
#include "engine/messages.hpp"
#include "engine/pacer.hpp"
#include "engine/pessimistic_locks.hpp"
#include "engine/region_search.hpp"
#include "engine/request_queue.hpp"
#include "engine/row_reads.hpp"
#include "engine/running_operations.hpp"
#include "engine/served_calls.hpp"
#include "engine/shared.hpp"
#include "engine/silent_stores.hpp"
#include "engine/store_connection.hpp"
#include "engine/store_times.hpp"
#include "engine/timestamps.hpp"
#include "engine/transactions.hpp"
#include "generators/operation_source.hpp"
#include "loop/thread_clock.hpp"
#include "recording/recorder.hpp"
#include "tikv/backoff.hpp"
#include "tikv/follower_reads.hpp"
#include "tikv/region_map.hpp"
#include "tikv/verdict.hpp"

namespace ycsbpy::engine {

class Worker : private BatchParts<Worker>,
               private DataChecks<Worker>,
               private SilentStores<Worker>,
               private RegionSearch<Worker>,
               private RequestQueue<Worker>,
               private PessimisticLocks<Worker>,
               private RowReads<Worker>,
               private ServedCalls<Worker>,
               private Transactions<Worker> {
  public:
    using Connection = StoreConnection<Worker>;

    Worker(Shared& shared, std::uint32_t number, const OperationSource& source, std::uint64_t clients,
           std::uint32_t connections)
        : _shared(shared),
          _plan(shared.plan),
          _number(number),
          _source(source),
          _pacer(shared),
          _writer(_plan, _source),
          _transaction_writer(_plan, _writer),
          _clients(_plan.calls == nullptr ? clients : 0),
          _operations(_clients),
          _regions(shared.regions),
          _recorder(_plan.kinds(), kOutcomes, _plan.paced, _plan.samples),
          _inner(kInnerKinds, kOutcomes, _plan.paced, _plan.samples_inner ? _plan.samples : nullptr),
          _chance(SplitMix64{mix64(number + 1), kGolden}),
          _links(*this, _reactor, shared.resolver, connections, clients, shared.tls.get()),
          _timestamps(*this, shared, _reactor) {
        _key_room.resize(source.key_room());
        _reactor.add(_shared.inboxes[_number].fd(), loop::kReadable, kInbox);
        for (std::size_t i = 0; i < _clients.size(); ++i) {
            _clients[i].batch = _plan.batch_size > 1 ? std::make_shared<Batch>() : nullptr;
            _clients[i].transaction = _plan.transactions.are_on ? std::make_shared<Transaction>() : nullptr;
        }
    }
    Worker(const Worker&) = delete;
    Worker& operator=(const Worker&) = delete;

    /// Connect to the stores that lead Regions before the phase begins, so that the first operations do not have to
    /// wait. Connections that are not ready at `until` continue during the phase. If the phase begins later, call this
    /// again every few seconds: it answers the stores' PINGs, and replaces lost connections.
    void connect(std::int64_t until) {
        for (auto events = _reactor.wait(0); !events.empty(); events = _reactor.wait(0)) {
            handle_events(events);
            flush_all(loop::now_ns());
        }
        const auto known = _regions.snapshot();
        for (const auto& [store_id, address] : *known->addresses()) {
            if (!address.empty()) {
                _links.prepare(store_id, address);
            }
        }
        _timestamps.prepare();
        for (;;) {
            flush_all(loop::now_ns());
            const bool is_opening = _links.is_any_opening() || _timestamps.is_opening();
            if (!is_opening || _shared.stop.load() != 0 || loop::now_ns() >= until) {
                return;
            }
            handle_events(_reactor.wait(until));
        }
    }

    /// Run the phase. Returns when all clients have ended.
    void run() {
        const std::int64_t began = loop::now_ns();
        const loop::ThreadTimes before = loop::thread_times();
        begin_all();
        if (_plan.calls != nullptr) {
            _reactor.add(_plan.calls->sent.fd(), loop::kReadable, kCalls);
        }
        while (_running != 0 || (_plan.calls != nullptr && !_told_stop)) {
            pass();
        }
        wait_for_helpers();
        _links.close();
        _timestamps.close();
        const loop::ThreadTimes after = loop::thread_times();
        const std::lock_guard lock(_counts_mutex);
        _load = {loop::now_ns() - began, after.cpu_ns - before.cpu_ns, after.waited_ns - before.waited_ns};
    }

    // ---- results; other threads may call these only inside `between_passes`

    template <class Look>
    void between_passes(Look&& look) {
        const std::lock_guard lock(_counts_mutex);
        look(*this);
    }
    [[nodiscard]] Recorder& recorder() noexcept { return _recorder; }
    [[nodiscard]] const Recorder& recorder() const noexcept { return _recorder; }
    /// Recorder for the reads and updates inside read-modify-writes.
    [[nodiscard]] Recorder& inner() noexcept { return _inner; }
    [[nodiscard]] StoreCounts& store_counts() noexcept { return _store_counts; }
    [[nodiscard]] TimeSums& times() noexcept { return _times; }
    [[nodiscard]] KeySample& key_sample() noexcept { return _key_sample; }
    [[nodiscard]] const ErrorCounts& errors() const noexcept { return _errors; }
    [[nodiscard]] const AttemptCounts& attempts() const noexcept { return _attempts; }
    /// Number of commands given to connections. An operation may need several.
    [[nodiscard]] std::uint64_t requests() const noexcept { return _requests; }
    [[nodiscard]] std::uint64_t begun() const noexcept { return _begun; }
    [[nodiscard]] std::uint64_t dropped() const noexcept { return _pacer.dropped(); }
    using DataChecks<Worker>::violation;
    using DataChecks<Worker>::violations;
    [[nodiscard]] std::int64_t ended_ns() const noexcept { return _ended_ns; }
    [[nodiscard]] std::int64_t worst_lag_ns() const noexcept { return _worst_lag_ns; }
    using SilentStores<Worker>::stores;
    /// Available when the thread has ended.
    [[nodiscard]] const ThreadLoad& load() const noexcept { return _load; }

    // ---- called by connections

    using SilentStores<Worker>::store_ready;

    /// The client's command was not sent.
    void not_sent(std::uint32_t index, std::int64_t now) {
        _clients[index].sent_ns = now;
        issue(index);
    }

    /// The client's unary call has failed, although its connection is not lost.
    void not_answered(std::uint32_t index, std::string_view detail, bool is_dead) {
        attempt_failed(_clients[index], index, "call_failed", detail,
                       {is_dead ? tikv::Proof::attempt_dead : tikv::Proof::nothing, tikv::Next::pause}, loop::now_ns());
    }

    void answered(std::uint32_t index, const kvproto::Answer& answer, std::int64_t now) {
        Client& client = _clients[index];
        const std::int64_t sent_ns = std::exchange(client.sent_ns, now);  // the next request is usually sent at once
        _times.answered(client.times, answer, sent_ns, now);
        if (answer.command == 0) {
            attempt_failed(client, index, "not_supported", "the store does not know this command",
                           {tikv::Proof::attempt_dead, tikv::Next::give_up}, now);
        } else if (answer.has_region_error) {
            region_error(client, index, answer, now);
        } else if (_plan.transactions.are_on) {
            _store_counts.answered(client.store_id, now - sent_ns);
            transaction_answered(client, index, answer, now);
        } else if (!answer.error.empty()) {
            const tikv::Meaning error = tikv::store_error(answer.error);
            attempt_failed(client, index, error.name, answer.error, error.verdict, now);
        } else {
            _store_counts.answered(client.store_id, now - sent_ns);
            succeeded(client, index, answer, now);
        }
    }

    void timestamp_arrived(std::uint32_t index, std::uint64_t turn, std::uint64_t timestamp, std::int64_t now) {
        if (Client& client = _clients[index]; client.turn == turn) {
            _times.waited_for_timestamp(client.times, client.sent_ns, now);
            continue_with(client, index, timestamp, now);
        }
    }

  private:
    friend class BatchParts<Worker>;
    friend class DataChecks<Worker>;
    friend class PessimisticLocks<Worker>;
    friend class RegionSearch<Worker>;
    friend class RequestQueue<Worker>;
    friend class RowReads<Worker>;
    friend class ServedCalls<Worker>;
    friend class SilentStores<Worker>;
    friend class Transactions<Worker>;

    static constexpr std::uint64_t kInbox = ~std::uint64_t{0};
    static constexpr std::uint64_t kCalls = kInbox - 1;
    static constexpr std::int64_t kLastNs = 2'000'000'000;  ///< time for the next commit in the background
    static constexpr std::uint64_t kMostDropped = 10'000;   ///< late operations that a client drops at a time

    struct Timer {
        std::int64_t at;
        std::uint32_t client;
        std::uint64_t turn;
        bool operator>(const Timer& other) const noexcept { return at > other.at; }
    };

    // ---- the loop

    /// The first pass: all clients begin their first operation.
    void begin_all() {
        const std::lock_guard lock(_counts_mutex);
        _running = _clients.size();
        for (std::uint32_t client = 0, all = static_cast<std::uint32_t>(_clients.size()); client < all; ++client) {
            take(client);
        }
        flush_all(loop::now_ns());
    }

    void pass() {
        wait_for_writer();
        const auto events = _reactor.wait(wake_at());
        const std::lock_guard lock(_counts_mutex);
        handle_events(events);
        const std::int64_t now = loop::now_ns();
        drain_lost(now);
        run_timers(now);
        check_responses(now);
        flush_all(now);
        return_calls();
    }

    /// Wait for the last commits in the background, as long as they make progress.
    void wait_for_helpers() {
        for (std::int64_t until = loop::now_ns() + kLastNs; helpers() != 0 && loop::now_ns() < until;) {
            const std::uint64_t before = helpers();
            pass();
            if (helpers() < before) {
                until = loop::now_ns() + kLastNs;
            }
        }
    }

    /// Send all queued requests.
    void flush_all(std::int64_t now) {
        send_queued();
        while (_links.flush()) {
            drain_lost(now);  // this may queue requests again
            send_queued();
        }
        if (_plan.transactions.are_on) {
            _timestamps.flush(now);
        }
    }

    void handle_events(std::span<const loop::Event> events) {
        for (const loop::Event& event : events) {
            if (event.data.u64 == kInbox) {
                take_inbox();
                take_lock_answers();
            } else if (event.data.u64 == kCalls) {
                take_calls();
            } else if (event.data.u64 >= Timestamps<Worker>::kFirstId) {
                _timestamps.socket_event(event.data.u64, event.events);
            } else {
                _links.socket_event(static_cast<std::uint32_t>(event.data.u64), event.events);
            }
        }
    }

    /// Wait while the queue of samples is full, unless the phase is ending.
    void wait_for_writer() const {
        while (_plan.samples != nullptr && _plan.samples->is_full() && !is_stopped(loop::now_ns())) {
            _plan.samples->wait_for_room();
        }
    }

    [[nodiscard]] std::int64_t wake_at() const noexcept {
        std::int64_t at = next_check_ns();
        const auto earlier = [&at](std::int64_t other) { at = std::min(at, other); };
        if (!_timers.empty()) {
            earlier(_timers.top().at);
        }
        if (_operations.oldest() != kNoClient) {
            earlier(_clients[_operations.oldest()].deadline_ns);
        }
        if (_plan.deadline_ns >= 0 && _waiting_due != 0) {
            earlier(_plan.deadline_ns);
        }
        if (_timestamps.next_try_ns() >= 0) {
            earlier(_timestamps.next_try_ns());
        }
        return at;
    }

    // ---- time

    void run_timers(std::int64_t now) {
        const bool forced = _shared.stop.load(std::memory_order_relaxed) == static_cast<int>(Stop::at_once);
        if (is_stopped(now) && !_told_stop) {
            _told_stop = true;
            end_waiting();
            if (_plan.calls != nullptr) {
                take_calls();  // the last rollbacks
            }
        }
        if (forced && !_told_forced) {
            _told_forced = true;
            interrupt_all(now);
        }
        while (!_timers.empty() && _timers.top().at <= now) {
            const Timer timer = _timers.top();
            _timers.pop();
            Client& client = _clients[timer.client];
            if (client.turn != timer.turn) {
                continue;
            }
            if (client.wait == Wait::due) {
                --_waiting_due;
                begin(timer.client, now);
            } else if (client.wait == Wait::pause && client.deadline_ns > now) {  // otherwise it times out below
                client.sent_ns = now;
                issue(timer.client);
            }
        }
        while (_operations.oldest() != kNoClient && _clients[_operations.oldest()].deadline_ns <= now) {
            timed_out(_operations.oldest(), now);
        }
    }

    /// Whether no new operation may begin.
    [[nodiscard]] bool is_stopped(std::int64_t now) const noexcept {
        return _shared.stop.load(std::memory_order_relaxed) != 0 ||
               (_plan.deadline_ns >= 0 && now >= _plan.deadline_ns);
    }

    void set_timer(Client& client, std::uint32_t index, std::int64_t at, Wait wait) {
        client.wait = wait;
        _timers.push({at, index, ++client.turn});
    }

    /// End all clients whose next operation is not due yet.
    void end_waiting() {
        for (std::uint32_t index = 0; index < _clients.size(); ++index) {
            if (_clients[index].wait == Wait::due) {
                --_waiting_due;
                never_begun(_clients[index]);
            }
        }
    }

    void interrupt_all(std::int64_t now) {
        for (std::uint32_t index = 0; index < _clients.size(); ++index) {
            Client& client = _clients[index];
            if (client.wait != Wait::nothing && client.wait != Wait::due && client.wait != Wait::parts) {
                abandon_attempt(client);
                finish(client, index, outcome_without_answer(client), "interrupted", {}, now);
            }
        }
    }

    void timed_out(std::uint32_t index, std::int64_t now) {
        Client& client = _clients[index];
        if (client.wait == Wait::parts) {
            for (const std::uint32_t part : std::vector(client.batch->parts)) {
                timed_out(part, now);
            }
            return;
        }
        explain_wait(client);
        const bool in_flight = client.wait == Wait::answer;
        if (in_flight) {
            _store_counts.failed(client.store_id, now - client.sent_ns);
            ask_again(whole_key(client));  // the Region may have a new leader
        }
        if (client.wait == Wait::timestamp) {
            _times.waited_for_timestamp(client.times, client.sent_ns, now);
        } else if (client.times.delayed_ns == 0) {
            _times.failed(client.times, client.sent_ns);
        }
        abandon_attempt(client);
        const std::string_view name = in_flight || client.last_error.empty() ? "timeout" : client.last_error;
        const std::string detail = in_flight || client.last_error.empty() ? std::string() : client.last_detail;
        finish(client, index, outcome_without_answer(client), name, detail, now);
    }

    /// Abandon the current attempt. If it was a write that may have been sent, it remains unknown whether it was
    /// applied.
    void abandon_attempt(Client& client) {
        if (client.wait == Wait::answer && _links.at(client.connection).abandon(client.slot)) {
            client.uncertain = client.uncertain || client.writes();
        }
    }

    [[nodiscard]] static Outcome outcome_without_answer(const Client& client) noexcept {
        return client.writes() && client.uncertain ? Outcome::unknown : Outcome::failed;
    }

    // ---- beginning operations

    void take(std::uint32_t index) {
        Client& client = _clients[index];
        for (std::uint64_t dropped = 0;; ++dropped) {
            const std::uint64_t number = _told_stop ? kNoCount : _shared.take();
            if (number == kNoCount) {
                client.wait = Wait::nothing;
                --_running;
                return;
            }
            draw(client, number);
            const std::int64_t now = loop::now_ns();
            std::int64_t start = now;
            if (_plan.paced && !is_stopped(now)) {
                client.intended_ns = _pacer.due_ns(number);
                // After many dropped operations, one begins, so that the pass ends.
                start = dropped < kMostDropped ? _pacer.start_ns(number, client.intended_ns, now) : client.intended_ns;
                if (start == pacing::kNever) {
                    drop_late(client, now);
                    continue;
                }
            }
            if (start <= now) {
                begin(index, now);
            } else {
                ++_waiting_due;
                set_timer(client, index, start, Wait::due);
            }
            return;
        }
    }

    void drop_late(const Client& client, std::int64_t now) {
        acknowledge_all(client, Outcome::failed);
        _recorder.record_dropped(_plan.recorded_kind(client.op), client.intended_ns, now);
        if (client.op.kind == OpKind::read_modify_write && client.batch == nullptr) {
            _inner.record_dropped(static_cast<std::size_t>(OpKind::read), client.intended_ns, now);
            _inner.record_dropped(static_cast<std::size_t>(OpKind::update), client.intended_ns, now);
        }
    }

    void begin(std::uint32_t index, std::int64_t now) {
        Client& client = _clients[index];
        if (is_stopped(now)) {
            never_begun(client);
            return;
        }
        ++_begun;
        client.times = {_plan.recorded_kind(client.op)};
        client.start_ns = client.sent_ns = now;
        if (_plan.paced) {
            _worst_lag_ns = std::max(_worst_lag_ns, now - client.intended_ns);
        }
        client.deadline_ns = now + _plan.timeout_ns;
        _operations.add(index);
        make_fresh(client);
        if (_plan.transactions.are_on) {
            begin_transaction(client, index);
        } else {
            begin_steps(client, index);
        }
    }

    /// Send the first requests of an operation.
    void begin_steps(Client& client, std::uint32_t index) {
        if (client.batch != nullptr) {
            begin_parts(client, index);
            return;
        }
        client.key.assign(_key_room.data(), _source.write_key(client.op.record, _key_room.data()));
        if (client.stage == Stage::scan) {
            client.key.insert(0, _plan.key_prefix);
        }
        issue(index);
    }

    void make_fresh(Client& client) const {
        client.stage = first_stage(client.op.kind);
        client.uncertain = false;
        client.read_ns = 0;
        client.attempts = 0;
        client.scanned = 0;
        client.last_error = {};
        client.last_detail.clear();
    }

    [[nodiscard]] Stage first_stage(OpKind kind) const noexcept {
        static constexpr Stage kFirst[kOpKinds] = {Stage::read, Stage::read_for_update, Stage::write, Stage::scan,
                                                   Stage::read, Stage::remove};
        return _source.spec().writes_blindly(kind) ? Stage::write : kFirst[static_cast<std::size_t>(kind)];
    }

    void never_begun(Client& client) {
        acknowledge_all(client, Outcome::failed);
        client.wait = Wait::nothing;
        ++client.turn;
        --_running;
    }

    void acknowledge(const Operation& op, bool is_there) {
        if (op.kind == OpKind::insert) {
            _source.acknowledge(_plan.domain, op, is_there);
        }
    }

    /// Like `acknowledge`, for each row of a batch.
    void acknowledge_all(const Client& client, Outcome outcome) {
        if (client.batch == nullptr) {
            acknowledge(client.op, outcome == Outcome::ok);
            return;
        }
        for (std::size_t i = 0; i < client.batch->count; ++i) {
            const BatchRow& row = client.batch->rows[i];
            acknowledge(row.op, outcome != Outcome::failed && row.outcome == Outcome::ok);
        }
    }

    // ---- requests

    /// The client's key with the table's prefix. `room` stores it if necessary.
    [[nodiscard]] std::string_view whole_key(const Client& client, std::string& room) const {
        return client.stage == Stage::scan || _plan.key_prefix.empty()
                   ? client.key
                   : room.assign(_plan.key_prefix).append(client.key);
    }
    /// The same, valid until the next call.
    [[nodiscard]] std::string_view whole_key(const Client& client) { return whole_key(client, _whole_key); }

    // ---- answers

    /// Whether the client's request may be sent again although an earlier attempt may have been applied.
    [[nodiscard]] bool may_send_twice(const Client& client) const noexcept {
        return !client.writes() || _plan.transactions.are_on ||
               (_plan.repeats_writes && client.op.kind == OpKind::insert);
    }

    void attempt_failed(Client& client, std::uint32_t index, std::string_view name, std::string_view detail,
                        tikv::Verdict verdict, std::int64_t now, std::uint64_t named_ms = 0) {
        _attempts.add(name);
        if (client.wait != Wait::region) {  // otherwise PD does not know the store
            _store_counts.failed(client.store_id, client.wait == Wait::answer ? now - client.sent_ns : 0);
        }
        _times.failed(client.times, client.sent_ns);
        client.last_error = name;
        client.last_detail = detail;
        if (client.writes() && verdict.proof == tikv::Proof::nothing) {
            client.uncertain = true;
        }
        if (verdict.next == tikv::Next::give_up || (client.uncertain && !may_send_twice(client))) {
            const bool certain = !client.writes() || !client.uncertain || verdict.proof == tikv::Proof::request_refused;
            finish(client, index, certain ? Outcome::failed : Outcome::unknown, name, detail, now);
            return;
        }
        if (verdict.next == tikv::Next::at_once) {
            client.sent_ns = now;
            issue(index);
            return;
        }
        if (verdict.next == tikv::Next::relocate) {
            _shared.regions.forget(whole_key(client), client.revision);
        }
        const std::uint32_t number = std::max<std::uint32_t>(client.attempts, 1);
        const std::int64_t pause = verdict.next == tikv::Next::long_pause
                                       ? tikv::busy_pause_ns(named_ms, number, _chance.next())
                                       : tikv::pause_ns(tikv::Pause::region, number, _chance.next());
        set_timer(client, index, std::min(now + pause, client.deadline_ns), Wait::pause);
    }

    void succeeded(Client& client, std::uint32_t index, const kvproto::Answer& answer, std::int64_t now) {
        if (client.call != nullptr) {
            return call_answered(client, index, answer, now);
        }
        if (client.is_part() && !client.writes()) {
            return part_read(client, index, answer, now);
        }
        switch (client.stage) {
            case Stage::read:
            case Stage::read_for_update:
                return read_done(client, index, answer, now);
            case Stage::scan:
                return scan_done(client, index, answer, now);
            default:  // a raw write
                _links.at(client.connection).write_succeeded(now);
                return finish(client, index, Outcome::ok, {}, {}, now);
        }
    }

    void next_stage(Client& client, std::uint32_t index, Stage stage) {
        client.stage = stage;
        client.attempts = 0;
        issue(index);
    }

    void finish(Client& client, std::uint32_t index, Outcome outcome, std::string_view error, std::string_view detail,
                std::int64_t now) {
        if (client.is_part()) {
            part_done(client, index, outcome, error, detail, now);
            return;
        }
        if (_plan.transactions.are_on && !is_over(client, index, outcome, error, detail, now)) {
            return;
        }
        _times.end_delay(client.times, now);
        if (client.call != nullptr) {
            return call_ended(client, index, outcome, error, detail);
        }
        const std::uint8_t kind = _plan.recorded_kind(client.op);
        _recorder.record(kind, static_cast<std::size_t>(outcome), client.intended_ns, client.start_ns, now);
        if (client.op.kind == OpKind::read_modify_write && client.batch == nullptr) {
            record_inner(client, static_cast<std::size_t>(outcome), now);
        }
        _ended_ns = now;
        _operations.remove(index);
        if (outcome == Outcome::failed || outcome == Outcome::unknown) {
            _errors.add(kind, static_cast<int>(outcome), error, detail);
        }
        acknowledge_all(client, outcome);
        log_writes(client, outcome);
        client.wait = Wait::nothing;
        ++client.turn;
        take(index);
    }

    void record_inner(const Client& client, std::size_t outcome, std::int64_t now) {
        constexpr auto kRead = static_cast<std::size_t>(OpKind::read);
        constexpr auto kUpdate = static_cast<std::size_t>(OpKind::update);
        if (client.read_ns == 0) {
            _inner.record(kRead, outcome, client.intended_ns, client.start_ns, now);
            return;
        }
        constexpr auto kOk = static_cast<std::size_t>(Outcome::ok);
        _inner.record(kRead, kOk, client.intended_ns, client.start_ns, client.read_ns);
        _inner.record(kUpdate, outcome, client.intended_ns, client.read_ns, now);
    }

    Shared& _shared;
    const Plan& _plan;
    std::uint32_t _number;
    OperationSource _source;
    Pacer _pacer;
    CommandWriter _writer;
    TransactionWriter _transaction_writer;
    Clients _clients;  ///< followed by the parts of batches, and by those that commit in the background
    RunningOperations _operations;
    std::uint64_t _running = 0;
    tikv::RegionReader _regions;
    loop::Reactor _reactor;
    std::mutex _counts_mutex;
    Recorder _recorder;
    Recorder _inner;
    SplitMix64 _chance;
    Connections<Worker> _links;
    Timestamps<Worker> _timestamps;  ///< only used by transactions, like `_transaction_writer`
    std::vector<char> _key_room;
    std::string _whole_key;
    std::priority_queue<Timer, std::vector<Timer>, std::greater<>> _timers;
    std::uint64_t _waiting_due = 0;
    bool _told_stop = false;
    bool _told_forced = false;
    StoreCounts _store_counts;
    TimeSums _times;
    KeySample _key_sample{_number};
    tikv::FollowerReads _followers{_shared.regions, _plan.replica_read == ReplicaRead::mixed};
    ErrorCounts _errors;
    AttemptCounts _attempts;
    std::uint64_t _requests = 0;
    std::uint64_t _begun = 0;
    std::int64_t _ended_ns = 0;
    std::int64_t _worst_lag_ns = 0;
    ThreadLoad _load;
};

}  // namespace ycsbpy::engine
