// How the module `channels` reads and writes a connection that the module `engine` has made.
#pragma once

#include <cstddef>
#include <string_view>

namespace ycsbpy::servers {

/// No function waits. A lost connection is told by a result and not by an exception: each module of a wheel has its own
/// copy of the C++ library, so exceptions should not pass from one module to another.
class ByteStream {
  public:
    virtual ~ByteStream() = default;

    /// Returns how many bytes were put into `room`: 0 if none have arrived, and -1 if the connection is lost.
    [[nodiscard]] virtual std::ptrdiff_t read_into(char* room, std::size_t size) = 0;
    /// Returns how many bytes were taken, or -1 if the connection is lost.
    [[nodiscard]] virtual std::ptrdiff_t write_from(std::string_view bytes) = 0;
    /// Whether bytes that were taken still wait for the socket.
    [[nodiscard]] virtual bool has_unsent() const noexcept = 0;
    /// Why the connection is lost.
    [[nodiscard]] virtual const char* problem() const noexcept = 0;
};

}  // namespace ycsbpy::servers
