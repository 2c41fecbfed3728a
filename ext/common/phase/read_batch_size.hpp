// Chooses how many reads of a verification a client sends as one batch (`PhasePlan::reads_per_batch`).
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/phase/phase_plan.hpp"

namespace ycsbpy::engine {

/// The size of a client's next batch of reads. An automatic size begins at 1 and doubles, because the size of the
/// stored records is unknown until some have been read. Each thread has one of these objects.
class ReadBatchSize {
  public:
    explicit ReadBatchSize(const PhasePlan& plan) noexcept : _plan(plan) {}

    void on_record_read(std::uint64_t bytes) noexcept { _largest_record = std::max(_largest_record, bytes); }

    /// Return the number of reads for a client whose last batch had `last_size` reads and took `last_duration_ns`.
    /// `last_size` is 0 before the client's first batch.
    [[nodiscard]] std::uint64_t next(std::uint64_t last_size, std::int64_t last_duration_ns) const noexcept {
        if (_plan.reads_per_batch != kAutomaticReadsPerBatch) {
            return _plan.reads_per_batch;
        }
        const std::uint64_t in_flight = std::min(kMaxReadsInFlight, kMaxBytesInFlight / _largest_record);
        const std::uint64_t limit = std::min(kMaxReads, in_flight / _plan.clients);
        const bool is_far_from_timeout = last_duration_ns < _plan.timeout_ns / kTimeoutMargin;
        const std::uint64_t wanted = is_far_from_timeout ? 2 * last_size : last_size;
        return std::max<std::uint64_t>(1, std::min(wanted, limit));
    }

  private:
    static constexpr std::uint64_t kMaxReads = 256;
    static constexpr std::uint64_t kMaxReadsInFlight = 4096;     ///< of all clients together
    static constexpr std::uint64_t kMaxBytesInFlight = 8 << 20;  ///< of all clients together
    static constexpr std::int64_t kTimeoutMargin = 8;

    const PhasePlan& _plan;
    std::uint64_t _largest_record = 1;
};

}  // namespace ycsbpy::engine
