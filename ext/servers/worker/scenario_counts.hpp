// One engine thread's counters for a scenario's operations. `ycsbpy/measure/call_counts.py` defines their meaning.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ycsbpy::servers {

struct StatementCounts {
    std::uint32_t index = 0;  ///< in Python's list of statements
    std::uint64_t count = 0;
    std::uint64_t failed = 0;
    std::int64_t sum_ns = 0;
    std::int64_t max_ns = 0;
};

struct CallSums {
    std::uint64_t calls = 0;
    std::uint64_t keys_found = 0;
    std::uint64_t keys_absent = 0;
    std::uint64_t bytes_read = 0;
    std::uint64_t bytes_written = 0;
    std::uint64_t rows_changed = 0;
    std::uint64_t transactions = 0;
    std::uint64_t repeated_transactions = 0;
    std::int64_t paused_ns = 0;
    std::int64_t own_ns = 0;
    std::int64_t own_in_transactions_ns = 0;
};

/// The counters of one kind of operation.
struct OperationCounts {
    CallSums sums;
    std::map<std::string, std::uint64_t> events;
};

struct ScenarioCounts {
    std::map<std::uint32_t, OperationCounts> by_kind;
    std::vector<StatementCounts> statements;  ///< only those that were sent
    std::uint64_t evictions = 0;              ///< from the caches of prepared statements
};

}  // namespace ycsbpy::servers
