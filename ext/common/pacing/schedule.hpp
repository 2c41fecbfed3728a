// When each operation of a phase is due.
//
// The planned rate is constant, or changes linearly in stages. Its integral is the number of operations that are
// planned until a moment. With uniform arrivals, operation i is due when i operations are planned.
//
// Poisson arrivals are drawn from the seed and the second: a second has a Poisson number of operations, at independent
// uniform positions among the planned ones. So the due time of operation i is the same in every thread and on every
// machine. To find it quickly, the operations of a second are divided between its halves, and so on, until a part has
// few. (The number in the first half is binomial: the number of ones among random bits.) See generators/drawing.md.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <stdexcept>
#include <utility>
#include <vector>

#include "common/generators/rng.hpp"
#include "common/pacing/poisson.hpp"

namespace ycsbpy::pacing {

inline constexpr std::int64_t kSecond = 1'000'000'000;
/// The due time that means "never", for operations beyond the end of the schedule.
inline constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max() / 2;
/// The delay after its scheduled start beyond which an operation counts as late. It is large enough to ignore ordinary
/// OS scheduling jitter.
inline constexpr std::int64_t kStartDelayToleranceNs = 10'000'000;

/// The policy for operations that have missed their scheduled start.
enum class CatchUp : std::uint8_t {
    burst = 0,  ///< they begin at once
    paced = 1,  ///< they follow the schedule at twice its rate
    none = 2,   ///< they are dropped
};

/// A part of a phase in which the rate changes linearly. Rates are in operations per second.
struct RateStage {
    double seconds = 0;
    double from = 0;
    double to = 0;
};

/// Computes each operation's scheduled start, in nanoseconds since the start of the phase. Not thread-safe, because
/// lookups update an internal cache.
class Schedule {
  public:
    Schedule() = default;

    /// Create a schedule with a constant rate: operation n is due after n * numerator / denominator nanoseconds.
    Schedule(std::uint64_t numerator, std::uint64_t denominator) : _numerator(numerator), _denominator(denominator) {
        if (numerator == 0 || denominator == 0) {
            throw std::invalid_argument("a period has to be positive");
        }
        const double rate = static_cast<double>(denominator) / static_cast<double>(numerator) * 1e9;
        _segments.push_back({0, std::numeric_limits<double>::infinity(), 0, rate, 0});
        _seconds = std::numeric_limits<std::int64_t>::max();
    }

    /// Create a schedule whose rate changes in linear stages. Throws std::invalid_argument if a stage is invalid or if
    /// no operations are planned.
    explicit Schedule(const std::vector<RateStage>& stages) : _has_fixed_period(false) {
        double at = 0;
        for (const RateStage& stage : stages) {
            if (!(stage.seconds >= 0 && stage.from >= 0 && stage.to >= 0 && at + stage.seconds < 1e9)) {
                throw std::invalid_argument(
                    "a stage has no negative time or rate, and all of them take less than 1e9 s");
            }
            if (stage.seconds > 0) {
                const double slope = (stage.to - stage.from) / stage.seconds;
                _segments.push_back({at, at + stage.seconds, _planned, stage.from, slope});
                at += stage.seconds;
                _planned += stage.seconds * (stage.from + stage.to) / 2;
            }
        }
        if (!(_planned > 0)) {
            throw std::invalid_argument("the stages plan no operations");
        }
        _end_ns = seconds_to_ns(at);
        _seconds = static_cast<std::int64_t>(std::ceil(at));
    }

    /// Schedule operations as a Poisson process instead of at even intervals.
    void use_poisson_arrivals(std::uint64_t seed) {
        _has_fixed_period = false;
        _is_poisson = true;
        _seed = mix64(seed ^ mix64(kArrivalsRngStream * kGoldenGamma));
    }

    [[nodiscard]] std::int64_t due_ns(std::uint64_t operation_number) {
        if (_has_fixed_period) [[likely]] {
            const Uint128 offset = static_cast<Uint128>(operation_number) * _numerator / _denominator;
            return static_cast<std::int64_t>(std::min<Uint128>(offset, kNever));
        }
        return _is_poisson ? poisson_due_ns(operation_number) : uniform_due_ns(operation_number);
    }

