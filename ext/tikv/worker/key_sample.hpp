// A uniform sample of the keys that requests were sent for. Whenever it is full, a random half is dropped, and only
// half as many of the following requests are taken. So most requests only count down.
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

class KeySample {
  public:
    explicit KeySample(std::uint64_t seed) noexcept : _rng(mix64(seed), kGolden) {}

    void sent(std::string_view key, const tikv::CachedRegion& region) {
        if (--_until_next == 0) [[unlikely]] {
            _keys.push_back({std::string(key), region.id, region.store_id});
            thin_out(_one_in);
            _until_next = 1 + below(_rng.next(), 2 * _one_in - 1);  // random, because requests may come in a pattern
        }
    }

    /// Add this sample to that of other threads, and start a new one.
    void move_to(KeySample& all) {
        thin_out(all._one_in);
        all.thin_out(_one_in);
        std::ranges::move(_keys, std::back_inserter(all._keys));
        all.thin_out(_one_in);
        _keys.clear();
        _one_in = _until_next = 1;
    }

    [[nodiscard]] std::vector<SentKey> take() noexcept { return std::move(_keys); }

  private:
    static constexpr std::size_t kMaxSamples = 256;

    void thin_out(std::uint64_t one_in) {
        for (; _keys.size() > kMaxSamples || _one_in < one_in; _one_in *= 2) {
            std::erase_if(_keys, [this](const SentKey&) { return _rng.next() % 2 == 0; });
        }
    }

    SplitMix64 _rng;
    std::vector<SentKey> _keys;
    std::uint64_t _one_in = 1;
    std::uint64_t _until_next = 1;
};

}  // namespace ycsbpy::engine
