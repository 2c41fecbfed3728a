// The client loop for a group of goroutines.
//
// A goroutine calls `exchange` with the reply to its last call. That runs the client loop's next step on the
// goroutine's own thread, under the loop's lock, and returns the next call. If none is due, the goroutine goes idle
// in Go, where waiting is cheap. The loop's thread only keeps the timers, and wakes idle goroutines through a pipe.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <limits>
#include <mutex>
#include <span>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "common/phase/client_loop.hpp"
#include "go/call_codec.hpp"
#include "go/go_engine.hpp"
#include "servers/worker/server_client.hpp"

namespace ycsbpy::go {

class GoroutineLoop;

struct Goroutine : servers::Client {
    GoroutineLoop* owner = nullptr;
    servers::SendBuffer encoded_call;
    bool is_awake = false;  ///< whether the goroutine will call `exchange` without being woken
};

class SharedByLoops final : public engine::SharedPhaseState {
  public:
    explicit SharedByLoops(const GoPhasePlan& given) : SharedPhaseState(given), plan(given), wakers(given.threads) {}

    GoPhasePlan plan;
    std::vector<loop::Waker> wakers;

  private:
    void wake_threads() noexcept override {
        for (const loop::Waker& waker : wakers) {
            waker.notify();
        }
    }
};

class GoroutineLoop final : public engine::ClientLoop<GoroutineLoop, Goroutine, SharedByLoops> {
  public:
    GoroutineLoop(SharedByLoops& shared, std::uint32_t number, const OperationSource& source, std::uint64_t clients,
                  servers::QueryCallback classify_error)
        : ClientLoop(shared, number, source, clients),
          _context(_source, _violations, std::move(classify_error)),
          _codec(_source, _plan.batch_size > 1, _plan.are_empty_reads_misses),
          _waker(shared.wakers[number]) {
        _reactor.add(_waker.fd(), loop::kReadable, 0);
        for (std::uint32_t index = 0; index < clients; ++index) {
            _clients[index].owner = this;
            _clients[index].call.client = index;
        }
    }

    void connect(std::int64_t) override {}

    [[nodiscard]] std::uint64_t empty_read_count() const noexcept { return _codec.empty_read_count(); }

    [[nodiscard]] bool has_awake_goroutines() {
        const std::lock_guard lock(_counts_mutex);
        return _awake != 0;
    }

  private:
    friend ClientLoop;

    /// The message that wakes a goroutine. It has the layout of `ycsbpy_wakeup` in bridge.go.
    struct Wakeup {
        const char* (*exchange)(Goroutine*, const char*, std::size_t) noexcept;
        Goroutine* client;
        std::uint64_t goroutine;
    };

    static constexpr std::int64_t kMaxSleepNs = 1'000'000'000;

    // ---- on a goroutine's thread

    /// Take a reply, which is empty after a wake-up. Returns the next call, or null if the goroutine must go idle.
    static const char* exchange(Goroutine* client, const char* reply, std::size_t size) noexcept {
        const std::int64_t now = loop::now_ns();  // before the lock, so that no latency includes a wait for it
        GoroutineLoop& owner = *client->owner;
        if (!owner.is_stopped(now)) {  // an abandoned call may outlive the log
            owner.wait_if_latency_log_full();
        }
        const std::lock_guard lock(owner._counts_mutex);
        try {
            if (owner.advance(*client, {reply, size}, now)) {
                return client->encoded_call.at(0);
            }
        } catch (...) {  // an exception cannot pass through Go
            owner._failure = std::current_exception();
            owner._waker.notify();
        }
        client->is_awake = false;
        --owner._awake;
        return nullptr;
    }

    /// Apply a reply, and encode the client's next call. Returns false if it has none now.
    [[nodiscard]] bool advance(Goroutine& client, std::string_view reply, std::int64_t now) {
        if (client.wait != Wait::response || _failure) {  // the call was abandoned
            return false;
        }
        if (!reply.empty()) {
            const std::int64_t duration_ns = _codec.apply_reply(client.call, reply);
            if (client.read_ns == 0) {
                client.start_ns = now - duration_ns;  // the service time leaves out the hand-over to Go
            }
            if (!client.begin_update_after_read(_context, now)) {
                finish_operation(client, now);
                wake_loop_if_needed();
            }
        }
        if (client.wait != Wait::response) {
            return false;
        }
        _codec.encode(client.call, client.encoded_call);
        ++_requests;
        return true;
    }

