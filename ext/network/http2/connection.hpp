// An HTTP/2 connection (RFC 9113) without its socket: the caller passes in received bytes, and gets events and bytes to
// send.
//
// It uses no socket, clock, thread or virtual function, and does not allocate once its buffers are large enough. It
// implements the part of HTTP/2 that gRPC clients need, and as much of the server side as the null server and tests
// need. The connection starts with the preface ("prior knowledge", or after TLS has negotiated "h2").
//
// Use in an event loop
// --------------------
//     struct Store {                                       // the handler: any class with these functions
//         void on_settings(const PeerSettings&);           // the peer has sent SETTINGS, for the first time or again
//         void on_headers(StreamRef, Fields, bool end);    // header of a response (for a server: of a new request)
//         void on_data(StreamRef, Bytes, bool end);        // a piece of data of any size; `end`: nothing follows
//         void on_trailers(StreamRef, Fields);             // trailers; nothing follows
//         void on_closed(StreamRef, const StreamCloseReason&);    // the stream ended abnormally
//         void on_send_buffer_released(std::uint64_t tag, Sent);  // the bytes passed to `send` may be reused
//         void on_pong(std::uint64_t payload);
//         void on_goaway(std::uint32_t last, ErrorCode, std::string_view text);
//         Connection<Store> connection{Role::client, Config{}, *this};
//     };
//
//     call = connection.open(batch_commands_headers, context);         // once; written together with the preface
//     for (;;) {                                                       // a pass of the loop
//         wait for readiness; now = clock
//         while (readable: n = recv(socket, buffer))
//             if (!connection.receive({buffer, n}, now)) goto over;    // a protocol error; see failure()
//         prepare requests; connection.send(call, message, tag);       // keep `message` until `tag` is released
//         while ((n = connection.gather_output(iovecs)) != 0) {
//             written = sendmsg(socket, iovecs, n);                    // EAGAIN counts as 0
//             connection.on_bytes_written(written);
//             if (written < all of iovecs) { also wait until the socket is writable; break; }
//         }
//     }
//     over: gather and write once more (this sends GOAWAY if possible); close the socket
//           connection.disconnect();                                   // also after EOF or a socket error
//
// Rules
// -----
// * The bytes passed to `receive` may be divided at any position, so a message may arrive in several pieces. Spans and
//   views passed to the handler are valid until it returns.
// * The handler may call `open`, `send`, `send_response_headers`, `send_trailers`, `reset`, `ping`, `shutdown` and
//   `disconnect`, but not `receive`, `gather_output` or `on_bytes_written`.
// * A stream no longer exists when both sides have ended it, or after `reset` or `on_closed`. Functions ignore the ids
//   of such streams, and 0. If the response ends before the request, the stream stays half open: call `reset`, or send
//   the rest.
// * For each `send` that returned true, `on_send_buffer_released` is called exactly once, even after `reset` and
//   `disconnect`. Its `Sent` argument shows whether any of the bytes can have reached the peer.
// * Flow control for received data is automatic. To apply back-pressure, stop reading the socket. For sent data,
//   `unsent_byte_count` returns how much is waiting. Replies to PING are sent before waiting data.
// * After GOAWAY, the connection calls `on_goaway`, and `on_closed` with `unprocessed` for each stream above the last
//   id. Lower streams continue, but `open` no longer works. The owner of a long-lived stream, such as BatchCommands,
//   must end it: send no more batches, wait for the responses, end the stream, disconnect, and use a new connection.
// * The caller is responsible for keep-alive: call `ping(n)`, and disconnect if `on_pong(n)` is not called in time.
// * `now_ns` must be monotonic. It is used only to refill the tokens of `FloodGuard`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

#include "network/http2/connection_core.hpp"
#include "network/http2/fields.hpp"
#include "network/http2/frame_reader.hpp"

