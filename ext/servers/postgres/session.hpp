// The extended query protocol of PostgreSQL and CockroachDB, with binary parameters and results.
//
// One request has all that a statement needs: Parse unless it is prepared, Bind, Execute and Sync. The commit follows
// CommandComplete and can still fail, so a statement has succeeded only at ReadyForQuery.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "servers/postgres/messages.hpp"
#include "servers/sql/sql_session.hpp"

namespace ycsbpy::postgres {

class Session final : public sql::SqlSession {
  public:
    /// Create the protocol state of a new connection. `login[0]` is the name prefix for its prepared statements. Each
    /// connection has its own prefix, so that names do not collide behind a connection pooler.
    Session(sql::SqlTextCache& statements, const servers::CodecArgs& login)
        : SqlSession(statements), _prefix(login.at(0)) {}

    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t) override {
        return for_each_message(bytes, kTypes, settings().max_message_bytes,
                                [this](std::uint8_t type, Reader reader) { on_message(type, reader); });
    }

    void write_disconnect_message() override { write_empty_message(out, 'X'); }

  private:
    enum class ExpectedMessage : std::uint8_t { nothing, parsed, bound, rows, ready };

    static constexpr std::string_view kTypes = "2DCZ13ENSA";

    // ---- requests

    void write_prepare_request() override {
        write_parse_message();
        write_empty_message(out, 'S');
    }

    void execute() override {
        _expected_message = ExpectedMessage::bound;
        if (const auto prepared = find_prepared(); prepared != _prepared.end()) {
            _handle = prepared->handle;
        } else {
            write_parse_message();
        }
        const std::size_t start = begin_message(out, 'B');
        out.append_c_string("");  // the portal
        write_statement_name(out, statement_name_prefix(), _handle);
        write_binary_format_codes();
        out.append_big_endian(statement().parameters, 2);
        write_parameters([this](std::uint64_t size) { out.append_big_endian(size, 4); },
                         [this] { out.append_big_endian(kNullSize, 4); },
                         [this](std::uint64_t limit) {
                             out.append_big_endian(8, 4);
                             out.append_big_endian(limit, 8);
                         });
        write_binary_format_codes();
        end_message(out, start);
        execute_and_sync(out);
    }

    void write_parse_message() {
        if (const auto oldest = evict_if_full()) {
            close_statement(out, statement_name_prefix(), oldest->handle);
        }
        _handle = ++_last_handle;
        const std::size_t start = begin_message(out, 'P');
        write_statement_name(out, statement_name_prefix(), _handle);
        out.append_c_string(statement().text);
        out.append_big_endian(0, 2);  // the server infers the types
        end_message(out, start);
        _expected_message = ExpectedMessage::parsed;
    }

    [[nodiscard]] std::string_view statement_name_prefix() const noexcept {
        return settings().max_prepared == 0 ? std::string_view() : _prefix;
    }

    void write_binary_format_codes() {
        out.append_big_endian(1, 2);
        out.append_big_endian(1, 2);
    }

    // ---- replies

    void on_message(std::uint8_t type, Reader reader) {
        switch (type) {
            case 'E':
                return on_error_message(parse_error_response(reader));
            case '3':  // CloseComplete
                return check_message_order(ExpectedMessage::parsed, ExpectedMessage::parsed);
            case '1':
                check_message_order(ExpectedMessage::parsed, ExpectedMessage::bound);
                return on_parse_complete();
            case '2':
                return check_message_order(ExpectedMessage::bound, ExpectedMessage::rows);
            case 'D':
                check_message_order(ExpectedMessage::rows, ExpectedMessage::rows);
                return on_data_row(reader);
            case 'C':
                check_message_order(ExpectedMessage::rows, ExpectedMessage::ready);
                return on_command_complete(reader.read_c_string());
            case 'Z':
                check_message_order(ExpectedMessage::ready, ExpectedMessage::nothing);
                return reader.rest() == "I" ? on_ready_for_query() : throw_transaction_left_open();
            default:  // a notice, a changed setting and a notification can come at any time
                return;
        }
    }

    void check_message_order(ExpectedMessage expected, ExpectedMessage next_expected) {
        expect(_expected_message == expected, "messages are out of order");
        _expected_message = next_expected;
    }

    void on_parse_complete() {
        if (settings().max_prepared != 0) {
            _prepared.push_back({statement().id, _handle});
        }
        if (!has_call_in_progress()) {
            _expected_message = ExpectedMessage::ready;
        }
    }

    void on_data_row(Reader reader) {
        _columns.resize(reader.read_big_endian(2));
        for (sql::Column& column : _columns) {
            const std::uint64_t size = reader.read_big_endian(4);
            column = size == kNullSize ? sql::Column() : reader.read_bytes(size);
        }
        expect(reader.empty(), "a row is longer than its columns");
        on_row();
    }

    /// Handle CommandComplete, whose tag holds the statement's first keyword and the row count.
    void on_command_complete(std::string_view tag) {
        const std::string_view count = tag.substr(tag.rfind(' ') + 1);
        const auto [end, problem] = std::from_chars(count.data(), count.data() + count.size(), _matched);
        expect(problem == std::errc() && end == count.data() + count.size(), "a statement has no number of rows");
        expect(tag.substr(0, 7) == std::string_view(statement().text).substr(0, 7), "another statement has ended");
    }

    void on_error_message(Error found) {
        if (found.is_fatal || _expected_message == ExpectedMessage::nothing) {
            throw servers::ConnectionLost(found.text.substr(0, 500));
        }
        _code = std::move(found.code);
        _text = std::move(found.text);
        _expected_message = ExpectedMessage::ready;
    }

    void on_ready_for_query() {
        if (_code.empty()) {
            return has_call_in_progress() ? on_statement_committed(_matched) : prepare_next_statement();
        }
        if (const auto stale = find_prepared(); stale != _prepared.end() && is_stale_statement_error(_code)) {
            _prepared.erase(stale);
        }
        on_error(std::exchange(_code, {}), _text);
    }

    std::string _prefix;
    ExpectedMessage _expected_message = ExpectedMessage::nothing;
    std::uint32_t _handle = 0;  ///< the number in the current statement's name
    std::uint32_t _last_handle = 0;
    std::uint64_t _matched = 0;
    std::string _code;  ///< the current statement's error code, or empty
    std::string _text;
};

}  // namespace ycsbpy::postgres
