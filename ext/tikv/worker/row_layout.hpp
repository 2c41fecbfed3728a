// Caches the offsets of a row's fields, because most rows of a table have the same layout.
//
// Decoding a row is slow, because each field's offset depends on the previous header. But a row with the same size and
// headers as the previous row has the same offsets, and its headers can all be compared in parallel.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "common/generators/bytes.hpp"
#include "common/generators/row_codec.hpp"
#include "common/phase/returned_data.hpp"

namespace ycsbpy::engine {

[[nodiscard]] inline std::span<const unsigned char> as_byte_span(std::string_view value) noexcept {
    return {reinterpret_cast<const unsigned char*>(value.data()), value.size()};
}

class RowLayout {
  public:
    /// The location of a field in its row.
    struct FieldLocation {
        std::int64_t column;
        std::size_t begin;
        std::size_t end;
        std::size_t value_size;
        std::uint64_t header;       ///< the bytes before the value, little-endian
        std::uint64_t header_mask;  ///< selects the header's bytes from the word at `begin`
    };

    /// Find the offsets of the fields in an encoded row. If the row has the same columns and lengths as the previous
    /// row, the cached offsets are reused. Throws std::invalid_argument if the row is invalid.
    void locate_fields(std::string_view row) {
        if (!matches_cached_layout(row)) {
            decode_field_offsets(row);
        }
    }

    /// Find a column's location. Returns null if the row lacks it, or if the columns are not in ascending order.
    [[nodiscard]] const FieldLocation* try_find_field_location(std::int64_t column) const noexcept {
        if (!_is_in_order) {
            return nullptr;
        }
        const auto usual = static_cast<std::size_t>(column);
        if (usual < _locations.size() && _locations[usual].column == column) {
            return &_locations[usual];
        }
        const auto found = std::ranges::find(_locations, column, &FieldLocation::column);
        return found == _locations.end() ? nullptr : &*found;
    }

    /// Return the bytes of the values that a read has asked for, in the last located row.
    [[nodiscard]] std::size_t requested_bytes(const Operation& op) const noexcept {
        return requested_value_bytes(op, _value_bytes, [this](std::int64_t column) {
            const auto found = std::ranges::find(_locations, column, &FieldLocation::column);
            return found == _locations.end() ? 0 : found->value_size;
        });
    }

  private:
    static constexpr std::size_t kWordBytes = sizeof(std::uint64_t);
    static constexpr std::size_t kNoSize = ~std::size_t{0};

    [[nodiscard]] bool matches_cached_layout(std::string_view row) const noexcept {
        if (row.size() != _size) {
            return false;
        }
        std::uint64_t differences = 0;
        for (const FieldLocation& location : _locations) {
            differences |= (bytes::load64(row.data() + location.begin) & location.header_mask) ^ location.header;
        }
        return differences == 0;
    }

    [[gnu::flatten]] void decode_field_offsets(std::string_view row) {
        _size = kNoSize;
        _locations.clear();
        _value_bytes = 0;
        _is_in_order = true;
        row::Reader reader(as_byte_span(row));
        bool is_comparable = !reader.done();
        for (std::int64_t last_column = -1; !reader.done();) {
            const std::size_t begin = reader.position();
            const row::DecodedField field = reader.next();
            FieldLocation location{field.column, begin, reader.position(), field.value.size(), 0, 0};
            const std::size_t header_size = location.end - begin - field.value.size();
            if (header_size < kWordBytes && begin + kWordBytes <= row.size()) {
                location.header_mask = (std::uint64_t{1} << 8 * header_size) - 1;
                location.header = bytes::load64(row.data() + begin) & location.header_mask;
            } else {
                is_comparable = false;
            }
            _locations.push_back(location);
            _value_bytes += location.value_size;
            _is_in_order = _is_in_order && field.column > last_column;
            last_column = field.column;
        }
        _size = is_comparable ? row.size() : kNoSize;
    }

    std::vector<FieldLocation> _locations;
    std::size_t _size = kNoSize;  ///< size of the last row; `kNoSize` if its layout cannot be reused
    std::size_t _value_bytes = 0;
    bool _is_in_order = false;
};

}  // namespace ycsbpy::engine
