// Runs a scenario's SQL statements over the MySQL protocol. `session.hpp` describes the replies.
//
// A statement without parameters is sent as text if the server cannot prepare it.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "servers/mysql/literals.hpp"
#include "servers/mysql/packets.hpp"
#include "servers/mysql/values.hpp"
#include "servers/sql/scenario_statements.hpp"
#include "servers/worker/connection_lost.hpp"

namespace ycsbpy::mysql {

class ScenarioStatementCodec final : public sql::StatementCodec {
  public:
    /// Create a codec that caches up to `max_prepared` prepared statements. With 0, each statement is sent as text,
    /// with its values as literals.
    explicit ScenarioStatementCodec(std::size_t max_prepared, std::size_t max_allowed_packet = SIZE_MAX)
        : _packets(max_allowed_packet), _prepared(max_prepared) {}

    void send(std::uint64_t id, std::string_view text) override {
        reply.clear();
        reply.has_run = false;
        _columns.clear();
        _text = text;
        if (id == 0) {
            parameters.clear();
            return send_as_text();
        }
        if (_prepared.is_disabled()) {
            return only_prepares ? complete_reply() : send_as_text();
        }
        _key.assign(reinterpret_cast<const char*>(&id), sizeof id);
        const auto* const prepared = find_prepared_statement();
        if (only_prepares && (prepared != nullptr || !_prepared.has_capacity(text.size()))) {
            return complete_reply();
        }
        if (prepared != nullptr) {
            return execute(*prepared);
        }
        write_prepare_request();
    }

