// Runs a scenario's SQL statements over PostgreSQL's extended query protocol, with results in text format.
//
// A statement is prepared once for each combination of parameter types, which
// `ycsbpy/databases/sql/statements/postgres_types.py` chooses. A value is sent in binary format if it has its default
// type, and otherwise as text.
#pragma once

#include <bit>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "servers/postgres/messages.hpp"
#include "servers/sql/number_text.hpp"
#include "servers/sql/scenario_statements.hpp"
#include "servers/worker/connection_lost.hpp"

namespace ycsbpy::postgres {

class ScenarioStatementCodec final : public sql::StatementCodec {
  public:
    /// Create a codec that caches up to `max_prepared` prepared statements, whose names begin with `prefix`. With 0,
    /// the SQL text is sent for every execution.
    ScenarioStatementCodec(std::string prefix, std::size_t max_prepared)
        : _prefix(std::move(prefix)), _prepared(max_prepared) {}

    /// Write the PostgreSQL messages that execute the SQL `text`. The caller first puts the bind values in the member
    /// `parameters`.
    ///
    /// `id` identifies the text in the prepared statement cache. An `id` of 0 sends a simple query instead, without
    /// bind values. For COPY FROM STDIN, `parameters` then holds one item: the data to copy.
    void send(std::uint64_t id, std::string_view text) override {
        begin_statement();
        if (id == 0) {
            _has_copy_data = parameters.size() == 1;
            reply.has_run = true;
            const std::size_t start = begin_message(out, 'Q');
            out.append_c_string(text);
            end_message(out, start);
            _expected_message = ExpectedMessage::description;
            return;
        }
        _key.append(reinterpret_cast<const char*>(&id), sizeof id);
        for (const sql::Parameter& parameter : parameters) {
            const std::uint32_t oid = type_oid_of(parameter);
            _key.append(reinterpret_cast<const char*>(&oid), sizeof oid);
        }
        if (only_prepares) {
            reply.is_complete = _prepared.find(_key) != nullptr || !_prepared.has_capacity(text.size());
            if (!reply.is_complete) {
                write_prepare_request(text);
                write_empty_message(out, 'S');
            }
            return;
        }
        _expected_message = ExpectedMessage::bound;
        if (is_uncached) {
            write_parse_message({}, text);
            _expected_message = ExpectedMessage::parsed;
        } else if (const auto* const prepared = _prepared.find(_key)) {
            _handle = prepared->handle;
        } else {
            write_prepare_request(text);
        }
        write_bind_message();
        write_describe_message('P');
        execute_and_sync(out);
    }

    void request_statement_types(std::string_view text) override {
        begin_statement();
        write_parse_message({}, text);
        write_describe_message('S');
        write_empty_message(out, 'S');
        _expected_message = ExpectedMessage::parsed_to_describe;
    }

    [[nodiscard]] std::size_t receive(std::string_view bytes) override {
        return for_each_message(bytes, "2DCZTn13IENSAGHt", kMaxMessageBytes,
                                [this](std::uint8_t type, Reader reader) { on_message(type, reader); });
    }

    void write_disconnect_message() override { write_empty_message(out, 'X'); }

  private:
    enum class ExpectedMessage : std::uint8_t {
        nothing,
        parsed,
        bound,
        description,
        rows,
        ready,
        parsed_to_describe,
        parameter_types,
        column_types
    };
    enum Oid : std::uint32_t {
        kUnknown = 0,
        kBool = 16,
        kBytea = 17,
        kInt8 = 20,
        kInt2 = 21,
        kInt4 = 23,
        kFloat4 = 700,
        kFloat8 = 701,
        kChar = 1042,
        kNumeric = 1700,
    };

    static constexpr std::uint64_t kMaxMessageBytes = 0x7FFFFFFF;

    // ---- requests

    void begin_statement() {
        reply.clear();
        reply.has_run = _has_copy_data = false;
        _types.clear();
        _key.clear();
    }

    [[nodiscard]] static std::uint32_t type_oid_of(const sql::Parameter& parameter) noexcept {
        return parameter.oid == sql::Parameter::kDefaultOid ? default_oid(parameter) : parameter.oid;
    }

    [[nodiscard]] static bool is_numeric_oid(std::uint32_t oid) noexcept {
        return oid == kInt2 || oid == kInt4 || oid == kInt8 || oid == kFloat4 || oid == kFloat8 || oid == kNumeric;
    }

