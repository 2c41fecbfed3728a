// The Huffman code of HPACK (RFC 7541, section 5.2 and appendix B).
//
// The code is canonical: codes of the same length are consecutive numbers in the order of their symbols. So the lengths
// define the whole code, and the tables are computed from them at compile time. The decoder looks up ten bits at once,
// which covers all symbols that are common in headers. For longer codes, it compares the bits with the end of each
// length.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace ycsbpy::http2::huffman {

inline constexpr std::size_t kSymbolCount = 257;
inline constexpr std::size_t kEndOfString = 256;
inline constexpr unsigned kMaxCodeBits = 30;
inline constexpr unsigned kLookupTableBits = 10;

inline constexpr std::array<std::uint8_t, kSymbolCount> kCodeLengths{
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28,  //
    28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,  //
    6,  10, 10, 12, 13, 6,  8,  11, 10, 10, 8,  11, 8,  6,  6,  6,   // space ! " #
    5,  5,  5,  6,  6,  6,  6,  6,  6,  6,  7,  8,  15, 6,  12, 10,  // 0 1 2 3
    13, 6,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,   // @ A B C
    7,  7,  7,  7,  7,  7,  7,  7,  8,  7,  8,  13, 19, 13, 14, 6,   // P Q R S
    15, 5,  6,  5,  6,  5,  6,  6,  6,  5,  7,  7,  6,  6,  6,  5,   // ` a b c
    6,  7,  6,  5,  5,  6,  7,  7,  7,  7,  7,  15, 11, 14, 13, 28,  // p q r s
    20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23,  // 0x80
    24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,  //
    22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23,  //
    21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,  //
    26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25,  // 0xc0
    19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,  //
    20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23,  //
    26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,  //
    30,
};

/// The range of all Huffman codes with the same bit length.
struct CodesOfSameLength {
    std::uint64_t end;    ///< the first value after these codes, left-aligned in 32 bits
    std::uint32_t first;  ///< the lowest code
    std::uint32_t index;  ///< index in `HuffmanTables::in_order` of the symbol with the lowest code
};

struct ShortCodeEntry {
    std::uint8_t symbol;
    std::uint8_t length;  ///< 0 if the code is longer than `kLookupTableBits`
};

struct HuffmanTables {
    std::array<std::uint32_t, kSymbolCount> codes{};
    std::array<std::uint16_t, kSymbolCount> in_order{};
    std::array<CodesOfSameLength, kMaxCodeBits + 1> levels{};
    std::array<ShortCodeEntry, (1U << kLookupTableBits)> fast{};
};

[[nodiscard]] constexpr HuffmanTables make_huffman_tables() {
    HuffmanTables tables;
    std::uint32_t code = 0;
    std::uint32_t index = 0;
    for (unsigned length = 1; length <= kMaxCodeBits; ++length) {
        code <<= 1;
        tables.levels[length].first = code;
        tables.levels[length].index = index;
        for (std::size_t symbol = 0; symbol < kSymbolCount; ++symbol) {
            if (kCodeLengths[symbol] != length) {
                continue;
            }
            tables.codes[symbol] = code;
            tables.in_order[index++] = static_cast<std::uint16_t>(symbol);
            if (length <= kLookupTableBits) {
                const std::uint32_t first = code << (kLookupTableBits - length);
                for (std::uint32_t rest = 0; rest < 1U << (kLookupTableBits - length); ++rest) {
                    tables.fast[first + rest] = {static_cast<std::uint8_t>(symbol), static_cast<std::uint8_t>(length)};
                }
            }
            ++code;
        }
        tables.levels[length].end = static_cast<std::uint64_t>(code) << (32 - length);
    }
    return tables;
}

inline constexpr HuffmanTables kTables = make_huffman_tables();
static_assert(kTables.codes['0'] == 0 && kTables.codes[kEndOfString] == 0x3fffffff, "appendix B");
static_assert(kTables.levels[kMaxCodeBits].end == std::uint64_t{1} << 32, "the code is complete");

/// One decoded symbol, and the bit length of its Huffman code.
struct DecodedSymbol {
    std::uint32_t symbol;
    unsigned length;
};

[[nodiscard]] inline DecodedSymbol decode_symbol(std::uint32_t bits) noexcept {
    const ShortCodeEntry fast = kTables.fast[bits >> (32 - kLookupTableBits)];
    if (fast.length != 0) [[likely]] {
        return {fast.symbol, fast.length};
    }
    unsigned length = kLookupTableBits + 1;
    while (bits >= kTables.levels[length].end) {
        ++length;
    }
    const CodesOfSameLength& level = kTables.levels[length];
    return {kTables.in_order[level.index + (bits >> (32 - length)) - level.first], length};
}

/// Decode a Huffman-coded string into `out` and return its length. Returns nothing if `out` is too small, or if the
/// input has invalid padding or contains the end-of-string symbol (RFC 7541, section 5.2).
[[nodiscard]] inline std::optional<std::size_t> decode(std::span<const std::byte> in, std::span<char> out) noexcept {
    std::uint64_t bits = 0;  // the lowest `count` bits are not decoded yet
    unsigned count = 0;
    std::size_t at = 0;
    std::size_t size = 0;
    for (;;) {
        for (; count <= 56 && at < in.size(); count += 8) {
            bits = bits << 8 | static_cast<std::uint64_t>(in[at++]);
        }
        const auto window = count == 0 ? 0 : static_cast<std::uint32_t>((bits << (64 - count)) >> 32);
        const DecodedSymbol found = decode_symbol(window);
        if (found.length > count) {
            break;
        }
        if (found.symbol == kEndOfString || size == out.size()) {
            return std::nullopt;
        }
        out[size++] = static_cast<char>(found.symbol);
        count -= found.length;
    }
    const std::uint64_t padding = (std::uint64_t{1} << count) - 1;
    if (count > 7 || (bits & padding) != padding) {
        return std::nullopt;
    }
    return size;
}

/// Encoded size of `text` in bytes.
[[nodiscard]] inline std::size_t encoded_size(std::string_view text) noexcept {
    std::size_t bits = 0;
    for (const char c : text) {
        bits += kCodeLengths[static_cast<unsigned char>(c)];
    }
    return (bits + 7) / 8;
}

/// Huffman-encode `text` into `out`, which must have space for `encoded_size(text)` bytes.
inline void encode(std::string_view text, std::byte* out) noexcept {
    std::uint64_t bits = 0;
    unsigned count = 0;
    for (const char c : text) {
        const auto symbol = static_cast<unsigned char>(c);
        bits = bits << kCodeLengths[symbol] | kTables.codes[symbol];
        for (count += kCodeLengths[symbol]; count >= 8; count -= 8) {
            *out++ = static_cast<std::byte>(bits >> (count - 8));
        }
    }
    if (count != 0) {
        *out = static_cast<std::byte>(bits << (8 - count) | 0xffU >> count);
    }
}

}  // namespace ycsbpy::http2::huffman
