// A bounds-checked reader for untrusted replies, and an output buffer for requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <stdexcept>
#include <string>
#include <string_view>

#include "network/http2/buffer.hpp"

namespace ycsbpy::servers {

/// Thrown for a malformed or unexpected reply. The worker closes the connection, which ends all its calls.
struct BadReply : std::runtime_error {
    using std::runtime_error::runtime_error;
};

[[noreturn, gnu::noinline]] inline void throw_bad_reply(const char* what) {
    throw BadReply(what);
}

inline void expect(bool condition, const char* otherwise) {
    if (!condition) [[unlikely]] {
        throw_bad_reply(otherwise);
    }
}

/// Reads a complete message from front to back. Throws `BadReply` on reading past its end.
class Reader {
  public:
    explicit Reader(std::string_view message) noexcept : _remaining(message) {}

    [[nodiscard]] bool empty() const noexcept { return _remaining.empty(); }
    [[nodiscard]] std::string_view rest() const noexcept { return _remaining; }

    std::string_view read_bytes(std::uint64_t count) {
        expect(count <= _remaining.size(), "a message is too short");
        const std::string_view taken(_remaining.data(), static_cast<std::size_t>(count));
        _remaining.remove_prefix(taken.size());
        return taken;
    }

    /// Read a NUL-terminated string, and return it without the terminator.
    std::string_view read_c_string() {
        const std::string_view taken = read_bytes(_remaining.find('\0'));
        _remaining.remove_prefix(1);
        return taken;
    }

    std::uint8_t read_byte() { return static_cast<std::uint8_t>(read_bytes(1)[0]); }

    std::uint64_t read_little_endian(std::size_t size) {
        const std::string_view taken = read_bytes(size);
        std::uint64_t value = 0;
        for (std::size_t i = 0; i < size; ++i) {
            value |= std::uint64_t{static_cast<std::uint8_t>(taken[i])} << (8 * i);
        }
        return value;
    }

    std::uint64_t read_big_endian(std::size_t size) {
        std::uint64_t value = 0;
        for (const char each : read_bytes(size)) {
            value = value << 8 | static_cast<std::uint8_t>(each);
        }
        return value;
    }

  private:
    std::string_view _remaining;
};

/// The bytes that a connection has to send.
class SendBuffer : public http2::Buffer {
  public:
    /// Append `count` bytes for the caller to fill. The pointer is valid until the next append.
    [[nodiscard]] char* append_uninitialized(std::size_t count) { return reinterpret_cast<char*>(extend(count)); }
    [[nodiscard]] char* at(std::size_t position) noexcept { return reinterpret_cast<char*>(data()) + position; }

    void append_bytes(std::string_view some) { append(http2::as_bytes(some)); }
    void append_byte(std::uint64_t value) { *append_uninitialized(1) = static_cast<char>(value); }
    /// Append a NUL-terminated string.
    void append_c_string(std::string_view some) {
        append_bytes(some);
        append_byte(0);
    }
    void append_little_endian(std::uint64_t value, std::size_t size) {
        set_little_endian(append_uninitialized(size), value, size);
    }
    void append_big_endian(std::uint64_t value, std::size_t size) {
        set_big_endian(append_uninitialized(size), value, size);
    }

    static void set_little_endian(char* position, std::uint64_t value, std::size_t size) noexcept {
        for (std::size_t i = 0; i < size; ++i) {
            position[i] = static_cast<char>(value >> (8 * i));
        }
    }
    static void set_big_endian(char* position, std::uint64_t value, std::size_t size) noexcept {
        for (std::size_t i = 0; i < size; ++i) {
            position[i] = static_cast<char>(value >> (8 * (size - 1 - i)));
        }
    }
};

}  // namespace ycsbpy::servers
