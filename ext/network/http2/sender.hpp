// The send queue of a connection: control frames first, then DATA as far as the flow control windows allow.
//
// DATA is divided into frames only when the caller is about to write (`gather_output`), and the frames are accounted
// for only when they have been written (`on_bytes_written`). So replies to PING never wait behind data, frames use the
// current windows and sizes, and unsent data of a reset stream is dropped. If a frame was written partially, its rest
// is sent before anything else.
//
// Payloads are not copied. A slice points to the caller's bytes until its tag is released, which happens when all of it
// has been written or will never be written. Streams with data to send take turns in a ring, so that a large message
// does not delay small ones. A stream whose own window is exhausted leaves the ring until the window grows.
#pragma once

#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include "network/http2/buffer.hpp"
#include "network/http2/frame.hpp"
#include "network/http2/stream.hpp"
#include "network/http2/window.hpp"

namespace ycsbpy::http2 {

enum class SliceKind : std::uint8_t { data, trailers };

/// How much of a queued message was written to the socket before its buffer was released. With `nothing`, the peer
/// cannot have processed the message. Otherwise, only a response shows whether it has.
enum class Sent : std::uint8_t { nothing, part, all };

struct SendCompletion {
    std::uint64_t tag;
    Sent sent;
};

class Sender {
  public:
    explicit Sender(StreamTable& streams) : _streams(streams) {}

    /// The connection-level flow control window for sending.
    [[nodiscard]] SendWindow& window() noexcept { return _window; }

    /// Buffer for complete frames that are not subject to flow control.
    [[nodiscard]] Buffer& control_frame_buffer() noexcept { return _control; }
    [[nodiscard]] bool is_control_buffer_empty() const noexcept { return _control.empty(); }

    [[nodiscard]] bool wants_write() const noexcept {
        return _partial_frame.left() != 0 || !_control.empty() || (_next_ring_slot != kNone && !_stopped);
    }

    /// The message buffers that the caller may now reuse, because they were sent or dropped. Each entry has the ID
    /// (`tag`) that the caller gave the buffer. The caller clears this list after processing it.
    [[nodiscard]] std::vector<SendCompletion>& released_buffers() noexcept { return _released; }

    /// The number of control frame bytes written to the socket so far. `total_control_frame_bytes` adds those still
    /// queued.
    [[nodiscard]] std::uint64_t control_bytes_written() const noexcept { return _control_written; }
    [[nodiscard]] std::uint64_t total_control_frame_bytes() const noexcept {
        return _control_written + _control.size() - _control_sent;
    }

    void queue(std::uint32_t slot, SliceKind kind, std::span<const std::byte> bytes, std::uint64_t tag, bool ends) {
        const std::uint32_t index = allocate_send_queue_entry();
        _slices[index] = Slice{bytes.data(), bytes.size(), 0, tag, kNone, kind, ends};
        Stream& stream = _streams.at(slot);
        (stream.first_slice == kNone ? stream.first_slice : _slices[stream.last_slice].next) = index;
        stream.last_slice = index;
        stream.queued += bytes.size();
        schedule_stream(slot);
    }

    /// Let a stream send again after its flow control window has grown.
    void resume_stream(std::uint32_t slot) noexcept {
        if (_streams.at(slot).first_slice != kNone) {
            schedule_stream(slot);
        }
    }

    void discard_unsent_data(std::uint32_t slot) {
        Stream& stream = _streams.at(slot);
        unschedule_stream(slot);
        for (std::uint32_t index = stream.first_slice; index != kNone;) {
            const std::uint32_t following = _slices[index].next;
            if (_partial_frame.left() != 0 && _partial_frame.slice == index) {
                _partial_frame.finishes = true;
            } else {
                release_send_queue_entry(index, _slices[index].sent == 0 ? Sent::nothing : Sent::part);
            }
            index = following;
        }
        stream.first_slice = stream.last_slice = kNone;
        stream.queued = 0;
    }

    /// From now on, send only control frames and the rest of a partially written frame.
    void stop() noexcept { _stopped = true; }

    /// Fill `out` with the bytes to write next. Returns the number of entries used.
    [[nodiscard]] std::size_t gather_output(std::span<iovec> out, std::uint32_t max_frame) {
        std::size_t used = 0;
        const auto put = [&](const std::byte* data, std::size_t size) {
            if (size != 0 && used < out.size()) {
                out[used++] = {const_cast<std::byte*>(data), size};
            }
        };
        _plan.clear();
        if (out.size() < 3) {
            return 0;
        }
        put(_partial_frame.header.data() + (kFrameHeaderSize - _partial_frame.header_left), _partial_frame.header_left);
        put(_partial_frame.payload, _partial_frame.payload_left);
        put(_control.data() + _control_sent, _control.size() - _control_sent);
        if (!_stopped && _next_ring_slot != kNone) {
            _plan.reserve((out.size() - used) / 2);
            choose_frames_to_send((out.size() - used) / 2, max_frame);
            for (const PlannedFrame& frame : _plan) {
                put(frame.header.data(), kFrameHeaderSize);
                put(frame.payload, frame.size);
            }
        }
        return used;
    }

