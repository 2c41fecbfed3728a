// The database-independent event loop of one engine thread. Each client takes an operation, waits until it is due, runs
// it under a timeout, and records its outcome.
//
// A client generates its operation, or takes it from the queue that Python fills. On the hot path, threads share only
// the operation counter or that queue. Other threads read results between passes of the loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <queue>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "common/phase/batch_rows.hpp"
#include "common/phase/loop_thread.hpp"
#include "common/phase/operation_queue.hpp"
#include "common/phase/read_batch_size.hpp"
#include "common/phase/running_operations.hpp"
#include "common/phase/spare_clients.hpp"
#include "common/phase/turn_gate.hpp"
#include "common/recording/samples.hpp"
#include "network/loop/reactor.hpp"
#include "network/loop/thread_clock.hpp"

namespace ycsbpy::engine {

/// The event loop that runs many simulated database clients on one thread.
///
/// This base class schedules, times and records operations. A subclass for each database does the network I/O.
///
/// Template parameters:
///
/// - `Worker`: the subclass (CRTP).
/// - `Client`: one client's state. Derive it from `ClientStateBase`, and add an enum field `wait` for what the client
///   is waiting for. The enum needs the values `nothing` and `due` (waiting to start an operation).
/// - `Shared`: the state shared by all threads. Derive it from `SharedPhaseState`, and add a field `plan` with the
///   benchmark's settings.
///
/// The subclass must implement:
///
/// - `begin_operation`: send the first request, and call `end_operation` later, with the client's `returned` set.
/// - `on_operation_timeout`: end the operation, or restart its timeout.
/// - `abort_operation`: end the operation.
/// - `process_events_and_timers`: handle I/O events, call `run_timers`, and send. If the operation queue woke the loop
///   (`kQueueEventId`), also call `clear_wakeup_notifications`.
/// - `flush_all`: send buffered requests.
/// - `next_poll_ns`: return the latest time for the next loop iteration.
/// - `shut_down`: close the connections.
template <class Worker, class Client, class Shared>
class ClientLoop : public LoopThread {
  public:
    void run() final {
        const std::int64_t began = loop::now_ns();
        _stopwatch.set_running(_plan.turns == nullptr);
        start_all_clients();
        self().on_phase_start();
        while (self().has_work()) {
            self().run_one_iteration();
        }
        self().shut_down();
        _stopwatch.set_running(false);
        const std::int64_t lifetime_ns = _plan.turns == nullptr ? loop::now_ns() - began : _plan.turns->open_ns();
        const std::lock_guard lock(_counts_mutex);
        _load = {lifetime_ns, _stopwatch.times().cpu_ns, _stopwatch.times().waited_ns};
    }

  protected:
    using Wait = decltype(Client::wait);

    static constexpr std::uint64_t kQueueEventId = ~std::uint64_t{0} - 2;

    ClientLoop(Shared& shared, std::uint32_t number, const OperationSource& source, std::uint64_t clients)
        : LoopThread(shared, shared.plan),
          _shared(shared),
          _plan(shared.plan),
          _number(number),
          _source(source),
          _clients(shared.plan.max_clients == 0 ? clients : 1),
          _operations(_clients),
          _key_buffer(source.key_buffer_size()),
          _read_batch_size(shared.plan) {
        for (std::size_t i = 0; i < _clients.size(); ++i) {
            _clients[i].batch = new_batch_if_needed();
        }
        _client_count = _clients.size();
        if (_plan.max_clients != 0) {
            _spare.creatable = (_plan.max_clients - 1 - number) / _plan.threads;
        }
        if (_plan.queue != nullptr) {
            _queue = &_plan.queue->add_reader(_clients.size());
            _reactor.add(_queue->waker().fd(), loop::kReadable, kQueueEventId);
        }
    }

    // ---- hooks that a worker may override

