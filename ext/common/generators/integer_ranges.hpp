// Sets of integers, stored as sorted ranges.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

namespace ycsbpy {

/// Sorted half-open ranges [start, stop). They are pairs so that Cython converts them.
using IntegerRanges = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

/// Add the numbers start ≤ n < stop, which come after all numbers in `runs`.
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
