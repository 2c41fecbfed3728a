// Random numbers: one SplitMix64 generator for each operation.
//
// Algorithm: Steele, Lea and Flood, "Fast Splittable Pseudorandom Number Generators", OOPSLA 2014. A generator is two
// words. It can skip k draws in one step (`skip`), and a new generator is cheaply derived from (seed, domain, number).
// So operation i is the same on any thread, and the bytes of a value can be generated later than its length.
// Definition: drawing.md, section 1.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ycsbpy {

inline constexpr std::uint64_t kGoldenGamma = 0x9E3779B97F4A7C15;

__extension__ using Uint128 = unsigned __int128;

/// The finaliser of SplitMix64 (Stafford's variant 13). It is a bijection.
[[nodiscard]] constexpr std::uint64_t mix64(std::uint64_t z) noexcept {
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
    return z ^ (z >> 31);
}

/// Number of bits set. Does not use std::popcount, which is a slow library call on baseline x86-64.
[[nodiscard]] constexpr unsigned count_set_bits(std::uint64_t x) noexcept {
    x -= (x >> 1) & 0x5555555555555555;
    x = (x & 0x3333333333333333) + ((x >> 2) & 0x3333333333333333);
    x = (x + (x >> 4)) & 0x0F0F0F0F0F0F0F0F;
    return static_cast<unsigned>((x * 0x0101010101010101) >> 56);
}

/// Derive the increment ("gamma") of a SplitMix64 generator from `z`. The result is odd, and has enough bit transitions
/// for a good random sequence.
[[nodiscard]] constexpr std::uint64_t derive_splitmix_increment(std::uint64_t z) noexcept {
    z = (z ^ (z >> 33)) * 0xFF51AFD7ED558CCD;
    z = (z ^ (z >> 33)) * 0xC4CEB9FE1A85EC53;
    z = (z ^ (z >> 33)) | 1;
    return count_set_bits(z ^ (z >> 1)) < 24 ? z ^ 0xAAAAAAAAAAAAAAAA : z;
}

/// Convert the upper 53 bits of a random word to a double in [0, 1).
[[nodiscard]] constexpr double to_unit_interval(std::uint64_t x) noexcept {
    return static_cast<double>(static_cast<std::int64_t>(x >> 11)) * 0x1p-53;  // signed conversion is one instruction
}

/// Convert a random word to an integer in [0, n); n > 0. The bias is less than n / 2^64.
[[nodiscard]] constexpr std::uint64_t scale_to_range(std::uint64_t x, std::uint64_t n) noexcept {
    return static_cast<std::uint64_t>((static_cast<Uint128>(x) * n) >> 64);
}

/// Computes remainders for a fixed divisor without a division instruction, which is slow on many CPUs.
class FastModulo {
  public:
    /// Precompute the reciprocal of a divisor, for 0 < divisor < 2^62.
    explicit constexpr FastModulo(std::uint64_t divisor) noexcept
        : _divisor(divisor), _reciprocal(~std::uint64_t{0} / divisor) {}

    [[nodiscard]] constexpr std::uint64_t remainder(std::uint64_t x) const noexcept {
        std::uint64_t rest =
            x - scale_to_range(x, _reciprocal) * _divisor;  // the quotient is exact or up to two too small
        rest = std::min(rest, rest - _divisor);             // wraps to a large value if rest < divisor
        return std::min(rest, rest - _divisor);
    }

  private:
    std::uint64_t _divisor;
    std::uint64_t _reciprocal;
};

class SplitMix64 {
  public:
    constexpr SplitMix64(std::uint64_t state, std::uint64_t gamma) noexcept : _state(state), _gamma(gamma) {}

    constexpr std::uint64_t next() noexcept {
        _state += _gamma;
        return mix64(_state);
    }

    /// Advance the generator by `output_count` outputs in constant time.
    constexpr void skip(std::uint64_t output_count) noexcept { _state += _gamma * output_count; }

    [[nodiscard]] constexpr std::uint64_t state() const noexcept { return _state; }
    [[nodiscard]] constexpr std::uint64_t state_increment() const noexcept { return _gamma; }

  private:
    std::uint64_t _state;
    std::uint64_t _gamma;
};

/// The phase that operations are generated for. Each phase has independent random numbers.
enum class PhaseKind : std::uint8_t { load = 1, run = 2, warmup = 3 };

/// Derives a random generator for each operation from a seed and a phase.
class RngFactory {
  public:
    constexpr RngFactory(std::uint64_t seed, PhaseKind phase_kind) noexcept
        : _root(mix64(seed ^ mix64(static_cast<std::uint64_t>(phase_kind) * kGoldenGamma))) {}

    /// Return the random generator for operation number `i`. In a load, `i` is the record number.
    [[nodiscard]] constexpr SplitMix64 stream(std::uint64_t i) const noexcept {
        const std::uint64_t first = _root + (2 * i + 1) * kGoldenGamma;
        return {mix64(first), derive_splitmix_increment(first + kGoldenGamma)};
    }

  private:
    std::uint64_t _root;
};

}  // namespace ycsbpy
