// The connections of one thread: a pool for each server, which is a store or PD. Connections are opened when first
// needed and again when lost.
//
// Connections to a store are used in turn, but the turn changes only when the open message has enough commands. A
// message with one command costs as much as one with sixteen: two system calls, and one pass of the event loop on both
// sides.
//
// Each connection has a number, from which its id in the reactor is computed. Numbers of closed connections are reused.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "network/loop/reactor.hpp"
#include "network/loop/resolver.hpp"
#include "tikv/worker/store_connection.hpp"

namespace ycsbpy::engine {

template <class Owner, class Connection = StoreConnection<Owner>>
class Connections {
  public:
    /// The event id that signals finished DNS lookups.
    static constexpr std::uint32_t kNames = 0xFFFFFFFE;

    /// Opens `width` connections to each store, for `clients` clients. Uses TLS if `tls` is not null. `first_id` is
    /// added to the numbers of connections to get their ids in the reactor.
    Connections(Owner& owner, loop::Reactor& reactor, loop::Resolver& resolver, std::uint32_t width,
                std::uint64_t clients, const loop::TlsContext* tls, std::uint64_t first_id = 0)
        : _owner(owner),
          _reactor(reactor),
          _resolver(resolver),
          _tls(tls),
          _first_id(first_id),
          _width(width),
          _fill(fill_of(width, clients)),
          _read_buffer(kReadBufferBytes) {
        _reactor.add(_looked_up->fd(), loop::kReadable, _first_id + kNames);
    }

    [[nodiscard]] Connection& at(std::uint32_t number) noexcept { return *_all[number]; }

    /// The connection to use for the next command to a store. Opens one if necessary.
    [[nodiscard, gnu::flatten]] std::uint32_t connection_to(std::uint64_t store_id, const std::string& address) {
        Pool& pool = _pools[store_id];
        if (pool.numbers.empty()) {
            pool.numbers.resize(_width, kNone);
        }
        if (const std::uint32_t present = pool.numbers[pool.next];
            is_good(present, store_id, address) && _all[present]->is_filling(_fill)) {
            return present;
        }
        pool.next = (pool.next + 1) % _width;
        std::uint32_t& number = pool.numbers[pool.next];
        if (!is_good(number, store_id, address)) {
            number = connect(store_id, address);
        }
        return number;
    }

    /// Start to reconnect to a store that was unreachable, unless a connection is already open or being opened.
    void probe(std::uint64_t store_id, const std::string& address) {
        Pool& pool = _pools[store_id];
        pool.numbers.resize(_width, kNone);
        if (std::ranges::none_of(pool.numbers, [&](auto number) { return is_good(number, store_id, address); })) {
            pool.numbers[pool.next] = connect(store_id, address);
        }
    }

    /// Open all connections to a store in advance.
    void prepare(std::uint64_t store_id, const std::string& address) {
        for (std::size_t i = 0; i < _width; ++i) {
            static_cast<void>(connection_to(store_id, address));
        }
    }

    /// Whether any connection is still being established.
    [[nodiscard]] bool is_any_opening() const {
        return std::ranges::any_of(_all, [](const auto& connection) {
            return connection != nullptr && !connection->is_lost() && !connection->is_ready();
        });
    }

    /// Whether a raw write to this store has succeeded recently, on any connection.
    [[nodiscard]] bool is_writing(std::uint64_t store_id, std::int64_t now) const {
        return std::ranges::any_of(_all, [&](const auto& connection) {
            return connection != nullptr && connection->store_id() == store_id && connection->is_writing(now);
        });
    }

    void socket_event(std::uint32_t number, std::uint32_t events) {
        if (number == kNames) {
            take_lookups();
            return;
        }
        if (number >= _all.size() || _all[number] == nullptr) {
            return;
        }
        _all[number]->event((events & (loop::kWritable | loop::kFailed)) != 0,
                            (events & (loop::kReadable | loop::kFailed)) != 0, _read_buffer, loop::now_ns());
        mark_dirty(number);
    }

    /// Mark a connection that has data to write or was lost, so that the next `flush` handles it.
    void mark_dirty(std::uint32_t number) {
        if (!std::exchange(_states[number].is_dirty, true)) {
            _dirty.push_back(number);
        }
    }

    /// Write all pending data. Returns whether connections were lost; the owner must then call `take_lost`, and flush
    /// again because retries may have produced new data.
    [[nodiscard]] bool flush() {
        _flushing.clear();
        std::swap(_flushing, _dirty);
        for (const std::uint32_t number : _flushing) {
            _states[number].is_dirty = false;
            if (_all[number] != nullptr) {
                flush(number);
            }
        }
        return !_lost.empty();
    }

    /// Remove and return a lost connection; null if there is none.
    [[nodiscard]] std::unique_ptr<Connection> take_lost() {
        while (!_lost.empty()) {
            const std::uint32_t number = _lost.back();
            _lost.pop_back();
            if (_all[number] == nullptr || !_all[number]->is_lost()) {
                continue;
            }
            if (_all[number]->fd() >= 0) {
                _reactor.remove(_all[number]->fd());
            }
            _free.push_back(number);
            std::ranges::replace(_pools[_all[number]->store_id()].numbers, number, kNone);
            _lookups.erase(number);
            return std::move(_all[number]);
        }
        return nullptr;
    }

