// Runs one phase on a database server that has a codec.
//
// Python makes each connection and logs in on a `NonBlockingSocket`, and hands it over. It does so again whenever a
// thread has lost one. This header and those that it includes are all that the bindings see.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/phase/phase_engine.hpp"
#include "network/loop/tls_files.hpp"
#include "servers/worker/byte_stream.hpp"
#include "servers/worker/codec_args.hpp"
#include "servers/worker/scenario_counts.hpp"

namespace ycsbpy::loop {
class TcpOrTlsSocket;
class TlsContext;
}  // namespace ycsbpy::loop

namespace ycsbpy::servers {

struct DatabaseBenchmarkSettings : engine::PhasePlan {
    std::string codec;
    std::uint64_t max_message_bytes = std::uint64_t{1} << 30;  ///< the limit for buffering an incomplete reply
};

/// Create a TLS context. Throws std::runtime_error if a file is invalid, or if the engine was built without TLS.
[[nodiscard]] std::shared_ptr<loop::TlsContext> make_tls(const loop::TlsFiles& files, const loop::TlsOptions& rules);

/// A non-blocking socket, optionally with TLS.
///
/// Python code uses it to log in to the database, and to send the queries of scenario scripts. If the connection is
/// lost, the methods inherited from `ByteStream` return an error, and the others throw std::runtime_error.
class NonBlockingSocket final : public ByteStream {
  public:
    /// Take ownership of a connected, non-blocking socket.
    explicit NonBlockingSocket(int fd);
    ~NonBlockingSocket() override;

    void start_tls(const loop::TlsContext& tls, const std::string& host);
    /// Continue the TLS handshake, and return whether it is complete.
    [[nodiscard]] bool handshake();
    /// Read up to `count` bytes. The result is empty if no data is available.
    [[nodiscard]] std::string read(std::size_t count);
    /// Write data, and return the number of bytes accepted.
    [[nodiscard]] std::size_t write(const std::string& bytes);
    /// The server's certificate in DER; empty without TLS.
    [[nodiscard]] std::string peer_certificate() const;

    [[nodiscard]] std::ptrdiff_t read_into(char* room, std::size_t size) override;
    [[nodiscard]] std::ptrdiff_t write_from(std::string_view bytes) override;
    [[nodiscard]] bool has_unsent_bytes() const noexcept override;
    [[nodiscard]] const char* last_error() const noexcept override { return _problem.c_str(); }

  private:
    friend class NonTikvLoadGenerator;
    [[nodiscard]] std::size_t size_or_throw(std::ptrdiff_t result) const;

    std::unique_ptr<loop::TcpOrTlsSocket> _socket;
    std::string _problem;
};

class NonTikvLoadGenerator final : public engine::LoadGeneratorBase {
  public:
    /// Create the engine for one benchmark phase. Throws std::invalid_argument if the plan is inconsistent or does not
    /// fit the workload.
    NonTikvLoadGenerator(const DatabaseBenchmarkSettings& plan, const OperationSource& source,
                         QueryCallback call_python_driver);
    ~NonTikvLoadGenerator() override;

    /// Hand an authenticated connection to an engine thread. If the connection is lost later, `take_lost_connections`
    /// reports its `slot_id`, so that Python can reconnect.
    void add(std::uint32_t thread, std::uint32_t pool, std::uint64_t slot_id, NonBlockingSocket& socket,
             const CodecArgs& login);

    /// A descriptor that becomes readable when a connection is lost.
    [[nodiscard]] int lost_connection_event_fd() const noexcept;
    /// Return the `slot_id` of each lost connection, and whether the engine itself has closed it after a timeout.
    [[nodiscard]] std::vector<std::pair<std::uint64_t, bool>> take_lost_connections();
    /// Return the connections that were closed with a request in flight, so that the caller can cancel those requests
    /// on the server.
    ///
    /// Each item has the connection's `slot_id` and a duplicate of its socket, or -1 if duplicating failed. The caller
    /// must close the duplicate.
    ///
    /// A connection appears here before it is reported as lost, so the caller can cancel first and then reconnect.
    [[nodiscard]] std::vector<std::pair<std::uint64_t, int>> take_interrupted_connections();

    /// Record why connecting to a database server failed. `pool` is the index of that server's connection pool.
    ///
    /// Operations that time out waiting for a connection report this message. An empty string clears it.
    void set_connect_error(std::uint32_t pool, const std::string& problem);

    /// Send new routing information, such as a Redis Cluster slot map, to the codec of each engine thread.
    void broadcast_cluster_change(const CodecArgs& update);

    /// Return each thread's counters for each scenario statement, since the start of the phase.
    [[nodiscard]] std::vector<ScenarioCounts> scenario_counts();

    /// Close all connections. No thread may be running.
    void disconnect();

  private:
    [[nodiscard]] engine::PhasePlan& plan() noexcept override;
    [[nodiscard]] engine::SharedPhaseState& shared() const noexcept override;
    [[nodiscard]] std::vector<engine::LoopThread*> make_workers() override;

    struct Impl;
    std::unique_ptr<Impl> _impl;
};

}  // namespace ycsbpy::servers