    [[nodiscard]] static bool uses_binary_format(const sql::Parameter& parameter) noexcept {
        const std::uint32_t oid = type_oid_of(parameter);
        if (parameter.type == sql::Type::integer && oid == kInt8) {
            return true;
        }
        return oid == default_oid(parameter) && oid != kUnknown && oid != kNumeric;
    }

    [[nodiscard]] static Oid default_oid(const sql::Parameter& parameter) noexcept {
        switch (parameter.type) {
            case sql::Type::boolean:
                return kBool;
            case sql::Type::integer:
                return std::in_range<std::int32_t>(parameter.integer) ? kInt4 : kInt8;
            case sql::Type::real:
                return kFloat8;
            case sql::Type::decimal:
                return kNumeric;
            case sql::Type::bytes:
                return kBytea;
            default:
                return kUnknown;
        }
    }

    [[nodiscard]] std::string_view statement_name_prefix() const noexcept {
        return _prepared.is_disabled() || is_uncached ? std::string_view() : _prefix;
    }

    void write_prepare_request(std::string_view text) {
        _prepared.evict_if_full(text.size(), [this](std::uint32_t handle) {
            close_statement(out, _prefix, handle);
            ++statements_evicted;
        });
        _handle = ++_last_handle;
        _text_bytes = text.size();
        write_parse_message(statement_name_prefix(), text);
        _expected_message = ExpectedMessage::parsed;
    }

    /// Write a Describe message for the unnamed statement (S) or portal (P).
    void write_describe_message(char what) {
        const std::size_t start = begin_message(out, 'D');
        out.append_byte(static_cast<std::uint8_t>(what));
        out.append_c_string("");
        end_message(out, start);
    }

    void write_parse_message(std::string_view name_prefix, std::string_view text) {
        const std::size_t start = begin_message(out, 'P');
        write_statement_name(out, name_prefix, _handle);
        out.append_c_string(text);
        out.append_big_endian(parameters.size(), 2);
        for (const sql::Parameter& parameter : parameters) {
            out.append_big_endian(type_oid_of(parameter), 4);
        }
        end_message(out, start);
    }

    [[gnu::flatten]] void write_bind_message() {
        const std::size_t start = begin_message(out, 'B');
        out.append_c_string("");  // the portal
        write_statement_name(out, statement_name_prefix(), _handle);
        out.append_big_endian(parameters.size(), 2);
        for (const sql::Parameter& parameter : parameters) {
            out.append_big_endian(uses_binary_format(parameter) ? 1 : 0, 2);
        }
        out.append_big_endian(parameters.size(), 2);
        for (const sql::Parameter& parameter : parameters) {
            write_value(parameter);
        }
        out.append_big_endian(0, 2);  // all results as text
        end_message(out, start);
    }

    void write_value(const sql::Parameter& parameter) {
        const auto number = [this](std::uint64_t bits, std::size_t size) {
            out.append_big_endian(size, 4);
            out.append_big_endian(bits, size);
        };
        switch (parameter.type) {
            case sql::Type::null:
                return out.append_big_endian(kNullSize, 4);
            case sql::Type::boolean:
                if (uses_binary_format(parameter)) {
                    return number(static_cast<std::uint64_t>(parameter.integer), 1);
                }
                if (is_numeric_oid(type_oid_of(parameter))) {
                    return write_number_as_text(parameter.integer);
                }
                return write_length_prefixed(parameter.integer != 0 ? "true" : "false");
            case sql::Type::integer:
                if (!uses_binary_format(parameter)) {
                    return write_number_as_text(parameter.integer);
                }
                return number(static_cast<std::uint64_t>(parameter.integer), type_oid_of(parameter) == kInt4 ? 4 : 8);
            case sql::Type::real:
                if (uses_binary_format(parameter)) {
                    return number(std::bit_cast<std::uint64_t>(parameter.real), 8);
                }
                if (sql::is_exact_int64(parameter.real)) {  // integer types reject 1e+06
                    return write_number_as_text(static_cast<std::int64_t>(parameter.real));
                }
                return write_number_as_text(parameter.real);
            default:
                return write_length_prefixed(parameter.data);
        }
    }

    template <class Number>
    void write_number_as_text(Number number) {
        char digits[32];
        write_length_prefixed(sql::number_text(number, digits));
    }

