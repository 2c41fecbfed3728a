// Sets of integers, stored as sorted ranges.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

namespace ycsbpy {

/// Sorted half-open ranges [start, stop). They are pairs so that Cython converts them.
using IntegerRanges = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

/// Append [start, stop) to a sorted list of ranges, merging it with an adjacent last range. The new range must come
/// after all others.
inline void append_range(IntegerRanges& runs, std::uint64_t start, std::uint64_t stop) {
    if (start >= stop) {
        return;
    }
    if (!runs.empty() && runs.back().second == start) {
        runs.back().second = stop;
    } else {
        runs.emplace_back(start, stop);
    }
}

}  // namespace ycsbpy
