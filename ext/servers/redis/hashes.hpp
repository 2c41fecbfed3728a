// Stores records as Redis hashes. `ycsbpy/databases/redis/hashes.py` sends the same commands, and explains them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "servers/redis/session.hpp"

namespace ycsbpy::redis {

/// Hints about the table's contents, derived from one thread's recent writes.
struct HashTable {
    bool expects_old = true;
    bool has_partial_records = false;
    std::uint64_t careful_updates = 0;
    std::map<std::uint64_t, std::int64_t> doubted_until;  ///< the records for which an update was undone
};

class HashSession final : public Session {
  public:
    static constexpr std::uint64_t kCarefulUpdates = 1000;
    static constexpr std::int64_t kUndoNs = 200'000'000;
    static constexpr std::uint8_t kMaxUndos = 3;
    static constexpr std::size_t kMaxRecheckRecords = 10'000;

    HashSession(Common& common, std::uint32_t pool, HashTable& table)
        : Session(common, pool),
          _table(table),
          _names(common.context.source().field_names()),
          _configured(common.context.fields().size()) {}

  private:
    [[nodiscard]] Step first_step(Call& call, const Row&) override {
        if (call.verb == Verb::update && _table.careful_updates != 0) {
            --_table.careful_updates;
            return Step::check;
        }
        return step_of(call.verb);
    }

    // ---- commands

    void send(Sent sent) override {
        const Operation& op = *sent.row->op;
        switch (sent.step) {
            case Step::read:
                return read(sent, op.fields_to_read());
            case Step::insert:
                sent.has_names = _table.expects_old || !op.writes_just(_configured);
                hset(sent);
                if (sent.has_names) {
                    sent.step = Step::names;
                    command(sent, "HKEYS");
                }
                return;
            case Step::update:
                return hset(sent);
            case Step::undo:
                command(sent, "HDEL", op.values.size());
                for (const ValuePlan& plan : op.values) {
                    write_word(out, _names[plan.field]);
                }
                return;
            case Step::check:
                return command(sent, "HLEN");
            case Step::exists:
                return command(sent, "EXISTS");
            case Step::names:
                return command(sent, "HKEYS");
            default:
                return write(sent, "DEL");
        }
    }

    void read(const Sent& sent, std::span<const std::uint32_t> fields) {
        if (fields.empty()) {
            return command(sent, "HGETALL");
        }
        command(sent, "HMGET", fields.size());
        for (const std::uint32_t field : fields) {
            write_word(out, _names[field]);
        }
    }

    void hset(const Sent& sent) {
        const std::vector<ValuePlan>& values = sent.row->op->values;
        write(sent, "HSET", 2 * values.size());
        for (const ValuePlan& plan : values) {
            write_word(out, _names[plan.field]);
            sent.call->write_value(*sent.row, plan, reserve_bulk_string(out, plan.length));
        }
    }

    void next(Sent sent, Step step) {
        sent.step = step;
        send(sent);
    }

    // ---- replies

    void use(Sent sent, const Reply& reply, std::int64_t now_ns) override {
        const std::size_t values = sent.row->op->values.size();
        switch (sent.step) {
            case Step::read:
                return was_read(sent, reply);
            case Step::insert:
                return was_inserted(sent, reply.count(values) < values);
            case Step::names:
                return delete_other_fields(sent, texts(reply));
            case Step::delete_others:
                static_cast<void>(reply.count(kAnyCount));
                return sent.call->done(*sent.row);
            case Step::update:
                return was_updated(sent, reply.count(values) == values, now_ns);
            case Step::undo:
                static_cast<void>(reply.count(values));
                Call::not_written({sent.row, 1});
                return next(sent, Step::check);
            case Step::check:
                return was_checked(sent, reply.count(kAnyCount), now_ns);
            case Step::exists:
                if (reply.count(1) == 0) {
                    return sent.call->missing(*sent.row);
                }
                return sent.call->found(*sent.row, [](std::size_t) { return std::optional<std::string_view>(); });
            default:
                return settle(sent, reply.count(1) == 1);
        }
    }

    [[nodiscard]] static const std::vector<std::string_view>& texts(const Reply& reply) {
        expect(reply.kind == Reply::Kind::array && std::ranges::none_of(reply.items, Reply::is_nil),
               "it is not an array of texts");
        return reply.items;
    }

    void was_read(const Sent& sent, const Reply& reply) {
        if (const auto fields = sent.row->op->fields_to_read(); !fields.empty()) {
            expect(reply.kind == Reply::Kind::array && reply.items.size() == fields.size(),
                   "HMGET did not return one value for each field");
            if (std::ranges::all_of(reply.items, Reply::is_nil)) {
                return next(sent, Step::exists);
            }
            return sent.call->found(*sent.row, [&](std::size_t) { return std::optional(reply.items[0]); });
        }
        const auto& pairs = texts(reply);
        expect(pairs.size() % 2 == 0, "a field has no value");
        if (pairs.empty()) {
            return sent.call->missing(*sent.row);
        }
        sent.call->found(*sent.row, [&](std::size_t field) -> std::optional<std::string_view> {
            for (std::size_t at = 0; at < pairs.size(); at += 2) {
                if (pairs[at] == _names[field]) {
                    return pairs[at + 1];
                }
            }
            return std::nullopt;
        });
    }

