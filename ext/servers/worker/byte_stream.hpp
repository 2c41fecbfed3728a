// How the module `channels` reads and writes a connection that the module `engine` has made.
#pragma once

#include <cstddef>
#include <string_view>

namespace ycsbpy::servers {

/// No function waits. They throw std::runtime_error if the connection is lost.
class ByteStream {
  public:
    virtual ~ByteStream() = default;

    /// Returns how many bytes were put into `room`; 0 if none have arrived.
    [[nodiscard]] virtual std::size_t read_into(char* room, std::size_t size) = 0;
    /// Returns how many bytes were taken.
    [[nodiscard]] virtual std::size_t write(std::string_view bytes) = 0;
    /// Whether bytes that were taken still wait for the socket.
    [[nodiscard]] virtual bool has_unsent() const noexcept = 0;
};

}  // namespace ycsbpy::servers