namespace ycsbpy::http2 {

using Bytes = std::span<const std::byte>;
using Fields = std::span<const hpack::Field>;

enum class ClosedBy : std::uint8_t {
    peer,        ///< the peer has sent RST_STREAM
    violation,   ///< the peer has violated the protocol, and this side has reset the stream
    goaway,      ///< the peer has sent GOAWAY and will not process the stream
    connection,  ///< the connection has ended
};

/// Why a stream was closed abnormally. Passed to the handler's `on_closed`, which is not called for streams that the
/// caller resets itself.
struct StreamCloseReason {
    ClosedBy by;
    ErrorCode code;
    const char* reason;  ///< a description (string literal); empty if the peer sent only `code`
    bool unprocessed;    ///< the peer has certainly not processed the request, so even a write can be retried
};

template <class H>
concept Handler = requires(H& handler, StreamRef stream, Fields fields, Bytes bytes, const StreamCloseReason& closed,
                           const PeerSettings& settings) {
    handler.on_settings(settings);
    handler.on_headers(stream, fields, true);
    handler.on_data(stream, bytes, true);
    handler.on_trailers(stream, fields);
    handler.on_closed(stream, closed);
    handler.on_send_buffer_released(std::uint64_t{}, Sent::all);
    handler.on_pong(std::uint64_t{});
    handler.on_goaway(std::uint32_t{}, ErrorCode::no_error, std::string_view());
};

template <class H>
class Connection : public Http2ConnectionBase {
  public:
    /// Create a connection that reports its events to `handler`. Throws std::invalid_argument if a value in `config` is
    /// out of range.
    Connection(Role role, const Config& config, H& handler) : Http2ConnectionBase(role, config), _handler(handler) {
        static_assert(Handler<H>);
    }

    /// Process bytes from the peer. Returns false if the connection has failed. Then `failure()` has the reason; write
    /// the pending GOAWAY and call `disconnect`.
    [[nodiscard]] bool receive(Bytes bytes, std::uint64_t now_ns) {
        _now_ns = now_ns;
        if (_phase == Phase::preface) {
            read_preface(bytes);
        }
        if (_phase != Phase::closed) {
            static_cast<void>(_reader.read(bytes, *this));
        }
        return _phase != Phase::closed;
    }

    /// Call this after a socket write, with the number of bytes from `gather_output` that the socket accepted (possibly
    /// 0).
    void on_bytes_written(std::size_t count) {
        _sender.on_bytes_written(count, [this](std::uint32_t slot) { on_end_stream_sent(slot); });
        notify_released_buffers();
    }

    /// Reset a stream. The handler gets no further events of the stream except `on_send_buffer_released`.
    void reset(std::uint32_t id, ErrorCode code = ErrorCode::cancel) {
        if (const std::uint32_t slot = _streams.find(id); slot != kNone && _phase != Phase::closed) {
            reset_stream(slot, code);
            notify_released_buffers();
        }
    }

    /// Close all streams and release their send buffers. Call this after the socket was closed. The connection cannot
    /// be used afterwards.
    void disconnect(ErrorCode code = ErrorCode::connect_error, const char* reason = "the connection was lost") {
        if (_failure) {
            code = _failure.code;
            reason = _failure.reason;
        }
        _phase = Phase::closed;
        for (std::uint32_t slot = 0; slot < _streams.slot_count(); ++slot) {
            if (const Stream& stream = _streams.at(slot); stream.id != 0) {
                const StreamRef ref = stream.ref();
                const bool unsent = is_request_unsent(stream);
                remove_stream_after_reset(slot);
                notify_closed(ref, StreamCloseReason{ClosedBy::connection, code, reason, unsent});
            }
        }
        _sender.discard_pending_output();
        notify_released_buffers();
    }

  private:
    friend class FrameReader;

    static constexpr unsigned kMax1xxResponses = 8;

    // ---- errors and closed streams

    bool fail(const Failure& failure) {
        if (_phase != Phase::closed) {
            _failure = failure;
            _phase = Phase::closed;
            write_goaway(failure.code, failure.reason);
            _sender.stop();
        }
        return false;
    }
    PayloadAction fail_and_stop_reading(const Failure& failure) {
        fail(failure);
        return PayloadAction::stop;
    }
    [[nodiscard]] bool is_alive() const noexcept { return _phase != Phase::closed; }

