// Random numbers with a Poisson distribution, the same on every machine.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "common/generators/portable_math.hpp"
#include "common/generators/rng.hpp"

namespace ycsbpy::pacing {

/// The natural logarithm of n!, by Stirling's series. The error is below 1e-9 for n ≥ 9.
[[nodiscard]] inline double log_factorial(double n) noexcept {
    constexpr double kHalfLogTwoPi = 0.91893853320467274178;
    const double x = n + 1;
    const double square = x * x;
    return (x - 0.5) * portable::log(x) - x + kHalfLogTwoPi +
           (1.0 / 12 - (1.0 / 360 - 1.0 / 1260 / square) / square) / x;
}

/// Sample a Poisson distribution with a small mean, by inverting the cumulative distribution.
[[nodiscard]] inline std::uint64_t sample_poisson_small_mean(double mean, SplitMix64& random) noexcept {
    constexpr std::uint64_t kMaxCount = 1000;  // never reached
    double chance = to_unit_interval(random.next());
    double probability = portable::exp(-mean);
    std::uint64_t count = 0;
    while (chance >= probability && count < kMaxCount) {
        chance -= probability;
        ++count;
        probability *= mean / static_cast<double>(count);
    }
    return count;
}

/// Sample a Poisson distribution with a large mean. See W. Hörmann, "The transformed rejection method for generating
/// Poisson random variables", 1993 (algorithm PTRS).
[[nodiscard]] inline std::uint64_t sample_poisson_large_mean(double mean, SplitMix64& random) noexcept {
    const double b = 0.931 + 2.53 * std::sqrt(mean);
    const double a = -0.059 + 0.02483 * b;
    const double inverse_alpha = 1.1239 + 1.1328 / (b - 3.4);
    const double quick = 0.9277 - 3.6224 / (b - 2);
    const double log_mean = portable::log(mean);
    for (;;) {
        const double u = to_unit_interval(random.next()) - 0.5;
        const double v = 1 - to_unit_interval(random.next());  // never 0
        const double side = 0.5 - std::abs(u);
        if (side <= 0) {
            continue;
        }
        const double k = static_cast<double>(portable::floor_to_integer((2 * a / side + b) * u + mean + 0.43));
        if (side >= 0.07 && v <= quick) {
            return static_cast<std::uint64_t>(k);
        }
        if (k < 9 || (side < 0.013 && v > side)) {  // with these means, fewer than 9 have a probability below 1e-12
            continue;
        }
        if (portable::log(v * inverse_alpha / (a / (side * side) + b)) <= k * log_mean - mean - log_factorial(k)) {
            return static_cast<std::uint64_t>(k);
        }
    }
}

[[nodiscard]] inline std::uint64_t sample_poisson(double mean, SplitMix64& random) noexcept {
    constexpr double kLargeMean = 64;
    return mean < kLargeMean ? sample_poisson_small_mean(mean, random) : sample_poisson_large_mean(mean, random);
}

}  // namespace ycsbpy::pacing