    void on_phase_start() {}
    /// Called for each client that is created after the thread has started.
    void prepare_client(Client&) {}
    [[nodiscard]] std::span<const loop::Event> wait_for_events(std::int64_t until) { return _reactor.wait(until); }
    [[nodiscard]] bool has_work() const noexcept { return _running != 0; }
    /// Called after the rows of a batch are generated, before the batch is timed.
    static void on_row_batch_generated(Batch&) {}
    /// Called once when the phase stops starting new operations.
    void on_phase_stop() {}
    /// Called when a timer that the worker set with `set_timer` expires.
    void on_timer(Client&, std::uint32_t, std::int64_t) {}

    // ---- the loop

    /// A worker must override this and `has_work` if other threads advance its clients.
    void run_one_iteration() {
        wait_if_latency_log_full();
        const auto events = self().wait_for_events(next_wakeup_ns());
        const std::lock_guard lock(_counts_mutex);
        self().process_events_and_timers(events);
    }

    /// Apply backpressure: block while too many latency samples are waiting to be written out. Returns early if the
    /// benchmark is stopping.
    void wait_if_latency_log_full() const {
        while (_plan.samples != nullptr && _plan.samples->is_full() && !is_stopped(loop::now_ns())) {
            _plan.samples->wait_while_queue_is_full();
        }
    }

    [[nodiscard]] std::int64_t next_wakeup_ns() noexcept {
        std::int64_t at = has_clients_to_resume() || _spare.should_start_one() ? 0 : self().next_poll_ns();
        const auto earlier = [&at](std::int64_t other) { at = std::min(at, other); };
        if (!_timers.empty()) {
            earlier(_timers.top().at);
        }
        if (_operations.oldest_client_index() != kNoClient) {
            earlier(_clients[_operations.oldest_client_index()].deadline_ns);
        }
        if (_plan.deadline_ns >= 0 && _clients_waiting_to_start != 0) {
            earlier(_plan.deadline_ns);
        }
        return at;
    }

    void clear_wakeup_notifications() const noexcept { _queue->waker().clear_notifications(); }

