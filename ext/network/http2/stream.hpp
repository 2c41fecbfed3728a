// A table of open streams by id, with lookup in constant time. It allocates only if more streams are open than before.
//
// Streams are stored in reusable slots. An open-addressing hash table maps ids to slots. Ids are hashed by
// multiplication, to avoid long runs of consecutive ids. Closed streams are removed, but the table remembers the last
// 256 streams that each side has reset. If this side has reset a stream, the peer may not know yet, so its frames are
// ignored. If the peer has reset it, further frames are an error of that stream only. Closed streams older than the
// remembered ones are treated as if they had been reset.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

#include "network/http2/frame.hpp"
#include "network/http2/settings.hpp"
#include "network/http2/states.hpp"
#include "network/http2/window.hpp"

namespace ycsbpy::http2 {

inline constexpr std::uint32_t kNone = std::numeric_limits<std::uint32_t>::max();

/// A stream's id and user data, as passed to the connection's event callbacks.
struct StreamRef {
    std::uint32_t id = 0;
    std::uint64_t context = 0;  ///< the caller's value, from `open`
};

struct Stream {
    std::uint32_t id = 0;
    StreamState state = StreamState::idle;
    MessageState part = MessageState::head;
    bool head_sent = false;          ///< this side's HEADERS frame has been written or queued
    bool end_queued = false;         ///< the caller has ended the stream; `state` shows what has been written
    std::uint8_t informational = 0;  ///< number of 1xx responses so far
    std::uint64_t context = 0;
    SendWindow send_window;
    ReceiveWindow receive_window{kDefaultWindow, kDefaultWindow};
    std::int64_t content_left = -1;    ///< bytes left of the peer's content-length; -1: unknown
    std::uint64_t queued = 0;          ///< bytes waiting to be sent
    std::uint64_t headers_offset = 0;  ///< offset of the stream's HEADERS frame among all control frame bytes

    // used by `Sender`: the list of slices to send, and the ring of streams that have any
    std::uint32_t first_slice = kNone;
    std::uint32_t last_slice = kNone;
    std::uint32_t ring_next = kNone;
    std::uint32_t ring_previous = kNone;

    [[nodiscard]] StreamRef ref() const noexcept { return {id, context}; }
};

/// The ids of the last 256 streams that one endpoint has reset, kept to recognise frames that arrive after a reset.
class RecentlyResetStreams {
  public:
    void add(std::uint32_t id) noexcept {
        _max_evicted_id = std::max(_max_evicted_id, _ids[_next]);
        _ids[_next] = id;
        _next = (_next + 1) % _ids.size();
    }
    [[nodiscard]] bool contains(std::uint32_t id) const noexcept {
        return id <= _max_evicted_id || std::find(_ids.begin(), _ids.end(), id) != _ids.end();
    }

  private:
    std::array<std::uint32_t, 256> _ids{};
    std::size_t _next = 0;
    std::uint32_t _max_evicted_id = 0;
};

class StreamTable {
  public:
    explicit StreamTable(Role role) : _role(role), _buckets(16) {}

    [[nodiscard]] std::size_t size() const noexcept { return _size; }

    /// The stream in a slot. References are valid until the next stream is added.
    [[nodiscard]] Stream& at(std::uint32_t slot) noexcept { return _slots[slot]; }
    [[nodiscard]] const Stream& at(std::uint32_t slot) const noexcept { return _slots[slot]; }

    /// Return the index (slot) of the open stream `id` in this table, or `kNone` if there is no such stream.
    [[nodiscard]] std::uint32_t find(std::uint32_t id) const noexcept {
        for (std::size_t bucket = home_bucket(id); _buckets[bucket].id != 0;
             bucket = (bucket + 1) & (_buckets.size() - 1)) {
            if (_buckets[bucket].id == id) [[likely]] {
                return _buckets[bucket].slot;
            }
        }
        return kNone;
    }

    [[nodiscard]] bool is_locally_initiated(std::uint32_t id) const noexcept {
        return (id % 2 == 1) == (_role == Role::client);
    }

    /// The id of the next stream that this side opens; above `kMaxStreamId` if no ids are left.
    [[nodiscard]] std::uint32_t next_local_id() const noexcept {
        return _last_local_id == 0 ? (_role == Role::client ? 1 : 2) : _last_local_id + 2;
    }
    [[nodiscard]] std::uint32_t last_peer_id() const noexcept { return _last_peer_id; }

