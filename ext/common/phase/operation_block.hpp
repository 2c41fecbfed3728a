// A block of operations generated in Python, with their keys and values. Python fills the block and passes it to the
// engine, whose threads read each operation once, in order.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "common/generators/operation.hpp"
#include "common/generators/row_codec.hpp"

namespace ycsbpy::engine {

/// An operation's sequence number, scheduled time and row count. Only batch operations have more than one row.
struct QueuedOperationInfo {
    std::uint64_t number = 0;
    std::int64_t due_ns = 0;  ///< traces only: the due time since the start of the phase
    std::int64_t gap_ns = 0;  ///< traces only: the time since the previous operation was due
    std::size_t rows = 0;
    std::uint8_t scenario_kind = 0;  ///< the kind under which a scenario's operation is recorded; otherwise 0
};

class OperationBlock {
  public:
    // ---- writing: each row and then its fields and values, and at last `finish_adding_operation`

    void add_row_with_key(OpKind kind, std::string_view key, std::uint64_t scan_length, std::uint64_t ttl) {
        _rows.push_back({.scan_length = scan_length, .ttl = ttl, .key_size = key.size(), .kind = kind});
        append(key);
    }

    void add_field_to_read(std::uint32_t field) {
        _fields.push_back(field);
        ++_rows.back().fields;
    }

    void add_value(std::uint32_t field, std::string_view value) {
        _values.push_back({_rows.back().bytes, field, static_cast<std::uint32_t>(value.size())});
        ++_rows.back().values;
        append(value);
    }

    /// Add a field to the last row, storing both the field's name and its value. This is for fields that the workload's
    /// configuration does not list; listed fields are stored by numeric id (see `row_codec.hpp`).
    void add_named_value(std::string_view name, std::string_view value) {
        add_value(row::kFirstNamedColumn + _rows.back().values, name);
        append({&row::kEndOfName, 1});
        append(value);
        _values.back().length += static_cast<std::uint32_t>(1 + value.size());
    }

    /// Sort the column values of the most recently added row by column index.
    void sort_columns_of_last_row() {
        std::ranges::sort(_values.end() - _rows.back().values, _values.end(), {}, &FieldValueSpec::field);
    }

    void finish_adding_operation(const QueuedOperationInfo& head) { _heads.push_back(head); }

    [[nodiscard]] std::size_t operation_count() const noexcept { return _heads.size(); }

    /// The approximate memory usage in bytes.
    [[nodiscard]] std::size_t size() const noexcept {
        return _heads.size() * sizeof(QueuedOperationInfo) + _rows.size() * sizeof(Row) +
               _values.size() * sizeof(FieldValueSpec) + _fields.size() * sizeof(std::uint32_t) + _bytes.size();
    }

    // ---- reading: `next_header`, and then `next_row` for each of its rows

    [[nodiscard]] bool is_fully_consumed() const noexcept { return _read.heads == _heads.size(); }
    [[nodiscard]] const QueuedOperationInfo& next_header() noexcept { return _heads[_read.heads++]; }

    void next_row(Operation& op) {
        const Row& row = _rows[_read.rows++];
        op.kind = row.kind;
        op.scan_length = row.scan_length;
        op.ttl = row.ttl;
        op.key_size = row.key_size;
        copy_next_items(_bytes, _read.bytes, row.bytes, op.external_bytes);
        copy_next_items(_values, _read.values, row.values, op.values);
        copy_next_items(_fields, _read.fields, row.fields, op.external_read_fields);
        op.is_external = true;
        op.record = std::hash<std::string_view>()(op.python_supplied_key()) & ~kNonexistentRecordIdBit;
    }

  private:
    struct Row {
        std::uint64_t scan_length = 0;
        std::uint64_t ttl = 0;
        std::size_t key_size = 0;
        std::size_t bytes = 0;  ///< total size of the key and the values
        std::uint32_t fields = 0;
        std::uint32_t values = 0;
        OpKind kind = OpKind::read;
    };

    /// A read cursor: how many headers, rows, values, fields and bytes have been consumed from this `OperationBlock`.
    struct Position {
        std::size_t heads = 0;
        std::size_t rows = 0;
        std::size_t values = 0;
        std::size_t fields = 0;
        std::size_t bytes = 0;
    };

    void append(std::string_view bytes) {
        _bytes.insert(_bytes.end(), bytes.begin(), bytes.end());
        _rows.back().bytes += bytes.size();
    }

    template <class Item>
    static void copy_next_items(const std::vector<Item>& all, std::size_t& read, std::size_t count,
                                std::vector<Item>& into) {
        into.assign(all.data() + read, all.data() + read + count);
        read += count;
    }

    std::vector<QueuedOperationInfo> _heads;
    std::vector<Row> _rows;
    std::vector<FieldValueSpec> _values;
    std::vector<std::uint32_t> _fields;
    std::vector<char> _bytes;
    Position _read;
};

}  // namespace ycsbpy::engine
