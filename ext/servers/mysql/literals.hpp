// Writes the values of a statement into its text, for a load's batches and for `mysql.prepare=never`.
//
// A literal must mean the same in every session, so none depends on a backslash escape. NO_BACKSLASH_ESCAPES turns
// escapes off, and in GBK or Shift JIS a backslash can be the second byte of a character. A quote never is.
#pragma once

#include <cmath>
#include <cstddef>
#include <string_view>
#include <vector>

#include "servers/sql/number_text.hpp"
#include "servers/sql/scenario_statements.hpp"

namespace ycsbpy::mysql {

/// Stands for a parameter in the text of a statement. Unlike `?`, it cannot be part of a string or a comment.
inline constexpr char kPlaceholder = '\0';

inline void write_quoted(servers::SendBuffer& out, std::string_view text) {
    out.append_byte('\'');
    for (std::size_t quote; (quote = text.find('\'')) != text.npos; text.remove_prefix(quote + 1)) {
        out.append_bytes(text.substr(0, quote));
        out.append_bytes("''");
    }
    out.append_bytes(text);
    out.append_byte('\'');
}

/// Write a string as an SQL expression that has the same value under every `sql_mode`.
///
/// Most strings are simply quoted. A string with backslashes is not, because only some modes treat a backslash as an
/// escape. It is split at the backslashes, and the server joins the pieces again:
///
///     a\b  becomes  CONCAT_WS(LEFT('\\',1),'a','b')
///
/// LEFT('\\',1) is one backslash in every mode. An empty piece is written as SPACE(0), because the mode
/// EMPTY_STRING_IS_NULL turns '' into NULL. A hex literal would be simpler, but has a different collation.
inline void write_string(servers::SendBuffer& out, std::string_view text) {
    if (text.find('\\') == text.npos) {
        return write_quoted(out, text);
    }
    out.append_bytes(R"(CONCAT_WS(LEFT('\\',1))");
    for (std::size_t start = 0; start <= text.size();) {
        const std::string_view part = text.substr(start, text.find('\\', start) - start);
        out.append_byte(',');
        part.empty() ? out.append_bytes("SPACE(0)") : write_quoted(out, part);
        start += part.size() + 1;
    }
    out.append_byte(')');
}

/// Write binary data as the SQL expression UNHEX('…').
///
/// A hex literal would be wrong in an integer column, where TiDB reads it as a number, even after _binary. For example,
/// the text "7" is X'37', which would be stored as 55 (0x37).
inline void write_binary(servers::SendBuffer& out, std::string_view data) {
    static constexpr char kDigits[] = "0123456789ABCDEF";
    out.append_bytes("UNHEX('");
    char* digit = out.append_uninitialized(2 * data.size());
    for (const char byte : data) {
        *digit++ = kDigits[byte >> 4 & 15];
        *digit++ = kDigits[byte & 15];
    }
    out.append_bytes("')");
}

/// Write a parameter as an SQL literal. Returns false for NaN and infinity, which have no literal.
[[nodiscard]] inline bool write_literal(servers::SendBuffer& out, const sql::Parameter& value) {
    char digits[32];
    switch (value.type) {
        case sql::Type::null:
            out.append_bytes("NULL");
            return true;
        case sql::Type::boolean:
        case sql::Type::integer:
            out.append_bytes(sql::number_text(value.integer, digits));
            return true;
        case sql::Type::real: {
            const std::string_view number = sql::number_text(value.real, digits);
            out.append_bytes(number);
            out.append_bytes(number.find('e') == number.npos ? "e0"
                                                             : "");  // without an exponent, it would be a decimal
            return std::isfinite(value.real);
        }
        case sql::Type::decimal:
            out.append_bytes(value.data);
            return value.data.find_first_not_of("-.0123456789") == value.data.npos;
        case sql::Type::bytes:
            write_binary(out, value.data);
            return true;
        default:
            write_string(out, value.data);
            return true;
    }
}

/// Append SQL text with each placeholder replaced by its value as a literal. Returns false if a value has no literal
/// (NaN, infinity) or no placeholder. The output is then incomplete and must not be sent.
[[nodiscard]] inline bool write_with_literals(servers::SendBuffer& out, std::string_view text,
                                              const std::vector<sql::Parameter>& values) {
    for (const sql::Parameter& value : values) {
        const std::size_t placeholder = text.find(kPlaceholder);
        out.append_bytes(text.substr(0, placeholder));
        if (placeholder == text.npos || !write_literal(out, value)) {
            return false;
        }
        text.remove_prefix(placeholder + 1);
    }
    out.append_bytes(text);
    return true;
}

}  // namespace ycsbpy::mysql
