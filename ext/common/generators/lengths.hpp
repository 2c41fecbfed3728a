// Samples the lengths of scans and of field values. Definition: drawing.md, section 5.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/generators/rng.hpp"
#include "common/generators/workload_spec.hpp"
#include "common/generators/zipfian.hpp"

namespace ycsbpy {

/// Samples a length's distance from its minimum, below `count`. The shortest lengths are the most frequent.
class ZipfianLengths {
  public:
    ZipfianLengths(const WorkloadSpec& spec, std::uint64_t count) noexcept
        : _count(count), _is_exact(spec.original == Original::none), _approximate(count) {}

    [[nodiscard]] std::uint64_t sample(SplitMix64& rng) noexcept {
        return _is_exact ? _exact.sample_rank(rng, _count) - 1 : _approximate.sample_rank_below(rng.next(), _count);
    }

  private:
    std::uint64_t _count;
    bool _is_exact;
    ExactZipf _exact;
    YcsbZipfian _approximate;
};

/// Samples the number of records that a scan requests.
class ScanLengthSampler {
  public:
    explicit ScanLengthSampler(const WorkloadSpec& spec) noexcept
        : _min(spec.minscanlength),
          _count(spec.maxscanlength - spec.minscanlength + 1),
          _zipfian(spec.scanlengthdistribution == LengthDistribution::zipfian),
          _zipf(spec, _count) {}

    [[nodiscard]] std::uint64_t sample(SplitMix64& rng) noexcept {
        if (_count == 1) {
            return _min;
        }
        return _min + (_zipfian ? _zipf.sample(rng) : scale_to_range(rng.next(), _count));
    }

  private:
    std::uint64_t _min;
    std::uint64_t _count;
    bool _zipfian;
    ZipfianLengths _zipf;
};

/// Samples the number of bytes in a field's value.
class FieldLengthSampler {
  public:
    explicit FieldLengthSampler(const WorkloadSpec& spec)
        : _distribution(spec.fieldlengthdistribution),
          _constant(static_cast<std::uint32_t>(spec.fieldlength)),
          _min(static_cast<std::uint32_t>(spec.minfieldlength)),
          _count(spec.fieldlength - spec.minfieldlength + 1),
          _block_size(spec.fieldlengthblocksize),
          _zipf(spec, _count) {
        if (_distribution == LengthDistribution::histogram) {
            std::uint64_t sum = 0;
            for (const std::uint64_t count : spec.fieldlengthhistogram) {
                _cumulative.push_back(sum += count);
            }
        }
    }

    [[nodiscard]] bool is_constant() const noexcept { return _distribution == LengthDistribution::constant; }
    [[nodiscard]] std::uint32_t constant_length() const noexcept { return _constant; }

    [[nodiscard]] std::uint32_t sample(SplitMix64& rng) noexcept {
        switch (_distribution) {
            case LengthDistribution::constant:
                break;
            case LengthDistribution::uniform:
                return _min + static_cast<std::uint32_t>(scale_to_range(rng.next(), _count));
            case LengthDistribution::zipfian:
                return _min + static_cast<std::uint32_t>(_zipf.sample(rng));
            case LengthDistribution::histogram: {
                const std::uint64_t x = scale_to_range(rng.next(), _cumulative.back());
                const auto bucket = std::upper_bound(_cumulative.begin(), _cumulative.end(), x) - _cumulative.begin();
                return static_cast<std::uint32_t>((static_cast<std::uint64_t>(bucket) + 1) * _block_size);
            }
        }
        return _constant;
    }

  private:
    LengthDistribution _distribution;
    std::uint32_t _constant;
    std::uint32_t _min;
    std::uint64_t _count;
    std::uint64_t _block_size;
    std::vector<std::uint64_t> _cumulative;
    ZipfianLengths _zipf;
};

}  // namespace ycsbpy
