// The state machines of connections and streams, as tables: (state, input) -> next state.
//
// An input that is not in the table is an error. Which error it is depends only on the state (RFC 9113, sections 3.4,
// 5.1 and 6.10). All decisions on whether a frame is allowed are made here.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "network/http2/error.hpp"
#include "network/http2/frame.hpp"

namespace ycsbpy::http2 {

// ---- frames that are allowed on a connection

enum class Phase : std::uint8_t {
    preface,   ///< a server waits for the client's preface of 24 bytes
    settings,  ///< the first frame must be SETTINGS
    frames,    ///< any frame except CONTINUATION and PUSH_PROMISE (server push is disabled)
    block,     ///< inside a header block: only CONTINUATION of the same stream
    closed,    ///< after an error: all input is ignored
};
inline constexpr std::size_t kPhaseCount = 5;

namespace detail {

[[nodiscard]] constexpr auto make_allowed_frames_table() {
    std::array<std::array<bool, kFrameTypeCount>, kPhaseCount> table{};
    const auto allow = [&table](Phase phase, FrameType type) {
        table[static_cast<std::size_t>(phase)][static_cast<std::size_t>(type)] = true;
    };
    allow(Phase::settings, FrameType::settings);
    allow(Phase::frames, FrameType::data);
    allow(Phase::frames, FrameType::headers);
    allow(Phase::frames, FrameType::priority);
    allow(Phase::frames, FrameType::rst_stream);
    allow(Phase::frames, FrameType::settings);
    allow(Phase::frames, FrameType::ping);
    allow(Phase::frames, FrameType::goaway);
    allow(Phase::frames, FrameType::window_update);
    allow(Phase::frames, FrameType::unknown);
    allow(Phase::block, FrameType::continuation);
    return table;
}

inline constexpr auto kPhaseTable = make_allowed_frames_table();

}  // namespace detail

/// Return a protocol error if the connection's state does not allow this frame type, such as DATA before SETTINGS.
[[nodiscard]] constexpr Failure check_frame_type_allowed(Phase phase, FrameType type) noexcept {
    if (detail::kPhaseTable[static_cast<std::size_t>(phase)][static_cast<std::size_t>(type)]) [[likely]] {
        return {};
    }
    switch (phase) {
        case Phase::settings:
            return {ErrorCode::protocol_error, "the first frame is not SETTINGS"};
        case Phase::block:
            return {ErrorCode::protocol_error, "another frame came within a header block"};
        default:
            return {ErrorCode::protocol_error, "a frame came that may not come here"};
    }
}

// ---- the states of a stream

enum class StreamState : std::uint8_t {
    idle,
    open,
    half_closed_local,
    half_closed_remote,
    closed,
    reset_by_us,    ///< closed by this side; frames that the peer sent before it knew are ignored
    reset_by_peer,  ///< closed by the peer; further frames are answered with another reset
};
inline constexpr std::size_t kStreamStateCount = 7;

enum class StreamInput : std::uint8_t {
    send_headers,
    send_data,
    send_end,
    send_reset,
    receive_headers,
    receive_data,
    receive_end,
    receive_reset,
    receive_window_update,
};
inline constexpr std::size_t kStreamInputCount = 9;

namespace detail {

struct StreamTransition {
    StreamState from;
    StreamInput input;
    StreamState to;
};

inline constexpr std::array kStreamTransitions = [] {
    using S = StreamState;
    using I = StreamInput;
    return std::array{
        StreamTransition{S::idle, I::send_headers, S::open},
        StreamTransition{S::idle, I::receive_headers, S::open},

        StreamTransition{S::open, I::send_headers, S::open},
        StreamTransition{S::open, I::send_data, S::open},
        StreamTransition{S::open, I::send_end, S::half_closed_local},
        StreamTransition{S::open, I::send_reset, S::reset_by_us},
        StreamTransition{S::open, I::receive_headers, S::open},
        StreamTransition{S::open, I::receive_data, S::open},
        StreamTransition{S::open, I::receive_end, S::half_closed_remote},
        StreamTransition{S::open, I::receive_reset, S::reset_by_peer},
        StreamTransition{S::open, I::receive_window_update, S::open},

        StreamTransition{S::half_closed_local, I::send_reset, S::reset_by_us},
        StreamTransition{S::half_closed_local, I::receive_headers, S::half_closed_local},
        StreamTransition{S::half_closed_local, I::receive_data, S::half_closed_local},
        StreamTransition{S::half_closed_local, I::receive_end, S::closed},
        StreamTransition{S::half_closed_local, I::receive_reset, S::reset_by_peer},
        StreamTransition{S::half_closed_local, I::receive_window_update, S::half_closed_local},

        StreamTransition{S::half_closed_remote, I::send_headers, S::half_closed_remote},
        StreamTransition{S::half_closed_remote, I::send_data, S::half_closed_remote},
        StreamTransition{S::half_closed_remote, I::send_end, S::closed},
        StreamTransition{S::half_closed_remote, I::send_reset, S::reset_by_us},
        StreamTransition{S::half_closed_remote, I::receive_reset, S::reset_by_peer},
        StreamTransition{S::half_closed_remote, I::receive_window_update, S::half_closed_remote},

        StreamTransition{S::closed, I::receive_reset, S::closed},
        StreamTransition{S::closed, I::receive_window_update, S::closed},

        StreamTransition{S::reset_by_us, I::receive_headers, S::reset_by_us},
        StreamTransition{S::reset_by_us, I::receive_data, S::reset_by_us},
        StreamTransition{S::reset_by_us, I::receive_end, S::reset_by_us},
        StreamTransition{S::reset_by_us, I::receive_reset, S::reset_by_us},
        StreamTransition{S::reset_by_us, I::receive_window_update, S::reset_by_us},

        StreamTransition{S::reset_by_peer, I::receive_reset, S::reset_by_peer},
        StreamTransition{S::reset_by_peer, I::receive_window_update, S::reset_by_peer},
    };
}();

struct Transition {
    StreamState state = StreamState::idle;
    bool exists = false;
};

[[nodiscard]] constexpr auto make_state_transition_table() {
    std::array<std::array<Transition, kStreamInputCount>, kStreamStateCount> table{};
    for (const StreamTransition& t : kStreamTransitions) {
        table[static_cast<std::size_t>(t.from)][static_cast<std::size_t>(t.input)] = {t.to, true};
    }
    return table;
}

inline constexpr auto kStateTransitionTable = make_state_transition_table();

}  // namespace detail

/// Return a stream's next state after the event `input`, or `std::nullopt` if HTTP/2 forbids that event in `state`.
[[nodiscard]] constexpr std::optional<StreamState> next_state(StreamState state, StreamInput input) noexcept {
    const detail::Transition& to =
        detail::kStateTransitionTable[static_cast<std::size_t>(state)][static_cast<std::size_t>(input)];
    return to.exists ? std::optional(to.state) : std::nullopt;
}

[[nodiscard]] constexpr bool is_closed(StreamState state) noexcept {
    return state == StreamState::closed || state == StreamState::reset_by_us || state == StreamState::reset_by_peer;
}

/// The error for a frame that is not allowed in the state of its stream.
struct StreamStateError {
    Failure failure;
    bool is_connection_error;  ///< true: close the connection; false: reset only the stream
};

[[nodiscard]] constexpr StreamStateError unexpected_frame_error(StreamState state) noexcept {
    switch (state) {
        case StreamState::idle:
            return {{ErrorCode::protocol_error, "a frame came on a stream that nobody has opened"}, true};
        case StreamState::half_closed_remote:
            return {{ErrorCode::stream_closed, "a frame came on a stream that the peer had ended"}, false};
        case StreamState::reset_by_peer:
            return {{ErrorCode::stream_closed, "a frame came on a stream that the peer had reset"}, false};
        default:
            return {{ErrorCode::stream_closed, "a frame came on a stream that was closed"}, true};
    }
}

// ---- the message that the peer sends on a stream (section 8.1)

enum class MessageState : std::uint8_t {
    head,   ///< waiting for the final header section
    body,   ///< expecting DATA or trailers
    ended,  ///< END_STREAM was received
};

enum class MessageInput : std::uint8_t { informational, head, data, trailers };

/// Return the next state of an incoming HTTP message after headers, data or trailers have arrived. Returns
/// `std::nullopt` if they arrived out of order.
[[nodiscard]] constexpr std::optional<MessageState> next_state(MessageState state, MessageInput input) noexcept {
    constexpr std::array<std::array<std::optional<MessageState>, 4>, 3> kTable{{
        // informational, head, data, trailers
        {MessageState::head, MessageState::body, std::nullopt, std::nullopt},
        {std::nullopt, std::nullopt, MessageState::body, MessageState::ended},
        {std::nullopt, std::nullopt, std::nullopt, std::nullopt},
    }};
    return kTable[static_cast<std::size_t>(state)][static_cast<std::size_t>(input)];
}

}  // namespace ycsbpy::http2
