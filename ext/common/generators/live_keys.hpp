// Tracks the records that exist during a run: a range of positions that inserts extend and deletes shorten.
//
// All threads of a run share one object. If several load generators share the run, each knows only the records that it
// has inserted itself. Definition: drawing.md, sections 4 and 6.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <iterator>
#include <vector>

#include "common/generators/acknowledged_counter.hpp"
#include "common/generators/integer_ranges.hpp"
#include "common/generators/shard_inserts.hpp"
#include "common/generators/workload_spec.hpp"

namespace ycsbpy {

class ExistingRecords {
  public:
    /// The records that currently exist, as the positions [front, limit). A position is a record's index in insertion
    /// order.
    struct Range {
        std::uint64_t front;
        std::uint64_t limit;
        [[nodiscard]] std::uint64_t size() const noexcept { return limit - front; }
    };

    explicit ExistingRecords(const WorkloadSpec& spec)
        : _insertstart(spec.insertstart),
          _loaded(spec.insertcount),
          _firstinsert(std::max(spec.recordcount, spec.firstinsert)),
          _insert_numbers(spec) {
        std::uint64_t skipped = 0;
        for (const auto& [start, stop] : spec.gaps) {
            _after_gaps.push_back({start - _insertstart - skipped, stop});
            skipped += stop - start;
        }
    }

    [[nodiscard]] Range live_index_range() const noexcept {
        const std::uint64_t front = _front.load(std::memory_order_acquire);  // read first, so it is at most the limit
        return {front, readable_range_end()};
    }

    [[nodiscard]] std::uint64_t readable_range_end() const noexcept {
        return _loaded + _inserts.completed_prefix_length();
    }

    /// The number of records from the load phase. They precede the records that the run inserts.
    [[nodiscard]] std::uint64_t loaded_record_count() const noexcept { return _loaded; }

    [[nodiscard]] std::uint64_t record_number_at(std::uint64_t position) {
        return position < _loaded ? loaded_record_number_at(position)
                                  : _firstinsert + _insert_numbers.to_global_insert_number(position - _loaded);
    }

    /// The oldest live record, which the next delete removes.
    [[nodiscard]] std::uint64_t oldest_live_record() {
        return record_number_at(_front.load(std::memory_order_acquire));
    }

    [[nodiscard]] bool has_failed_inserts() const noexcept { return _inserts.any_failed(); }
    [[nodiscard]] bool is_failed_insert(std::uint64_t position) const {
        return position >= _loaded && _inserts.has_insert_failed(position - _loaded);
    }

    /// Count an operation that accesses a record whose insert failed. Key selection normally avoids such records, but
    /// gives up after a limited number of random tries.
    void count_missing_record_access() noexcept {
        _missing_record_access_count.fetch_add(1, std::memory_order_relaxed);
    }
    [[nodiscard]] std::uint64_t missing_record_access_count() const noexcept {
        return _missing_record_access_count.load(std::memory_order_relaxed);
    }

    /// Return how many requests of any thread have called this before.
    [[nodiscard]] std::uint64_t count_request() noexcept { return _requests.fetch_add(1, std::memory_order_relaxed); }

    /// Allocate the record number for the next insert.
    [[nodiscard]] std::uint64_t allocate_record_to_insert() {
        return _firstinsert + _insert_numbers.to_global_insert_number(_inserts.next_insert_number());
    }

    /// Choose the oldest existing record for a delete operation, mark it as deleted, and return its number.
    ///
    /// If no records are left, change nothing and return the number of a nonexistent record.
    [[nodiscard]] std::uint64_t take_record_to_delete() {
        std::uint64_t front = _front.load(std::memory_order_acquire);
        while (front < readable_range_end()) {
            if (_front.compare_exchange_weak(front, front + 1, std::memory_order_acq_rel)) {
                break;
            }
        }
        return record_number_at(front);
    }

    /// Report the result of the insert of `record`. Ignores records that this run did not insert.
    void report_insert_result(std::uint64_t record, bool ok) {
        if (record >= _firstinsert) {
            _inserts.mark_completed(_insert_numbers.local_insert_number(record - _firstinsert), ok);
        }
    }

    [[nodiscard]] std::uint64_t issued_insert_count() const noexcept { return _inserts.issued_insert_count(); }

    // The inserts of this load generator are counted from 0, in the order in which they are issued.

    /// The sequence number of the run's first unfinished insert. All earlier inserts have succeeded or failed.
    [[nodiscard]] std::uint64_t first_unfinished_insert_number() const noexcept {
        return _inserts.completed_prefix_length();
    }

    /// Return the sequence numbers of the run's failed inserts within [start, stop), as ranges.
    [[nodiscard]] IntegerRanges failed_insert_ranges(std::uint64_t start, std::uint64_t stop) const {
        return _inserts.failed_ranges(start, stop);
    }

    /// Convert the insert sequence numbers [start, stop) to ranges of the record numbers that they write.
    ///
    /// Sequence number 0 is this process's first insert. The conversion also works for future inserts.
    [[nodiscard]] IntegerRanges records_written_by_inserts(std::uint64_t start, std::uint64_t stop) {
        IntegerRanges records;
        while (start < stop) {
            const std::uint64_t record = _firstinsert + _insert_numbers.to_global_insert_number(start);
            const std::uint64_t count = std::min(stop - start, _insert_numbers.keys_left_in_assigned_range(start));
            append_range(records, record, record + count);
            start += count;
        }
        return records;
    }

  private:
    /// The first record after a gap in the record numbers. Key selection uses these entries to skip missing records.
    ///
    /// `position` is the record's index among the existing records. For example, if records 0 to 9 exist and 10 to 19
    /// are missing, `record` is 20 and `position` is 10.
    struct FirstRecordAfterGap {
        std::uint64_t position;
        std::uint64_t record;
    };

    [[nodiscard]] std::uint64_t loaded_record_number_at(std::uint64_t position) const noexcept {
        if (_after_gaps.empty() || position < _after_gaps.front().position) [[likely]] {
            return _insertstart + position;
        }
        const FirstRecordAfterGap& last =
            *std::prev(std::ranges::upper_bound(_after_gaps, position, {}, &FirstRecordAfterGap::position));
        return last.record + (position - last.position);
    }

    std::uint64_t _insertstart;
    std::uint64_t _loaded;
    std::uint64_t _firstinsert;
    std::vector<FirstRecordAfterGap> _after_gaps;
    alignas(64) std::atomic<std::uint64_t> _front{0};
    std::atomic<std::uint64_t> _missing_record_access_count{0};
    std::atomic<std::uint64_t> _requests{0};
    InsertCompletionTracker _inserts;
    InsertKeyPartitioner _insert_numbers;
};

}  // namespace ycsbpy
