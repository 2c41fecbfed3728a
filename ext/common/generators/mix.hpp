// Chooses the kind of an operation according to the proportions. Definition: drawing.md, section 3.
#pragma once

#include <array>
#include <cstddef>

#include "common/generators/operation.hpp"
#include "common/generators/rng.hpp"

namespace ycsbpy {

class OperationMix {
  public:
    /// Create a weighted choice among reads, updates and so on. `proportions` are in the order of `OpKind`, and may
    /// have any positive total.
    explicit OperationMix(const std::array<double, kOpKinds>& proportions) noexcept {
        double total = 0.0;
        for (const double p : proportions) {
            total += p;
        }
        double sum = 0.0;
        for (std::size_t k = 0; k < kOpKinds; ++k) {
            sum += proportions[k];
            if (proportions[k] > 0) {
                _entries[_count++] = {sum / total, static_cast<OpKind>(k)};
            }
        }
    }

    /// Choose read, update or another operation type by weight, from 64 random bits. The last type is the fallback,
    /// because the rounded weights may sum to less than 1.
    [[nodiscard]] OpKind choose(std::uint64_t draw) const noexcept {
        const double u = to_unit_interval(draw);
        for (std::size_t i = 0; i + 1 < _count; ++i) {
            if (u < _entries[i].bound) {
                return _entries[i].kind;
            }
        }
        return _entries[_count - 1].kind;
    }

    /// The part of the interval [0, 1) of random numbers that selects one kind of operation.
    struct Interval {
        double from;
        double until;
        [[nodiscard]] bool has(std::uint64_t draw) const noexcept {
            const double u = to_unit_interval(draw);
            return (u >= from) & (u < until);  // without a branch, which could not be predicted
        }
    };
    [[nodiscard]] Interval probability_interval_of(OpKind kind) const noexcept {
        double from = 0;
        for (std::size_t i = 0; i < _count; ++i) {
            if (_entries[i].kind == kind) {
                return {from, i + 1 == _count ? 2 : _entries[i].bound};
            }
            from = _entries[i].bound;
        }
        return {0, 0};
    }

  private:
    struct Entry {
        double bound = 0;
        OpKind kind = OpKind::read;
    };

    std::array<Entry, kOpKinds> _entries{};
    std::size_t _count = 0;
};

}  // namespace ycsbpy
