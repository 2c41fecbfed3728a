// Numbers the inserts of a run that several load generators share. Definition: drawing.md, section 6.
//
// Each load generator runs one shard of the operations. The shards must insert different records, and together leave
// no number out, but they cannot talk to each other. Each shard therefore draws the kinds of the operations of all
// shards, which is cheap, and counts the inserts. It does this for a block of operations at a time, and keeps two
// numbers for each block.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include "common/generators/mix.hpp"
#include "common/generators/rng.hpp"
#include "common/generators/workload_spec.hpp"

namespace ycsbpy {

/// Numbers the inserts of a run that is split over several processes (shards), so that no two insert the same record.
/// It converts between a "local" number, which counts one shard's inserts, and a "global" number, which counts those of
/// all shards. Both start at 0. All methods are thread-safe.
class InsertKeyPartitioner {
  public:
    static constexpr std::uint64_t kOtherShard = ~std::uint64_t{0};

    explicit InsertKeyPartitioner(const WorkloadSpec& spec)
        : _shards(spec.proportions[std::to_underlying(OpKind::insert)] > 0 ? spec.shards : 1),
          _shard(spec.shard),
          _batch(spec.batchsize),
          _rows(spec.operationcount),
          _inserts(OperationMix(spec.proportions).probability_interval_of(OpKind::insert)),
          _run(spec.seed, PhaseKind::run) {}

    /// Convert an insert's index within this process to its index among the inserts of all processes.
    [[nodiscard]] std::uint64_t to_global_insert_number(std::uint64_t local) {
        if (_shards == 1) [[likely]] {
            return local;
        }
        if (local >= _counted.load(std::memory_order_acquire)) {
            assign_key_ranges_up_to(local);
        }
        const AssignedKeyRange& block = assigned_key_range_at(
            find_last_key_range_where([local](const AssignedKeyRange& each) { return each.local <= local; }));
        return block.global_number + (local - block.local);
    }

    /// Return how many records with consecutive numbers this process inserts, starting at its insert with index
    /// `local`. For example, the result is 2 for the records 7, 8, 12.
    ///
    /// Call `to_global_insert_number(local)` first, because records are assigned to inserts on demand.
    [[nodiscard]] std::uint64_t keys_left_in_assigned_range(std::uint64_t local) {
        if (_shards == 1) {
            return ~std::uint64_t{0};
        }
        const std::lock_guard lock(_mutex);
        const std::size_t next =
            find_last_key_range_where([local](const AssignedKeyRange& each) { return each.local <= local; }) + 1;
        return (next == _blocks.load() ? _counted.load() : assigned_key_range_at(next).local) - local;
    }

    /// Convert an index among the inserts of all processes to an index among this process's inserts. Returns
    /// `kOtherShard` if the insert belongs to another process, or has not been assigned to a process yet.
    [[nodiscard]] std::uint64_t local_insert_number(std::uint64_t global_number) const noexcept {
        if (_shards == 1) [[likely]] {
            return global_number;
        }
        const std::uint64_t counted = _counted.load(std::memory_order_acquire);
        if (counted == 0 || global_number < assigned_key_range_at(0).global_number) {
            return kOtherShard;
        }
        const std::size_t index = find_last_key_range_where(
            [global_number](const AssignedKeyRange& each) { return each.global_number <= global_number; });
        const std::uint64_t local =
            assigned_key_range_at(index).local + (global_number - assigned_key_range_at(index).global_number);
        const bool is_last = index + 1 == _blocks.load(std::memory_order_acquire);
        return local < (is_last ? counted : assigned_key_range_at(index + 1).local) ? local : kOtherShard;
    }

  private:
    /// An entry of the table that maps this process's inserts to their positions among the inserts of all processes.
    /// For example, {10, 40} means that its 10th insert is the 40th overall, its 11th the 41st, and so on.
    struct AssignedKeyRange {
        std::uint64_t local;
        std::uint64_t global_number;
    };

    static constexpr std::uint64_t kBlockOperationsPerShard = 512;  ///< operations per shard in a block
    /// The initial capacity of the table that lists which records this process inserts. The table grows in chunks, each
    /// twice as large as the last.
    static constexpr std::size_t kFirstChunkEntries = 64;

    /// Assign records to this process's first `local + 1` inserts. No two processes get the same record.
    void assign_key_ranges_up_to(std::uint64_t local) {
        const std::lock_guard lock(_mutex);
        while (_counted.load(std::memory_order_relaxed) <= local) {
            assign_next_key_range();
        }
    }

