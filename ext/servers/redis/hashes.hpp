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

/// Tracks whether a thread's recent writes found their records in Redis, in order to choose the cheapest commands for
/// the next write.
///
/// - If inserts have been overwriting records, the next insert also lists the record's fields (HKEYS), so that leftover
///   fields can be deleted.
/// - If updates have been hitting missing records, the next update first checks that its record exists (HLEN).
struct UpdateExistenceCheckState {
    bool expects_existing = true;
    bool has_partial_records = false;
    std::uint64_t checked_updates_left = 0;
    std::map<std::uint64_t, std::int64_t> recheck_until;  ///< the records for which an update was undone
};

class HashRecordSession final : public Session {
  public:
    static constexpr std::uint64_t kUpdatesToCheckAfterMiss = 1000;
    static constexpr std::int64_t kMaxUndoWaitNs = 200'000'000;
    static constexpr std::uint8_t kMaxUndos = 3;
    static constexpr std::size_t kMaxRecheckRecords = 10'000;

    HashRecordSession(SharedSessionState& common, std::uint32_t pool, UpdateExistenceCheckState& table)
        : Session(common, pool),
          _table(table),
          _names(common.context.source().field_names()),
          _field_count(common.context.fields().size()) {}

  private:
    [[nodiscard]] RecordCommand choose_initial_redis_command(DatabaseRequest& call, const Row&) override {
        if (call.verb == Verb::update && _table.checked_updates_left != 0) {
            --_table.checked_updates_left;
            return RecordCommand::check;
        }
        return command_for_operation(call.verb);
    }

    // ---- commands

    void send(PendingCommand command) override {
        const Operation& op = *command.row->op;
        switch (command.step) {
            case RecordCommand::read:
                return send_read_command(command, op.fields_to_read());
            case RecordCommand::insert:
                command.has_hkeys = _table.expects_existing || !op.writes_only_first_fields(_field_count);
                hset(command);
                if (command.has_hkeys) {
                    command.step = RecordCommand::names;
                    begin_command(command, "HKEYS");
                }
                return;
            case RecordCommand::update:
                return hset(command);
            case RecordCommand::undo:
                begin_command(command, "HDEL", op.values.size());
                for (const FieldValueSpec& plan : op.values) {
                    write_bulk_string(out, _names[plan.field]);
                }
                return;
            case RecordCommand::check:
                return begin_command(command, "HLEN");
            case RecordCommand::exists:
                return begin_command(command, "EXISTS");
            case RecordCommand::names:
                return begin_command(command, "HKEYS");
            default:
                return begin_mutating_command(command, "DEL");
        }
    }

    void send_read_command(const PendingCommand& command, std::span<const std::uint32_t> fields) {
        if (fields.empty()) {
            return begin_command(command, "HGETALL");
        }
        begin_command(command, "HMGET", fields.size());
        for (const std::uint32_t field : fields) {
            write_bulk_string(out, _names[field]);
        }
    }

    void hset(const PendingCommand& command) {
        const std::vector<FieldValueSpec>& values = command.row->op->values;
        begin_mutating_command(command, "HSET", 2 * values.size());
        for (const FieldValueSpec& plan : values) {
            write_bulk_string(out, _names[plan.field]);
            command.call->write_value(*command.row, plan, reserve_bulk_string(out, plan.length));
        }
    }

    void send_next_command_for_record(PendingCommand command, RecordCommand step) {
        command.step = step;
        send(command);
    }

    // ---- replies

