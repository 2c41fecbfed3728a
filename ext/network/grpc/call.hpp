// A gRPC call on the client side: the request header, and the state of the response.
//
// The owner passes all events of the call's stream from `http2::Connection` to the call. The call always ends with a
// status, whether the server sends trailers, no body, something other than gRPC or a reset, or the connection is lost.
// When `Progress` is `finished`, the owner must call `connection.reset(id, call.rst_stream_error_code())`. This closes
// the stream if it is still open, for example if the trailers arrived before the request had ended.
//
// Reuse calls with `start`: a call keeps its buffer, so only the first use allocates memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "network/grpc/message.hpp"
#include "network/grpc/status.hpp"
#include "network/http2/connection.hpp"

namespace ycsbpy::grpc {

/// The values for the HTTP/2 headers of a gRPC request. Encode them once per method and server with
/// `encode_request_headers`, and reuse the encoded block.
struct Request {
    std::string_view path;  ///< /package.Service/Method
    std::string_view authority;
    std::string_view user_agent;
    bool secure = false;
};

[[nodiscard]] inline http2::hpack::EncodedHeaders encode_request_headers(const Request& request) {
    http2::hpack::EncodedHeaders head;
    head.add(":method", "POST")
        .add(":scheme", request.secure ? "https" : "http")
        .add(":path", request.path)
        .add(":authority", request.authority)
        .add("te", "trailers")
        .add("content-type", "application/grpc")
        .add("user-agent", request.user_agent);
    return head;
}

enum class CallKind : std::uint8_t {
    unary,      ///< the response has exactly one message if the status is OK
    streaming,  ///< the response has any number of messages
};

enum class Progress : std::uint8_t { open, finished };

class Call {
  public:
    explicit Call(std::uint32_t message_limit = kDefaultMessageLimit) noexcept : _reader(message_limit) {}

    /// Reset this object for a new gRPC call, keeping its buffer.
    void start(CallKind kind) noexcept {
        _kind = kind;
        _progress = Progress::open;
        _http_status = 0;
        _messages = 0;
        _reader.reset_for_new_stream();
        _status.code = StatusCode::ok;
        _status.origin = Origin::server;
        _status.unprocessed = false;
        _status.message.clear();
    }

    [[nodiscard]] Progress progress() const noexcept { return _progress; }

    /// How the call ended. Valid only after it has finished.
    [[nodiscard]] const Status& status() const noexcept { return _status; }

    /// The error code for the RST_STREAM frame that closes the HTTP/2 stream if it is still open after the call ends.
    [[nodiscard]] http2::ErrorCode rst_stream_error_code() const noexcept {
        return _status.origin == Origin::client ? http2::ErrorCode::cancel : http2::ErrorCode::no_error;
    }

    Progress on_headers(http2::Fields fields, bool end) {
        if (_progress == Progress::finished) {
            return _progress;
        }
        bool is_grpc = false;
        for (const http2::hpack::Field& field : fields) {
            if (field.name == ":status") {
                _http_status = parse_http_status(field.value);
            } else if (field.name == "content-type") {
                is_grpc = is_grpc_type(field.value);
            }
        }
        if (end) {
            return finish_from_trailers(fields);
        }
        if (!is_grpc) {
            return fail_locally(status_from_http(_http_status), "the response is not application/grpc");
        }
        return _progress;
    }

    /// Process the payload of a DATA frame. Calls `on_message(bytes)` for each complete gRPC message. The callback must
    /// not destroy this object.
    template <class OnMessage>
    Progress on_data(Bytes data, bool end, OnMessage&& on_message) {
        if (_progress == Progress::finished) {
            return _progress;
        }
        const bool readable = _reader.feed(data, [&](Bytes message) {
            if (++_messages == 1 || _kind == CallKind::streaming) {
                on_message(message);
            }
        });
        if (!readable) {
            return _reader.error() == ReadError::compressed
                       ? fail_locally(StatusCode::internal, Inflater::kErrorMessage)
                       : fail_locally(StatusCode::resource_exhausted, "a message is larger than the limit");
        }
        return end ? finish_from_trailers({}) : _progress;
    }

    Progress on_trailers(http2::Fields fields) {
        return _progress == Progress::finished ? _progress : finish_from_trailers(fields);
    }

    Progress on_closed(const http2::StreamCloseReason& closed) {
        if (_progress == Progress::finished) {
            return _progress;
        }
        switch (closed.by) {
            case http2::ClosedBy::peer:
                end(status_from_reset(closed.code), Origin::stream, "the server reset the stream: ");
                _status.message += http2::name(closed.code);
                break;
            case http2::ClosedBy::violation:
                end(status_from_reset(closed.code), Origin::client, closed.reason);
                break;
            case http2::ClosedBy::goaway:
                end(StatusCode::unavailable, Origin::connection, "the server is leaving: ");
                _status.message += http2::name(closed.code);
                break;
            case http2::ClosedBy::connection:
                end(StatusCode::unavailable, Origin::connection, closed.reason);
                break;
        }
        _status.unprocessed = closed.unprocessed;
        return _progress;
    }

    /// End the call from this side, for example after a timeout.
    Progress cancel(StatusCode code, std::string_view why) {
        return _progress == Progress::finished ? _progress : fail_locally(code, why);
    }

  private:
    [[nodiscard]] static std::uint32_t parse_http_status(std::string_view digits) noexcept {
        std::uint32_t value = 0;
        for (const char c : digits) {
            value = value * 10 + static_cast<std::uint32_t>(c - '0');  // three digits, as the connection has checked
        }
        return value;
    }

    [[nodiscard]] static bool is_grpc_type(std::string_view type) noexcept {
        constexpr std::string_view kType = "application/grpc";
        return type.starts_with(kType) &&
               (type.size() == kType.size() || type[kType.size()] == '+' || type[kType.size()] == ';');
    }

    Progress end(StatusCode code, Origin origin, std::string_view message) {
        _progress = Progress::finished;
        _status.code = code;
        _status.origin = origin;
        _status.message = message;
        return _progress;
    }
    Progress fail_locally(StatusCode code, std::string_view message) { return end(code, Origin::client, message); }

    /// Finish the call after the server has ended the stream. `fields` should contain the grpc-status.
    Progress finish_from_trailers(http2::Fields fields) {
        bool has_status = false;
        _progress = Progress::finished;
        for (const http2::hpack::Field& field : fields) {
            if (field.name == "grpc-status") {
                has_status = true;
                _status.code = parse_status(field.value);
            } else if (field.name == "grpc-message") {
                percent_decode(field.value, _status.message);
            }
        }
        if (!has_status) {
            return end(status_from_http(_http_status), Origin::stream, "the response ends without a grpc-status");
        }
        if (_status.code != StatusCode::ok) {
            return _progress;
        }
        if (_reader.has_partial_message()) {
            return fail_locally(StatusCode::internal, "the response ends within a message");
        }
        if (_kind == CallKind::unary && _messages != 1) {
            return fail_locally(StatusCode::unimplemented, "the response to a unary call is not one message");
        }
        return _progress;
    }

    CallKind _kind = CallKind::unary;
    Progress _progress = Progress::finished;
    std::uint32_t _http_status = 0;
    std::uint64_t _messages = 0;
    MessageReader _reader;
    Status _status;
};

}  // namespace ycsbpy::grpc
