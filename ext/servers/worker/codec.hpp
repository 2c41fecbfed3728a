// The interface that each database protocol implements. A codec does no I/O.
//
// Python connects and logs in (`ycsbpy/databases/common/server_adapter.py`). Then a `Session` encodes calls as
// requests, and decodes replies into outcomes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "servers/worker/bytes.hpp"
#include "servers/worker/call.hpp"
#include "servers/worker/connection_lost.hpp"
#include "servers/worker/context.hpp"
#include "servers/worker/scenario_counts.hpp"

namespace ycsbpy::servers {

inline constexpr std::uint32_t kNoPool = 0xFFFFFFFF;

/// The protocol state of one connection: encodes driver calls as requests, and decodes the replies. It is unusable
/// after throwing `BadReply` or `ConnectionLost`. Its destructor must not access any `DatabaseRequest` object.
class Session {
  public:
    struct Ended {
        DatabaseRequest* call;
        std::uint32_t retry_pool;
    };

    struct Progress {
        DatabaseRequest* call = nullptr;
        std::int64_t at_ns = 0;
    };

    virtual ~Session() = default;

    /// Whether the connection can take another call now.
    [[nodiscard]] virtual bool can_start_operation() const noexcept = 0;

    /// Start a database operation by writing its first request to the output buffer. Further requests may follow.
    ///
    /// `call` stays valid until the session reports completion with `end_call(call)`.
    virtual void begin_call(DatabaseRequest& call) = 0;

    /// Parse the complete messages in `bytes`, and return the bytes consumed. The remainder is passed again with the
    /// next data. The worker closes the connection if the remainder exceeds a limit.
    [[nodiscard]] virtual std::size_t receive(std::string_view bytes, std::int64_t now_ns) = 0;

    /// Whether the connection is preparing an SQL statement in advance, outside any operation. The prepare request has
    /// its own timeout, and is cancelled on the server if the connection is closed.
    [[nodiscard]] virtual bool is_preparing_statement() const noexcept { return false; }

    /// Check the session's own timeouts. Called four times a second.
    virtual void on_periodic_timer(std::int64_t /*now_ns*/) {}

    /// Called just before `out` is sent, so that a session with its own buffer can copy its requests to `out`.
    virtual void flush_to_output_buffer() {}

    /// Write the quit message, so that the server does not log an aborted connection.
    virtual void write_disconnect_message() {}

    SendBuffer out;
    std::vector<Ended> ended;  ///< finished calls, which the worker collects after each method above
    Progress progress;         ///< see `restart_timeout`; the worker collects it likewise

  protected:
    /// Give a call's next request the full timeout.
    void restart_timeout(DatabaseRequest& call, std::int64_t now_ns) noexcept { progress = {&call, now_ns}; }

    /// Report that a database operation has finished. The caller must already have set an outcome, such as success or
    /// failure, for every key that the operation accessed.
    void end_call(DatabaseRequest& call) { ended.push_back({&call, kNoPool}); }

    /// Retry a call that the server has not applied, on a connection of `pool`.
    void retry_in_pool(DatabaseRequest& call, std::uint32_t pool) { ended.push_back({&call, pool}); }
};

/// The base class for implementations of a database's wire protocol. It creates a `Session` for each connection.
///
/// Each thread has its own codec, which holds the state that the thread's connections share.
class Codec {
  public:
    virtual ~Codec() = default;

    /// Create the session for a connection that Python has opened and authenticated. `login` holds protocol-specific
    /// values from that step, such as an auth token.
    [[nodiscard]] virtual std::unique_ptr<Session> create_session(const CodecArgs& login) = 0;

    /// Return the index of the connection pool for the server that must handle this call.
    [[nodiscard]] virtual std::uint32_t pool_index_for(const DatabaseRequest&) { return 0; }

    /// Called when Python sends new routing information, such as a Redis Cluster slot map. Calls that are waiting for a
    /// connection are then routed again with `pool_index_for`.
    virtual void on_routing_update(const CodecArgs&) {}

    // ---- for a codec that runs a scenario's operations

    /// Count an attempt that has ended, even without a reply or a connection. Returns the delay in nanoseconds before
    /// the next attempt, or nothing if the call's outcome is final.
    [[nodiscard]] virtual std::optional<std::int64_t> end_attempt(DatabaseRequest&, std::int64_t /*now_ns*/,
                                                                  bool /*may_retry*/) {
        return std::nullopt;
    }
    [[nodiscard]] virtual ScenarioCounts scenario_counts() const { return {}; }
};

/// Create the codec with this name, as listed in `codecs.cpp`. Throws std::invalid_argument for an unknown name.
[[nodiscard]] std::unique_ptr<Codec> make_codec(std::string_view name, WorkloadAndDriverAccess& context);

}  // namespace ycsbpy::servers