    /// The state of a stream that is not open: idle, closed or reset.
    [[nodiscard]] StreamState state_of_inactive_stream(std::uint32_t id) const noexcept {
        if (id > (is_locally_initiated(id) ? _last_local_id : _last_peer_id)) {
            return StreamState::idle;
        }
        if (_resets_by_us.contains(id)) {
            return StreamState::reset_by_us;
        }
        return _resets_by_peer.contains(id) ? StreamState::reset_by_peer : StreamState::closed;
    }

    /// Add a stream and return its slot. Its id must be higher than all previous ids of the same side.
    [[nodiscard]] std::uint32_t add(std::uint32_t id) {
        (is_locally_initiated(id) ? _last_local_id : _last_peer_id) = id;
        if (2 * (_size + 1) > _buckets.size()) {
            grow_hash_table();
        }
        std::uint32_t slot;
        if (_free.empty()) {
            slot = static_cast<std::uint32_t>(_slots.size());
            _slots.emplace_back();
            _free.reserve(_slots.capacity());
        } else {
            slot = _free.back();
            _free.pop_back();
            _slots[slot] = Stream{};
        }
        _slots[slot].id = id;
        add_to_hash_table(id, slot);
        ++_size;
        return slot;
    }

    /// Record that this endpoint has reset a stream, so that late frames on it are ignored. Call this before erasing
    /// the stream, and also for a refused stream that was never added.
    void remember_reset_by_us(std::uint32_t id) noexcept { _resets_by_us.add(id); }
    void remember_reset_by_peer(std::uint32_t id) noexcept { _resets_by_peer.add(id); }
    void skip_peer_stream_id(std::uint32_t id) noexcept { _last_peer_id = std::max(_last_peer_id, id); }

    void erase(std::uint32_t slot) noexcept {
        remove_from_hash_table(_slots[slot].id);
        _slots[slot].id = 0;
        _free.push_back(slot);
        --_size;
    }

    /// The length of the array that stores the streams. It includes unused entries, whose stream id is 0.
    [[nodiscard]] std::uint32_t slot_count() const noexcept { return static_cast<std::uint32_t>(_slots.size()); }

  private:
    struct Bucket {
        std::uint32_t id = 0;
        std::uint32_t slot = 0;
    };

    [[nodiscard]] std::size_t home_bucket(std::uint32_t id) const noexcept {
        return (id * std::uint32_t{0x9e3779b1}) >> (32 - std::countr_zero(_buckets.size()));
    }

    void add_to_hash_table(std::uint32_t id, std::uint32_t slot) noexcept {
        std::size_t bucket = home_bucket(id);
        while (_buckets[bucket].id != 0) {
            bucket = (bucket + 1) & (_buckets.size() - 1);
        }
        _buckets[bucket] = {id, slot};
    }

    /// Remove a stream id from the open-addressing hash table. Later entries move back to close the gap, so that no
    /// tombstones are needed.
    void remove_from_hash_table(std::uint32_t id) noexcept {
        const std::size_t mask = _buckets.size() - 1;
        std::size_t gap = home_bucket(id);
        while (_buckets[gap].id != id) {
            gap = (gap + 1) & mask;
        }
        for (std::size_t bucket = (gap + 1) & mask; _buckets[bucket].id != 0; bucket = (bucket + 1) & mask) {
            const std::size_t wanted = home_bucket(_buckets[bucket].id);
            if (((bucket - wanted) & mask) >= ((bucket - gap) & mask)) {
                _buckets[gap] = _buckets[bucket];
                gap = bucket;
            }
        }
        _buckets[gap] = {};
    }

    void grow_hash_table() {
        std::vector<Bucket> old(_buckets.size() * 2);
        old.swap(_buckets);
        for (const Bucket& bucket : old) {
            if (bucket.id != 0) {
                add_to_hash_table(bucket.id, bucket.slot);
            }
        }
    }

    Role _role;
    std::size_t _size = 0;
    std::uint32_t _last_local_id = 0;
    std::uint32_t _last_peer_id = 0;
    std::vector<Stream> _slots;
    std::vector<std::uint32_t> _free;
    std::vector<Bucket> _buckets;
    RecentlyResetStreams _resets_by_us;
    RecentlyResetStreams _resets_by_peer;
};

}  // namespace ycsbpy::http2
