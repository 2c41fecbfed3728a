// One connection to a store, with one BatchCommands stream for requests and responses.
//
// Commands are held back until the store has sent its HTTP/2 settings. The kernel accepts connections even for a
// suspended process, and a write that was sent there could not safely be sent to another store. A command that is
// abandoned before that is never sent.
//
// Commands are appended to an open batch, which is closed and sent at the end of a pass of the event loop. Responses
// carry the ids of their commands. When the connection is lost, `drain_in_flight_commands` reports for each command in
// flight whether the store can have received it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tikv/kvproto/commands.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/kvproto/swap.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/server_stream.hpp"

namespace ycsbpy::engine {

/// A connection to one TiKV store, with a BatchCommands stream. It reports readiness and responses to its `Owner`, the
/// engine's `Worker`. The owner is a template parameter to avoid a virtual call per command.
template <class Owner>
class StoreConnection final : public GrpcClientStream {
  public:
    /// Create a connection to a store, which is not opened until `dial` is called.
    ///
    /// `tls` is null for a plaintext connection. A TLS context must outlive the connection.
    StoreConnection(Owner& owner, std::uint64_t store_id, const std::string& address, const loop::TlsContext* tls)
        : GrpcClientStream(address, tls, "/tikvpb.Tikv/BatchCommands"), _owner(owner), _store_id(store_id) {}

    [[nodiscard]] std::uint64_t store_id() const noexcept { return _store_id; }
    /// Number of commands without a response, including abandoned ones.
    [[nodiscard]] std::size_t in_flight() const noexcept override { return _slots.size() - _free_slots.size(); }

    /// Record that a raw write succeeded at time `now`.
    void record_write_success(std::int64_t now) noexcept { _written_ns = now; }
    /// Whether a raw write has succeeded within `kWriteStallNs`, which shows that the store's disk is not hung.
    [[nodiscard]] bool has_recent_successful_write(std::int64_t now) const noexcept {
        return now - _written_ns < kWriteStallNs;
    }

    // ---- commands

    /// Whether a BatchCommands message is being built and has fewer than `max_commands` commands.
    [[nodiscard]] bool current_batch_has_space(std::size_t max_commands) const noexcept {
        return _open_batch != nullptr && !_open_batch->is_swap && _open_batch->ids.size() < max_commands;
    }

    /// Add a client's command to the BatchCommands message being built, and return the buffer to encode it into.
    ///
    /// - `slot`: receives a handle for the command, which `abandon_command` accepts.
    /// - `limit`: the maximum commands per message. A new message is started if the current one is full.
    [[nodiscard]] http2::Buffer& buffer_for_new_command(std::uint32_t client, std::uint32_t& slot,
                                                        std::uint32_t limit) {
        if (_open_batch == nullptr) {
            begin_batch();
        } else if (_open_batch->ids.size() >= limit || _open_batch->is_swap) {
            close_batch();
            begin_batch();
        }
        if (_free_slots.empty()) {
            slot = static_cast<std::uint32_t>(_slots.size());
            _slots.emplace_back();
        } else {
            slot = _free_slots.back();
            _free_slots.pop_back();
        }
        Slot& entry = _slots[slot];
        entry.client = client;
        entry.batch = _open_batch->number;
        _open_batch->ids.push_back(std::uint64_t{entry.generation} << kSlotBits | slot);
        return _open_batch->bytes;
    }

    /// Register a client's compare-and-swap request, and return the buffer to encode it into. BatchCommands has no such
    /// command, so it is sent as a unary RPC.
    [[nodiscard]] http2::Buffer& buffer_for_new_cas_request(std::uint32_t client, std::uint32_t& slot) {
        http2::Buffer& bytes = buffer_for_new_command(client, slot, 1);
        _open_batch->is_swap = true;
        return bytes;
    }

    /// Stop waiting for a command's response, and return whether the store may have received the command. If the
    /// connection is still being established, the command is never sent.
    [[nodiscard]] bool abandon_command(std::uint32_t slot) noexcept {
        _slots[slot].client = kNoClient;
        _has_abandoned = _has_abandoned || !is_ready();
        return is_ready();
    }

    /// Report the pending commands of a lost connection, so that they can be retried or failed.
    ///
    /// Calls `on_lost(client, unsent)` for each client that still waits for a response. `unsent` is true if the store
    /// cannot have received the client's command.
    template <class OnLost>
    void drain_in_flight_commands(OnLost&& on_lost) {
        if (_open_batch != nullptr) {
            _unsent.push_back(_open_batch->number);
            _open_batch = nullptr;
        }
        for (const Batch* const batch : _held_batches) {
            _unsent.push_back(batch->number);
        }
        for (Slot& slot : _slots) {
            if (slot.client != kNoClient) {
                const std::uint32_t client = std::exchange(slot.client, kNoClient);
                const bool unsent = std::find(_unsent.begin(), _unsent.end(), slot.batch) != _unsent.end();
                on_lost(client, unsent);
            }
        }
        _slots.clear();
        _free_slots.clear();
        close_socket();
    }

  private:
    static constexpr unsigned kSlotBits = 24;
    static constexpr std::size_t kMaxRetainedBytes = std::size_t{4} << 20;
    static constexpr std::int64_t kWriteStallNs =
        4'000'000'000;  ///< a store's disk hangs if no write succeeds for so long

    struct Slot {
        std::uint32_t client = kNoClient;
        std::uint32_t generation = 0;
        std::uint64_t batch = 0;
    };
    struct Batch {
        http2::Buffer bytes;
        std::vector<std::uint64_t> ids;
        std::uint64_t number = 0;
        std::uint64_t entry = 0;
        bool is_swap = false;
    };

