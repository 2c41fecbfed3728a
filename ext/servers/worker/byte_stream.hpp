// The interface through which the `channels` module uses a connection created by the `engine` module.
#pragma once

#include <cstddef>
#include <string_view>

namespace ycsbpy::servers {

/// The interface for non-blocking reads and writes on a connection.
///
/// Errors are return values, because the caller may be in another Python extension module. Each module has its own copy
/// of the C++ runtime, so exceptions must not cross between them.
class ByteStream {
  public:
    virtual ~ByteStream() = default;

    /// Read available data. Returns the byte count, which may be 0, or -1 if the connection is lost.
    [[nodiscard]] virtual std::ptrdiff_t read_into(char* room, std::size_t size) = 0;
    /// Write data. Returns the number of bytes accepted, or -1 if the connection is lost.
    [[nodiscard]] virtual std::ptrdiff_t write_from(std::string_view bytes) = 0;
    /// Whether bytes that `write_from` accepted are still waiting to be sent to the socket.
    [[nodiscard]] virtual bool has_unsent_bytes() const noexcept = 0;
    /// The error message after a read or write has reported a lost connection.
    [[nodiscard]] virtual const char* last_error() const noexcept = 0;
};

}  // namespace ycsbpy::servers
