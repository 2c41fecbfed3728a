// A connection to PD with one stream for timestamps. One request at a time is in flight.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "network/grpc/message.hpp"
#include "network/http2/buffer.hpp"
#include "tikv/kvproto/timestamps.hpp"
#include "tikv/worker/server_stream.hpp"

namespace ycsbpy::engine {

/// A gRPC stream to PD's timestamp oracle (TSO). It passes each response to its `Owner`, which distributes the
/// timestamps.
template <class Owner>
class TimestampStream final : public GrpcClientStream {
  public:
    /// Create a timestamp stream to PD, without connecting yet. `id` is a dummy store id, which the connection pool
    /// needs as a key.
    TimestampStream(Owner& owner, std::uint64_t id, const std::string& address, const loop::TlsContext* tls)
        : GrpcClientStream(address, tls, "/pdpb.PD/Tso"), _owner(owner), _id(id) {}

    [[nodiscard]] std::uint64_t store_id() const noexcept { return _id; }
    [[nodiscard]] std::size_t in_flight() const noexcept override { return _is_in_flight ? 1 : 0; }
    [[nodiscard]] static bool current_batch_has_space(std::size_t) noexcept { return true; }

    /// Request timestamps. No other request may be in flight.
    void request_timestamps(std::uint64_t cluster_id, std::uint64_t count) {
        const std::string request = kvproto::encode_tso_request(cluster_id, count);
        _request.clear();
        grpc::write_prefix(_request.extend(grpc::kPrefixSize), static_cast<std::uint32_t>(request.size()));
        _request.append(http2::as_bytes(request));
        _is_in_flight = _is_unsent = true;
    }

  private:
    // ---- called by the base class

    void on_ready() noexcept override {}
    [[nodiscard]] bool is_idle() const noexcept override { return !_is_in_flight; }
    void send_pending() override {
        if (_is_unsent) {
            _is_unsent = false;
            send(_request.view(), 0);
        }
    }
    [[nodiscard]] bool handle_message(std::string_view message) override {
        const bool is_valid = _owner.handle_message(message, received_ns());
        _is_in_flight = _is_in_flight && !is_valid;  // otherwise, the request is repeated on another connection
        return is_valid;
    }
    void on_buffer_released(std::uint64_t, http2::Sent) noexcept override {}

    Owner& _owner;
    std::uint64_t _id;
    http2::Buffer _request;
    bool _is_in_flight = false;
    bool _is_unsent = false;
};

}  // namespace ycsbpy::engine
