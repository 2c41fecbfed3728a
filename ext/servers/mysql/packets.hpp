// MySQL packet framing, shared by the built-in workloads and scenario statements.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "servers/worker/bytes.hpp"

namespace ycsbpy::mysql {

using servers::expect;
using servers::Reader;
using servers::SendBuffer;

inline constexpr std::uint8_t kQuit = 0x01, kQuery = 0x03, kPrepare = 0x16, kExecute = 0x17, kClose = 0x19;
inline constexpr std::uint8_t kOk = 0x00, kEof = 0xFE, kError = 0xFF;
inline constexpr std::uint64_t kInTransaction = 1, kMoreResults = 8;
/// The error for a request that is too large to send. A server would close the connection while the request is still
/// being written, so its own error would often be lost.
inline constexpr char kTooLargeCode[] = "1153/08S01", kTooLargeText[] = "The statement exceeds max_allowed_packet";

/// Splits requests into packets, and reassembles replies from packets.
class PacketFramer {
  public:
    explicit PacketFramer(std::size_t max_allowed_packet) : _max_allowed_packet(max_allowed_packet) {}

    [[nodiscard]] static std::size_t begin_request(SendBuffer& out, std::uint8_t command) {
        const std::size_t start = out.size();
        out.append_little_endian(0, kHeaderBytes);
        out.append_byte(command);
        return start;
    }

    /// Finish the request that begins at offset `start` by writing its packet header. A request of 16 MiB or more is
    /// split into several packets in place, last packet first, so that no data is overwritten.
    void end_request(SendBuffer& out, std::size_t start) {
        const std::size_t size = out.size() - start - kHeaderBytes;
        const std::size_t last = size / kMaxPayloadBytes;
        static_cast<void>(out.append_uninitialized(last * kHeaderBytes));
        for (std::size_t number = last + 1; number-- != 0;) {
            const std::size_t part = std::min(kMaxPayloadBytes, size - number * kMaxPayloadBytes);
            char* const header = out.at(start + number * (kHeaderBytes + kMaxPayloadBytes));
            if (number != 0) {
                std::memmove(header + kHeaderBytes, out.at(start + kHeaderBytes + number * kMaxPayloadBytes), part);
            }
            SendBuffer::set_little_endian(header, number << 24 | part, kHeaderBytes);
        }
        _sequence = static_cast<std::uint8_t>(last + 1);
    }

    /// Like `end_request`, but discard the request and return false if it is too large for the server.
    [[nodiscard]] bool try_end_request(SendBuffer& out, std::size_t start) {
        const bool fits = out.size() - start - kHeaderBytes < _max_allowed_packet;
        fits ? end_request(out, start) : out.truncate(start);
        return fits;
    }

    /// Write a request that consists of a command byte and a text.
    void write_request(SendBuffer& out, std::uint8_t command, std::string_view text = {}) {
        const std::size_t start = begin_request(out, command);
        out.append_bytes(text);
        end_request(out, start);
    }

    /// Write COM_STMT_CLOSE, which has no reply.
    void close_statement(SendBuffer& out, std::uint32_t handle) {
        const std::size_t start = begin_request(out, kClose);
        out.append_little_endian(handle, 4);
        end_request(out, start);
    }

    /// Call `use(reader)` for each complete message in `bytes`, and return the bytes consumed. `max_size` limits the
    /// size of a message.
    template <class Use>
    [[nodiscard]] std::size_t for_each_message(std::string_view bytes, std::uint64_t max_size, Use&& use) {
        Reader packets(bytes);
        while (packets.rest().size() >= kHeaderBytes) {
            Reader next = packets;
            const std::uint64_t size = next.read_little_endian(3);
            const std::uint8_t sequence = next.read_byte();
            if (next.rest().size() < size) {
                break;
            }
            on_packet(next.read_bytes(size), sequence, max_size, use);
            packets = next;
        }
        return bytes.size() - packets.rest().size();
    }

  private:
    static constexpr std::size_t kHeaderBytes = 4;
    static constexpr std::size_t kMaxPayloadBytes = 0xFFFFFF;  ///< a message goes on after a packet of this size

    template <class Use>
    void on_packet(std::string_view payload, std::uint8_t sequence, std::uint64_t max_size, Use& use) {
        // The error packet with which a server closes the connection may be out of sequence.
        const bool is_error = _partial_message.empty() && payload.starts_with(static_cast<char>(kError));
        expect(is_error || sequence == _sequence, "packets are out of order");
        ++_sequence;
        if (payload.size() < kMaxPayloadBytes && _partial_message.empty()) [[likely]] {
            return use(Reader(payload));
        }
        expect(_partial_message.size() + payload.size() <= max_size, "a message is too long");
        _partial_message.append(payload);
        if (payload.size() < kMaxPayloadBytes) {
            use(Reader(std::exchange(_partial_message, {})));
        }
    }

    std::size_t _max_allowed_packet;
    std::uint8_t _sequence = 0;    ///< the next packet's expected sequence number
    std::string _partial_message;  ///< the first packets of a long message
};

inline void write_lenenc_int(SendBuffer& out, std::uint64_t size) {
    if (size < 0xFB) {
        out.append_byte(size);
    } else if (size <= 0xFFFF) {
        out.append_little_endian(size << 8 | 0xFC, 3);
    } else if (size <= 0xFFFFFF) {
        out.append_little_endian(size << 8 | 0xFD, 4);
    } else {
        out.append_byte(0xFE);
        out.append_little_endian(size, 8);
    }
}

inline std::uint64_t read_lenenc_int(Reader& reader) {
    const std::uint8_t first = reader.read_byte();
    if (first < 0xFB) [[likely]] {
        return first;
    }
    expect(first >= 0xFC && first <= 0xFE, "a length is not a number");
    return reader.read_little_endian(first == 0xFE ? 8 : first - 0xFAU);
}

/// Parse an EOF packet, and return the server's status flags.
inline std::uint64_t read_eof(Reader reader) {
    expect(reader.rest().size() == 5 && reader.read_byte() == kEof, "a list does not end");
    reader.read_bytes(2);  // warnings
    return reader.read_little_endian(2);
}

/// Parse an error packet's code as "NUMBER/SQLSTATE". The message remains in the reader.
[[nodiscard]] inline std::string read_error_code(Reader& reader) {
    reader.read_byte();
    std::string code = std::to_string(reader.read_little_endian(2)) + "/";
    if (reader.rest().starts_with('#')) {
        code += reader.read_bytes(6).substr(1);
    }
    return code;
}

}  // namespace ycsbpy::mysql
