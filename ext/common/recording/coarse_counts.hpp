// Small latency histograms for the windows of a run: one for each second, operation and store.
//
// 64 neighbouring counters of HdrHistogram are joined, so a counter is 3 to 6 % wide. Percentiles are interpolated;
// their usual error is below 1 %. A histogram is stored as a short string (`PackedHistogram`): the total, the sum and
// the maximum as LEB128 numbers, followed by the counters in the encoding of HdrHistogram V2 (ZigZag LEB128, in which a
// negative number stands for this many counters of zero).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <numeric>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "common/recording/hdr_counts.hpp"

namespace ycsbpy {

namespace coarse {

inline constexpr unsigned kMergedBucketBits = 6;
inline constexpr std::size_t kBucketCount = hdr::kBucketCount >> kMergedBucketBits;

[[nodiscard]] constexpr std::size_t bucket_index_of(std::uint64_t value) noexcept {
    return hdr::bucket_index_of(std::min(value, hdr::kMaxTrackableNs)) >> kMergedBucketBits;
}
[[nodiscard]] constexpr std::uint64_t bucket_lower_bound(std::size_t index) noexcept {
    return hdr::lowest_value_in_bucket(index << kMergedBucketBits);
}

inline void write_varint(std::string& out, std::uint64_t number) {
    for (; number > 0x7F; number >>= 7) {
        out.push_back(static_cast<char>(number | 0x80));
    }
    out.push_back(static_cast<char>(number));
}

/// Consume a LEB128 number from the front of `text`. Throws std::invalid_argument if there is none.
[[nodiscard]] inline std::uint64_t read_varint(std::string_view& text) {
    std::uint64_t number = 0;
    for (unsigned shift = 0; shift < 64 && !text.empty(); shift += 7) {
        const auto byte = static_cast<unsigned char>(text.front());
        text.remove_prefix(1);
        number |= std::uint64_t{byte & 0x7FU} << shift;
        if (byte < 0x80) {
            return number;
        }
    }
    throw std::invalid_argument("not a packed histogram");
}

/// A read-only view of a packed histogram. Throws std::invalid_argument if the bytes are corrupt.
class PackedHistogram {
  public:
    PackedHistogram() = default;
    explicit PackedHistogram(std::string_view text)
        : _rest(text), _total(read_varint(_rest)), _sum(read_varint(_rest)), _max(read_varint(_rest)) {}

    [[nodiscard]] std::uint64_t total_count() const noexcept { return _total; }
    [[nodiscard]] std::uint64_t sum() const noexcept { return _sum; }
    [[nodiscard]] std::uint64_t max() const noexcept { return _max; }

    /// Call `visit(index, count)` for each non-empty bucket in ascending order. Stop when `visit` returns false.
    template <class Visit>
    void for_each_bucket(Visit&& visit) const {
        std::string_view rest = _rest;
        std::size_t index = 0;
        while (!rest.empty()) {
            const std::uint64_t number = read_varint(rest);
            const std::uint64_t zeros = (number & 1) != 0 ? (number >> 1) + 1 : 0;
            if (index + (zeros != 0 ? zeros : 1) > kBucketCount || zeros > kBucketCount) {
                throw std::invalid_argument("not a packed histogram");
            }
            if (zeros != 0) {
                index += zeros;
            } else if (!visit(index++, number >> 1)) {
                return;
            }
        }
    }

    /// Throw std::invalid_argument if the packed histogram is corrupt. The constructor reads only its header.
    void validate_encoding() const {
        std::uint64_t total = 0;
        for_each_bucket([&](std::size_t, std::uint64_t count) {
            total += count;
            return true;
        });
        if (total != _total) {
            throw std::invalid_argument("not a packed histogram");
        }
    }

    /// The latency at a percentile (0 … 100), interpolated within its bucket; 0 if the histogram is empty.
    [[nodiscard]] std::uint64_t value_at_percentile(double percentile) const {
        const double rank = std::min(percentile, 100.0) * static_cast<double>(_total) / 100 + 0.5;
        const std::uint64_t wanted = rank >= 1 ? std::min(static_cast<std::uint64_t>(rank), _total) : 1;
        std::uint64_t value = _max;
        std::uint64_t seen = 0;
        for_each_bucket([&](std::size_t index, std::uint64_t count) {
            if (seen + count < wanted) {
                seen += count;
                return true;
            }
            const auto width = static_cast<double>(bucket_lower_bound(index + 1) - 1 - bucket_lower_bound(index));
            const double fraction = static_cast<double>(wanted - seen) / static_cast<double>(count);
            value = bucket_lower_bound(index) + static_cast<std::uint64_t>(width * fraction);
            return false;
        });
        return std::min(value, _max);
    }

