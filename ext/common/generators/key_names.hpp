// Converts record numbers to keys, like YCSB. Definition: drawing.md, sections 3 and 4.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>

#include "common/generators/bytes.hpp"

namespace ycsbpy {

inline constexpr std::uint64_t kFnvBasis = 0xCBF29CE484222325;
inline constexpr std::uint64_t kFnvPrime = 1099511628211;

/// The absolute value of FNV-1a over the eight bytes of a number, lowest byte first. Same as Java YCSB's
/// Utils.fnvhash64.
[[nodiscard]] constexpr std::uint64_t fnv64(std::uint64_t number) noexcept {
    std::uint64_t hash = kFnvBasis;
    const auto add = [&hash](std::uint64_t byte) { hash = (hash ^ (byte & 0xFF)) * kFnvPrime; };
    for (int shift = 0; shift < 40; shift += 8) {
        add(number >> shift);
    }
    if (number >> 40 == 0) [[likely]] {
        hash *= kFnvPrime * kFnvPrime * kFnvPrime;  // hashes three zero bytes in one step
    } else {
        for (int shift = 40; shift < 64; shift += 8) {
            add(number >> shift);
        }
    }
    return (hash >> 63) != 0 ? 0 - hash : hash;
}

/// The absolute value of FNV-1a over the eight bytes of a number, highest byte first. Same as go-ycsb's util.Hash64.
[[nodiscard]] constexpr std::uint64_t fnv64_big_endian(std::uint64_t number) noexcept {
    return fnv64(std::byteswap(number));
}

/// How the number in a key is derived from the record number.
enum class KeyOrder : std::uint8_t { ordered, hashed, hashed_big_endian };

/// Fast conversion of integers to decimal digits. It computes eight digits at a time with arithmetic on packed lanes.
/// See P. Khuong, "How to print integers really fast" (pvk.ca, 2017).
namespace decimal {

inline constexpr std::size_t kBufferBytes = 24;  ///< bytes that `write` may overwrite

/// The eight digits of n < 10^8, one per byte, with the first digit in the lowest byte.
[[nodiscard]] constexpr std::uint64_t to_one_decimal_digit_per_byte(std::uint32_t n) noexcept {
    const std::uint64_t fours = (n / 10000) | (static_cast<std::uint64_t>(n % 10000) << 32);
    const std::uint64_t upper = ((fours * 5243) >> 19) & 0x0000'007F'0000'007F;  // each / 100
    const std::uint64_t twos = upper | ((fours - upper * 100) << 16);
    const std::uint64_t tens = ((twos * 103) >> 10) & 0x000F'000F'000F'000F;  // each / 10
    return tens | ((twos - tens * 10) << 8);
}

/// A number, converted to 24 digits with leading zeros.
class DecimalDigits {
  public:
    explicit constexpr DecimalDigits(std::uint64_t number) noexcept {
        constexpr std::uint64_t kEight = 100'000'000;
        const std::uint64_t upper = number / kEight;
        _low = to_one_decimal_digit_per_byte(static_cast<std::uint32_t>(number % kEight));
        _middle = to_one_decimal_digit_per_byte(static_cast<std::uint32_t>(upper % kEight));
        _high = to_one_decimal_digit_per_byte(static_cast<std::uint32_t>(upper / kEight));
        const auto zeros = [](std::uint64_t digits) { return static_cast<std::size_t>(std::countr_zero(digits)) / 8; };
        if (_high != 0) {
            _count = 24 - zeros(_high);
        } else if (_middle != 0) {
            _count = 16 - zeros(_middle);
        } else {
            _count = _low != 0 ? 8 - zeros(_low) : 1;
        }
    }

    /// Number of digits without leading zeros, at least 1.
    [[nodiscard]] constexpr std::size_t count() const noexcept { return _count; }

    /// Write the number in decimal to `out`, and return a pointer past its last digit. `out` must hold `kBufferBytes`
    /// bytes even for a short number, because digits are stored eight at a time.
    char* write(char* out) const noexcept {
        const unsigned lead = static_cast<unsigned>(8 * (0 - _count) % 64);  // bits of leading zeros in the first word
        if (_count > 16) {
            store_ascii_digits(out, funnel_shift_right(_high, _middle, lead));
            store_ascii_digits(out + 8, funnel_shift_right(_middle, _low, lead));
            store_ascii_digits(out + 16, _low >> lead);
        } else if (_count > 8) {
            store_ascii_digits(out, funnel_shift_right(_middle, _low, lead));
            store_ascii_digits(out + 8, _low >> lead);
        } else {
            store_ascii_digits(out, _low >> lead);
        }
        return out + _count;
    }

  private:
    /// Shift a 128-bit value right by `lead` bits, and return the low 64 bits. `first` is the value's low half, and
    /// `next` its high half. This drops a formatted number's leading zeros without a slow memory access.
    [[nodiscard]] static constexpr std::uint64_t funnel_shift_right(std::uint64_t first, std::uint64_t next,
                                                                    unsigned lead) noexcept {
        return (first >> lead) | ((next << 1) << (63 - lead));
    }
    static void store_ascii_digits(char* out, std::uint64_t digits) noexcept {
        bytes::store64(out, digits | 0x3030'3030'3030'3030);
    }

    std::uint64_t _high;
    std::uint64_t _middle;
    std::uint64_t _low;
    std::size_t _count;
};

}  // namespace decimal

/// Writes keys: the prefix, followed by the record number or its hash, padded with zeros.
class KeyFormatter {
  public:
    KeyFormatter(std::string prefix, std::size_t zeropadding, KeyOrder order)
        : _prefix(std::move(prefix)), _padding(zeropadding), _order(order) {
        std::copy_n(_prefix.begin(), std::min(_prefix.size(), kShortPrefixBytes), _short_prefix.begin());
    }

    /// The size of the output buffer needed to format any key. The key itself may be shorter.
    [[nodiscard]] std::size_t output_buffer_bytes() const noexcept {
        return std::max(_prefix.size(), kShortPrefixBytes) + _padding + decimal::kBufferBytes;
    }

    /// Write the key of a record; returns its length.
    [[nodiscard]] std::size_t write(std::uint64_t record, char* out) const noexcept {
        char* const start = out;
        if (_prefix.size() <= kShortPrefixBytes) [[likely]] {
            std::memcpy(out, _short_prefix.data(),
                        kShortPrefixBytes);  // the fixed length lets this compile to one move
        } else {
            std::memcpy(out, _prefix.data(), _prefix.size());
        }
        out += _prefix.size();
        const decimal::DecimalDigits digits(hash_record_number_if_enabled(record));
        if (digits.count() < _padding) [[unlikely]] {
            std::memset(out, '0', _padding - digits.count());
            out += _padding - digits.count();
        }
        return static_cast<std::size_t>(digits.write(out) - start);
    }

    /// The number in a record's key.
    [[nodiscard]] std::uint64_t hash_record_number_if_enabled(std::uint64_t record) const noexcept {
        if (_order == KeyOrder::ordered) {
            return record;
        }
        return _order == KeyOrder::hashed ? fnv64(record) : fnv64_big_endian(record);
    }

  private:
    static constexpr std::size_t kShortPrefixBytes = 16;

    std::string _prefix;
    std::array<char, kShortPrefixBytes> _short_prefix{};
    std::size_t _padding;
    KeyOrder _order;
};

}  // namespace ycsbpy
