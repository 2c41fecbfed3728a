// What the engine needs for the protocol of a database server. A codec does no I/O and reads no clock.
//
// Python has connected and logged in (`ycsbpy/databases/common/native_path.py`). Then a `Session` turns calls into
// bytes, and the bytes of replies into outcomes.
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
#include "servers/worker/context.hpp"
#include "servers/worker/lost.hpp"
#include "servers/worker/statement_counts.hpp"

namespace ycsbpy::servers {

inline constexpr std::uint32_t kNoPool = 0xFFFFFFFF;

/// One connection. After `BadReply` or `Lost`, it is only destroyed; its destructor must not use calls.
class Session {
  public:
    struct Ended {
        Call* call;
        std::uint32_t again_in;
    };

    virtual ~Session() = default;

    /// Whether `begin` may be called now.
    [[nodiscard]] virtual bool takes_call() const noexcept = 0;

    /// Write the first request of a call to `out`. The call stays in place until `end`, and may send further requests.
    virtual void begin(Call& call) = 0;

    /// Use the whole messages at the front of `bytes`, and return their size. The rest is offered again with what
    /// follows it. The worker closes the connection if that rest grows beyond a limit.
    [[nodiscard]] virtual std::size_t receive(std::string_view bytes, std::int64_t now_ns) = 0;

    /// Whether the session waits for a statement that it prepares ahead of its calls. Like a call, that request has a
    /// timeout of its own, and is cancelled in the server if the connection is closed.
    [[nodiscard]] virtual bool is_preparing() const noexcept { return false; }

    /// Called four times a second.
    virtual void tick(std::int64_t /*now_ns*/) {}

    /// Called before `out` is sent, for a session that keeps its requests elsewhere until then.
    virtual void before_sending() {}

    /// Write a goodbye, so that the server logs no lost connection.
    virtual void leave() {}

    Output out;
    std::vector<Ended> ended;  ///< the worker takes these after each function above

  protected:
    /// All rows of the call are settled.
    void end(Call& call) { ended.push_back({&call, kNoPool}); }

    /// The server has not applied the call. It begins again, on a connection of that pool.
    void again(Call& call, std::uint32_t pool) { ended.push_back({&call, pool}); }
};

/// What the sessions of one thread share.
class Codec {
  public:
    virtual ~Codec() = default;

    /// `login` is what Python's login has returned.
    [[nodiscard]] virtual std::unique_ptr<Session> open(const Words& login) = 0;

    /// The pool whose connections lead to the server of this call.
    [[nodiscard]] virtual std::uint32_t pool_of(const Call&) { return 0; }

    /// Python has news, such as a map of slots. Afterwards, `pool_of` is asked again for the calls that wait.
    virtual void told(const Words&) {}

    // ---- for a codec that counts a scenario's statements

    /// A call has its outcome, with or without a reply. The time is that since its attempt began.
    virtual void call_ended(const Call&, std::int64_t /*elapsed_ns*/) {}
    /// Decide whether an ended call is retried, and return the backoff. `total_ns` is the time of all its attempts.
    [[nodiscard]] virtual std::optional<std::int64_t> plan_retry(const Call&, std::size_t /*retries*/,
                                                                 std::int64_t /*total_ns*/) {
        return std::nullopt;
    }
    virtual void add_statement_counts(std::vector<StatementCounts>&) const {}
};

/// Throws std::invalid_argument for an unknown name. `codecs.cpp` lists the names.
[[nodiscard]] std::unique_ptr<Codec> make_codec(std::string_view name, Context& context);

}  // namespace ycsbpy::servers
