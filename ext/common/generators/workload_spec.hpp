// The parameters of a workload, and the checks that they are valid and consistent.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <numeric>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/integer_ranges.hpp"
#include "common/generators/key_names.hpp"
#include "common/generators/operation.hpp"
#include "common/generators/zipfian.hpp"

namespace ycsbpy {

enum class RequestDistribution : std::uint8_t {
    uniform,
    zipfian,
    zipfian_exact,
    latest,
    hotspot,
    exponential,
    sequential
};
enum class LengthDistribution : std::uint8_t { constant, uniform, zipfian, histogram };
/// The tool whose generators a workload reproduces, with their approximations.
enum class Original : std::uint8_t { none, java_ycsb, go_ycsb };

/// The numeric and boolean parameters of a workload. Each field is the workload property of the same name.
struct NumericWorkloadSettings {
    std::uint64_t recordcount = 0;
    std::uint64_t insertstart = 0;
    std::uint64_t insertcount = 0;
    std::uint64_t operationcount = 0;
    double hotspotdatafraction = 0.2;
    double hotspotopnfraction = 0.8;
    double exponential_percentile = 95;
    double exponential_frac = 0.8571428571;
    std::uint64_t minscanlength = 1;
    std::uint64_t maxscanlength = 1000;
    std::uint64_t minfieldlength = 1;
    std::uint64_t fieldlength = 100;
    std::uint64_t fieldlengthblocksize = 1;
    bool readallfields = true;
    bool writeallfields = false;
    bool dataintegrity = false;
    double compressibility = 0;  ///< fraction of each value that consists of spaces
    std::uint64_t zeropadding = 1;
};

/// All parameters of a workload.
struct WorkloadSpec : NumericWorkloadSettings {
    std::uint64_t seed = 0;
    /// The first record that the run inserts. Greater than recordcount if earlier runs have inserted records.
    std::uint64_t firstinsert = 0;
    /// Ranges of record numbers that a run must skip when it chooses keys. No range starts before `insertstart`. The
    /// skipped records do not count towards `insertcount`.
    IntegerRanges gaps;
    /// This load generator's index among the `shards` that share a run. It runs operations `shard`, `shard + shards`, …
    std::uint64_t shard = 0;
    std::uint64_t shards = 1;
    /// The number of rows per operation. Each insert operation uses this many new keys.
    std::uint64_t batchsize = 1;
    std::array<double, kOpKinds> proportions{};
    RequestDistribution requestdistribution = RequestDistribution::uniform;
    LengthDistribution scanlengthdistribution = LengthDistribution::uniform;
    std::vector<std::string> fieldnames;
    LengthDistribution fieldlengthdistribution = LengthDistribution::constant;
    std::vector<std::uint64_t> fieldlengthhistogram;
    std::string keyprefix = "user";
    KeyOrder key_order = KeyOrder::hashed;
    bool go_ycsb_values = false;  ///< whether `dataintegrity` uses go-ycsb's values instead of those of Java YCSB
    Original original = Original::none;
    std::uint64_t zipfian_slots = 0;  ///< a fixed number of slots for `zipfian`; 0: see `ZipfianKeySpace`
    double zipfian_exponent = kYcsbZipfExponent;
    double absentreadfraction = 0;
    bool blindupdates = false;
    std::uint64_t minkeylength = 0;
    std::uint64_t maxkeylength = 0;  ///< 0: keys end with their number
    bool zipfian_key_lengths = false;

