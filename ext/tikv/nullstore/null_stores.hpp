// Stores that keep no data and respond immediately, for measuring the cost and the limits of a client. One thread
// serves all of them.
#pragma once

#include <arpa/inet.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "network/loop/reactor.hpp"
#include "network/loop/socket.hpp"
#include "tikv/nullstore/session.hpp"

namespace ycsbpy::nullstore {

class FakeTikvStores {
  public:
    /// Listens on one free port of 127.0.0.1 for each store. Throws std::system_error if that fails.
    FakeTikvStores(std::size_t stores, std::string_view value, std::uint64_t drop_after = 0,
                   const DelayConfig& delay = {})
        : _responses(value), _drop_after(drop_after), _delays(delay), _read_buffer(kReadBufferBytes) {
        _reactor.add(_waker.fd(), loop::kReadable, kWakerId);
        for (std::size_t i = 0; i < stores; ++i) {
            _listeners.push_back(listen_on_free_port());
            _reactor.add(_listeners.back().get(), loop::kReadable, i);
        }
    }
    FakeTikvStores(const FakeTikvStores&) = delete;
    FakeTikvStores& operator=(const FakeTikvStores&) = delete;

    [[nodiscard]] std::vector<std::uint16_t> ports() const {
        std::vector<std::uint16_t> found;
        for (const loop::Fd& listener : _listeners) {
            sockaddr_in address{};
            socklen_t size = sizeof address;
            ::getsockname(listener.get(), reinterpret_cast<sockaddr*>(&address), &size);
            found.push_back(ntohs(address.sin_port));
        }
        return found;
    }

    /// Serve until `stop` is called.
    void run() {
        while (!_stopped.load()) {
            run_event_loop_once();
        }
    }

    /// Run one pass of the event loop.
    void run_event_loop_once() {
        const auto events = _reactor.wait(response_due_ns());
        const std::lock_guard lock(_mutex);
        for (const loop::Event& event : events) {
            if (event.data.u64 < _listeners.size()) {
                accept_all(_listeners[event.data.u64].get());
            } else if (event.data.u64 != kWakerId) {
                serve(event.data.u64 - _listeners.size());
            }
        }
        send_due_responses();
    }

    void stop() noexcept {
        _stopped.store(true);
        _waker.notify();
    }

    /// Move the fake stores' server-side latencies into `recorder`, which must have one operation type and one outcome.
    ///
    /// Latencies are measured only for batched commands with a simulated delay. Each is the time from reading the
    /// request to writing the response.
    void merge_latencies_into(LatencyRecorder& recorder) {
        LatencyRecorder taken(1, 1, false);
        {
            const std::lock_guard lock(_mutex);
            _times.swap(taken);
        }
        recorder.add(taken);
    }

    [[nodiscard]] TrafficCounters traffic_counters() {
        const std::lock_guard lock(_mutex);
        return _counts;
    }

  private:
    static constexpr std::uint64_t kWakerId = ~std::uint64_t{0};
    static constexpr std::size_t kReadBufferBytes = std::size_t{256} << 10;

    [[nodiscard]] static loop::Fd listen_on_free_port() {
        loop::Fd fd = loop::open_socket(AF_INET);
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        if (!fd || ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
            ::listen(fd.get(), SOMAXCONN) != 0) {
            throw std::system_error(errno, std::generic_category(), "listen");
        }
        return fd;
    }

    void accept_all(int listener) {
        for (;;) {
            loop::Fd fd = loop::accept_from(listener);
            if (!fd) {
                return;
            }
            const int on = 1;
            ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
            if (_free.empty()) {
                _free.push_back(_sessions.size());
                _sessions.emplace_back();
            }
            const std::size_t index = _free.back();
            _free.pop_back();
            _reactor.add(fd.get(), loop::kReadable, index + _listeners.size());
            _sessions[index] = {
                std::make_unique<Session>(std::move(fd), _responses, _counts, _drop_after, _delays, _times), false};
            ++_counts.connections;
        }
    }

    void serve(std::size_t index) {
        if (_sessions[index].session != nullptr) {
            update_watched_socket_events(index, _sessions[index].session->serve(_read_buffer));
        }
    }

    [[nodiscard]] std::int64_t response_due_ns() const noexcept {
        std::int64_t first = -1;
        for (std::size_t i = 0; !_delays.is_disabled() && i < _sessions.size(); ++i) {
            const std::int64_t due = _sessions[i].session == nullptr ? -1 : _sessions[i].session->response_due_ns();
            first = first < 0 || (due >= 0 && due < first) ? due : first;
        }
        return first;
    }

    void send_due_responses() {
        for (std::size_t i = 0; !_delays.is_disabled() && i < _sessions.size(); ++i) {
            if (_sessions[i].session != nullptr) {
                update_watched_socket_events(i, _sessions[i].session->send_due_responses());
            }
        }
    }

    void update_watched_socket_events(std::size_t index, bool alive) {
        auto& [session, watches_write] = _sessions[index];
        if (!alive) {
            _reactor.remove(session->fd());
            session.reset();
            _free.push_back(index);
        } else if (session->wants_write() != watches_write) {
            watches_write = session->wants_write();
            _reactor.set_watched_events(session->fd(), loop::kReadable | (watches_write ? loop::kWritable : 0U),
                                        index + _listeners.size());
        }
    }

    struct SessionSlot {
        std::unique_ptr<Session> session;
        bool watches_write = false;
    };

    FakeTikvResponses _responses;
    std::uint64_t _drop_after;
    DelaySimulator _delays;
    LatencyRecorder _times{1, 1, false};
    std::vector<std::byte> _read_buffer;
    loop::Waker _waker;
    loop::Reactor _reactor;
    std::vector<loop::Fd> _listeners;
    std::vector<SessionSlot> _sessions;
    std::vector<std::size_t> _free;
    std::mutex _mutex;
    TrafficCounters _counts;
    std::atomic<bool> _stopped{false};
};

}  // namespace ycsbpy::nullstore