    /// Count the operations that are scheduled within the first `offset_ns` of the phase.
    [[nodiscard]] std::uint64_t count_operations_due_before(std::int64_t offset_ns) {
        if (offset_ns <= 0) {
            return 0;
        }
        if (_is_poisson) {
            return count_poisson_arrivals_before(offset_ns);
        }
        if (_has_fixed_period) {
            const Uint128 last = static_cast<Uint128>(offset_ns) * _denominator - 1;
            return static_cast<std::uint64_t>(last / _numerator) + 1;
        }
        auto count =
            static_cast<std::uint64_t>(std::ceil(planned_operation_count_at(static_cast<double>(offset_ns) / 1e9)));
        while (count > 0 && uniform_due_ns(count - 1) >= offset_ns) {
            --count;
        }
        while (uniform_due_ns(count) < offset_ns) {
            ++count;
        }
        return count;
    }

    /// The nanoseconds between the scheduled starts of an operation and the previous one.
    ///
    /// Call `due_ns` for the same operation just before this method, which reuses the times that `due_ns` caches.
    [[nodiscard]] std::int64_t interarrival_ns(std::uint64_t operation_number) {
        if (operation_number == 0) {
            return 0;
        }
        if (!_is_poisson) {
            return due_ns(operation_number) - due_ns(operation_number - 1);
        }
        const std::size_t position = operation_number - _first;
        return position < _due.size() ? _due[position] - (position == 0 ? _slice_begin_ns : _due[position - 1]) : 0;
    }

    /// The planned rate at a moment, in operations per second; 0 after the last stage.
    [[nodiscard]] double rate_at(std::int64_t offset_ns) const {
        const double at = static_cast<double>(std::max<std::int64_t>(offset_ns, 0)) / 1e9;
        const RateSegment& segment = _segments[rate_segment_index_at(at)];
        return at < segment.end ? segment.rate + segment.slope * (at - segment.begin) : 0;
    }

    /// The time at which the schedule ends, relative to its start. A constant rate never ends, and gives `kNever`.
    [[nodiscard]] std::int64_t end_ns() const noexcept { return _end_ns; }

  private:
    static constexpr std::uint64_t kMaxUnsplitOperations =
        24;  ///< a part of a second with more operations is split in half
    /// A constant that is mixed into the seed for Poisson arrival times. The seeds for keys and values use 1 to 3, so
    /// an operation's timing is independent of its content.
    static constexpr std::uint64_t kArrivalsRngStream = 4;

    /// A time interval, in seconds, during which the target rate changes linearly. `planned` is the number of
    /// operations scheduled before the interval.
    struct RateSegment {
        double begin;
        double end;
        double planned;
        double rate;
        double slope;
    };

    [[nodiscard]] static std::int64_t seconds_to_ns(double seconds) noexcept {
        return static_cast<std::int64_t>(seconds * 1e9 + 0.5);
    }

    [[nodiscard]] std::size_t rate_segment_index_at(double at) const noexcept {
        const auto next = std::ranges::upper_bound(_segments.begin() + 1, _segments.end(), at, {}, &RateSegment::begin);
        return static_cast<std::size_t>(next - _segments.begin()) - 1;
    }

    /// The number of operations that the target rate calls for in the first `at` seconds.
    [[nodiscard]] double planned_operation_count_at(double at) const noexcept {
        const RateSegment& segment = _segments[rate_segment_index_at(at)];
        const double elapsed = std::min(at, segment.end) - segment.begin;
        return segment.planned + elapsed * (segment.rate + segment.slope * elapsed / 2);
    }

    /// Return the time at which the schedule reaches a total of `planned` operations, relative to its start. For
    /// example, 50 operations at 100 per second give half a second.
    ///
    /// If the time falls on the start of a pause (a stage with rate 0), return the end of the pause.
    [[nodiscard]] std::int64_t ns_to_reach_operation_count(double planned) const noexcept {
        const RateSegment& segment =
            *(std::ranges::upper_bound(_segments.begin() + 1, _segments.end(), planned, {}, &RateSegment::planned) - 1);
        const double count = planned - segment.planned;
        if (count <= 0) {
            return seconds_to_ns(segment.begin);
        }
        const double rate = segment.rate;
        const double elapsed =
            segment.slope == 0 ? count / rate
                               : 2 * count / (rate + std::sqrt(std::max(0.0, rate * rate + 2 * segment.slope * count)));
        return seconds_to_ns(std::min(segment.begin + elapsed, segment.end));
    }

