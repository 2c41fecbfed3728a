// The engine for database servers, with a protocol of one byte: each request is answered by 'y', or refused by 'n'.
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <atomic>
#include <cstdio>
#include <deque>
#include <thread>

#include "codec_kit.hpp"
#include "common/phase/phase_engine.cpp"
#include "servers/worker/server_engine.cpp"

using namespace kit;
using servers::DatabaseBenchmarkSettings;
using servers::DatabaseRequest;
using servers::NonTikvLoadGenerator;

namespace {

class ByteSession final : public servers::Session {
  public:
    explicit ByteSession(std::string kind) : _kind(std::move(kind)) {}

    [[nodiscard]] bool can_start_operation() const noexcept override {
        return _kind == "shared" || (_kind == "own" && _calls.empty());
    }
    void begin_call(DatabaseRequest& call) override {
        _calls.push_back(&call);
        if (call.is_write()) {
            DatabaseRequest::mark_write_sent(call.rows);
        }
        out.append_byte('?');
    }
    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t) override {
        if (bytes.starts_with('.')) {  // a message that never ends
            return 0;
        }
        for (const char reply : bytes) {
            servers::expect(!_calls.empty() && (reply == 'y' || reply == 'n'), "nonsense");
            DatabaseRequest& call = *_calls.front();
            for (servers::Row& row : call.rows) {
                reply == 'y' ? call.mark_succeeded(row) : call.on_error({&row, 1}, "no", "");
            }
            _calls.pop_front();
            end_call(call);
        }
        return bytes.size();
    }

  private:
    std::string _kind;
    std::deque<DatabaseRequest*> _calls;
};

struct ByteCodec final : servers::Codec {
    [[nodiscard]] std::unique_ptr<servers::Session> create_session(const CodecArgs& login) override {
        return std::make_unique<ByteSession>(login.at(0));
    }
};

/// The server's end of a connection. It gives one reply to each request, and closes after `requests` of them.
class Peer {
  public:
    Peer(NonTikvLoadGenerator& engine, std::uint32_t thread, const char* kind, std::string reply,
         std::uint64_t requests = engine::kNoCount) {
        int ends[2];
        CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0 && fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0);
        servers::NonBlockingSocket wire(ends[0]);
        engine.add(thread, 0, thread, wire, {kind});
        _thread = std::thread([this, fd = loop::Fd(ends[1]), reply, requests] {
            for (char request = 0; ::read(fd.get(), &request, 1) == 1 && ++served < requests;) {
                static_cast<void>(::send(fd.get(), reply.data(), reply.size(), loop::kSendFlags & ~MSG_DONTWAIT));
            }
        });
    }
    ~Peer() { _thread.join(); }

    std::atomic<std::uint64_t> served{0};

  private:
    std::thread _thread;
};

