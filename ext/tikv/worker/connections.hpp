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
class ConnectionPools {
  public:
    /// The event id that signals finished DNS lookups.
    static constexpr std::uint32_t kDnsEventId = 0xFFFFFFFE;

    /// Create empty connection pools, which grow to `pool_size` connections per store and serve `clients` clients. Uses
    /// TLS if `tls` is not null. Connection n is registered in the event loop with the id `first_id + n`.
    ConnectionPools(Owner& owner, loop::Reactor& reactor, loop::Resolver& resolver, std::uint32_t pool_size,
                    std::uint64_t clients, const loop::TlsContext* tls, std::uint64_t first_id = 0)
        : _owner(owner),
          _reactor(reactor),
          _resolver(resolver),
          _tls(tls),
          _first_id(first_id),
          _pool_size(pool_size),
          _commands_per_message(commands_per_message(pool_size, clients)),
          _read_buffer(kReadBufferBytes) {
        _reactor.add(_dns_waker->fd(), loop::kReadable, _first_id + kDnsEventId);
    }

    [[nodiscard]] Connection& connection_by_id(std::uint32_t connection_id) noexcept {
        return *_by_number[connection_id];
    }

    /// The connection to use for the next command to a store. Opens one if necessary.
    [[nodiscard, gnu::flatten]] std::uint32_t connection_to(std::uint64_t store_id, const std::string& address) {
        Pool& pool = _pools[store_id];
        if (pool.numbers.empty()) {
            pool.numbers.resize(_pool_size, kNoConnection);
        }
        if (const std::uint32_t present = pool.numbers[pool.next];
            is_usable_connection_to(present, store_id, address) &&
            _by_number[present]->current_batch_has_space(_commands_per_message)) {
            return present;
        }
        pool.next = (pool.next + 1) % _pool_size;
        std::uint32_t& connection_id = pool.numbers[pool.next];
        if (!is_usable_connection_to(connection_id, store_id, address)) {
            connection_id = connect(store_id, address);
        }
        return connection_id;
    }

    /// Start to reconnect to a store that was unreachable, unless a connection is already open or being opened.
    void try_reconnect(std::uint64_t store_id, const std::string& address) {
        Pool& pool = _pools[store_id];
        pool.numbers.resize(_pool_size, kNoConnection);
        if (std::ranges::none_of(pool.numbers, [&](auto connection_id) {
                return is_usable_connection_to(connection_id, store_id, address);
            })) {
            pool.numbers[pool.next] = connect(store_id, address);
        }
    }

    /// Open all connections to a store in advance.
    void preconnect(std::uint64_t store_id, const std::string& address) {
        for (std::size_t i = 0; i < _pool_size; ++i) {
            static_cast<void>(connection_to(store_id, address));
        }
    }

    /// Whether any connection is still being established.
    [[nodiscard]] bool is_any_connection_opening() const {
        return std::ranges::any_of(_by_number, [](const auto& connection) {
            return connection != nullptr && !connection->is_lost() && !connection->is_ready();
        });
    }

    /// Whether a raw write to this store has succeeded recently, on any connection.
    [[nodiscard]] bool has_recent_successful_write(std::uint64_t store_id, std::int64_t now) const {
        return std::ranges::any_of(_by_number, [&](const auto& connection) {
            return connection != nullptr && connection->store_id() == store_id &&
                   connection->has_recent_successful_write(now);
        });
    }

    void dispatch_socket_event(std::uint32_t connection_id, std::uint32_t events) {
        if (connection_id == kDnsEventId) {
            connect_resolved_hosts();
            return;
        }
        if (connection_id >= _by_number.size() || _by_number[connection_id] == nullptr) {
            return;
        }
        _by_number[connection_id]->on_socket_event((events & (loop::kWritable | loop::kFailed)) != 0,
                                                   (events & (loop::kReadable | loop::kFailed)) != 0, _read_buffer,
                                                   loop::now_ns());
        mark_for_flush(connection_id);
    }

    /// Mark a connection that has data to write or was lost, so that the next `flush` handles it.
    void mark_for_flush(std::uint32_t connection_id) {
        if (!std::exchange(_states[connection_id].is_dirty, true)) {
            _dirty.push_back(connection_id);
        }
    }

    /// Write the pending data of all connections, and return whether any connection was lost. If so, the caller must
    /// handle it with `take_lost_connection`, and then flush again to send the retries.
    [[nodiscard]] bool flush() {
        _flushing.clear();
        std::swap(_flushing, _dirty);
        for (const std::uint32_t connection_id : _flushing) {
            _states[connection_id].is_dirty = false;
            if (_by_number[connection_id] != nullptr) {
                flush(connection_id);
            }
        }
        return !_lost.empty();
    }

    /// Remove and return a lost connection; null if there is none.
    [[nodiscard]] std::unique_ptr<Connection> take_lost_connection() {
        while (!_lost.empty()) {
            const std::uint32_t connection_id = _lost.back();
            _lost.pop_back();
            if (_by_number[connection_id] == nullptr || !_by_number[connection_id]->is_lost()) {
                continue;
            }
            if (_by_number[connection_id]->fd() >= 0) {
                _reactor.remove(_by_number[connection_id]->fd());
            }
            _free.push_back(connection_id);
            std::ranges::replace(_pools[_by_number[connection_id]->store_id()].numbers, connection_id, kNoConnection);
            _lookups.erase(connection_id);
            return std::move(_by_number[connection_id]);
        }
        return nullptr;
    }

