// Runs scenario operations that consist of one SQL statement (`ycsbpy/scenario/single_statements.py`).
//
// Python generates the operations ahead of time. In the queue, an operation's key is the SQL text, and its values are
// the parameters. Coroutines use the same `StatementCodec`, so the server receives the same bytes either way.
// `ycsbpy/databases/sql/native_statements.py` supplies the settings and reads the counts.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "network/loop/clock.hpp"
#include "servers/sql/scenario_statements.hpp"
#include "servers/sql/sql_session.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::sql {

class SingleStatementCodec final : public servers::Codec {
  public:
    using MakeProtocol =
        std::function<std::unique_ptr<StatementCodec>(const servers::CodecArgs& login, std::size_t max_prepared)>;

    SingleStatementCodec(servers::WorkloadAndDriverAccess& context, MakeProtocol make_protocol)
        : _context(context),
          _make_protocol(std::move(make_protocol)),
          _settings(context.call_python_driver({"settings"})),
          _conflicts(context.call_python_driver({"conflicts"})),
          _max_backoffs_ns(context.call_python_driver({"max_backoffs_ns"})) {
        for (const std::string& text : context.call_python_driver({"to_prepare"})) {
            _to_prepare.push_back(&find(text));
        }
    }

    /// Create the protocol state of a new SQL connection.
    ///
    /// `login` lists the connection's settings. The last setting is a flag: if nonzero, all the workload's statements
    /// are prepared before the first operation.
    [[nodiscard]] std::unique_ptr<servers::Session> create_session(const servers::CodecArgs& login) override {
        const bool prepares_ahead = servers::parse_uint(login.back()) != 0;
        return std::make_unique<Session>(*this, _make_protocol(login, _settings.max_prepared), prepares_ahead);
    }

    void on_call_ended(const servers::DatabaseRequest& call, std::int64_t elapsed_ns) override {
        servers::SqlStatementMetrics& counts = find(call.rows.front().key).counts;
        ++counts.calls;
        if (call.step == kSent) {
            ++counts.sent;
            counts.sum_ns += elapsed_ns;
            counts.max_ns = std::max(counts.max_ns, elapsed_ns);
        }
    }

    [[nodiscard]] std::optional<std::int64_t> plan_retry(const servers::DatabaseRequest& call, std::size_t retries,
                                                         std::int64_t total_ns) override {
        if (retries == _settings.max_retries || std::cmp_greater(total_ns, _settings.retry_limit_ns) ||
            std::ranges::find(_conflicts, call.error()) == _conflicts.end()) {
            return std::nullopt;
        }
        const auto max_ns = servers::parse_uint(_max_backoffs_ns.at(std::min(retries, _max_backoffs_ns.size() - 1)));
        const auto backoff_ns = static_cast<std::int64_t>(_jitter() % max_ns);
        servers::SqlStatementMetrics& counts = find(call.rows.front().key).counts;
        ++counts.retries;
        counts.backoff_ns += backoff_ns;
        return backoff_ns;
    }

    void add_statement_counts(std::vector<servers::SqlStatementMetrics>& all) const override {
        for (const CachedStatement& statement : _statements) {
            all.push_back(statement.counts);
        }
    }

  private:
    static constexpr std::uint32_t kSent = 1;  ///< `DatabaseRequest::step` once the statement is sent

    struct SqlExecutionSettings {
        explicit SqlExecutionSettings(const servers::CodecArgs& args)
            : max_prepared(servers::parse_uint(args.at(0))),
              max_result_bytes(servers::parse_uint(args.at(1))),
              error_without_rows(args.at(2)),
              detail_without_rows(args.at(3)),
              max_retries(servers::parse_uint(args.at(4))),
              retry_limit_ns(servers::parse_uint(args.at(5))) {}

        std::size_t max_prepared;
        std::size_t max_result_bytes;
        std::string error_without_rows;  ///< empty if an operation may find no row
        std::string detail_without_rows;
        std::size_t max_retries;
        std::uint64_t retry_limit_ns;
    };

    struct CachedStatement {
        std::uint64_t id;
        std::string server_text;  ///< with the server's own placeholders
        servers::SqlStatementMetrics counts;
    };

    class Session final : public servers::Session {
      public:
        Session(SingleStatementCodec& codec, std::unique_ptr<StatementCodec> protocol, bool prepares_ahead)
            : _codec(codec), _protocol(std::move(protocol)) {
            _protocol->reply.max_bytes = codec._settings.max_result_bytes;
            if (prepares_ahead) {
                prepare_next_statement();
            }
        }

        [[nodiscard]] bool can_start_operation() const noexcept override { return _statement == nullptr; }

        [[nodiscard]] bool is_preparing_statement() const noexcept override {
            return _statement != nullptr && _call == nullptr;
        }

        /// Send the SQL statement of one operation.
        ///
        /// If the response is lost, the operation counts as "outcome unknown" rather than failed. For consistency with
        /// the Python implementation, this applies even to a SELECT.
        void begin_call(servers::DatabaseRequest& call) override {
            _call = &call;
            _statement = &_codec.find(call.rows.front().key);
            call.step = kSent;
            servers::DatabaseRequest::mark_write_sent(call.rows);
            set_parameters(*call.rows.front().op);
            send();
        }

