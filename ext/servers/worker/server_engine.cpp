#include "servers/worker/server_engine.hpp"

#include <array>
#include <stdexcept>
#include <utility>

#include "network/loop/tcp_or_tls_socket.hpp"
#include "servers/worker/server_worker.hpp"

namespace ycsbpy::servers {

std::shared_ptr<loop::TlsContext> make_tls(const loop::TlsFiles& files, const loop::TlsOptions& rules) {
    return std::make_shared<loop::TlsContext>(files, rules);
}

NonBlockingSocket::NonBlockingSocket(int fd)
    : _socket(std::make_unique<loop::TcpOrTlsSocket>(loop::Fd(fd), nullptr, std::string())) {}

NonBlockingSocket::~NonBlockingSocket() = default;

void NonBlockingSocket::start_tls(const loop::TlsContext& tls, const std::string& host) {
    _socket->start_tls(tls, host);
}

bool NonBlockingSocket::handshake() {
    const auto state = _socket->is_plain() ? loop::TlsSession::Handshake::failed : _socket->handshake();
    if (state == loop::TlsSession::Handshake::failed) {
        throw std::runtime_error("TLS failed: " + _socket->error_message("it was not started"));
    }
    return state == loop::TlsSession::Handshake::done;
}

std::string NonBlockingSocket::read(std::size_t count) {
    const auto room = std::make_unique_for_overwrite<char[]>(count);  // most replies are far shorter
    return {room.get(), size_or_throw(read_into(room.get(), count))};
}

std::size_t NonBlockingSocket::write(const std::string& bytes) {
    return size_or_throw(write_from(bytes));
}

std::size_t NonBlockingSocket::size_or_throw(std::ptrdiff_t result) const {
    if (result < 0) {
        throw std::runtime_error(_problem);
    }
    return static_cast<std::size_t>(result);
}

std::ptrdiff_t NonBlockingSocket::read_into(char* room, std::size_t size) {
    const std::ptrdiff_t arrived = _socket->read(std::as_writable_bytes(std::span(room, size)));
    if (arrived == 0 || arrived == loop::kConnectionLost) {
        _problem = describe_connection_loss(*_socket, arrived);
        return -1;
    }
    return arrived == loop::kWouldBlock ? 0 : arrived;
}

std::ptrdiff_t NonBlockingSocket::write_from(std::string_view bytes) {
    std::array<iovec, 1> place{{{const_cast<char*>(bytes.data()), bytes.size()}}};
    const std::ptrdiff_t taken = _socket->write(place);
    if (taken < 0) {
        _problem = describe_connection_loss(*_socket, taken);
        return -1;
    }
    return taken;
}

bool NonBlockingSocket::has_unsent_bytes() const noexcept {
    return _socket->has_unsent_bytes();
}

std::string NonBlockingSocket::peer_certificate() const {
    return _socket->peer_certificate();
}

struct NonTikvLoadGenerator::Impl {
    explicit Impl(const DatabaseBenchmarkSettings& plan) : shared(plan) {}

    StateSharedByClientThreads shared;
    std::vector<std::unique_ptr<DatabaseClientThread>> workers;
};

NonTikvLoadGenerator::NonTikvLoadGenerator(const DatabaseBenchmarkSettings& plan, const OperationSource& source,
                                           QueryCallback call_python_driver)
    : LoadGeneratorBase(plan, source), _impl(std::make_unique<Impl>(plan)) {
    if (plan.threads == 0 || plan.threads > plan.clients) {
        throw std::invalid_argument("threads: must be from 1 to the number of clients");
    }
    for (std::uint32_t i = 0; i < plan.threads; ++i) {
        const std::uint64_t clients = even_split_size(plan.clients, plan.threads, i);
        _impl->workers.push_back(
            std::make_unique<DatabaseClientThread>(_impl->shared, i, source, clients, call_python_driver));
    }
}

NonTikvLoadGenerator::~NonTikvLoadGenerator() {
    stop(true);
    join();
}

void NonTikvLoadGenerator::add(std::uint32_t thread, std::uint32_t pool, std::uint64_t slot_id,
                               NonBlockingSocket& socket, const CodecArgs& login) {
    _impl->shared.mailboxes.at(thread).put(NewConnection{std::exchange(*socket._socket, {}), pool, slot_id, login});
}

int NonTikvLoadGenerator::lost_connection_event_fd() const noexcept {
    return _impl->shared.lost.fd();
}

std::vector<std::pair<std::uint64_t, bool>> NonTikvLoadGenerator::take_lost_connections() {
    return _impl->shared.lost.take();
}

std::vector<std::pair<std::uint64_t, int>> NonTikvLoadGenerator::take_interrupted_connections() {
    std::vector<std::pair<std::uint64_t, int>> taken;
    for (const AbandonedConnection& connection : _impl->shared.unanswered.take()) {
        taken.emplace_back(connection.slot_id, duplicate_socket(connection.socket.get()));
    }
    return taken;
}

void NonTikvLoadGenerator::set_connect_error(std::uint32_t pool, const std::string& problem) {
    _impl->shared.set_connect_error(pool, problem);
}

void NonTikvLoadGenerator::broadcast_cluster_change(const CodecArgs& update) {
    for (auto& mailbox : _impl->shared.mailboxes) {
        mailbox.put(update);
    }
}

std::vector<ScenarioCounts> NonTikvLoadGenerator::scenario_counts() {
    std::vector<ScenarioCounts> all;
    for (const auto& worker : _impl->workers) {
        worker->with_stats_locked([&] { all.push_back(worker->codec().scenario_counts()); });
    }
    return all;
}

void NonTikvLoadGenerator::disconnect() {
    for (const auto& worker : _impl->workers) {
        worker->shut_down();
    }
}

engine::PhasePlan& NonTikvLoadGenerator::plan() noexcept {
    return _impl->shared.plan;
}

engine::SharedPhaseState& NonTikvLoadGenerator::shared() const noexcept {
    return _impl->shared;
}

std::vector<engine::LoopThread*> NonTikvLoadGenerator::make_workers() {
    std::vector<engine::LoopThread*> all;
    for (const auto& worker : _impl->workers) {
        all.push_back(worker.get());
    }
    return all;
}

}  // namespace ycsbpy::servers
