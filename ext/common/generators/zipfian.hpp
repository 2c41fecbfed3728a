// Zipfian distributions: YCSB's approximation, and an exact one over any number of ranks.
//
// YCSB draws a rank from 10^10 items, regardless of the size of the table, and hashes it to a record. Workloads A, B, E
// and F do the same, so that results are comparable with published ones. The algorithm (Gray et al., SIGMOD 1994) needs
// a sum over all items, which is a constant in YCSB.
//
// If the number of ranks changes (workload D, lengths), that sum would have to be recomputed. Rejection-inversion
// (Hörmann and Derflinger, ACM TOMACS 6(3), 1996) is exact for any number of ranks and needs no sum, so it is used
// there, unless a workload reproduces an original. Definitions: drawing.md, section 3.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "common/generators/portable_math.hpp"
#include "common/generators/rng.hpp"

namespace ycsbpy {

inline constexpr double kYcsbZipfExponent = 0.99;
inline constexpr double kMaxExponent = 100;

/// YCSB's Zipfian distribution. It converts 64 random bits to a popularity rank, where 0 is the most popular.
class YcsbZipfian {
  public:
    /// The distribution over 10^10 items, whose ranks the caller hashes to records.
    YcsbZipfian() noexcept : _first_items(kScrambledItems) { set_constants(kScrambledItems, kScrambledZeta); }

    explicit YcsbZipfian(std::uint64_t items) noexcept : _first_items(static_cast<double>(items)) {
        set_item_count(items);
    }

    /// Change the number of items. As in YCSB, `_eta` still depends on their first number.
    void set_item_count(std::uint64_t items) noexcept {
        if (static_cast<double>(items) != _items) {
            set_constants(static_cast<double>(items), zeta(items));
        }
    }

    [[nodiscard]] std::uint64_t sample_rank(std::uint64_t random_bits) const noexcept {
        const double u = to_unit_interval(random_bits);
        const double uz = u * _zeta;
        if (uz < 1) {
            return 0;
        }
        if (uz < _zeta2) {
            return 1;
        }
        const double rank = _items * portable::raise_to_100th_power(_eta * u - _eta + 1);
        return static_cast<std::uint64_t>(static_cast<std::int64_t>(rank));  // positive, so truncation equals floor
    }

    /// Like `sample_rank`, but rounding cannot lead beyond the last item.
    [[nodiscard]] std::uint64_t sample_rank_below(std::uint64_t random_bits, std::uint64_t limit) const noexcept {
        return std::min(sample_rank(random_bits), limit - 1);
    }

  private:
    static constexpr double kScrambledItems = 10'000'000'001.0;
    static constexpr double kScrambledZeta = 26.46902820178302;
    static constexpr std::uint64_t kSummedTerms = 32;

    [[nodiscard]] static double power(double x, double exponent) noexcept {
        return portable::exp(exponent * portable::log(x));
    }

    [[nodiscard]] static double sum_first_terms(std::uint64_t count) noexcept {
        double sum = 0;
        for (std::uint64_t rank = 1; rank <= count; ++rank) {
            sum += power(static_cast<double>(rank), -kYcsbZipfExponent);
        }
        return sum;
    }

    /// The sum of rank^-0.99 over all items. The later terms are replaced by an integral, which is right to five
    /// digits.
    [[nodiscard]] static double zeta(std::uint64_t items) noexcept {
        if (items <= kSummedTerms) {
            return sum_first_terms(items);
        }
        const auto integral = [](std::uint64_t last) {
            return power(static_cast<double>(last) + 0.5, 1 - kYcsbZipfExponent) * 100;
        };
        static const double offset = sum_first_terms(kSummedTerms) - integral(kSummedTerms);
        return offset + integral(items);
    }

    void set_constants(double items, double zeta_of_items) noexcept {
        _items = items;
        _zeta = zeta_of_items;
        const double spread = 1 - power(2 / std::max(_first_items, 3.0), 1 - kYcsbZipfExponent);
        _eta = items > 2 ? spread / (1 - _zeta2 / _zeta) : 0;  // two items need no formula
    }

    double _zeta2 = 1 + power(0.5, kYcsbZipfExponent);
    double _first_items;
    double _items = 0;
    double _zeta = 0;
    double _eta = 0;
};

/// A Zipf distribution that samples ranks from 1 to n, with a probability exactly proportional to rank^-exponent.
/// Caches its setup for the last n.
class ExactZipf {
  public:
    ExactZipf() noexcept : ExactZipf(kYcsbZipfExponent) {}
    /// Create the distribution, for 0 <= exponent <= kMaxExponent.
    explicit ExactZipf(double exponent) noexcept
        : _exponent(exponent),
          _q(std::abs(1 - exponent) < kAlmostZero ? 0 : 1 - exponent),
          _left(density_integral(1.5) - 1),
          _squeeze_threshold(2 - inverse_density_integral(density_integral(2.5) - density(2))) {}

    [[nodiscard]] double exponent() const noexcept { return _exponent; }
    [[nodiscard]] std::uint64_t item_count() const noexcept { return _n; }
    void set_item_count(std::uint64_t n) noexcept {
        _n = n;
        _right = density_integral(static_cast<double>(n) + 0.5);
    }

    /// Sample a Zipf-distributed integer in [1, n], where 1 is the most frequent; n > 0. May advance `rng` several
    /// times.
    [[nodiscard]] std::uint64_t sample_rank(SplitMix64& rng, std::uint64_t n) noexcept {
        if (n != _n) {
            set_item_count(n);
        }
        return sample_rank(rng);
    }

    /// Sample a Zipf-distributed integer from 1 to the n that was last set; 1 is the most frequent.
    [[nodiscard]] std::uint64_t sample_rank(SplitMix64& rng) const noexcept {
        for (;;) {
            const double y = _right + to_unit_interval(rng.next()) * (_left - _right);
            const double t = inverse_density_integral(y);
            const std::uint64_t k = clamp_rank(t + 0.5, _n);
            const auto kd = static_cast<double>(k);
            if (kd - t <= _squeeze_threshold || y >= density_integral(kd + 0.5) - density(kd)) {
                return k;
            }
        }
    }

  private:
    static constexpr double kAlmostZero = 1e-6;  ///< dividing by less would lose too many digits

    [[nodiscard]] double density_integral(double x) const noexcept {
        if (_q == 0) {
            return portable::log(x);
        }
        const double rise = portable::exp(_q * portable::log(x)) - 1;
        return _exponent == kYcsbZipfExponent ? rise * 100 : rise / _q;
    }
    [[nodiscard]] double inverse_density_integral(double y) const noexcept {
        if (_exponent == kYcsbZipfExponent) {
            return portable::raise_to_100th_power(1 + y * 0.01);
        }
        return portable::exp(_q == 0 ? y : portable::log(std::max(1 + y * _q, 0x1p-60)) / _q);
    }
    [[nodiscard]] double density(double x) const noexcept {
        return portable::exp((_q == 0 ? -1 : -_exponent) * portable::log(x));
    }

    /// floor(x), limited to the range [1, n].
    [[nodiscard]] static std::uint64_t clamp_rank(double x, std::uint64_t n) noexcept {
        if (!(x >= 1)) {
            return 1;
        }
        return x >= 0x1p62 ? n : std::min(static_cast<std::uint64_t>(static_cast<std::int64_t>(x)), n);
    }

    double _exponent;
    double _q;  ///< 1 - exponent
    double _left;
    double _squeeze_threshold;
    double _right = 0;
    std::uint64_t _n = 0;
};

}  // namespace ycsbpy
