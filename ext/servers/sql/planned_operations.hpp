// Runs the operations of a scenario that Python has planned ahead of time (`ycsbpy/scenario/sql_plans.py`).
//
// In the queue, an operation's key is its plan (`plan.hpp`). If a result is not as the plan assumes, Python plans the
// rest again. Coroutines use the same `StatementCodec`, so the server receives the same bytes either way. Errors and
// counts follow `ext/bindings/db.pxi` and `sql_channel.pxi`. `ycsbpy/databases/sql/native_statements.py` supplies the
// settings and reads the counts.
#pragma once

#include <algorithm>
#include <array>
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
#include <utility>
#include <vector>

#include "network/loop/clock.hpp"
#include "servers/sql/plan.hpp"
#include "servers/sql/scenario_statements.hpp"
#include "servers/sql/sql_session.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::sql {

class PlannedOperationCodec final : public servers::Codec {
  public:
    using MakeProtocol =
        std::function<std::unique_ptr<StatementCodec>(const servers::CodecArgs& login, std::size_t max_prepared)>;

    PlannedOperationCodec(servers::WorkloadAndDriverAccess& context, MakeProtocol make_protocol)
        : _context(context),
          _make_protocol(std::move(make_protocol)),
          _settings(context.call_python_driver({"settings"})),
          _conflicts(context.call_python_driver({"conflicts"})),
          _max_backoffs_ns(context.call_python_driver({"max_backoffs_ns"})),
          _to_prepare(context.call_python_driver({"to_prepare"}).at(0)) {
        for (std::uint32_t index = 0; index < _settings.known_statements; ++index) {
            static_cast<void>(find_statement(index));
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

    [[nodiscard]] std::optional<std::int64_t> end_attempt(DatabaseRequest& call, std::int64_t now,
                                                          bool may_retry) override {
        Execution& execution = begin_attempt(call, now);  // only if it has got no connection
        execution.is_attempting = false;
        if (execution.in_flight != nullptr) {
            execution.count_statement(now, /*has_failed=*/true);
        }
        if (!execution.has_called) {  // its first call has waited for a connection or for BEGIN
            ++execution.counts->sums.calls;
        }
        Row& row = call.rows.front();
        if (row.outcome == servers::Outcome::failed && !execution.has_planned_failure) {
            if (const auto backoff_ns = may_retry ? plan_retry(execution, call.error(), now) : std::nullopt) {
                return backoff_ns;
            }
            if (execution.has_committed) {
                call.fail(row, servers::Outcome::unknown, std::string(call.error()), std::string(call.error_message()));
            }
        }
        execution.finish(row.outcome == servers::Outcome::ok);
        return std::nullopt;
    }

    [[nodiscard]] servers::ScenarioCounts scenario_counts() const override {
        servers::ScenarioCounts counts = _counts;
        for (const auto& statement : _statements) {
            if (statement != nullptr && statement->counts.count != 0) {
                counts.statements.push_back(statement->counts);
            }
        }
        return counts;
    }

  private:
    /// `SqlStatementCategory` in `ycsbpy/databases/sql/statements/parsing.py`.
    enum class Effect : std::uint8_t { reads, writes, controls_transaction, commits_transaction };

    struct Settings {
        explicit Settings(const servers::CodecArgs& args)
            : max_prepared(servers::parse_uint(args.at(0))),
              max_result_bytes(servers::parse_uint(args.at(1))),
              max_retries(servers::parse_uint(args.at(2))),
              retry_limit_ns(servers::parse_uint(args.at(3))),
              known_statements(servers::parse_uint(args.at(4))) {}

        std::size_t max_prepared;
        std::size_t max_result_bytes;
        std::size_t max_retries;
        std::uint64_t retry_limit_ns;
        std::size_t known_statements;
    };

    struct Placeholder {
        std::size_t value_index;
        std::array<std::uint32_t, 4> oids;  ///< PostgreSQL's types for NULL, a small and a large integer, and a text

        [[nodiscard]] std::uint32_t oid_for(const Parameter& value) const noexcept {
            if (value.type == Type::integer) {
                return oids[std::in_range<std::int32_t>(value.integer) ? 1 : 2];
            }
            return oids[value.type == Type::null ? 0 : 3];
        }
    };

    struct Statement {
        Statement(std::uint32_t index, const servers::CodecArgs& args)
            : text(args.at(0)),
              id(servers::parse_uint(args.at(1))),
              effect(static_cast<Effect>(servers::parse_uint(args.at(2)))),
              returns_modified_rows(servers::parse_uint(args.at(3)) != 0),
              counts{.index = index} {
            for (std::size_t next = 4; next < args.size();) {
                Placeholder& placeholder = placeholders.emplace_back();
                placeholder.value_index = servers::parse_uint(args.at(next++));
                for (std::uint32_t& oid : placeholder.oids) {
                    oid = static_cast<std::uint32_t>(servers::parse_uint(args.at(next++)));
                }
            }
        }

        /// Whether the scenario's code sends it, unlike BEGIN or COMMIT.
        [[nodiscard]] bool is_call() const noexcept { return effect <= Effect::writes; }

        std::string text;  ///< with the server's own placeholders
        std::uint64_t id;
        Effect effect;
        bool returns_modified_rows;
        std::vector<Placeholder> placeholders;
        servers::StatementCounts counts;
    };

    /// One client's progress in its operation. It outlasts an attempt, and so also a connection.
    struct Execution {
        [[nodiscard]] bool is_transaction() const noexcept { return header.rollback != kNoStatement; }

        /// Go to the first step, and forget what an earlier attempt has done.
        void rewind(const Operation& op) {
            steps = PlanReader(op.python_supplied_key());
            header = steps.read<PlanHeader>();
            has_alternative = !op.values.empty();
            results.clear();
            events.clear();
            bytes_written = rows_changed = 0;
            has_planned_failure = false;
        }

        /// Take the steps before the next statement, and return whether there is one. A failure ends the steps.
        [[nodiscard]] bool advance(DatabaseRequest& call) {
            while (!steps.empty()) {
                const Step step = steps.read<Step>();
                if (step == Step::statement) {
                    current = steps.statement();
                    return true;
                }
                const std::string_view name = steps.string();
                if (step == Step::event) {
                    events.emplace_back(name, steps.read<std::uint64_t>());
                } else {
                    call.fail(call.rows.front(), servers::Outcome::failed, name, steps.string());
                    has_planned_failure = true;
                }
            }
            return false;
        }

        void count_statement(std::int64_t now, bool has_failed) noexcept {
            servers::StatementCounts& statement = std::exchange(in_flight, nullptr)->counts;
            ++statement.count;
            statement.failed += has_failed ? 1 : 0;
            statement.sum_ns += now - sent_ns;
            statement.max_ns = std::max(statement.max_ns, now - sent_ns);
        }

        void finish(bool has_succeeded) {
            is_running = false;
            for (const auto& [name, amount] : events) {
                counts->events[name] += amount;
            }
            if (has_succeeded || !is_transaction()) {
                counts->sums.bytes_written += bytes_written;
                counts->sums.rows_changed += rows_changed;
            }
        }

        PlanHeader header;
        servers::OperationCounts* counts = nullptr;
        PlannedStatement current;
        PlanReader steps;       ///< those after `current`
        std::string replanned;  ///< holds `steps` after Python has planned them again
        std::string results;    ///< `kFoundRows` and `kChangedRows` of each call so far
        Statement* in_flight = nullptr;
        std::int64_t sent_ns = 0;

        // Counted when the operation ends, because a retried transaction counts only once.
        std::vector<std::pair<std::string, std::uint64_t>> events;
        std::uint64_t bytes_written = 0;
        std::uint64_t rows_changed = 0;

        std::size_t retries = 0;     ///< of the transaction, or else of the current statement
        std::int64_t began_ns = 0;   ///< the start of the time limit for retries
        std::int64_t failed_ns = 0;  ///< when the server last reported an error

        bool is_running = false;
        bool is_attempting = false;
        bool has_called = false;       ///< whether this attempt has sent one of the scenario's own statements
        bool has_alternative = false;  ///< whether the queue has brought the steps for a wrong assumption too
        bool has_committed = false;    ///< whether a write stays, even if the operation fails
        bool has_planned_failure = false;
    };

    class Session final : public servers::Session {
      public:
        Session(PlannedOperationCodec& codec, std::unique_ptr<StatementCodec> protocol, bool prepares_ahead)
            : _codec(codec), _protocol(std::move(protocol)) {
            _protocol->reply.max_bytes = codec._settings.max_result_bytes;
            if (prepares_ahead) {
                _to_prepare = PlanReader(codec._to_prepare);
                prepare_next_statement();
                handle_complete_replies(0);
            }
        }

        [[nodiscard]] bool can_start_operation() const noexcept override { return !_is_waiting; }
        [[nodiscard]] bool is_preparing_statement() const noexcept override { return _is_waiting && _call == nullptr; }

        void begin_call(DatabaseRequest& call) override {
            const std::int64_t now = loop::now_ns();
            _call = &call;
            _execution = &_codec.begin_attempt(call, now);
            send(_execution->current, now);
            handle_complete_replies(now);
        }

        [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t now) override {
            try {
                const std::size_t used = _protocol->receive(bytes);
                handle_complete_replies(now);
                return used;
            } catch (const ReplyTooLarge& error) {
                if (_call != nullptr) {
                    const std::size_t mib = _protocol->reply.max_bytes >> 20;
                    _call->abort_call("result_too_large", "a result has more than " + std::to_string(mib) + " MiB");
                }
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
        // ---- requests

        /// Prepare the workload's next SQL statement on the server, ahead of its first use.
        void prepare_next_statement() {
            if (!_to_prepare.empty()) {
                _to_prepare.read<Step>();
                const PlannedStatement example = _to_prepare.statement();
                write_request(_codec.find_statement(example.index), example.values);
            }
        }

        /// Send a statement of the operation. If it can commit, a lost response makes the outcome unknown. That applies
        /// even to a SELECT, which may call a function that writes.
        void send(const PlannedStatement& planned, std::int64_t now) {
            Statement& statement = _codec.find_statement(planned.index);
            if (statement.is_call()) {
                ++_execution->counts->sums.calls;
                _execution->has_called = true;
            }
            if (statement.effect != Effect::controls_transaction && _execution->is_transaction() &&
                !_protocol->reply.is_in_transaction) [[unlikely]] {  // the statement would commit by itself
                _call->abort_call("transaction_ended", "a statement has ended the transaction early");
                return finish_call();
            }
            if (Row& row = _call->rows.front(); !row.is_finished) {
                const bool can_commit =
                    statement.effect == Effect::commits_transaction || !_execution->is_transaction();
                row.outcome = can_commit ? servers::Outcome::unknown : servers::Outcome::failed;
            }
            _execution->in_flight = &statement;
            _execution->sent_ns = now;
            restart_timeout(*_call, now);
            write_request(statement, planned.values);
        }

        void write_request(const Statement& statement, std::string_view values) {
            _values.clear();
            for (PlanReader reader(values); !reader.empty();) {
                _values.push_back(reader.value());
            }
            _protocol->parameters.clear();
            for (const Placeholder& placeholder : statement.placeholders) {
                Parameter& parameter = _protocol->parameters.emplace_back(_values.at(placeholder.value_index));
                parameter.oid = placeholder.oid_for(parameter);
            }
            _is_waiting = true;
            _protocol->only_prepares = _call == nullptr;
            const bool is_text_in_plan = statement.id == 0 && !_values.empty();  // of `db.sql_as`
            const std::string_view text = is_text_in_plan ? _values.front().data : std::string_view(statement.text);
            _text_bytes = text.size();
            _protocol->send(statement.id, text);
        }

        // ---- replies

        /// A request is complete at once if the protocol rejects it, or has nothing to prepare. So this is a loop.
        void handle_complete_replies(std::int64_t now) {
            while (_is_waiting && _protocol->reply.is_complete) {
                _is_waiting = false;
                _codec._counts.evictions += std::exchange(_protocol->statements_evicted, 0);
                if (_call == nullptr) {
                    prepare_next_statement();  // if this statement was rejected, its first call gets the error
                } else {
                    on_reply(_protocol->reply, now);
                }
            }
        }

        void on_reply(const Reply& reply, std::int64_t now) {
            Execution& execution = *_execution;
            const Statement& statement = *execution.in_flight;
            execution.count_statement(now, !reply.error_code.empty());
            if (statement.counts.index == execution.header.rollback) {
                // MySQL warns if it cannot undo a change, as on MyISAM.
                execution.has_committed = execution.has_committed || reply.has_warnings;
                return finish_call();
            }
            if (!reply.error_code.empty()) {
                // An error's class depends on the statement, and is cached by its code.
                const std::string code = std::to_string(statement.counts.index) + " " + reply.error_code;
                _call->on_error(_call->rows, code, reply.error_text);
                execution.failed_ns = now;
                return roll_back(now);
            }
            const bool is_committed = statement.effect == Effect::commits_transaction || !execution.is_transaction();
            if (is_committed && reply.is_in_transaction) [[unlikely]] {
                fail_on_open_transaction(_call);
            }
            if (is_committed) {
                execution.has_committed = execution.has_committed || statement.effect == Effect::writes;
                execution.retries = 0;
            }
            if (statement.is_call()) {
                const std::uint8_t result = count_result(statement, reply);
                execution.results.push_back(static_cast<char>(result));
                if ((execution.current.assumed & ~result) != 0) {
                    return continue_with_other_steps(now);
                }
            }
            continue_operation(now);
        }

        /// Count the rows and bytes of a call's result, and return its `kFoundRows` and `kChangedRows`.
        std::uint8_t count_result(const Statement& statement, const Reply& reply) {
            servers::CallSums& sums = _execution->counts->sums;
            sums.keys_found += reply.rows;
            sums.bytes_read += reply.value_bytes();
            if (reply.rows == 0 && reply.columns != 0 && statement.effect == Effect::reads) {
                ++sums.keys_absent;
            }
            // MariaDB does not count changed rows with RETURNING.
            const std::uint64_t changed =
                statement.returns_modified_rows && reply.rows != 0 ? reply.rows : reply.changed;
            if (changed != 0) {
                _execution->rows_changed += changed;
                _execution->bytes_written += _text_bytes;
                for (const Parameter& parameter : _protocol->parameters) {
                    _execution->bytes_written += parameter.data.size();
                }
            }
            return (reply.rows != 0 ? kFoundRows : 0) | (changed != 0 ? kChangedRows : 0);
        }

        /// Continue after a result that the plan has not assumed.
        [[gnu::noinline]] void continue_with_other_steps(std::int64_t now) {
            Execution& execution = *_execution;
            if (std::exchange(execution.has_alternative, false)) {
                const Operation& op = *_call->rows.front().op;
                execution.steps = PlanReader({op.external_bytes.data() + op.values[0].state, op.values[0].length});
                return continue_operation(now);
            }
            const PlanHeader& header = execution.header;
            const servers::CodecArgs query{"replan", std::to_string(header.kind), std::to_string(header.number),
                                           execution.results};
            execution.replanned = _codec._context.call_python_driver(query).at(0);
            execution.steps = PlanReader(execution.replanned);
            const std::int64_t replanned_ns = loop::now_ns();
            continue_operation(replanned_ns);
            if (_is_waiting) {  // otherwise, the operation has ended with the reply
                execution.counts->sums.own_ns += replanned_ns - now;
                execution.counts->sums.own_in_transactions_ns += execution.is_transaction() ? replanned_ns - now : 0;
            }
        }

        void continue_operation(std::int64_t now) {
            if (_execution->advance(*_call)) {
                send(_execution->current, now);
            } else if (_execution->has_planned_failure) {
                roll_back(now);
            } else {
                _call->mark_succeeded(_call->rows.front());
                finish_call();
            }
        }

        /// End an attempt whose failure is already recorded. An error of ROLLBACK does not change that.
        void roll_back(std::int64_t now) {
            const bool will_close = _call->connection_action_after_error() == servers::ConnectionAction::close;
            if (_execution->is_transaction() && _protocol->reply.is_in_transaction && !will_close) {
                send({.index = _execution->header.rollback, .values = {}}, now);
            } else {
                finish_call();
            }
        }

        void finish_call() {
            end_call(*std::exchange(_call, nullptr));
            if (_protocol->reply.is_in_transaction) [[unlikely]] {  // the next operation would commit it
                throw servers::ConnectionLost("a transaction was not rolled back");
            }
        }

        PlannedOperationCodec& _codec;
        std::unique_ptr<StatementCodec> _protocol;
        DatabaseRequest* _call = nullptr;  ///< null while a statement is only prepared
        Execution* _execution = nullptr;
        bool _is_waiting = false;  ///< for a reply
        PlanReader _to_prepare;
        std::vector<Parameter> _values;
        std::size_t _text_bytes = 0;  ///< of the statement that was sent last
    };

    /// Return a call's progress, with `current` as the statement to send. Does nothing if the attempt has begun.
    ///
    /// A transaction is retried from its start. Otherwise, only the failed statement is retried.
    [[nodiscard]] Execution& begin_attempt(DatabaseRequest& call, std::int64_t now) {
        if (call.client >= _executions.size()) {
            _executions.resize(call.client + std::size_t{1});
        }
        Execution& execution = _executions[call.client];
        if (std::exchange(execution.is_attempting, true)) {
            return execution;
        }
        execution.has_called = false;
        const bool is_retry = std::exchange(execution.is_running, true);
        if (!is_retry || execution.is_transaction()) {
            execution.rewind(*call.rows.front().op);
            static_cast<void>(execution.advance(call));  // each plan has a statement
        }
        if (!is_retry) {
            execution.counts = &_counts.by_kind[execution.header.kind];
            execution.counts->sums.transactions += execution.is_transaction() ? 1 : 0;
            execution.has_committed = false;
            execution.retries = 0;
            execution.began_ns = now;
        }
        return execution;
    }

    /// Return the backoff before the next attempt, or nothing to give up.
    [[nodiscard]] std::optional<std::int64_t> plan_retry(Execution& execution, const std::string& error,
                                                         std::int64_t now) {
        if (!execution.is_transaction() && execution.retries == 0) {
            execution.began_ns = execution.failed_ns;
        }
        if (std::ranges::find(_conflicts, error) == _conflicts.end() || execution.retries == _settings.max_retries ||
            std::cmp_greater(execution.failed_ns - execution.began_ns, _settings.retry_limit_ns)) {
            return std::nullopt;
        }
        const std::size_t level = std::min(execution.retries++, _max_backoffs_ns.size() - 1);
        const auto backoff_ns = static_cast<std::int64_t>(_jitter() % servers::parse_uint(_max_backoffs_ns.at(level)));
        ++execution.counts->sums.repeated_transactions;
        execution.counts->sums.paused_ns += now - execution.failed_ns + backoff_ns;
        return backoff_ns;
    }

    [[nodiscard]] Statement& find_statement(std::uint32_t index) {
        if (index >= _statements.size()) [[unlikely]] {
            _statements.resize(index + std::size_t{1});
        }
        if (_statements[index] == nullptr) [[unlikely]] {
            const servers::CodecArgs description = _context.call_python_driver({"statement", std::to_string(index)});
            _statements[index] = std::make_unique<Statement>(index, description);
        }
        return *_statements[index];
    }

    servers::WorkloadAndDriverAccess& _context;
    MakeProtocol _make_protocol;
    Settings _settings;
    servers::CodecArgs _conflicts;        ///< the names of the errors after which an attempt is retried
    servers::CodecArgs _max_backoffs_ns;  ///< for each retry; the last one repeats
    std::string _to_prepare;              ///< a step with an example of each statement
    // With std::random_device as the seed, wheels would need glibc 2.36.
    std::minstd_rand _jitter{static_cast<std::uint32_t>(loop::now_ns())};
    std::vector<std::unique_ptr<Statement>> _statements;  ///< by index
    std::deque<Execution> _executions;                    ///< by client; a deque keeps pointers valid
    servers::ScenarioCounts _counts;                      ///< without `statements`
};

}  // namespace ycsbpy::sql