    void write_length_prefixed(std::string_view data) {
        out.append_big_endian(data.size(), 4);
        out.append_bytes(data);
    }

    void send_copy_data() {
        expect(std::exchange(_has_copy_data, false) && _expected_message == ExpectedMessage::description,
               "COPY has no data to send");
        const std::size_t start = begin_message(out, 'd');
        out.append_bytes(parameters.front().data);
        end_message(out, start);
        write_empty_message(out, 'c');
    }

    // ---- replies

    void on_message(std::uint8_t type, Reader reader) {
        if (_expected_message >= ExpectedMessage::parsed_to_describe && on_describe_message(type, reader)) {
            return;
        }
        switch (type) {
            case 'E':
                return on_error_message(parse_error_response(reader));
            case '3':  // CloseComplete
                return check_message_order(ExpectedMessage::parsed, ExpectedMessage::parsed);
            case '1':
                check_message_order(ExpectedMessage::parsed,
                                    only_prepares ? ExpectedMessage::ready : ExpectedMessage::bound);
                if (!is_uncached) {
                    _prepared.add(_key, {_handle, parameters.size(), _text_bytes});
                }
                return;
            case '2':
                reply.has_run = true;
                return check_message_order(ExpectedMessage::bound, ExpectedMessage::description);
            case 'T':
                check_message_order(ExpectedMessage::description, ExpectedMessage::rows);
                return on_row_description(reader);
            case 'n':  // NoData
                return check_message_order(ExpectedMessage::description, ExpectedMessage::description);
            case 'D':
                check_message_order(ExpectedMessage::rows, ExpectedMessage::rows);
                return on_data_row(reader);
            case 'C':
                check_message_order(
                    _expected_message == ExpectedMessage::rows ? ExpectedMessage::rows : ExpectedMessage::description,
                    ExpectedMessage::ready);
                return on_command_complete(reader.read_c_string());
            case 'I':  // EmptyQueryResponse
                return check_message_order(ExpectedMessage::description, ExpectedMessage::ready);
            case 't':
                servers::throw_bad_reply("nobody has asked for the types of the marks");
            case 'G':
                return send_copy_data();
            case 'H':
                servers::throw_bad_reply("COPY cannot receive data here");
            case 'Z':
                check_message_order(ExpectedMessage::ready, ExpectedMessage::nothing);
                return on_ready_for_query(reader.rest());
            default:  // a notice, a changed setting and a notification can come at any time
                return;
        }
    }

    /// Handle a server message while waiting for a statement's parameter and column types. Returns false if the message
    /// is not part of that description.
    [[nodiscard]] bool on_describe_message(std::uint8_t type, Reader reader) {
        if (type == '1') {
            check_message_order(ExpectedMessage::parsed_to_describe, ExpectedMessage::parameter_types);
        } else if (type == 't') {
            check_message_order(ExpectedMessage::parameter_types, ExpectedMessage::column_types);
            expect(reader.read_big_endian(2) == parameters.size(), "a statement has other marks");
            for (std::size_t placeholder = 0; placeholder < parameters.size(); ++placeholder) {
                _types.push_back(static_cast<std::uint32_t>(reader.read_big_endian(4)));
            }
        } else if (type == 'T' || type == 'n') {
            check_message_order(ExpectedMessage::column_types, ExpectedMessage::ready);
            if (type == 'T') {
                on_row_description(reader);
            }
            reply.columns = _types.size();
            reply.begin_row();
            for (const std::uint32_t oid : _types) {
                reply.add_integer(sql::Type::integer, oid);
            }
        } else {
            return false;
        }
        return true;
    }

    void check_message_order(ExpectedMessage expected, ExpectedMessage next_expected) {
        expect(_expected_message == expected, "messages are out of order");
        _expected_message = next_expected;
    }

    void on_row_description(Reader reader) {
        reply.columns = reader.read_big_endian(2);
        for (std::size_t column = 0; column < reply.columns; ++column) {
            reply.add_column_name(reader.read_c_string());
            reader.read_bytes(6);  // table OID and column number
            _types.push_back(static_cast<std::uint32_t>(reader.read_big_endian(4)));
            reader.read_bytes(6);  // the size and the modifier
            expect(reader.read_big_endian(2) == 0, "a column is not sent as text");
        }
    }

