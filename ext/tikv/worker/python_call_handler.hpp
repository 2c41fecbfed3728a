// Executes key-value calls from Python (`calls.hpp`).
//
// Each call runs as the operation of a client, so it shares the code for Regions, retries, timeouts, batches and
// transactions with natively generated operations. Only its keys, values and result are exchanged with Python.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "network/loop/clock.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/kvproto/swap.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/batch.hpp"
#include "tikv/worker/call_writer.hpp"
#include "tikv/worker/calls.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/transaction_writer.hpp"

namespace ycsbpy::engine {

/// Executes key-value calls from Python. A CRTP base of `Worker`.
template <class Worker>
class PythonCallHandler {
  protected:
    void start_calls_queued_by_python() {
        worker()._plan.calls->sent.dequeue_all_into(_taken);
        const std::int64_t now = loop::now_ns();
        for (KeyValueCall* const call : _taken) {
            begin_call(*call, now);
        }
    }

    void send_results_to_python() {
        if (!_ended.empty()) {
            const std::int64_t now = loop::now_ns();
            for (KeyValueCall* const call : _ended) {
                call->ended_ns = now;
            }
            worker()._plan.calls->ended.put(_ended);
        }
    }

    /// Queue the first TiKV requests of a get, scan or raw write that Python has submitted.
    void start_executing_call(Client& client, std::uint32_t index) {
        const KeyValueCall& call = *client.call;
        if (client.batch != nullptr) {
            return worker().begin_batch_requests(client, index);
        }
        if (call.kind == CallKind::scan) {
            return continue_scan(client, index);
        }
        client.key = call.row_buffer.front().key;
        worker().queue_request(index);
    }

    /// Limit the key range of a scan's next request to `region`, and return true.
    ///
    /// A reverse scan must begin in the last Region of its range. If `region` is an earlier one, point the client at
    /// the next Region and return false, so that the caller tries again.
    [[nodiscard]] static bool clamp_scan_to_region(Client& client, const tikv::CachedRegion& region) {
        KeyValueCall& call = *client.call;
        const bool ends_early = !region.end_key().empty() && region.end_key() < call.end;
        if (!call.is_reverse) {
            call.bound = ends_early ? region.end_key() : call.end;
        } else if (ends_early) {
            client.key = region.end_key();
            return false;
        } else {
            call.bound = std::max<std::string_view>(region.start_key(), call.start);
        }
        return true;
    }

    /// Process the successful response to a read or a raw write.
    void on_call_response(Client& client, std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        KeyValueCall& call = *client.call;
        if (client.is_write_request()) {
            worker()._connections.connection_by_id(client.connection).record_write_success(now);
            if (call.kind == CallKind::swap) {
                const kvproto::CasResult swapped = kvproto::read_cas_result(response.body);
                call.has_swapped = swapped.has_swapped;
                set_row_value(call.row_buffer.front(), swapped.was_absent ? nullptr : &swapped.before);
            }
        } else if (call.kind == CallKind::scan) {
            return on_scan_response(client, index, response, now);
        } else if (!client.handles_part_of_batch()) {
            set_row_value(call.row_buffer.front(), response.not_found ? nullptr : &response.value);
        } else if (_values.read(response)) {
            for (const std::uint32_t row : client.rows) {
                set_row_value(call.row_buffer[row], _values.find(call.row_buffer[row].key));
            }
        } else {
            return fail_on_invalid_response(client, index, response, now);
        }
        worker().finish(client, index, Outcome::ok, {}, {}, now);
    }

    void on_call_ended(Client& client, std::uint32_t index, Outcome outcome, std::string_view error,
                       std::string_view detail) {
        KeyValueCall& call = *std::exchange(client.call, nullptr);
        if (outcome != Outcome::ok) {
            call.error = error;
            call.detail = detail;
        }
        if (client.transaction != nullptr) {
            call.transaction.start_ts = client.transaction->start_ts;
            call.transaction.for_update_ts = client.transaction->for_update_ts;
        }
        worker()._operations.remove(index);
        --worker()._running;
        client.wait = Wait::nothing;
        ++client.turn;
        _free[client.batch != nullptr].push_back(index);
        queue_result_for_python(call, outcome);
    }

  private:
    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }

