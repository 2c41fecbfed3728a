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
#include "servers/worker/statement_counts.hpp"
#include "servers/worker/words.hpp"

namespace ycsbpy::loop {
class Wire;
class TlsContext;
}  // namespace ycsbpy::loop

namespace ycsbpy::servers {

struct ServerPlan : engine::PhasePlan {
    std::string codec;
    std::uint64_t longest_message = std::uint64_t{1} << 30;  ///< bytes of a reply that a connection keeps at most
};

/// Throws std::runtime_error if a file is invalid, or if the engine has no TLS.
[[nodiscard]] std::shared_ptr<loop::TlsContext> make_tls(const loop::TlsFiles& files, const loop::TlsRules& rules);

/// A connection during its login, or one of a scenario. No function waits. Except for those of `ByteStream`, they throw
/// std::runtime_error if the connection is lost.
class Wire final : public ByteStream {
  public:
    /// Takes a connected socket that does not block.
    explicit Wire(int fd);
    ~Wire() override;

    void start_tls(const loop::TlsContext& tls, const std::string& host);
    /// Continue the handshake, and return whether it is done.
    [[nodiscard]] bool handshake();
    /// At most `count` bytes; none if none have arrived.
    [[nodiscard]] std::string read(std::size_t count);
    /// Returns how many bytes were taken.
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
    ServerEngine(const ServerPlan& plan, const OperationSource& source, Ask ask);
    ~ServerEngine() override;

    /// Give a connection to a thread. `ticket` names it in `take_lost`.
    void add(std::uint32_t thread, std::uint32_t pool, std::uint64_t ticket, Wire& wire, const Words& login);

    /// Becomes readable when a connection is lost.
    [[nodiscard]] int lost_fd() const noexcept;
    [[nodiscard]] std::vector<std::uint64_t> take_lost();
    /// The ticket and the socket (or -1) of each connection that was closed without the answer to a call. The caller
    /// must close the socket. A connection is here before it is in `take_lost`, and also after a forced stop.
    [[nodiscard]] std::vector<std::pair<std::uint64_t, int>> take_unanswered();

    /// Why no connection of a pool can be made, for the errors of calls that wait in vain; empty if one can.
    void set_problem(std::uint32_t pool, const std::string& problem);

    /// Pass news to the codec of each thread.
    void tell(const Words& news);

    /// What each thread has counted for each statement of a scenario, since the phase began.
    [[nodiscard]] std::vector<StatementCounts> statement_counts();

    /// Close all connections. No thread may be running.
    void disconnect();

  private:
    [[nodiscard]] engine::PhasePlan& plan() noexcept override;
    [[nodiscard]] engine::SharedPhase& shared() const noexcept override;
    [[nodiscard]] std::vector<engine::LoopThread*> make_workers() override;

    struct Parts;
    std::unique_ptr<Parts> _parts;
};

}  // namespace ycsbpy::servers