    [[nodiscard]] std::int64_t uniform_due_ns(std::uint64_t operation_number) const noexcept {
        const auto planned = static_cast<double>(operation_number);
        return planned < _planned ? ns_to_reach_operation_count(planned) : kNever;
    }

    // ---- Poisson arrivals

    /// A time interval in a Poisson schedule, and the operations that start in it.
    ///
    /// The intervals form a binary tree: the root spans one second, and each child is half of its parent. The tree lets
    /// a lookup skip most operations. `id` is the node's number, with 1 for the root.
    struct ArrivalSlice {
        std::uint64_t first;  ///< number of its first operation
        std::uint64_t count;
        std::uint64_t id = 1;
        double begin = 0;  ///< its start, as a fraction of the second's planned operations
        double size = 1;

        [[nodiscard]] double middle() const noexcept { return begin + size / 2; }
    };

    [[nodiscard]] std::int64_t poisson_due_ns(std::uint64_t operation_number) {
        if (operation_number - _first >= _due.size() && !fill_poisson_arrival_cache(operation_number)) {
            return kNever;
        }
        return _due[operation_number - _first];
    }

    /// Cache the Poisson arrival times of an operation and its neighbours. Returns false if the operation is beyond the
    /// end of the schedule.
    [[nodiscard]] bool fill_poisson_arrival_cache(std::uint64_t operation_number) {
        if (operation_number < _first || operation_number >= _second_end) {
            while (_before_second.back() <= operation_number) {
                if (!try_extend_by_one_second()) {
                    return false;
                }
            }
            const auto behind = std::upper_bound(_before_second.begin(), _before_second.end(), operation_number);
            seek_to_elapsed_second(behind - _before_second.begin() - 1);
            _later_slices.assign(1, arrivals_in_current_second());
        }
        while (_later_slices.back().first + _later_slices.back().count <= operation_number) {
            _later_slices.pop_back();
        }
        ArrivalSlice part = _later_slices.back();
        _later_slices.pop_back();
        while (part.count > kMaxUnsplitOperations) {
            const auto [left, right] = halve_time_slice(part);
            if (operation_number < right.first) {
                _later_slices.push_back(right);
                part = left;
            } else {
                part = right;
            }
        }
        _due = sample_arrivals(part);
        _first = part.first;
        _slice_begin_ns = interpolate_start_time_ns(part.begin);
        return true;
    }

    [[nodiscard]] std::uint64_t count_poisson_arrivals_before(std::int64_t offset_ns) {
        const std::int64_t second = std::min(offset_ns / kSecond, _seconds);
        while (static_cast<std::int64_t>(_before_second.size()) <= second + 1 && try_extend_by_one_second()) {
        }
        if (second == _seconds) {
            return _before_second.back();
        }
        Schedule other(*this);  // keeps the current part of this one
        other.seek_to_elapsed_second(second);
        ArrivalSlice part = other.arrivals_in_current_second();
        while (part.count > kMaxUnsplitOperations) {
            const auto [left, right] = other.halve_time_slice(part);
            part = offset_ns <= other.interpolate_start_time_ns(part.middle()) ? left : right;
        }
        const std::vector<std::int64_t> due = other.sample_arrivals(part);
        return part.first +
               static_cast<std::uint64_t>(std::lower_bound(due.begin(), due.end(), offset_ns) - due.begin());
    }

    /// Sample how many Poisson arrivals fall in the next second. Returns false if the schedule has ended.
    [[nodiscard]] bool try_extend_by_one_second() {
        const auto second = static_cast<std::int64_t>(_before_second.size()) - 1;
        if (second >= _seconds) {
            return false;
        }
        const double planned = planned_operation_count_at(static_cast<double>(second) + 1) -
                               planned_operation_count_at(static_cast<double>(second));
        SplitMix64 random = rng_for_time_slice(second, 0);
        _before_second.push_back(_before_second.back() + sample_poisson(planned, random));
        return true;
    }

