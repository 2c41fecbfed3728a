// Keeps a uniform sample of the requested keys. Whenever the sample is full, a random half is dropped and the sampling
// rate is halved. So most requests only decrement a counter.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/rng.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/messages.hpp"

namespace ycsbpy::engine {

class KeySampler {
  public:
    explicit KeySampler(std::uint64_t seed) noexcept : _rng(mix64(seed), kGoldenGamma) {}

    void record_request(std::string_view key, const tikv::CachedRegion& region) {
        if (--_until_next == 0) [[unlikely]] {
            _keys.push_back({std::string(key), region.id, region.store_id});
            downsample(_sampling_interval);
            _until_next = 1 + scale_to_range(_rng.next(), 2 * _sampling_interval -
                                                              1);  // random, because requests may come in a pattern
        }
    }

    /// Merge this thread's sampled keys into `all`, and start a new sample.
    void drain_into(KeySampler& all) {
        downsample(all._sampling_interval);
        all.downsample(_sampling_interval);
        std::ranges::move(_keys, std::back_inserter(all._keys));
        all.downsample(_sampling_interval);
        _keys.clear();
        _sampling_interval = _until_next = 1;
    }

    [[nodiscard]] std::vector<SampledRequest> take_sampled_requests() noexcept { return std::move(_keys); }

  private:
    static constexpr std::size_t kMaxSamples = 256;

    void downsample(std::uint64_t interval) {
        for (; _keys.size() > kMaxSamples || _sampling_interval < interval; _sampling_interval *= 2) {
            std::erase_if(_keys, [this](const SampledRequest&) { return _rng.next() % 2 == 0; });
        }
    }

    SplitMix64 _rng;
    std::vector<SampledRequest> _keys;
    std::uint64_t _sampling_interval = 1;
    std::uint64_t _until_next = 1;
};

}  // namespace ycsbpy::engine
