// Runs record operations on an SQL connection, like `ycsbpy/databases/sql/driver.py`: splits a call into statements,
// binds their parameters and interprets the results. Derived classes implement the wire protocol.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "servers/sql/statements.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::sql {

using servers::DatabaseRequest;
using servers::expect;
using servers::Row;

/// One column value of a result row; empty for SQL NULL.
using Column = std::optional<std::string_view>;

/// Fail the call and close the connection, because the server left a transaction open instead of autocommitting. A
/// write would never be committed, and a read may be stale.
[[noreturn]] inline void fail_on_open_transaction(DatabaseRequest* call) {
    static constexpr char kReason[] = "the server responded inside an open transaction, so nothing is committed";
    if (call != nullptr) {
        call->abort_call("not_committed", kReason);
    }
    throw servers::ConnectionLost(kReason);
}

class SqlSession : public servers::Session {
  public:
    [[nodiscard]] bool can_start_operation() const noexcept final { return _statement == nullptr; }

    void begin_call(DatabaseRequest& call) final {
        _call = &call;
        _chunk = {call.rows.data(), 0};
        execute_next_statement();
    }

    /// Prepare the next statement that the workload will need, if any is left. A new connection does this before it
    /// accepts operations.
    void prepare_next_statement() {
        const auto& statements_to_prepare = _statements.statements_to_prepare();
        _statement = nullptr;
        if (_prepared.size() < std::min(statements_to_prepare.size(), settings().max_prepared)) {
            _statement = statements_to_prepare[_prepared.size()];
            write_prepare_request();
        }
    }

  protected:
    struct Prepared {
        std::uint64_t statement;
        std::uint32_t handle;  ///< the statement's ID on the server
    };

    explicit SqlSession(SqlTextCache& statements) : _statements(statements) {}

    /// Write a request that prepares the current statement without executing it. When the reply arrives, the subclass
    /// must call `prepare_next_statement` or `on_error`.
    virtual void write_prepare_request() = 0;
    /// Write the request that executes the SQL statement to the output buffer.
    ///
    /// When the reply arrives, the subclass must call `on_statement_committed` or `on_error`.
    virtual void execute() = 0;

    [[nodiscard]] const SqlDriverSettings& settings() const noexcept { return _statements.settings(); }
    [[nodiscard]] const Statement& statement() const noexcept { return *_statement; }
    [[nodiscard]] bool has_call_in_progress() const noexcept { return _call != nullptr; }
    [[nodiscard]] bool is_scan() const noexcept { return _call->verb == Verb::scan; }

    /// Look up the SQL statement being executed in this connection's cache of prepared statements. Returns the end
    /// iterator if it is not cached.
    [[nodiscard]] std::vector<Prepared>::iterator find_prepared() noexcept {
        return std::ranges::find(_prepared, _statement->id, &Prepared::statement);
    }

    /// If the cache is full, evict and return the oldest statement. The caller must close it on the server.
    [[nodiscard]] std::optional<Prepared> evict_if_full() {
        if (_prepared.empty() || _prepared.size() < settings().max_prepared) {
            return std::nullopt;
        }
        const Prepared oldest = _prepared.front();
        _prepared.erase(_prepared.begin());
        return oldest;
    }

    /// Encode the current statement's parameters through protocol-specific callbacks. `length(n)` writes the length
    /// prefix of a value, `null()` writes NULL for a field that an insert lacks, and `limit(n)` writes a scan's LIMIT.
    template <class Length, class Null, class Limit>
    void write_parameters(Length&& length, Null&& null, Limit&& limit) {
        const auto key = [&](const Row& row) {
            length(row.key.size());
            out.append_bytes(row.key);
        };
        const auto value = [&](const Row& row, const FieldValueSpec& plan) __attribute__((always_inline)) {
            length(plan.length);
            _call->write_value(row, plan, out.append_uninitialized(plan.length));
        };
        const auto values = [&](const Row& row) {
            for (const FieldValueSpec& plan : row.op->values) {
                value(row, plan);
            }
        };
        const auto each_column = [&](const Row& row) {
            const std::size_t columns = _fields.empty() ? _statements.field_count() : _fields.size();
            for (std::uint32_t column = 0; column < columns; ++column) {
                const std::uint32_t field = _fields.empty() ? column : _fields[column];
                const auto plan = std::ranges::find(row.op->values, field, &FieldValueSpec::field);
                plan == row.op->values.end() ? null() : value(row, *plan);
            }
        };
        if (_call->verb == Verb::insert) {
            for (const Row* const row : _inserts) {
                key(*row);
                const bool fits = _fields.empty() && row->op->writes_only_first_fields(_statements.field_count());
                fits ? values(*row) : each_column(*row);
            }
        } else {
            for (const Row& row : _chunk) {
                if (_call->verb == Verb::update) {
                    values(row);
                }
                key(row);
            }
        }
        if (is_scan()) {
            limit(_chunk.front().op->scan_length);
        }
        if (_call->is_write()) {
            DatabaseRequest::mark_write_sent(_chunk);
        }
    }