    void was_inserted(const Sent& sent, bool is_old) {
        _table.expects_old = is_old || !sent.row->op->writes_just(_configured);
        _table.doubted_until.erase(sent.row->op->record);
        if (sent.has_names) {
            _was_old = is_old;
        } else if (is_old) {
            next(sent, Step::names);
        } else {
            sent.call->done(*sent.row);
        }
    }

    void delete_other_fields(Sent sent, const std::vector<std::string_view>& names) {
        const std::vector<ValuePlan>& values = sent.row->op->values;
        if (names.size() <= values.size() || is_inserted_again(*sent.call, *sent.row)) [[likely]] {
            return sent.call->done(*sent.row);
        }
        std::set<std::string_view> written;
        for (const ValuePlan& plan : values) {
            written.insert(_names[plan.field]);
        }
        const auto is_other = [&](std::string_view name) { return !written.contains(name); };
        const auto others = std::ranges::count_if(names, is_other);
        if (others == 0) {
            return sent.call->done(*sent.row);
        }
        _table.expects_old = true;
        sent.step = Step::delete_others;
        command(sent, "HDEL", static_cast<std::size_t>(others));
        for (const std::string_view name : names) {
            if (is_other(name)) {
                write_word(out, name);
            }
        }
    }

    /// Whether a later row of the batch has the same key, and so determines which fields remain.
    [[nodiscard]] static bool is_inserted_again(Call& call, const Row& row) {
        return &row != &call.rows[call.with_key(row.key).back()];
    }

    void was_updated(Sent sent, bool are_all_new, std::int64_t now_ns) {
        bool may_be_missing = are_all_new || follows_an_undo(*sent.call, *sent.row);
        if (sent.undos != 0) {
            may_be_missing = are_all_new && sent.undos < kMaxUndos && !_table.has_partial_records;
        }
        if (!may_be_missing) [[likely]] {
            return sent.call->done(*sent.row);
        }
        _table.careful_updates = kCarefulUpdates;
        if (_table.doubted_until.size() > kMaxRecheckRecords) {
            _table.doubted_until.clear();
        }
        _table.doubted_until[sent.row->op->record] = now_ns + kUndoNs;
        ++sent.undos;
        sent.since_ns = 0;
        next(sent, Step::undo);
    }

    /// Whether the row has only found its fields because an earlier row of the batch has added them.
    [[nodiscard]] static bool follows_an_undo(Call& call, const Row& row) {
        if (call.rows.data() + call.settled() >= &row) {
            return false;
        }
        return std::ranges::any_of(call.with_key(row.key), [&](std::uint32_t row_index) {
            const Row& other = call.rows[row_index];
            return &other < &row && !other.is_settled && other.op->values[0].field == row.op->values[0].field;
        });
    }

    void was_checked(Sent sent, std::size_t length, std::int64_t now_ns) {
        if (length == 0) {
            _table.careful_updates = kCarefulUpdates;
            return sent.call->missing(*sent.row);
        }
        if (length < _configured && !_table.has_partial_records) {
            sent.since_ns = sent.since_ns == 0 ? now_ns : sent.since_ns;
            _table.has_partial_records = now_ns - sent.since_ns > kUndoNs;
            return next(sent, Step::check);
        }
        const auto doubted = _table.doubted_until.find(sent.row->op->record);
        if (doubted != _table.doubted_until.end() && now_ns < doubted->second && !_table.has_partial_records) {
            return next(sent, Step::check);
        }
        next(sent, Step::update);
    }

    // ---- errors

    [[nodiscard]] Step redirected(const Sent& sent) override {
        if (!is_half_done(sent)) {
            Call::not_written({sent.row, 1});
        }
        return sent.step == Step::delete_others ? Step::names : sent.step;
    }

    void on_error_reply(const Sent& sent, std::string_view code, std::string_view message) override {
        if (sent.step == Step::names && sent.has_names && !_was_old) {  // the user may lack permission for HKEYS
            return sent.call->done(*sent.row);
        }
        if (!is_half_done(sent)) {
            return sent.call->on_error({sent.row, 1}, code, message);
        }
        const servers::Meaning& meaning = _common.context.meaning(code, message);
        sent.call->fail(*sent.row, Outcome::unknown, meaning.name, meaning.detail);
    }

    [[nodiscard]] static bool is_half_done(const Sent& sent) noexcept {
        return sent.step == Step::names || sent.step == Step::delete_others || sent.step == Step::undo;
    }

    static constexpr std::size_t kAnyCount = std::numeric_limits<std::size_t>::max();

    HashTable& _table;
    const std::vector<std::string>& _names;  ///< field names by index
    std::size_t _configured;                 ///< how many fields a whole record has
    bool _was_old = false;                   ///< whether the HSET before the next HKEYS found existing fields
};

}  // namespace ycsbpy::redis
