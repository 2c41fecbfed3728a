// Gives a load its records in the order of their keys, in bounded memory.
//
// The key ranges come in passes. Each pass hashes all record numbers, and keeps and sorts those of its ranges. A thread
// prepares the next pass while the load writes the current one.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <iterator>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <utility>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "common/ingest/key_positions.hpp"

namespace ycsbpy::ingest {

/// The records of ascending key ranges, as one list. All methods are thread-safe.
class SortedRecords {
  public:
    /// The first position and the excluded last one of each range in a pass.
    using Pass = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

    /// Start the first pass. `source` is copied, and its load progress tells which records are no longer needed.
    SortedRecords(const OperationSource& source, std::vector<Pass> passes)
        : _source(source), _passes(std::move(passes)) {
        start_next_pass();
    }
    SortedRecords(const SortedRecords&) = delete;
    SortedRecords& operator=(const SortedRecords&) = delete;
    ~SortedRecords() { cancel(); }

    /// End the pass that is being prepared. Its records will be missing.
    void cancel() noexcept { _is_cancelled = true; }

    /// Wait until the first pass is ready, or is cancelled.
    void wait_for_first_pass() {
        const std::lock_guard lock(_mutex);
        if (_range_sizes.empty() && _next_pass.valid()) {
            take_next_pass();
        }
    }

    /// Return the record that insert `number` of the load writes. That insert must not have finished.
    [[nodiscard]] std::uint64_t record(std::uint64_t number) {
        const std::lock_guard lock(_mutex);
        while (number >= _record_count && _next_pass.valid()) {
            take_next_pass();
        }
        if (number >= _record_count || number < _ranges.front().first_number) {
            throw std::out_of_range("the key ranges have fewer records than the stored progress says");
        }
        const auto& range = *std::prev(std::ranges::upper_bound(_ranges, number, {}, &SortedRange::first_number));
        return range.records[number - range.first_number];
    }

    /// The number of records in each range of the passes that the load has begun.
    [[nodiscard]] std::vector<std::uint64_t> range_sizes() {
        const std::lock_guard lock(_mutex);
        return _range_sizes;
    }

  private:
    static constexpr std::uint64_t kRecordsBetweenCancelChecks = 1 << 22;

    struct SortedRange {
        std::uint64_t first_number;  ///< the insert that writes its first record
        std::vector<std::uint64_t> records;
    };

    void start_next_pass() {
        if (_started_passes < _passes.size()) {
            const Pass& pass = _passes[_started_passes++];
            _next_pass = std::async(std::launch::async, [this, &pass] { return find_and_sort(pass); });
        }
    }

    void take_next_pass() {
        const std::uint64_t finished = _source.load_progress().first_unfinished_insert_number();
        while (!_ranges.empty() && _ranges.front().first_number + _ranges.front().records.size() < finished) {
            _ranges.pop_front();
        }
        for (RecordsInRange& range : _next_pass.get()) {
            _range_sizes.push_back(range.records.size());
            _ranges.push_back({_record_count, std::move(range.records)});
            _record_count += _range_sizes.back();
        }
        start_next_pass();
    }

    [[nodiscard]] std::vector<RecordsInRange> find_and_sort(const Pass& pass) const {
        std::vector<RecordsInRange> ranges;
        std::vector<RecordsInRange*> pointers;
        ranges.reserve(pass.size());
        for (const auto& [start, end] : pass) {
            pointers.push_back(&ranges.emplace_back(RecordsInRange{start, end, {}}));
        }
        const std::uint64_t count = _source.spec().recordcount;
        for (std::uint64_t first = 0; first < count && !_is_cancelled; first += kRecordsBetweenCancelChecks) {
            collect_records(_source, pointers, first, std::min(count, first + kRecordsBetweenCancelChecks));
        }
        for (RecordsInRange& range : ranges) {
            if (_is_cancelled) {
                return {};
            }
            sort_keeping_size(range.records);
        }
        return ranges;
    }

    /// A load counts on one insert for each record, but a batch must not have a key twice. So the records that lose a
    /// collision of hashes are replaced by repeating the range's first ones at its end.
    void sort_keeping_size(std::vector<std::uint64_t>& records) const {
        const std::size_t size = records.size();
        sort_by_key(_source, records);
        for (std::size_t i = 0; records.size() < size; ++i) {
            records.push_back(records[i]);
        }
        records.shrink_to_fit();
    }

    OperationSource _source;
    const std::vector<Pass> _passes;
    std::atomic<bool> _is_cancelled = false;
    std::mutex _mutex;
    std::size_t _started_passes = 0;
    std::uint64_t _record_count = 0;
    std::vector<std::uint64_t> _range_sizes;
    std::deque<SortedRange> _ranges;
    std::future<std::vector<RecordsInRange>> _next_pass;  // last, because its destructor waits for the thread
};

/// Let `source`, and the copies that are made of it from now on, load the records in this order.
inline void load_in_order(OperationSource& source, std::shared_ptr<SortedRecords> records) {
    source.set_load_order([records = std::move(records)](std::uint64_t number) { return records->record(number); });
}

}  // namespace ycsbpy::ingest