struct Phase {
    Phase(OpKind kind, std::uint32_t threads, std::uint64_t clients, std::uint64_t count,
          std::int64_t timeout_ms = 600'000)
        : engine(plan_of(threads, clients, count, timeout_ms), source_of(kind),
                 [](const CodecArgs&) { return CodecArgs{"refused", "", "2", "0"}; }) {}
    ~Phase() { engine.disconnect(); }

    static DatabaseBenchmarkSettings plan_of(std::uint32_t threads, std::uint64_t clients, std::uint64_t count,
                                             std::int64_t timeout_ms) {
        DatabaseBenchmarkSettings plan;
        plan.threads = threads;
        plan.clients = clients;
        plan.max_operations = count;
        plan.timeout_ns = timeout_ms * 1'000'000;
        plan.max_message_bytes = 1000;
        return plan;
    }
    static OperationSource source_of(OpKind kind) {
        WorkloadSpec spec = workload();
        spec.proportions = {};
        spec.proportions[static_cast<std::size_t>(kind)] = 1;
        return OperationSource(spec);
    }

    template <class... Arguments>
    Peer& connect(Arguments... arguments) {
        return peers.emplace_back(engine, arguments...);
    }
    void start() {
        engine.connect(0);
        engine.start(loop::now_ns(), -1);
    }

    /// The errors of the whole phase, such as "2 unknown timeout".
    std::string errors() {
        engine.join();
        CHECK(engine.thread_error().empty() && engine.totals().recorded == engine.totals().begun);
        std::string text;
        for (const engine::ErrorReportEntry& row : engine.errors()) {
            text += text.empty() ? "" : ", ";
            text += std::to_string(row.count) + (row.outcome == 3 ? " unknown " : " failed ") + row.name;
        }
        return text;
    }

    std::deque<Peer> peers;
    NonTikvLoadGenerator engine;
};

void threads_share_the_operations() {
    for (const char* kind : {"own", "shared"}) {
        Phase phase(OpKind::read_modify_write, 3, 12, 3000);
        for (std::uint32_t i = 0; i < 6; ++i) {
            phase.connect(i % 3, kind, "y");
        }
        phase.start();
        while (phase.engine.is_running()) {
            CHECK(phase.engine.totals().begun <= 3000);
        }
        CHECK(phase.errors().empty() && phase.engine.totals().requests == 6000);
    }
}

void connections_are_used_in_turn() {
    Phase phase(OpKind::read, 1, 1, 300);
    for (int i = 0; i < 3; ++i) {
        phase.connect(0U, "own", "y");
    }
    phase.start();
    CHECK(phase.errors().empty());
    CHECK(std::ranges::all_of(phase.peers, [](const Peer& peer) { return peer.served == 100; }));
}

void a_lost_connection_is_reported_and_replaced(std::uint64_t clients) {
    Phase phase(OpKind::update, 1, clients, 20);
    phase.connect(0U, "own", "y", 5U);
    phase.start();
    pollfd lost{phase.engine.lost_connection_event_fd(), POLLIN, 0};
    CHECK(poll(&lost, 1, -1) == 1 && phase.engine.take_lost_connections().size() == 1);
    const Peer& second = phase.connect(0U, "own", "y");
    CHECK(phase.errors() == "1 unknown connection_lost" && second.served == 15);
}

std::string errors_of(OpKind kind, const char* connection, const std::string& reply, std::int64_t timeout_ms) {
    Phase phase(kind, 1, 1, 1, timeout_ms);
    phase.connect(0U, connection, reply);
    phase.start();
    return phase.errors();
}

void outcomes_are_true() {
    for (const char* kind : {"own", "shared"}) {
        CHECK(errors_of(OpKind::update, kind, "", 20) == "1 unknown timeout");
        CHECK(errors_of(OpKind::read, kind, "", 20) == "1 failed timeout");
        CHECK(errors_of(OpKind::update, kind, "n", 600'000) == "1 failed refused");
        CHECK(errors_of(OpKind::update, kind, "x", 600'000) == "1 unknown bad_reply");
        CHECK(errors_of(OpKind::read, kind, std::string(400'000, '.'), 600'000) == "1 failed bad_reply");
    }
    Phase phase(OpKind::update, 1, 2, 2, 20);
    phase.engine.set_connect_error(0, "nothing listens there");
    phase.start();
    CHECK(phase.errors() == "2 failed no_connection" && phase.engine.errors()[0].example == "nothing listens there");
}

void a_connection_that_does_not_get_ready_is_closed() {
    Phase phase(OpKind::read, 1, 1, 1, 20);
    phase.connect(0U, "never ready", "");
    phase.engine.connect(loop::now_ns() + 600'000'000'000);
    CHECK(phase.engine.take_lost_connections().size() == 1);
}

void a_forced_stop_ends_each_wait() {
    Phase phase(OpKind::update, 1, 3, 100);
    const Peer& peer = phase.connect(0U, "own", "");
    phase.start();
    wait_until([&] { return peer.served == 1 && phase.engine.totals().begun == 3; });
    phase.engine.stop(true);
    CHECK(phase.errors() == "2 failed interrupted, 1 unknown interrupted");
}

void a_timeout_and_a_forced_stop_end_a_blocking_read() {
    CHECK(errors_of(OpKind::update, "own", "", 100) == "1 unknown timeout");
    Phase phase(OpKind::update, 1, 1, 100);
    const Peer& peer = phase.connect(0U, "own", "");
    phase.start();
    wait_until([&] { return peer.served == 1; });
    phase.engine.stop(true);
    CHECK(phase.errors() == "1 unknown interrupted");
}

}  // namespace

std::unique_ptr<servers::Codec> servers::make_codec(std::string_view, WorkloadAndDriverAccess&) {
    return std::make_unique<ByteCodec>();
}

int main() {
    threads_share_the_operations();
    connections_are_used_in_turn();
    a_lost_connection_is_reported_and_replaced(1);
    a_lost_connection_is_reported_and_replaced(2);
    outcomes_are_true();
    a_connection_that_does_not_get_ready_is_closed();
    a_forced_stop_ends_each_wait();
    a_timeout_and_a_forced_stop_end_a_blocking_read();
    std::puts("ok");
}
