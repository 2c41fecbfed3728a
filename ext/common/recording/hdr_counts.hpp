// A latency histogram with the buckets of HdrHistogram (G. Tene, hdrhistogram.org).
//
// The buckets have the same indexes as in the `hdrhistogram` Python package for (1 ns, 3,600,000,000,000 ns, 3 digits).
// So that package can encode and log these counters, and its counters can be added here. The exact sum, minimum and
// maximum are stored in addition. Recording a value takes only a few instructions.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <memory>
#include <new>
#include <numeric>
#include <span>
#include <stdexcept>

namespace ycsbpy {

namespace hdr {

inline constexpr std::uint64_t kMinTrackableNs = 1;
inline constexpr std::uint64_t kMaxTrackableNs = 3'600'000'000'000;
inline constexpr int kSignificantDigits = 3;

inline constexpr unsigned kSubBucketHalfCountBits = 10;  ///< 2 * 10^3 values need 2^11 sub-buckets
inline constexpr std::uint64_t kSubBucketHalfCount = std::uint64_t{1} << kSubBucketHalfCountBits;
inline constexpr std::uint64_t kSubBucketMask = 2 * kSubBucketHalfCount - 1;

[[nodiscard]] constexpr std::size_t bucket_index_of(std::uint64_t value) noexcept {
    const auto bucket = static_cast<unsigned>(std::bit_width(value | kSubBucketMask)) - (kSubBucketHalfCountBits + 1);
    return (static_cast<std::size_t>(bucket) << kSubBucketHalfCountBits) + static_cast<std::size_t>(value >> bucket);
}

[[nodiscard]] constexpr std::uint64_t lowest_value_in_bucket(std::size_t index) noexcept {
    const std::size_t bucket = index < 2 * kSubBucketHalfCount ? 0 : (index >> kSubBucketHalfCountBits) - 1;
    return (index - (bucket << kSubBucketHalfCountBits)) << bucket;
}

[[nodiscard]] constexpr std::uint64_t highest_value_in_bucket(std::size_t index) noexcept {
    return lowest_value_in_bucket(index + 1) - 1;
}

/// Number of counters: all buckets up to and including the one that holds `kMaxTrackableNs`.
inline constexpr std::size_t kBucketCount =
    (bucket_index_of(kMaxTrackableNs) / kSubBucketHalfCount + 1) * kSubBucketHalfCount;
static_assert(kBucketCount == 33792);

}  // namespace hdr

/// An unsigned sum of 128 bits.
struct Sum128 {
    std::uint64_t low = 0;
    std::uint64_t high = 0;

    constexpr void add(std::uint64_t x) noexcept {
        low += x;
        high += static_cast<std::uint64_t>(low < x);
    }
    constexpr void add(Sum128 other) noexcept {  // by value, because `other` may be `*this`
        add(other.low);
        high += other.high;
    }
    constexpr void add_product(std::uint64_t x, std::uint64_t count) noexcept {
        __extension__ using Wide = unsigned __int128;
        const Wide product = static_cast<Wide>(x) * count;
        add(Sum128{static_cast<std::uint64_t>(product), static_cast<std::uint64_t>(product >> 64)});
    }
};

/// A latency histogram with HdrHistogram's buckets. The counters come from calloc, so unused pages take no memory.
class HdrCounts {
  public:
    HdrCounts() : _counts(allocate()) {}

    HdrCounts(const HdrCounts& other) : HdrCounts() { add(other); }
    HdrCounts& operator=(const HdrCounts&) = delete;
    ~HdrCounts() = default;

    /// Record a latency in nanoseconds. A value above `hdr::kMaxTrackableNs` goes into the highest bucket, and is also
    /// counted as out of range.
    void record(std::uint64_t value) noexcept {
        std::uint64_t bucketed = value;
        if (value > hdr::kMaxTrackableNs) [[unlikely]] {
            bucketed = hdr::kMaxTrackableNs;
            ++_saturated;
        }
        ++_counts[hdr::bucket_index_of(bucketed)];
        ++_total;
        _sum.add(value);
        _min = std::min(_min, value);
        _max = std::max(_max, value);
    }

    void record(std::uint64_t value, std::uint64_t count) noexcept {
        if (count == 0) {
            return;
        }
        _counts[hdr::bucket_index_of(std::min(value, hdr::kMaxTrackableNs))] += count;
        _saturated += value > hdr::kMaxTrackableNs ? count : 0;
        _total += count;
        _sum.add_product(value, count);
        _min = std::min(_min, value);
        _max = std::max(_max, value);
    }

    /// Add the counts of another histogram, without loss of precision.
    void add(const HdrCounts& other) noexcept {
        if (other._total == 0) {
            return;
        }
        const std::size_t last = other.last_used_bucket();
        for (std::size_t i = other.first_used_bucket(); i <= last; ++i) {
            _counts[i] += other._counts[i];
        }
        _saturated += other._saturated;
        _total += other._total;
        _sum.add(other._sum);
        _min = std::min(_min, other._min);
        _max = std::max(_max, other._max);
    }

