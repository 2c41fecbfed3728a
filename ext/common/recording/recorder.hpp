// Records the latencies of one event loop or thread, in one histogram per kind and outcome.
//
// Use one recorder per loop or thread, not per client, because each histogram takes a quarter of a megabyte. Histograms
// are created when first needed. A recorder has no locks: only its owner may use it, or another thread while the owner
// is paused. If there is a queue of samples, each operation is also added to the queue.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "common/recording/hdr_counts.hpp"
#include "common/recording/samples.hpp"

namespace ycsbpy {

class LatencyRecorder {
  public:
    /// Create a latency recorder with a histogram for each operation type and outcome. It measures from each
    /// operation's actual start (service time). If `response` is true, it also measures from the scheduled start
    /// (response time). `samples` must outlive the recorder.
    LatencyRecorder(std::size_t kinds, std::size_t outcomes, bool response, LatencySampleQueue* samples = nullptr)
        : _kinds(kinds),
          _outcomes(outcomes),
          _response(response),
          _samples(samples),
          _histograms(kinds * outcomes * 2),
          _slots(kinds * outcomes) {}

    /// The length of the time slots of `take_slots`: about 34 ms, so that 64 of them cover two seconds.
    static constexpr std::uint64_t kSlotNs = std::uint64_t{1} << 25;

    /// Record one operation's latency. Times are nanoseconds on the same clock, with intended ≤ start ≤ end. Allocates
    /// memory only when a histogram is first used.
    ///
    /// Never blocks. If latencies are also exported to a CSV file, the caller must pause while the export queue is
    /// full.
    void record(std::size_t kind, std::size_t outcome, std::int64_t intended, std::int64_t start, std::int64_t end) {
        const std::size_t index = histogram_index(kind, outcome);
        histogram(index).record(elapsed(start, end));
        if (_response) {
            histogram(index + 1).record(elapsed(intended, end));
        }
        _slots[index / 2] |= std::uint64_t{1} << (static_cast<std::uint64_t>(end) / kSlotNs % 64);
        ++_recorded;
        if (_samples != nullptr) {
            buffer_sample(
                {intended, start, end, static_cast<std::uint16_t>(kind), static_cast<std::uint16_t>(outcome)});
        }
    }

    /// Record an operation that was scheduled but never sent. Its wait since the scheduled start counts as its response
    /// time, and no service time is recorded.
    void record_unsent_operation(std::size_t kind, std::int64_t intended, std::int64_t now) {
        histogram(histogram_index(kind, 0) + 1).record(elapsed(intended, now));
    }

    /// Pass the buffered per-operation samples to the queue of the CSV writer.
    void flush_samples() {
        if (_samples != nullptr) {
            _samples->put(std::exchange(_block, {}));
        }
    }

    /// Remove and return the latency histogram of one operation type and outcome; null if it is empty. `response`
    /// selects latencies measured from the scheduled start instead of the actual start.
    [[nodiscard]] std::unique_ptr<HdrCounts> take_histogram(std::size_t kind, std::size_t outcome,
                                                            bool response) noexcept {
        return std::move(_histograms[histogram_index(kind, outcome) + (response ? 1 : 0)]);
    }

    /// Remove and return the time slots in which an operation type has ended with an outcome. Bit n stands for the
    /// slots whose number on the clock is n modulo 64. They show gaps that lie within a second, or across its edges.
    [[nodiscard]] std::uint64_t take_slots(std::size_t kind, std::size_t outcome) noexcept {
        return std::exchange(_slots[histogram_index(kind, outcome) / 2], 0);
    }

    /// Swap all histograms with another recorder, which must have the same numbers of operation types and outcomes. The
    /// lifetime counter `operation_count()` is not swapped.
    void swap(LatencyRecorder& other) noexcept {
        _histograms.swap(other._histograms);
        _slots.swap(other._slots);
    }

    /// Merge another recorder's histograms into this one. Both must distinguish the same outcomes (success, failure and
    /// so on). Operation types that this recorder lacks are skipped.
    void add(const LatencyRecorder& other) {
        const std::size_t both = std::min(_histograms.size(), other._histograms.size());
        for (std::size_t index = 0; index < both; ++index) {
            if (other._histograms[index] != nullptr) {
                histogram(index).add(*other._histograms[index]);
                if (index % 2 == 0) {
                    _recorded += other._histograms[index]->total_count();
                }
            }
        }
        for (std::size_t index = 0; index < both / 2; ++index) {
            _slots[index] |= other._slots[index];
        }
    }

    [[nodiscard]] std::size_t operation_kind_count() const noexcept { return _kinds; }
    [[nodiscard]] std::uint64_t operation_count() const noexcept { return _recorded; }

  private:
    void buffer_sample(const Sample& sample) {
        if (_block.capacity() == 0) [[unlikely]] {
            _block.reserve(LatencySampleQueue::kSamplesPerBlock);
        }
        _block.push_back(sample);
        if (_block.size() == LatencySampleQueue::kSamplesPerBlock) [[unlikely]] {
            flush_samples();
        }
    }

    [[nodiscard]] std::size_t histogram_index(std::size_t kind, std::size_t outcome) const noexcept {
        return (kind * _outcomes + outcome) * 2;
    }

    [[nodiscard]] HdrCounts& histogram(std::size_t index) {
        std::unique_ptr<HdrCounts>& entry = _histograms[index];
        if (entry == nullptr) [[unlikely]] {
            entry = std::make_unique<HdrCounts>();
        }
        return *entry;
    }

    [[nodiscard]] static std::uint64_t elapsed(std::int64_t from, std::int64_t to) noexcept {
        return to > from ? static_cast<std::uint64_t>(to) - static_cast<std::uint64_t>(from) : 0;
    }

    std::size_t _kinds;
    std::size_t _outcomes;
    bool _response;
    std::uint64_t _recorded = 0;
    LatencySampleQueue* _samples;
    LatencySampleQueue::Block _block;
    std::vector<std::unique_ptr<HdrCounts>> _histograms;
    std::vector<std::uint64_t> _slots;  // a mask for each pair of histograms
};

}  // namespace ycsbpy
