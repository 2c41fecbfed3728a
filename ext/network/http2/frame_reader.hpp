// Splits received bytes into frames. The bytes may be divided at any position.
//
// DATA is passed on in pieces, as it arrives, without copying. So even large frames need no memory here. Other frames
// are small and passed on as a whole. They are copied only if they arrive in several pieces. The sink limits their
// size.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>

#include "network/http2/buffer.hpp"
#include "network/http2/frame.hpp"

namespace ycsbpy::http2 {

/// How to handle the payload of a frame.
enum class PayloadAction : std::uint8_t {
    data,   ///< call `sink.on_data_chunk(piece, is_last)` for each piece, without padding, and at least once
    whole,  ///< call `sink.on_whole_frame(header, payload)`
    start,  ///< like `whole`, but with only the first `kTruncatedPayloadBytes` bytes
    skip,   ///< ignore the payload
    stop,   ///< stop reading; `read` returns false from now on
};

inline constexpr std::size_t kTruncatedPayloadBytes =
    8 + 128;  ///< the part of a GOAWAY that is kept: last stream id, error code and start of the debug text

/// Splits a byte stream into HTTP/2 frames and passes them to a sink, which must have these callbacks:
///
/// - `on_frame_header(header)` returns a `PayloadAction`, which selects how the frame's payload is delivered.
/// - `on_data_chunk(piece, is_last)` receives a payload in pieces.
/// - `on_whole_frame(header, payload)` receives a whole payload.
/// - `on_bad_padding()` is called for invalid padding.
///
/// The last three return false to stop reading.
class FrameReader {
  public:
    /// Parse received bytes into HTTP/2 frames, and pass the frames to the callbacks of `sink`. Returns false once a
    /// callback has asked to stop, for example after a protocol error.
    template <class Sink>
    [[nodiscard]] bool read(std::span<const std::byte> bytes, Sink& sink) {
        while (!bytes.empty()) {
            bool goes_on = true;
            switch (_state) {
                case State::header:
                    goes_on = read_header(bytes, sink);
                    break;
                case State::pad_length:
                    goes_on = read_pad_length(bytes, sink);
                    break;
                case State::data:
                    goes_on = read_data(bytes, sink);
                    break;
                case State::buffer_payload:
                    goes_on = buffer_payload(bytes, sink);
                    break;
                case State::skip:
                    skip(bytes);
                    break;
                case State::stopped:
                    return false;
            }
            if (!goes_on) {
                _state = State::stopped;
                return false;
            }
        }
        return _state != State::stopped;
    }

  private:
    enum class State : std::uint8_t { header, pad_length, data, buffer_payload, skip, stopped };

    template <class Sink>
    [[nodiscard]] bool read_header(std::span<const std::byte>& bytes, Sink& sink) {
        if (_header_bytes == 0 && bytes.size() >= kFrameHeaderSize) [[likely]] {
            _header = parse_frame_header(bytes.data());
            bytes = bytes.subspan(kFrameHeaderSize);
            return begin_frame_payload(bytes, sink);
        }
        const std::size_t count = std::min(bytes.size(), kFrameHeaderSize - _header_bytes);
        std::memcpy(_head.data() + _header_bytes, bytes.data(), count);
        _header_bytes += count;
        bytes = bytes.subspan(count);
        if (_header_bytes < kFrameHeaderSize) {
            return true;
        }
        _header_bytes = 0;
        _header = parse_frame_header(_head.data());
        return begin_frame_payload(bytes, sink);
    }

    template <class Sink>
    [[nodiscard]] bool begin_frame_payload(std::span<const std::byte>& bytes, Sink& sink) {
        _left = _header.length;
        _skip_after = 0;
        switch (sink.on_frame_header(_header)) {
            case PayloadAction::data:
                if (_header.has_flags(flag::kPadded)) {
                    _state = State::pad_length;
                    return true;
                }
                return begin_data_frame(bytes, sink);
            case PayloadAction::start:
                _skip_after = _left - std::min(_left, kTruncatedPayloadBytes);
                _left -= _skip_after;
                [[fallthrough]];
            case PayloadAction::whole:
                _collected.clear();
                _state = State::buffer_payload;
                return _left != 0 || deliver_frame({}, sink);
            case PayloadAction::skip:
                skip_to_next_frame(_left);
                return true;
            case PayloadAction::stop:
                break;
        }
        return false;
    }

    template <class Sink>
    [[nodiscard]] bool read_pad_length(std::span<const std::byte>& bytes, Sink& sink) {
        _skip_after = static_cast<std::size_t>(bytes[0]);
        bytes = bytes.subspan(1);
        --_left;
        if (_skip_after > _left) {
            return sink.on_bad_padding();
        }
        _left -= _skip_after;
        return begin_data_frame(bytes, sink);
    }

    template <class Sink>
    [[nodiscard]] bool begin_data_frame(std::span<const std::byte>& bytes, Sink& sink) {
        _state = State::data;
        if (_left == 0) {
            skip_to_next_frame(_skip_after);
            return sink.on_data_chunk(std::span<const std::byte>(), true);
        }
        return bytes.empty() || read_data(bytes, sink);
    }

    template <class Sink>
    [[nodiscard]] bool read_data(std::span<const std::byte>& bytes, Sink& sink) {
        const std::span<const std::byte> piece = bytes.first(std::min(bytes.size(), _left));
        bytes = bytes.subspan(piece.size());
        _left -= piece.size();
        const bool is_last = _left == 0;
        if (is_last) {
            skip_to_next_frame(_skip_after);
        }
        return sink.on_data_chunk(piece, is_last);
    }

    template <class Sink>
    [[nodiscard]] bool buffer_payload(std::span<const std::byte>& bytes, Sink& sink) {
        const std::span<const std::byte> piece = bytes.first(std::min(bytes.size(), _left));
        bytes = bytes.subspan(piece.size());
        _left -= piece.size();
        if (_collected.empty() && _left == 0) [[likely]] {
            return deliver_frame(piece, sink);
        }
        _collected.append(piece);
        return _left != 0 || deliver_frame(_collected.view(), sink);
    }

    template <class Sink>
    [[nodiscard]] bool deliver_frame(std::span<const std::byte> payload, Sink& sink) {
        skip_to_next_frame(_skip_after);
        return sink.on_whole_frame(_header, payload);
    }

    void skip(std::span<const std::byte>& bytes) noexcept {
        const std::size_t count = std::min(bytes.size(), _left);
        bytes = bytes.subspan(count);
        skip_to_next_frame(_left - count);
    }

    /// Skip `count` bytes, then continue with the next frame.
    void skip_to_next_frame(std::size_t count) noexcept {
        _left = count;
        _state = count == 0 ? State::header : State::skip;
    }

    State _state = State::header;
    FrameHeader _header;
    std::size_t _left = 0;          // bytes left in the current state
    std::size_t _skip_after = 0;    // bytes to skip after that
    std::size_t _header_bytes = 0;  // bytes of an incomplete header
    std::array<std::byte, kFrameHeaderSize> _head{};
    Buffer _collected;
};

}  // namespace ycsbpy::http2