    void on_reply(PendingCommand command, const Reply& reply, std::int64_t now_ns) override {
        const std::size_t values = command.row->op->values.size();
        switch (command.step) {
            case RecordCommand::read:
                return on_read_reply(command, reply);
            case RecordCommand::insert:
                return on_insert_reply(command, reply.as_bounded_integer(values) < values);
            case RecordCommand::names:
                return delete_old_record_fields(command, expect_string_array(reply));
            case RecordCommand::delete_others:
                static_cast<void>(reply.as_bounded_integer(kAnyCount));
                return command.call->mark_succeeded(*command.row);
            case RecordCommand::update:
                return on_update_reply(command, reply.as_bounded_integer(values) == values, now_ns);
            case RecordCommand::undo:
                static_cast<void>(reply.as_bounded_integer(values));
                DatabaseRequest::mark_not_applied_by_server({command.row, 1});
                return send_next_command_for_record(command, RecordCommand::check);
            case RecordCommand::check:
                return on_hlen_reply(command, reply.as_bounded_integer(kAnyCount), now_ns);
            case RecordCommand::exists:
                if (reply.as_bounded_integer(1) == 0) {
                    return command.call->mark_not_found(*command.row);
                }
                return command.call->mark_record_found(*command.row, 0,
                                                       [](std::size_t) { return std::optional<std::string_view>(); });
            default:
                return finish_row(command, reply.as_bounded_integer(1) == 1);
        }
    }

    [[nodiscard]] static const std::vector<std::string_view>& expect_string_array(const Reply& reply) {
        expect(reply.kind == Reply::Kind::array && std::ranges::none_of(reply.items, Reply::is_nil),
               "it is not an array of texts");
        return reply.items;
    }

    /// Return the size of the values in a reply that has `items_per_field` items for each field, the value last.
    [[nodiscard]] static std::size_t value_bytes(const std::vector<std::string_view>& items,
                                                 std::size_t items_per_field) noexcept {
        std::size_t bytes = 0;
        for (std::size_t at = items_per_field - 1; at < items.size(); at += items_per_field) {
            bytes += items[at].size();
        }
        return bytes;
    }

    void on_read_reply(const PendingCommand& command, const Reply& reply) {
        if (const auto fields = command.row->op->fields_to_read(); !fields.empty()) {
            expect(reply.kind == Reply::Kind::array && reply.items.size() == fields.size(),
                   "HMGET did not return one value for each field");
            if (std::ranges::all_of(reply.items, Reply::is_nil)) {
                return send_next_command_for_record(command, RecordCommand::exists);
            }
            return command.call->mark_record_found(*command.row, value_bytes(reply.items, 1),
                                                   [&](std::size_t) { return std::optional(reply.items[0]); });
        }
        const auto& pairs = expect_string_array(reply);
        expect(pairs.size() % 2 == 0, "a field has no value");
        if (pairs.empty()) {
            return command.call->mark_not_found(*command.row);
        }
        const std::size_t bytes = value_bytes(pairs, 2);
        command.call->mark_record_found(*command.row, bytes, [&](std::size_t field) -> std::optional<std::string_view> {
            for (std::size_t at = 0; at < pairs.size(); at += 2) {
                if (pairs[at] == _names[field]) {
                    return pairs[at + 1];
                }
            }
            return std::nullopt;
        });
    }

    void on_insert_reply(const PendingCommand& command, bool record_existed) {
        _table.expects_existing = record_existed || !command.row->op->writes_only_first_fields(_field_count);
        _table.recheck_until.erase(command.row->op->record);
        if (command.has_hkeys) {
            _record_existed = record_existed;
        } else if (record_existed) {
            send_next_command_for_record(command, RecordCommand::names);
        } else {
            command.call->mark_succeeded(*command.row);
        }
    }

    void delete_old_record_fields(PendingCommand command, const std::vector<std::string_view>& names) {
        const std::vector<FieldValueSpec>& values = command.row->op->values;
        if (names.size() <= values.size() || has_later_insert_of_key(*command.call, *command.row)) [[likely]] {
            return command.call->mark_succeeded(*command.row);
        }
        std::set<std::string_view> written;
        for (const FieldValueSpec& plan : values) {
            written.insert(_names[plan.field]);
        }
        const auto is_other = [&](std::string_view name) { return !written.contains(name); };
        const auto others = std::ranges::count_if(names, is_other);
        if (others == 0) {
            return command.call->mark_succeeded(*command.row);
        }
        _table.expects_existing = true;
        command.step = RecordCommand::delete_others;
        begin_command(command, "HDEL", static_cast<std::size_t>(others));
        for (const std::string_view name : names) {
            if (is_other(name)) {
                write_bulk_string(out, name);
            }
        }
    }