    /// Handle a result row, whose values are in `_columns`.
    void on_row() {
        const Statement& current = statement();
        expect(current.column_count() != 0 && _columns.size() == current.column_count(), "a row has other columns");
        ++_rows;
        if (is_scan()) {
            expect(_rows <= _chunk.front().op->scan_length, "a scan has too many rows");
        } else if (!current.returns_key) {
            if (_rows == 1) {
                finish_read(_chunk.front());
            }
        } else {
            for (const std::uint32_t index : _call->rows_with_key(_columns.back().value_or(""))) {
                if (Row& row = _call->rows[index]; !row.is_finished && &row <= &_chunk.back()) {
                    finish_read(row);
                }
            }
        }
    }

    /// Called when a statement has committed, to mark each of its records as successful or not found. `matched` is the
    /// number of rows that the server reports for a write.
    void on_statement_committed(std::uint64_t matched) {
        std::uint64_t found = matched;
        if (_call->verb == Verb::insert) {
            if (matched < _inserts.size()) [[unlikely]] {
                return on_error("fewer_rows", "");
            }
            found = _chunk.size();
        } else if (is_scan()) {
            _call->mark_scanned(_chunk.front(), _rows);
        } else if (!_call->is_write()) {
            found = 0;  // rows that a read found are finished already
        }
        // The server does not say which keys of a delete were missing. Workloads delete the oldest records first.
        for (std::size_t index = 0; index < _chunk.size(); ++index) {
            if (_chunk[index].is_finished) {
                continue;
            }
            if (_chunk.size() - index <= found) {
                _call->mark_succeeded(_chunk[index]);
            } else {
                _call->mark_not_found(_chunk[index]);
            }
        }
        execute_next_statement();
    }

    [[noreturn]] void throw_transaction_left_open() { fail_on_open_transaction(_call); }

    /// Handle a failed statement. `code` is "NUMBER/SQLSTATE", or `fewer_rows` if an insert stored too few rows.
    void on_error(std::string_view code, std::string_view message) {
        if (_call == nullptr) {
            _statement = nullptr;  // the first call that needs it gets the error
            return;
        }
        _call->on_error(_chunk, code, message);
        if (_call->connection_action_after_error() == servers::ConnectionAction::close) {
            _call->fail_rows_without_response("not_sent", "an earlier part of the batch got no response");
            _chunk = _call->rows;
        }
        execute_next_statement();
    }

    std::vector<Prepared> _prepared;  ///< the oldest first
    std::vector<Column> _columns;

  private:
    /// Finish a read with the result row in `_columns`.
    void finish_read(Row& row) {
        const std::vector<std::uint32_t>& fields = statement().fields;
        const auto value_of = [&](std::size_t field) {
            return _columns[static_cast<std::size_t>(std::ranges::lower_bound(fields, field) - fields.begin())];
        };
        std::size_t all_bytes = 0;
        for (const Column& column : std::span(_columns).first(fields.size())) {
            all_bytes += column ? column->size() : 0;
        }
        const auto size_of = [&](std::size_t field) { return value_of(field).value_or("").size(); };
        _call->mark_record_found(row, engine::requested_value_bytes(*row.op, all_bytes, size_of), value_of);
    }

    void execute_next_statement() {
        Row* const first = _chunk.data() + _chunk.size();
        const auto left = static_cast<std::size_t>(_call->rows.data() + _call->rows.size() - first);
        if (left == 0) {
            _statement = nullptr;
            return end_call(*std::exchange(_call, nullptr));
        }
        std::size_t maximum = settings().max_keys;
        if (_call->verb == Verb::insert || _call->verb == Verb::update) {
            maximum = _call->verb == Verb::insert ? settings().max_insert_rows : 1;
        }
        _chunk = {first, std::min(left, maximum)};
        _rows = 0;
        if (_call->verb == Verb::insert) {
            sort_and_dedupe_inserts();
            _statements.choose_insert_fields(_inserts, _fields);
        } else {
            _statements.choose_statement_fields(_call->verb, _chunk, _fields);
        }
        _statement =
            _statements.get(_call->verb, _call->verb == Verb::insert ? _inserts.size() : _chunk.size(), _fields);
        execute();
    }

    /// Sort the rows to insert by key, so that two batches cannot deadlock. Of duplicate keys, keep the last row.
    void sort_and_dedupe_inserts() {
        _inserts.clear();
        for (const Row& row : _chunk) {
            _inserts.push_back(&row);
        }
        std::ranges::sort(_inserts,
                          [](const Row* a, const Row* b) { return a->key != b->key ? a->key < b->key : a > b; });
        const auto is_same = [](const Row* a, const Row* b) { return a->key == b->key; };
        _inserts.erase(std::unique(_inserts.begin(), _inserts.end(), is_same), _inserts.end());
    }

    SqlTextCache& _statements;
    std::shared_ptr<const Statement> _statement;  ///< the statement in flight
    DatabaseRequest* _call = nullptr;
    servers::Rows _chunk;
    std::vector<const Row*> _inserts;
    std::vector<std::uint32_t> _fields;
    std::uint64_t _rows = 0;  ///< rows returned by the current statement
};

template <class Session>
class SqlCodec final : public servers::Codec {
  public:
    explicit SqlCodec(servers::WorkloadAndDriverAccess& context) : _statements(context) {}

    [[nodiscard]] std::unique_ptr<servers::Session> create_session(const servers::CodecArgs& login) override {
        auto session = std::make_unique<Session>(_statements, login);
        session->prepare_next_statement();
        return session;
    }

  private:
    SqlTextCache _statements;
};

}  // namespace ycsbpy::sql
