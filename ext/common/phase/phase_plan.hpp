// The database-independent settings of one phase.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "common/generators/operation.hpp"
#include "common/generators/rng.hpp"
#include "common/pacing/schedule.hpp"

namespace ycsbpy {
class LatencySampleQueue;
}  // namespace ycsbpy

namespace ycsbpy::engine {

class OperationQueue;
class TurnGate;

inline constexpr std::uint64_t kNoCount = std::numeric_limits<std::uint64_t>::max();
inline constexpr std::uint64_t kAutomaticReadsPerBatch = 0;

/// Maps each `OpKind` to the index under which its latencies are recorded.
using RecorderIndexByKind = std::array<std::uint8_t, kOpKinds>;

/// The settings of a phase, named as in Python's `EnginePlan`. Times are nanoseconds of CLOCK_MONOTONIC.
struct PhasePlan {
    std::uint32_t threads = 1;
    std::uint64_t clients = 1;
    /// If not 0, clients start on demand up to this number, which is at least `clients`. That is then only the expected
    /// number of busy ones. Only paced phases of the TiKV engine support this.
    std::uint64_t max_clients = 0;
    PhaseKind phase = PhaseKind::run;
    std::uint64_t max_operations = kNoCount;  ///< rows of the whole phase
    std::uint64_t shard = 0;                  ///< this engine runs the operations `shard`, `shard + shards`, …
    std::uint64_t shards = 1;                 ///< number of engines that share the phase
    bool paced = false;                       ///< whether operations are due at the times of `schedule`
    pacing::Schedule schedule;                ///< due times of all shards' operations; a batch is one operation
    pacing::CatchUp catch_up = pacing::CatchUp::burst;
    std::int64_t origin_ns = 0;     ///< start of the phase; `LoadGeneratorBase::start` sets it and `deadline_ns`
    std::int64_t deadline_ns = -1;  ///< no operation begins after this time; -1: no limit
    TurnGate* turns = nullptr;      ///< null unless operations may begin only during turns; `start` sets it too
    std::int64_t timeout_ns = 20'000'000'000;
    std::uint64_t batch_size = 1;                       ///< rows per operation; `max_operations` counts rows
    RecorderIndexByKind recorded_as{0, 1, 2, 3, 4, 5};  ///< the recorder's index for each `OpKind`
    std::uint8_t absent_as = 0;                         ///< the recorder's index for unbatched reads of absent keys

    /// How many operations of a read-only phase travel in one batch. Unlike with `batch_size`, each remains an
    /// operation with an outcome of its own, as a verification needs. Only the TiKV engine supports this.
    std::uint64_t reads_per_batch = 1;

    OperationQueue* queue = nullptr;        ///< null unless Python generates the operations
    LatencySampleQueue* samples = nullptr;  ///< receives a sample of each operation; null: none
    bool samples_inner = false;  ///< also record samples of the read and the update inside each read-modify-write

    std::vector<std::int64_t> backoff_delays_ns;    ///< pauses before retries; the last one repeats; empty: no retries
    std::vector<std::string> transient;             ///< errors to retry after the thread's first success
    std::vector<std::string> transient_from_start;  ///< errors to retry before the thread's first success

    /// The number of operations that this process must run. A batch of rows counts as one operation, even if not full.
    [[nodiscard]] std::uint64_t planned_operation_count() const noexcept {
        if (max_operations == kNoCount) {
            return kNoCount;
        }
        const std::uint64_t all = max_operations / batch_size + (max_operations % batch_size != 0 ? 1 : 0);
        return (all - shard + shards - 1) / shards;
    }
    [[nodiscard]] std::size_t operation_kind_count() const noexcept {
        return std::max<std::size_t>(kOpKinds, std::max(absent_as, std::ranges::max(recorded_as)) + std::size_t{1});
    }
    [[nodiscard]] std::uint8_t latency_histogram_index(const Operation& op) const noexcept {
        return targets_nonexistent_key(op.record) && batch_size == 1 ? absent_as
                                                                     : recorded_as[static_cast<std::size_t>(op.kind)];
    }
};

}  // namespace ycsbpy::engine