    /// Check for each connection whether its store still responds, then call `visit(connection)`.
    template <class Visit>
    void check_for_stalls(std::int64_t now, Visit&& visit) {
        for (std::uint32_t connection_id = 0; connection_id < _by_number.size(); ++connection_id) {
            if (_by_number[connection_id] != nullptr) {
                _by_number[connection_id]->check_for_stalls(now);
                visit(*_by_number[connection_id]);
                mark_for_flush(connection_id);
            }
        }
    }

    void close() {
        for (const auto& connection : _by_number) {
            if (connection != nullptr) {
                connection->mark_lost("closed", {});
            }
        }
        _by_number.clear();
    }

  private:
    static constexpr std::size_t kReadBufferBytes = std::size_t{256} << 10;
    static constexpr std::uint32_t kNoConnection = 0xFFFFFFFF;
    static constexpr std::uint64_t kMinCommandsPerMessage =
        64;  ///< minimum commands per message; longer messages save little

    struct Pool {
        std::vector<std::uint32_t> numbers;
        std::size_t next = 0;
    };

    /// A connection's registration in the event loop.
    struct PollState {
        std::uint32_t registered_socket = 0;  ///< the connection's `sockets_opened()` when its socket was registered
        bool watches_write = false;
        bool is_dirty = false;
    };

    /// How many commands to put in one gRPC message before switching to the pool's next connection.
    ///
    /// The result spreads the clients' requests evenly over the connections, but is at least `kMinCommandsPerMessage`.
    [[nodiscard]] static std::size_t commands_per_message(std::uint32_t pool_size, std::uint64_t clients) noexcept {
        return static_cast<std::size_t>(std::max(kMinCommandsPerMessage, clients / pool_size));
    }

    [[nodiscard]] bool is_usable_connection_to(std::uint32_t connection_id, std::uint64_t store_id,
                                               const std::string& address) const {
        return connection_id != kNoConnection && _by_number[connection_id] != nullptr &&
               _by_number[connection_id]->is_usable() && _by_number[connection_id]->store_id() == store_id &&
               _by_number[connection_id]->address() == address;
    }

    [[nodiscard, gnu::noinline]] std::uint32_t connect(std::uint64_t store_id, const std::string& address) {
        std::uint32_t connection_id = 0;
        if (_free.empty()) {
            connection_id = static_cast<std::uint32_t>(_by_number.size());
            _by_number.emplace_back();
            _states.emplace_back();
        } else {
            connection_id = _free.back();
            _free.pop_back();
        }
        _by_number[connection_id] = std::make_unique<Connection>(_owner, store_id, address, _tls);
        _states[connection_id].registered_socket = 0;
        if (auto endpoints = loop::resolve_endpoints(address, AI_NUMERICHOST); !endpoints.empty()) {
            _by_number[connection_id]->dial(std::move(endpoints));
        } else {
            _lookups[connection_id] = _resolver.look_up(address, _dns_waker);
        }
        mark_for_flush(connection_id);
        return connection_id;
    }

    void connect_resolved_hosts() {
        _dns_waker->clear_notifications();
        std::erase_if(_lookups, [this](const auto& one) {
            std::vector<loop::Endpoint> endpoints;
            const bool is_done = one.second->try_get_endpoints(endpoints);
            if (is_done) {
                _by_number[one.first]->dial(std::move(endpoints));
                mark_for_flush(one.first);
            }
            return is_done;
        });
    }

    void flush(std::uint32_t connection_id) {
        Connection& connection = *_by_number[connection_id];
        connection.flush();
        if (connection.is_lost()) {
            _lost.push_back(connection_id);
            return;
        }
        if (connection.is_resolving()) {
            return;
        }
        const bool wants = connection.wants_write() || connection.is_connecting();
        PollState& state = _states[connection_id];
        if (state.registered_socket != connection.sockets_opened()) {  // the old socket, if any, is closed
            state.registered_socket = connection.sockets_opened();
            state.watches_write = wants;
            _reactor.add(connection.fd(), loop::kReadable | (wants ? loop::kWritable : 0U), _first_id + connection_id);
        }
        if (wants != state.watches_write) {
            state.watches_write = wants;
            _reactor.set_watched_events(connection.fd(), loop::kReadable | (wants ? loop::kWritable : 0U),
                                        _first_id + connection_id);
        }
    }

    Owner& _owner;
    loop::Reactor& _reactor;
    loop::Resolver& _resolver;
    const loop::TlsContext* _tls;
    std::uint64_t _first_id;
    std::size_t _pool_size;
    std::size_t _commands_per_message;
    std::vector<std::byte> _read_buffer;
    std::map<std::uint64_t, Pool> _pools;  ///< a hash table would need a division for each command
    std::vector<std::unique_ptr<Connection>> _by_number;
    std::vector<PollState> _states;
    std::shared_ptr<const loop::Waker> _dns_waker = std::make_shared<const loop::Waker>();
    std::unordered_map<std::uint32_t, std::shared_ptr<loop::DnsLookup>> _lookups;
    std::vector<std::uint32_t> _dirty;
    std::vector<std::uint32_t> _flushing;  ///< swapped with `_dirty`, so that `flush` does not allocate
    std::vector<std::uint32_t> _free;
    std::vector<std::uint32_t> _lost;
};

}  // namespace ycsbpy::engine
