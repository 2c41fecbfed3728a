// The base of the hash and string sessions: the command pipeline, errors and cluster redirections.
//
// Each row of a call goes through its own steps, one command at a time. The rows of a batch share a pipeline, and so do
// all calls on a shared connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "servers/redis/resp.hpp"
#include "servers/redis/slots.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::redis {

using servers::DatabaseRequest;
using servers::Outcome;
using servers::Row;
using servers::Verb;

/// The settings and the cluster slot map that all Redis connections of one thread share. The constructor receives the
/// settings as a list, built by `ycsbpy/databases/redis/native.py`.
struct SharedSessionState {
    SharedSessionState(servers::WorkloadAndDriverAccess& given, const servers::CodecArgs& settings)
        : context(given),
          prefix(settings.at(0)),
          is_hash(servers::parse_uint(settings.at(1)) != 0),
          is_shared(servers::parse_uint(settings.at(2)) != 0),
          is_cluster(servers::parse_uint(settings.at(3)) != 0),
          max_redirects(servers::parse_uint(settings.at(4))) {
        slots.update_slot_routing(settings, 5);
    }

    /// Return the row's key with the table prefix. The view is valid until the next call.
    [[nodiscard]] std::string_view prefixed_key(const Row& row) { return _key.assign(prefix).append(row.key); }

    servers::WorkloadAndDriverAccess& context;
    const std::string prefix;
    const bool is_hash;
    const bool is_shared;
    const bool is_cluster;
    const std::uint64_t max_redirects;
    HashSlotRoutingTable slots;
    Reply reply;

  private:
    std::string _key;
};

enum class RecordCommand : std::uint8_t {
    none,
    remove,  ///< DEL
    read,    ///< HGETALL, HMGET or GET
    insert,  ///< HSET or SET
    update,  ///< HSET or SET XX
    check,   ///< HLEN or GET before an update
    // only for hashes
    exists,         ///< EXISTS after a read that has not found its field
    names,          ///< HKEYS after an insert
    delete_others,  ///< HDEL of the leftover fields that HKEYS found
    undo,           ///< HDEL after an update that has added its fields
};

/// A command that waits for its reply.
struct PendingCommand {
    DatabaseRequest* call = nullptr;  ///< null if the reply is ignored
    Row* row = nullptr;
    RecordCommand step = RecordCommand::none;
    std::uint8_t undos = 0;
    bool has_hkeys = false;     ///< whether HKEYS was sent with this HSET
    std::int64_t since_ns = 0;  ///< when `check` first found an incomplete record
};

class Session : public servers::Session {
  public:
    Session(SharedSessionState& common, std::uint32_t pool) : _common(common), _pool(pool) {}

    [[nodiscard]] bool can_start_operation() const noexcept final { return _common.is_shared || _sent.empty(); }

