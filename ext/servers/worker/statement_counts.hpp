// One engine thread's counters for one SQL statement of a scenario.
#pragma once

#include <cstdint>
#include <string>

namespace ycsbpy::servers {

struct SqlStatementMetrics {
    std::string text;
    std::uint64_t calls = 0;  ///< finished calls, including those that never got a connection
    std::uint64_t sent = 0;
    std::uint64_t succeeded = 0;
    std::int64_t sum_ns = 0;
    std::int64_t max_ns = 0;
    std::uint64_t retries = 0;
    std::int64_t backoff_ns = 0;
    std::uint64_t rows = 0;
    std::uint64_t empty_queries = 0;
    std::uint64_t empty_writes = 0;
    std::uint64_t bytes_read = 0;
    std::uint64_t bytes_written = 0;
    std::uint64_t evictions = 0;  ///< statements that this one evicted from the prepared statement cache
};

}  // namespace ycsbpy::servers
