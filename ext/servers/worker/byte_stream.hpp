// The interface through which the `channels` module uses a connection created by the `engine` module.
#pragma once

#include <cstddef>
#include <string_view>

namespace ycsbpy::servers {

/// A non-blocking byte stream. Errors are return values, because each module of a wheel has its own copy of the C++
/// library, so exceptions must not cross modules.
class ByteStream {
  public:
    virtual ~ByteStream() = default;

    /// Read available data. Returns the byte count, which may be 0, or -1 if the connection is lost.
    [[nodiscard]] virtual std::ptrdiff_t read_into(char* room, std::size_t size) = 0;
    /// Write data. Returns the number of bytes accepted, or -1 if the connection is lost.
    [[nodiscard]] virtual std::ptrdiff_t write_from(std::string_view bytes) = 0;
    /// Whether accepted bytes are still buffered.
    [[nodiscard]] virtual bool has_unsent() const noexcept = 0;
    /// Why the connection is lost.
    [[nodiscard]] virtual const char* problem() const noexcept = 0;
};

}  // namespace ycsbpy::servers
