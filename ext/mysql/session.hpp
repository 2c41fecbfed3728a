// Prepared statements in the protocol of MySQL, MariaDB and TiDB.
//
// The login asks for neither CLIENT_DEPRECATE_EOF nor several results, so all servers and proxies answer in one way:
//
//     COM_STMT_PREPARE   an error, or: OK, the parameters and EOF, the columns and EOF (each if there are any)
//     COM_STMT_EXECUTE   an error, OK, or: the number of columns, the columns, EOF, the rows, and EOF or an error
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "sql/sql_session.hpp"

namespace ycsbpy::mysql {

using servers::expect;
using servers::Reader;

class Session final : public sql::SqlSession {
  public:
    Session(sql::Statements& statements, const servers::Words&) : SqlSession(statements) {}

    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t) override {
        Reader packets(bytes);
        while (packets.rest().size() >= kHeader) {
            Reader next = packets;
            const std::uint64_t size = next.little_endian(3);
            const std::uint8_t sequence = next.byte();
            if (next.rest().size() < size) {
                break;
            }
            packet(next.bytes(size), sequence);
            packets = next;
        }
        return bytes.size() - packets.rest().size();
    }

    void leave() override { end_request(begin_request(kQuit)); }

  private:
    enum class Next : std::uint8_t { nothing, prepared, parameters, prepared_columns, result, columns, rows };

    static constexpr std::size_t kHeader = 4;
    static constexpr std::size_t kFullPacket = 0xFFFFFF;  ///< a message goes on after a packet of this size
    static constexpr std::uint8_t kQuit = 0x01, kPrepare = 0x16, kExecute = 0x17, kClose = 0x19;
    static constexpr std::uint8_t kOk = 0x00, kEof = 0xFE, kError = 0xFF;
    static constexpr std::uint8_t kNull = 6, kLongLong = 8, kVarchar = 15, kFirstText = 245, kVarString = 253;
    static constexpr std::uint64_t kInTransaction = 1, kMoreResults = 8;

    // ---- requests

    void prepare() override {
        if (const auto oldest = make_room()) {
            const std::size_t start = begin_request(kClose);  // it has no reply
            out.little_endian(oldest->handle, 4);
            end_request(start);
        }
        const std::size_t start = begin_request(kPrepare);
        out.bytes(statement().text);
        end_request(start);
        _next = Next::prepared;
    }

    void execute() override {
        const auto prepared = find_prepared();
        if (prepared == _prepared.end()) {
            return prepare();
        }
        const std::size_t parameters = statement().parameters;
        const std::size_t start = begin_request(kExecute);
        out.little_endian(prepared->handle, 4);
        out.byte(0);                           // no cursor
        out.little_endian(1, 4);               // once
        const std::size_t nulls = out.size();  // a bit for each parameter
        std::memset(out.room((parameters + 7) / 8), 0, (parameters + 7) / 8);
        out.byte(1);  // the types follow
        for (std::size_t i = 0; i < parameters; ++i) {
            out.little_endian(is_scan() && i == 1 ? kLongLong : kVarString, 2);
        }
        std::size_t written = 0;
        const auto length = [&](std::uint64_t size) {
            write_length(size);
            ++written;
        };
        const auto null = [&] {
            *out.at(nulls + written / 8) |= static_cast<char>(1 << written % 8);
            ++written;
        };
        write_parameters(length, null, [this](std::uint64_t limit) { out.little_endian(limit, 8); });
        end_request(start);
        _next = Next::result;
    }

    void write_length(std::uint64_t size) {
        if (size < 0xFB) {
            out.byte(size);
        } else if (size <= 0xFFFF) {
            out.little_endian(size << 8 | 0xFC, 3);
        } else if (size <= 0xFFFFFF) {
            out.little_endian(size << 8 | 0xFD, 4);
        } else {
            out.byte(0xFE);
            out.little_endian(size, 8);
        }
    }

    [[nodiscard]] std::size_t begin_request(std::uint8_t command) {
        const std::size_t start = out.size();
        out.little_endian(0, kHeader);
        out.byte(command);
        return start;
    }

    /// Divide the message into packets, from the last to the first.
    void end_request(std::size_t start) {
        const std::size_t size = out.size() - start - kHeader;
        const std::size_t last = size / kFullPacket;
        static_cast<void>(out.room(last * kHeader));
        for (std::size_t number = last + 1; number-- != 0;) {
            const std::size_t part = std::min(kFullPacket, size - number * kFullPacket);
            char* const header = out.at(start + number * (kHeader + kFullPacket));
            if (number != 0) {
                std::memmove(header + kHeader, out.at(start + kHeader + number * kFullPacket), part);
            }
            servers::Output::set_little_endian(header, number << 24 | part, kHeader);
        }
        _sequence = static_cast<std::uint8_t>(last + 1);
    }

    // ---- replies

