// Chooses the record of an operation according to `requestdistribution`. Definition: drawing.md, section 4.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/generators/exponential.hpp"
#include "common/generators/key_names.hpp"
#include "common/generators/live_keys.hpp"
#include "common/generators/permutation.hpp"
#include "common/generators/popularity_slots.hpp"
#include "common/generators/portable_math.hpp"
#include "common/generators/rng.hpp"
#include "common/generators/workload_spec.hpp"
#include "common/generators/zipfian.hpp"

namespace ycsbpy {

/// Chooses the record that an operation accesses. Each thread needs a copy, because it caches constants that depend on
/// the number of records.
class KeyChooser {
  public:
    explicit KeyChooser(const WorkloadSpec& spec) noexcept
        : _distribution(spec.requestdistribution),
          _original(spec.original),
          _counts_requests(counts_requests(spec)),
          _slots(spec),
          _slot_modulo(_slots.key_count()),
          _loaded_count(spec.insertcount),
          _hot_count(hot_record_count(spec)),
          _hot_op_fraction(spec.hotspotopnfraction),
          _ages(std::max<std::uint64_t>(1, spec.insertcount) - 1),
          _exact_zipf(spec.zipfian_exponent),
          _permutation(shuffled_key_count()),
          _exponential(make_exponential(spec)) {}

    /// Choose the record that operation `number` accesses, and return the record's index in insertion order.
    ///
    /// If the chosen record's insert failed, choose again, up to `kMaxAttempts` times. Then fall back to a random
    /// preloaded record. If all preloaded records were deleted, return the missing record anyway.
    [[nodiscard]] std::uint64_t choose_record_index(SplitMix64& rng, std::uint64_t number, ExistingRecords& keys) {
        const ExistingRecords::Range live = keys.live_index_range();
        if (live.size() == 0) {
            return live.front;
        }
        if (_counts_requests) [[unlikely]] {
            number = keys.count_request();
        }
        std::uint64_t position = sample_record_position(rng, number, live);
        if (keys.has_failed_inserts()) [[unlikely]] {
            for (int tries = 0; tries < kMaxAttempts && keys.is_failed_insert(position); ++tries) {
                position = sample_record_position(rng, ++number, live);  // only `sequential` uses the number
            }
            if (keys.is_failed_insert(position)) {
                if (live.front < _loaded_count) {
                    return uniform(rng, restrict_to_loaded_records(live));
                }
                keys.count_missing_record_access();
            }
        }
        return position;
    }

  private:
    static constexpr int kMaxAttempts = 100;

    [[nodiscard]] static std::uint64_t floor(double x) noexcept {
        return static_cast<std::uint64_t>(portable::floor_to_integer(x));
    }

    /// Whether `sequential` needs a counter instead of the operation's number, so that inserts skip no record.
    [[nodiscard]] static bool counts_requests(const WorkloadSpec& spec) noexcept {
        return spec.original != Original::none && spec.requestdistribution == RequestDistribution::sequential &&
               spec.proportions[std::to_underlying(OpKind::insert)] > 0 && spec.shards == 1;
    }

    [[nodiscard]] static std::uint64_t hot_record_count(const WorkloadSpec& spec) noexcept {
        return spec.requestdistribution == RequestDistribution::hotspot
                   ? floor(static_cast<double>(spec.insertcount) * spec.hotspotdatafraction)
                   : 0;
    }

    [[nodiscard]] static TruncatedExponential make_exponential(const WorkloadSpec& spec) noexcept {
        if (spec.requestdistribution != RequestDistribution::exponential) {
            return {0.5, 1};  // not used
        }
        const auto loaded = static_cast<double>(std::max<std::uint64_t>(1, spec.insertcount));
        return {spec.exponential_percentile / 100, spec.exponential_frac * loaded};
    }

    [[nodiscard]] std::uint64_t sample_record_position(SplitMix64& rng, std::uint64_t number,
                                                       ExistingRecords::Range live) noexcept {
        switch (_distribution) {
            case RequestDistribution::uniform:
                return uniform(rng, restrict_to_loaded_records(live));
            case RequestDistribution::zipfian:
                return sample_scrambled_zipfian(rng, live);
            case RequestDistribution::zipfian_exact:
                return sample_exact_zipfian(rng, live);
            case RequestDistribution::latest:
                return live.limit - 1 - sample_age(rng, live.size());
            case RequestDistribution::hotspot:
                return sample_hotspot_record(rng, restrict_to_loaded_records(live));
            case RequestDistribution::exponential:
                return live.limit - 1 - _exponential.sample_integer(rng.next(), live.size());
            case RequestDistribution::sequential:
                number += _original == Original::go_ycsb ? 1 : 0;  // it begins with the second record
                return live.front + number % restrict_to_loaded_records(live).size();
        }
        return uniform(rng, live);
    }

