// Ranges of keys.
#pragma once

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ycsbpy::tikv {

/// Keys from `start` (inclusive) to `end` (exclusive). If `end` is empty, the range is unbounded.
struct KeyRange {
    std::string start;
    std::string end;

    [[nodiscard]] bool contains(std::string_view key) const noexcept {
        return key >= start && (end.empty() || key < end);
    }
    [[nodiscard]] bool operator==(const KeyRange&) const = default;
};

/// Sort the ranges and merge those that overlap or are adjacent.
[[nodiscard]] inline std::vector<KeyRange> merge_ranges(std::vector<KeyRange> ranges) {
    std::ranges::sort(ranges, {}, &KeyRange::start);
    std::vector<KeyRange> all;
    for (KeyRange& range : ranges) {
        if (all.empty() || (!all.back().end.empty() && all.back().end < range.start)) {
            all.push_back(std::move(range));
        } else if (std::string& end = all.back().end; !end.empty() && (range.end.empty() || range.end > end)) {
            end = std::move(range.end);
        }
    }
    return all;
}

/// Whether any of the ranges contains the key. The ranges must be sorted and must not overlap.
[[nodiscard]] inline bool contains(const std::vector<KeyRange>& ranges, std::string_view key) {
    const auto behind = std::ranges::upper_bound(ranges, key, std::less<>(), &KeyRange::start);
    return behind != ranges.begin() && std::prev(behind)->contains(key);
}

}  // namespace ycsbpy::tikv