    /// Count the latencies up to `value`, interpolating within its bucket.
    [[nodiscard]] std::uint64_t count_at_or_below(std::uint64_t value) const {
        if (value >= _max) {
            return _total;
        }
        const std::size_t last = bucket_index_of(value);
        std::uint64_t below = 0;
        for_each_bucket([&](std::size_t index, std::uint64_t count) {
            if (index == last) {
                const auto width = static_cast<double>(std::min(bucket_lower_bound(index + 1) - 1, _max) -
                                                       bucket_lower_bound(index) + 1);
                const double fraction = static_cast<double>(value - bucket_lower_bound(index) + 1) / width;
                below += static_cast<std::uint64_t>(static_cast<double>(count) * fraction);
            } else if (index < last) {
                below += count;
            }
            return index < last;
        });
        return below;
    }

  private:
    std::string_view _rest;
    std::uint64_t _total = 0;
    std::uint64_t _sum = 0;
    std::uint64_t _max = 0;
};

}  // namespace coarse

/// A mutable low-resolution histogram. It takes 4 KiB, so serialise finished histograms with `pack` to save memory.
class LowResolutionHistogram {
  public:
    void record(std::uint64_t value) noexcept {
        ++_counts[coarse::bucket_index_of(value)];
        ++_total;
        add_to_sum_saturating(value);
        _max = std::max(_max, value);
    }

    void add(const HdrCounts& other) noexcept {
        if (other.total_count() == 0) {
            return;
        }
        const std::uint64_t* const counts = other.counts();
        const std::size_t last = coarse::bucket_index_of(other.max());
        for (std::size_t index = coarse::bucket_index_of(other.min()); index <= last; ++index) {
            const std::uint64_t* const first = counts + (index << coarse::kMergedBucketBits);
            _counts[index] +=
                std::accumulate(first, first + (std::size_t{1} << coarse::kMergedBucketBits), std::uint64_t{0});
        }
        _total += other.total_count();
        add_to_sum_saturating(other.sum().high == 0 ? other.sum().low : kMaxSum);
        _max = std::max(_max, other.max());
    }

    void add(const LowResolutionHistogram& other) noexcept {
        for (std::size_t index = 0; index < other.used_bucket_count(); ++index) {
            _counts[index] += other._counts[index];
        }
        _total += other._total;
        add_to_sum_saturating(other._sum);
        _max = std::max(_max, other._max);
    }

    void add(const coarse::PackedHistogram& other) {
        other.for_each_bucket([this](std::size_t index, std::uint64_t count) {
            _counts[index] += count;
            _total += count;
            return true;
        });
        add_to_sum_saturating(other.sum());
        _max = std::max(_max, other.max());
    }

    void clear() noexcept {
        std::fill_n(_counts.begin(), used_bucket_count(), 0);
        _total = _sum = _max = 0;
    }

    [[nodiscard]] std::uint64_t total_count() const noexcept { return _total; }

    [[nodiscard]] std::string pack() const {
        std::string text;
        text.reserve(256);
        coarse::write_varint(text, _total);
        coarse::write_varint(text, _sum);
        coarse::write_varint(text, _max);
        std::uint64_t zeros = 0;
        for (std::size_t index = 0, left = _total; left != 0; ++index) {
            const std::uint64_t count = _counts[index];
            if (count == 0) {
                ++zeros;
                continue;
            }
            if (zeros != 0) {
                coarse::write_varint(text, 2 * zeros - 1);
                zeros = 0;
            }
            coarse::write_varint(text, 2 * count);
            left -= count;
        }
        return text;
    }

  private:
    static constexpr std::uint64_t kMaxSum = std::numeric_limits<std::uint64_t>::max();

    /// The number of buckets up to and including the highest non-empty one.
    [[nodiscard]] std::size_t used_bucket_count() const noexcept {
        return _total == 0 ? 0 : coarse::bucket_index_of(_max) + 1;
    }

    void add_to_sum_saturating(std::uint64_t sum) noexcept { _sum += std::min(sum, kMaxSum - _sum); }

    std::vector<std::uint64_t> _counts = std::vector<std::uint64_t>(coarse::kBucketCount);
    std::uint64_t _total = 0;
    std::uint64_t _sum = 0;
    std::uint64_t _max = 0;
};

}  // namespace ycsbpy