    bool fail_stream(std::uint32_t slot, const Failure& failure) {
        const StreamRef ref = _streams.at(slot).ref();
        const bool is_known = _role == Role::client || _streams.at(slot).part != MessageState::head;
        reset_stream(slot, failure.code);
        if (!is_known) {
            return is_alive();  // the request was malformed, and the handler does not know the stream yet
        }
        notify_closed(ref, StreamCloseReason{ClosedBy::violation, failure.code, failure.reason, false});
        return is_alive();
    }
    bool reset_malformed_stream(std::uint32_t slot, const char* reason) {
        return fail_stream(slot, {ErrorCode::protocol_error, reason});
    }

    /// Handle a frame that is not allowed for a closed or idle stream.
    bool on_state_violation(std::uint32_t id, StreamState state) {
        const StreamStateError found = unexpected_frame_error(state);
        if (found.is_connection_error) {
            return fail(found.failure);
        }
        if (!check_frame_rate_limit()) {
            return false;
        }
        write_reset(id, found.failure.code);
        return true;
    }

    void notify_closed(StreamRef stream, const StreamCloseReason& closed) {
        _handler.on_closed(stream, closed);
        notify_released_buffers();
    }

    void notify_released_buffers() {
        auto& released_buffers = _sender.released_buffers();
        if (_delivering || released_buffers.empty()) {
            return;
        }
        _delivering = true;
        for (std::size_t i = 0; i < released_buffers.size(); ++i) {
            const SendCompletion one = released_buffers[i];
            _handler.on_send_buffer_released(one.tag, one.sent);
        }
        released_buffers.clear();
        _delivering = false;
    }

    /// Count a frame without data, such as a PING, against the rate limit for such frames. Fails the connection and
    /// returns false if the peer has sent too many.
    [[nodiscard]] bool check_frame_rate_limit() {
        return _flood.check_frame_rate_limit(_now_ns) ||
               fail({ErrorCode::enhance_your_calm, "too many frames that carry nothing"});
    }

    /// Tolerate a frame on a stream that this side has already reset. Returns false if the peer sends too many.
    ///
    /// A few frames per reset are always accepted, because they may have been in flight. The rest are rate-limited.
    [[nodiscard]] bool accept_frame_after_reset() {
        if (_late_frames == 0) {
            return check_frame_rate_limit();
        }
        --_late_frames;
        return true;
    }

    void on_end_stream_received(std::uint32_t slot) {
        Stream& stream = _streams.at(slot);
        stream.part = MessageState::ended;
        stream.state = next_state(stream.state, StreamInput::receive_end).value_or(StreamState::closed);
        if (is_closed(stream.state)) {
            _sender.discard_unsent_data(slot);
            _streams.erase(slot);
        }
    }

    // ---- callbacks of `FrameReader`

    void read_preface(Bytes& bytes) {
        const std::size_t count = std::min(bytes.size(), kPreface.size() - _preface_seen);
        if (as_text(bytes.first(count)) != kPreface.substr(_preface_seen, count)) {
            fail({ErrorCode::protocol_error, "the client does not begin with HTTP/2's preface"});
            return;
        }
        bytes = bytes.subspan(count);
        _preface_seen += count;
        if (_preface_seen == kPreface.size()) {
            _phase = Phase::settings;
        }
    }

    [[nodiscard]] PayloadAction on_frame_header(const FrameHeader& header) {
        if (const Failure failure = check_frame_type_allowed(_phase, header.type)) {
            return fail_and_stop_reading(failure);
        }
        if (const Failure failure = check_frame(header, _config.max_frame_size)) {
            return fail_and_stop_reading(failure);
        }
        switch (header.type) {
            case FrameType::data:
                return begin_data_frame(header);
            case FrameType::headers:
            case FrameType::continuation:
                return begin_header_block(header);
            case FrameType::settings:
                if (header.length > _config.max_settings * kSettingSize) {
                    return fail_and_stop_reading({ErrorCode::enhance_your_calm, "too many settings in one frame"});
                }
                return PayloadAction::whole;
            case FrameType::goaway:
                return PayloadAction::start;
            case FrameType::unknown:
                return check_frame_rate_limit() ? PayloadAction::skip : PayloadAction::stop;
            default:
                return PayloadAction::whole;
        }
    }

