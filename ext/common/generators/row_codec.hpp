// Encodes a record as one value of a key-value store, in go-ycsb's row format.
//
// Each field consists of 0x08, the column number as a zigzag varint, 0x02, the length as a zigzag varint, and the
// bytes. A row without fields is one zero byte. This is a subset of TiDB's old row encoding. The varints are the same
// as in Go's encoding/binary and Protocol Buffers' sint64.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>

namespace ycsbpy::row {

inline constexpr unsigned char kVarintFlag = 8;
inline constexpr unsigned char kBytesFlag = 2;
inline constexpr char kEmptyRow = 0;
inline constexpr std::size_t kMaxVarintBytes = 10;
/// The lowest column number used for fields that are not in the table's schema.
///
/// Such a field is stored as its name, the separator 0xFF (which never occurs in UTF-8), and its value.
inline constexpr std::uint32_t kFirstNamedColumn = 1 << 25;
inline constexpr char kEndOfName = '\xff';

[[nodiscard]] constexpr std::uint64_t zigzag(std::int64_t x) noexcept {
    return (static_cast<std::uint64_t>(x) << 1) ^ static_cast<std::uint64_t>(x >> 63);
}
[[nodiscard]] constexpr std::int64_t unzigzag(std::uint64_t x) noexcept {
    return static_cast<std::int64_t>((x >> 1) ^ (0 - (x & 1)));
}

/// The number of bytes that `x` takes as a zigzag varint: ceil(bits / 7), at least 1. The formula avoids a loop and a
/// division by 7.
[[nodiscard]] constexpr std::size_t varint_size(std::int64_t x) noexcept {
    return (static_cast<std::size_t>(std::bit_width(zigzag(x) | 1)) * 9 + 64) / 64;
}

inline char* write_varint(std::int64_t x, char* out) noexcept {
    std::uint64_t rest = zigzag(x);
    for (; rest >= 0x80; rest >>= 7) {
        *out++ = static_cast<char>(rest | 0x80);
    }
    *out++ = static_cast<char>(rest);
    return out;
}

/// Encoded size of a field without its value.
[[nodiscard]] constexpr std::size_t header_size(std::int64_t column, std::size_t length) noexcept {
    return 2 + varint_size(column) + varint_size(static_cast<std::int64_t>(length));
}

/// Write everything that precedes a field's value. Returns where the value starts.
inline char* write_header(std::int64_t column, std::size_t length, char* out) noexcept {
    *out++ = static_cast<char>(kVarintFlag);
    out = write_varint(column, out);
    *out++ = static_cast<char>(kBytesFlag);
    return write_varint(static_cast<std::int64_t>(length), out);
}

/// One decoded field. `value` points into the row.
struct DecodedField {
    std::int64_t column;
    std::span<const unsigned char> value;
};

/// Decodes a row field by field. If the row is invalid, throws std::invalid_argument with the position of the error.
/// Never reads outside of the row.
class Reader {
  public:
    explicit Reader(std::span<const unsigned char> row) : _row(row) {
        if (row.empty()) {
            fail("an empty value is not a row", 0);
        }
        _done = row.size() == 1 && row[0] == static_cast<unsigned char>(kEmptyRow);
    }

    [[nodiscard]] bool done() const noexcept { return _done || _at == _row.size(); }

    /// Where the next field begins.
    [[nodiscard]] std::size_t position() const noexcept { return _at; }

    /// Decode the next field. Do not call this if `done()`.
    [[nodiscard, gnu::always_inline]] DecodedField next() {
        // Fast path for columns below 64 and lengths below 8192, because decoding rows is the main cost of reads. All
        // other fields, and errors, are handled by `next_field_slow_path`.
        const unsigned char* const at = _row.data() + _at;
        if (_row.size() - _at > kFastPathHeaderBytes) [[likely]] {
            const std::uint32_t head = std::uint32_t{at[0]} | std::uint32_t{at[1]} << 8 | std::uint32_t{at[2]} << 16 |
                                       std::uint32_t{at[3]} << 24;
            std::size_t length = head >> 25;
            std::size_t header = kFastPathHeaderBytes - 1;
            if (at[3] >= 0x80) {
                length = (length & 0x3F) | std::size_t{at[4]} << 6;
                header = kFastPathHeaderBytes;
            }
            const std::size_t end = _at + header + length;
            if ((head & kFastPathMask) == kFastPathPattern && length < kFastPathLengthLimit && end <= _row.size())
                [[likely]] {
                _at = end;
                return {at[1] >> 1, {at + header, length}};
            }
        }
        Reader copy = *this;  // so that this one can stay in registers
        const DecodedField field = copy.next_field_slow_path();
        _at = copy._at;
        return field;
    }

  private:
    static constexpr std::size_t kFastPathHeaderBytes = 5;
    static constexpr std::size_t kFastPathLengthLimit = 8192;
    /// The bit mask for testing whether an encoded field can be decoded on the fast path.
    ///
    /// It applies to the field's first four bytes, read as little-endian. The result equals `kFastPathPattern` if the
    /// field's header is well-formed and its column number is from 0 to 63.
    static constexpr std::uint32_t kFastPathMask = 0x01FF81FF;
    static constexpr std::uint32_t kFastPathPattern = kVarintFlag | std::uint32_t{kBytesFlag} << 16;

    [[nodiscard, gnu::noinline]] DecodedField next_field_slow_path() {
        consume_type_tag(kVarintFlag, "a column's number (0x08)");
        const std::int64_t column = read_varint();
        consume_type_tag(kBytesFlag, "a value (0x02)");
        const std::size_t length_at = _at;
        const std::int64_t length = read_varint();
        if (length < 0 || static_cast<std::uint64_t>(length) > _row.size() - _at) {
            fail("a length of " + std::to_string(length) + " where " + std::to_string(_row.size() - _at) +
                     " bytes are left",
                 length_at);
        }
        const auto value = _row.subspan(_at, static_cast<std::size_t>(length));
        _at += value.size();
        return {column, value};
    }

    [[noreturn]] static void fail(const std::string& what, std::size_t at) {
        throw std::invalid_argument("row: " + what + ", at byte " + std::to_string(at));
    }

    void consume_type_tag(unsigned char flag, const char* what) {
        if (_at == _row.size()) {
            fail(std::string("it ends where ") + what + " should be", _at);
        }
        if (_row[_at] != flag) {
            fail("no " + std::string(what), _at);
        }
        ++_at;
    }

    [[nodiscard]] std::int64_t read_varint() {
        std::uint64_t value = 0;
        for (std::size_t i = 0; i < kMaxVarintBytes; ++i) {
            if (_at + i == _row.size()) {
                fail("it ends within a number", _row.size());
            }
            const unsigned char byte = _row[_at + i];
            if (i == kMaxVarintBytes - 1 && byte > 1) {
                break;  // more than 64 bits
            }
            value |= static_cast<std::uint64_t>(byte & 0x7F) << (7 * i);
            if (byte < 0x80) {
                _at += i + 1;
                return unzigzag(value);
            }
        }
        fail("a number of more than 64 bits", _at);
    }

    std::span<const unsigned char> _row;
    std::size_t _at = 0;
    bool _done;
};

}  // namespace ycsbpy::row
