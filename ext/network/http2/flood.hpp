// Limits the rate of frames that are cheap to send but cause work for the receiver (RFC 9113, section 10.5).
//
// This is a token bucket. PING, SETTINGS, RST_STREAM, PRIORITY, unknown frame types and empty frames cost one token
// each. Tokens are refilled over time, and by one for each frame with data, because gRPC servers send about one PING
// per round trip with data to measure the bandwidth. The caller provides the time.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ycsbpy::http2 {

class FloodGuard {
  public:
    FloodGuard(std::uint32_t burst, std::uint32_t per_second) noexcept
        : _burst(burst), _per_second(per_second), _tokens(burst) {}

    void add_token() noexcept { _tokens += _tokens < _burst ? 1 : 0; }

    /// Take one token from the rate limiter's bucket for a received frame. Returns false if the peer has used them up.
    [[nodiscard]] bool check_frame_rate_limit(std::uint64_t now_ns) noexcept {
        refill_token_bucket(now_ns);
        if (_tokens == 0) {
            return false;
        }
        --_tokens;
        return true;
    }

  private:
    static constexpr std::uint64_t kNsPerSecond = 1'000'000'000;

    void refill_token_bucket(std::uint64_t now_ns) noexcept {
        if (_per_second == 0 || now_ns <= _last_refill_ns) {
            return;
        }
        const std::uint64_t price = std::max<std::uint64_t>(kNsPerSecond / _per_second, 1);
        const std::uint64_t due = (now_ns - _last_refill_ns) / price;
        _tokens = due >= _burst - _tokens ? _burst : _tokens + due;
        _last_refill_ns += due * price;
    }

    std::uint64_t _burst;
    std::uint64_t _per_second;
    std::uint64_t _tokens;
    std::uint64_t _last_refill_ns = 0;
};

}  // namespace ycsbpy::http2