    /// Remove `count` bytes from the send queue after they were written to the socket. Calls `ended(slot)` for each
    /// stream whose END_STREAM frame was among those bytes.
    template <class Ended>
    void on_bytes_written(std::size_t count, Ended&& ended) {
        count -= advance_partial_frame(count);
        const std::size_t control = std::min(count, _control.size() - _control_sent);
        count -= control;
        _control_sent += control;
        _control_written += control;
        if (_control_sent == _control.size()) {
            _control.clear();
            _control_sent = 0;
        }
        for (std::size_t i = 0; i < _plan.size() && count != 0; ++i) {
            const bool finished = charge_flow_control(_plan[i]);
            const std::size_t size = kFrameHeaderSize + _plan[i].size;
            if (count >= size) {
                count -= size;
                if (finished) {
                    release_send_queue_entry(_plan[i].slice, Sent::all);
                }
            } else {
                save_partial_frame(_plan[i], finished, count);
                count = 0;
            }
            if (_plan[i].ends) {
                ended(_plan[i].slot);
            }
        }
        _plan.clear();
    }

    /// Discard unsent control frames and any partially written frame after the connection has closed. Call
    /// `discard_unsent_data` for every stream first.
    void discard_pending_output() {
        if (_partial_frame.left() != 0 && _partial_frame.finishes) {
            release_send_queue_entry(_partial_frame.slice, Sent::part);
        }
        _partial_frame = {};
        _control.clear();
        _control_sent = 0;
        _plan.clear();
        stop();
    }

  private:
    struct Slice {
        const std::byte* data;
        std::size_t size;
        std::size_t sent;  ///< bytes in frames that are completely or partially written
        std::uint64_t tag;
        std::uint32_t next;
        SliceKind kind;
        bool ends;
    };

    struct PlannedFrame {
        std::array<std::byte, kFrameHeaderSize> header;
        bool ends;
        std::uint32_t slot;
        std::uint32_t slice;
        std::uint32_t size;
        const std::byte* payload;
    };

    struct PartialFrame {
        std::array<std::byte, kFrameHeaderSize> header{};
        bool finishes = false;  ///< whether its slice is released when the frame has been written
        std::uint32_t slice = kNone;
        std::size_t header_left = 0;
        std::size_t payload_left = 0;
        const std::byte* payload = nullptr;

        [[nodiscard]] std::size_t left() const noexcept { return header_left + payload_left; }
    };

    static constexpr std::size_t kRoundRobinBytes = 65'536;  ///< bytes that a stream may send per turn if others wait

    // ---- slices

    [[nodiscard]] std::uint32_t allocate_send_queue_entry() {
        if (_free_slices.empty()) {
            _slices.emplace_back();
            _free_slices.reserve(_slices.capacity());
            _released.reserve(_slices.capacity());
            return static_cast<std::uint32_t>(_slices.size() - 1);
        }
        const std::uint32_t index = _free_slices.back();
        _free_slices.pop_back();
        return index;
    }

    void release_send_queue_entry(std::uint32_t index, Sent sent) {
        _released.push_back({_slices[index].tag, sent});
        _free_slices.push_back(index);
    }

    // ---- the ring

    void schedule_stream(std::uint32_t slot) noexcept {
        Stream& stream = _streams.at(slot);
        if (stream.ring_next != kNone) {
            return;
        }
        ++_ring_size;
        if (_next_ring_slot == kNone) {
            _next_ring_slot = stream.ring_next = stream.ring_previous = slot;
            return;
        }
        Stream& first = _streams.at(_next_ring_slot);
        stream.ring_next = _next_ring_slot;
        stream.ring_previous = first.ring_previous;
        _streams.at(first.ring_previous).ring_next = slot;
        first.ring_previous = slot;
    }

    void unschedule_stream(std::uint32_t slot) noexcept {
        Stream& stream = _streams.at(slot);
        if (stream.ring_next == kNone) {
            return;
        }
        --_ring_size;
        _streams.at(stream.ring_previous).ring_next = stream.ring_next;
        _streams.at(stream.ring_next).ring_previous = stream.ring_previous;
        if (_next_ring_slot == slot) {
            _next_ring_slot = stream.ring_next == slot ? kNone : stream.ring_next;
        }
        stream.ring_next = stream.ring_previous = kNone;
    }

    // ---- dividing data into frames

    void choose_frames_to_send(std::size_t frames, std::uint32_t max_frame) {
        std::uint64_t window = _window.available();
        const std::size_t quantum = _ring_size == 1 ? std::numeric_limits<std::size_t>::max() : kRoundRobinBytes;
        std::uint32_t slot = _next_ring_slot;
        for (std::size_t left = _ring_size; left != 0 && _plan.size() < frames; --left) {
            const std::uint32_t following = _streams.at(slot).ring_next;
            if (plan_stream_frames(slot, frames, max_frame, quantum, window)) {
                unschedule_stream(slot);
            }
            slot = following;
        }
        if (_next_ring_slot != kNone) {
            _next_ring_slot = _streams.at(_next_ring_slot).ring_next;
        }
    }

