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
    StringSession(SharedState& common, std::uint32_t pool, servers::JsonRecord& json)
        : Session(common, pool), _json(json) {}

  private:
    [[nodiscard]] RowStep first_step(Call& call, const Row& row) override {
        if (call.verb != Verb::update || writes_all_fields(row)) {
            return step_for_verb(call.verb);
        }
        return &row == &call.rows[call.rows_with_key(row.key).front()] ? RowStep::check : RowStep::none;
    }

    [[nodiscard]] bool writes_all_fields(const Row& row) const noexcept {
        const std::size_t configured = _common.context.fields().size();
        const auto is_configured = [configured](const ValuePlan& plan) { return plan.field < configured; };
        const std::vector<ValuePlan>& values = row.op->values;
        return values.size() >= configured && std::cmp_equal(std::ranges::count_if(values, is_configured), configured);
    }

    void send(PendingCommand sent) override {
        if (sent.step == RowStep::read || sent.step == RowStep::check) {
            begin_command(sent, "GET");
        } else if (sent.step == RowStep::remove) {
            begin_write_command(sent, "DEL");
        } else {
            send_set(sent, _json.whole(*sent.call, *sent.row));
        }
    }

    void send_set(const PendingCommand& sent, std::string_view record) {
        begin_write_command(sent, "SET", sent.step == RowStep::update ? 2 : 1);
        write_word(out, record);
        if (sent.step == RowStep::update) {
            write_word(out, "XX");
        }
    }

    void on_reply(PendingCommand sent, const Reply& reply, std::int64_t) override {
        const bool is_nil = reply.kind == Reply::Kind::nil;
        if (sent.step == RowStep::remove) {
            return finish_row(sent, reply.count(1) == 1);
        }
        if (sent.step == RowStep::insert || sent.step == RowStep::update) {
            expect(reply.is_ok() || (is_nil && sent.step == RowStep::update), "SET did not return OK");
            return finish_row(sent, !is_nil);
        }
        expect(is_nil || reply.kind == Reply::Kind::text, "GET did not return a string");
        if (sent.step == RowStep::check) {
            apply_updates(*sent.call, sent.row->key, reply.text);
        } else if (is_nil) {
            sent.call->missing(*sent.row);
        } else if (_json.parse(reply.text)) {
            sent.call->found(*sent.row, [&](std::size_t field) { return _json.value(field); });
        } else {
            sent.call->fail_undecodable(*sent.row);
        }
    }

    /// Apply the updates of all rows with this key in order, each on top of the previous one.
    void apply_updates(Call& call, std::string_view key, std::string_view stored) {
        std::string last;
        const auto row_indexes = call.rows_with_key(key);
        for (const std::uint32_t row_index : row_indexes) {
            Row& row = call.rows[row_index];
            if (Reply::is_nil(stored)) {
                call.missing(row);
            } else if (_json.parse(stored)) {
                const std::string_view record = _json.changed(call, row);
                send_set({&call, &row, RowStep::update}, record);
                if (row_index != row_indexes.back()) {
                    stored = last = record;
                }
            } else {
                call.fail_undecodable(row);
            }
        }
    }

    [[nodiscard]] RowStep step_after_redirect(const PendingCommand& sent) override {
        Call::mark_not_written({sent.row, 1});
        return first_step(*sent.call, *sent.row);
    }

    void on_error_reply(const PendingCommand& sent, std::string_view code, std::string_view message) override {
        if (sent.step != RowStep::check) {
            return sent.call->on_error({sent.row, 1}, code, message);
        }
        for (const std::uint32_t row_index : sent.call->rows_with_key(sent.row->key)) {
            sent.call->on_error({&sent.call->rows[row_index], 1}, code, message);
        }
    }

    servers::JsonRecord& _json;
};

}  // namespace ycsbpy::redis
