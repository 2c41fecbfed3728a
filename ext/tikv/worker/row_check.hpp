// Checks that a value can be decoded as a row and, with `dataintegrity`, that it has the expected content.
#pragma once

#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>

#include "common/generators/row_codec.hpp"
#include "common/generators/values.hpp"
#include "common/generators/workload_spec.hpp"
#include "tikv/worker/row_layout.hpp"

namespace ycsbpy::engine {

/// Return why a value cannot be decoded as a row; empty if it can. `layout` caches the field offsets between calls.
[[nodiscard]] inline std::string row_decode_error(std::string_view value, RowLayout& layout) {
    try {
        layout.locate_fields(value);
    } catch (const std::invalid_argument& error) {
        return error.what();
    }
    return {};
}

/// Compare a row with the values that `dataintegrity` writes for its key, and describe the first mismatch. Returns an
/// empty string if there is none. The row must be decodable. `read_field` is the field to compare, or `kAllFields`.
[[nodiscard]] inline std::string difference(const WorkloadSpec& spec, std::string_view key, std::int32_t read_field,
                                            std::string_view value) {
    std::map<std::int64_t, std::string_view> fields;
    row::Reader reader(as_byte_span(value));
    while (!reader.done()) {
        const row::DecodedField field = reader.next();
        fields[field.column] = {reinterpret_cast<const char*>(field.value.data()), field.value.size()};
    }
    std::string expected(spec.fieldlength, '\0');
    for (std::size_t column = 0; column < spec.fieldnames.size(); ++column) {
        if (read_field != kAllFields && static_cast<std::size_t>(read_field) != column) {
            continue;
        }
        const auto found = fields.find(static_cast<std::int64_t>(column));
        if (found == fields.end()) {
            return "field " + spec.fieldnames[column] + " is missing";
        }
        if (!values::matches_deterministic_value(found->second, key, spec.fieldnames[column], expected,
                                                 spec.go_ycsb_values)) {
            return "field " + spec.fieldnames[column] + " is not what was written";
        }
    }
    return {};
}

}  // namespace ycsbpy::engine
