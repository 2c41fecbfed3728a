// Encodes header blocks (RFC 7541) without a dynamic table.
//
// Without a table, an encoded block is valid at any time on any connection. So the header block for a method and an
// authority is encoded once and then sent repeatedly, which is cheaper than using a table. The connection starts its
// first block with a table size update to 0 (`kZeroTableSizeUpdate`), so that the peer does not expect a table,
// whatever its SETTINGS_HEADER_TABLE_SIZE is.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "network/http2/buffer.hpp"
#include "network/http2/hpack_table.hpp"
#include "network/http2/huffman.hpp"
#include "network/http2/static_table.hpp"

namespace ycsbpy::http2::hpack {

inline constexpr std::byte kZeroTableSizeUpdate{0x20};

/// An encoded header block. Fields can be appended.
class EncodedHeaders {
  public:
    enum class Huffman : std::uint8_t { when_shorter, never };

    explicit EncodedHeaders(Huffman huffman = Huffman::when_shorter) noexcept : _huffman(huffman) {}

    /// Append a field. `name` must be in lower case. A `secret` value is marked as "never indexed".
    EncodedHeaders& add(std::string_view name, std::string_view value, bool secret = false) {
        const StaticMatch found = find_in_static_table(name, value);
        if (found.value_matches && !secret) {
            write_integer(0x80, 7, found.index);
            return *this;
        }
        write_integer(secret ? 0x10 : 0x00, 4, found.index);
        if (found.index == 0) {
            write_string_literal(name);
        }
        write_string_literal(value);
        return *this;
    }

    [[nodiscard]] std::span<const std::byte> bytes() const noexcept { return _bytes.view(); }

  private:
    struct StaticMatch {
        std::uint32_t index = 0;
        bool value_matches = false;
    };

    [[nodiscard]] static StaticMatch find_in_static_table(std::string_view name, std::string_view value) noexcept {
        StaticMatch found;
        for (std::uint32_t index = 1; index <= kStaticEntryCount; ++index) {
            const StaticEntry& entry = kStaticTable[index - 1];
            if (entry.name != name) {
                continue;
            }
            if (entry.value == value) {
                return {index, true};
            }
            if (found.index == 0) {
                found.index = index;
            }
        }
        return found;
    }

    void write_integer(unsigned kind, unsigned bits, std::size_t number) {
        const std::size_t mask = (std::size_t{1} << bits) - 1;
        if (number < mask) {
            *_bytes.extend(1) = static_cast<std::byte>(kind | number);
            return;
        }
        *_bytes.extend(1) = static_cast<std::byte>(kind | mask);
        for (number -= mask; number >= 0x80; number >>= 7) {
            *_bytes.extend(1) = static_cast<std::byte>(number | 0x80);
        }
        *_bytes.extend(1) = static_cast<std::byte>(number);
    }

    void write_string_literal(std::string_view text) {
        const std::size_t encoded = huffman::encoded_size(text);
        if (_huffman == Huffman::when_shorter && encoded < text.size()) {
            write_integer(0x80, 7, encoded);
            huffman::encode(text, _bytes.extend(encoded));
        } else {
            write_integer(0x00, 7, text.size());
            _bytes.append(as_bytes(text));
        }
    }

    Buffer _bytes;
    Huffman _huffman;
};

}  // namespace ycsbpy::http2::hpack
