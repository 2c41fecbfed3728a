// Exponential backoff with jitter between attempts, with the limits that client-go uses. Times are nanoseconds.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/generators/rng.hpp"

namespace ycsbpy::tikv {

enum class BackoffKind : std::uint8_t {
    region,  ///< 2 ms … 500 ms: the Region has moved or has no leader at the moment
    busy,    ///< 100 ms … 10 s: the store is overloaded
};

inline constexpr std::uint64_t kMaxSuggestedBackoffMs =
    3'600'000;  ///< an hour, longer than the timeout of any operation

/// The exponential backoff before retry `number` (from 1). Half of the delay is jitter from `random_bits`, so that
/// clients that failed together do not retry together.
[[nodiscard]] inline std::int64_t pause_ns(BackoffKind kind, std::uint32_t number, std::uint64_t random_bits) noexcept {
    constexpr std::int64_t kMs = 1'000'000;
    const std::int64_t base = kind == BackoffKind::region ? 2 * kMs : 100 * kMs;
    const std::int64_t cap = kind == BackoffKind::region ? 500 * kMs : 10000 * kMs;
    const std::int64_t whole = std::min(cap, base << std::min<std::uint32_t>(number - 1, 20));
    return whole / 2 + static_cast<std::int64_t>(random_bits % static_cast<std::uint64_t>(whole / 2 + 1));
}

/// The backoff before retry `number` after a ServerIsBusy error.
///
/// - If the store suggested a delay: `suggested_ms` (capped) plus up to 50 % jitter, but no less than the backoff for
///   ordinary Region errors.
/// - If `suggested_ms` is 0: the exponential backoff for busy stores, which is longer than the ordinary one.
[[nodiscard]] inline std::int64_t busy_backoff_ns(std::uint64_t suggested_ms, std::uint32_t number,
                                                  std::uint64_t random_bits) noexcept {
    if (suggested_ms == 0) {
        return pause_ns(BackoffKind::busy, number, random_bits);
    }
    const auto suggested = static_cast<std::int64_t>(std::min(suggested_ms, kMaxSuggestedBackoffMs)) * 1'000'000;
    const auto more = static_cast<std::int64_t>(random_bits % (static_cast<std::uint64_t>(suggested) / 2 + 1));
    return std::max(suggested + more, pause_ns(BackoffKind::region, number, random_bits));
}

}  // namespace ycsbpy::tikv
