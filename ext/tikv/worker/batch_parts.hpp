// Splits batches into parts (sub-batches whose rows are in one Region), and processes their responses.
//
// Each part is represented by a `Client` of the worker, so it shares the code for timeouts, retries and Region lookups.
// Only its requests and responses differ. The operation ends when its last part has ended.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tikv/kvproto/responses.hpp"
#include "tikv/worker/batch.hpp"
#include "tikv/worker/calls.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/command_writer.hpp"
#include "tikv/worker/row_check.hpp"

namespace ycsbpy::engine {

/// Splits batches into one request per Region, and processes the responses. A CRTP base of `Worker`.
template <class Worker>
class BatchSplitter {
  protected:
    [[nodiscard]] Batch& parent_batch_of(const Client& sub_batch) { return *worker()._clients[sub_batch.owner].batch; }

    /// Queue a request for all rows of a batch. The request is split by Region when it is sent.
    void begin_batch_requests(Client& client, std::uint32_t index) {
        _all_rows.resize(client.batch->count);
        std::iota(_all_rows.begin(), _all_rows.end(), 0U);
        begin_sub_batch(client, index, worker().first_request_type(client.op.kind), _all_rows);
    }

    /// Queue a request for the given rows of a batch. The request is split by Region when it is sent.
    void begin_sub_batch(Client& client, std::uint32_t index, RequestType stage,
                         const std::vector<std::uint32_t>& rows) {
        client.wait = Wait::parts;
        ++client.turn;
        const std::uint32_t number = new_sub_batch(client, index);
        Client& sub_batch = worker()._clients[number];
        sub_batch.stage = stage;
        sub_batch.rows = rows;
        sub_batch.key = client.batch->rows[sub_batch.rows.front()].key;
        worker().queue_request(number);
    }

    [[nodiscard]] std::uint32_t new_sub_batch(const Client& owner, std::uint32_t index) {
        std::uint32_t number = static_cast<std::uint32_t>(worker()._clients.size());
        if (_free_sub_batches.empty()) {
            worker()._clients.add();
        } else {
            number = _free_sub_batches.back();
            _free_sub_batches.pop_back();
        }
        Client& sub_batch = worker()._clients[number];
        worker().reset_client(sub_batch);
        sub_batch.owner = index;
        sub_batch.times = {owner.times.kind};
        sub_batch.call = owner.call;
        sub_batch.op.kind = owner.op.kind;
        sub_batch.op.number = owner.op.number;
        sub_batch.deadline_ns = owner.deadline_ns;
        sub_batch.sent_ns = loop::now_ns();
        owner.batch->parts.push_back(number);
        return number;
    }

    /// Trim a batch request to the rows that fit in one request to `region`, and move the other rows to a new request.
    ///
    /// Each request is tracked by its own `Client` object. Returns the new object's index, or `kNoClient` if all rows
    /// fit.
    [[nodiscard]] std::uint32_t split_sub_batch(Client& sub_batch, const tikv::CachedRegion& region) {
        const Batch& batch = parent_batch_of(sub_batch);
        const std::size_t stay = count_rows_fitting_request(
            batch, sub_batch.rows, worker()._plan.key_prefix, region, [&](std::uint32_t row) {
                return sub_batch.call != nullptr ? sub_batch.call->row_buffer[row].value.size()
                                                 : CommandWriter::value_size(sub_batch, batch.rows[row]);
            });
        if (stay == sub_batch.rows.size()) {
            return kNoClient;
        }
        const std::uint32_t number = new_sub_batch(worker()._clients[sub_batch.owner], sub_batch.owner);
        Client& rest = worker()._clients[number];
        rest.stage = sub_batch.stage;
        rest.uncertain = sub_batch.uncertain;
        rest.rows.assign(sub_batch.rows.begin() + static_cast<std::ptrdiff_t>(stay), sub_batch.rows.end());
        rest.key = batch.rows[rest.rows.front()].key;
        sub_batch.rows.resize(stay);
        return number;
    }

