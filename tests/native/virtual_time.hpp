// Runs a worker of the engine, null stores and a control plane on one thread with a virtual clock.
//
// Their code is the same as always, and they use real sockets. Only the clock is virtual: it stands still while one of
// them has work or bytes are in transit, and then jumps to the next time for which one of them waits. So all times can
// be calculated, and do not depend on the load of the machine.
//
// A test program has one source file, which must include this header first.
#pragma once

#define YCSBPY_VIRTUAL_CLOCK

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include "check.hpp"
#include "engine_kit.hpp"
#include "network/loop/reactor.hpp"
#include "tikv/nullstore/null_stores.hpp"
#include "tikv/worker/shared.hpp"
#include "tikv/worker/worker.hpp"

namespace ycsbpy::virtual_time {

/// Counts the bytes in transit between both sides, by the engine's port. Bytes on connections that the engine has
/// closed are not counted, because they never arrive.
class Traffic {
  public:
    bool is_store = false;  ///< which side runs now

    [[nodiscard]] bool to_store() const noexcept { return _bytes[0] != 0; }
    [[nodiscard]] bool to_engine() const noexcept { return _bytes[1] != 0; }

    void opened(int fd) { _connections[port(fd)] = {}; }
    void closed(int fd) {
        const auto found = is_store ? _connections.end() : _connections.find(port(fd));
        if (found != _connections.end()) {
            _bytes[0] -= found->second[0];
            _bytes[1] -= found->second[1];
            _connections.erase(found);
        }
    }
    void sent(int fd, std::int64_t count) { move(fd, is_store ? 1 : 0, count); }
    void received(int fd, std::int64_t count) { move(fd, is_store ? 0 : 1, -count); }

  private:
    [[nodiscard]] std::uint16_t port(int fd) const noexcept {
        sockaddr_in address{};
        socklen_t size = sizeof address;
        auto* const place = reinterpret_cast<sockaddr*>(&address);
        const int result = is_store ? getpeername(fd, place, &size) : getsockname(fd, place, &size);
        return result == 0 ? ntohs(address.sin_port) : std::uint16_t{0};
    }

    void move(int fd, std::size_t where, std::int64_t count) {
        const auto found = _connections.find(port(fd));
        if (found != _connections.end()) {
            found->second[where] += count;
            _bytes[where] += count;
        }
    }

    std::array<std::int64_t, 2> _bytes{};  ///< to the store, to the engine
    std::map<std::uint16_t, std::array<std::int64_t, 2>> _connections;
};
inline Traffic traffic;

/// Answers questions to PD by updating the map of Regions. The first question has one range without bounds.
using Directory = std::function<void(engine::SharedEngineState&, const engine::PdQueryBatch&)>;

/// A time in which the stores do not respond, in nanoseconds.
struct Stall {
    std::int64_t from = 0;
    std::int64_t to = 0;

    /// When the store does something that is due at this time.
    [[nodiscard]] std::int64_t after(std::int64_t at) const noexcept { return from <= at && at < to ? to : at; }
};

class World {
  public:
    explicit World(const Stall& stall = {}, const nullstore::DelayConfig& delay = {}) : _stall(stall) {
        CHECK(std::exchange(_present, this) == nullptr);
        traffic = {};
        static_cast<void>(add_store(delay));
    }
    World(const World&) = delete;
    World& operator=(const World&) = delete;
    ~World() { _present = nullptr; }

    [[nodiscard]] static World& present() noexcept { return *_present; }
    [[nodiscard]] static bool is_there() noexcept { return _present != nullptr; }

    /// Any time except 0, which often means "not set".
    static constexpr std::int64_t kStart = 1'000'000'000'000'007;

    [[nodiscard]] std::int64_t now_ns() const noexcept { return _now_ns; }
    /// The port of the first store.
    [[nodiscard]] std::uint16_t port() const { return _stores.front().ports()[0]; }
    /// The number of requests that the first store has received.
    [[nodiscard]] std::uint64_t requests() { return _stores.front().traffic_counters().commands; }

    /// Add a store, and return its port. It answers PINGs at once, but requests after a delay.
    [[nodiscard]] std::uint16_t add_store(const nullstore::DelayConfig& delay) {
        return _stores.emplace_back(1, row_of_two(), 0, delay).ports()[0];
    }
    [[nodiscard]] bool has_store_at(std::uint16_t port) const {
        return std::ranges::any_of(_stores, [port](const auto& store) { return store.ports()[0] == port; });
    }

    /// Run the worker until it ends.
    void run(engine::SharedEngineState& shared, engine::Worker& worker, Directory directory) {
        _shared = &shared;
        _directory = std::move(directory);
        engine::PdQueryBatch everything;
        everything.ranges.emplace_back();
        _directory(shared, everything);
        worker.run();
        _shared = nullptr;
    }

    /// Replaces `loop::wait_for_events`.
    [[nodiscard]] std::size_t wait(loop::Poller& poller, std::span<loop::Event> room, std::int64_t deadline_ns) {
        if (traffic.is_store) {
            if (deadline_ns >= 0 && (_store_due_ns < 0 || deadline_ns < _store_due_ns)) {
                _store_due_ns = deadline_ns;
            }
            const std::size_t count = poller.wait(room, 0);
            _store_events += count;
            return count;
        }
        for (;;) {
            if (const std::size_t count = poller.wait(room, 0); count != 0) {
                return count;
            }
            if (deadline_ns >= 0 && deadline_ns <= _now_ns) {
                return 0;
            }
            if (store_has_done_something() || question_was_answered()) {
                continue;
            }
            if (is_anything_on_its_way()) {
                std::this_thread::yield();
            } else {
                go_on(deadline_ns);
            }
        }
    }