    void packet(std::string_view payload, std::uint8_t sequence) {
        // A server that ends the connection does not count its last packet.
        const bool is_error = _long.empty() && payload.starts_with(static_cast<char>(kError));
        expect(is_error || sequence == _sequence, "packets are out of order");
        ++_sequence;
        if (payload.size() < kFullPacket && _long.empty()) [[likely]] {
            return message(Reader(payload));
        }
        expect(_long.size() + payload.size() <= settings().longest_message, "a message is too long");
        _long.append(payload);
        if (payload.size() < kFullPacket) {
            message(Reader(std::exchange(_long, {})));
        }
    }

    void message(Reader reader) {
        const std::uint8_t first = Reader(reader).byte();
        if (first == kError) {
            return error(reader);
        }
        switch (_next) {
            case Next::nothing:
                servers::bad_reply("nothing was asked");
            case Next::prepared:
                return prepared(reader);
            case Next::parameters:
            case Next::prepared_columns:
            case Next::columns:
                return _definitions != 0 ? definition(reader) : definitions_ended(reader);
            case Next::result:
                return result(reader);
            case Next::rows:
                if (first != kEof) {
                    return row(reader);
                }
                return result_ended(eof(reader), 0);
        }
    }

    void error(Reader reader) {
        reader.byte();
        std::string code = std::to_string(reader.little_endian(2)) + "/";
        if (reader.rest().starts_with('#')) {
            code += reader.bytes(6).substr(1);
        }
        if (std::exchange(_next, Next::nothing) == Next::nothing) {
            throw servers::Lost("the server ended the connection with error " + code);
        }
        refused(code, reader.rest());
    }

    void prepared(Reader reader) {
        expect(reader.byte() == kOk, "a statement was not prepared");
        _handle = static_cast<std::uint32_t>(reader.little_endian(4));
        _prepared_columns = reader.little_endian(2);
        _definitions = reader.little_endian(2);
        expect(_definitions == statement().parameters, "a statement has other parameters");
        _next = Next::parameters;
    }

    void result(Reader reader) {
        if (statement().columns() != 0) {
            _definitions = length(reader);
            expect(_definitions == statement().columns() && reader.empty(), "a result has other columns");
            _next = Next::columns;
            return;
        }
        expect(reader.byte() == kOk, "a write has a result");
        const std::uint64_t matched = length(reader);
        length(reader);  // the last inserted id
        result_ended(reader.little_endian(2), matched);
    }

    void result_ended(std::uint64_t status, std::uint64_t matched) {
        expect((status & kMoreResults) == 0, "a statement has several results");
        if ((status & kInTransaction) != 0) [[unlikely]] {
            not_committed();
        }
        _next = Next::nothing;
        finished(matched);
    }

    /// It ends with the type, the flags, the decimals and two zeros.
    void definition(Reader reader) {
        expect(reader.rest().size() >= 19, "a column's definition is too short");
        const auto type = static_cast<std::uint8_t>(reader.rest()[reader.rest().size() - 6]);
        const bool is_text = type >= kFirstText || type == kVarchar || type == kNull;
        expect(is_text || _next != Next::columns, "a column is neither text nor binary");
        --_definitions;
    }

    void definitions_ended(Reader reader) {
        eof(reader);
        if (_next == Next::columns) {
            _next = Next::rows;
        } else if (_next == Next::parameters && _prepared_columns != 0) {
            _next = Next::prepared_columns;
            _definitions = _prepared_columns;
        } else {
            _next = Next::nothing;
            _prepared.push_back({statement().id, _handle});
            has_call() ? execute() : prepare_next();
        }
    }

    void row(Reader reader) {
        const std::size_t count = statement().columns();
        expect(reader.byte() == 0, "a row is not binary");
        const std::string_view nulls = reader.bytes((count + 9) / 8);  // the first two bits are not used
        _columns.resize(count);
        for (std::size_t i = 0; i < count; ++i) {
            const bool is_null = (nulls[(i + 2) / 8] >> (i + 2) % 8 & 1) != 0;
            _columns[i] = is_null ? sql::Column() : reader.bytes(length(reader));
        }
        expect(reader.empty(), "a row is longer than its columns");
        row_arrived();
    }

    /// Returns the server's status.
    static std::uint64_t eof(Reader reader) {
        expect(reader.rest().size() == 5 && reader.byte() == kEof, "a list does not end");
        reader.bytes(2);  // warnings
        return reader.little_endian(2);
    }

    static std::uint64_t length(Reader& reader) {
        const std::uint8_t first = reader.byte();
        if (first < 0xFB) [[likely]] {
            return first;
        }
        expect(first >= 0xFC && first <= 0xFE, "a length is not a number");
        return reader.little_endian(first == 0xFE ? 8 : first - 0xFAU);
    }

    Next _next = Next::nothing;
    std::uint8_t _sequence = 0;  ///< of the next packet
    std::uint32_t _handle = 0;   ///< of the statement that is being prepared
    std::uint64_t _prepared_columns = 0;
    std::uint64_t _definitions = 0;  ///< that are still to come
    std::string _long;               ///< the first packets of a long message
};

}  // namespace ycsbpy::mysql
