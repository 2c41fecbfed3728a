// Protobuf's wire format, as far as a raw client of TiKV needs it: varints and length-delimited fields. Others are
// skipped.
//
// The functions for writing use memory that the caller has reserved, because all sizes are computed first. The reader
// never accesses memory outside of the message. It fails permanently if a length exceeds the message, a number has more
// than 64 bits, or a field number is 0.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace ycsbpy::kvproto {

enum class WireType : std::uint8_t { varint = 0, fixed64 = 1, bytes = 2, group = 3, end_group = 4, fixed32 = 5 };

// ---- writing

[[nodiscard]] constexpr std::size_t varint_size(std::uint64_t value) noexcept {
    const auto bits = static_cast<std::size_t>(std::bit_width(value | 1));
    return bits * 9 / 64 + 1;  // for up to 64 bits, this equals bits / 7 rounded up, and is cheaper
}

inline char* write_varint(char* out, std::uint64_t value) noexcept {
    while (value >= 0x80) {
        *out++ = static_cast<char>(value | 0x80);
        value >>= 7;
    }
    *out++ = static_cast<char>(value);
    return out;
}

[[nodiscard]] constexpr std::uint32_t tag(std::uint32_t field, WireType type) noexcept {
    return field << 3 | static_cast<std::uint32_t>(type);
}

inline char* write_tag(char* out, std::uint32_t field, WireType type) noexcept {
    return write_varint(out, tag(field, type));
}

/// Encoded size of an integer field. The value 0 is not written and has size 0.
[[nodiscard]] constexpr std::size_t integer_field_size(std::uint32_t field, std::uint64_t value) noexcept {
    return value == 0 ? 0 : varint_size(tag(field, WireType::varint)) + varint_size(value);
}

inline char* write_integer_field(char* out, std::uint32_t field, std::uint64_t value) noexcept {
    return value == 0 ? out : write_varint(write_tag(out, field, WireType::varint), value);
}

/// Encoded size of a length-delimited field of `size` bytes. Empty fields are written, too.
[[nodiscard]] constexpr std::size_t bytes_field_size(std::uint32_t field, std::size_t size) noexcept {
    return varint_size(tag(field, WireType::bytes)) + varint_size(size) + size;
}

/// Write the tag and length of a length-delimited field. The caller must write the content after them.
inline char* write_bytes_field_prefix(char* out, std::uint32_t field, std::size_t size) noexcept {
    return write_varint(write_tag(out, field, WireType::bytes), size);
}

inline char* write_bytes_field(char* out, std::uint32_t field, std::string_view bytes) noexcept {
    out = write_bytes_field_prefix(out, field, bytes.size());
    if (!bytes.empty()) {
        std::memcpy(out, bytes.data(), bytes.size());
    }
    return out + bytes.size();
}

// ---- reading

struct Field {
    std::uint32_t number = 0;
    WireType type = WireType::varint;
    std::uint64_t value = 0;  ///< value of a varint or fixed-size field
    std::string_view bytes;   ///< content of a length-delimited field
};

class Reader {
  public:
    explicit Reader(std::string_view message) noexcept : _at(message.data()), _end(message.data() + message.size()) {}

    /// Read the next field into `field`. Returns false at the end and after an error.
    [[nodiscard]] bool next(Field& field) noexcept {
        if (_at == _end || !_good) {
            return false;
        }
        const std::uint64_t head = varint();
        field.number = static_cast<std::uint32_t>(head >> 3);
        field.type = static_cast<WireType>(head & 7);
        if (head >> 32 != 0 || field.number == 0) {
            return fail();
        }
        switch (field.type) {
            case WireType::varint:
                field.value = varint();
                return _good;
            case WireType::bytes: {
                const std::uint64_t size = varint();
                if (!_good || size > static_cast<std::uint64_t>(_end - _at)) {
                    return fail();
                }
                field.bytes = {_at, static_cast<std::size_t>(size)};
                _at += size;
                return true;
            }
            case WireType::fixed64:
                return read_fixed_size_field(field, 8);
            case WireType::fixed32:
                return read_fixed_size_field(field, 4);
            default:
                return fail();  // groups, which are deprecated
        }
    }

    /// False if the message is invalid.
    [[nodiscard]] bool good() const noexcept { return _good; }

    /// Read a varint without a tag, for example in a packed field.
    [[nodiscard, gnu::always_inline]] std::uint64_t varint() noexcept {
        if (_at != _end && static_cast<unsigned char>(*_at) < 0x80) [[likely]] {
            return static_cast<unsigned char>(*_at++);
        }
        if (_end - _at >= 2 && static_cast<unsigned char>(_at[1]) < 0x80) {  // such as the length of a row
            const auto low = static_cast<std::uint64_t>(_at[0] & 0x7F);
            const auto high = static_cast<std::uint64_t>(_at[1]);
            _at += 2;
            return low | high << 7;
        }
        const Varint read = read_multibyte_varint(_at, _end);
        if (read.end == nullptr) {
            _good = false;
        } else {
            _at = read.end;
        }
        return read.value;
    }

    [[nodiscard]] bool done() const noexcept { return _at == _end || !_good; }

  private:
    struct Varint {
        std::uint64_t value;
        const char* end;  ///< null: the varint is invalid
    };

    /// Decode a varint of any length. This is the slow path, kept separate so that the code for short varints is
    /// inlined. It is static because passing `this` would force the reader's fields out of CPU registers and into
    /// memory.
    [[nodiscard, gnu::noinline]] static Varint read_multibyte_varint(const char* at, const char* end) noexcept {
        std::uint64_t value = 0;
#pragma GCC unroll 10
        for (unsigned shift = 0; shift < 64; shift += 7) {
            if (at == end) {
                break;
            }
            const auto byte = static_cast<unsigned char>(*at++);
            value |= static_cast<std::uint64_t>(byte & 0x7F) << shift;
            if (byte < 0x80) {
                if (shift == 63 && byte > 1) {
                    break;
                }
                return {value, at};
            }
        }
        return {0, nullptr};
    }
    bool fail() noexcept {
        _good = false;
        return false;
    }
    bool read_fixed_size_field(Field& field, std::size_t size) noexcept {
        if (static_cast<std::size_t>(_end - _at) < size) {
            return fail();
        }
        field.value = 0;
        for (std::size_t i = 0; i < size; ++i) {
            field.value |= static_cast<std::uint64_t>(static_cast<unsigned char>(_at[i])) << (8 * i);
        }
        _at += size;
        return true;
    }

    const char* _at;
    const char* _end;
    bool _good = true;
};

}  // namespace ycsbpy::kvproto
