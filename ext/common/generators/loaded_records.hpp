// Tracks how many records a load has written, so that an interrupted load can continue.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/generators/acknowledged_counter.hpp"
#include "common/generators/workload_spec.hpp"

namespace ycsbpy {

/// Tracks which of this process's inserts have finished during a load. All methods are thread-safe.
class LoadProgressTracker {
  public:
    explicit LoadProgressTracker(const WorkloadSpec& spec)
        : _shard(spec.shard), _shards(spec.shards), _batch(spec.batchsize) {}

    /// Record whether an insert of the load succeeded. `number` is the record number minus `insertstart`.
    void report_insert_result(std::uint64_t number, bool ok) {
        const std::uint64_t local = (number / _batch - _shard) / _shards * _batch + number % _batch;
        if (!ok) {
            std::uint64_t first = _first_failed.load(std::memory_order_relaxed);
            while (local < first && !_first_failed.compare_exchange_weak(first, local)) {
            }
        }
        _written.mark_completed(local, ok);
    }

    /// The number of records written, up to the first failed or pending insert.
    [[nodiscard]] std::uint64_t loaded_record_count() const noexcept {
        const std::uint64_t written =
            _written.completed_prefix_length();  // first, because a failure is stored before the prefix passes it
        return std::min(written, _first_failed.load());
    }

    /// The sequence number of the load's first unfinished insert. All earlier inserts have succeeded or failed.
    [[nodiscard]] std::uint64_t first_unfinished_insert_number() const noexcept {
        return _written.completed_prefix_length();
    }

    /// Return the sequence numbers of the load's failed inserts within [start, stop), as ranges. Each load generator
    /// numbers its inserts from 0.
    [[nodiscard]] IntegerRanges failed_insert_ranges(std::uint64_t start, std::uint64_t stop) const {
        return _written.failed_ranges(start, stop);
    }

  private:
    const std::uint64_t _shard;
    const std::uint64_t _shards;
    const std::uint64_t _batch;
    InsertCompletionTracker _written{~std::uint64_t{0}};
    std::atomic<std::uint64_t> _first_failed{~std::uint64_t{0}};
};

}  // namespace ycsbpy
