// Decodes MySQL column values into the same types as the PostgreSQL codec. Dates and times become text.
#pragma once

#include <bit>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

#include "servers/mysql/packets.hpp"
#include "servers/sql/number_text.hpp"
#include "servers/sql/scenario_statements.hpp"

namespace ycsbpy::mysql {

/// MySQL's column type codes.
namespace type {
inline constexpr std::uint8_t kOldDecimal = 0, kTiny = 1, kShort = 2, kLong = 3, kFloat = 4, kDouble = 5, kNull = 6;
inline constexpr std::uint8_t kTimestamp = 7, kLongLong = 8, kMedium = 9, kDate = 10, kTime = 11, kDateTime = 12;
inline constexpr std::uint8_t kYear = 13, kJson = 245, kDecimal = 246, kBlob = 252, kVarString = 253;
}  // namespace type

/// Decodes the values of one result column.
class Column {
  public:
    /// Parse a column definition, which ends with the character set, length, type, flags, decimals and two zero bytes.
    explicit Column(Reader definition) {
        static constexpr std::uint64_t kBinaryCharacters = 63, kUnsigned = 32;
        expect(definition.rest().size() >= 19, "a column's definition is too short");
        definition.read_bytes(definition.rest().size() - 12);
        _is_binary = definition.read_little_endian(2) == kBinaryCharacters;
        const std::uint64_t length = definition.read_little_endian(4);
        _type = definition.read_byte();
        _is_unsigned = (definition.read_little_endian(2) & kUnsigned) != 0;
        _is_boolean = _type == type::kTiny && length == 1;
    }

    /// Decode a value of the binary protocol, and add it to the reply.
    void decode_binary_value(Reader& row, sql::Reply& reply) const {
        switch (_type) {
            case type::kTiny:
                return add_integer(row, 1, reply);
            case type::kShort:
            case type::kYear:
                return add_integer(row, 2, reply);
            case type::kLong:
            case type::kMedium:
                return add_integer(row, 4, reply);
            case type::kLongLong:
                return add_integer(row, 8, reply);
            case type::kFloat:
                return add_float(std::bit_cast<float>(static_cast<std::uint32_t>(row.read_little_endian(4))), reply);
            case type::kDouble:
                return reply.add_real(std::bit_cast<double>(row.read_little_endian(8)));
            case type::kDate:
            case type::kDateTime:
            case type::kTimestamp:
                return reply.add_data(sql::Type::text, format_datetime(Reader(row.read_bytes(row.read_byte()))));
            case type::kTime:
                return reply.add_data(sql::Type::text, format_time(Reader(row.read_bytes(row.read_byte()))));
            default:
                return decode_text_value(row.read_bytes(read_lenenc_int(row)), reply);
        }
    }

    /// Decode a value of MySQL's text protocol, and add it to the reply with the same type as in the binary protocol.
    void decode_text_value(std::string_view text, sql::Reply& reply) const {
        if (_is_boolean && (text == "0" || text == "1")) {
            return reply.add_integer(sql::Type::boolean, text == "1");
        }
        switch (_type) {
            case type::kOldDecimal:
            case type::kDecimal:
            case type::kTiny:
            case type::kShort:
            case type::kYear:
            case type::kLong:
            case type::kMedium:
            case type::kLongLong:
                return reply.add_number_from_text(text);
            case type::kFloat:
            case type::kDouble:
                return reply.add_data(sql::Type::real_text, text);
            case type::kDate:
            case type::kDateTime:
            case type::kTimestamp:
            case type::kTime:
                return reply.add_data(sql::Type::text, without_trailing_zeros(text));
            case type::kJson:
                return reply.add_data(sql::Type::text, text);
            default:
                return reply.add_data(_is_binary ? sql::Type::bytes : sql::Type::text, text);
        }
    }

  private:
    void add_integer(Reader& row, std::size_t size, sql::Reply& reply) const {
        const std::uint64_t bits = row.read_little_endian(size);
        const std::size_t unused = _is_unsigned ? 0 : 64 - 8 * size;
        const std::int64_t value = static_cast<std::int64_t>(bits << unused) >> unused;
        if (_is_unsigned && value < 0) {
            return reply.add_number_from_text(std::to_string(bits));
        }
        const bool is_boolean = _is_boolean && (value == 0 || value == 1);
        reply.add_integer(is_boolean ? sql::Type::boolean : sql::Type::integer, value);
    }

    /// Add a 32-bit FLOAT to the reply as its shortest decimal text. Widening it to a double would turn 0.1 into
    /// 0.10000000149.
    static void add_float(float value, sql::Reply& reply) {
        char digits[32];
        reply.add_data(sql::Type::real_text, sql::number_text(value, digits));
    }

    /// Read the next component of a date or time. The server omits trailing components that are zero.
    static unsigned read_time_component(Reader& parts, std::size_t size) {
        return parts.empty() ? 0 : static_cast<unsigned>(parts.read_little_endian(size));
    }

    [[nodiscard]] std::string format_datetime(Reader parts) const {
        const unsigned year = read_time_component(parts, 2), month = read_time_component(parts, 1),
                       day = read_time_component(parts, 1);
        char text[40];
        std::snprintf(text, sizeof text, "%04u-%02u-%02u", year, month, day);
        return _type == type::kDate ? std::string(text) : text + (" " + format_time_of_day(parts, 0));
    }

    [[nodiscard]] static std::string format_time(Reader parts) {
        const bool is_negative = read_time_component(parts, 1) != 0;
        const unsigned days = read_time_component(parts, 4);
        return std::string(is_negative ? "-" : "") + format_time_of_day(parts, 24 * days);
    }

    [[nodiscard]] static std::string format_time_of_day(Reader parts, unsigned hours_to_add) {
        const unsigned hours = read_time_component(parts, 1) + hours_to_add, minutes = read_time_component(parts, 1);
        const unsigned seconds = read_time_component(parts, 1), microseconds = read_time_component(parts, 4);
        char digits[48];
        std::snprintf(digits, sizeof digits, "%02u:%02u:%02u.%06u", hours, minutes, seconds, microseconds);
        return std::string(without_trailing_zeros(digits));
    }

    /// Strip trailing zeros from fractional seconds.
    [[nodiscard]] static std::string_view without_trailing_zeros(std::string_view time) {
        if (time.find('.') == time.npos) {
            return time;
        }
        const std::size_t last = time.find_last_not_of('0');
        return time.substr(0, time[last] == '.' ? last : last + 1);
    }

    std::uint8_t _type = type::kNull;
    bool _is_binary = false;
    bool _is_unsigned = false;
    bool _is_boolean = false;  ///< BOOLEAN is another name for TINYINT(1)
};

}  // namespace ycsbpy::mysql
