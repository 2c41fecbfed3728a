// The distribution for `requestdistribution=exponential`: newer records are requested more often.
//
// The rate is the same as in YCSB: with infinitely many records, `percentile` per cent of the requests would go to the
// newest `frac` of the loaded records. YCSB draws again if the offset is beyond the oldest record. Here, the
// distribution is truncated at the oldest record. This gives the same probabilities with only one draw. Definition:
// drawing.md, section 3.
#pragma once

#include <cstdint>

#include "common/generators/portable_math.hpp"
#include "common/generators/rng.hpp"

namespace ycsbpy {

/// An exponential distribution truncated to [0, n). Caches the normalising constant for the last n.
class TruncatedExponential {
  public:
    /// Create a distribution in which `fraction` of the requests go to the `newest` most recent records; 0 < fraction <
    /// 1, newest > 0.
    TruncatedExponential(double fraction, double newest) noexcept : _rate(-portable::log(1 - fraction) / newest) {}

    /// Sample an exponentially distributed integer in [0, n) from 64 random bits. Requires n > 0.
    [[nodiscard]] std::uint64_t sample_integer(std::uint64_t random_bits, std::uint64_t n) noexcept {
        if (n != _n) {
            _n = n;
            const double length = _rate * static_cast<double>(n);
            _mass = length < kFullMassThreshold ? 1 - portable::exp(-length) : 1;
        }
        const double x = -portable::log(1 - to_unit_interval(random_bits) * _mass) / _rate;
        if (x >= 0x1p62) {
            return n - 1;
        }
        const auto floor = static_cast<std::uint64_t>(portable::floor_to_integer(x));
        return floor < n ? floor : n - 1;
    }

  private:
    static constexpr double kFullMassThreshold = 64;  ///< from here on, the mass is exactly 1 in double precision

    double _rate;
    double _mass = 0;
    std::uint64_t _n = 0;
};

}  // namespace ycsbpy
