// Counts and describes the violations that `dataintegrity` finds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "common/generators/workload_spec.hpp"

namespace ycsbpy::engine {

inline constexpr std::string_view kNeverWrittenMessage = "there is a record that was never written";

/// Return the data integrity error to report when a read finds no record. Empty if the workload has deletes, because a
/// missing record is then no error.
[[nodiscard]] inline std::string_view missing_record_message(const WorkloadSpec& spec) noexcept {
    const bool deletes = spec.proportions[static_cast<std::size_t>(OpKind::remove)] > 0;
    return deletes ? "" : "the record is missing";
}

/// The reads that returned wrong data.
struct DataIntegrityViolations {
    std::uint64_t count = 0;
    std::string first;
    /// The operation number of `first`, if `keep_if_earliest` has chosen it.
    std::uint64_t first_number = std::numeric_limits<std::uint64_t>::max();

    /// Increment the count of reads that returned wrong data, and return the error message "key: problem".
    [[nodiscard]] std::string record_and_describe(std::string_view key, std::string_view problem) {
        const std::string detail = std::string(key).append(": ").append(problem);
        if (count++ == 0) {
            first = detail;
        }
        return detail;
    }

    /// Make this violation the `first` if its operation has the lowest number so far. Batches end in any order, but a
    /// verification should always name the same record.
    void keep_if_earliest(std::uint64_t number, std::string_view detail) {
        if (number < first_number) {
            first_number = number;
            first = detail;
        }
    }
};

}  // namespace ycsbpy::engine
