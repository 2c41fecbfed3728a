// Reads and writes gRPC messages in a data stream: a byte for compression, the length in four bytes, and the message.
//
// Messages and DATA frames may have different boundaries. A message within one piece of data is passed on without
// copying. A message in several pieces is assembled in a buffer, which is reused.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "network/grpc/inflater.hpp"
#include "network/http2/buffer.hpp"
#include "network/http2/frame.hpp"

namespace ycsbpy::grpc {

using Bytes = std::span<const std::byte>;

inline constexpr std::size_t kPrefixSize = 5;
inline constexpr std::uint32_t kDefaultMessageLimit = 256U << 20;

/// Write the 5-byte gRPC prefix (compression flag and length) for a message of `size` bytes. `out` must have space for
/// `kPrefixSize` bytes. Returns where the message starts.
inline std::byte* write_prefix(std::byte* out, std::uint32_t size) noexcept {
    *out = std::byte{0};
    return http2::store32(out + 1, size);
}

class MessageReader {
  public:
    explicit MessageReader(std::uint32_t limit = kDefaultMessageLimit) noexcept : _limit(limit) {}

    /// Reset the parser for a new HTTP/2 stream, keeping its allocated buffer.
    void reset_for_new_stream() noexcept {
        _prefix_bytes = 0;
        _message_size = 0;
        _in_body = false;
        _error = ReadError::none;
        _body.clear();
    }

    /// Process data of any length. Calls `on_message(bytes)` for each complete message; the bytes are valid until it
    /// returns. Returns false after an invalid message; see `error()`.
    template <class OnMessage>
    [[nodiscard]] bool feed(Bytes data, OnMessage&& on_message) {
        while (!data.empty() && _error == ReadError::none) {
            if (!_in_body) {
                read_length_prefix(data);
                continue;
            }
            if (_body.empty() && data.size() >= _message_size) [[likely]] {
                const Bytes message = data.first(_message_size);
                data = data.subspan(_message_size);
                _in_body = false;
                deliver_message(message, on_message);
                continue;
            }
            buffer_partial_message(data);
            if (_body.size() == _message_size) {
                _in_body = false;
                deliver_message(_body.view(), on_message);
                _body.clear();
                _body.shrink(kMaxRetainedBytes);
            }
        }
        if (_in_body && _message_size == 0 && _error == ReadError::none) {
            _in_body = false;
            deliver_message(Bytes(), on_message);
        }
        return _error == ReadError::none;
    }

    [[nodiscard]] ReadError error() const noexcept { return _error; }

    /// Whether the data so far ends in the middle of a gRPC message.
    [[nodiscard]] bool has_partial_message() const noexcept { return _in_body || _prefix_bytes != 0; }

  private:
    static constexpr std::size_t kMaxPreallocatedBytes = std::size_t{1}
                                                         << 20;  // maximum allocated because of a prefix alone
    static constexpr std::size_t kMaxRetainedBytes = std::size_t{16} << 20;
    static constexpr std::size_t kMaxInflatedBytes = std::size_t{1} << 30;

    template <class OnMessage>
    void deliver_message(Bytes message, OnMessage& on_message) {
        if (_is_compressed) [[unlikely]] {
            _error = _inflater.inflate(message, std::min<std::size_t>(_limit, kMaxInflatedBytes), _inflated);
            message = _inflated.view();
        }
        if (_error == ReadError::none) {
            on_message(message);
        }
        _inflated.shrink(kMaxRetainedBytes);
    }

    void read_length_prefix(Bytes& data) noexcept {
        const std::byte* prefix = data.data();
        if (_prefix_bytes == 0 && data.size() >= kPrefixSize) [[likely]] {
            data = data.subspan(kPrefixSize);
        } else {
            const std::size_t count = std::min(data.size(), kPrefixSize - _prefix_bytes);
            std::copy_n(data.begin(), count, _prefix.begin() + static_cast<std::ptrdiff_t>(_prefix_bytes));
            data = data.subspan(count);
            _prefix_bytes += count;
            if (_prefix_bytes != kPrefixSize) {
                return;
            }
            prefix = _prefix.data();
            _prefix_bytes = 0;
        }
        _message_size = http2::load32(prefix + 1);
        _in_body = true;
        _is_compressed = prefix[0] == std::byte{1};
        if (prefix[0] > std::byte{1}) {
            _error = ReadError::compressed;
        } else if (_message_size > _limit) {
            _error = ReadError::too_large;
        }
    }

    void buffer_partial_message(Bytes& data) {
        if (_body.empty()) {
            _body.reserve(std::min<std::size_t>(_message_size, kMaxPreallocatedBytes));
        }
        const std::size_t count = std::min(data.size(), _message_size - _body.size());
        _body.append(data.first(count));
        data = data.subspan(count);
    }

    std::uint32_t _limit;
    ReadError _error = ReadError::none;
    bool _in_body = false;
    bool _is_compressed = false;
    std::size_t _prefix_bytes = 0;  // bytes of an incomplete prefix
    std::size_t _message_size = 0;  // length of the current message
    std::array<std::byte, kPrefixSize> _prefix{};
    http2::Buffer _body;
    Inflater _inflater;
    http2::Buffer _inflated;
};

}  // namespace ycsbpy::grpc
