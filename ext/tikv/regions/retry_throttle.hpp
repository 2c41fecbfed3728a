// Limits the retries for Regions that reject every request, such as those without a leader.
//
// In an open loop, thousands of operations can wait for such a Region. With only their own backoffs, their retries
// would be many times the normal load on the stores that are left.
#pragma once

#include <cstdint>
#include <unordered_map>

namespace ycsbpy::tikv {

/// Regions are identified by the revision of their cache entry, so a new leader gets all retries at once.
class RetryThrottle {
  public:
    void on_rejected(std::uint64_t revision, std::int64_t now) {
        if (now >= _next_cleanup_ns) {
            std::erase_if(_failing, [now](const auto& each) { return now - each.second.rejected_ns > kForgetNs; });
            _next_cleanup_ns = now + kForgetNs;
        }
        FailingRegion& region = _failing[revision];
        ++region.rejections;
        region.rejected_ns = now;
    }

    void on_served(std::uint64_t revision) {
        if (!_failing.empty()) [[unlikely]] {
            _failing.erase(revision);
        }
    }

    /// Whether a retry may be sent now. If so, the next one must wait.
    [[nodiscard]] bool try_retry(std::uint64_t revision, std::int64_t now) {
        const auto found = _failing.find(revision);
        if (found == _failing.end() || found->second.rejections < kFreeRejections) {
            return true;
        }
        if (now < found->second.next_retry_ns) {
            return false;
        }
        found->second.next_retry_ns = now + kRetryIntervalNs;
        return true;
    }

  private:
    static constexpr std::uint64_t kFreeRejections = 32;  ///< in a row; a leader transfer must not be throttled
    static constexpr std::int64_t kRetryIntervalNs = 100'000'000;
    static constexpr std::int64_t kForgetNs = 20'000'000'000;  ///< longer than any backoff

    struct FailingRegion {
        std::uint64_t rejections = 0;
        std::int64_t rejected_ns = 0;
        std::int64_t next_retry_ns = 0;
    };

    std::unordered_map<std::uint64_t, FailingRegion> _failing;
    std::int64_t _next_cleanup_ns = 0;
};

}  // namespace ycsbpy::tikv
