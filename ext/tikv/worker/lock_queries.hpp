// A queue of requests to the Python control plane to resolve locks and transactions. See
// ycsbpy/databases/tikv/client/lock_resolver.py.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tikv/worker/messages.hpp"

namespace ycsbpy::engine {

class LockResolveQueue {
  public:
    void submit(LockResolveRequest query) {
        {
            const std::lock_guard lock(_mutex);
            _queries.push_back(std::move(query));
        }
        _not_empty.notify_one();
    }

    /// Take the oldest request for lock resolution. Waits up to `wait_ns` for one, unless the queue is closed.
    [[nodiscard]] std::optional<LockResolveRequest> take(std::int64_t wait_ns) {
        std::unique_lock lock(_mutex);
        _not_empty.wait_for(lock, std::chrono::nanoseconds(wait_ns),
                            [this] { return _is_closed || !_queries.empty(); });
        if (_queries.empty()) {
            return std::nullopt;
        }
        LockResolveRequest query = std::move(_queries.front());
        _queries.pop_front();
        return query;
    }

    void close() {
        {
            const std::lock_guard lock(_mutex);
            _is_closed = true;
        }
        _not_empty.notify_all();
    }

  private:
    std::mutex _mutex;
    std::condition_variable _not_empty;
    std::deque<LockResolveRequest> _queries;
    bool _is_closed = false;
};

}  // namespace ycsbpy::engine
