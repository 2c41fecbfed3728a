// The simulated service time of a null store: a constant part, an exponential part, and a rare long delay. With a
// limited number of workers, commands also wait for a free one, so the stores have a highest rate.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/generators/rng.hpp"

namespace ycsbpy::nullstore {

/// The parameters of a fake store's simulated service time. If all are 0, the store responds immediately.
struct DelayConfig {
    std::int64_t floor_ns = 0;
    std::int64_t mean_ns = 0;  ///< mean of the exponential part
    double spike_probability = 0;
    std::int64_t spike_ns = 0;
    std::size_t workers = 0;  ///< commands that all stores together can serve at the same time; 0 for no limit

    [[nodiscard]] bool is_zero() const noexcept { return floor_ns == 0 && mean_ns == 0 && spike_ns == 0; }
};

class DelaySimulator {
  public:
    explicit DelaySimulator(const DelayConfig& config) : _config(config), _free_ns(config.workers) {}

    [[nodiscard]] bool is_disabled() const noexcept { return _config.is_zero(); }

    /// Compute the time at which the fake store should respond to a batch of commands.
    ///
    /// If the number of simulated workers is limited, each command waits for the first free one. A worker becomes free
    /// when its response is due, even if the response is sent later, so that timer delays do not accumulate.
    [[nodiscard]] std::int64_t response_due_ns(std::int64_t arrived_ns, std::uint64_t commands) noexcept {
        if (_free_ns.empty()) {
            return arrived_ns + sample_delay_ns();
        }
        std::int64_t last = arrived_ns;
        for (; commands != 0; --commands) {
            std::int64_t& free_ns = *std::ranges::min_element(_free_ns);
            free_ns = std::max(free_ns, arrived_ns) + sample_delay_ns();
            last = std::max(last, free_ns);
        }
        return last;
    }

  private:
    [[nodiscard]] std::int64_t sample_delay_ns() noexcept {
        const double exponential = -std::log1p(-random_fraction()) * static_cast<double>(_config.mean_ns);
        const std::int64_t rare = random_fraction() < _config.spike_probability ? _config.spike_ns : 0;
        return _config.floor_ns + static_cast<std::int64_t>(exponential) + rare;
    }

    /// A random number in [0, 1).
    [[nodiscard]] double random_fraction() noexcept { return static_cast<double>(_rng.next() >> 11) * 0x1p-53; }

    DelayConfig _config;
    std::vector<std::int64_t> _free_ns;  ///< when each worker is free again
    SplitMix64 _rng{1, kGoldenGamma};
};

}  // namespace ycsbpy::nullstore
