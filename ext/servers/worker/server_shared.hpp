// What the threads of a phase on a database server share, and their mail from and to Python.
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
#include "network/loop/wire.hpp"
#include "servers/worker/server_engine.hpp"

namespace ycsbpy::servers {

/// A queue from any threads to one, whose `fd` is readable when there is mail.
template <class Letter>
class Mailbox {
  public:
    void put(Letter letter) {
        {
            const std::lock_guard lock(_mutex);
            _letters.push_back(std::move(letter));
            _has_mail = true;
        }
        _nudge.give();
    }
    void nudge() const noexcept { _nudge.give(); }

    [[nodiscard]] std::vector<Letter> take() {
        _nudge.take();
        const std::lock_guard lock(_mutex);
        _has_mail = false;
        return std::exchange(_letters, {});
    }
    [[nodiscard]] bool has_mail() const noexcept { return _has_mail; }
    [[nodiscard]] int fd() const noexcept { return _nudge.fd(); }

  private:
    loop::Nudge _nudge;
    std::mutex _mutex;
    std::vector<Letter> _letters;
    std::atomic<bool> _has_mail{false};
};

/// A connection on which Python has logged in.
struct Arrival {
    loop::Wire wire;
    std::uint32_t pool = 0;
    std::uint64_t ticket = 0;
    Words login;
};

/// A second descriptor, which keeps the socket open; -1 if the process has too many.
[[nodiscard]] inline int duplicate(int socket) noexcept {
    return ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
}

/// A connection that was closed while a call waited for its answer. The server may still work on that call.
struct Unanswered {
    std::uint64_t ticket = 0;
    loop::Fd socket;
};

class ServerShared final : public engine::SharedPhase {
  public:
    explicit ServerShared(const ServerPlan& given) : SharedPhase(given), plan(given), mailboxes(plan.threads) {}

    void set_problem(std::uint32_t pool, std::string problem) {
        const std::lock_guard lock(_mutex);
        _problems[pool] = std::move(problem);
    }
    [[nodiscard]] std::string problem(std::uint32_t pool) {
        const std::lock_guard lock(_mutex);
        return _problems[pool];
    }

    ServerPlan plan;                                               ///< constant while threads run
    std::vector<Mailbox<std::variant<Arrival, Words>>> mailboxes;  ///< of the threads: connections, and news
    Mailbox<std::uint64_t> lost;                                   ///< of Python: the tickets of lost connections
    Mailbox<Unanswered> unanswered;                                ///< of Python, which cancels their calls

  private:
    void wake_threads() noexcept override {
        for (const auto& mailbox : mailboxes) {
            mailbox.nudge();
        }
    }

    std::mutex _mutex;
    std::map<std::uint32_t, std::string> _problems;
};

}  // namespace ycsbpy::servers