    [[gnu::flatten]] void on_data_row(Reader reader) {
        expect(reader.read_big_endian(2) == _types.size(), "a row has other columns");
        reply.begin_row();
        for (const std::uint32_t type : _types) {
            const std::uint64_t size = reader.read_big_endian(4);
            size == kNullSize ? reply.add_null() : decode_column_value(type, reader.read_bytes(size));
        }
        expect(reader.empty(), "a row is longer than its columns");
    }

    void decode_column_value(std::uint32_t type, std::string_view text) {
        switch (type) {
            case kBool:
                return reply.add_integer(sql::Type::boolean, text == "t");
            case kInt2:
            case kInt4:
            case kInt8:
            case kNumeric:
                return reply.add_number_from_text(text);
            case kFloat4:
            case kFloat8:
                return reply.add_data(sql::Type::real_text, text);
            case kBytea:
                return reply.add_data(sql::Type::bytes, decode_bytea(text));
            case kChar:  // without its padding, as in MySQL
                return reply.add_data(sql::Type::text, text.substr(0, text.find_last_not_of(' ') + 1));
            default:
                return reply.add_data(sql::Type::text, text);
        }
    }

    /// Decode a bytea in either `bytea_output` format: `\x6869` or `hi\000`.
    [[nodiscard]] static std::string decode_bytea(std::string_view text) {
        std::string bytes;
        const bool is_hex = text.starts_with("\\x");
        Reader reader(text.substr(is_hex ? 2 : 0));
        const auto append_byte_from_digits = [&](std::size_t count, int base) {
            const std::string_view digits = reader.read_bytes(count);
            std::uint8_t value = 0;
            const auto [end, problem] = std::from_chars(digits.data(), digits.data() + count, value, base);
            expect(problem == std::errc() && end == digits.data() + count, "a binary value has wrong digits");
            bytes.push_back(static_cast<char>(value));
        };
        while (!reader.empty()) {
            if (is_hex) {
                append_byte_from_digits(2, 16);
            } else if (const std::uint8_t first = reader.read_byte(); first != '\\') {
                bytes.push_back(static_cast<char>(first));
            } else if (reader.rest().starts_with('\\')) {
                bytes.append(reader.read_bytes(1));
            } else {
                append_byte_from_digits(3, 8);
            }
        }
        return bytes;
    }

    /// Handle CommandComplete. The tag of a write ends with the number of affected rows.
    [[gnu::flatten]] void on_command_complete(std::string_view tag) {
        if (tag.starts_with("INSERT ") || tag.starts_with("UPDATE ") || tag.starts_with("DELETE ") ||
            tag.starts_with("MERGE ") || tag.starts_with("COPY ")) {
            const std::string_view count = tag.substr(tag.rfind(' ') + 1);
            const auto [end, problem] = std::from_chars(count.data(), count.data() + count.size(), reply.changed);
            expect(problem == std::errc() && end == count.data() + count.size(), "a statement has no number of rows");
        }
    }

    void on_error_message(Error found) {
        if (found.is_fatal || _expected_message == ExpectedMessage::nothing) {
            throw servers::ConnectionLost(found.text.substr(0, 500));
        }
        if (is_stale_statement_error(found.code)) {
            _prepared.forget(_key);
        }
        reply.error_code = std::move(found.code);
        reply.error_text = std::move(found.text);
        _expected_message = ExpectedMessage::ready;
    }

    /// Handle ReadyForQuery, and mark the statement's reply as complete. The earlier CommandComplete message is not
    /// enough for that, because the commit can still fail after it.
    void on_ready_for_query(std::string_view status) {
        expect(status == "I" || status == "T" || status == "E", "the state of the transaction is unknown");
        reply.is_in_transaction = status != "I";
        reply.is_complete = true;
    }

    std::string _prefix;
    sql::PreparedStatements _prepared;
    ExpectedMessage _expected_message = ExpectedMessage::nothing;
    std::string _key;             ///< the current statement's cache key
    std::uint32_t _handle = 0;    ///< the number in the current statement's name
    std::size_t _text_bytes = 0;  ///< the size of the statement being prepared
    std::uint32_t _last_handle = 0;
    bool _has_copy_data = false;
    std::vector<std::uint32_t> _types;  ///< type OIDs of the current result's columns
};

}  // namespace ycsbpy::postgres
