// Drives a codec of the engine for database servers without a socket, as the worker does.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "check.hpp"
#include "fuzz/input.hpp"
#include "servers/worker/codec.hpp"
#include "servers/worker/server_client.hpp"

namespace kit {

using namespace ycsbpy;
using servers::CodecArgs;
using servers::Outcome;

/// The records user0 to user99, with field0 and field1 of 12 bytes. Keys are drawn in order, from user0 on.
inline WorkloadSpec workload() {
    WorkloadSpec spec;
    spec.recordcount = spec.insertcount = spec.firstinsert = 100;
    spec.proportions[0] = 1;
    spec.fieldnames = {"field0", "field1"};
    spec.fieldlength = 12;
    spec.key_order = KeyOrder::ordered;
    spec.requestdistribution = RequestDistribution::sequential;
    spec.minscanlength = spec.maxscanlength = 2;
    return spec;
}

struct Setup {
    std::function<std::unique_ptr<servers::Codec>(servers::WorkloadAndDriverAccess&)> codec;
    servers::QueryCallback response;  ///< for all topics but errors, which are failures that are named by their code
    CodecArgs login = {};
    WorkloadSpec spec = workload();
};

/// One connection with one client.
class Rig {
  public:
    explicit Rig(const Setup& setup)
        : _source(setup.spec),
          _context(_source, _violations,
                   [response = setup.response](const CodecArgs& query) {
                       return query.at(0) == "error" ? CodecArgs{query.at(1), query.at(2), "2", "0"} : response(query);
                   }),
          _codec(setup.codec(_context)),
          _session(_codec->create_session(setup.login)) {}

    [[nodiscard]] servers::Session& session() { return *_session; }
    [[nodiscard]] servers::DatabaseRequest& call() { return _client.call; }
    [[nodiscard]] bool is_closed() const { return _is_closed; }
    [[nodiscard]] bool is_waiting() const { return _is_waiting; }

    /// Begin the next operation, as a batch if it has several rows. It must not be a read-modify-write.
    void begin(OpKind kind, std::size_t rows = 1) {
        CHECK(_session->can_start_operation() && !_is_waiting);
        _client.batch = std::make_shared<engine::Batch>();
        _client.batch->begin(rows);
        std::string room(_source.key_buffer_size(), '\0');
        for (engine::BatchRow& row : _client.batch->rows) {
            _source.generate_operation_with_type(kind, PhaseKind::run, _drawn++, row.op);
            row.key.assign(room.data(), _source.format_key_into(row.op.record, room.data()));
        }
        _client.op = _client.batch->rows[0].op;
        _client.start_operation(_context);
        _is_waiting = true;
        guarded([&] { _session->begin_call(_client.call); });
    }

    /// What the session has written since this was last called.
    std::string sent() {
        _session->flush_to_output_buffer();
        const std::string bytes(http2::as_text(_session->out.view()));
        _session->out.clear();
        return bytes;
    }

    /// The bytes arrive with one read.
    void feed(std::string_view bytes) {
        _rest.append(bytes);
        guarded([&] {
            const fuzz::Exactly exactly(http2::as_bytes(_rest));
            const std::size_t used = _session->receive(http2::as_text(exactly.view()), 1);
            CHECK(used <= _rest.size());
            _rest.erase(0, used);
            _session->flush_to_output_buffer();
        });
    }

    void lose(std::string_view error = "connection_lost") {
        _is_closed = true;
        if (std::exchange(_is_waiting, false)) {
            _client.call.abort_call(error, {});
        }
    }

    /// Such as "ok not_found" or "failed failed: bad_reply"; "waiting" if the call has not ended.
    [[nodiscard]] std::string result() const {
        static constexpr const char* kNames[] = {"ok", "not_found", "failed", "unknown"};
        if (_is_waiting) {
            return "waiting";
        }
        std::string text;
        bool has_error = false;
        for (const servers::Row& row : _client.call.rows) {
            text += (text.empty() ? "" : " ") + std::string(kNames[static_cast<int>(row.outcome)]);
            has_error = has_error || row.outcome >= Outcome::failed;
        }
        return has_error ? text + ": " + _client.call.error() : text;
    }

  private:
    template <class Work>
    void guarded(Work&& work) {
        if (_is_closed) {
            return;
        }
        const char* error = nullptr;
        try {
            work();
        } catch (const servers::BadReply&) {
            error = "bad_reply";
        } catch (const servers::ConnectionLost&) {
            error = "connection_lost";
        }
        for (const auto ended : std::exchange(_session->ended, {})) {
            CHECK(std::exchange(_is_waiting, false) && ended.call == &_client.call);
            CHECK(ended.retry_pool != servers::kNoPool ||
                  _client.call.finished_row_count() == _client.call.rows.size());
        }
        if (error != nullptr) {
            lose(error);
        }
    }

    OperationSource _source;
    engine::DataIntegrityViolations _violations;
    servers::WorkloadAndDriverAccess _context;
    std::unique_ptr<servers::Codec> _codec;
    std::unique_ptr<servers::Session> _session;
    servers::Client _client;
    std::string _rest;
    std::uint64_t _drawn = 0;
    bool _is_waiting = false;
    bool _is_closed = false;
};

/// The result of the call that `begin` starts, if `replies` are all that the server sends. It is checked to be the same
/// wherever the bytes are split, and not to be a success if any of them are missing.
inline std::string result_of(const Setup& setup, const std::function<void(Rig&)>& begin, std::string_view replies) {
    const auto run = [&](std::string_view bytes, std::size_t first, std::size_t further) {
        Rig rig(setup);
        begin(rig);
        for (std::size_t size = first; !bytes.empty(); size = further) {
            rig.feed(bytes.substr(0, size));
            bytes.remove_prefix(std::min(size, bytes.size()));
        }
        rig.lose();
        return rig.result();
    };
    const std::string whole = run(replies, replies.size(), 1);
    CHECK(run(replies, 1, 1) == whole);
    for (std::size_t cut = 1; cut < replies.size(); ++cut) {
        CHECK(run(replies, cut, replies.size()) == whole);
        CHECK(run(replies.substr(0, cut), cut, 1).find(':') != std::string::npos);
    }
    return whole;
}

/// The body of a fuzz target. The first two bytes choose the calls and the size of a read; the others are replies.
inline void fuzz_codec(Setup setup, const std::uint8_t* data, std::size_t size, bool has_scans = true) {
    static constexpr OpKind kKinds[] = {OpKind::read, OpKind::update, OpKind::insert, OpKind::remove, OpKind::scan};
    fuzz::Input input(data, size);
    const unsigned choice = input.byte();
    const std::size_t step = 1 + input.byte();
    const OpKind kind = kKinds[choice % 8 % (has_scans ? 5 : 4)];
    const std::size_t rows = (choice & 8) != 0 && kind != OpKind::scan ? 3 : 1;
    setup.spec.dataintegrity = (choice & 16) != 0;
    setup.spec.readallfields = (choice & 32) == 0;
    Rig rig(setup);
    while (!input.empty() && !rig.is_closed()) {
        if (!rig.is_waiting() && rig.session().can_start_operation()) {
            rig.begin(kind, rows);
        }
        rig.feed(http2::as_text(input.bytes(step)));
        static_cast<void>(rig.sent());
    }
    rig.lose();
}

}  // namespace kit
