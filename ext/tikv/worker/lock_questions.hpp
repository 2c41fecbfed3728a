// A queue of requests to the Python control plane to resolve locks and transactions. See
// ycsbpy/databases/tikv/lock_questions.py.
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

class LockQuestions {
  public:
    void ask(LockQuestion question) {
        {
            const std::lock_guard lock(_mutex);
            _questions.push_back(std::move(question));
        }
        _some.notify_one();
    }

    /// Take the oldest query. Waits up to `wait_ns` for one, unless the queue is closed.
    [[nodiscard]] std::optional<LockQuestion> take(std::int64_t wait_ns) {
        std::unique_lock lock(_mutex);
        _some.wait_for(lock, std::chrono::nanoseconds(wait_ns), [this] { return _is_closed || !_questions.empty(); });
        if (_questions.empty()) {
            return std::nullopt;
        }
        LockQuestion question = std::move(_questions.front());
        _questions.pop_front();
        return question;
    }

    void close() {
        {
            const std::lock_guard lock(_mutex);
            _is_closed = true;
        }
        _some.notify_all();
    }

  private:
    std::mutex _mutex;
    std::condition_variable _some;
    std::deque<LockQuestion> _questions;
    bool _is_closed = false;
};

}  // namespace ycsbpy::engine