  private:
    [[nodiscard]] bool is_stalled() const noexcept { return _stall.after(_now_ns) != _now_ns; }

    [[nodiscard]] bool store_has_done_something() {
        if (is_stalled()) {
            return false;
        }
        _store_due_ns = -1;
        _store_events = 0;
        traffic.is_store = true;
        for (nullstore::FakeTikvStores& store : _stores) {
            store.run_event_loop_once();
        }
        traffic.is_store = false;
        return _store_events != 0 || (_store_due_ns >= 0 && _store_due_ns <= _now_ns);
    }

    [[nodiscard]] bool question_was_answered() {
        engine::PdQueryBatch wanted = _shared->take_due_pd_queries(0);
        if (wanted.empty()) {
            return false;
        }
        _directory(*_shared, wanted);
        _shared->broadcast_pd_query_result(std::move(wanted), "");
        return true;
    }

    [[nodiscard]] bool is_anything_on_its_way() const noexcept {
        return traffic.to_engine() || (traffic.to_store() && !is_stalled());
    }

    /// Move the clock to the next time for which one of them waits.
    void go_on(std::int64_t deadline_ns) {
        std::int64_t next = deadline_ns;
        for (const std::int64_t other :
             {_store_due_ns, _shared->pd_queries.earliest_send_time_ns(), is_stalled() ? _stall.to : _stall.from}) {
            if (other > _now_ns && (next < 0 || other < next)) {
                next = other;
            }
        }
        CHECK(next > _now_ns);  // otherwise all would wait forever
        _now_ns = next;
    }

    inline static World* _present = nullptr;

    std::list<nullstore::FakeTikvStores> _stores;
    Stall _stall;
    std::int64_t _now_ns = kStart;
    engine::SharedEngineState* _shared = nullptr;
    Directory _directory;
    std::int64_t _store_due_ns = -1;
    std::size_t _store_events = 0;
};

/// A reserved port of 127.0.0.1 without a server. With `accepts` the kernel accepts connections there, as it does for a
/// stopped process.
class DeadPort {
  public:
    explicit DeadPort(bool accepts = false) : _fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
        _address.sin_family = AF_INET;
        _address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof _address;
        CHECK(::bind(_fd.get(), reinterpret_cast<const sockaddr*>(&_address), size) == 0);
        CHECK(::getsockname(_fd.get(), reinterpret_cast<sockaddr*>(&_address), &size) == 0);
        CHECK(!accepts || ::listen(_fd.get(), 64) == 0);
    }
    [[nodiscard]] std::uint16_t port() const noexcept { return ntohs(_address.sin_port); }

  private:
    loop::Fd _fd;
    sockaddr_in _address{};
};

}  // namespace ycsbpy::virtual_time

// ---- functions that the event loop calls

std::int64_t ycsbpy::loop::now_ns() noexcept {
    using ycsbpy::virtual_time::World;
    return World::is_there() ? World::present().now_ns() : World::kStart;
}

std::size_t ycsbpy::loop::wait_for_events(Poller& poller, std::span<Event> room, std::int64_t deadline_ns) {
    return ycsbpy::virtual_time::World::present().wait(poller, room, deadline_ns);
}

// ---- replacements for the C library's functions that the engine and the store use to send and receive

extern "C" {

ssize_t sendmsg(int fd, const msghdr* message, int flags) {
    const auto count = syscall(SYS_sendmsg, fd, message, flags);
    ycsbpy::virtual_time::traffic.sent(fd, std::max<std::int64_t>(count, 0));
    return count;
}

ssize_t send(int fd, const void* bytes, size_t size, int flags) {
    const auto count = syscall(SYS_sendto, fd, bytes, size, flags, nullptr, 0);
    ycsbpy::virtual_time::traffic.sent(fd, std::max<std::int64_t>(count, 0));
    return count;
}

ssize_t recv(int fd, void* room, size_t size, int flags) {
    const auto count = syscall(SYS_recvfrom, fd, room, size, flags, nullptr, nullptr);
    ycsbpy::virtual_time::traffic.received(fd, std::max<std::int64_t>(count, 0));
    return count;
}

int close(int fd) {
    ycsbpy::virtual_time::traffic.closed(fd);
    return static_cast<int>(syscall(SYS_close, fd));
}

/// Wait until the connection is established or refused, because the clock must not move before.
int connect(int fd, const sockaddr* address, socklen_t size) {
    const auto result = syscall(SYS_connect, fd, address, size);
    if (result != 0 && errno == EINPROGRESS) {
        pollfd one{fd, POLLOUT, 0};
        while (poll(&one, 1, -1) < 0 && errno == EINTR) {
        }
        errno = EINPROGRESS;
    }
    if (ycsbpy::virtual_time::World::present().has_store_at(
            ntohs(reinterpret_cast<const sockaddr_in*>(address)->sin_port))) {
        ycsbpy::virtual_time::traffic.opened(fd);
    }
    return static_cast<int>(result);
}

}  // extern "C"