    void begin_call(KeyValueCall& call, std::int64_t now) {
        std::ranges::sort(call.rows(), {}, &KeyValueRow::key);
        if (call.kind == CallKind::roll_back) {
            worker().release_locks_in_background(call);
            return queue_result_for_python(call, Outcome::ok);
        }
        if (call.kind == CallKind::renew) {
            worker().renew_locks(call.transaction, now);
            return queue_result_for_python(call, Outcome::ok);
        }
        const bool is_transactional = worker()._plan.transactions.enabled;
        const bool is_read = call.kind == CallKind::get || call.kind == CallKind::scan;
        const std::uint32_t index = acquire_idle_client(call.count > 1 || (is_transactional && !is_read));
        Client& client = worker()._clients[index];
        client.call = &call;
        client.op.kind = equivalent_ycsb_operation(call);
        client.times = {call.operation};
        client.start_ns = client.sent_ns = now;
        client.deadline_ns = now + worker()._plan.timeout_ns;
        ++worker()._running;
        ++worker()._begun;
        worker()._operations.add(index);
        worker().reset_client(client);
        if (client.batch != nullptr) {
            client.batch->begin(call.count);
            for (std::size_t i = 0; i < call.count; ++i) {
                client.batch->rows[i].key = call.row_buffer[i].key;
            }
        }
        if (is_transactional) {
            worker().continue_interactive_txn(client, index, now);
        } else {
            start_executing_call(client, index);
        }
    }

    /// Map a key-value call from Python to the YCSB operation type that sends the same TiKV requests. For example, a
    /// get maps to a read, and a put to an insert.
    [[nodiscard]] static OpKind equivalent_ycsb_operation(const KeyValueCall& call) noexcept {
        if (call.kind == CallKind::get || call.kind == CallKind::scan) {
            return call.kind == CallKind::get ? OpKind::read : OpKind::scan;
        }
        return call.row_buffer.front().change == RowMutation::remove ? OpKind::remove : OpKind::insert;
    }

    [[nodiscard]] std::uint32_t acquire_idle_client(bool has_batch) {
        if (std::vector<std::uint32_t>& free = _free[has_batch]; !free.empty()) {
            const std::uint32_t index = free.back();
            free.pop_back();
            return index;
        }
        const auto index = static_cast<std::uint32_t>(worker()._clients.size());
        worker()._clients.add();
        Client& client = worker()._clients[index];
        client.batch = has_batch ? std::make_shared<Batch>() : nullptr;
        client.transaction = worker()._plan.transactions.enabled ? std::make_shared<Transaction>() : nullptr;
        return index;
    }

    void queue_result_for_python(KeyValueCall& call, Outcome outcome) {
        call.outcome = static_cast<int>(outcome);
        _ended.push_back(&call);
    }

    static void set_row_value(KeyValueRow& row, const std::string_view* value) {
        row.exists = value != nullptr;
        row.value = row.exists ? *value : std::string_view();
    }

    void fail_on_invalid_response(Client& client, std::uint32_t index, const kvproto::Response& response,
                                  std::int64_t now) {
        kvproto::KeyError error;
        bool good = true;
        good = kvproto::for_each_pair(
                   response,
                   [&](const kvproto::KvPair& pair) { good = good && kvproto::read_key_error(pair.error, error); }) &&
               good;
        const bool has_text = good && error.kind == kvproto::KeyErrorKind::abort;
        worker().finish(client, index, Outcome::failed, "store_error",
                        has_text ? error.body : "the response cannot be read", now);
    }

    // ---- scans
    //
    // A reverse scan begins just below its exclusive upper bound, so it is routed by a slightly smaller key: for the
    // bound "b", that is "a" followed by 0xFF bytes. If another Region starts between the two keys,
    // `clamp_scan_to_region` corrects the route.

    /// Queue the request for the next page of a forward or reverse scan.
    void continue_scan(Client& client, std::uint32_t index) {
        const KeyValueCall& call = *client.call;
        client.key = call.is_reverse ? call.end : call.start;
        if (call.is_reverse && client.key.back() == '\0') {
            client.key.pop_back();
        } else if (call.is_reverse) {
            client.key.back() = static_cast<char>(client.key.back() - 1);
            client.key.append(8, '\xFF');
        }
        worker().queue_next_request(client, index, RequestType::scan);
    }

    void on_scan_response(Client& client, std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        KeyValueCall& call = *client.call;
        const std::uint64_t full = call.count + scan_page_limit(call);
        bool good = true;
        good = kvproto::for_each_pair(response,
                                      [&](const kvproto::KvPair& pair) {
                                          good =
                                              good && !pair.has_error && pair.key >= call.start && pair.key < call.end;
                                          call.add_row({}, pair.key, pair.value, RowMutation::none)->exists = true;
                                      }) &&
               good;
        if (!good) {
            return fail_on_invalid_response(client, index, response, now);
        }
        if (call.count >= full) {  // the Region may have more
            call.bound = call.rows().back().key;
            call.bound.append(call.is_reverse ? 0 : 1, '\0');
        }
        (call.is_reverse ? call.end : call.start) = call.bound;
        if (call.count >= call.limit || call.start >= call.end) {
            return worker().finish(client, index, Outcome::ok, {}, {}, now);
        }
        continue_scan(client, index);
    }

    std::vector<KeyValueCall*> _taken;
    std::vector<KeyValueCall*> _ended;
    std::array<std::vector<std::uint32_t>, 2> _free;  ///< idle clients: [0] without a batch, [1] with one
    BatchGetResult _values;
};

}  // namespace ycsbpy::engine