    void assign_next_key_range() {
        std::uint64_t end = _next + kBlockOperationsPerShard * _shards;
        const std::uint64_t operations = _rows / _batch + (_rows % _batch != 0 ? 1 : 0);
        if (_next < operations) {
            end = std::min(end, operations);  // so that a complete run leaves no number out
        }
        std::uint64_t before = 0;  // inserts of the shards before this one
        std::uint64_t local = 0;
        std::uint64_t all = 0;
        std::uint64_t shard = _next % _shards;
        bool inserts = false;
        for (std::uint64_t next = _next; next < end; ++next) {
            inserts = _inserts.has(_run.stream(next * _batch).next());
            before += inserts & (shard < _shard);
            local += inserts & (shard == _shard);
            all += inserts;
            shard = shard + 1 == _shards ? 0 : shard + 1;
        }
        _next = end;
        before *= _batch;
        local *= _batch;
        all *= _batch;
        if (inserts && end == operations) {  // the last operation can have fewer rows
            const std::uint64_t last = (end - 1) % _shards;
            const std::uint64_t missing = operations * _batch - _rows;
            before -= last < _shard ? missing : 0;
            local -= last == _shard ? missing : 0;
            all -= missing;
        }
        const std::uint64_t counted = _counted.load(std::memory_order_relaxed);
        if (local != 0) {
            append({counted, _global_count + before});
        }
        _global_count += all;
        _counted.store(counted + local, std::memory_order_release);
    }

    // The blocks are in chunks that never move, so that other threads can read them while blocks are added.

    void append(AssignedKeyRange block) {
        const std::size_t index = _blocks.load(std::memory_order_relaxed);
        const std::size_t chunk = memory_chunk_containing(index);
        if (_chunks[chunk] == nullptr) {
            _chunks[chunk] = std::make_unique<AssignedKeyRange[]>(kFirstChunkEntries << chunk);
        }
        _chunks[chunk][index - total_capacity_before_chunk(chunk)] = block;
        _blocks.store(index + 1, std::memory_order_release);
    }

    /// Binary-search the ranges of records that this process inserts, and return the index of the last range that
    /// satisfies `is_before`. The first range must satisfy it.
    ///
    /// The search starts at the end, because most lookups are for recent inserts.
    template <class IsBefore>
    [[nodiscard]] std::size_t find_last_key_range_where(IsBefore&& is_before) const noexcept {
        std::size_t high = _blocks.load(std::memory_order_acquire);
        std::size_t low = high - 1;
        for (std::size_t step = 1; !is_before(assigned_key_range_at(low)); step *= 2) {
            high = low;
            low -= std::min(low, step);
        }
        while (high - low > 1) {
            const std::size_t middle = low + (high - low) / 2;
            (is_before(assigned_key_range_at(middle)) ? low : high) = middle;
        }
        return low;
    }

    [[nodiscard]] const AssignedKeyRange& assigned_key_range_at(std::size_t index) const noexcept {
        const std::size_t chunk = memory_chunk_containing(index);
        return _chunks[chunk][index - total_capacity_before_chunk(chunk)];
    }
    [[nodiscard]] static constexpr std::size_t memory_chunk_containing(std::size_t index) noexcept {
        return static_cast<std::size_t>(std::bit_width(index / kFirstChunkEntries + 1)) - 1;
    }
    [[nodiscard]] static constexpr std::size_t total_capacity_before_chunk(std::size_t chunk) noexcept {
        return kFirstChunkEntries * ((std::size_t{1} << chunk) - 1);
    }

    const std::uint64_t _shards;
    const std::uint64_t _shard;
    const std::uint64_t _batch;
    const std::uint64_t _rows;  ///< rows of the whole run; 0: it has no planned end
    const OperationMix::Interval _inserts;
    const RngFactory _run;
    std::array<std::unique_ptr<AssignedKeyRange[]>, 56> _chunks;
    std::atomic<std::size_t> _blocks{0};
    std::atomic<std::uint64_t> _counted{0};  ///< inserts of this shard in the blocks
    std::mutex _mutex;                       ///< for counting further blocks
    std::uint64_t _next = 0;                 ///< the first operation that has not been counted
    std::uint64_t _global_count = 0;         ///< inserts of all shards before `_next`
};

}  // namespace ycsbpy