    /// Whether a later row of the batch inserts the same key, and so overwrites this row.
    [[nodiscard]] static bool has_later_insert_of_key(DatabaseRequest& call, const Row& row) {
        return &row != &call.rows[call.rows_with_key(row.key).back()];
    }

    void on_update_reply(PendingCommand command, bool are_all_new, std::int64_t now_ns) {
        bool may_be_missing = are_all_new || has_earlier_pending_update(*command.call, *command.row);
        if (command.undos != 0) {
            may_be_missing = are_all_new && command.undos < kMaxUndos && !_table.has_partial_records;
        }
        if (!may_be_missing) [[likely]] {
            return command.call->mark_succeeded(*command.row);
        }
        _table.checked_updates_left = kUpdatesToCheckAfterMiss;
        if (_table.recheck_until.size() > kMaxRecheckRecords) {
            _table.recheck_until.clear();
        }
        _table.recheck_until[command.row->op->record] = now_ns + kMaxUndoWaitNs;
        ++command.undos;
        command.since_ns = 0;
        send_next_command_for_record(command, RecordCommand::undo);
    }

    /// Whether this batch has an earlier, unfinished update of the same key and field.
    ///
    /// Normally, an HSET that overwrites a field proves that the record existed. Here it does not, because the earlier
    /// update's HSET may have just created the field in a missing record.
    [[nodiscard]] static bool has_earlier_pending_update(DatabaseRequest& call, const Row& row) {
        if (call.rows.data() + call.finished_row_count() >= &row) {
            return false;
        }
        return std::ranges::any_of(call.rows_with_key(row.key), [&](std::uint32_t row_index) {
            const Row& other = call.rows[row_index];
            return &other < &row && !other.is_finished && other.op->values[0].field == row.op->values[0].field;
        });
    }

    void on_hlen_reply(PendingCommand command, std::size_t length, std::int64_t now_ns) {
        if (length == 0) {
            _table.checked_updates_left = kUpdatesToCheckAfterMiss;
            return command.call->mark_not_found(*command.row);
        }
        if (length < _field_count && !_table.has_partial_records) {
            command.since_ns = command.since_ns == 0 ? now_ns : command.since_ns;
            _table.has_partial_records = now_ns - command.since_ns > kMaxUndoWaitNs;
            return send_next_command_for_record(command, RecordCommand::check);
        }
        const auto doubted = _table.recheck_until.find(command.row->op->record);
        if (doubted != _table.recheck_until.end() && now_ns < doubted->second && !_table.has_partial_records) {
            return send_next_command_for_record(command, RecordCommand::check);
        }
        send_next_command_for_record(command, RecordCommand::update);
    }

    // ---- errors

    [[nodiscard]] RecordCommand command_to_resend_on_redirect(const PendingCommand& command) override {
        if (!is_partly_written(command)) {
            DatabaseRequest::mark_not_applied_by_server({command.row, 1});
        }
        return command.step == RecordCommand::delete_others ? RecordCommand::names : command.step;
    }

    void on_error_reply(const PendingCommand& command, std::string_view code, std::string_view message) override {
        if (command.step == RecordCommand::names && command.has_hkeys &&
            !_record_existed) {  // the user may lack permission for HKEYS
            return command.call->mark_succeeded(*command.row);
        }
        if (!is_partly_written(command)) {
            return command.call->on_error({command.row, 1}, code, message);
        }
        const servers::ErrorClass& error_class = _common.context.classify_server_error(code, message);
        command.call->fail(*command.row, Outcome::unknown, error_class.name, error_class.detail);
    }

    [[nodiscard]] static bool is_partly_written(const PendingCommand& command) noexcept {
        return command.step == RecordCommand::names || command.step == RecordCommand::delete_others ||
               command.step == RecordCommand::undo;
    }

    static constexpr std::size_t kAnyCount = std::numeric_limits<std::size_t>::max();

    UpdateExistenceCheckState& _table;
    const std::vector<std::string>& _names;  ///< field names by index
    std::size_t _field_count;                ///< how many fields a whole record has
    bool _record_existed = false;            ///< whether the HSET before the next HKEYS found existing fields
};

}  // namespace ycsbpy::redis
