// PostgreSQL message framing, shared by the built-in workloads and scenario statements.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "servers/worker/bytes.hpp"

namespace ycsbpy::postgres {

using servers::expect;
using servers::Reader;
using servers::SendBuffer;

inline constexpr std::uint64_t kNullSize = 0xFFFFFFFF;

/// Call `use(type, reader)` for each complete PostgreSQL message in `bytes`, and return the bytes consumed.
///
/// `types` lists the allowed message types, one character each. Throws `BadReply` for any other type, or for a message
/// longer than `max_size` bytes.
template <class Use>
[[nodiscard]] std::size_t for_each_message(std::string_view bytes, std::string_view types, std::uint64_t max_size,
                                           Use&& use) {
    Reader messages(bytes);
    while (messages.rest().size() >= 5) {
        Reader next = messages;
        const std::uint8_t type = next.read_byte();
        const std::uint64_t size = next.read_big_endian(4);
        expect(types.find(static_cast<char>(type)) != types.npos, "a message has an unknown type");
        expect(size >= 4 && size <= max_size, "a message has an impossible length");
        if (next.rest().size() < size - 4) {
            break;
        }
        use(type, Reader(next.read_bytes(size - 4)));
        messages = next;
    }
    return bytes.size() - messages.rest().size();
}

[[nodiscard]] inline std::size_t begin_message(SendBuffer& out, char type) {
    out.append_byte(static_cast<std::uint8_t>(type));
    out.append_big_endian(0, 4);
    return out.size() - 4;
}

inline void end_message(SendBuffer& out, std::size_t start) {
    SendBuffer::set_big_endian(out.at(start), out.size() - start, 4);
}

inline void write_empty_message(SendBuffer& out, char type) {
    end_message(out, begin_message(out, type));
}

/// Write the name of a prepared statement. An empty prefix selects the unnamed statement.
inline void write_statement_name(SendBuffer& out, std::string_view prefix, std::uint32_t handle) {
    if (!prefix.empty()) {
        char digits[16];
        out.append_bytes(prefix);
        out.append_bytes({digits, std::to_chars(digits, digits + sizeof digits, handle).ptr});
    }
    out.append_byte(0);
}

inline void close_statement(SendBuffer& out, std::string_view prefix, std::uint32_t handle) {
    const std::size_t start = begin_message(out, 'C');
    out.append_byte('S');
    write_statement_name(out, prefix, handle);
    end_message(out, start);
}

/// Write the Execute and Sync messages. The server then runs the bound statement to completion, and commits unless a
/// transaction is open.
inline void execute_and_sync(SendBuffer& out) {
    const std::size_t start = begin_message(out, 'E');
    out.append_c_string("");
    out.append_big_endian(0, 4);  // all rows
    end_message(out, start);
    write_empty_message(out, 'S');
}

struct Error {
    std::string code = "0/";  ///< a zero, a slash and the SQLSTATE
    std::string text;
    bool is_fatal = false;  ///< whether the server ends the connection
};

[[nodiscard]] inline Error parse_error_response(Reader reader) {
    Error error;
    for (std::uint8_t field = reader.read_byte(); field != 0; field = reader.read_byte()) {
        const std::string_view value = reader.read_c_string();
        if (field == 'C') {
            error.code.append(value);
        } else if (field == 'M') {
            error.text = value;
        } else if (field == 'S' || field == 'V') {  // severity: S may be localised, but poolers omit V
            error.is_fatal = error.is_fatal || value == "FATAL" || value == "PANIC";
        }
    }
    return error;
}

/// Whether an error invalidates a prepared statement: its result columns have changed, or it no longer exists.
[[nodiscard]] inline bool is_stale_statement_error(std::string_view code) noexcept {
    return code == "0/0A000" || code == "0/26000";
}

}  // namespace ycsbpy::postgres