    void begin_call(DatabaseRequest& call) final {
        if (call.step != 0) {
            return send({&call, call.rows.data(), static_cast<RecordCommand>(call.step & ~kAsking)});
        }
        for (Row& row : call.rows) {
            if (call.verb == Verb::scan) {
                call.fail(row, Outcome::failed, "no_scans", "Redis cannot read records in key order");
            } else if (const RecordCommand step = choose_initial_redis_command(call, row);
                       step != RecordCommand::none) {
                send({&call, &row, step});
            }
        }
        end_call_if_finished(call);
    }

    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t now_ns) final {
        std::string_view left = bytes;
        while (_common.reply.try_parse_next(left)) {
            expect(!_sent.empty(), "the server said something without being asked");
            const PendingCommand command = _sent.front();
            _sent.pop_front();
            if (command.call != nullptr) {
                dispatch_reply(command, _common.reply, now_ns);
            }
        }
        return bytes.size() - left.size();
    }

  protected:
    /// Choose the Redis command that starts an operation on one record, such as GET for a read.
    ///
    /// Returns `none` if an earlier operation of the batch has already sent that command. This happens when a batch
    /// updates one JSON record twice: the record is read only once, so that neither update overwrites the other.
    [[nodiscard]] virtual RecordCommand choose_initial_redis_command(DatabaseRequest& call, const Row& row) = 0;
    /// Encode one Redis command, such as HSET, into the output buffer. An operation can need several commands in
    /// sequence.
    virtual void send(PendingCommand command) = 0;
    /// Handle a successful reply to `command`. Either finish the operation, or send its next command, such as the SET
    /// after an update's GET.
    virtual void on_reply(PendingCommand command, const Reply& reply, std::int64_t now_ns) = 0;
    /// Choose the command with which an operation resumes on another node after a MOVED or ASK redirection.
    [[nodiscard]] virtual RecordCommand command_to_resend_on_redirect(const PendingCommand& command) = 0;
    virtual void on_error_reply(const PendingCommand& command, std::string_view code, std::string_view message) = 0;

    /// Write the name and key of a Redis command. `extra_arg_count` is the number of arguments that the caller will
    /// append after the key.
    void begin_command(const PendingCommand& command, std::string_view name, std::size_t extra_arg_count = 0) {
        if ((command.call->step & kAsking) != 0) {
            out.append_bytes("*1\r\n$6\r\nASKING\r\n");
            _sent.emplace_back();
        }
        write_length_header(out, '*', 2 + extra_arg_count);
        write_bulk_string(out, name);
        const std::string_view key = command.row->key;
        char* const room = reserve_bulk_string(out, _common.prefix.size() + key.size());
        key.copy(room + _common.prefix.copy(room, _common.prefix.size()), key.size());
        _sent.push_back(command);
    }

    /// Write the name and key of a command that modifies a record. The write's outcome is "unknown" until the reply
    /// arrives, in case the connection is lost.
    void begin_mutating_command(const PendingCommand& command, std::string_view name, std::size_t extra_arg_count = 0) {
        DatabaseRequest::mark_write_sent({command.row, 1});
        begin_command(command, name, extra_arg_count);
    }

    [[nodiscard]] static RecordCommand command_for_operation(Verb verb) noexcept {
        switch (verb) {
            case Verb::insert:
                return RecordCommand::insert;
            case Verb::update:
                return RecordCommand::update;
            case Verb::remove:
                return RecordCommand::remove;
            default:
                return RecordCommand::read;
        }
    }

    static void finish_row(const PendingCommand& command, bool exists) {
        if (exists) {
            command.call->mark_succeeded(*command.row);
        } else {
            command.call->mark_not_found(*command.row);
        }
    }

    SharedSessionState& _common;

  private:
    static constexpr std::uint32_t kAsking =
        0x100;  ///< in `DatabaseRequest::step`: the key's slot is moving to this node
    static constexpr std::size_t kErrCodeLength = 32;

    void dispatch_reply(const PendingCommand& command, const Reply& reply, std::int64_t now_ns) {
        DatabaseRequest& call = *command.call;
        if (reply.kind != Reply::Kind::error) [[likely]] {
            on_reply(command, reply, now_ns);
            return end_call_if_finished(call);
        }
        if (command.has_hkeys && command.step == RecordCommand::insert) {
            ignore_next_reply();
        }
        if (_common.is_cluster && call.rows.size() == 1 && call.redirects < _common.max_redirects) {
            const auto pool =
                _common.slots.redirect(_common.context, reply.text, _common.prefixed_key(*command.row), _pool);
            if (pool != servers::kNoPool) {
                ++call.redirects;
                call.step = static_cast<std::uint32_t>(command_to_resend_on_redirect(command)) |
                            (reply.text.starts_with("ASK") ? kAsking : 0);
                return retry_in_pool(call, pool);
            }
        }
        const std::size_t code = reply.text.starts_with("ERR ") ? kErrCodeLength : reply.text.find(' ');
        on_error_reply(command, reply.text.substr(0, code), reply.text);
        end_call_if_finished(call);
    }

    /// Discard the reply to the next pipelined command. Used when an operation has sent two commands together, and the
    /// first has failed.
    void ignore_next_reply() noexcept {
        for (PendingCommand& command : _sent) {
            if (command.call != nullptr) {
                command.call = nullptr;
                return;
            }
        }
    }

    void end_call_if_finished(DatabaseRequest& call) {
        if (call.finished_row_count() == call.rows.size()) {
            end_call(call);
        }
    }

    const std::uint32_t _pool;
    std::deque<PendingCommand> _sent;
};

}  // namespace ycsbpy::redis