    [[nodiscard]] bool on_whole_frame(const FrameHeader& header, Bytes payload) {
        switch (header.type) {
            case FrameType::headers:
                return on_headers_frame(header, payload);
            case FrameType::continuation:
                return on_continuation_frame(header, payload);
            case FrameType::rst_stream:
                return on_rst_stream_frame(header, static_cast<ErrorCode>(load32(payload.data())));
            case FrameType::settings:
                return header.has_flags(flag::kAck) ? on_settings_acknowledged() : on_settings_frame(payload);
            case FrameType::ping:
                return on_ping_frame(header, load64(payload.data()));
            case FrameType::goaway:
                return on_goaway_frame(payload);
            case FrameType::window_update:
                return on_window_update_frame(header, load32(payload.data()) & kMaxWindow);
            default:
                return check_frame_rate_limit();  // PRIORITY, which is ignored
        }
    }

    bool on_bad_padding() {
        return fail({ErrorCode::protocol_error, "the padding of a frame is longer than the frame"});
    }

    // ---- data

    [[nodiscard]] PayloadAction begin_data_frame(const FrameHeader& header) {
        if (!_receive_window.take(header.length)) {
            return fail_and_stop_reading(
                {ErrorCode::flow_control_error, "more data than the connection's window allows"});
        }
        if (const std::uint32_t due = _receive_window.take_window_update(); due != 0) {
            write_window_update(0, due);
        }
        if (header.length != 0) {
            _flood.add_token();
        } else if (!header.has_flags(flag::kEndStream) && !check_frame_rate_limit()) {
            return PayloadAction::stop;
        }
        const std::uint32_t slot = _streams.find(header.stream);
        if (slot == kNone) [[unlikely]] {
            const StreamState state = _streams.state_of_inactive_stream(header.stream);
            _data_slot = kNone;  // ignore the data
            return next_state(state, StreamInput::receive_data) || on_state_violation(header.stream, state)
                       ? PayloadAction::data
                       : PayloadAction::stop;
        }
        if (const Failure failure = account_data_frame(slot, header)) [[unlikely]] {
            _data_slot = kNone;
            return fail_stream(slot, failure) ? PayloadAction::data : PayloadAction::stop;
        }
        _data_slot = slot;
        _data_id = header.stream;
        _data_ends = header.has_flags(flag::kEndStream);
        return PayloadAction::data;
    }

    /// Subtract a received DATA frame from its stream's flow control window. Returns an error if the frame exceeds the
    /// window, or is not allowed in the stream's state.
    [[nodiscard]] Failure account_data_frame(std::uint32_t slot, const FrameHeader& header) {
        Stream& stream = _streams.at(slot);
        if (!next_state(stream.state, StreamInput::receive_data)) {
            return unexpected_frame_error(stream.state).failure;
        }
        if (!next_state(stream.part, MessageInput::data)) {
            return {ErrorCode::protocol_error, "data came before the head of the message"};
        }
        if (!stream.receive_window.take(header.length)) {
            return {ErrorCode::flow_control_error, "more data than the stream's window allows"};
        }
        if (header.has_flags(flag::kEndStream)) {
            return {};
        }
        if (const std::uint32_t due = stream.receive_window.take_window_update(); due != 0) {
            write_window_update(header.stream, due);
        }
        return {};
    }

