// Orders a table's records by their keys, without writing the keys down.
//
// A key is a fixed prefix, a number, and perhaps letters. Its *position* is the first 19 digits of that number, padded
// on the right: with zeros, or with nines if letters follow, because letters sort after digits. A record with a lower
// position has a lower key. Equal positions, such as those of `user1` and `user10`, need a comparison of the keys.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/operation_source.hpp"

namespace ycsbpy::ingest {

inline constexpr std::size_t kPositionDigits = 19;
inline constexpr auto kPowersOfTen = [] {
    std::array<std::uint64_t, kPositionDigits + 1> powers{1};
    for (std::size_t i = 1; i < powers.size(); ++i) {
        powers[i] = 10 * powers[i - 1];
    }
    return powers;
}();

/// Computes the keys of records, and their positions. Each thread needs its own.
class KeyPositions {
  public:
    /// `source` must outlive this object.
    explicit KeyPositions(const OperationSource& source)
        : _source(source),
          _numbers("", 0, source.spec().key_order),
          _min_digits(std::clamp<std::size_t>(source.spec().zeropadding, 1, kPositionDigits)),
          _may_have_letters(source.spec().maxkeylength != 0),
          _buffer(source.key_buffer_size(), '\0') {}

    /// A record's key, without the table's name. It is valid until the next call of a method.
    [[nodiscard]] std::string_view key(std::uint64_t record) noexcept {
        return {_buffer.data(), _source.format_key_into(record, _buffer.data())};
    }

    [[nodiscard]] std::uint64_t position(std::uint64_t record) noexcept {
        const std::uint64_t number = _numbers.hash_record_number_if_enabled(record);
        const std::uint64_t scale = kPowersOfTen[kPositionDigits - std::max(count_digits(number), _min_digits)];
        if (_may_have_letters && scale > 1 && key(record).back() > '9') {
            return number * scale + scale - 1;
        }
        return number * scale;
    }

    /// Return the positions that divide the table's records into `parts` ranges of about equal size, judging by a
    /// sample. They ascend, and may repeat.
    [[nodiscard]] std::vector<std::uint64_t> boundaries(std::uint64_t parts) {
        const std::uint64_t records = _source.spec().recordcount;
        const std::uint64_t size = std::min(records, std::clamp(parts * kSamplesPerPart, kMinSample, kMaxSample));
        std::vector<std::uint64_t> sample(size);
        for (std::uint64_t i = 0; i < size; ++i) {
            sample[i] = position(size == records ? i : scale_to_range(mix64(i), records));
        }
        std::sort(sample.begin(), sample.end());
        std::vector<std::uint64_t> found;
        for (std::uint64_t part = 1; part < parts && size != 0; ++part) {
            found.push_back(sample[part * size / parts]);
        }
        return found;
    }

  private:
    static constexpr std::uint64_t kSamplesPerPart = 256;  ///< the sizes of the parts then vary by about 6 %
    static constexpr std::uint64_t kMinSample = 1 << 16;
    static constexpr std::uint64_t kMaxSample = 1 << 25;

    /// The number of decimal digits, or 0 for 0. It has no branch, because hashed numbers would defeat its prediction.
    [[nodiscard]] static std::size_t count_digits(std::uint64_t number) noexcept {
        const auto at_least = static_cast<std::size_t>(std::bit_width(number)) * 1233 >> 12;  // 1233 / 4096 ≈ lg 2
        return at_least + static_cast<std::size_t>(number >= kPowersOfTen[at_least]);
    }

    const OperationSource& _source;
    KeyFormatter _numbers;
    std::size_t _min_digits;
    bool _may_have_letters;
    std::string _buffer;
};

/// The records whose positions lie from `start` up to, but not including, `end`.
struct RecordsInRange {
    std::uint64_t start = 0;
    std::uint64_t end = 0;
    std::vector<std::uint64_t> records;
};

/// Add each record from `first` up to `stop` to the range that has its position, if there is one. The ranges must
/// ascend, and not overlap.
inline void collect_records(const OperationSource& source, const std::vector<RecordsInRange*>& ranges,
                            std::uint64_t first, std::uint64_t stop) {
    if (ranges.empty()) {
        return;
    }
    KeyPositions keys(source);
    std::vector<std::uint64_t> ends;
    for (const RecordsInRange* range : ranges) {
        ends.push_back(range->end);
    }
    const std::uint64_t lowest = ranges.front()->start;
    const std::uint64_t span = ends.back() - lowest;
    for (std::uint64_t record = first; record < stop; ++record) {
        const std::uint64_t position = keys.position(record);
        if (position - lowest < span) {  // a lower position wraps around
            const auto index = std::upper_bound(ends.begin(), ends.end(), position) - ends.begin();
            RecordsInRange& range = *ranges[static_cast<std::size_t>(index)];
            if (position >= range.start) {
                range.records.push_back(record);
            }
        }
    }
}

/// Sort records by their keys. If hashes collide, only the last record with that key stays, as in an ordinary load.
inline void sort_by_key(const OperationSource& source, std::vector<std::uint64_t>& records) {
    struct Entry {
        std::uint64_t position;
        std::uint64_t record;
    };
    KeyPositions keys(source);
    KeyPositions other_keys(source);
    const auto compare_keys = [&](const Entry& left, const Entry& right) {
        if (left.position != right.position) [[likely]] {
            return left.position <=> right.position;
        }
        return keys.key(left.record) <=> other_keys.key(right.record);
    };
    std::vector<Entry> entries;
    entries.reserve(records.size());
    for (const std::uint64_t record : records) {
        entries.push_back({keys.position(record), record});
    }
    std::sort(entries.begin(), entries.end(), [&](const Entry& left, const Entry& right) {
        const auto order = compare_keys(left, right);
        return order != 0 ? order < 0 : left.record < right.record;
    });
    records.clear();
    for (std::size_t i = 0; i < entries.size(); ++i) {
        if (i + 1 == entries.size() || compare_keys(entries[i], entries[i + 1]) != 0) {
            records.push_back(entries[i].record);
        }
    }
}

}  // namespace ycsbpy::ingest
