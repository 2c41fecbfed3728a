// Tracks the records that exist during a run: a range of positions that inserts extend and deletes shorten.
//
// All threads of a run share one object. If several load generators share the run, each knows only the records that it
// has inserted itself. Definition: drawing.md, sections 4 and 6.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "generators/acknowledged_counter.hpp"
#include "generators/shard_inserts.hpp"
#include "generators/workload_spec.hpp"

namespace ycsbpy {

class LiveKeys {
  public:
    /// Positions front ≤ p < limit are live.
    struct Range {
        std::uint64_t front;
        std::uint64_t limit;
        [[nodiscard]] std::uint64_t size() const noexcept { return limit - front; }
    };

    explicit LiveKeys(const WorkloadSpec& spec)
        : _insertstart(spec.insertstart),
          _loaded(spec.insertcount),
          _firstinsert(std::max(spec.recordcount, spec.firstinsert)),
          _numbers(spec) {}

    [[nodiscard]] Range range() const noexcept {
        const std::uint64_t front = _front.load(std::memory_order_acquire);  // first: never exceeds a later limit
        return {front, limit()};
    }

    [[nodiscard]] std::uint64_t limit() const noexcept { return _loaded + _inserts.prefix(); }

    /// Number of loaded records. Positions from this one on were inserted by the run.
    [[nodiscard]] std::uint64_t loaded() const noexcept { return _loaded; }

    [[nodiscard]] std::uint64_t record_at(std::uint64_t position) {
        return position < _loaded ? _insertstart + position : _firstinsert + _numbers.overall(position - _loaded);
    }

    /// The record that the next delete gets.
    [[nodiscard]] std::uint64_t oldest() { return record_at(_front.load(std::memory_order_acquire)); }

    [[nodiscard]] bool any_holes() const noexcept { return _inserts.any_failed(); }
    [[nodiscard]] bool is_hole(std::uint64_t position) const {
        return position >= _loaded && _inserts.failed(position - _loaded);
    }

    /// The record for the next insert.
    [[nodiscard]] std::uint64_t take_insert() { return _firstinsert + _numbers.overall(_inserts.issue()); }

    /// The record for the next delete: the oldest live record, which is removed from the range. If there is none,
    /// returns the next record to be inserted and leaves the range unchanged.
    [[nodiscard]] std::uint64_t take_delete() {
        std::uint64_t front = _front.load(std::memory_order_acquire);
        while (front < limit()) {
            if (_front.compare_exchange_weak(front, front + 1, std::memory_order_acq_rel)) {
                break;
            }
        }
        return record_at(front);
    }

    /// Report the result of the insert of `record`. Ignores records that this run did not insert.
    void acknowledge(std::uint64_t record, bool ok) {
        if (record >= _firstinsert) {
            _inserts.settle(_numbers.own(record - _firstinsert), ok);
        }
    }

    [[nodiscard]] std::uint64_t inserted() const noexcept { return _inserts.issued(); }

  private:
    std::uint64_t _insertstart;
    std::uint64_t _loaded;
    std::uint64_t _firstinsert;
    alignas(64) std::atomic<std::uint64_t> _front{0};
    AcknowledgedCounter _inserts;
    ShardInserts _numbers;
};

}  // namespace ycsbpy
