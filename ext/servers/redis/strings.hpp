// Stores records as JSON strings, with the same commands as `ycsbpy/databases/redis/strings.py`.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "servers/redis/session.hpp"
#include "servers/worker/json_record.hpp"

namespace ycsbpy::redis {

class JsonRecordSession final : public Session {
  public:
    JsonRecordSession(SharedSessionState& common, std::uint32_t pool, servers::JsonRecord& json)
        : Session(common, pool), _json(json) {}

  private:
    [[nodiscard]] RecordCommand choose_initial_redis_command(DatabaseRequest& call, const Row& row) override {
        if (call.verb != Verb::update || writes_all_fields(row)) {
            return command_for_operation(call.verb);
        }
        return &row == &call.rows[call.rows_with_key(row.key).front()] ? RecordCommand::check : RecordCommand::none;
    }

    [[nodiscard]] bool writes_all_fields(const Row& row) const noexcept {
        const std::size_t configured = _common.context.fields().size();
        const auto is_configured = [configured](const FieldValueSpec& plan) { return plan.field < configured; };
        const std::vector<FieldValueSpec>& values = row.op->values;
        return values.size() >= configured && std::cmp_equal(std::ranges::count_if(values, is_configured), configured);
    }

    void send(PendingCommand command) override {
        if (command.step == RecordCommand::read || command.step == RecordCommand::check) {
            begin_command(command, "GET");
        } else if (command.step == RecordCommand::remove) {
            begin_mutating_command(command, "DEL");
        } else {
            send_set_command(command, _json.encode_new_record(*command.call, *command.row));
        }
    }

    void send_set_command(const PendingCommand& command, std::string_view record) {
        begin_mutating_command(command, "SET", command.step == RecordCommand::update ? 2 : 1);
        write_bulk_string(out, record);
        if (command.step == RecordCommand::update) {
            write_bulk_string(out, "XX");
        }
    }

    void on_reply(PendingCommand command, const Reply& reply, std::int64_t) override {
        const bool is_nil = reply.kind == Reply::Kind::nil;
        if (command.step == RecordCommand::remove) {
            return finish_row(command, reply.as_bounded_integer(1) == 1);
        }
        if (command.step == RecordCommand::insert || command.step == RecordCommand::update) {
            expect(reply.is_ok() || (is_nil && command.step == RecordCommand::update), "SET did not return OK");
            return finish_row(command, !is_nil);
        }
        expect(is_nil || reply.kind == Reply::Kind::text, "GET did not return a string");
        if (command.step == RecordCommand::check) {
            apply_updates(*command.call, command.row->key, reply.text);
        } else if (is_nil) {
            command.call->mark_not_found(*command.row);
        } else if (_json.parse(reply.text)) {
            _json.finish_read(*command.call, *command.row);
        } else {
            command.call->fail_undecodable(*command.row);
        }
    }

    /// Apply a batch's updates of `key` to the key's current JSON value, `stored`. Sends one SET per update; each
    /// includes the earlier updates' changes.
    void apply_updates(DatabaseRequest& call, std::string_view key, std::string_view stored) {
        std::string last;
        const auto row_indexes = call.rows_with_key(key);
        for (const std::uint32_t row_index : row_indexes) {
            Row& row = call.rows[row_index];
            if (Reply::is_nil(stored)) {
                call.mark_not_found(row);
            } else if (_json.parse(stored)) {
                const std::string_view record = _json.encode_updated_record(call, row);
                send_set_command({&call, &row, RecordCommand::update}, record);
                if (row_index != row_indexes.back()) {
                    stored = last = record;
                }
            } else {
                call.fail_undecodable(row);
            }
        }
    }

    [[nodiscard]] RecordCommand command_to_resend_on_redirect(const PendingCommand& command) override {
        DatabaseRequest::mark_not_applied_by_server({command.row, 1});
        return choose_initial_redis_command(*command.call, *command.row);
    }

    void on_error_reply(const PendingCommand& command, std::string_view code, std::string_view message) override {
        if (command.step != RecordCommand::check) {
            return command.call->on_error({command.row, 1}, code, message);
        }
        for (const std::uint32_t row_index : command.call->rows_with_key(command.row->key)) {
            command.call->on_error({&command.call->rows[row_index], 1}, code, message);
        }
    }

    servers::JsonRecord& _json;
};

}  // namespace ycsbpy::redis
