// Inflates gRPC messages that are compressed with gzip or deflate. Some versions of TiKV send them if
// `server.grpc-compression-type` is set, although the client has not offered to accept them.
//
// gRPC's "deflate" is the zlib format. zlib tells the two apart by their first bytes, so `grpc-encoding` is not needed.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <span>

#include "network/http2/buffer.hpp"

#ifdef YCSBPY_ZLIB
#define ZLIB_CONST
#include <zlib.h>
#endif

namespace ycsbpy::grpc {

enum class ReadError : std::uint8_t {
    none,
    compressed,  ///< the message is compressed, and cannot be inflated
    too_large,   ///< longer than the limit, before or after it is inflated
};

#ifdef YCSBPY_ZLIB

class Inflater {
  public:
    static constexpr const char* kErrorMessage = "the response is compressed, but is not valid gzip or deflate";

    /// Inflate a message of at most `limit` bytes into `out`.
    [[nodiscard]] ReadError inflate(std::span<const std::byte> message, std::size_t limit, http2::Buffer& out) {
        z_stream& stream = reset_zlib_stream();
        stream.next_in = reinterpret_cast<const Bytef*>(message.data());
        stream.avail_in = static_cast<uInt>(message.size());
        out.clear();
        int status = Z_OK;
        while (status == Z_OK) {  // at the limit there is no room, but zlib can still read the end of the message
            out.reserve(std::max<std::size_t>(1, std::min(out.size() + kMinOutputBytes, limit)));
            const std::size_t free_bytes = std::min(out.capacity(), limit) - out.size();
            stream.next_out = reinterpret_cast<Bytef*>(out.data() + out.size());
            stream.avail_out = static_cast<uInt>(free_bytes);
            status = ::inflate(&stream, Z_NO_FLUSH);
            static_cast<void>(out.extend(free_bytes - stream.avail_out));
        }
        if (status == Z_STREAM_END && stream.avail_in == 0) {
            return ReadError::none;
        }
        return status == Z_BUF_ERROR && out.size() == limit ? ReadError::too_large : ReadError::compressed;
    }

  private:
    static constexpr std::size_t kMinOutputBytes = 16 << 10;
    static constexpr int kAutoDetectWindowBits = MAX_WBITS + 32;

    struct StreamDeleter {
        void operator()(z_stream* stream) const noexcept {
            inflateEnd(stream);
            delete stream;
        }
    };

    [[nodiscard]] z_stream& reset_zlib_stream() {
        if (_stream == nullptr) {
            _stream.reset(new z_stream{});
            if (inflateInit2(_stream.get(), kAutoDetectWindowBits) != Z_OK) {
                throw std::bad_alloc();
            }
        }
        inflateReset(_stream.get());
        return *_stream;
    }

    std::unique_ptr<z_stream, StreamDeleter> _stream;  ///< made for the first compressed message
};

#else

class Inflater {
  public:
    static constexpr const char* kErrorMessage =
        "the response is compressed, but ycsbpy was built without zlib; install its headers and reinstall ycsbpy, or "
        "write tikv.driver=python";

    [[nodiscard]] static ReadError inflate(std::span<const std::byte>, std::size_t, http2::Buffer&) noexcept {
        return ReadError::compressed;
    }
};

#endif

}  // namespace ycsbpy::grpc
