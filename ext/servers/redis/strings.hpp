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

class StringSession final : public Session {
  public:
    StringSession(SharedSessionState& common, std::uint32_t pool, servers::JsonRecord& json)
        : Session(common, pool), _json(json) {}

  private:
    [[nodiscard]] RecordCommand first_command_for(Call& call, const Row& row) override {
        if (call.verb != Verb::update || writes_all_fields(row)) {
            return default_command_for(call.verb);
        }
        return &row == &call.rows[call.rows_with_key(row.key).front()] ? RecordCommand::check : RecordCommand::none;
    }

    [[nodiscard]] bool writes_all_fields(const Row& row) const noexcept {
        const std::size_t configured = _common.context.fields().size();
        const auto is_configured = [configured](const FieldValueSpec& plan) { return plan.field < configured; };
        const std::vector<FieldValueSpec>& values = row.op->values;
        return values.size() >= configured && std::cmp_equal(std::ranges::count_if(values, is_configured), configured);
    }

    void send(PendingCommand sent) override {
        if (sent.step == RecordCommand::read || sent.step == RecordCommand::check) {
            begin_command(sent, "GET");
        } else if (sent.step == RecordCommand::remove) {
            begin_write_command(sent, "DEL");
        } else {
            send_set(sent, _json.encode_new_record(*sent.call, *sent.row));
        }
    }

    void send_set(const PendingCommand& sent, std::string_view record) {
        begin_write_command(sent, "SET", sent.step == RecordCommand::update ? 2 : 1);
        write_bulk_string(out, record);
        if (sent.step == RecordCommand::update) {
            write_bulk_string(out, "XX");
        }
    }

    void on_reply(PendingCommand sent, const Reply& reply, std::int64_t) override {
        const bool is_nil = reply.kind == Reply::Kind::nil;
        if (sent.step == RecordCommand::remove) {
            return finish_row(sent, reply.count(1) == 1);
        }
        if (sent.step == RecordCommand::insert || sent.step == RecordCommand::update) {
            expect(reply.is_ok() || (is_nil && sent.step == RecordCommand::update), "SET did not return OK");
            return finish_row(sent, !is_nil);
        }
        expect(is_nil || reply.kind == Reply::Kind::text, "GET did not return a string");
        if (sent.step == RecordCommand::check) {
            apply_updates(*sent.call, sent.row->key, reply.text);
        } else if (is_nil) {
            sent.call->mark_not_found(*sent.row);
        } else if (_json.parse(reply.text)) {
            sent.call->found(*sent.row, [&](std::size_t field) { return _json.value(field); });
        } else {
            sent.call->fail_undecodable(*sent.row);
        }
    }

    /// Apply a batch's updates of `key` to the key's current JSON value, `stored`. Sends one SET per update; each
    /// includes the earlier updates' changes.
    void apply_updates(Call& call, std::string_view key, std::string_view stored) {
        std::string last;
        const auto row_indexes = call.rows_with_key(key);
        for (const std::uint32_t row_index : row_indexes) {
            Row& row = call.rows[row_index];
            if (Reply::is_nil(stored)) {
                call.mark_not_found(row);
            } else if (_json.parse(stored)) {
                const std::string_view record = _json.encode_updated_record(call, row);
                send_set({&call, &row, RecordCommand::update}, record);
                if (row_index != row_indexes.back()) {
                    stored = last = record;
                }
            } else {
                call.fail_undecodable(row);
            }
        }
    }

    [[nodiscard]] RecordCommand command_after_redirect(const PendingCommand& sent) override {
        Call::mark_not_written({sent.row, 1});
        return first_command_for(*sent.call, *sent.row);
    }

    void on_error_reply(const PendingCommand& sent, std::string_view code, std::string_view message) override {
        if (sent.step != RecordCommand::check) {
            return sent.call->on_error({sent.row, 1}, code, message);
        }
        for (const std::uint32_t row_index : sent.call->rows_with_key(sent.row->key)) {
            sent.call->on_error({&sent.call->rows[row_index], 1}, code, message);
        }
    }

    servers::JsonRecord& _json;
};

}  // namespace ycsbpy::redis
