// The part of a connection that does not call the handler: settings, streams, and writing frames.
//
// `Connection` (connection.hpp) extends this class with reading frames, which calls the handler.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "network/http2/buffer.hpp"
#include "network/http2/error.hpp"
#include "network/http2/flood.hpp"
#include "network/http2/frame.hpp"
#include "network/http2/hpack_decoder.hpp"
#include "network/http2/hpack_encoder.hpp"
#include "network/http2/sender.hpp"
#include "network/http2/settings.hpp"
#include "network/http2/states.hpp"
#include "network/http2/stream.hpp"
#include "network/http2/window.hpp"

namespace ycsbpy::http2 {

inline constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

class Http2ConnectionBase {
  public:
    Http2ConnectionBase(Role role, const Config& config)
        : _role(role),
          _config(validate_config(config)),
          _phase(role == Role::client ? Phase::settings : Phase::preface),
          _streams(role),
          _sender(_streams),
          _receive_window(std::max(config.connection_window, kDefaultWindow), config.connection_window),
          _decoder(config.header_table_size, config.max_header_list),
          _flood(config.flood_burst, config.flood_per_second) {
        write_connection_preface();
    }
    Http2ConnectionBase(const Http2ConnectionBase&) = delete;
    Http2ConnectionBase& operator=(const Http2ConnectionBase&) = delete;

    /// Why the connection has failed. Converts to false if it has not.
    [[nodiscard]] const Failure& failure() const noexcept { return _failure; }

    [[nodiscard]] bool has_peer_settings() const noexcept { return _has_peer_settings; }

    /// Number of open streams, opened by either side.
    [[nodiscard]] std::size_t open_stream_count() const noexcept { return _streams.size(); }

    /// Whether `open` would succeed now. Permanently false after GOAWAY in either direction, an error, or 2^30 streams.
    [[nodiscard]] bool can_open_stream() const noexcept {
        return _phase != Phase::closed && !_goaway_sent && !_goaway_received && _role == Role::client &&
               _streams.next_local_id() <= kMaxStreamId && _streams.size() < _peer.max_concurrent_streams;
    }

    /// Open a stream and send a request header. Returns the stream id, or 0 if `can_open_stream()` is false.
    [[nodiscard]] std::uint32_t open(const hpack::EncodedHeaders& head, std::uint64_t context,
                                     bool end_stream = false) {
        if (!can_open_stream()) {
            return 0;
        }
        const std::uint32_t id = _streams.next_local_id();
        Stream& stream = _streams.at(add_stream(id));
        stream.state = *next_state(stream.state, StreamInput::send_headers);
        stream.context = context;
        write_header_frames(stream, head, end_stream);
        return id;
    }

    /// Send a response header. For servers only, once per stream. Returns false if the stream does not exist.
    bool send_response_headers(std::uint32_t id, const hpack::EncodedHeaders& head, bool end_stream = false) {
        const std::uint32_t slot = _streams.find(id);
        if (slot == kNone || _streams.at(slot).head_sent ||
            !next_state(_streams.at(slot).state, StreamInput::send_headers)) {
            return false;
        }
        write_header_frames(_streams.at(slot), head, end_stream);
        return true;
    }

    /// Queue data on a stream without copying it. Returns false if the stream is closed or was ended.
    ///
    /// After a successful call, keep `bytes` unchanged until the handler's `on_send_buffer_released` is called, which
    /// happens exactly once. It receives `tag`, a value that the caller chooses to identify the buffer.
    bool send(std::uint32_t id, std::span<const std::byte> bytes, std::uint64_t tag, bool end_stream = false) {
        return queue_for_sending(id, SliceKind::data, bytes, tag, end_stream);
    }

    /// Send trailers and end the stream. The caller must keep `trailers` unchanged until `on_send_buffer_released(tag,
    /// ...)`. Returns false if the stream is closed or was ended, or if the trailers do not fit in one frame.
    bool send_trailers(std::uint32_t id, const hpack::EncodedHeaders& trailers, std::uint64_t tag) {
        return trailers.bytes().size() <= kMinMaxFrameSize &&
               queue_for_sending(id, SliceKind::trailers, trailers.bytes(), tag, true);
    }