    /// Narrow a range of existing records to those that the load phase wrote. As in YCSB, distributions such as
    /// `uniform` ignore records inserted later. If all loaded records were deleted, return the range unchanged.
    [[nodiscard]] ExistingRecords::Range restrict_to_loaded_records(ExistingRecords::Range live) const noexcept {
        return live.front < _loaded_count ? ExistingRecords::Range{live.front, _loaded_count} : live;
    }

    [[nodiscard]] static std::uint64_t uniform(SplitMix64& rng, ExistingRecords::Range range) noexcept {
        return range.front + scale_to_range(rng.next(), range.size());
    }

    /// Choose a record as YCSB's ScrambledZipfianGenerator does: sample a popularity rank, and hash it.
    [[nodiscard]] std::uint64_t sample_scrambled_zipfian(SplitMix64& rng, ExistingRecords::Range live) noexcept {
        resize_key_space(live);
        return sample_existing_record(live, [&] {
            const std::uint64_t rank = _ycsb_zipfian.sample_rank(rng.next());
            return _slot_modulo.remainder(_original == Original::go_ycsb ? fnv64_big_endian(rank) : fnv64(rank));
        });
    }

    /// Choose how many of the `live` records are newer than the one that `latest` accesses.
    [[nodiscard]] std::uint64_t sample_age(SplitMix64& rng, std::uint64_t live) noexcept {
        if (_original == Original::none || _exact_zipf.exponent() != kYcsbZipfExponent) {
            return _exact_zipf.sample_rank(rng, live) - 1;
        }
        _ages.set_item_count(live - 1);  // the originals leave out the oldest record
        return _ages.sample_rank_below(rng.next(), live);
    }

    /// Choose a record with exact Zipf probabilities. Popularity ranks are permuted instead of hashed, so no two ranks
    /// select the same record.
    [[nodiscard]] std::uint64_t sample_exact_zipfian(SplitMix64& rng, ExistingRecords::Range live) noexcept {
        resize_key_space(live);
        return sample_existing_record(live, [&] {
            const std::uint64_t rank = _exact_zipf.sample_rank(rng, _slots.key_count()) - 1;
            return rank < shuffled_key_count() ? _permutation.permute(rank) : rank;
        });
    }

    /// The number of records over which the Zipf distribution's hot keys are scattered.
    ///
    /// With YCSB's default skew, this includes records that will be inserted later. With a custom skew, it includes
    /// only preloaded records. A high skew sends most requests to one record, so that record must exist from the start.
    [[nodiscard]] std::uint64_t shuffled_key_count() const noexcept {
        return _exact_zipf.exponent() == kYcsbZipfExponent ? _slots.key_count()
                                                           : std::max<std::uint64_t>(1, _loaded_count);
    }

    void resize_key_space(ExistingRecords::Range live) noexcept {
        if (_slots.resize_for_records(live.size())) [[unlikely]] {
            _slot_modulo = FastModulo(_slots.key_count());
            _permutation = Permutation(shuffled_key_count());
        }
    }

    /// Choose an existing record by rejection sampling, and return its index in insertion order.
    ///
    /// `sample_slot` proposes an index, which is rejected if its record is not inserted yet. After `kMaxAttempts`
    /// rejections, the last proposal is taken modulo the number of records.
    template <class SampleSlot>
    [[nodiscard]] std::uint64_t sample_existing_record(ExistingRecords::Range live,
                                                       SampleSlot&& sample_slot) const noexcept {
        std::uint64_t slot = 0;
        for (int tries = 0; tries < kMaxAttempts; ++tries) {
            slot = sample_slot();
            const std::uint64_t position = _slots.sample_to_record_index(live.front, slot);
            if (position < live.limit) [[likely]] {
                return position;
            }
        }
        return live.front + slot % live.size();
    }

    [[nodiscard]] std::uint64_t sample_hotspot_record(SplitMix64& rng, ExistingRecords::Range range) const noexcept {
        const std::uint64_t hot = std::min(_hot_count, range.size());
        const ExistingRecords::Range cold{range.front + hot, range.limit};
        const double u = to_unit_interval(rng.next());
        if ((u < _hot_op_fraction && hot > 0) || cold.size() == 0) {
            return uniform(rng, {range.front, cold.front});
        }
        return uniform(rng, cold);
    }

    RequestDistribution _distribution;
    Original _original;
    bool _counts_requests;
    ZipfianKeySpace _slots;
    FastModulo _slot_modulo;
    std::uint64_t _loaded_count;
    std::uint64_t _hot_count;
    double _hot_op_fraction;
    YcsbZipfian _ycsb_zipfian;
    YcsbZipfian _ages;
    ExactZipf _exact_zipf;
    Permutation _permutation;
    TruncatedExponential _exponential;
};

}  // namespace ycsbpy