    /// Divide a stream's queued data into frames for the next write. Returns true if the stream is blocked by its own
    /// flow control window.
    [[nodiscard]] bool plan_stream_frames(std::uint32_t slot, std::size_t frames, std::uint32_t max_frame,
                                          std::size_t quantum, std::uint64_t& connection_window) {
        const Stream& stream = _streams.at(slot);
        std::uint64_t window = stream.send_window.available();
        for (std::uint32_t index = stream.first_slice; index != kNone; index = _slices[index].next) {
            const Slice& slice = _slices[index];
            if (slice.kind == SliceKind::trailers) {
                if (_plan.size() < frames) {
                    plan_trailers_frame(stream.id, slot, index);
                }
                return false;
            }
            std::size_t at = slice.sent;
            do {
                const std::size_t left = slice.size - at;
                const std::size_t may = std::min<std::uint64_t>({window, connection_window, max_frame, quantum});
                const auto size = static_cast<std::uint32_t>(std::min(left, may));
                if (_plan.size() == frames || (size == 0 && left != 0)) {
                    return window == 0 && index == stream.first_slice && at == slice.sent;
                }
                plan_data_frame(stream.id, slot, index, at, size);
                at += size;
                window -= size;
                connection_window -= size;
                quantum -= size;
            } while (at != slice.size);
        }
        return false;
    }

    void plan_data_frame(std::uint32_t id, std::uint32_t slot, std::uint32_t index, std::size_t at,
                         std::uint32_t size) {
        const Slice& slice = _slices[index];
        const bool ends = slice.ends && at + size == slice.size;
        PlannedFrame& frame = _plan.emplace_back(PlannedFrame{{}, ends, slot, index, size, slice.data + at});
        write_frame_header(frame.header.data(), {size, FrameType::data, ends ? flag::kEndStream : std::uint8_t{0}, id});
    }

    void plan_trailers_frame(std::uint32_t id, std::uint32_t slot, std::uint32_t index) {
        const Slice& slice = _slices[index];
        const auto size = static_cast<std::uint32_t>(slice.size);
        PlannedFrame& frame = _plan.emplace_back(PlannedFrame{{}, true, slot, index, size, slice.data});
        write_frame_header(frame.header.data(), {size, FrameType::headers, flag::kEndStream | flag::kEndHeaders, id});
    }

    // ---- accounting for written bytes

    [[nodiscard]] std::size_t advance_partial_frame(std::size_t count) {
        if (_partial_frame.left() == 0) {
            return 0;
        }
        const std::size_t of_header = std::min(count, _partial_frame.header_left);
        const std::size_t of_payload = std::min(count - of_header, _partial_frame.payload_left);
        _partial_frame.header_left -= of_header;
        _partial_frame.payload_left -= of_payload;
        _partial_frame.payload += of_payload;
        if (_partial_frame.left() == 0 && _partial_frame.finishes) {
            const Slice& slice = _slices[_partial_frame.slice];
            release_send_queue_entry(_partial_frame.slice, slice.sent == slice.size ? Sent::all : Sent::part);
        }
        return of_header + of_payload;
    }

    /// Charge a written frame to the flow control windows. Returns true if it was the last frame of its queued message.
    [[nodiscard]] bool charge_flow_control(const PlannedFrame& frame) {
        Stream& stream = _streams.at(frame.slot);
        Slice& slice = _slices[frame.slice];
        if (slice.kind == SliceKind::data) {
            stream.send_window.use(frame.size);
            _window.use(frame.size);
        }
        slice.sent += frame.size;
        stream.queued -= frame.size;
        if (slice.sent != slice.size) {
            return false;
        }
        stream.first_slice = slice.next;
        if (stream.first_slice == kNone) {
            stream.last_slice = kNone;
            unschedule_stream(frame.slot);
        }
        return true;
    }

    void save_partial_frame(const PlannedFrame& frame, bool finished, std::size_t written) noexcept {
        _partial_frame.header = frame.header;
        _partial_frame.finishes = finished;
        _partial_frame.slice = frame.slice;
        const std::size_t of_header = std::min(written, kFrameHeaderSize);
        _partial_frame.header_left = kFrameHeaderSize - of_header;
        _partial_frame.payload_left = frame.size - (written - of_header);
        _partial_frame.payload = frame.payload + (written - of_header);
    }

    StreamTable& _streams;
    SendWindow _window;
    Buffer _control;
    std::size_t _control_sent = 0;  // written bytes at the front of `_control`
    std::uint64_t _control_written = 0;
    bool _stopped = false;
    PartialFrame _partial_frame;
    std::vector<PlannedFrame> _plan;
    std::vector<Slice> _slices;
    std::vector<std::uint32_t> _free_slices;
    std::vector<SendCompletion> _released;
    std::uint32_t _next_ring_slot = kNone;
    std::size_t _ring_size = 0;
};

}  // namespace ycsbpy::http2
