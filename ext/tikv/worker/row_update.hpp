// Encodes an existing row with some fields changed, directly into the send buffer. The size is computed first.
//
// Fields stay in column order. Changed fields that the row did not have are added; fields of unknown columns are kept.
// The caller must have checked that the row can be decoded (`row_decode_error`).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <span>
#include <string_view>
#include <vector>

#include "common/generators/operation.hpp"
#include "common/generators/row_codec.hpp"
#include "tikv/worker/row_layout.hpp"

namespace ycsbpy::engine {

class RowUpdate {
  public:
    /// Prepare to apply field `changes` to an encoded row, and compute the new size.
    ///
    /// - `layout`: a cache of field offsets, reused between rows.
    /// - `external_bytes`: a buffer with the field names and values that a Python workload supplied, if any.
    RowUpdate(std::string_view row, RowLayout& layout, const std::vector<FieldValueSpec>& changes,
              std::span<const char> external_bytes = {}) {
        if (changes.size() != 1 || changes.front().field >= row::kFirstNamedColumn ||
            !try_splice_single_field(row, layout, changes.front())) {
            decode_and_merge(row, changes, external_bytes);
        }
    }

    [[nodiscard]] std::size_t size() const noexcept { return _size; }

    /// Write the updated row, exactly `size()` bytes, to `out`. The callback `write_value(plan, out)` writes one
    /// changed value, and returns a pointer past it.
    template <class WriteValue>
    void write(char* out, WriteValue&& write_value) const {
        if (_single_change != nullptr) {
            out = row::write_header(_single_change->field, _single_change->length,
                                    out + _before.copy(out, _before.size()));
            _after.copy(write_value(*_single_change, out), _after.size());
            return;
        }
        if (_output_fields.empty()) {
            *out = row::kEmptyRow;
        }
        for (const OutputField& output : _output_fields) {
            out = row::write_header(output.column, output.length(), out);
            if (output.change != nullptr) {
                out = write_value(*output.change, out);
            } else if (!output.value.empty()) {
                std::memcpy(out, output.value.data(), output.value.size());
                out += output.value.size();
            }
        }
    }

  private:
    static constexpr std::size_t kTypicalFieldCount = 16;

    struct OutputField {
        std::int64_t column;
        std::span<const unsigned char> value;
        const FieldValueSpec* change;
        [[nodiscard]] std::size_t length() const noexcept { return change != nullptr ? change->length : value.size(); }
    };

    /// Try the fast path for a single-field update, which copies the bytes before and after the field unchanged.
    /// Returns false if the row lacks the field or its columns are not sorted.
    [[nodiscard]] bool try_splice_single_field(std::string_view row, RowLayout& layout, const FieldValueSpec& change) {
        layout.locate_fields(row);
        const RowLayout::FieldLocation* const location = layout.try_find_field_location(change.field);
        if (location == nullptr) {
            return false;
        }
        _before = row.substr(0, location->begin);
        _single_change = &change;
        _after = row.substr(location->end);
        _size = _before.size() + row::header_size(change.field, change.length) + change.length + _after.size();
        return true;
    }

    /// Replace or append a field that is identified by its name instead of a column number. The row stores such a field
    /// as its name followed by its value.
    void update_field_by_name(const FieldValueSpec& change, std::span<const char> external_bytes) {
        const std::string_view value(external_bytes.data() + change.state, change.length);
        const std::string_view name = value.substr(0, value.find(row::kEndOfName) + 1);
        std::int64_t column = row::kFirstNamedColumn + static_cast<std::int64_t>(_output_fields.size());
        for (OutputField& output : _output_fields) {
            const std::string_view stored(reinterpret_cast<const char*>(output.value.data()), output.value.size());
            if (output.column >= row::kFirstNamedColumn && stored.starts_with(name)) {
                output.change = &change;
                return;
            }
            if (output.column >= column && output.column < std::numeric_limits<std::int64_t>::max()) {
                column = output.column + 1;
            }
        }
        _output_fields.push_back({column, {}, &change});
    }

    void decode_and_merge(std::string_view row, const std::vector<FieldValueSpec>& changes,
                          std::span<const char> external_bytes) {
        _output_fields.reserve(kTypicalFieldCount);
        row::Reader reader(as_byte_span(row));
        while (!reader.done()) {
            const row::DecodedField field = reader.next();
            _output_fields.push_back({field.column, field.value, nullptr});
        }
        for (const FieldValueSpec& change : changes) {
            if (change.field >= row::kFirstNamedColumn) {
                update_field_by_name(change, external_bytes);
                continue;
            }
            const auto column = static_cast<std::int64_t>(change.field);
            const auto location = std::find_if(_output_fields.begin(), _output_fields.end(),
                                               [&](const OutputField& p) { return p.column == column; });
            if (location != _output_fields.end()) {
                location->change = &change;
            } else {
                _output_fields.push_back({column, {}, &change});
            }
        }
        const auto before = [](const OutputField& a, const OutputField& b) { return a.column < b.column; };
        if (!std::is_sorted(_output_fields.begin(), _output_fields.end(),
                            before)) {  // std::stable_sort always allocates
            std::stable_sort(_output_fields.begin(), _output_fields.end(), before);
        }
        for (const OutputField& output : _output_fields) {
            _size += row::header_size(output.column, output.length()) + output.length();
        }
        if (_output_fields.empty()) {
            _size = 1;
        }
    }

    std::string_view _before;
    const FieldValueSpec* _single_change = nullptr;  ///< the only changed field; null if the row is in `_output_fields`
    std::string_view _after;
    std::vector<OutputField> _output_fields;
    std::size_t _size = 0;
};

}  // namespace ycsbpy::engine
