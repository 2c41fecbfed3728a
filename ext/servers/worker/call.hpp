// One driver call (`ycsbpy/drivers/base.py`), for a single record or a batch.
//
// The codec reports the server's response, and this class derives the outcome and checks `dataintegrity`. Each row
// always holds the outcome that applies if the connection is lost now: `failed` until it is sent, and for a write
// `unknown` until the response arrives.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "servers/worker/context.hpp"

namespace ycsbpy::servers {

/// The kind of a database request.
///
/// Two YCSB operations have no kind of their own. A read-modify-write is sent as `read`, then `update`. A blind
/// overwrite (`blindupdates`) is sent as `insert`, which replaces any existing record.
enum class Verb : std::uint8_t { read, scan, insert, update, remove };

struct Row {
    const Operation* op = nullptr;  ///< has the values to write, the field to read and the length of a scan
    std::string_view key;           ///< without the table's name
    Outcome outcome = Outcome::failed;
    bool is_finished = false;
};

using Rows = std::span<Row>;

class DatabaseRequest {
  public:
    Verb verb = Verb::read;
    std::vector<Row> rows;  ///< at least one, in generation order; keys can repeat

    engine::ReturnedData returned;  ///< by the calls of the current operation

    // Codec state. Both start at 0, and are kept if the call is redirected to another pool.
    std::uint32_t step = 0;
    std::uint32_t redirects = 0;

    [[nodiscard]] bool is_write() const noexcept { return verb != Verb::read && verb != Verb::scan; }

    /// Return the row indexes, stably sorted by key.
    [[nodiscard]] const std::vector<std::uint32_t>& row_indexes_in_key_order() {
        if (_by_key.empty()) {
            _by_key.resize(rows.size());
            std::iota(_by_key.begin(), _by_key.end(), 0U);
            if (rows.size() > 1) {
                std::ranges::stable_sort(_by_key, {}, [this](std::uint32_t index) { return rows[index].key; });
            }
        }
        return _by_key;
    }

    /// Return the indexes of the rows with this key.
    [[nodiscard]] std::span<const std::uint32_t> rows_with_key(std::string_view key) {
        const auto key_at = [this](std::uint32_t index) { return rows[index].key; };
        // Clang 14 cannot compile the result of equal_range.
        return {std::ranges::lower_bound(row_indexes_in_key_order(), key, {}, key_at),
                std::ranges::upper_bound(row_indexes_in_key_order(), key, {}, key_at)};
    }

    // ---- sending

    /// Generate one field value of a record into `out`. Writes exactly `plan.length` bytes, and returns a pointer past
    /// them.
    [[gnu::always_inline]] char* write_value(const Row& row, const FieldValueSpec& plan, char* out) const noexcept {
        return _context->source().write_value(*row.op, plan, row.key, out);
    }

    /// Set the rows' outcome to unknown just before their write is sent, in case no response arrives.
    static void mark_write_sent(Rows some) noexcept {
        for (Row& row : some) {
            row.outcome = Outcome::unknown;
        }
    }

    /// Mark these writes as failed, because the server has certainly not applied them. A retry can still make them
    /// succeed.
    static void mark_not_applied_by_server(Rows some) noexcept {
        for (Row& row : some) {
            row.outcome = Outcome::failed;
        }
    }

    // ---- responses

    /// Whether this call is a read whose values are verified (`dataintegrity`). If not, a codec need not decode them.
    [[nodiscard]] bool verifies_read_values() const noexcept {
        return verb == Verb::read && _context->spec().dataintegrity;
    }

    /// Finish a read that found its record, and verify the values if `dataintegrity` is on.
    ///
    /// `value_bytes` is the size of the requested values. `value_of(field_index)` must return a
    /// `std::optional<std::string_view>` that is valid until its next call.
    template <class ValueOf>
    void mark_record_found(Row& row, std::size_t value_bytes, ValueOf&& value_of) {
        returned.read_bytes += value_bytes;
        if (verifies_read_values()) [[unlikely]] {
            if (const std::string problem = describe_value_mismatch(row, value_of); !problem.empty()) {
                return fail_with_integrity_error(row, problem);
            }
        }
        mark_succeeded(row);
    }

    /// Finish a scan. It should find at least the record that it starts at.
    void mark_scanned(Row& row, std::uint64_t row_count) {
        returned.scanned_rows = row_count;
        row_count == 0 ? mark_not_found(row) : mark_succeeded(row);
    }

    /// Mark the operation on one record as successful, for example when its write is acknowledged.
    void mark_succeeded(Row& row) noexcept { set_final_outcome(row, Outcome::ok); }

