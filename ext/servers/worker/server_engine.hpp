// Runs one phase on a database server that has a codec.
//
// Python makes each connection and logs in on a `Wire`, and hands it over. It does so again whenever a thread has lost
// one. This header and those that it includes are all that the bindings see.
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
#include "servers/worker/statement_counts.hpp"

namespace ycsbpy::loop {
class Wire;
class TlsContext;
}  // namespace ycsbpy::loop

namespace ycsbpy::servers {

struct ServerPlan : engine::PhasePlan {
    std::string codec;
    std::uint64_t max_message_bytes = std::uint64_t{1} << 30;  ///< the limit for buffering an incomplete reply
};

/// Create a TLS context. Throws std::runtime_error if a file is invalid, or if the engine was built without TLS.
[[nodiscard]] std::shared_ptr<loop::TlsContext> make_tls(const loop::TlsFiles& files, const loop::TlsOptions& rules);

/// A non-blocking connection that Python uses for a login or a scenario. If the connection is lost, all methods except
/// those of `ByteStream` throw std::runtime_error.
class Wire final : public ByteStream {
  public:
    /// Take ownership of a connected, non-blocking socket.
    explicit Wire(int fd);
    ~Wire() override;

    void start_tls(const loop::TlsContext& tls, const std::string& host);
    /// Continue the handshake, and return whether it is done.
    [[nodiscard]] bool handshake();
    /// Read up to `count` bytes. The result is empty if no data is available.
    [[nodiscard]] std::string read(std::size_t count);
    /// Write data, and return the number of bytes accepted.
    [[nodiscard]] std::size_t write(const std::string& bytes);
    /// The server's certificate in DER; empty without TLS.
    [[nodiscard]] std::string peer_certificate() const;

    [[nodiscard]] std::ptrdiff_t read_into(char* room, std::size_t size) override;
    [[nodiscard]] std::ptrdiff_t write_from(std::string_view bytes) override;
    [[nodiscard]] bool has_unsent() const noexcept override;
    [[nodiscard]] const char* problem() const noexcept override { return _problem.c_str(); }

  private:
    friend class ServerEngine;
    [[nodiscard]] std::size_t size_or_throw(std::ptrdiff_t result) const;

    std::unique_ptr<loop::Wire> _wire;
    std::string _problem;
};

class ServerEngine final : public engine::PhaseEngine {
  public:
    /// Throws std::invalid_argument if the plan is inconsistent or does not fit the workload.
    ServerEngine(const ServerPlan& plan, const OperationSource& source, QueryCallback query_python);
    ~ServerEngine() override;

    /// Hand a logged-in connection to a thread. `slot_id` identifies the connection in `take_lost`.
    void add(std::uint32_t thread, std::uint32_t pool, std::uint64_t slot_id, Wire& wire, const CodecArgs& login);

    /// A descriptor that becomes readable when a connection is lost.
    [[nodiscard]] int lost_fd() const noexcept;
    [[nodiscard]] std::vector<std::uint64_t> take_lost();
    /// Return the ID and socket (or -1) of each connection that was closed with a call in flight. The caller must close
    /// the socket. A connection appears here before it does in `take_lost`, and also after a forced stop.
    [[nodiscard]] std::vector<std::pair<std::uint64_t, int>> take_unanswered();

    /// Set the connect error to report for calls that time out waiting for this pool. An empty string clears it.
    void set_connect_error(std::uint32_t pool, const std::string& problem);

    /// Broadcast an update to the codec of each thread.
    void broadcast(const CodecArgs& update);

    /// Return each thread's counters for each scenario statement, since the start of the phase.
    [[nodiscard]] std::vector<StatementCounts> statement_counts();

    /// Close all connections. No thread may be running.
    void disconnect();

  private:
    [[nodiscard]] engine::PhasePlan& plan() noexcept override;
    [[nodiscard]] engine::SharedPhase& shared() const noexcept override;
    [[nodiscard]] std::vector<engine::LoopThread*> make_workers() override;

    struct Impl;
    std::unique_ptr<Impl> _impl;
};

}  // namespace ycsbpy::servers