    /// Number of bytes passed to `send` but not written yet.
    [[nodiscard]] std::uint64_t unsent_byte_count(std::uint32_t id) const noexcept {
        const std::uint32_t slot = _streams.find(id);
        return slot == kNone ? 0 : _streams.at(slot).queued;
    }

    /// The flow control window of stream `id`: how many more bytes the peer allows this side to send. May be negative.
    /// The overload without `id` returns the connection's window.
    [[nodiscard]] std::int64_t send_window(std::uint32_t id) const noexcept {
        const std::uint32_t slot = _streams.find(id);
        return slot == kNone ? 0 : _streams.at(slot).send_window.size();
    }
    [[nodiscard]] std::int64_t send_window() noexcept { return _sender.window().size(); }

    /// Send a PING. The handler's `on_pong` is called with the same payload when the peer has replied.
    void ping(std::uint64_t payload) {
        if (_phase != Phase::closed) {
            ++_pings;
            store64(write_frame(FrameType::ping, 0, 0, 8), payload);
        }
    }

    /// Send GOAWAY: neither side opens new streams on this connection. Open streams continue.
    void shutdown(ErrorCode code = ErrorCode::no_error, std::string_view text = {}) {
        if (_phase != Phase::closed && !_goaway_sent) {
            write_goaway(code, text);
        }
    }

    /// Fill `iovecs` (at least 5 entries) with the data for the next sendmsg. Returns the number of entries used; 0 if
    /// there is nothing to write.
    ///
    /// The next call on this object must be `on_bytes_written`, to report how much was sent.
    [[nodiscard]] std::size_t gather_output(std::span<iovec> iovecs) {
        return _sender.gather_output(iovecs, _peer.max_frame_size);
    }

    /// Whether there is data to write. `gather_output` may return 0 even if this is true, because of flow control.
    [[nodiscard]] bool wants_write() const noexcept { return _sender.wants_write(); }

  protected:
    static constexpr unsigned kMaxFramesAfterReset = 4;  // a header, trailers, a reset, and one in reserve

    // ---- writing frames

    /// Append a control frame, which is not subject to flow control. Returns where its payload must be written.
    std::byte* write_frame(FrameType type, std::uint8_t flags, std::uint32_t stream, std::uint32_t length) {
        std::byte* const out = _sender.control_frame_buffer().extend(kFrameHeaderSize + length);
        return write_frame_header(out, {length, type, flags, stream});
    }

    void write_window_update(std::uint32_t stream, std::uint32_t increment) {
        store32(write_frame(FrameType::window_update, 0, stream, 4), increment);
    }

    void write_reset(std::uint32_t stream, ErrorCode code) {
        store32(write_frame(FrameType::rst_stream, 0, stream, 4), static_cast<std::uint32_t>(code));
    }

    void write_goaway(ErrorCode code, std::string_view text) {
        _goaway_sent = true;
        const std::span<const std::byte> debug = as_bytes(text.substr(0, 128));
        std::byte* out = write_frame(FrameType::goaway, 0, 0, static_cast<std::uint32_t>(8 + debug.size()));
        out = store32(store32(out, _streams.last_peer_id()), static_cast<std::uint32_t>(code));
        std::copy(debug.begin(), debug.end(), out);
    }

    /// Reserve space to acknowledge a PING or SETTINGS frame. Returns false if too many acknowledgements are queued,
    /// because the peer does not read them.
    [[nodiscard]] bool try_reserve_ack_slot() noexcept {
        if (_sender.is_control_buffer_empty()) {
            _replies = 0;
        }
        return ++_replies <= _config.max_replies;
    }

    void write_header_frames(Stream& stream, const hpack::EncodedHeaders& block, bool end_stream) {
        stream.head_sent = true;
        stream.headers_offset = _sender.total_control_frame_bytes();
        std::span<const std::byte> bytes = block.bytes();
        const std::size_t prefix = _sent_table_size_update ? 0 : 1;
        std::size_t size = std::min<std::size_t>(bytes.size(), _peer.max_frame_size - prefix);
        const std::uint8_t ends = end_stream ? flag::kEndStream : std::uint8_t{0};
        std::uint8_t flags = size == bytes.size() ? flag::kEndHeaders | ends : ends;
        std::byte* out = write_frame(FrameType::headers, flags, stream.id, static_cast<std::uint32_t>(size + prefix));
        if (!_sent_table_size_update) {
            *out++ = hpack::kZeroTableSizeUpdate;
            _sent_table_size_update = true;
        }
        std::copy_n(bytes.begin(), size, out);
        for (bytes = bytes.subspan(size); !bytes.empty(); bytes = bytes.subspan(size)) {
            size = std::min<std::size_t>(bytes.size(), _peer.max_frame_size);
            flags = size == bytes.size() ? flag::kEndHeaders : std::uint8_t{0};
            out = write_frame(FrameType::continuation, flags, stream.id, static_cast<std::uint32_t>(size));
            std::copy_n(bytes.begin(), size, out);
        }
        if (end_stream) {
            stream.end_queued = true;
            on_end_stream_sent(_streams.find(stream.id));
        }
    }

