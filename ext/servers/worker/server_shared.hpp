// State shared by the threads of a server engine, including their message queues to and from Python.
#pragma once

#include <fcntl.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/phase/shared_phase.hpp"
#include "network/loop/tcp_or_tls_socket.hpp"
#include "servers/worker/server_engine.hpp"

namespace ycsbpy::servers {

/// A multi-producer, single-consumer queue whose `fd` is readable while it holds messages.
template <class Message>
class CrossThreadQueue {
  public:
    void put(Message letter) {
        {
            const std::lock_guard lock(_mutex);
            _messages.push_back(std::move(letter));
            _has_messages = true;
        }
        _waker.notify();
    }
    void wake() const noexcept { _waker.notify(); }

    [[nodiscard]] std::vector<Message> take() {
        _waker.clear_notifications();
        const std::lock_guard lock(_mutex);
        _has_messages = false;
        return std::exchange(_messages, {});
    }
    [[nodiscard]] bool has_messages() const noexcept { return _has_messages; }
    [[nodiscard]] int fd() const noexcept { return _waker.fd(); }

  private:
    loop::Waker _waker;
    std::mutex _mutex;
    std::vector<Message> _messages;
    std::atomic<bool> _has_messages{false};
};

/// A connection that Python has opened and authenticated, on its way to an engine thread.
struct NewConnection {
    loop::TcpOrTlsSocket socket;
    std::uint32_t pool = 0;
    std::uint64_t slot_id = 0;
    CodecArgs login;
};

/// Duplicate a descriptor to keep its socket open. Returns -1 if the process has too many open files.
[[nodiscard]] inline int duplicate_socket(int socket) noexcept {
    return ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
}

/// A connection that was closed with a call in flight. The server may still be executing that call.
struct AbandonedConnection {
    std::uint64_t slot_id = 0;
    loop::Fd socket;
};

class StateSharedByClientThreads final : public engine::SharedPhaseState {
  public:
    explicit StateSharedByClientThreads(const DatabaseBenchmarkSettings& given)
        : SharedPhaseState(given), plan(given), mailboxes(plan.threads) {}

    void set_connect_error(std::uint32_t pool, std::string connect_error) {
        const std::lock_guard lock(_mutex);
        _connect_errors[pool] = std::move(connect_error);
    }
    [[nodiscard]] std::string connect_error(std::uint32_t pool) {
        const std::lock_guard lock(_mutex);
        return _connect_errors[pool];
    }

    DatabaseBenchmarkSettings plan;  ///< constant while threads run
    std::vector<CrossThreadQueue<std::variant<NewConnection, CodecArgs>>>
        mailboxes;                                          ///< to each thread: connections and updates
    CrossThreadQueue<std::pair<std::uint64_t, bool>> lost;  ///< to Python: see `take_lost_connections`
    CrossThreadQueue<AbandonedConnection> unanswered;       ///< to Python: calls to cancel on the server

  private:
    void wake_threads() noexcept override {
        for (const auto& mailbox : mailboxes) {
            mailbox.wake();
        }
    }

    std::mutex _mutex;
    std::map<std::uint32_t, std::string> _connect_errors;
};

}  // namespace ycsbpy::servers
