// Looks up host names outside of the event loops. A lookup can block for many seconds and cannot be interrupted.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "network/loop/reactor.hpp"
#include "network/loop/socket.hpp"

namespace ycsbpy::loop {

/// An asynchronous DNS lookup of one host. Several connections may wait for the same lookup.
class DnsLookup {
  public:
    /// Register a waker to be notified when the DNS lookup finishes. Returns false if the lookup has already finished.
    [[nodiscard]] bool add_waiter(const std::shared_ptr<const Waker>& waiting) {
        const std::lock_guard lock(_mutex);
        if (!_is_done) {
            _waiting.push_back(waiting);
        }
        return !_is_done;
    }

    void finish(std::vector<Endpoint> endpoints) {
        const std::lock_guard lock(_mutex);
        _endpoints = std::move(endpoints);
        _is_done = true;
        for (const auto& waiting : std::exchange(_waiting, {})) {
            waiting->notify();
        }
    }

    /// Returns whether the lookup has finished. If so, `endpoints` is set to its result.
    [[nodiscard]] bool try_get_endpoints(std::vector<Endpoint>& endpoints) {
        const std::lock_guard lock(_mutex);
        if (_is_done) {
            endpoints = _endpoints;
        }
        return _is_done;
    }

  private:
    std::mutex _mutex;
    std::vector<std::shared_ptr<const Waker>> _waiting;
    std::vector<Endpoint> _endpoints;
    bool _is_done = false;
};

/// Runs each lookup in its own thread, so that a slow one does not delay others. Simultaneous lookups of the same host
/// share one thread. The threads are detached.
class Resolver {
  public:
    /// Start to look up HOST:PORT, or join a running lookup of it. `waiting` is signalled when it has finished.
    [[nodiscard]] std::shared_ptr<DnsLookup> look_up(const std::string& address,
                                                     const std::shared_ptr<const Waker>& waiting) {
        const std::lock_guard lock(_mutex);
        std::weak_ptr<DnsLookup>& pending = _pending[address];
        if (auto lookup = pending.lock(); lookup != nullptr && lookup->add_waiter(waiting)) {
            return lookup;
        }
        const auto lookup = std::make_shared<DnsLookup>();
        static_cast<void>(lookup->add_waiter(waiting));
        pending = lookup;
        try {
            std::thread([lookup, address] { lookup->finish(resolve_endpoints(address)); }).detach();
        } catch (const std::system_error&) {  // cannot start a thread: report no endpoints, and let the caller retry
            lookup->finish({});
        }
        return lookup;
    }

  private:
    std::mutex _mutex;
    std::unordered_map<std::string, std::weak_ptr<DnsLookup>> _pending;
};

}  // namespace ycsbpy::loop
