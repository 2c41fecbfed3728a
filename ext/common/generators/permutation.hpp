// A fixed pseudorandom permutation of 0 … n - 1, without a table. Definition: drawing.md, section 3.
//
// A balanced Feistel network permutes the range up to the next power of four (Luby and Rackoff, SIAM J. Comput. 17(2),
// 1988). If a result is n or greater, the network is applied again until the result is in range ("cycle walking": Black
// and Rogaway, "Ciphers with Arbitrary Finite Domains", CT-RSA 2002). This takes at most four steps on average, because
// at most three quarters of the values are out of range.
#pragma once

#include <cstdint>

#include "common/generators/rng.hpp"

namespace ycsbpy {

class Permutation {
  public:
    /// Create a permutation of [0, n), for 0 < n <= 2^62.
    explicit constexpr Permutation(std::uint64_t n) noexcept : _n(n) {
        while (std::uint64_t{1} << (2 * _half_bits) < n) {
            ++_half_bits;
        }
        _mask = (std::uint64_t{1} << _half_bits) - 1;
    }

    /// Return the permuted value of x; x < n.
    [[nodiscard]] constexpr std::uint64_t permute(std::uint64_t x) const noexcept {
        do {
            x = apply_feistel(x);
        } while (x >= _n);
        return x;
    }

  private:
    static constexpr std::uint64_t kRounds = 4;

    [[nodiscard]] constexpr std::uint64_t apply_feistel(std::uint64_t x) const noexcept {
        std::uint64_t left = x >> _half_bits;
        std::uint64_t right = x & _mask;
        for (std::uint64_t round = 1; round <= kRounds; ++round) {
            const std::uint64_t mixed = left ^ (mix64(right + round * kGoldenGamma) & _mask);
            left = right;
            right = mixed;
        }
        return left << _half_bits | right;
    }

    std::uint64_t _n;
    unsigned _half_bits = 1;
    std::uint64_t _mask = 0;
};

}  // namespace ycsbpy