        [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t) override {
            try {
                const std::size_t used = _protocol->receive(bytes);
                handle_complete_reply();
                return used;
            } catch (const ReplyTooLarge& error) {
                throw servers::ConnectionLost(error.what());
            }
        }

        void flush_to_output_buffer() override {
            if (servers::SendBuffer& requests = _protocol->out; !requests.empty()) {
                std::memcpy(out.append_uninitialized(requests.size()), requests.data(), requests.size());
                requests.drop_front(requests.size());
            }
        }

        void write_disconnect_message() override { _protocol->write_disconnect_message(); }

      private:
        /// Prepare the workload's next SQL statement on the server, ahead of its first use.
        ///
        /// PostgreSQL needs the parameter types for this. The workload's statements differ only in their table, so the
        /// types of one example operation are used for all of them.
        void prepare_next_statement() {
            const std::vector<Operation>& examples = _codec._context.source().python_workload_schema()->examples;
            if (_prepared == _codec._to_prepare.size() || examples.empty()) {
                return;
            }
            _protocol->parameters.clear();
            for (const FieldValueSpec& value : examples.front().values) {
                _protocol->parameters.emplace_back().type = static_cast<Type>(value.field);
            }
            _statement = _codec._to_prepare[_prepared++];
            send();
        }

        void send() {
            _protocol->only_prepares = _call == nullptr;
            _protocol->send(_statement->id, _statement->server_text);
            handle_complete_reply();  // the codec may have rejected the statement, or its cache may be full
        }

        void set_parameters(const Operation& op) {
            _protocol->parameters.clear();
            for (const FieldValueSpec& value : op.values) {
                Parameter& parameter = _protocol->parameters.emplace_back();
                parameter.type = static_cast<Type>(value.field);
                if (parameter.type == Type::integer) {
                    std::memcpy(&parameter.integer, op.external_bytes.data() + value.state, sizeof parameter.integer);
                } else {
                    parameter.data = {op.external_bytes.data() + value.state, value.length};
                }
            }
        }

        void handle_complete_reply() {
            const Reply& reply = _protocol->reply;
            if (_statement == nullptr || !reply.is_complete) {
                return;
            }
            CachedStatement& statement = *std::exchange(_statement, nullptr);
            statement.counts.evictions += std::exchange(_protocol->statements_evicted, 0);
            if (_call == nullptr) {
                return prepare_next_statement();  // if this statement was rejected, its first call gets the error
            }
            if (reply.error_code.empty()) {
                count_success(statement, reply);
                set_final_outcome(reply);
            } else {
                _call->on_error(_call->rows, reply.error_code, reply.error_text);
            }
            end_call(*std::exchange(_call, nullptr));
        }

        void count_success(CachedStatement& statement, const Reply& reply) const {
            servers::SqlStatementMetrics& counts = statement.counts;
            ++counts.succeeded;
            counts.rows += reply.rows;
            counts.bytes_read += reply.value_bytes();
            if (reply.changed != 0) {
                counts.bytes_written += statement.server_text.size();
                for (const Parameter& parameter : _protocol->parameters) {
                    counts.bytes_written += parameter.data.size();
                }
            } else if (reply.rows == 0) {
                ++(reply.columns != 0 ? counts.empty_queries : counts.empty_writes);
            }
        }

        void set_final_outcome(const Reply& reply) {
            const SqlExecutionSettings& settings = _codec._settings;
            servers::Row& row = _call->rows.front();
            if (reply.is_in_transaction) [[unlikely]] {
                fail_on_open_transaction(_call);
            }
            if (reply.rows == 0 && reply.changed == 0 && !settings.error_without_rows.empty()) {
                _call->fail(row, servers::Outcome::failed, settings.error_without_rows, settings.detail_without_rows);
            } else {
                _call->mark_succeeded(row);
            }
        }

        SingleStatementCodec& _codec;
        std::unique_ptr<StatementCodec> _protocol;
        CachedStatement* _statement = nullptr;      ///< the statement in flight
        servers::DatabaseRequest* _call = nullptr;  ///< null while a statement is only prepared
        std::size_t _prepared = 0;
    };

    [[nodiscard]] CachedStatement& find(std::string_view text) {
        if (const auto known = _by_text.find(text); known != _by_text.end()) [[likely]] {
            return *known->second;
        }
        const std::string name(text);
        _statements.push_back(
            {_statements.size() + 1, _context.call_python_driver({"for_server", name}).at(0), {.text = name}});
        CachedStatement& added = _statements.back();
        _by_text[added.counts.text] = &added;
        return added;
    }

    servers::WorkloadAndDriverAccess& _context;
    MakeProtocol _make_protocol;
    SqlExecutionSettings _settings;
    servers::CodecArgs _conflicts;        ///< the names of the errors after which a statement is retried
    servers::CodecArgs _max_backoffs_ns;  ///< for each retry; the last one repeats
    // With std::random_device as the seed, wheels would need glibc 2.36.
    std::minstd_rand _jitter{static_cast<std::uint32_t>(loop::now_ns())};
    std::deque<CachedStatement> _statements;  ///< one per table; a deque keeps pointers valid
    std::unordered_map<std::string_view, CachedStatement*> _by_text;
    std::vector<CachedStatement*> _to_prepare;
};

}  // namespace ycsbpy::sql
