// One client of a database server. It splits an operation into driver calls, and combines their outcomes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

#include "common/phase/batch_rows.hpp"
#include "common/phase/phase_client.hpp"
#include "servers/worker/call.hpp"

namespace ycsbpy::servers {

class Connection;

enum class Wait : std::uint8_t { nothing, due, connection, response, backoff };

class Client : public engine::ClientStateBase {
  public:
    Wait wait = Wait::nothing;
    DatabaseRequest call;
    std::uint32_t pool = 0;            ///< the pool in which the call waits for a connection
    Connection* connection = nullptr;  ///< the connection on which the call is in flight, or will be retried

    void start_operation(WorkloadAndDriverAccess& context) {
        static constexpr Verb kFirst[kOpKinds] = {Verb::read, Verb::update, Verb::insert,
                                                  Verb::scan, Verb::read,   Verb::remove};
        const bool is_blind = context.spec().writes_without_reading(op.kind);
        read_ns = 0;
        call.clear_error();
        call.returned = {};
        begin_call(context, is_blind ? Verb::insert : kFirst[static_cast<std::size_t>(op.kind)]);
    }

    /// Start the update of a read-modify-write, for the records that its read found. Returns false if no update
    /// follows.
    [[nodiscard]] bool begin_update_after_read(WorkloadAndDriverAccess& context, std::int64_t now) {
        returned = call.returned;
        const bool has_found = copy_outcomes_to_batch();
        if (op.kind != OpKind::read_modify_write || call.verb != Verb::read || !has_found) {
            return false;
        }
        read_ns = now;
        begin_call(context, Verb::update);
        return true;
    }

    /// Return the finished operation's outcome, such as success or failure. A batch has one combined outcome.
    ///
    /// The result is valid once `begin_update_after_read` has returned false, which means that no request is left to
    /// send.
    [[nodiscard]] Outcome outcome() const noexcept {
        return batch == nullptr ? call.rows.front().outcome : batch->combined_outcome(op.kind != OpKind::read);
    }

    /// Whether more records of the batch have finished since this method was last called. If so, the caller restarts
    /// the timeout instead of failing the batch.
    [[nodiscard]] bool has_batch_progressed() noexcept {
        return std::exchange(_finished_rows, call.finished_row_count()) != call.finished_row_count();
    }

    /// Copy each record's outcome from the finished driver call to the client's batch. Returns whether any record
    /// succeeded.
    bool copy_outcomes_to_batch() noexcept {
        if (batch == nullptr) {
            return call.rows.front().outcome == Outcome::ok;
        }
        bool is_any_ok = false;
        const Row* answered = call.rows.data();
        for (engine::BatchRow& row : batch_rows()) {
            if (row.outcome == Outcome::ok) {
                row.outcome = (answered++)->outcome;
                is_any_ok = is_any_ok || row.outcome == Outcome::ok;
            }
        }
        return is_any_ok;
    }

  private:
    [[nodiscard]] std::span<engine::BatchRow> batch_rows() noexcept { return {batch->rows.data(), batch->count}; }

    void begin_call(WorkloadAndDriverAccess& context, Verb verb) {
        call.begin(context, verb);
        _finished_rows = 0;
        if (batch == nullptr) {
            call.rows.push_back({&op, key});
            return;
        }
        for (const engine::BatchRow& row : batch_rows()) {
            if (row.outcome == Outcome::ok) {
                call.rows.push_back({&row.op, row.key});
            }
        }
    }

    std::size_t _finished_rows = 0;
};

}  // namespace ycsbpy::servers
