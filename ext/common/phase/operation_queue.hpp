// The queue of operations that Python generates ahead of time (`ycsbpy/runner/look_ahead.py`).
//
// Each client takes one operation at a time under a lock, so operations start in order on any number of threads. No
// thread blocks on Python: a client without an operation is suspended until the next block arrives.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "common/phase/batch_rows.hpp"
#include "common/phase/key_order.hpp"
#include "common/phase/operation_block.hpp"
#include "network/loop/clock.hpp"
#include "network/loop/system.hpp"

namespace ycsbpy::engine {

struct QueueSettings {
    std::vector<std::string> fields;  ///< the workload's configured field names
    std::size_t max_bytes = 0;        ///< the size at which the queue is full
    bool blind_updates = false;
    bool keeps_key_order = false;
    bool has_due_times = false;  ///< whether operations carry their own due times
};

class OperationQueue {
  public:
    class Reader;
    enum class TakeResult : std::uint8_t { one, none_yet, none_left };

    /// How many distinct field names a Python workload may use in its operations, in addition to those in its
    /// configuration.
    static constexpr std::size_t kMaxExtraFields = 4096;

    explicit OperationQueue(QueueSettings settings)
        : _settings(std::move(settings)),
          _field_count(_settings.fields.size()),
          _workload_info(std::make_shared<PythonWorkloadSchema>()),
          _source(OperationSource::for_python_workload(_settings.fields, _settings.blind_updates, _workload_info)) {
        _workload_info->field_names = _settings.fields;
        _workload_info->field_names.resize(_field_count + kMaxExtraFields);
    }

    /// Return the object that client threads call to get a queued operation's key and values.
    [[nodiscard]] const OperationSource& source() const noexcept { return _source; }
    [[nodiscard]] bool has_due_times() const noexcept { return _settings.has_due_times; }

    // ---- for Python

    /// Register an extra column name and return its index, or -1 beyond `kMaxExtraFields`.
    ///
    /// No lock is needed: the list never reallocates, and threads read a name only after dequeuing an operation that
    /// uses it.
    [[nodiscard]] std::int64_t add_field(std::string name) {
        if (_field_count == _workload_info->field_names.size()) {
            return -1;
        }
        _workload_info->field_names[_field_count] = std::move(name);
        return static_cast<std::int64_t>(_field_count++);
    }

    /// Move a block of generated operations into the queue. If clients were waiting on an empty queue, returns the
    /// timestamp at which that wait began; otherwise 0.
    std::int64_t put(OperationBlock& block) {
        if (block.operation_count() == 0) {
            return 0;
        }
        const std::lock_guard lock(_mutex);
        if (_is_closed) {  // by `discard`
            block = {};
            return 0;
        }
        if (_readers.empty() && _bytes < kMaxBytesScannedForExamples) {
            collect_distinct_query_shapes(block);
        }
        _bytes += block.size();
        _blocks.push_back(std::exchange(block, {}));
        wake_idle_readers();
        return std::exchange(_empty_since_ns, 0);
    }

    /// Signal that the producer will add no more operations to the queue.
    void close() {
        const std::lock_guard lock(_mutex);
        _is_closed = true;
        wake_idle_readers();
    }

    /// Close the queue, and drop the operations that no client has taken. Any thread may call this.
    void discard() {
        const std::lock_guard lock(_mutex);
        _is_closed = true;
        while (!_blocks.empty()) {
            drop_first_block();
        }
        wake_idle_readers();
    }

    [[nodiscard]] std::uint64_t count_taken_operations() {
        const std::lock_guard lock(_mutex);
        return _taken;
    }

    /// Whether the queue is full. If so, `not_full_event_fd` becomes readable when a quarter of the queue is free
    /// again.
    [[nodiscard]] bool is_full() {
        const std::lock_guard lock(_mutex);
        if (std::exchange(_was_space_signaled, false)) {
            _space_waker.clear_notifications();
        }
        _producer_is_waiting = _bytes >= _settings.max_bytes;
        return _producer_is_waiting;
    }
    [[nodiscard]] int not_full_event_fd() const noexcept { return _space_waker.fd(); }