    // ---- called by the base class

    void on_ready() override {
        _owner.on_store_ready(_store_id, received_ns());
        if (_has_abandoned) {
            discard_unsent_batches();
        }
    }

    [[nodiscard]] bool is_idle() const noexcept override {
        return std::ranges::all_of(_slots, [](const Slot& one) { return one.client == kNoClient; });
    }

    void send_pending() override {
        if (is_ready()) {
            for (Batch* const batch : std::exchange(_held_batches, {})) {
                send_batch(*batch);
            }
        }
        if (_open_batch != nullptr) {
            close_batch();
        }
    }

    [[nodiscard]] bool handle_message(std::string_view message) override {
        return _reader.read(
            message, [this](std::uint64_t id, const kvproto::Response& response) { dispatch_response(id, response); });
    }

    void on_buffer_released(std::uint64_t tag, http2::Sent sent) override {
        Batch* const batch = _batches[tag].get();
        if (sent != http2::Sent::all) {  // a store processes only complete messages
            _unsent.push_back(batch->number);
        }
        batch->bytes.clear();
        batch->bytes.shrink(kMaxRetainedBytes);
        batch->ids.clear();
        _free_batches.push_back(tag);
    }

    void on_unary_rpc_ended(std::uint64_t id, const grpc::Status& status, std::string_view message) override {
        constexpr auto kSwap = static_cast<std::uint32_t>(kvproto::Command::raw_swap);
        kvproto::Response response;
        const bool is_ok = status.code == grpc::StatusCode::ok;
        if (is_ok ? kvproto::read_response_body(kSwap, message, response)
                  : status.code == grpc::StatusCode::unimplemented && status.origin == grpc::Origin::server) {
            return dispatch_response(id, response);
        }
        std::erase(_unsent, _slots[in_flight_table_index_of(id)].batch);
        if (const std::uint32_t client = release_command_slot(id); client != kNoClient) {
            _owner.on_unary_rpc_failed(client, is_ok ? "a response cannot be read" : status.message,
                                       status.unprocessed);
        }
    }

    // ---- batches

    void send_batch(const Batch& batch) {
        if (batch.is_swap) {
            send_unary(kvproto::kSwapPath, batch.bytes.view(), batch.entry, batch.ids.front());
        } else {
            send(batch.bytes.view(), batch.entry);
        }
    }

    void begin_batch() {
        if (_free_batches.empty()) {
            _free_batches.push_back(_batches.size());
            _batches.push_back(std::make_unique<Batch>());
            _batches.back()->entry = _batches.size() - 1;
        }
        _open_batch = _batches[_free_batches.back()].get();
        _free_batches.pop_back();
        _open_batch->number = ++_last_batch;
        _open_batch->is_swap = false;
        [[maybe_unused]] std::byte* const prefix = _open_batch->bytes.extend(grpc::kPrefixSize);
    }

    void close_batch() {
        Batch* const batch = std::exchange(_open_batch, nullptr);
        if (!batch->is_swap) {
            kvproto::commands::append_request_ids(batch->bytes, batch->ids);
        }
        grpc::write_prefix(batch->bytes.data(), static_cast<std::uint32_t>(batch->bytes.size() - grpc::kPrefixSize));
        if (is_ready()) {
            send_batch(*batch);
        } else {
            _held_batches.push_back(batch);
        }
    }

    /// Discard the messages that were buffered while connecting, so that timed-out commands never reach the store.
    ///
    /// The commands that have not timed out are queued again, to be encoded in new messages.
    void discard_unsent_batches() {
        for (const Batch* const batch : std::exchange(_held_batches, {})) {
            on_buffer_released(batch->entry, http2::Sent::nothing);
        }
        _free_slots.clear();
        for (const Slot& slot : std::exchange(_slots, {})) {
            if (slot.client != kNoClient) {
                _owner.requeue_unsent(slot.client, received_ns());
            }
        }
    }

    [[nodiscard]] static std::uint32_t in_flight_table_index_of(std::uint64_t id) noexcept {
        return static_cast<std::uint32_t>(id & ((1U << kSlotBits) - 1));
    }

    /// Remove a completed command from the table of commands in flight. Returns the index of its waiting client, or
    /// `kNoClient`.
    [[nodiscard, gnu::flatten]] std::uint32_t release_command_slot(std::uint64_t id) {
        const std::uint32_t slot = in_flight_table_index_of(id);
        if (slot >= _slots.size() || _slots[slot].generation != static_cast<std::uint32_t>(id >> kSlotBits)) {
            return kNoClient;  // not a command in flight
        }
        ++_slots[slot].generation;
        _free_slots.push_back(slot);
        return std::exchange(_slots[slot].client, kNoClient);
    }

    void dispatch_response(std::uint64_t id, const kvproto::Response& response) {
        if (const std::uint32_t client = release_command_slot(id); client != kNoClient) {
            _owner.on_response(client, response, received_ns());
        }
    }

    Owner& _owner;
    std::uint64_t _store_id;
    std::int64_t _written_ns = 0;  ///< when a raw write last succeeded; 0 if none has
    std::uint64_t _last_batch = 0;
    Batch* _open_batch = nullptr;
    std::vector<std::unique_ptr<Batch>> _batches;
    std::vector<std::uint64_t> _free_batches;
    std::vector<Batch*> _held_batches;  ///< closed batches that wait for the store's settings
    bool _has_abandoned = false;        ///< whether commands were abandoned before the store was ready
    std::vector<std::uint64_t> _unsent;
    std::vector<Slot> _slots;
    std::vector<std::uint32_t> _free_slots;
    kvproto::BatchResponseReader _reader;
};

}  // namespace ycsbpy::engine
