// Parses the replies to a scenario's Redis commands, which can be nested and of any size. It does no I/O.
//
// Values are consumed as they arrive, so no byte of a long array is parsed twice.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "servers/redis/resp.hpp"

namespace ycsbpy::redis {

/// An incremental RESP2 parser. It must not be used after it has thrown.
class ScenarioReplyParser {
  public:
    static constexpr std::size_t kMaxDepth = 64;
    /// The approximate overhead of one reply value as a Python object, which counts towards the result size limit.
    static constexpr std::size_t kValueOverheadBytes = 32;

    /// The limit on the total size of all Redis replies parsed since the last call of `begin_result`.
    std::size_t max_bytes = 0;

    // -- the most recently parsed value
    Reply::Kind kind = Reply::Kind::nil;
    std::string_view text;    ///< a status, error or bulk string; points into the input
    std::int64_t number = 0;  ///< an integer, or the length of an array, whose items are the next values
    std::size_t depth = 0;    ///< the number of enclosing arrays

    void begin_result() noexcept { _bytes = 0; }

    /// Whether the current reply is complete, including all its nested arrays.
    [[nodiscard]] bool is_reply_complete() const noexcept { return _missing.empty(); }

    /// Consume one value from the front of `bytes`. Returns false and consumes nothing if the value is incomplete.
    /// Throws `BadReply`, or `std::overflow_error` if the result is too large.
    [[nodiscard]] bool try_parse_next(std::string_view& bytes) {
        const bool is_number = bytes.starts_with(':') || bytes.starts_with('*');
        if (!(is_number ? parse_integer_line(bytes) : parse_string(bytes))) {
            return false;
        }
        _bytes += kValueOverheadBytes + text.size();
        if (_bytes > max_bytes) {
            throw std::overflow_error("a result is too large");
        }
        track_array_nesting();
        return true;
    }

  private:
    static constexpr std::size_t kMaxNumberLineBytes = sizeof ":-9223372036854775808\r\n" - 1;

    bool parse_string(std::string_view& bytes) {
        if (!_flat.try_parse_next(bytes)) {
            return false;
        }
        kind = _flat.kind;
        text = _flat.text;
        return true;
    }

    bool parse_integer_line(std::string_view& bytes) {
        const std::size_t end = bytes.substr(0, kMaxNumberLineBytes).find("\r\n");
        if (end == std::string_view::npos) {
            expect(bytes.size() < kMaxNumberLineBytes, "a number is too long");
            return false;
        }
        const auto [last, problem] = std::from_chars(bytes.data() + 1, bytes.data() + end, number);
        expect(problem == std::errc() && last == bytes.data() + end, "a number is wrong");
        kind = static_cast<Reply::Kind>(bytes.front());
        if (kind == Reply::Kind::array && number < 0) {
            expect(number == -1, "an array has a negative length");
            kind = Reply::Kind::nil;
        }
        text = {};
        bytes.remove_prefix(end + 2);
        return true;
    }

    void track_array_nesting() {
        depth = _missing.size();
        if (depth != 0) {
            --_missing.back();
        }
        if (kind == Reply::Kind::array) {
            expect(depth < kMaxDepth, "a reply has lists in more than 64 levels");
            _missing.push_back(number);
        }
        while (!_missing.empty() && _missing.back() == 0) {
            _missing.pop_back();
        }
    }

    Reply _flat;
    std::vector<std::int64_t> _missing;  ///< the items that each open array still needs, the outermost first
    std::size_t _bytes = 0;
};

}  // namespace ycsbpy::redis