    /// Whether a client has found the queue closed and empty.
    [[nodiscard]] bool is_exhausted() {
        const std::lock_guard lock(_mutex);
        return _is_used_up;
    }

    /// How many operations could have begun, but had to wait for an earlier one on their key.
    [[nodiscard]] std::uint64_t count_ops_delayed_by_busy_key() {
        const std::lock_guard lock(_mutex);
        return _key_waits;
    }

    // ---- for the engine

    /// Create the reader for one engine thread. The queue owns the reader.
    [[nodiscard]] Reader& add_reader(std::size_t clients) {
        const std::lock_guard lock(_mutex);
        return *_readers.emplace_back(std::make_unique<Reader>(*this, clients));
    }

  private:
    struct Waiter {
        Reader* reader;
        std::uint32_t client;
    };
    using Order = PerKeyOperationQueues<Waiter>;

  public:
    /// One engine thread's handle for taking operations from the queue.
    class Reader {
      public:
        Reader(OperationQueue& queue, std::size_t clients) : _queue(queue), _positions(clients) {}

        /// Dequeue the next operation for a client.
        ///
        /// This also marks the client's previous operation as finished, which wakes any clients that are waiting to
        /// access the same key.
        [[nodiscard]] TakeResult take(ClientStateBase& client, std::uint32_t index, QueuedOperationInfo& head) {
            const std::lock_guard lock(_queue._mutex);
            ClientPosition& position = _positions[index];
            release_key(position);
            if (_queue._blocks.empty()) {
                _is_idle = true;
                return _queue.handle_empty_queue();
            }
            head = _queue.read_next_operation(client);
            if (_queue._settings.keeps_key_order) {
                const bool reads = client.op.kind == OpKind::read || client.op.kind == OpKind::scan;
                position.in_order = _queue._order.enqueue_operation(client.op.record, reads);
                position.may_have_to_wait = !Order::can_operation_start(position.in_order);
            }
            return TakeResult::one;
        }

        /// Mark a client's operation as finished, without taking another.
        void finish_operation(std::uint32_t index) {
            const std::lock_guard lock(_queue._mutex);
            release_key(_positions[index]);
        }

        void set_client_count(std::size_t clients) { _positions.resize(clients); }

        /// Whether the client must wait for an earlier operation on the same key. If so, the client is registered as a
        /// waiter, and `take_unblocked` returns it once the key is free.
        [[nodiscard]] bool must_wait(std::uint32_t index) {
            ClientPosition& position = _positions[index];
            if (!std::exchange(position.may_have_to_wait, false)) [[likely]] {
                return false;
            }
            const std::lock_guard lock(_queue._mutex);
            if (Order::can_operation_start(position.in_order)) {
                return false;
            }
            Order::add_waiter(position.in_order, {this, index});
            ++_queue._key_waits;
            return true;
        }

        /// Whether any of this thread's waiting clients can continue. That happens when an earlier operation on the
        /// same key finishes, or when the queue is refilled or closed.
        [[nodiscard]] bool has_clients_to_resume() const noexcept {
            return _has_wakeup.load(std::memory_order_acquire);
        }

        /// Return the clients that are no longer blocked by an earlier operation on their key.
        [[nodiscard]] std::vector<std::uint32_t> take_unblocked() {
            const std::lock_guard lock(_queue._mutex);
            _has_wakeup.store(false, std::memory_order_relaxed);
            return std::exchange(_unblocked, {});
        }

        /// The handle that other threads use to wake this thread's event loop, for example after refilling the queue.
        [[nodiscard]] const loop::Waker& waker() const noexcept { return _waker; }

      private:
        friend class OperationQueue;

        struct ClientPosition {
            Order::QueuePosition in_order;
            bool may_have_to_wait = false;
        };