    [[nodiscard]] bool on_data_chunk(Bytes piece, bool is_last) {
        if (_data_slot >= _streams.slot_count() || _streams.at(_data_slot).id != _data_id) [[unlikely]] {
            return true;  // ignored, or the stream was reset after the frame began
        }
        Stream& stream = _streams.at(_data_slot);
        const bool ends = is_last && _data_ends;
        if (stream.content_left >= 0) {
            stream.content_left -= static_cast<std::int64_t>(piece.size());
            if (stream.content_left < 0 || (ends && stream.content_left != 0)) {
                return reset_malformed_stream(_data_slot, "the data are not as long as content-length says");
            }
        }
        const StreamRef ref = stream.ref();
        if (ends) {
            on_end_stream_received(_data_slot);
        } else if (piece.empty()) {
            return true;
        }
        _handler.on_data(ref, piece, ends);
        return is_alive();
    }

    // ---- header blocks

    [[nodiscard]] PayloadAction begin_header_block(const FrameHeader& header) {
        const bool begins = header.type == FrameType::headers;
        if (!begins && header.stream != _block_stream) {
            return fail_and_stop_reading({ErrorCode::protocol_error, "CONTINUATION came for another stream"});
        }
        _block_frames = begins ? 1 : _block_frames + 1;
        const std::size_t size = header.length + (begins ? 0 : _block.size());
        if (size > _config.max_header_block || _block_frames > _config.max_header_frames) {
            return fail_and_stop_reading({ErrorCode::enhance_your_calm, "a header block is too large"});
        }
        return PayloadAction::whole;
    }

    bool on_headers_frame(const FrameHeader& header, Bytes payload) {
        std::size_t padding = 0;
        if (header.has_flags(flag::kPadded)) {
            padding = static_cast<std::size_t>(payload[0]);
            payload = payload.subspan(1);
        }
        if (header.has_flags(flag::kPriority)) {
            if (payload.size() < 5) {
                return fail({ErrorCode::frame_size_error, "HEADERS is too short for its priority"});
            }
            payload = payload.subspan(5);
        }
        if (padding > payload.size()) {
            return on_bad_padding();
        }
        payload = payload.first(payload.size() - padding);
        _block_stream = header.stream;
        _block_ends = header.has_flags(flag::kEndStream);
        if (header.has_flags(flag::kEndHeaders)) [[likely]] {
            return on_header_block(payload);
        }
        _block.clear();
        _block.append(payload);
        _phase = Phase::block;
        return true;
    }

    bool on_continuation_frame(const FrameHeader& header, Bytes payload) {
        _block.append(payload);
        if (!header.has_flags(flag::kEndHeaders)) {
            return true;
        }
        _phase = Phase::frames;
        return on_header_block(_block.view());
    }

    bool on_header_block(Bytes block) {
        const hpack::Decoded decoded = _decoder.decode(block);
        if (decoded == hpack::Decoded::malformed) {
            return fail({ErrorCode::compression_error, _decoder.error_message()});
        }
        std::uint32_t slot = _streams.find(_block_stream);
        if (slot == kNone) {
            const StreamState state = _streams.state_of_inactive_stream(_block_stream);
            if (state != StreamState::idle && next_state(state, StreamInput::receive_headers)) {
                return accept_frame_after_reset();
            }
            if (state != StreamState::idle || _role == Role::client || _streams.is_locally_initiated(_block_stream)) {
                return on_state_violation(_block_stream, state);
            }
            slot = accept_stream();
            if (slot == kNone) {
                return is_alive();
            }
        } else if (const StreamState state = _streams.at(slot).state;
                   !next_state(state, StreamInput::receive_headers)) {
            return fail_stream(slot, unexpected_frame_error(state).failure);
        }
        if (decoded == hpack::Decoded::too_large) {
            return fail_stream(slot, {ErrorCode::enhance_your_calm, "the fields are more than we said we take"});
        }
        return _streams.at(slot).part == MessageState::head ? on_initial_headers(slot) : on_trailers_block(slot);
    }

    /// Accept a request on a new stream. Returns the stream's index in the stream table, or `kNone` if it is refused.
    [[nodiscard]] std::uint32_t accept_stream() {
        if (_goaway_sent || _streams.size() >= _config.max_concurrent_streams) {
            _streams.skip_peer_stream_id(_block_stream);
            _streams.remember_reset_by_us(_block_stream);
            if (check_frame_rate_limit()) {
                write_reset(_block_stream, ErrorCode::refused_stream);
            }
            return kNone;
        }
        const std::uint32_t slot = add_stream(_block_stream);
        Stream& stream = _streams.at(slot);
        stream.state = *next_state(stream.state, StreamInput::receive_headers);
        return slot;
    }

