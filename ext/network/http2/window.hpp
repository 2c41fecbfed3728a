// Flow control windows (RFC 9113, sections 5.2 and 6.9).
//
// 1. A sender may send at most as many bytes as its window allows. The peer enlarges the window with WINDOW_UPDATE.
//    When the peer changes SETTINGS_INITIAL_WINDOW_SIZE, the windows of all streams change, and may become negative.
// 2. A receiver subtracts received bytes from its window and returns them to the peer with WINDOW_UPDATE.
// 3. It sends a WINDOW_UPDATE when half of the window is used. One per frame would be expensive; waiting until the
//    whole window is used would stall the peer.
#pragma once

#include <cstdint>

#include "network/http2/frame.hpp"

namespace ycsbpy::http2 {

class SendWindow {
  public:
    constexpr SendWindow() noexcept = default;
    explicit constexpr SendWindow(std::uint32_t size) noexcept : _size(size) {}

    /// The window's size. It may be negative after the peer has reduced SETTINGS_INITIAL_WINDOW_SIZE.
    [[nodiscard]] constexpr std::int64_t size() const noexcept { return _size; }
    [[nodiscard]] constexpr std::uint32_t available() const noexcept {
        return _size > 0 ? static_cast<std::uint32_t>(_size) : 0;
    }

    constexpr void use(std::uint32_t bytes) noexcept { _size -= bytes; }

    /// Change the window by `bytes`. Returns false and changes nothing if it would exceed 2^31 - 1.
    [[nodiscard]] constexpr bool adjust_size(std::int64_t bytes) noexcept {
        if (_size + bytes > static_cast<std::int64_t>(kMaxWindow)) {
            return false;
        }
        _size += bytes;
        return true;
    }

  private:
    std::int64_t _size = kDefaultWindow;
};

class ReceiveWindow {
  public:
    /// Create a flow control window that initially lets the peer send `size` bytes. `target` is the configured window
    /// size: a WINDOW_UPDATE is due whenever half that many bytes have arrived.
    constexpr ReceiveWindow(std::uint32_t size, std::uint32_t target) noexcept : _size(size), _target(target) {}

    [[nodiscard]] constexpr std::int64_t size() const noexcept { return _size; }

    /// Subtract received bytes from the flow control window. Returns false if the peer has sent more than allowed.
    [[nodiscard]] constexpr bool take(std::uint32_t bytes) noexcept {
        _size -= bytes;
        _unacknowledged += bytes;
        return _size >= 0;
    }

    /// The increment for a WINDOW_UPDATE that must be sent now; 0 if none is needed yet.
    [[nodiscard]] constexpr std::uint32_t take_window_update() noexcept {
        if (_unacknowledged == 0 || _unacknowledged < _target / 2) [[likely]] {
            return 0;
        }
        const std::uint32_t due = _unacknowledged;
        _unacknowledged = 0;
        _size += due;
        return due;
    }

    /// Reduce the window after the peer has acknowledged a smaller initial window.
    constexpr void shrink_after_settings_ack(std::uint32_t bytes) noexcept { _size -= bytes; }

  private:
    std::int64_t _size;
    std::uint32_t _target;
    std::uint32_t _unacknowledged = 0;
};

}  // namespace ycsbpy::http2
