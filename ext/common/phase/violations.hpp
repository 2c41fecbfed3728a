// Counts and describes the violations that `dataintegrity` finds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "common/generators/workload_spec.hpp"

namespace ycsbpy::engine {

inline constexpr std::string_view kNeverWrittenMessage = "there is a record that was never written";
inline constexpr std::string_view kMissingRecordMessage = "the record is missing";

/// Whether `dataintegrity` requires each read to find its record, which it cannot if the workload deletes.
[[nodiscard]] inline bool requires_every_record(const WorkloadSpec& spec) noexcept {
    return spec.proportions[std::to_underlying(OpKind::remove)] == 0;
}

/// The reads that returned wrong data, and those that found no record although it must exist.
class DataIntegrityViolations {
  public:
    std::uint64_t count = 0;  ///< of the reads that returned wrong data
    std::uint64_t missing_records = 0;
    /// The violation of the operation with the lowest number. Reads end in any order, but a verification should always
    /// name the same record.
    std::string first;
    std::uint64_t first_number = std::numeric_limits<std::uint64_t>::max();

    /// Count a read that returned wrong data, and return the error message "key: problem".
    [[nodiscard]] std::string record_wrong_data(const Operation& op, std::string_view key, std::string_view problem) {
        ++count;
        return describe(op, key, problem);
    }

    void record_missing(const Operation& op, std::string_view key, std::string_view problem) {
        ++missing_records;
        describe(op, key, problem);
    }

  private:
    std::string describe(const Operation& op, std::string_view key, std::string_view problem) {
        std::string detail = std::string(key).append(": ").append(problem);
        if (op.number < first_number) {
            first_number = op.number;
            first = detail;
        }
        return detail;
    }
};

}  // namespace ycsbpy::engine
