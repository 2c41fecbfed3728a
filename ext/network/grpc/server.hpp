// The server side of gRPC calls, as far as the null server and tests need it.
#pragma once

#include <string>
#include <string_view>

#include "network/grpc/status.hpp"
#include "network/http2/connection.hpp"

namespace ycsbpy::grpc {

/// The gRPC method of a request: a view of its :path header.
[[nodiscard]] inline std::string_view request_path(http2::Fields fields) noexcept {
    for (const http2::hpack::Field& field : fields) {
        if (field.name == ":path") {
            return field.value;
        }
    }
    return {};
}

/// Build the HTTP/2 headers with which a gRPC response begins.
[[nodiscard]] inline http2::hpack::EncodedHeaders encode_response_headers() {
    http2::hpack::EncodedHeaders head;
    head.add(":status", "200").add("content-type", "application/grpc");
    return head;
}

inline void add_status(http2::hpack::EncodedHeaders& block, StatusCode code, std::string_view message) {
    block.add("grpc-status", std::to_string(static_cast<unsigned>(code)));
    if (!message.empty()) {
        block.add("grpc-message", percent_encode(message));
    }
}

/// Build the HTTP/2 trailers that end a gRPC response with this status.
[[nodiscard]] inline http2::hpack::EncodedHeaders trailers(StatusCode code, std::string_view message = {}) {
    http2::hpack::EncodedHeaders block;
    add_status(block, code, message);
    return block;
}

/// Header and trailers in one block, for a response without messages.
[[nodiscard]] inline http2::hpack::EncodedHeaders trailers_only(StatusCode code, std::string_view message = {}) {
    http2::hpack::EncodedHeaders block = encode_response_headers();
    add_status(block, code, message);
    return block;
}

}  // namespace ycsbpy::grpc