    /// Process the response to a batch get for one Region. If the batch is an update, continue by writing the rows that
    /// were found.
    void on_sub_batch_read(Client& sub_batch, std::uint32_t index, const kvproto::Response& response,
                           std::int64_t now) {
        Batch& batch = parent_batch_of(sub_batch);
        BatchGetResult found;
        if (!found.read(response)) {
            return worker().finish(sub_batch, index, Outcome::failed, "bad_row", "the response cannot be read", now);
        }
        std::string whole;
        std::erase_if(sub_batch.rows, [&](std::uint32_t number) {
            BatchRow& row = batch.rows[number];
            const std::string_view* const value = found.find(whole.assign(worker()._plan.key_prefix).append(row.key));
            return !verify_row_exists_and_is_valid(sub_batch, batch, number, value);
        });
        if (sub_batch.rows.empty() || sub_batch.op.kind == OpKind::read) {
            return worker().finish(sub_batch, index, Outcome::ok, {}, {}, now);
        }
        sub_batch.key = batch.rows[sub_batch.rows.front()].key;
        if (is_read_for_update(sub_batch)) {
            combine_updates_of_same_key(sub_batch, batch);
        }
        if (worker()._plan.transactions.enabled) {  // all rows are written together when all parts have read
            return worker().finish(sub_batch, index, Outcome::ok, {}, {}, now);
        }
        worker().queue_next_request(
            sub_batch, index, sub_batch.stage == RequestType::read ? RequestType::read_for_update : RequestType::write);
    }

    /// Whether the values from this batch get will be modified and written back.
    ///
    /// In RawKV mode, a read-modify-write reads each row twice. Only the second read's value is written back.
    [[nodiscard]] bool is_read_for_update(const Client& sub_batch) {
        return sub_batch.stage == RequestType::read_for_update ||
               (worker()._plan.transactions.enabled && sub_batch.op.kind != OpKind::read);
    }

    /// If a batch updates the same record several times, apply each update to the result of the previous one.
    void combine_updates_of_same_key(const Client& sub_batch, Batch& batch) {
        for (std::size_t i = 1; i < sub_batch.rows.size(); ++i) {
            BatchRow& row = batch.rows[sub_batch.rows[i]];
            const BatchRow& before = batch.rows[sub_batch.rows[i - 1]];
            if (row.key == before.key) {
                row.value = worker()._writer.updated_value(before);
            }
        }
    }

    /// Verify one row of a batch get. If the row is missing or invalid, record that as the row's final result and
    /// return false.
    bool verify_row_exists_and_is_valid(const Client& sub_batch, Batch& batch, std::uint32_t number,
                                        const std::string_view* value) {
        BatchRow& row = batch.rows[number];
        if (value != nullptr) {
            worker()._read_batch_size.on_record_read(value->size());
        }
        ReturnedData& returned = worker()._clients[sub_batch.owner].returned;
        if (const auto problem = worker().verify_read(row.op, sub_batch.stage, row.key, value, returned);
            !problem.error.empty()) {
            batch.settle({number}, Outcome::failed, problem.error, problem.detail);
            return false;
        }
        if (value == nullptr) {
            batch.settle({number}, targets_nonexistent_key(row.op.record) ? Outcome::ok : Outcome::not_found, {}, {});
            return false;
        }
        if (is_read_for_update(sub_batch)) {
            row.value = *value;
        }
        return true;
    }

    void finish_sub_batch(Client& sub_batch, std::uint32_t index, Outcome outcome, std::string_view error,
                          std::string_view detail, std::int64_t now) {
        Client& owner = worker()._clients[sub_batch.owner];
        Batch& batch = *owner.batch;
        batch.settle(sub_batch.rows, outcome, error, detail);
        batch.uncertain = batch.uncertain || sub_batch.uncertain;
        worker()._times.record_retry_delay(sub_batch.times, now);
        owner.sent_ns = now;
        sub_batch.wait = Wait::nothing;
        ++sub_batch.turn;
        _free_sub_batches.push_back(index);
        std::erase(batch.parts, index);
        if (batch.parts.empty()) {
            if (worker()._plan.transactions.enabled && worker().advance_batch_transaction(owner, sub_batch.owner)) {
                return;
            }
            const bool is_write = owner.op.kind != OpKind::read;
            worker().finish(owner, sub_batch.owner, batch.combined_outcome(is_write), batch.error, batch.detail, now);
        }
    }

  private:
    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }

    std::vector<std::uint32_t> _free_sub_batches;
    std::vector<std::uint32_t> _all_rows;  ///< scratch space, kept to avoid allocations
};

}  // namespace ycsbpy::engine
