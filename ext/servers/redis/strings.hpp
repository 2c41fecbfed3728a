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
    StringSession(Common& common, std::uint32_t pool, servers::JsonRecord& json) : Session(common, pool), _json(json) {}

  private:
    [[nodiscard]] Step first_step(Call& call, const Row& row) override {
        if (call.verb != Verb::update || is_whole(row)) {
            return step_of(call.verb);
        }
        return &row == &call.rows[call.with_key(row.key).front()] ? Step::check : Step::none;
    }

    [[nodiscard]] bool is_whole(const Row& row) const noexcept {
        const std::size_t configured = _common.context.fields().size();
        const auto is_configured = [configured](const ValuePlan& plan) { return plan.field < configured; };
        const std::vector<ValuePlan>& values = row.op->values;
        return values.size() >= configured && std::cmp_equal(std::ranges::count_if(values, is_configured), configured);
    }

    void send(Sent sent) override {
        if (sent.step == Step::read || sent.step == Step::check) {
            command(sent, "GET");
        } else if (sent.step == Step::remove) {
            write(sent, "DEL");
        } else {
            set(sent, _json.whole(*sent.call, *sent.row));
        }
    }

    void set(const Sent& sent, std::string_view record) {
        write(sent, "SET", sent.step == Step::update ? 2 : 1);
        write_word(out, record);
        if (sent.step == Step::update) {
            write_word(out, "XX");
        }
    }

    void use(Sent sent, const Reply& reply, std::int64_t) override {
        const bool is_nil = reply.kind == Reply::Kind::nil;
        if (sent.step == Step::remove) {
            return settle(sent, reply.count(1) == 1);
        }
        if (sent.step == Step::insert || sent.step == Step::update) {
            expect(reply.is_ok() || (is_nil && sent.step == Step::update), "SET did not return OK");
            return settle(sent, !is_nil);
        }
        expect(is_nil || reply.kind == Reply::Kind::text, "GET did not return a string");
        if (sent.step == Step::check) {
            change(*sent.call, sent.row->key, reply.text);
        } else if (is_nil) {
            sent.call->missing(*sent.row);
        } else if (_json.parse(reply.text)) {
            sent.call->found(*sent.row, [&](std::size_t field) { return _json.value(field); });
        } else {
            sent.call->bad_row(*sent.row);
        }
    }

    /// Apply the updates of all rows with this key in order, each on top of the previous one.
    void change(Call& call, std::string_view key, std::string_view stored) {
        std::string last;
        const auto row_indexes = call.with_key(key);
        for (const std::uint32_t row_index : row_indexes) {
            Row& row = call.rows[row_index];
            if (Reply::is_nil(stored)) {
                call.missing(row);
            } else if (_json.parse(stored)) {
                const std::string_view record = _json.changed(call, row);
                set({&call, &row, Step::update}, record);
                if (row_index != row_indexes.back()) {
                    stored = last = record;
                }
            } else {
                call.bad_row(row);
            }
        }
    }

    [[nodiscard]] Step redirected(const Sent& sent) override {
        Call::not_written({sent.row, 1});
        return first_step(*sent.call, *sent.row);
    }

    void on_error_reply(const Sent& sent, std::string_view code, std::string_view message) override {
        if (sent.step != Step::check) {
            return sent.call->on_error({sent.row, 1}, code, message);
        }
        for (const std::uint32_t row_index : sent.call->with_key(sent.row->key)) {
            sent.call->on_error({&sent.call->rows[row_index], 1}, code, message);
        }
    }

    servers::JsonRecord& _json;
};

}  // namespace ycsbpy::redis