    bool on_initial_headers(std::uint32_t slot) {
        const HeaderValidation head =
            _role == Role::client ? check_response(_decoder.fields()) : check_request(_decoder.fields());
        if (head.malformed != nullptr) {
            return reset_malformed_stream(slot, head.malformed);
        }
        Stream& stream = _streams.at(slot);
        if (_role == Role::client && head.status < 200) {
            if (_block_ends || ++stream.informational > kMax1xxResponses) {
                return reset_malformed_stream(
                    slot, "an informational response ends the stream, or there are too many of them");
            }
            return true;
        }
        if (_block_ends && head.content_length > 0) {
            return reset_malformed_stream(slot, "there are no data where content-length says some");
        }
        stream.content_left = head.content_length;
        stream.part = *next_state(stream.part, MessageInput::head);
        const StreamRef ref = stream.ref();
        if (_block_ends) {
            on_end_stream_received(slot);
        }
        _handler.on_headers(ref, _decoder.fields(), _block_ends);
        return is_alive();
    }

    bool on_trailers_block(std::uint32_t slot) {
        Stream& stream = _streams.at(slot);
        if (!_block_ends || !next_state(stream.part, MessageInput::trailers)) {
            return reset_malformed_stream(slot, "fields came behind data and do not end the stream");
        }
        if (const char* const wrong = check_trailers(_decoder.fields())) {
            return reset_malformed_stream(slot, wrong);
        }
        if (stream.content_left > 0) {
            return reset_malformed_stream(slot, "the data are not as long as content-length says");
        }
        const StreamRef ref = stream.ref();
        on_end_stream_received(slot);
        _handler.on_trailers(ref, _decoder.fields());
        return is_alive();
    }

    // ---- the other frames

    bool on_rst_stream_frame(const FrameHeader& header, ErrorCode code) {
        const std::uint32_t slot = _streams.find(header.stream);
        if (slot == kNone) {
            const StreamState state = _streams.state_of_inactive_stream(header.stream);
            if (!next_state(state, StreamInput::receive_reset)) {
                return on_state_violation(header.stream, state);
            }
            return accept_frame_after_reset();
        }
        if (_role == Role::server &&
            !check_frame_rate_limit()) {  // clients could flood a server by opening and resetting streams
            return false;
        }
        const StreamRef ref = _streams.at(slot).ref();
        _streams.remember_reset_by_peer(ref.id);
        _sender.discard_unsent_data(slot);
        _streams.erase(slot);
        notify_closed(ref, StreamCloseReason{ClosedBy::peer, code, "", code == ErrorCode::refused_stream});
        return is_alive();
    }

    bool on_settings_acknowledged() {
        if (_phase == Phase::settings) {
            return fail({ErrorCode::protocol_error, "the first frame is not SETTINGS"});
        }
        if (_settings_acknowledged) {
            return check_frame_rate_limit();
        }
        _settings_acknowledged = true;
        _decoder.on_settings_ack();
        if (_config.stream_window < kDefaultWindow) {
            for (std::uint32_t slot = 0; slot < _streams.slot_count(); ++slot) {
                _streams.at(slot).receive_window.shrink_after_settings_ack(kDefaultWindow - _config.stream_window);
            }
        }
        return true;
    }