    void wake_loop_if_needed() {
        if (_running == 0 || next_wakeup_ns() < _sleeps_until_ns) {
            _sleeps_until_ns = 0;
            _waker.notify();
        }
    }

    // ---- on any thread, under the lock

    /// go-ycsb's `BatchRead` has one list of fields for all its keys.
    static void on_row_batch_generated(engine::Batch& batch) {
        for (engine::BatchRow& row : std::span(batch.rows.data(), batch.count)) {
            row.op.read_field = batch.rows.front().op.read_field;
        }
    }

    void begin_operation(Goroutine& client, std::uint32_t index, std::int64_t) {
        if (client.batch == nullptr) {
            client.key = _source.key_of(client.op, _key_buffer.data());
        }
        client.start_operation(_context);
        client.wait = Wait::response;
        if (!std::exchange(client.is_awake, true)) {
            ++_awake;
            _wakeups.push_back({&exchange, &client, std::uint64_t{index} * _plan.threads + _number});
        }
    }

    void finish_operation(Goroutine& client, std::int64_t now) {
        const servers::DatabaseRequest& call = client.call;
        if (call.connection_action_after_error() != servers::ConnectionAction::keep && _shared.stop.load() == 0) {
            _shared.request_stop(engine::Stop::graceful);  // a binding cannot be opened again
        }
        end_operation(client, call.client, client.outcome(), call.error(), call.error_message(), now);
    }

    [[nodiscard]] static std::int64_t next_poll_ns() noexcept { return std::numeric_limits<std::int64_t>::max(); }

    // ---- on the loop's thread

    [[nodiscard]] bool has_work() {
        const std::lock_guard lock(_counts_mutex);
        return _running != 0;
    }

    void run_one_iteration() {
        std::unique_lock lock(_counts_mutex);
        const std::int64_t until = _sleeps_until_ns = std::min(next_wakeup_ns(), loop::now_ns() + kMaxSleepNs);
        lock.unlock();
        for (const loop::Event& event : _reactor.wait(until)) {
            event.data.u64 == kQueueEventId ? clear_wakeup_notifications() : _waker.clear_notifications();
        }
        lock.lock();
        if (_failure) {
            std::rethrow_exception(_failure);
        }
        _sleeps_until_ns = 0;
        run_timers(loop::now_ns());
        lock.unlock();  // the goroutines need it as soon as they wake up
        flush_all(0);
    }

    void on_operation_timeout(std::uint32_t index, std::int64_t now) {
        Goroutine& client = _clients[index];
        client.call.on_error(client.call.rows, "timeout", client.call.rows.front().key);
        abandon_call(client, now);
    }

    void abort_operation(Goroutine& client, std::uint32_t, std::int64_t now) {
        client.call.abort_call("interrupted", {});
        abandon_call(client, now);
    }

    /// End an operation whose rows have all failed. The phase is stopping, so the client gets no other.
    void abandon_call(Goroutine& client, std::int64_t now) {
        client.copy_outcomes_to_batch();
        finish_operation(client, now);
    }

    /// Wake the goroutines that have got an operation. All loops share the pipe, so each write must be atomic.
    void flush_all(std::int64_t) {
        for (std::span rest(_wakeups); !rest.empty();) {
            const std::span part = rest.first(std::min(rest.size(), PIPE_BUF / sizeof(Wakeup)));
            if (::write(_plan.wakeup_fd, part.data(), part.size_bytes()) >= 0) {
                rest = rest.subspan(part.size());
            } else if (errno != EINTR) {
                throw std::system_error(errno, std::generic_category(), "waking a goroutine");
            }
        }
        _wakeups.clear();
    }

    void shut_down() {}

    servers::WorkloadAndDriverAccess _context;
    CallCodec _codec;
    const loop::Waker& _waker;
    std::vector<Wakeup> _wakeups;       ///< only the loop's thread uses it: a goroutine begins only its own operations
    std::int64_t _sleeps_until_ns = 0;  ///< 0 while the loop's thread is awake
    std::uint64_t _awake = 0;
    std::exception_ptr _failure;
};

}  // namespace ycsbpy::go
