// Calls that Python gives to an engine (`ycsbpy/drivers/access.py`), and the queue that passes them there and back.
//
// Both sides hand over all calls of a pass of their event loop together, and wake the other side once.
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
    scan,       ///< add the rows of a range
    write,      ///< with transactions: commit the rows; otherwise, all rows have the same change
    swap,       ///< put the one row if its key has the expected value; the row gets the value before
    lock,       ///< lock and read the rows, in a pessimistic transaction
    roll_back,  ///< remove the pessimistic locks of the rows, in the background
    renew,      ///< let the pessimistic locks of the transaction last longer, in the background
};

/// The values are those of kvrpcpb.Op.
enum class Change : std::uint8_t { put = 0, remove = 1, none = 2 };

struct CallRow {
    std::string key;  ///< as in requests
    std::string value;
    Change change = Change::none;
    bool exists = false;     ///< a read has found it
    bool is_locked = false;  ///< by an earlier call of the transaction
};

/// A read at this timestamp takes the newest value.
inline constexpr std::uint64_t kLatest = ~std::uint64_t{0};

/// The engine forgets a transaction between its calls. Each call brings this, and takes it back.
struct CallTransaction {
    std::uint64_t start_ts = 0;       ///< 0: ask PD
    std::uint64_t for_update_ts = 0;  ///< of the latest lock
    std::int64_t began_ns = 0;        ///< 0: with this call
    std::string primary;              ///< the key that was locked first
    std::string last_locked;          ///< the largest key that is locked
    bool is_pessimistic = false;
    bool is_alone = false;  ///< it has no other call, so the engine repeats it after conflicts
};

/// The parts of a call that begin with defaults.
struct CallOptions {
    CallKind kind = CallKind::get;
    std::uint32_t operation = 0;  ///< the kind of operation under which its times are counted
    std::size_t count = 0;        ///< number of rows
    std::size_t prefix_size = 0;  ///< all keys begin with the prefix of their table
    std::uint64_t ttl = 0;
    std::uint64_t limit = 0;  ///< the most rows of a scan
    bool is_atomic = false;
    bool is_reverse = false;
    bool is_keys_only = false;
    bool expects_value = false;
    bool has_swapped = false;
};

/// A call and its result. It belongs to the engine from when it is sent until it has ended.
struct alignas(64) Call : CallOptions {
    std::size_t number = 0;     ///< in its queue
    std::vector<CallRow> room;  ///< the rows, with different keys; those after `count` keep their memory for reuse
    int outcome = 0;
    std::int64_t ended_ns = 0;
    CallTransaction transaction;

    std::string start;  ///< the range that remains to be scanned
    std::string end;
    std::string bound;  ///< where the Region ends that is being scanned, in the direction of the scan
    std::string expected;
    std::string error;
    std::string detail;

    [[nodiscard]] std::span<CallRow> rows() noexcept { return std::span(room).first(count); }

    CallRow* add(std::string_view prefix, std::string_view key, std::string_view value, Change change) {
        if (count == room.size()) {
            room.emplace_back();
        }
        CallRow& row = room[count++];
        row.key.assign(prefix).append(key);
        row.value = value;
        row.change = change;
        row.exists = row.is_locked = false;
        return &row;
    }
};

/// Passes calls from one thread to another.
class CallLane {
  public:
    /// Readable while there are calls to take.
    [[nodiscard]] int fd() const noexcept { return _nudge.fd(); }

    /// Hand over the calls, and empty the vector.
    void put(std::vector<Call*>& calls) {
        if (calls.empty()) {
            return;
        }
        std::unique_lock lock(_mutex);
        const bool is_first = _calls.empty();
        _calls.insert(_calls.end(), calls.begin(), calls.end());
        lock.unlock();
        calls.clear();
        if (is_first) {
            _nudge.give();
        }
    }

    /// Replace the content of the vector by all calls that wait.
    void take(std::vector<Call*>& calls) {
        calls.clear();
        _nudge.take();
        {
            const std::lock_guard lock(_mutex);
            _calls.swap(calls);
        }
        prefetch(calls);
    }

  private:
    /// The calls are in the cache of another processor. Each step fetches a part of all, so that they wait together.
    static void prefetch(std::span<Call* const> calls) noexcept {
        for (const Call* const call : calls) {
            __builtin_prefetch(call);
            __builtin_prefetch(&call->outcome);
            __builtin_prefetch(&call->transaction.is_alone);
        }
        for (Call* const call : calls) {
            for (const CallRow& row : call->rows()) {
                __builtin_prefetch(row.key.data());
                __builtin_prefetch(row.value.data());
            }
        }
    }

    loop::Nudge _nudge;
    std::mutex _mutex;
    std::vector<Call*> _calls;
};

/// Owns the calls. Only the lanes are for the engine's thread.
class CallQueue {
  public:
    CallLane sent;
    CallLane ended;

    [[nodiscard]] Call* make(CallKind kind) {
        if (_free.empty()) {
            _free.push_back(&_all.emplace_back());
            _all.back().number = _all.size() - 1;
        }
        Call* const call = _free.back();
        _free.pop_back();
        static_cast<CallOptions&>(*call) = {.kind = kind};
        return call;
    }

    void release(Call* call) {
        std::size_t bytes = 0;
        for (const CallRow& row : call->room) {
            bytes += sizeof row + row.value.capacity();
        }
        if (bytes > kKeptBytes) {
            std::vector<CallRow>().swap(call->room);
        }
        _free.push_back(call);
    }

  private:
    static constexpr std::size_t kKeptBytes = std::size_t{16} << 10;

    std::deque<Call> _all;
    std::vector<Call*> _free;
};

}  // namespace ycsbpy::engine