    bool on_settings_frame(Bytes payload) {
        if (_phase == Phase::settings) {
            _phase = Phase::frames;
        } else if (!check_frame_rate_limit()) {
            return false;
        }
        const std::int64_t before = _peer.initial_window;
        const Role from = _role == Role::client ? Role::server : Role::client;
        if (const Failure failure = _peer.apply(payload, from)) {
            return fail(failure);
        }
        if (_peer.initial_window != before && !adjust_send_windows(_peer.initial_window - before)) {
            return fail({ErrorCode::flow_control_error, "SETTINGS_INITIAL_WINDOW_SIZE makes a window too large"});
        }
        _has_peer_settings = true;
        if (!try_reserve_ack_slot()) {
            return fail({ErrorCode::enhance_your_calm, "the peer does not read the responses that it asks for"});
        }
        write_frame(FrameType::settings, flag::kAck, 0, 0);
        _handler.on_settings(_peer);
        return is_alive();
    }

    [[nodiscard]] bool adjust_send_windows(std::int64_t bytes) {
        for (std::uint32_t slot = 0; slot < _streams.slot_count(); ++slot) {
            Stream& stream = _streams.at(slot);
            if (stream.id == 0) {
                continue;
            }
            if (!stream.send_window.adjust_size(bytes)) {
                return false;
            }
            _sender.resume_stream(slot);
        }
        return true;
    }

    bool on_ping_frame(const FrameHeader& header, std::uint64_t payload) {
        if (header.has_flags(flag::kAck)) {
            if (_pings == 0) {
                return check_frame_rate_limit();
            }
            --_pings;
            _handler.on_pong(payload);
            return is_alive();
        }
        if (!check_frame_rate_limit()) {
            return false;
        }
        if (!try_reserve_ack_slot()) {
            return fail({ErrorCode::enhance_your_calm, "the peer does not read the responses that it asks for"});
        }
        store64(write_frame(FrameType::ping, flag::kAck, 0, 8), payload);
        return true;
    }

    bool on_goaway_frame(Bytes payload) {
        if (_goaway_received && !check_frame_rate_limit()) {
            return false;
        }
        _goaway_received = true;
        const std::uint32_t last = load32(payload.data()) & kMaxStreamId;
        const auto code = static_cast<ErrorCode>(load32(payload.data() + 4));
        _handler.on_goaway(last, code, as_text(payload.subspan(8)));
        for (std::uint32_t slot = 0; slot < _streams.slot_count() && is_alive(); ++slot) {
            const Stream& stream = _streams.at(slot);
            if (stream.id > last && _streams.is_locally_initiated(stream.id)) {
                const StreamRef ref = stream.ref();
                remove_stream_after_reset(slot);
                notify_closed(ref, StreamCloseReason{ClosedBy::goaway, code, "", true});
            }
        }
        return is_alive();
    }

    bool on_window_update_frame(const FrameHeader& header, std::uint32_t increment) {
        if (header.stream == 0) {
            if (increment == 0) {
                return fail({ErrorCode::protocol_error, "WINDOW_UPDATE by 0"});
            }
            return _sender.window().adjust_size(increment) ||
                   fail({ErrorCode::flow_control_error, "WINDOW_UPDATE makes the connection's window too large"});
        }
        const std::uint32_t slot = _streams.find(header.stream);
        if (slot == kNone) {
            const StreamState state = _streams.state_of_inactive_stream(header.stream);
            return next_state(state, StreamInput::receive_window_update).has_value() ||
                   on_state_violation(header.stream, state);
        }
        if (increment == 0) {
            return reset_malformed_stream(slot, "WINDOW_UPDATE by 0");
        }
        if (!_streams.at(slot).send_window.adjust_size(increment)) {
            return fail_stream(slot,
                               {ErrorCode::flow_control_error, "WINDOW_UPDATE makes a stream's window too large"});
        }
        _sender.resume_stream(slot);
        return true;
    }

    H& _handler;
    FrameReader _reader;
    std::uint64_t _now_ns = 0;
    bool _delivering = false;
    std::size_t _preface_seen = 0;

    std::uint32_t _data_slot = kNone;  // stream of the DATA frame being read
    std::uint32_t _data_id = 0;
    bool _data_ends = false;

    Buffer _block;  // header block being read, if it spans several frames
    std::uint32_t _block_stream = 0;
    std::uint32_t _block_frames = 0;
    bool _block_ends = false;
};

}  // namespace ycsbpy::http2
