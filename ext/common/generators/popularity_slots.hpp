// Maps popularity ranks to records through a range of slots. Definition: drawing.md, section 4.
//
// A rank is mapped to a slot, and a slot to a record. There are additional slots for the records that the run is
// expected to insert, so that inserts do not change which records are popular. A run with a time limit may expect many
// more inserts than there are records, so that nearly all slots would be empty. The number of slots is therefore
// limited to ten per loaded record, and doubles when there are more live records than slots.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/generators/portable_math.hpp"
#include "common/generators/workload_spec.hpp"

namespace ycsbpy {

class ZipfianKeySpace {
  public:
    explicit ZipfianKeySpace(const WorkloadSpec& spec) noexcept
        : _initial_count(std::max<std::uint64_t>(
              1, spec.insertcount + key_count_reserved_for_inserts(spec) + ycsb_key_space_padding(spec))),
          _count(_initial_count) {}

    [[nodiscard]] std::uint64_t count() const noexcept { return _count; }

    /// Resize the range of indexes that the Zipfian distribution samples, so that it covers `live` records. Returns
    /// whether the size has changed.
    bool resize_for_records(std::uint64_t live) noexcept {
        if (live <= _count && live >= _min_live_records) [[likely]] {
            return false;
        }
        _count = _initial_count;
        while (_count < live) {
            _count *= 2;
        }
        _min_live_records = _count == _initial_count ? 0 : _count / 2 + 1;
        return true;
    }

    /// Convert a sampled index (`slot`) to a record's index in insertion order.
    ///
    /// The two are equal, unless that record was deleted, as all records below `front` were. Then `count()` is added
    /// until the index reaches `front`, so that a newer record inherits the deleted record's popularity.
    [[nodiscard]] std::uint64_t record_position_for_slot(std::uint64_t front, std::uint64_t slot) const noexcept {
        if (slot >= front) [[likely]] {
            return slot;
        }
        return slot + (front - slot + _count - 1) / _count * _count;
    }

  private:
    static constexpr std::uint64_t kMaxSlotsPerRecord = 10;

    /// The number of extra keys needed to match Java YCSB's key space: 1 for `zipfian`, otherwise 0. YCSB samples from
    /// one more key than it has records, and only the same size makes the same records popular.
    [[nodiscard]] static std::uint64_t ycsb_key_space_padding(const WorkloadSpec& spec) noexcept {
        return spec.requestdistribution == RequestDistribution::zipfian ? 1 : 0;
    }

    /// How much to enlarge the sampled key space for records that the run will insert. As in YCSB, this is twice the
    /// expected number of inserts. It is capped at `kMaxSlotsPerRecord - 1` per loaded record.
    [[nodiscard]] static std::uint64_t key_count_reserved_for_inserts(const WorkloadSpec& spec) noexcept {
        const double proportion = spec.proportions[static_cast<std::size_t>(OpKind::insert)];
        const double expected = static_cast<double>(spec.operationcount) * proportion * 2;
        const bool no_end = spec.operationcount == 0 && proportion > 0;
        const std::uint64_t inserts = no_end || expected >= static_cast<double>(kMaxRecords)
                                          ? kMaxRecords
                                          : static_cast<std::uint64_t>(portable::floor_to_integer(expected));
        return std::min(inserts, (kMaxSlotsPerRecord - 1) * spec.insertcount);
    }

    std::uint64_t _initial_count;
    std::uint64_t _count;
    std::uint64_t _min_live_records = 0;  ///< with fewer live records, a doubled count must be reduced
};

}  // namespace ycsbpy
