// Counts what reads and scans return, so that a run that gets less data is not mistaken for a faster one.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/generators/operation.hpp"

namespace ycsbpy::engine {

/// What one operation has received, or the sum over successful operations.
struct ReturnedData {
    std::uint64_t scanned_rows = 0;
    std::uint64_t read_bytes = 0;  ///< of the requested fields' values, without keys, names and encoding

    ReturnedData& operator+=(const ReturnedData& more) noexcept {
        scanned_rows += more.scanned_rows;
        read_bytes += more.read_bytes;
        return *this;
    }
};

/// Return the bytes of the values that a read has asked for, in a record whose values have `all_bytes` together.
/// `size_of(field_index)` must return the size of one value, or 0 if the record lacks it.
template <class SizeOf>
[[nodiscard]] std::size_t requested_value_bytes(const Operation& op, std::size_t all_bytes, SizeOf&& size_of) {
    const auto fields = op.fields_to_read();
    std::size_t bytes = fields.empty() ? all_bytes : 0;
    for (const std::uint32_t field : fields) {
        bytes += size_of(field);
    }
    return bytes;
}

}  // namespace ycsbpy::engine