    // ---- streams

    [[nodiscard]] std::uint32_t add_stream(std::uint32_t id) {
        const std::uint32_t slot = _streams.add(id);
        Stream& stream = _streams.at(slot);
        stream.send_window = SendWindow(_peer.initial_window);
        const std::uint32_t initial_window_size =
            std::max(_config.stream_window, _settings_acknowledged ? 0 : kDefaultWindow);
        stream.receive_window = ReceiveWindow(initial_window_size, _config.stream_window);
        return slot;
    }

    /// Update the stream's state after END_STREAM has been written.
    void on_end_stream_sent(std::uint32_t slot) noexcept {
        Stream& stream = _streams.at(slot);
        stream.state = next_state(stream.state, StreamInput::send_end).value_or(StreamState::closed);
        if (is_closed(stream.state)) {
            _streams.erase(slot);
        }
    }

    /// Write RST_STREAM and remove the stream. Does not notify the handler.
    void reset_stream(std::uint32_t slot, ErrorCode code) {
        write_reset(_streams.at(slot).id, code);
        remove_stream_after_reset(slot);
    }

    /// Remove a stream and remember that it was reset, because the peer may still send frames on it.
    void remove_stream_after_reset(std::uint32_t slot) {
        _streams.remember_reset_by_us(_streams.at(slot).id);
        _late_frames += kMaxFramesAfterReset;
        _sender.discard_unsent_data(slot);
        _streams.erase(slot);
    }

    /// Whether no byte of the stream's HEADERS frame has been written, so that the peer cannot have seen the request.
    [[nodiscard]] bool is_request_unsent(const Stream& stream) const noexcept {
        return _sender.control_bytes_written() <= stream.headers_offset;
    }

    bool queue_for_sending(std::uint32_t id, SliceKind kind, std::span<const std::byte> bytes, std::uint64_t tag,
                           bool ends) {
        const std::uint32_t slot = _streams.find(id);
        if (slot == kNone || _phase == Phase::closed) {
            return false;
        }
        Stream& stream = _streams.at(slot);
        if (!stream.head_sent || stream.end_queued || !next_state(stream.state, StreamInput::send_data)) {
            return false;
        }
        stream.end_queued = ends;
        _sender.queue(slot, kind, bytes, tag, ends);
        return true;
    }

    Role _role;
    Config _config;
    Phase _phase;
    bool _has_peer_settings = false;
    bool _settings_acknowledged = false;
    bool _goaway_sent = false;
    bool _goaway_received = false;
    bool _sent_table_size_update = false;
    Failure _failure;
    PeerSettings _peer;
    StreamTable _streams;
    Sender _sender;
    ReceiveWindow _receive_window;
    hpack::Decoder _decoder;
    FloodGuard _flood;
    std::uint32_t _replies = 0;      // replies since the control buffer was last empty
    std::uint32_t _pings = 0;        // PINGs of this side without a reply
    std::uint64_t _late_frames = 0;  // frames that are still accepted for streams that this side has reset

  private:
    void write_connection_preface() {
        if (_role == Role::client) {
            _sender.control_frame_buffer().append(as_bytes(kPreface));
        }
        const LocalSettings own(_config, _role);
        std::byte* const out = write_frame(FrameType::settings, 0, 0, static_cast<std::uint32_t>(own.size));
        std::copy_n(own.bytes.begin(), own.size, out);
        if (_config.connection_window > kDefaultWindow) {
            write_window_update(0, _config.connection_window - kDefaultWindow);
        }
    }
};

}  // namespace ycsbpy::http2
