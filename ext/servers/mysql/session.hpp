// Prepared statements in the protocol of MySQL, MariaDB and TiDB.
//
// The login does not ask for CLIENT_DEPRECATE_EOF, so all servers and proxies answer in one way:
//
//     COM_STMT_PREPARE   an error, or: OK, the parameters and EOF, the columns and EOF (each if there are any)
//     COM_STMT_EXECUTE   an error, OK, or: the number of columns, the columns, EOF, the rows, and EOF or an error
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "servers/mysql/packets.hpp"
#include "servers/sql/sql_session.hpp"

namespace ycsbpy::mysql {

class Session final : public sql::SqlSession {
  public:
    /// `login` has the server's `max_allowed_packet`.
    Session(sql::SqlTextCache& statements, const servers::CodecArgs& login)
        : SqlSession(statements), _packets(servers::parse_uint(login.at(0))) {}

    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t) override {
        return _packets.for_each_message(bytes, settings().max_message_bytes,
                                         [this](Reader reader) { on_message(reader); });
    }

    void write_disconnect_message() override { _packets.write_request(out, kQuit); }

  private:
    enum class ExpectedMessage : std::uint8_t {
        nothing,
        prepared,
        parameters,
        prepared_columns,
        result,
        columns,
        rows
    };

    static constexpr std::uint8_t kNull = 6, kLongLong = 8, kVarchar = 15, kFirstText = 245, kVarString = 253;

    // ---- requests

    void write_prepare_request() override {
        if (const auto oldest = evict_if_full()) {
            _packets.close_statement(out, oldest->handle);
        }
        _packets.write_request(out, kPrepare, statement().text);
        _expected_message = ExpectedMessage::prepared;
    }

    void execute() override {
        const auto prepared = find_prepared();
        if (prepared == _prepared.end()) {
            return write_prepare_request();
        }
        const std::size_t parameters = statement().parameters;
        const std::size_t start = PacketFramer::begin_request(out, kExecute);
        out.append_little_endian(prepared->handle, 4);
        out.append_byte(0);                    // no cursor
        out.append_little_endian(1, 4);        // iteration count
        const std::size_t nulls = out.size();  // a bit for each parameter
        std::memset(out.append_uninitialized((parameters + 7) / 8), 0, (parameters + 7) / 8);
        out.append_byte(1);  // the types follow
        for (std::size_t i = 0; i < parameters; ++i) {
            out.append_little_endian(is_scan() && i == 1 ? kLongLong : kVarString, 2);
        }
        std::size_t written = 0;
        const auto length = [&](std::uint64_t size) {
            write_lenenc_int(out, size);
            ++written;
        };
        const auto null = [&] {
            *out.at(nulls + written / 8) |= static_cast<char>(1 << written % 8);
            ++written;
        };
        write_parameters(length, null, [this](std::uint64_t limit) { out.append_little_endian(limit, 8); });
        if (!_packets.try_end_request(out, start)) {
            return on_error(kTooLargeCode, kTooLargeText);
        }
        _expected_message = ExpectedMessage::result;
    }

    // ---- replies

    void on_message(Reader reader) {
        const std::uint8_t first = Reader(reader).read_byte();
        if (first == kError) {
            return on_error_message(reader);
        }
        switch (_expected_message) {
            case ExpectedMessage::nothing:
                servers::throw_bad_reply("nothing was asked");
            case ExpectedMessage::prepared:
                return on_prepare_response(reader);
            case ExpectedMessage::parameters:
            case ExpectedMessage::prepared_columns:
            case ExpectedMessage::columns:
                return _definitions != 0 ? on_column_definition(reader) : on_column_definitions_end(reader);
            case ExpectedMessage::result:
                return on_execute_response(reader);
            case ExpectedMessage::rows:
                if (first != kEof) {
                    return on_data_row(reader);
                }
                return on_result_end(read_eof(reader), 0);
        }
    }

    void on_error_message(Reader reader) {
        const std::string code = read_error_code(reader);
        if (std::exchange(_expected_message, ExpectedMessage::nothing) == ExpectedMessage::nothing) {
            throw servers::ConnectionLost("the server ended the connection with error " + code);
        }
        on_error(code, reader.rest());
    }

    void on_prepare_response(Reader reader) {
        expect(reader.read_byte() == kOk, "a statement was not prepared");
        _handle = static_cast<std::uint32_t>(reader.read_little_endian(4));
        _prepared_columns = reader.read_little_endian(2);
        _definitions = reader.read_little_endian(2);
        expect(_definitions == statement().parameters, "a statement has other parameters");
        _expected_message = ExpectedMessage::parameters;
    }

    void on_execute_response(Reader reader) {
        if (statement().column_count() != 0) {
            _definitions = read_lenenc_int(reader);
            expect(_definitions == statement().column_count() && reader.empty(), "a result has other columns");
            _expected_message = ExpectedMessage::columns;
            return;
        }
        expect(reader.read_byte() == kOk, "a write has a result");
        const std::uint64_t matched = read_lenenc_int(reader);
        read_lenenc_int(reader);  // the last inserted id
        on_result_end(reader.read_little_endian(2), matched);
    }

    void on_result_end(std::uint64_t status, std::uint64_t matched) {
        expect((status & kMoreResults) == 0, "a statement has several results");
        if ((status & kInTransaction) != 0) [[unlikely]] {
            throw_transaction_left_open();
        }
        _expected_message = ExpectedMessage::nothing;
        on_statement_committed(matched);
    }

    /// Handle a column definition packet, and reject a result column that is neither text nor binary. The packet ends
    /// with the type, flags, decimals and two zero bytes.
    void on_column_definition(Reader reader) {
        expect(reader.rest().size() >= 19, "a column's definition is too short");
        const auto type = static_cast<std::uint8_t>(reader.rest()[reader.rest().size() - 6]);
        const bool is_text = type >= kFirstText || type == kVarchar || type == kNull;
        expect(is_text || _expected_message != ExpectedMessage::columns, "a column is neither text nor binary");
        --_definitions;
    }

    void on_column_definitions_end(Reader reader) {
        read_eof(reader);
        if (_expected_message == ExpectedMessage::columns) {
            _expected_message = ExpectedMessage::rows;
        } else if (_expected_message == ExpectedMessage::parameters && _prepared_columns != 0) {
            _expected_message = ExpectedMessage::prepared_columns;
            _definitions = _prepared_columns;
        } else {
            _expected_message = ExpectedMessage::nothing;
            _prepared.push_back({statement().id, _handle});
            has_call_in_progress() ? execute() : prepare_next_statement();
        }
    }

    void on_data_row(Reader reader) {
        const std::size_t count = statement().column_count();
        expect(reader.read_byte() == 0, "a row is not binary");
        const std::string_view nulls = reader.read_bytes((count + 9) / 8);  // the first two bits are not used
        _columns.resize(count);
        for (std::size_t i = 0; i < count; ++i) {
            const bool is_null = (nulls[(i + 2) / 8] >> (i + 2) % 8 & 1) != 0;
            _columns[i] = is_null ? sql::Column() : reader.read_bytes(read_lenenc_int(reader));
        }
        expect(reader.empty(), "a row is longer than its columns");
        on_row();
    }

    PacketFramer _packets;
    ExpectedMessage _expected_message = ExpectedMessage::nothing;
    std::uint32_t _handle = 0;  ///< the ID of the statement being prepared
    std::uint64_t _prepared_columns = 0;
    std::uint64_t _definitions = 0;  ///< column or parameter definitions still expected
};

}  // namespace ycsbpy::mysql