    void run_timers(std::int64_t now) {
        const bool forced = _shared.stop.load(std::memory_order_relaxed) == static_cast<int>(Stop::at_once);
        if (is_stopped(now) && !_is_stopping) {
            _is_stopping = true;
            end_waiting_clients();
            self().on_phase_stop();
        }
        if (forced && !_is_force_stopping) {
            _is_force_stopping = true;
            interrupt_running_operations(now);
        }
        if (_plan.turns != nullptr) [[unlikely]] {
            follow_turns(now);
        }
        if (has_clients_to_resume()) {
            resume_waiting_clients();
        }
        while (!_timers.empty() && _timers.top().at <= now) {
            const Timer timer = _timers.top();
            _timers.pop();
            Client& client = _clients[timer.client];
            if (client.turn != timer.turn) {
                continue;
            }
            if (client.wait == Wait::due) {
                --_clients_waiting_to_start;
                _spare.on_wait_ended(timer.client);
                start_due_operation(timer.client, now);
            } else {
                self().on_timer(client, timer.client, now);
            }
        }
        while (_operations.oldest_client_index() != kNoClient &&
               _clients[_operations.oldest_client_index()].deadline_ns <= now) {
            self().on_operation_timeout(_operations.oldest_client_index(), now);
        }
        if (_spare.should_start_one()) [[unlikely]] {
            start_spare_clients();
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

    /// Restart the timeout of a running operation.
    void restart_operation_timeout(Client& client, std::uint32_t index, std::int64_t now) noexcept {
        _operations.remove(index);
        client.deadline_ns = now + _plan.timeout_ns;
        _operations.add(index);
    }

    /// Finish a client's operation: record its outcome and start the client's next operation. During a load, an
    /// operation that failed with a transient error is scheduled for a retry instead.
    void end_operation(Client& client, std::uint32_t index, Outcome outcome, std::string_view error,
                       std::string_view detail, std::int64_t now) {
        _operations.remove(index);
        if (outcome < Outcome::failed) [[likely]] {
            _has_succeeded = true;
        } else if (should_retry(client, outcome, error, now)) {
            return schedule_retry(client, index, outcome, error, detail, now);
        }
        record_outcome(client, outcome, error, detail, now);
        if (_plan.turns != nullptr) [[unlikely]] {
            _plan.turns->finish(now);
        }
        client.wait = Wait::nothing;
        ++client.turn;
        if (_plan.max_clients != 0) [[unlikely]] {
            return continue_or_become_spare(index, now);
        }
        schedule_next_operation(index);
    }

    Shared& _shared;
    const decltype(Shared::plan)& _plan;
    std::uint32_t _number;
    OperationSource _source;
    ClientList<Client> _clients;
    RunningOperations<Client> _operations;
    std::uint64_t _running = 0;
    loop::Reactor _reactor;
    std::vector<char> _key_buffer;
    ReadBatchSize _read_batch_size;
    bool _is_stopping = false;
    bool _is_force_stopping = false;

  private:
    static constexpr std::uint64_t kMaxConsecutiveDrops = 10'000;  ///< late operations that a client may drop in a row
    static constexpr int kMaxSpareStartsPerPass = 256;  ///< so that a thread that is behind still reads responses

    struct Timer {
        std::int64_t at;
        std::uint32_t client;
        std::uint64_t turn;
        bool operator>(const Timer& other) const noexcept { return at > other.at; }
    };

    [[nodiscard]] Worker& self() noexcept { return static_cast<Worker&>(*this); }

    /// Whether each row of a batch is an operation of its own; see `PhasePlan::reads_per_batch`.
    [[nodiscard]] bool batches_reads() const noexcept { return _plan.reads_per_batch != 1; }

    [[nodiscard]] std::uint8_t recorded_kind(const Client& client) const noexcept {
        return client.scenario_kind != 0 ? client.scenario_kind : _plan.latency_histogram_index(client.op);
    }

    [[nodiscard]] std::shared_ptr<Batch> new_batch_if_needed() const {
        return _plan.batch_size > 1 || batches_reads() ? std::make_shared<Batch>() : nullptr;
    }

    /// Let each client take its first operation, and send the resulting requests.
    void start_all_clients() {
        const std::lock_guard lock(_counts_mutex);
        _running = _clients.size();
        for (std::uint32_t client = 0, all = static_cast<std::uint32_t>(_clients.size()); client < all; ++client) {
            schedule_next_operation(client);
        }
        self().flush_all(loop::now_ns());
    }

    /// End all clients that wait to begin their next operation.
    void end_waiting_clients() {
        for (std::uint32_t index = 0; index < _clients.size(); ++index) {
            if (_clients[index].wait == Wait::due) {
                --_clients_waiting_to_start;
                end_unstarted_client(_clients[index]);
            }
        }
    }

    void interrupt_running_operations(std::int64_t now) {
        for (std::uint32_t index = 0; index < _clients.size(); ++index) {
            Client& client = _clients[index];
            if (client.wait != Wait::nothing && client.wait != Wait::due) {
                self().abort_operation(client, index, now);
            }
        }
    }

    // ---- the turns of an interleaved sweep

    [[gnu::noinline]] void wait_for_next_turn(std::uint32_t index) {
        suspend_client(_clients[index]);
        _waiting_for_turn.push_back(index);
    }

    /// During a turn, measure this thread's load, and start the clients that have waited.
    [[gnu::noinline]] void follow_turns(std::int64_t now) {
        const bool is_open = _plan.turns->is_open(now) && !_is_stopping;
        _stopwatch.set_running(is_open);
        if (!is_open) {
            return;
        }
        for (const std::uint32_t index : std::exchange(_waiting_for_turn, {})) {
            --_clients_waiting_to_start;
            start_due_operation(index, loop::now_ns());
        }
    }

    // ---- clients on demand

    /// Give each operation that is due a client, until one client has to wait for its operation.
    [[gnu::noinline]] void start_spare_clients() {
        for (int started = 0; started < kMaxSpareStartsPerPass && _spare.should_start_one(); ++started) {
            if (_spare.idle.empty()) {
                create_spare_client();
            }
            const std::uint32_t index = _spare.idle.back();
            _spare.idle.pop_back();
            ++_running;
            schedule_next_operation(index);
        }
    }

    void create_spare_client() {
        const auto index = static_cast<std::uint32_t>(_clients.size());
        _clients.add();
        _clients[index].batch = new_batch_if_needed();
        self().prepare_client(_clients[index]);
        if (_queue != nullptr) {
            _queue->set_client_count(_clients.size());
        }
        --_spare.creatable;
        ++_client_count;
        _spare.idle.push_back(index);
    }

    /// Let a client whose operation has ended take the next one, unless another client already waits for that.
    [[gnu::noinline]] void continue_or_become_spare(std::uint32_t index, std::int64_t now) {
        if (_spare.next == kNoClient) {
            _has_lacked_clients = _has_lacked_clients || (_spare.is_exhausted() && is_operation_overdue(now));
            return schedule_next_operation(index);
        }
        if (_queue != nullptr) {
            _queue->finish_operation(index);
        }
        --_running;
        _spare.idle.push_back(index);
    }

    /// Whether an operation that no client has taken was due before `now`. Python's queue does not tell, so then it is
    /// assumed.
    [[nodiscard]] bool is_operation_overdue(std::int64_t now) {
        if (_queue != nullptr) {
            return _begun < _plan.planned_operation_count();
        }
        const std::uint64_t taken = _shared.next.load(std::memory_order_relaxed);
        const std::int64_t until = _plan.deadline_ns < 0 ? now : std::min(now, _plan.deadline_ns);
        return taken < _plan.planned_operation_count() && _pacer.due_ns(_plan.shard + taken * _plan.shards) < until;
    }

    // ---- beginning operations

    /// Generate the client's next operation. All rows of a batch get the operation kind of the first row.
    void generate_operation(Client& client, std::uint64_t number) {
        if (client.batch == nullptr) {
            _source.generate(_plan.phase, number, client.op);
            return;
        }
        Batch& batch = *client.batch;
        const std::uint64_t first = number * _plan.batch_size;
        batch.begin(static_cast<std::size_t>(std::min(_plan.batch_size, _plan.max_operations - first)));
        _source.generate(_plan.phase, first, batch.rows[0].op);
        client.op = batch.rows[0].op;
        for (std::size_t i = 0; i < batch.count; ++i) {
            BatchRow& row = batch.rows[i];
            if (i != 0) {
                _source.generate_operation_with_type(client.op.kind, _plan.phase, first + i, row.op);
            }
            row.key.assign(_key_buffer.data(), _source.format_key_into(row.op.record, _key_buffer.data()));
        }
        self().on_row_batch_generated(batch);
    }

    /// Claim several reads, and generate them as the client's batch. If none is left, end the client and return false.
    [[nodiscard, gnu::noinline]] bool generate_next_reads(Client& client, QueuedOperationInfo& head) {
        Batch& batch = *client.batch;
        const std::uint64_t wanted = _read_batch_size.next(batch.count, loop::now_ns() - client.start_ns);
        const auto claimed = _shared.claim_operations(wanted);
        if (_is_stopping || claimed.count == 0) {
            end_client(client);
            return false;
        }
        head.number = claimed.first_number;
        batch.begin(static_cast<std::size_t>(claimed.count));
        for (std::size_t i = 0; i < batch.count; ++i) {
            BatchRow& row = batch.rows[i];
            _source.generate(_plan.phase, claimed.first_number + i * _plan.shards, row.op);
            row.key.assign(_key_buffer.data(), _source.format_key_into(row.op.record, _key_buffer.data()));
        }
        client.op = batch.rows[0].op;
        self().on_row_batch_generated(batch);
        return true;
    }

    /// Claim and generate the next operation. If none is left, end the client and return false.
    [[nodiscard]] bool generate_next_operation(Client& client, QueuedOperationInfo& head) {
        if (batches_reads()) [[unlikely]] {
            return generate_next_reads(client, head);
        }
        head.number = _is_stopping ? kNoCount : _shared.claim_operation_number();
        if (head.number == kNoCount) {
            end_client(client);
            return false;
        }
        generate_operation(client, head.number);
        return true;
    }

    /// Give the client the next operation that Python has generated. Returns false if the queue has none; the client is
    /// then suspended until more arrive, or ended if the phase is over.
    [[nodiscard, gnu::noinline]] bool dequeue_next_operation(Client& client, std::uint32_t index,
                                                             QueuedOperationInfo& head) {
        using TakeResult = OperationQueue::TakeResult;
        const bool has_stopped = _is_stopping || _shared.stop.load(std::memory_order_relaxed) != 0;
        const TakeResult taken = has_stopped ? TakeResult::none_left : _queue->take(client, index, head);
        if (taken == TakeResult::none_left) {
            end_client(client);
        } else if (taken == TakeResult::none_yet) {
            suspend_client(client);
            _idle.push_back(index);
            _spare.next = index;
        } else if (client.batch != nullptr) {
            self().on_row_batch_generated(*client.batch);
        }
        return taken == TakeResult::one;
    }

    void end_client(Client& client) noexcept {
        _spare.are_operations_left = false;
        client.wait = Wait::nothing;
        --_running;
    }

    /// Suspend a client until the operation queue or the next turn wakes it.
    void suspend_client(Client& client) noexcept {
        client.wait = Wait::due;
        ++client.turn;
        ++_clients_waiting_to_start;
    }

    [[nodiscard]] bool has_clients_to_resume() const noexcept {
        return _queue != nullptr && _queue->has_clients_to_resume();
    }

    /// Resume the clients that waited for an earlier operation on their key, or for Python to fill the queue.
    [[gnu::noinline]] void resume_waiting_clients() {
        const std::vector<std::uint32_t> unblocked = _queue->take_unblocked();
        if (_is_stopping) {  // `end_waiting_clients` has ended these clients
            return;
        }
        for (const std::uint32_t index : unblocked) {
            --_clients_waiting_to_start;
            start_due_operation(index, loop::now_ns());
        }
        for (std::size_t left = _idle.size(); left != 0 && _idle.size() == left; --left) {  // until the queue is empty
            const std::uint32_t index = _idle.back();
            _idle.pop_back();
            --_clients_waiting_to_start;
            _spare.on_wait_ended(index);
            schedule_next_operation(index);
        }
    }

    [[nodiscard]] bool uses_trace_timestamps() const noexcept {
        return _queue != nullptr && _plan.queue->has_due_times();
    }

    [[nodiscard]] std::int64_t operation_start_ns(const QueuedOperationInfo& head, std::int64_t due, std::int64_t now) {
        if (uses_trace_timestamps()) {
            return _pacer.adjusted_start_time_ns([&head] { return head.gap_ns; }, due, now);
        }
        return _pacer.operation_start_ns(head.number, due, now);
    }

    void schedule_next_operation(std::uint32_t index) {
        Client& client = _clients[index];
        QueuedOperationInfo head;
        for (std::uint64_t dropped = 0;; ++dropped) {
            if (!(_queue == nullptr ? generate_next_operation(client, head)
                                    : dequeue_next_operation(client, index, head))) {
                return;
            }
            const std::int64_t now = loop::now_ns();
            std::int64_t start = now;
            if (_plan.paced && !is_stopped(now)) {
                client.intended_ns =
                    uses_trace_timestamps() ? _plan.origin_ns + head.due_ns : _pacer.due_ns(head.number);
                // After many drops in a row, start the operation anyway, so that this loop ends.
                start = dropped < kMaxConsecutiveDrops ? operation_start_ns(head, client.intended_ns, now)
                                                       : client.intended_ns;
                if (start == pacing::kNever) {
                    drop_late_operation(client, now);
                    continue;
                }
            }
            if (start <= now) {
                start_due_operation(index, now);
            } else {
                ++_clients_waiting_to_start;
                set_timer(client, index, start, Wait::due);
                _spare.next = index;
            }
            return;
        }
    }

    void drop_late_operation(const Client& client, std::int64_t now) {
        acknowledge_inserts(client, Outcome::failed);
        _recorder.record_unsent_operation(recorded_kind(client), client.intended_ns, now);
        if (client.op.kind == OpKind::read_modify_write && client.batch == nullptr) {
            _inner.record_unsent_operation(std::to_underlying(OpKind::read), client.intended_ns, now);
            _inner.record_unsent_operation(std::to_underlying(OpKind::update), client.intended_ns, now);
        }
    }

    void start_due_operation(std::uint32_t index, std::int64_t now) {
        Client& client = _clients[index];
        if (is_stopped(now)) {
            end_unstarted_client(client);
            return;
        }
        if (_queue != nullptr && _queue->must_wait(index)) {
            suspend_client(client);
            return;
        }
        if (client.failed_attempts == nullptr) [[likely]] {
            if (_plan.turns != nullptr && !_plan.turns->try_begin(now)) [[unlikely]] {
                return wait_for_next_turn(index);
            }
            _begun += batches_reads() ? client.batch->count : 1;
            if (_plan.paced) {
                _worst_lag_ns = std::max(_worst_lag_ns, now - client.intended_ns);
            }
        } else if (client.batch != nullptr) {
            client.batch->begin(client.batch->count);
        }
        client.returned = {};
        client.start_ns = now;
        client.deadline_ns = now + _plan.timeout_ns;
        _operations.add(index);
        self().begin_operation(client, index, now);
    }

    /// Shut down a waiting client because the phase has stopped. If the client was waiting to retry an operation, the
    /// last failure is recorded as that operation's outcome.
    void end_unstarted_client(Client& client) {
        if (const auto failed = client.failed_attempts) {
            record_outcome(client, failed->outcome, failed->error, failed->detail, loop::now_ns());
        } else {
            acknowledge_inserts(client, Outcome::failed);
        }
        ++client.turn;
        end_client(client);
    }

    // ---- ending operations

    /// Whether to retry an operation after an error. Only transient errors are retried.
    ///
    /// If the operation may already have been applied, it is retried only if it is an insert: a repeated insert just
    /// overwrites the record with the same data.
    [[nodiscard]] bool should_retry(const Client& client, Outcome outcome, std::string_view error,
                                    std::int64_t now) const {
        const auto& transient = _has_succeeded ? _plan.transient : _plan.transient_from_start;
        return !_plan.backoff_delays_ns.empty() && !is_stopped(now) &&
               (outcome == Outcome::failed || client.op.kind == OpKind::insert) &&
               std::find(transient.begin(), transient.end(), error) != transient.end();
    }

    /// Record a failed attempt, and schedule the retry after a backoff with jitter.
    [[gnu::noinline]] void schedule_retry(Client& client, std::uint32_t index, Outcome outcome, std::string_view error,
                                          std::string_view detail, std::int64_t now) {
        if (client.failed_attempts == nullptr) {
            client.failed_attempts = std::make_shared<FailedAttempts>();
            client.failed_attempts->first_start_ns = client.start_ns;
        }
        FailedAttempts& failed = *client.failed_attempts;
        failed.outcome = std::max(failed.outcome, outcome);
        failed.error = error;
        failed.detail = detail;
        _attempts.add(error);
        const std::int64_t pause_ns =
            _plan.backoff_delays_ns[std::min(failed.count++, _plan.backoff_delays_ns.size() - 1)];
        const auto percent = static_cast<std::int64_t>(80 + mix64(static_cast<std::uint64_t>(now) + index) % 41);
        ++_clients_waiting_to_start;
        set_timer(client, index, now + 1 + pause_ns * percent / 100, Wait::due);  // never within this pass
    }

    void record_outcome(Client& client, Outcome outcome, std::string_view error, std::string_view detail,
                        std::int64_t now) {
        if (client.failed_attempts != nullptr) [[unlikely]] {
            client.start_ns = client.failed_attempts->first_start_ns;
            outcome = outcome == Outcome::failed ? client.failed_attempts->outcome : outcome;
            client.failed_attempts.reset();
        }
        if (outcome == Outcome::ok || batches_reads()) [[likely]] {
            _returned += client.returned;
        }
        if (batches_reads()) [[unlikely]] {
            return record_each_read(client, outcome, error, detail, now);
        }
        const std::uint8_t kind = recorded_kind(client);
        _recorder.record(kind, static_cast<std::size_t>(outcome), client.intended_ns, client.start_ns, now);
        if (client.op.kind == OpKind::read_modify_write && client.batch == nullptr) {
            record_read_and_update_latencies(client, static_cast<std::size_t>(outcome), now);
        }
        _ended_ns = now;
        if (outcome == Outcome::failed || outcome == Outcome::unknown) {
            _errors.add(kind, static_cast<int>(outcome), error, detail);
        }
        acknowledge_inserts(client, outcome);
    }

    /// Record each read of a batch as an operation, with its own outcome and error, and the latency of the batch.
    [[gnu::noinline]] void record_each_read(const Client& client, Outcome outcome, std::string_view error,
                                            std::string_view detail, std::int64_t now) {
        const Batch& batch = *client.batch;
        const bool has_failed_unsent = outcome != batch.combined_outcome(false);  // for example, without a timestamp
        for (const BatchRow& row : std::span(batch.rows.data(), batch.count)) {
            const std::uint8_t kind = _plan.latency_histogram_index(row.op);
            const Outcome ended = has_failed_unsent ? outcome : row.outcome;
            _recorder.record(kind, static_cast<std::size_t>(ended), client.intended_ns, client.start_ns, now);
            if (has_failed_unsent) {
                _errors.add(kind, static_cast<int>(ended), error, detail);
            } else if (ended >= Outcome::failed) {
                _errors.add(kind, static_cast<int>(ended), row.error, row.detail);
            }
        }
        _ended_ns = now;
    }

    void report_insert_to_generator(const Operation& op, bool was_inserted) {
        if (op.kind == OpKind::insert && !op.is_external) {
            _source.report_insert_result(_plan.phase, op, was_inserted);
        }
    }

    /// Tell the key generator which of the client's inserts succeeded, so that later reads choose only existing
    /// records.
    void acknowledge_inserts(const Client& client, Outcome outcome) {
        if (client.batch == nullptr) {
            report_insert_to_generator(client.op, outcome == Outcome::ok);
            return;
        }
        for (std::size_t i = 0; i < client.batch->count; ++i) {
            const BatchRow& row = client.batch->rows[i];
            report_insert_to_generator(row.op, outcome != Outcome::failed && row.outcome == Outcome::ok);
        }
    }

    void record_read_and_update_latencies(const Client& client, std::size_t outcome, std::int64_t now) {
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

    std::priority_queue<Timer, std::vector<Timer>, std::greater<>> _timers;
    std::uint64_t _clients_waiting_to_start = 0;
    SpareClients _spare;  ///< stays exhausted unless the plan has `max_clients`
    bool _has_succeeded = false;
    OperationQueue::Reader* _queue = nullptr;  ///< null if the engine generates the operations
    std::vector<std::uint32_t> _idle;          ///< clients that wait for Python to fill the queue
    std::vector<std::uint32_t> _waiting_for_turn;
    loop::ThreadStopwatch _stopwatch;
};

}  // namespace ycsbpy::engine