    /// Check for each connection whether its store still responds, then call `visit(connection)`.
    template <class Visit>
    void check_responses(std::int64_t now, Visit&& visit) {
        for (std::uint32_t number = 0; number < _all.size(); ++number) {
            if (_all[number] != nullptr) {
                _all[number]->check_responses(now);
                visit(*_all[number]);
                mark_dirty(number);
            }
        }
    }

    void close() {
        for (const auto& connection : _all) {
            if (connection != nullptr) {
                connection->lose("closed", {});
            }
        }
        _all.clear();
    }

  private:
    static constexpr std::size_t kReadBufferBytes = std::size_t{256} << 10;
    static constexpr std::uint32_t kNone = 0xFFFFFFFF;
    static constexpr std::uint64_t kMinCommandsPerMessage =
        64;  ///< minimum commands per message; longer messages save little

    struct Pool {
        std::vector<std::uint32_t> numbers;
        std::size_t next = 0;
    };

    /// A connection's registration in the event loop.
    struct State {
        std::uint32_t watched = 0;  ///< the connection's `sockets()` when its socket was registered
        bool watches_write = false;
        bool is_dirty = false;
    };

    /// How many commands go to one connection before the next is used: its share of the clients, so that all
    /// connections are used if there are many clients, but at least `kMinCommandsPerMessage`.
    [[nodiscard]] static std::size_t fill_of(std::uint32_t width, std::uint64_t clients) noexcept {
        return static_cast<std::size_t>(std::max(kMinCommandsPerMessage, clients / width));
    }

    [[nodiscard]] bool is_good(std::uint32_t number, std::uint64_t store_id, const std::string& address) const {
        return number != kNone && _all[number] != nullptr && _all[number]->is_usable() &&
               _all[number]->store_id() == store_id && _all[number]->address() == address;
    }

    [[nodiscard, gnu::noinline]] std::uint32_t connect(std::uint64_t store_id, const std::string& address) {
        std::uint32_t number = 0;
        if (_free.empty()) {
            number = static_cast<std::uint32_t>(_all.size());
            _all.emplace_back();
            _states.emplace_back();
        } else {
            number = _free.back();
            _free.pop_back();
        }
        _all[number] = std::make_unique<Connection>(_owner, store_id, address, _tls);
        _states[number].watched = 0;
        if (auto endpoints = loop::endpoints_of(address, AI_NUMERICHOST); !endpoints.empty()) {
            _all[number]->dial(std::move(endpoints));
        } else {
            _lookups[number] = _resolver.look_up(address, _looked_up);
        }
        mark_dirty(number);
        return number;
    }

    /// Connect to the hosts whose DNS lookup has finished.
    void take_lookups() {
        _looked_up->take();
        std::erase_if(_lookups, [this](const auto& one) {
            std::vector<loop::Endpoint> endpoints;
            const bool is_done = one.second->take(endpoints);
            if (is_done) {
                _all[one.first]->dial(std::move(endpoints));
                mark_dirty(one.first);
            }
            return is_done;
        });
    }

    void flush(std::uint32_t number) {
        Connection& connection = *_all[number];
        connection.flush();
        if (connection.is_lost()) {
            _lost.push_back(number);
            return;
        }
        if (connection.is_resolving()) {
            return;
        }
        const bool wants = connection.wants_write() || connection.is_connecting();
        State& state = _states[number];
        if (state.watched != connection.sockets()) {  // the old socket, if any, is closed
            state.watched = connection.sockets();
            state.watches_write = wants;
            _reactor.add(connection.fd(), loop::kReadable | (wants ? loop::kWritable : 0U), _first_id + number);
        }
        if (wants != state.watches_write) {
            state.watches_write = wants;
            _reactor.change(connection.fd(), loop::kReadable | (wants ? loop::kWritable : 0U), _first_id + number);
        }
    }

    Owner& _owner;
    loop::Reactor& _reactor;
    loop::Resolver& _resolver;
    const loop::TlsContext* _tls;
    std::uint64_t _first_id;
    std::size_t _width;
    std::size_t _fill;
    std::vector<std::byte> _read_buffer;
    std::map<std::uint64_t, Pool> _pools;  ///< a hash table would need a division for each command
    std::vector<std::unique_ptr<Connection>> _all;
    std::vector<State> _states;
    std::shared_ptr<const loop::Waker> _looked_up = std::make_shared<const loop::Waker>();
    std::unordered_map<std::uint32_t, std::shared_ptr<loop::Lookup>> _lookups;
    std::vector<std::uint32_t> _dirty;
    std::vector<std::uint32_t> _flushing;  ///< swapped with `_dirty`, so that `flush` does not allocate
    std::vector<std::uint32_t> _free;
    std::vector<std::uint32_t> _lost;
};

}  // namespace ycsbpy::engine
