// The result types that every engine returns for a phase.
#pragma once

#include <cstdint>
#include <string>

namespace ycsbpy::engine {

/// The counters of a phase so far, summed over all engine threads.
struct PhaseTotals {
    std::uint64_t begun = 0;
    std::uint64_t dropped = 0;  ///< operations that were too late to begin
    std::uint64_t requests = 0;
    std::uint64_t recorded = 0;
    std::uint64_t errors = 0;
    std::uint64_t violations = 0;
    std::uint64_t missing_records = 0;  ///< reads that found no record, where `dataintegrity` requires one
    std::string violation;
    std::uint64_t scanned_rows = 0;
    std::uint64_t read_bytes = 0;
    std::int64_t ended_ns = 0;
    std::int64_t worst_lag_ns = 0;
    std::uint64_t clients = 0;        ///< including those that were created on demand
    bool has_lacked_clients = false;  ///< whether an operation was due while `max_clients` were busy
};

/// How a thread spent its time, in nanoseconds. It was idle for the rest of `lifetime_ns`.
struct ThreadCpuUsage {
    std::int64_t lifetime_ns = 0;  ///< total time
    std::int64_t cpu_ns = 0;       ///< running on a CPU
    std::int64_t waited_ns = 0;    ///< ready to run, but waiting for a CPU
};

/// One row of the error report.
struct ErrorReportEntry {
    int kind = 0;
    int outcome = 0;
    std::string name;
    std::uint64_t count = 0;
    std::string example;
};

}  // namespace ycsbpy::engine
