// Where the fields of a row are. A layout is kept from row to row, because most rows of a table have the same one.
//
// Decoding a row is slow: only a field's header tells where the next field begins. But a row that has the size and the
// headers of the last one has its fields in the same places, and all its headers can be compared at the same time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "common/generators/bytes.hpp"
#include "common/generators/row_codec.hpp"

namespace ycsbpy::engine {

[[nodiscard]] inline std::span<const unsigned char> as_row(std::string_view value) noexcept {
    return {reinterpret_cast<const unsigned char*>(value.data()), value.size()};
}

class RowLayout {
  public:
    /// The place of a field in its row.
    struct Place {
        std::int64_t column;
        std::size_t begin;
        std::size_t end;
        std::uint64_t header;       ///< the bytes before the value, the first one lowest
        std::uint64_t header_mask;  ///< selects them from the word at `begin`
    };

    /// Become the layout of this row. Throws like `row::Reader` if the row is invalid.
    void read(std::string_view row) {
        if (!fits(row)) {
            decode(row);
        }
    }

    /// The place of a column; null if the row lacks it, or if its columns are not in ascending order.
    [[nodiscard]] const Place* find_in_order(std::int64_t column) const noexcept {
        if (!_is_in_order) {
            return nullptr;
        }
        const auto usual = static_cast<std::size_t>(column);
        if (usual < _places.size() && _places[usual].column == column) {
            return &_places[usual];
        }
        const auto found = std::ranges::find(_places, column, &Place::column);
        return found == _places.end() ? nullptr : &*found;
    }

  private:
    static constexpr std::size_t kWord = sizeof(std::uint64_t);
    static constexpr std::size_t kNoSize = ~std::size_t{0};

    [[nodiscard]] bool fits(std::string_view row) const noexcept {
        if (row.size() != _size) {
            return false;
        }
        std::uint64_t differences = 0;
        for (const Place& place : _places) {
            differences |= (bytes::load64(row.data() + place.begin) & place.header_mask) ^ place.header;
        }
        return differences == 0;
    }

    [[gnu::flatten]] void decode(std::string_view row) {
        _size = kNoSize;
        _places.clear();
        _is_in_order = true;
        row::Reader reader(as_row(row));
        bool is_comparable = !reader.done();
        for (std::int64_t last_column = -1; !reader.done();) {
            const std::size_t begin = reader.position();
            const row::Field field = reader.next();
            Place place{field.column, begin, reader.position(), 0, 0};
            const std::size_t header_size = place.end - begin - field.value.size();
            if (header_size < kWord && begin + kWord <= row.size()) {
                place.header_mask = (std::uint64_t{1} << 8 * header_size) - 1;
                place.header = bytes::load64(row.data() + begin) & place.header_mask;
            } else {
                is_comparable = false;
            }
            _places.push_back(place);
            _is_in_order = _is_in_order && field.column > last_column;
            last_column = field.column;
        }
        _size = is_comparable ? row.size() : kNoSize;
    }

    std::vector<Place> _places;
    std::size_t _size = kNoSize;  ///< of the row; `kNoSize` if the next row cannot be compared with it
    bool _is_in_order = false;
};

}  // namespace ycsbpy::engine
