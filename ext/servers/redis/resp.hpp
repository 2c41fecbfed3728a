// Encodes commands and parses replies in RESP2, as far as record operations need it.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

#include "servers/worker/bytes.hpp"

namespace ycsbpy::redis {

using servers::expect;
using servers::SendBuffer;

/// Write an array header (`*` and a count) or a bulk string header (`$` and a length).
inline void write_length_header(SendBuffer& out, char sign, std::size_t number) {
    char head[24] = {sign};
    char* const end = std::to_chars(head + 1, head + 21, number).ptr;
    std::memcpy(end, "\r\n", 2);
    out.append_bytes({head, static_cast<std::size_t>(end + 2 - head)});
}

/// Append a bulk string, and return the buffer that the caller must fill.
[[nodiscard]] inline char* reserve_bulk_string(SendBuffer& out, std::size_t size) {
    write_length_header(out, '$', size);
    char* const room = out.append_uninitialized(size + 2);
    std::memcpy(room + size, "\r\n", 2);
    return room;
}

inline void write_bulk_string(SendBuffer& out, std::string_view word) {
    word.copy(reserve_bulk_string(out, word.size()), word.size());
}

inline void write_bulk_integer(SendBuffer& out, std::int64_t number) {
    char digits[20];
    write_bulk_string(out, {digits, std::to_chars(digits, digits + sizeof digits, number).ptr});
}

/// A parsed reply without nested arrays. Its strings point into the input.
class Reply {
  public:
    enum class Kind : char { status = '+', error = '-', integer = ':', text = '$', array = '*', nil = '_' };

    Kind kind = Kind::nil;
    std::string_view text;                ///< a status, error or bulk string
    std::vector<std::string_view> items;  ///< array items: bulk strings and nils

    [[nodiscard]] static bool is_nil(std::string_view item) noexcept { return item.data() == nullptr; }

    /// Consume one reply from the front of `bytes`. Returns false and consumes nothing if the reply is incomplete.
    [[nodiscard]] bool try_parse_next(std::string_view& bytes) {
        _remaining = bytes;
        if (_remaining.empty() || !parse_value()) {
            return false;
        }
        bytes = _remaining;
        return true;
    }

    /// Return the value of this Redis reply as a count. Throws `BadReply` unless it is an integer from 0 to `maximum`.
    [[nodiscard]] std::size_t as_bounded_integer(std::size_t maximum) const {
        expect(kind == Kind::integer && _number >= 0 && static_cast<std::size_t>(_number) <= maximum,
               "it is not a possible count");
        return static_cast<std::size_t>(_number);
    }

    [[nodiscard]] bool is_ok() const noexcept { return kind == Kind::status && text == "OK"; }

  private:
    static constexpr std::size_t kMaxLineBytes = 64 * 1024;
    static constexpr std::int64_t kMaxNumber = std::int64_t{1} << 32;

    bool parse_value() {
        kind = static_cast<Kind>(_remaining.front());
        switch (kind) {
            case Kind::status:
            case Kind::error:
                return parse_line();
            case Kind::integer:
                return parse_integer_line();
            case Kind::text:
                if (!parse_string(text)) {
                    return false;
                }
                kind = is_nil(text) ? Kind::nil : kind;
                return true;
            case Kind::array:
                return parse_array();
            default:
                servers::throw_bad_reply("it is not the protocol of Redis");
        }
    }

    bool parse_line() {
        const std::size_t end = _remaining.substr(0, kMaxLineBytes).find("\r\n");
        if (end == std::string_view::npos) {
            expect(_remaining.size() < kMaxLineBytes, "a line is too long");
            return false;
        }
        text = _remaining.substr(1, end - 1);
        _remaining.remove_prefix(end + 2);
        return true;
    }

    /// Parse a RESP line that holds an integer or a length, such as `:5` or `$-1` (nil). Returns false if the line is
    /// incomplete. Numbers below -1 are rejected.
    bool parse_integer_line() {
        const bool is_negative = _remaining.size() > 1 && _remaining[1] == '-';
        const std::size_t first = is_negative ? 2 : 1;
        std::size_t end = first;
        for (_number = 0; end < _remaining.size() && _remaining[end] != '\r'; ++end) {
            expect(_remaining[end] >= '0' && _remaining[end] <= '9' && end < 12, "a number is wrong");
            _number = 10 * _number + (_remaining[end] - '0');
        }
        if (end + 2 > _remaining.size()) {
            return false;
        }
        expect(end > first && _remaining[end + 1] == '\n', "a number is wrong");
        expect(is_negative ? _number == 1 : _number <= kMaxNumber, "a number is out of range");
        _number = is_negative ? -1 : _number;
        _remaining.remove_prefix(end + 2);
        return true;
    }

    bool parse_string(std::string_view& taken) {
        if (_remaining.empty()) {
            return false;
        }
        expect(_remaining.front() == '$', "an array holds something else than texts");
        if (!parse_integer_line()) {
            return false;
        }
        taken = {};
        if (_number < 0) {
            return true;
        }
        const auto size = static_cast<std::size_t>(_number);
        if (size + 2 > _remaining.size()) {
            return false;
        }
        expect(_remaining[size] == '\r' && _remaining[size + 1] == '\n', "a text is longer than its length");
        taken = {_remaining.data(), size};
        _remaining.remove_prefix(size + 2);
        return true;
    }

    bool parse_array() {
        if (!parse_integer_line()) {
            return false;
        }
        expect(_number >= 0, "an array is nil");
        items.clear();
        for (std::int64_t left = _number; left > 0; --left) {
            if (!parse_string(items.emplace_back())) {
                return false;
            }
        }
        return true;
    }

    std::string_view _remaining;
    std::int64_t _number = 0;
};

}  // namespace ycsbpy::redis