    /// Whether operations of this kind write a whole record without reading it.
    [[nodiscard]] bool writes_without_reading(OpKind kind) const noexcept {
        return kind == OpKind::insert || (kind == OpKind::update && blindupdates);
    }
};

/// Upper limits for workload parameters. They are far above useful values, and low enough to prevent overflow.
inline constexpr std::uint64_t kMaxRecords = std::uint64_t{1} << 60;
inline constexpr std::uint64_t kMaxFieldLength = std::uint64_t{1} << 30;
inline constexpr std::uint64_t kMaxFields = std::uint64_t{1} << 24;
inline constexpr std::uint64_t kMaxZeroPadding = 4096;
inline constexpr std::uint64_t kMaxKeyLength = 8192;
inline constexpr std::uint64_t kMaxShards = 1000;

namespace spec_checks {

inline void require(bool condition, const char* message) {
    if (!condition) {
        throw std::invalid_argument(message);
    }
}

inline void check_record_counts(const WorkloadSpec& s) {
    require(s.recordcount <= kMaxRecords && s.operationcount <= kMaxRecords, "recordcount, operationcount: above 2^60");
    require(s.firstinsert <= kMaxRecords, "firstinsert: above 2^60");
    require(s.insertstart <= s.recordcount && s.insertcount <= s.recordcount - s.insertstart,
            "recordcount: less than insertstart + insertcount");
    std::uint64_t next = s.insertstart;
    for (const auto& [start, stop] : s.gaps) {
        require(next <= start && start < stop && stop <= s.recordcount, "gaps: not in order, or outside the records");
        next = stop;
    }
}

inline void check_shard(const WorkloadSpec& s) {
    require(s.shards <= kMaxShards && s.shard < s.shards, "shard: must be below the number of shards, at most 1000");
    require(s.shards == 1 || s.proportions[std::to_underlying(OpKind::remove)] == 0,
            "shard: shards cannot delete records, because the others would still read them");
    require(s.batchsize >= 1 && s.batchsize <= kMaxRecords, "batchsize: must be from 1 to 2^60");
}

inline void check_operation_proportions(const WorkloadSpec& s) {
    require(std::all_of(s.proportions.begin(), s.proportions.end(), [](double p) { return p >= 0 && p <= 1e9; }),
            "proportions: each must be a number from 0 to 10^9");
    const double total = std::accumulate(s.proportions.begin(), s.proportions.end(), 0.0);
    require(total > 0, "proportions: one at least must be above 0");
}

inline void check_request_distribution(const WorkloadSpec& s) {
    const auto fraction = [](double x) { return x >= 0 && x <= 1; };
    require(fraction(s.absentreadfraction), "absentreadfraction: must be from 0 to 1");
    require(s.zipfian_exponent >= 0 && s.zipfian_exponent <= kMaxExponent, "zipfian.exponent: must be from 0 to 100");
    require(s.zipfian_exponent == kYcsbZipfExponent || s.requestdistribution != RequestDistribution::zipfian,
            "zipfian.exponent: needs zipfian-exact instead of zipfian");
    if (s.requestdistribution == RequestDistribution::hotspot) {
        require(fraction(s.hotspotdatafraction), "hotspotdatafraction: must be from 0 to 1");
        require(fraction(s.hotspotopnfraction), "hotspotopnfraction: must be from 0 to 1");
    }
    if (s.requestdistribution == RequestDistribution::exponential) {
        require(s.exponential_percentile >= 0.001 && s.exponential_percentile < 100,
                "exponential.percentile: must be from 0.001 to less than 100");
        require(s.exponential_frac >= 0.000001 && s.exponential_frac <= 1,
                "exponential.frac: must be from 0.000001 to 1");
    }
}

inline void check_key_field_and_scan_lengths(const WorkloadSpec& s) {
    require(s.minscanlength >= 1 && s.minscanlength <= s.maxscanlength && s.maxscanlength <= kMaxRecords,
            "minscanlength: must be from 1 to maxscanlength");
    require(s.minkeylength <= s.maxkeylength && s.maxkeylength <= kMaxKeyLength,
            "maxkeylength: must be from minkeylength to 8192");
    require(s.fieldlength <= kMaxFieldLength, "fieldlength: above 2^30");
    require(!s.fieldnames.empty() && s.fieldnames.size() <= kMaxFields, "fieldcount: must be from 1 to 2^24");
    switch (s.fieldlengthdistribution) {
        case LengthDistribution::constant:
            break;
        case LengthDistribution::uniform:
        case LengthDistribution::zipfian:
            require(s.minfieldlength <= s.fieldlength, "minfieldlength: above fieldlength");
            break;
        case LengthDistribution::histogram: {
            std::uint64_t total = 0;
            for (const std::uint64_t count : s.fieldlengthhistogram) {
                require(count <= kMaxRecords - total, "fieldlengthhistogram: more than 2^60 counts");
                total += count;
            }
            require(total > 0, "fieldlengthhistogram: has no counts");
            require(s.fieldlengthblocksize <= kMaxFieldLength / s.fieldlengthhistogram.size(),
                    "fieldlengthhistogram: the last bucket must be at most 2^30");
            break;
        }
    }
    require(s.compressibility >= 0 && s.compressibility <= 1, "value.compressibility: must be from 0 to 1");
    require(!s.dataintegrity || s.compressibility == 0, "dataintegrity: needs value.compressibility=0");
    require(!s.dataintegrity || s.fieldlengthdistribution == LengthDistribution::constant,
            "dataintegrity: needs fieldlengthdistribution=constant");
}

}  // namespace spec_checks

/// Validate the workload's parameters. Throws std::invalid_argument with the name of the invalid property.
inline void validate(const WorkloadSpec& spec) {
    spec_checks::check_record_counts(spec);
    spec_checks::check_operation_proportions(spec);
    spec_checks::check_shard(spec);
    spec_checks::check_request_distribution(spec);
    spec_checks::check_key_field_and_scan_lengths(spec);
    spec_checks::require(spec.zeropadding <= kMaxZeroPadding, "zeropadding: above 4096");
}

namespace names {

template <typename Enum, std::size_t N>
[[nodiscard]] Enum lookup(const char* property, std::string_view word,
                          const std::array<std::pair<std::string_view, Enum>, N>& choices) {
    std::string known;
    for (const auto& [name, value] : choices) {
        if (name == word) {
            return value;
        }
        known += known.empty() ? "" : ", ";
        known += name;
    }
    throw std::invalid_argument(std::string(property) + ": \"" + std::string(word) + "\" is none of " + known);
}

[[nodiscard]] inline RequestDistribution parse_request_distribution(std::string_view word) {
    using enum RequestDistribution;
    return lookup<RequestDistribution, 7>("requestdistribution", word,
                                          {{{"uniform", uniform},
                                            {"zipfian", zipfian},
                                            {"zipfian-exact", zipfian_exact},
                                            {"latest", latest},
                                            {"hotspot", hotspot},
                                            {"exponential", exponential},
                                            {"sequential", sequential}}});
}

[[nodiscard]] inline LengthDistribution parse_scan_length_distribution(std::string_view word) {
    using enum LengthDistribution;
    return lookup<LengthDistribution, 3>("scanlengthdistribution", word,
                                         {{{"uniform", uniform}, {"zipfian", zipfian}, {"constant", constant}}});
}

[[nodiscard]] inline LengthDistribution parse_field_length_distribution(std::string_view word) {
    using enum LengthDistribution;
    return lookup<LengthDistribution, 4>(
        "fieldlengthdistribution", word,
        {{{"constant", constant}, {"uniform", uniform}, {"zipfian", zipfian}, {"histogram", histogram}}});
}

[[nodiscard]] inline KeyOrder parse_key_order(std::string_view word) {
    using enum KeyOrder;
    return lookup<KeyOrder, 3>("insertorder", word,
                               {{{"hashed", hashed}, {"ordered", ordered}, {"hashed-big-endian", hashed_big_endian}}});
}

[[nodiscard]] inline Original parse_original(std::string_view word) {
    using enum Original;
    return lookup<Original, 3>("original", word, {{{"", none}, {"ycsb", java_ycsb}, {"go-ycsb", go_ycsb}}});
}

}  // namespace names

}  // namespace ycsbpy