    /// Record that the server has no record with this row's key. That is a success if the workload chose a nonexistent
    /// key on purpose, and also a violation if `dataintegrity` requires the record.
    void mark_not_found(Row& row) {
        if (targets_nonexistent_key(row.op->record)) {
            return mark_succeeded(row);
        }
        if (verifies_read_values() && engine::requires_every_record(_context->spec())) {
            _context->integrity_violations().record_missing(*row.op, row.key, engine::kMissingRecordMessage);
        }
        set_final_outcome(row, Outcome::not_found);
    }

    /// Set the outcome of these records after a server error. `WorkloadAndDriverAccess::classify_server_error` maps the
    /// error to an outcome.
    ///
    /// The outcome "unknown" means that a write may have been applied. Reads and unsent writes get "failed" instead.
    void on_error(Rows some, std::string_view code, std::string_view message) {
        const ErrorClass& error_class = _context->classify_server_error(code, message);
        _after = std::max(_after, error_class.connection_action_after_error);
        for (Row& row : some) {
            Outcome outcome = std::min(error_class.outcome, std::max(row.outcome, Outcome::failed));
            if (outcome == Outcome::not_found) {  // the table does not exist
                if (verb != Verb::insert) {
                    mark_not_found(row);
                    continue;
                }
                outcome = Outcome::failed;
            }
            fail(row, outcome, error_class.name, error_class.detail);
        }
    }

    /// Fail a row whose stored value cannot be decoded as a record.
    void fail_undecodable(Row& row) {
        fail(row, Outcome::failed, "bad_row", "the stored value is not a record in go-ycsb's layout");
    }

    void fail(Row& row, Outcome outcome, std::string_view name, std::string_view detail) {
        set_final_outcome(row, outcome);
        if (outcome > _error_outcome) {
            _error = name;
            _detail = detail;
            _error_outcome = outcome;
        }
    }

    // ---- for the worker

    /// Reset this object for a new call. The caller adds the rows afterwards.
    void begin(WorkloadAndDriverAccess& context, Verb next) {
        _context = &context;
        verb = next;
        rows.clear();
        _by_key.clear();
        step = redirects = _finished_rows = 0;
        _after = ConnectionAction::keep;
    }
    void clear_error() noexcept { _error_outcome = Outcome::ok; }

    /// End the call with an error, because no more responses will arrive. A batch read fails as a whole, including the
    /// records that were already received.
    void abort_call(std::string_view name, std::string_view detail) {
        for (Row& row : rows) {
            if (!is_write() && row.outcome < Outcome::failed) {
                fail(row, Outcome::failed, name, detail);
            }
        }
        fail_rows_without_response(name, detail);
    }

    void fail_rows_without_response(std::string_view name, std::string_view detail) {
        for (Row& row : rows) {
            if (!row.is_finished) {
                fail(row, row.outcome, name, detail);
            }
        }
    }

    /// The number of this call's records whose outcome is final.
    [[nodiscard]] std::size_t finished_row_count() const noexcept { return _finished_rows; }
    [[nodiscard]] ConnectionAction connection_action_after_error() const noexcept { return _after; }
    /// The name of the most severe error since `clear_error`. An error that leaves a write's outcome unknown outranks a
    /// definite failure.
    [[nodiscard]] const std::string& error() const noexcept { return _error; }
    [[nodiscard]] const std::string& error_message() const noexcept { return _detail; }

    std::uint32_t client = 0;

  private:
    void set_final_outcome(Row& row, Outcome outcome) noexcept {
        _finished_rows += row.is_finished ? 0 : 1;
        row.is_finished = true;
        row.outcome = outcome;
    }

    void fail_with_integrity_error(Row& row, std::string_view problem) {
        fail(row, Outcome::failed, "wrong_data",
             _context->integrity_violations().record_wrong_data(*row.op, row.key, problem));
    }

    template <class ValueOf>
    [[nodiscard]] std::string describe_value_mismatch(const Row& row, ValueOf& value_of) {
        if (targets_nonexistent_key(row.op->record)) {
            return std::string(engine::kNeverWrittenMessage);
        }
        const auto& names = _context->fields();
        const bool reads_all = row.op->read_field == kAllFields;
        const std::size_t first = reads_all ? 0 : static_cast<std::size_t>(row.op->read_field);
        for (std::size_t field = first; field < (reads_all ? names.size() : first + 1); ++field) {
            const auto value = value_of(field);
            if (!value) {
                return "field " + names[field] + " is missing";
            }
            if (!_context->is_expected_value(row.key, field, *value)) {
                return "field " + names[field] + " is not what was written";
            }
        }
        return {};
    }

    WorkloadAndDriverAccess* _context = nullptr;
    std::vector<std::uint32_t> _by_key;
    std::uint32_t _finished_rows = 0;
    ConnectionAction _after = ConnectionAction::keep;
    std::string _error;
    std::string _detail;
    Outcome _error_outcome = Outcome::ok;
};

}  // namespace ycsbpy::servers
