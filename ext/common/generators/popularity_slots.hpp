// Maps popularity ranks to records through a range of slots. Definition: drawing.md, section 4.
//
// A rank is mapped to a slot, and a slot to a record. There are additional slots for the records that the run is
// expected to insert, so that inserts do not change which records are popular. A run with a time limit may expect many
// more inserts than there are records, so that nearly all slots would be empty. The number of slots is therefore
// limited to ten per loaded record, and doubles when there are more live records than slots.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/generators/portable_math.hpp"
#include "common/generators/workload_spec.hpp"

namespace ycsbpy {

class ZipfianKeySpace {
  public:
    explicit ZipfianKeySpace(const WorkloadSpec& spec) noexcept
        : _initial_count(initial_count(spec)), _count(_initial_count), _is_fixed(spec.zipfian_slots != 0) {}

    [[nodiscard]] std::uint64_t key_count() const noexcept { return _count; }

    /// Resize the range of indexes that the Zipfian distribution samples, so that it covers `live` records. Returns
    /// whether the size has changed.
    bool resize_for_records(std::uint64_t live) noexcept {
        if ((live <= _count && live >= _min_live_records) || _is_fixed) [[likely]] {
            return false;
        }
        _count = _initial_count;
        while (_count < live) {
            _count *= 2;
        }
        _min_live_records = _count == _initial_count ? 0 : _count / 2 + 1;
        return true;
    }

    /// Map a Zipfian sample to the index of a record that has not been deleted.
    ///
    /// Normally the sample is the index. If that record was deleted (it is below `oldest_record`), the size of the
    /// sampled range is added until the index is past the deleted records.
    [[nodiscard]] std::uint64_t sample_to_record_index(std::uint64_t oldest_record,
                                                       std::uint64_t sample) const noexcept {
        if (sample >= oldest_record) [[likely]] {
            return sample;
        }
        return sample + (oldest_record - sample + _count - 1) / _count * _count;
    }

  private:
    static constexpr std::uint64_t kMaxSlotsPerRecord = 10;

    [[nodiscard]] static std::uint64_t initial_count(const WorkloadSpec& spec) noexcept {
        if (spec.zipfian_slots != 0) {
            return spec.zipfian_slots;
        }
        return std::max<std::uint64_t>(
            1, spec.insertcount + key_count_reserved_for_inserts(spec) + ycsb_off_by_one_adjustment(spec));
    }

    /// The number of keys to add to the sampled range for compatibility with Java YCSB: 1 for `zipfian`, else 0.
    ///
    /// YCSB's Zipfian range is one larger than its record count. The range's size determines which records are hot, so
    /// ycsbpy must use the same size.
    [[nodiscard]] static std::uint64_t ycsb_off_by_one_adjustment(const WorkloadSpec& spec) noexcept {
        return spec.requestdistribution == RequestDistribution::zipfian ? 1 : 0;
    }

    /// The number of keys to add to the Zipfian range for future inserts.
    ///
    /// Growing the range during a run would change which records are hot, so space is reserved in advance. As in YCSB,
    /// the reserve is twice the expected inserts. It is capped at nine keys per loaded record.
    [[nodiscard]] static std::uint64_t key_count_reserved_for_inserts(const WorkloadSpec& spec) noexcept {
        const double proportion = spec.proportions[std::to_underlying(OpKind::insert)];
        const double expected = static_cast<double>(spec.operationcount) * proportion * 2;
        const bool no_end = spec.operationcount == 0 && proportion > 0;
        const std::uint64_t inserts = no_end || expected >= static_cast<double>(kMaxRecords)
                                          ? kMaxRecords
                                          : static_cast<std::uint64_t>(portable::floor_to_integer(expected));
        return std::min(inserts, (kMaxSlotsPerRecord - 1) * spec.insertcount);
    }

    std::uint64_t _initial_count;
    std::uint64_t _count;
    bool _is_fixed;
    std::uint64_t _min_live_records = 0;  ///< with fewer live records, a doubled count must be reduced
};

}  // namespace ycsbpy
