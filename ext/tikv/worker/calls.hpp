// Key-value calls from Python to the engine (`ycsbpy/drivers/access.py`), and the queues for both directions.
//
// Each side hands over all calls of one event loop iteration together, and wakes the other side once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "network/loop/system.hpp"

namespace ycsbpy::engine {

enum class CallKind : std::uint8_t {
    get,        ///< read the rows
    scan,       ///< read a key range, and append its rows
    write,      ///< with transactions: commit the rows; otherwise, all rows have the same change
    swap,       ///< compare-and-swap one row; the row receives the previous value
    lock,       ///< lock and read the rows, in a pessimistic transaction
    roll_back,  ///< remove the pessimistic locks of the rows, in the background
    renew,      ///< extend the transaction's pessimistic locks, in the background
};

/// The mutation of a row. The values match kvrpcpb.Op.
enum class RowMutation : std::uint8_t { put = 0, remove = 1, none = 2 };

struct KeyValueRow {
    std::string key;  ///< including the table's prefix
    std::string value;
    RowMutation change = RowMutation::none;
    bool exists = false;     ///< whether a read has found the key
    bool is_locked = false;  ///< whether an earlier call of the transaction has locked the key
};

/// The timestamp that reads the newest version of a key.
inline constexpr std::uint64_t kLatestTimestamp = ~std::uint64_t{0};

/// The timestamps and lock information of a transaction that spans several calls from Python. Python passes this state
/// with each get, lock or commit, because the C++ engine keeps nothing between calls.
struct InteractiveTxnState {
    std::uint64_t start_ts = 0;       ///< 0: fetch it from PD
    std::uint64_t for_update_ts = 0;  ///< timestamp of the latest pessimistic lock
    std::int64_t began_ns = 0;        ///< start time; 0: the transaction begins with this call
    std::string primary;              ///< the key that was locked first
    std::string last_locked;          ///< the largest key that is locked
    bool is_pessimistic = false;
    bool is_single_call = false;  ///< the transaction has only this call, so the engine retries it after conflicts
};

/// The type and scalar options of a key-value call from Python. They are a separate struct so that a pooled call can be
/// reset with one assignment.
struct CallOptions {
    CallKind kind = CallKind::get;
    std::uint32_t operation = 0;  ///< the kind of operation under which its times are counted
    std::size_t count = 0;        ///< number of rows
    std::size_t prefix_size = 0;  ///< length of the table prefix with which all keys begin
    std::uint64_t ttl = 0;
    std::uint64_t limit = 0;  ///< maximum number of rows of a scan
    bool is_atomic = false;
    bool is_reverse = false;
    bool is_keys_only = false;
    bool expects_value = false;
    bool has_swapped = false;
};

/// A key-value call from Python, and its result. The engine owns it while it is in flight.
struct alignas(64) KeyValueCall : CallOptions {
    std::size_t number = 0;               ///< index in its `KeyValueCallQueue`
    std::vector<KeyValueRow> row_buffer;  ///< rows with distinct keys; those after `count` keep their memory for reuse
    int outcome = 0;
    std::int64_t ended_ns = 0;
    InteractiveTxnState transaction;

    std::string start;  ///< the range that remains to be scanned
    std::string end;
    std::string bound;  ///< the end of the current Region, in the direction of the scan
    std::string expected;
    std::string error;
    std::string detail;

    [[nodiscard]] std::span<KeyValueRow> rows() noexcept { return std::span(row_buffer).first(count); }

    KeyValueRow* add_row(std::string_view prefix, std::string_view key, std::string_view value, RowMutation change) {
        if (count == row_buffer.size()) {
            row_buffer.emplace_back();
        }
        KeyValueRow& row = row_buffer[count++];
        row.key.assign(prefix).append(key);
        row.value = value;
        row.change = change;
        row.exists = row.is_locked = false;
        return &row;
    }
};

/// A one-way queue of key-value calls between Python's thread and the engine's thread.
class CrossThreadCallQueue {
  public:
    /// A file descriptor that is readable while calls are queued.
    [[nodiscard]] int fd() const noexcept { return _waker.fd(); }

    /// Move all `calls` into the queue, and wake the consumer thread.
    void put(std::vector<KeyValueCall*>& calls) {
        if (calls.empty()) {
            return;
        }
        std::unique_lock lock(_mutex);
        const bool is_first = _calls.empty();
        _calls.insert(_calls.end(), calls.begin(), calls.end());
        lock.unlock();
        calls.clear();
        if (is_first) {
            _waker.notify();
        }
    }

    /// Move all queued calls into the vector, replacing its contents.
    void dequeue_all_into(std::vector<KeyValueCall*>& calls) {
        calls.clear();
        _waker.clear_notifications();
        {
            const std::lock_guard lock(_mutex);
            _calls.swap(calls);
        }
        prefetch_into_cpu_cache(calls);
    }

  private:
    /// Prefetch the call objects, which another thread has just written, into this CPU's cache. All are requested
    /// together, so that the cache misses overlap.
    static void prefetch_into_cpu_cache(std::span<KeyValueCall* const> calls) noexcept {
        for (const KeyValueCall* const call : calls) {
            __builtin_prefetch(call);
            __builtin_prefetch(&call->outcome);
            __builtin_prefetch(&call->transaction.is_single_call);
        }
        for (KeyValueCall* const call : calls) {
            for (const KeyValueRow& row : call->rows()) {
                __builtin_prefetch(row.key.data());
                __builtin_prefetch(row.value.data());
            }
        }
    }

    loop::Waker _waker;
    std::mutex _mutex;
    std::vector<KeyValueCall*> _calls;
};

/// Connects Python to the TiKV engine, with one queue for new key-value calls and one for completed calls. It also
/// pools the call objects; only Python's thread may use the pool.
class KeyValueCallQueue {
  public:
    CrossThreadCallQueue sent;
    CrossThreadCallQueue ended;

    [[nodiscard]] KeyValueCall* allocate_call(CallKind kind) {
        if (_free.empty()) {
            _free.push_back(&_all.emplace_back());
            _all.back().number = _all.size() - 1;
        }
        KeyValueCall* const call = _free.back();
        _free.pop_back();
        static_cast<CallOptions&>(*call) = {.kind = kind};
        return call;
    }

    void release(KeyValueCall* call) {
        std::size_t bytes = 0;
        for (const KeyValueRow& row : call->row_buffer) {
            bytes += sizeof row + row.value.capacity();
        }
        if (bytes > kMaxRetainedRowBytes) {
            std::vector<KeyValueRow>().swap(call->row_buffer);
        }
        _free.push_back(call);
    }

  private:
    static constexpr std::size_t kMaxRetainedRowBytes = std::size_t{16} << 10;

    std::deque<KeyValueCall> _all;
    std::vector<KeyValueCall*> _free;
};

}  // namespace ycsbpy::engine