    [[nodiscard]] std::size_t receive(std::string_view bytes) override {
        return _packets.for_each_message(bytes, reply.max_bytes, [this](Reader reader) { on_message(reader); });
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

    static constexpr std::string_view kCannotPrepare = "1295/", kWrongArguments = "1210/HY000",
                                      kTooManyPrepared = "1461/";
    static constexpr std::uint64_t kOutParameters = 0x1000;  ///< a server status flag
    static constexpr std::uint8_t kNullText = 0xFB;
    static constexpr std::uint64_t kMaxColumns = 0xFFFF;

    // ---- requests

    /// Find the cached prepared statement for the current SQL text and parameter types. A NULL parameter matches any
    /// type.
    ///
    /// The same SQL text is prepared separately for each combination of types. This is needed because once a
    /// placeholder has received a number, MySQL converts all later values for that placeholder to numbers.
    [[nodiscard]] const sql::PreparedStatements::Entry* find_prepared_statement() {
        static constexpr char kNull = static_cast<char>(sql::Type::null);
        sql::PreparedStatements::Entry* const first = _prepared.find(_key);
        _preparing.types.assign(parameters.size(), kNull);
        bool fits_first = true;
        for (std::size_t i = 0; i < _preparing.types.size(); ++i) {
            const char type = static_cast<char>(parameters[i].type);
            const char earlier = first != nullptr && i < first->types.size() ? first->types[i] : kNull;
            _preparing.types[i] = type == kNull ? earlier : type;
            fits_first = fits_first && (earlier == kNull || earlier == _preparing.types[i]);
        }
        if (!fits_first) {
            return _prepared.find(_key.append(_preparing.types));
        }
        if (first != nullptr) {
            first->types = _preparing.types;
        }
        return first;
    }

    void write_prepare_request() {
        _prepared.evict_if_full(_text.size(), [this](std::uint32_t handle) {
            _packets.close_statement(out, handle);
            ++statements_evicted;
        });
        const std::size_t start = PacketFramer::begin_request(out, kPrepare);
        std::replace_copy(_text.begin(), _text.end(), out.append_uninitialized(_text.size()), kPlaceholder, '?');
        if (!_packets.try_end_request(out, start)) {
            return on_error(kTooLargeCode, kTooLargeText);
        }
        _expected_message = ExpectedMessage::prepared;
    }

    void send_as_text() {
        const std::size_t start = PacketFramer::begin_request(out, kQuery);
        if (!write_with_literals(out, _text, parameters)) {
            out.clear();
            return on_error(std::string(kWrongArguments), "MySQL has no NaN and no infinity");
        }
        if (!_packets.try_end_request(out, start)) {
            return on_error(kTooLargeCode, kTooLargeText);
        }
        reply.has_run = true;
        _is_text = true;
        _expected_message = ExpectedMessage::result;
    }

    [[gnu::flatten]] void execute(const sql::PreparedStatements::Entry& prepared) {
        if (prepared.parameters != parameters.size()) {
            return on_error(std::string(kWrongArguments), "the marks for values are $1, $2 and so on, and not ?");
        }
        const std::size_t start = PacketFramer::begin_request(out, kExecute);
        out.append_little_endian(prepared.handle, 4);
        out.append_byte(0);              // no cursor
        out.append_little_endian(1, 4);  // iteration count
        if (!parameters.empty()) {
            write_parameters();
        }
        if (!_packets.try_end_request(out, start)) {
            return on_error(kTooLargeCode, kTooLargeText);
        }
        reply.has_run = true;
        _is_text = false;
        _expected_message = ExpectedMessage::result;
    }

    void write_parameters() {
        // In the order of `sql::Type`.
        static constexpr std::uint8_t kTypes[] = {type::kNull,    type::kLongLong,  type::kLongLong, type::kDouble,
                                                  type::kDecimal, type::kVarString, type::kBlob};
        const std::size_t null_bytes = (parameters.size() + 7) / 8;
        char* const nulls = out.append_uninitialized(null_bytes);
        std::memset(nulls, 0, null_bytes);
        for (std::size_t i = 0; i < parameters.size(); ++i) {
            nulls[i / 8] = static_cast<char>(nulls[i / 8] | (parameters[i].type == sql::Type::null) << i % 8);
        }
        out.append_byte(1);  // the types follow
        for (const sql::Parameter& parameter : parameters) {
            out.append_little_endian(kTypes[static_cast<std::size_t>(parameter.type)], 2);
        }
        for (const sql::Parameter& parameter : parameters) {
            if (parameter.type == sql::Type::boolean || parameter.type == sql::Type::integer) {
                out.append_little_endian(static_cast<std::uint64_t>(parameter.integer), 8);
            } else if (parameter.type == sql::Type::real) {
                out.append_little_endian(std::bit_cast<std::uint64_t>(parameter.real), 8);
            } else if (parameter.type != sql::Type::null) {
                write_lenenc_int(out, parameter.data.size());
                out.append_bytes(parameter.data);
            }
        }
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
                return first == kOk ? on_ok_packet(reader) : on_result_header(reader);
            case ExpectedMessage::rows:
                if (first == kEof && reader.rest().size() < 9) {  // a text of 16 MiB begins with this byte too
                    // An OK follows the row of a procedure's OUT parameters, although MySQL does not announce it.
                    return on_result_end(read_eof(reader) | (_has_out_parameters ? kMoreResults : 0));
                }
                return _is_text ? on_text_row(reader) : on_binary_row(reader);
        }
    }

    void on_error_message(Reader reader) {
        std::string code = read_error_code(reader);
        if (_expected_message == ExpectedMessage::nothing) {
            throw servers::ConnectionLost("the server ended the connection with error " + code);
        }
        if (_expected_message == ExpectedMessage::prepared && code.starts_with(kCannotPrepare) && parameters.empty() &&
            !only_prepares) {
            return send_as_text();
        }
        if (_expected_message == ExpectedMessage::prepared && code.starts_with(kTooManyPrepared) &&
            !_prepared.empty()) {
            _prepared.halve_capacity();  // all connections share the server's limit
            return write_prepare_request();
        }
        on_error(std::move(code), reader.rest());
    }

    void on_error(std::string code, std::string_view text) {
        reply.error_code = std::move(code);
        reply.error_text = text;
        complete_reply();
    }

    void complete_reply() noexcept {
        reply.is_complete = true;
        _expected_message = ExpectedMessage::nothing;
    }

