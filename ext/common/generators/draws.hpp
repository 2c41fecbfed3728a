// The random choices of one operation of a scenario. The bindings check the arguments. Definition: drawing.md,
// section 8.
#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/generators/permutation.hpp"
#include "common/generators/portable_math.hpp"
#include "common/generators/rng.hpp"
#include "common/generators/values.hpp"
#include "common/generators/zipfian.hpp"

namespace ycsbpy {

/// Caches recently used Zipf distributions, because computing their constants costs as much as several samples.
class ZipfCache {
  public:
    [[nodiscard]] const ExactZipf& get_or_create(std::uint64_t n, double exponent) noexcept {
        for (const ExactZipf& zipf : _cached) {
            if (zipf.item_count() == n && zipf.exponent() == exponent) {
                return zipf;
            }
        }
        ExactZipf& zipf = _cached[_replaced++ % _cached.size()];
        if (zipf.exponent() != exponent) {
            zipf = ExactZipf(exponent);
        }
        zipf.set_item_count(n);
        return zipf;
    }

  private:
    std::array<ExactZipf, 8> _cached;
    std::size_t _replaced = 0;
};

class PerOperationRng {
  public:
    void seed_for_operation(std::uint64_t seed, PhaseKind phase_kind, std::uint64_t operation_number) noexcept {
        _rng = RngFactory(seed, phase_kind).stream(operation_number);
    }

    [[nodiscard]] std::uint64_t random_uint64() noexcept { return _rng.next(); }
    [[nodiscard]] double random() noexcept { return to_unit_interval(_rng.next()); }
    [[nodiscard]] std::uint64_t uniform(std::uint64_t n) noexcept { return scale_to_range(_rng.next(), n); }

    /// Choose a random index by weight. `sums` are the cumulative weights; the last one must be above 0.
    [[nodiscard]] std::size_t weighted_index(const std::vector<double>& sums) noexcept {
        const double u = random();
        const auto found = std::ranges::partition_point(sums, [&](double sum) { return sum / sums.back() <= u; });
        return static_cast<std::size_t>(found - sums.begin());
    }

    [[nodiscard]] std::uint64_t zipfian(ZipfCache& cache, std::uint64_t n, double exponent, bool scattered) noexcept {
        const std::uint64_t rank = cache.get_or_create(n, exponent).sample_rank(_rng) - 1;
        return scattered ? Permutation(n).permute(rank) : rank;
    }

    [[nodiscard]] std::uint64_t hotspot(std::uint64_t n, double hot_key_fraction, double hot_access_fraction,
                                        bool scattered) noexcept {
        const std::uint64_t hot = std::min(n, static_cast<std::uint64_t>(static_cast<double>(n) * hot_key_fraction));
        const bool is_hot = (random() < hot_access_fraction && hot > 0) || hot == n;
        const std::uint64_t rank = is_hot ? uniform(hot) : hot + uniform(n - hot);
        return scattered ? Permutation(n).permute(rank) : rank;
    }

    /// Sample the standard normal distribution by Marsaglia's polar method. The magnitude is at most 12.1.
    [[nodiscard]] double standard_normal() noexcept {
        while (true) {
            const double x = 2 * random() - 1;
            const double y = 2 * random() - 1;
            const double square = x * x + y * y;
            if (square > 0 && square < 1) {
                return x * std::sqrt(-2 * portable::log(square) / square);  // IEEE 754 defines sqrt exactly
            }
        }
    }

    [[nodiscard]] double lognormal(double median, double sigma) noexcept {
        return median * portable::exp(sigma * standard_normal());
    }

    [[nodiscard]] double exponential(double mean) noexcept { return mean * std::abs(portable::log(1 - random())); }

    void fill_random_bytes(char* out, std::size_t length) noexcept {
        values::fill_random(_rng, out, length);
        _rng.skip(values::uint64_count_for_bytes(length));
    }

    /// Fill `out` with random letters and digits. Uses one 64-bit random number for every eight characters.
    void fill_text(char* out, std::size_t length) noexcept {
        static constexpr char kCharacters[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
        static constexpr std::uint64_t kBase = sizeof kCharacters - 1;
        std::uint64_t fraction = 0;
        for (std::size_t index = 0; index < length; ++index) {
            fraction = index % 8 == 0 ? _rng.next() : fraction * kBase;
            out[index] = kCharacters[scale_to_range(fraction, kBase)];
        }
    }

  private:
    SplitMix64 _rng{0, kGoldenGamma};
};

}  // namespace ycsbpy