        void release_key(ClientPosition& position) {
            _queue._order.remove_operation(position.in_order, [this](const Waiter& waiter) {
                waiter.reader->_unblocked.push_back(waiter.client);
                waiter.reader->wake(waiter.reader != this);
            });
        }

        void wake(bool may_be_asleep) noexcept {
            if (!_has_wakeup.exchange(true, std::memory_order_release) && may_be_asleep) {
                _waker.notify();
            }
        }

        OperationQueue& _queue;
        std::vector<ClientPosition> _positions;
        std::vector<std::uint32_t> _unblocked;
        bool _is_idle = false;  ///< whether a client waits for the next block
        std::atomic<bool> _has_wakeup{false};
        loop::Waker _waker;
    };

  private:
    static constexpr std::size_t kMaxBytesScannedForExamples = 1 << 18;
    static constexpr std::size_t kMaxExamples = 32;

    void collect_distinct_query_shapes(OperationBlock block) {
        Operation op;
        const auto is_alike = [&op](const Operation& other) {
            return other.kind == op.kind && other.external_read_fields == op.external_read_fields &&
                   std::ranges::equal(other.values, op.values, {}, &FieldValueSpec::field, &FieldValueSpec::field);
        };
        std::vector<Operation>& examples = _workload_info->examples;
        while (!block.is_fully_consumed()) {
            for (std::size_t rows = block.next_header().rows; rows != 0; --rows) {
                block.next_row(op);
                if (examples.size() < kMaxExamples && std::ranges::none_of(examples, is_alike)) {
                    op.external_bytes = {};
                    examples.push_back(op);
                }
            }
        }
    }

    void wake_idle_readers() noexcept {
        for (const auto& reader : _readers) {
            if (std::exchange(reader->_is_idle, false)) {
                reader->wake(true);
            }
        }
    }

    /// Record that a client found the queue empty, and return whether more operations may arrive.
    [[nodiscard]] TakeResult handle_empty_queue() noexcept {
        if (_is_closed) {
            _is_used_up = true;
            return TakeResult::none_left;
        }
        if (_empty_since_ns == 0) {
            _empty_since_ns = loop::now_ns();
        }
        return TakeResult::none_yet;
    }

    [[nodiscard]] QueuedOperationInfo read_next_operation(ClientStateBase& client) {
        OperationBlock& block = _blocks.front();
        const QueuedOperationInfo head = block.next_header();
        ++_taken;
        client.scenario_kind = head.scenario_kind;
        if (client.batch == nullptr) {
            block.next_row(client.op);
        } else {
            client.batch->begin(head.rows);
            for (std::size_t i = 0; i < head.rows; ++i) {
                BatchRow& row = client.batch->rows[i];
                block.next_row(row.op);
                row.key = row.op.python_supplied_key();
            }
            client.op = client.batch->rows[0].op;
        }
        if (block.is_fully_consumed()) {
            drop_first_block();
        }
        return head;
    }

    void drop_first_block() noexcept {
        _bytes -= _blocks.front().size();
        _blocks.pop_front();
        if (_producer_is_waiting && _bytes <= _settings.max_bytes / 4 * 3) {
            _producer_is_waiting = false;
            _was_space_signaled = true;
            _space_waker.notify();
        }
    }

    const QueueSettings _settings;
    std::size_t _field_count;
    const std::shared_ptr<PythonWorkloadSchema> _workload_info;
    const OperationSource _source;
    loop::Waker _space_waker;

    std::mutex _mutex;  ///< guards the members below, and the readers' wake-up state
    std::deque<OperationBlock> _blocks;
    std::size_t _bytes = 0;
    std::vector<std::unique_ptr<Reader>> _readers;
    Order _order;
    std::uint64_t _taken = 0;
    std::uint64_t _key_waits = 0;
    std::int64_t _empty_since_ns = 0;
    bool _producer_is_waiting = false;
    bool _was_space_signaled = false;
    bool _is_closed = false;
    bool _is_used_up = false;
};

}  // namespace ycsbpy::engine