    void on_prepare_response(Reader reader) {
        expect(reader.read_byte() == kOk, "a statement was not prepared");
        _preparing.handle = static_cast<std::uint32_t>(reader.read_little_endian(4));
        _preparing.text_bytes = _text.size();
        _prepared_columns = reader.read_little_endian(2);
        _definitions = _preparing.parameters = reader.read_little_endian(2);
        _expected_message = ExpectedMessage::parameters;
        if (_definitions == 0) {
            advance_after_column_definitions();
        }
    }

    void on_column_definition(Reader reader) {
        const Column column(reader);
        if (_expected_message == ExpectedMessage::columns) {
            _columns.push_back(column);
            if (reply.keeps_column_names) {
                for (int field = 0; field < 4; ++field) {  // the catalog, the schema, and the table's two names
                    reader.read_bytes(read_lenenc_int(reader));
                }
                reply.add_column_name(reader.read_bytes(read_lenenc_int(reader)));
            }
        }
        --_definitions;
    }

    void on_column_definitions_end(Reader reader) {
        _has_out_parameters = (read_eof(reader) & kOutParameters) != 0;
        advance_after_column_definitions();
    }

    void advance_after_column_definitions() {
        if (_expected_message == ExpectedMessage::columns) {
            _expected_message = ExpectedMessage::rows;
        } else if (_expected_message == ExpectedMessage::parameters && _prepared_columns != 0) {
            _expected_message = ExpectedMessage::prepared_columns;
            _definitions = _prepared_columns;
        } else {
            _prepared.add(_key, _preparing);
            only_prepares ? complete_reply() : execute(_preparing);
        }
    }

    void on_ok_packet(Reader reader) {
        reader.read_byte();
        reply.changed = read_lenenc_int(reader);
        read_lenenc_int(reader);  // the last inserted id
        const std::uint64_t status = reader.read_little_endian(2);
        reply.has_warnings = !reader.empty() && reader.read_little_endian(2) != 0;
        on_result_end(status);
    }

    /// Start a result set. If a procedure returns several, the reply keeps the last one with columns.
    void on_result_header(Reader reader) {
        reply.clear();
        _columns.clear();
        _definitions = read_lenenc_int(reader);
        expect(_definitions != 0 && _definitions <= kMaxColumns && reader.empty(), "a result has no number of columns");
        reply.columns = _definitions;
        _expected_message = ExpectedMessage::columns;
    }

    void on_binary_row(Reader reader) {
        expect(reader.read_byte() == 0, "a row is not binary");
        const std::string_view nulls = reader.read_bytes((_columns.size() + 9) / 8);  // the first two bits are not used
        reply.begin_row();
        for (std::size_t i = 0; i < _columns.size(); ++i) {
            const bool is_null = (nulls[(i + 2) / 8] >> (i + 2) % 8 & 1) != 0;
            is_null ? reply.add_null() : _columns[i].decode_binary_value(reader, reply);
        }
        expect(reader.empty(), "a row is longer than its columns");
    }

    void on_text_row(Reader reader) {
        reply.begin_row();
        for (const Column& column : _columns) {
            if (Reader(reader).read_byte() == kNullText) {
                reader.read_byte();
                reply.add_null();
            } else {
                column.decode_text_value(reader.read_bytes(read_lenenc_int(reader)), reply);
            }
        }
        expect(reader.empty(), "a row is longer than its columns");
    }

    void on_result_end(std::uint64_t status) {
        if ((status & kMoreResults) != 0) {
            _expected_message = ExpectedMessage::result;
            return;
        }
        reply.is_in_transaction = (status & kInTransaction) != 0;
        complete_reply();
    }

    PacketFramer _packets;
    sql::PreparedStatements _prepared;
    ExpectedMessage _expected_message = ExpectedMessage::nothing;
    std::string_view _text;                       ///< the current statement's SQL
    std::string _key;                             ///< the current statement's cache key
    bool _has_out_parameters = false;             ///< whether the current result holds a procedure's OUT parameters
    bool _is_text = false;                        ///< whether the rows come as text
    sql::PreparedStatements::Entry _preparing{};  ///< the statement that is being prepared
    std::uint64_t _prepared_columns = 0;
    std::uint64_t _definitions = 0;  ///< column or parameter definitions still expected
    std::vector<Column> _columns;
};

}  // namespace ycsbpy::mysql