    void seek_to_elapsed_second(std::int64_t second) {
        _second = second;
        _second_begin = planned_operation_count_at(static_cast<double>(second));
        _second_size = planned_operation_count_at(static_cast<double>(second) + 1) - _second_begin;
        _second_end = _before_second[static_cast<std::size_t>(second) + 1];
    }

    [[nodiscard]] ArrivalSlice arrivals_in_current_second() const {
        const std::uint64_t first = _before_second[static_cast<std::size_t>(_second)];
        return {first, _second_end - first};
    }

    [[nodiscard]] std::pair<ArrivalSlice, ArrivalSlice> halve_time_slice(const ArrivalSlice& part) const noexcept {
        SplitMix64 random = rng_for_time_slice(_second, part.id);
        std::uint64_t left = 0;
        std::uint64_t bits = part.count;
        for (; bits >= 64; bits -= 64) {
            left += count_set_bits(random.next());
        }
        left += bits == 0 ? 0 : count_set_bits(random.next() >> (64 - bits));
        const double size = part.size / 2;
        return {{part.first, left, 2 * part.id, part.begin, size},
                {part.first + left, part.count - left, 2 * part.id + 1, part.middle(), size}};
    }

    /// Generate the sorted Poisson arrival times within one time slice.
    [[nodiscard]] std::vector<std::int64_t> sample_arrivals(const ArrivalSlice& part) const {
        SplitMix64 random = rng_for_time_slice(_second, part.id);
        std::vector<std::int64_t> due(part.count);
        for (std::int64_t& each : due) {
            each = interpolate_start_time_ns(part.begin + to_unit_interval(random.next()) * part.size);
        }
        std::sort(due.begin(), due.end());
        return due;
    }

    /// Convert a random fraction (0 to 1) to an operation's start time, in nanoseconds since the start of the phase.
    ///
    /// Poisson arrivals are generated one second at a time, and the result lies within that second. At a constant rate,
    /// 0.5 gives its middle. At a rising rate, 0.5 gives a later time, because more operations start near the end.
    [[nodiscard]] std::int64_t interpolate_start_time_ns(double fraction_of_operations) const noexcept {
        const std::int64_t earliest = _second * kSecond;  // rounding must not move it to another second
        return std::clamp(ns_to_reach_operation_count(_second_begin + fraction_of_operations * _second_size), earliest,
                          earliest + kSecond - 1);
    }

    [[nodiscard]] SplitMix64 rng_for_time_slice(std::int64_t second, std::uint64_t id) const noexcept {
        return {mix64(_seed + ((static_cast<std::uint64_t>(second) << 32) + id) * kGoldenGamma), kGoldenGamma};
    }

    std::uint64_t _numerator = 1;
    std::uint64_t _denominator = 1;
    bool _has_fixed_period = true;  ///< a constant rate with uniform arrivals, computed with integers
    bool _is_poisson = false;
    std::vector<RateSegment> _segments;
    double _planned = 0;            ///< operations planned by all stages
    std::int64_t _end_ns = kNever;  ///< end of the last stage
    std::int64_t _seconds = 0;      ///< number of seconds that have operations

    std::uint64_t _seed = 0;
    std::vector<std::uint64_t> _before_second{0};  ///< operations before each second, as far as they were counted
    std::int64_t _second = 0;                      ///< the current second
    double _second_begin = 0;                      ///< operations planned before the current second
    double _second_size = 0;                       ///< operations planned in the current second
    std::uint64_t _second_end = 0;                 ///< number of the first operation after the current second
    std::vector<ArrivalSlice> _later_slices;       ///< stack of the later parts of the current second
    std::uint64_t _first = 0;                      ///< number of the first operation of the current part
    std::int64_t _slice_begin_ns = 0;
    std::vector<std::int64_t> _due;  ///< due times of the operations in the current part
};

}  // namespace ycsbpy::pacing
