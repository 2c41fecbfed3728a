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
    [[nodiscard]] Batch& parent_batch_of(const Client& part) { return *self()._clients[part.owner].batch; }

    /// Queue a request for all rows of a batch. The request is split by Region when it is sent.
    void begin_batch_requests(Client& client, std::uint32_t index) {
        _all_rows.resize(client.batch->count);
        std::iota(_all_rows.begin(), _all_rows.end(), 0U);
        begin_sub_batch(client, index, self().first_request_type(client.op.kind), _all_rows);
    }

    /// Queue a request for the given rows of a batch. The request is split by Region when it is sent.
    void begin_sub_batch(Client& client, std::uint32_t index, RequestType stage,
                         const std::vector<std::uint32_t>& rows) {
        client.wait = Wait::parts;
        ++client.turn;
        const std::uint32_t number = new_sub_batch(client, index);
        Client& part = self()._clients[number];
        part.stage = stage;
        part.rows = rows;
        part.key = client.batch->rows[part.rows.front()].key;
        self().queue_request(number);
    }

    [[nodiscard]] std::uint32_t new_sub_batch(const Client& owner, std::uint32_t index) {
        std::uint32_t number = static_cast<std::uint32_t>(self()._clients.size());
        if (_free_sub_batches.empty()) {
            self()._clients.add();
        } else {
            number = _free_sub_batches.back();
            _free_sub_batches.pop_back();
        }
        Client& part = self()._clients[number];
        self().reset_client(part);
        part.owner = index;
        part.times = {owner.times.kind};
        part.call = owner.call;
        part.op.kind = owner.op.kind;
        part.op.number = owner.op.number;
        part.deadline_ns = owner.deadline_ns;
        part.sent_ns = loop::now_ns();
        owner.batch->parts.push_back(number);
        return number;
    }

    /// Trim a batch request to the rows that fit in one request to `region`, and move the other rows to a new request.
    ///
    /// The engine keeps each request's state in a `Client` object. Returns the index of the new one, or `kNoClient` if
    /// all rows fit.
    [[nodiscard]] std::uint32_t split_sub_batch(Client& part, const tikv::CachedRegion& region) {
        const Batch& batch = parent_batch_of(part);
        const std::size_t stay =
            count_rows_fitting_request(batch, part.rows, self()._plan.key_prefix, region, [&](std::uint32_t row) {
                return part.call != nullptr ? part.call->row_buffer[row].value.size()
                                            : CommandWriter::value_size(part, batch.rows[row]);
            });
        if (stay == part.rows.size()) {
            return kNoClient;
        }
        const std::uint32_t number = new_sub_batch(self()._clients[part.owner], part.owner);
        Client& rest = self()._clients[number];
        rest.stage = part.stage;
        rest.uncertain = part.uncertain;
        rest.rows.assign(part.rows.begin() + static_cast<std::ptrdiff_t>(stay), part.rows.end());
        rest.key = batch.rows[rest.rows.front()].key;
        part.rows.resize(stay);
        return number;
    }

    /// Process the response to a batch get for one Region. If the batch is an update, continue by writing the rows that
    /// were found.
    void on_sub_batch_read(Client& part, std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        Batch& batch = parent_batch_of(part);
        BatchGetValues found;
        if (!found.read(response)) {
            return self().finish(part, index, Outcome::failed, "bad_row", "the response cannot be read", now);
        }
        std::string whole;
        std::erase_if(part.rows, [&](std::uint32_t number) {
            BatchRow& row = batch.rows[number];
            const std::string_view* const value = found.find(whole.assign(self()._plan.key_prefix).append(row.key));
            return !check_batch_row(part, batch, number, value);
        });
        if (part.rows.empty() || part.op.kind == OpKind::read) {
            return self().finish(part, index, Outcome::ok, {}, {}, now);
        }
        part.key = batch.rows[part.rows.front()].key;
        if (is_read_for_update(part)) {
            chain_same_key_updates(part, batch);
        }
        if (self()._plan.transactions.enabled) {  // all rows are written together when all parts have read
            return self().finish(part, index, Outcome::ok, {}, {}, now);
        }
        self().queue_next_request(part, index,
                                  part.stage == RequestType::read ? RequestType::read_for_update : RequestType::write);
    }

    /// Whether the values from this batch get must be kept, because they will be modified and written back.
    ///
    /// In RawKV mode, a read-modify-write reads each row twice, and only the second result is kept.
    [[nodiscard]] bool is_read_for_update(const Client& part) {
        return part.stage == RequestType::read_for_update ||
               (self()._plan.transactions.enabled && part.op.kind != OpKind::read);
    }

    /// If a batch updates the same record several times, apply each update to the result of the previous one.
    void chain_same_key_updates(const Client& part, Batch& batch) {
        for (std::size_t i = 1; i < part.rows.size(); ++i) {
            BatchRow& row = batch.rows[part.rows[i]];
            const BatchRow& before = batch.rows[part.rows[i - 1]];
            if (row.key == before.key) {
                row.value = self()._writer.updated_value(before);
            }
        }
    }

    /// Verify one row of a batch get. Returns false if the row is missing or invalid, after setting its outcome.
    bool check_batch_row(const Client& part, Batch& batch, std::uint32_t number, const std::string_view* value) {
        BatchRow& row = batch.rows[number];
        if (const auto problem = self().verify_read(row.op, part.stage, row.key, value); !problem.error.empty()) {
            batch.settle({number}, Outcome::failed, problem.error, problem.detail);
            return false;
        }
        if (value == nullptr) {
            batch.settle({number}, has_absent_key_flag(row.op.record) ? Outcome::ok : Outcome::not_found, {}, {});
            return false;
        }
        if (is_read_for_update(part)) {
            row.value = *value;
        }
        return true;
    }

    void finish_sub_batch(Client& part, std::uint32_t index, Outcome outcome, std::string_view error,
                          std::string_view detail, std::int64_t now) {
        Client& owner = self()._clients[part.owner];
        Batch& batch = *owner.batch;
        batch.settle(part.rows, outcome, error, detail);
        batch.uncertain = batch.uncertain || part.uncertain;
        self()._times.record_retry_delay(part.times, now);
        owner.sent_ns = now;
        part.wait = Wait::nothing;
        ++part.turn;
        _free_sub_batches.push_back(index);
        std::erase(batch.parts, index);
        if (batch.parts.empty()) {
            if (self()._plan.transactions.enabled && self().advance_batch_transaction(owner, part.owner)) {
                return;
            }
            const bool is_write = owner.op.kind != OpKind::read;
            self().finish(owner, part.owner, batch.outcome(is_write), batch.error, batch.detail, now);
        }
    }

  private:
    [[nodiscard]] Worker& self() noexcept { return static_cast<Worker&>(*this); }

    std::vector<std::uint32_t> _free_sub_batches;
    std::vector<std::uint32_t> _all_rows;  ///< scratch space, kept to avoid allocations
};

}  // namespace ycsbpy::engine