    /// Merge a histogram that is given as raw bucket counts. Latencies above `hdr::kMaxTrackableNs` go into the highest
    /// bucket.
    ///
    /// `min` must lie in the first non-empty bucket of `counts`, and `max` in the last. A mismatch throws
    /// std::invalid_argument and changes nothing.
    void add(std::span<const std::uint64_t, hdr::kBucketCount> counts, Sum128 sum, std::uint64_t min,
             std::uint64_t max) {
        const auto used = [](std::uint64_t count) { return count != 0; };
        const auto first = std::find_if(counts.begin(), counts.end(), used);
        if (first == counts.end()) {
            return;
        }
        const auto last = std::find_if(counts.rbegin(), counts.rend(), used).base() - 1;
        constexpr std::size_t kTop = hdr::bucket_index_of(hdr::kMaxTrackableNs);
        const auto index = [&](auto entry) { return std::min(static_cast<std::size_t>(entry - counts.begin()), kTop); };
        if (min > max || clamped_bucket_index(min) != index(first) || clamped_bucket_index(max) != index(last)) {
            throw std::invalid_argument("min_ns and max_ns are not in the first and the last bucket that have counts");
        }
        for (std::size_t i = 0; i < counts.size(); ++i) {
            _counts[std::min(i, kTop)] += counts[i];
            _total += counts[i];
            _saturated += i > kTop ? counts[i] : 0;
        }
        _sum.add(sum);
        _min = std::min(_min, min);
        _max = std::max(_max, max);
    }

    void reset() noexcept {
        if (_total != 0) {
            std::fill(&_counts[first_used_bucket()], &_counts[last_used_bucket()] + 1, 0);
        }
        _total = 0;
        _saturated = 0;
        _sum = {};
        _min = kNoMin;
        _max = 0;
    }

    /// The upper bound of the bucket that contains the percentile (0 … 100); 0 if the histogram is empty.
    [[nodiscard]] std::uint64_t value_at_percentile(double percentile) const noexcept {
        if (_total == 0) {
            return 0;
        }
        const double rank = std::min(percentile, 100.0) * static_cast<double>(_total) / 100 + 0.5;
        const std::uint64_t wanted = rank >= 1 ? std::min(static_cast<std::uint64_t>(rank), _total) : 1;
        std::uint64_t seen = 0;
        std::size_t i = first_used_bucket();
        for (;; ++i) {
            seen += _counts[i];
            if (seen >= wanted) {
                break;
            }
        }
        return percentile > 0 ? hdr::highest_value_in_bucket(i) : hdr::lowest_value_in_bucket(i);
    }

    /// The number of values up to `value`, including those in the same bucket.
    [[nodiscard]] std::uint64_t count_at_or_below(std::uint64_t value) const noexcept {
        if (value >= _max) {
            return _total;
        }
        const std::uint64_t* const begin = _counts.get();
        return std::accumulate(begin, begin + clamped_bucket_index(value) + 1, std::uint64_t{0});
    }

    [[nodiscard]] std::uint64_t total_count() const noexcept { return _total; }
    [[nodiscard]] Sum128 sum() const noexcept { return _sum; }
    [[nodiscard]] std::uint64_t min() const noexcept { return _total == 0 ? 0 : _min; }
    [[nodiscard]] std::uint64_t max() const noexcept { return _max; }
    [[nodiscard]] std::uint64_t out_of_range_count() const noexcept { return _saturated; }
    [[nodiscard]] const std::uint64_t* counts() const noexcept { return _counts.get(); }

  private:
    struct Free {
        void operator()(std::uint64_t* p) const noexcept { std::free(p); }
    };
    using Memory = std::unique_ptr<std::uint64_t[], Free>;

    static constexpr std::uint64_t kNoMin = std::numeric_limits<std::uint64_t>::max();

    [[nodiscard]] static Memory allocate() {
        auto* const p = static_cast<std::uint64_t*>(std::calloc(hdr::kBucketCount, sizeof(std::uint64_t)));
        if (p == nullptr) {
            throw std::bad_alloc();
        }
        return Memory(p);
    }

    [[nodiscard]] static std::size_t clamped_bucket_index(std::uint64_t value) noexcept {
        return hdr::bucket_index_of(std::min(value, hdr::kMaxTrackableNs));
    }
    [[nodiscard]] std::size_t first_used_bucket() const noexcept { return clamped_bucket_index(_min); }
    [[nodiscard]] std::size_t last_used_bucket() const noexcept { return clamped_bucket_index(_max); }

    Memory _counts;
    std::uint64_t _total = 0;
    std::uint64_t _saturated = 0;
    Sum128 _sum;
    std::uint64_t _min = kNoMin;
    std::uint64_t _max = 0;
};

}  // namespace ycsbpy
