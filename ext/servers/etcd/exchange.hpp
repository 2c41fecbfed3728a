// Builds the etcd requests of one call and interprets their responses, like `ycsbpy/databases/etcd/driver.py`.
//
// Each record needs one request. The requests of a batch are grouped into one or more consecutive transactions. An
// update reads all its records, and then writes the ones that exist.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "servers/etcd/messages.hpp"
#include "servers/worker/call.hpp"
#include "servers/worker/json_record.hpp"

namespace ycsbpy::etcd {

using servers::DatabaseRequest;
using servers::expect;
using servers::Row;
using servers::Rows;
using servers::Verb;

/// The benchmark table's key range, etcd's request limits, and scratch buffers. Each engine thread has one instance.
struct TableSettingsAndBuffers {
    explicit TableSettingsAndBuffers(servers::WorkloadAndDriverAccess& context) : json(context.source().field_names()) {
        const servers::CodecArgs settings = context.call_python_driver({"settings"});
        prefix = settings.at(0);
        end = settings.at(1);
        is_serializable = servers::parse_uint(settings.at(2)) != 0;
        max_requests = servers::parse_uint(settings.at(3));
        max_bytes = servers::parse_uint(settings.at(4));
        no_such_key = settings.at(5);
    }

    /// Return the row's key with the table prefix. The view is valid until the next call.
    [[nodiscard]] std::string_view prefixed_key(const Row& row) { return key.assign(prefix).append(row.key); }

    std::string prefix;
    std::string end;
    bool is_serializable = false;
    std::size_t max_requests = 0;  ///< per transaction
    std::size_t max_bytes = 0;
    std::string no_such_key;  ///< etcd's error message for a missing key
    servers::JsonRecord json;
    std::string key;
    std::string copy;
};

class EtcdRequestSequence {
  public:
    explicit EtcdRequestSequence(TableSettingsAndBuffers& table) : _table(table) {}

    [[nodiscard]] DatabaseRequest& call() const noexcept { return *_call; }

    /// Start or retry a database operation by encoding an etcd request for each of its records. Records that an earlier
    /// attempt completed are skipped.
    void begin_call(DatabaseRequest& call) {
        _call = &call;
        _first = _end = 0;
        _requests.restart(initial_rpc_method());
        _writes.restart(call.rows.size() == 1 ? Method::put : Method::txn);
        for (std::uint32_t row_index = 0; row_index < call.rows.size(); ++row_index) {
            if (!call.rows[row_index].is_finished && rows_merged_with_row(row_index).front() == row_index) {
                add_request(row_index);
            }
        }
    }

    /// Select the next requests to send together, within etcd's transaction limits. Returns false if none are left.
    [[nodiscard]] bool try_select_next_batch() {
        _first = _end;
        if (_first == _requests.size()) {
            std::swap(_requests, _writes);
            _writes.restart(Method::put);
            _first = _end = 0;
        }
        const std::size_t max_end = std::min(_requests.size(), _first + _table.max_requests);
        for (std::size_t bytes = 0; _end < max_end; ++_end) {
            bytes += _requests.body(_end).size();
            if (bytes > _table.max_bytes && _end > _first) {
                break;
            }
        }
        return _end > _first;
    }

    [[nodiscard]] Method method() const noexcept { return _requests.size() == 1 ? _requests.method : Method::txn; }

    /// Append the next gRPC message to `out`: a single etcd request, or a transaction of several.
    ///
    /// Call `try_select_next_batch` first, to choose how many requests fit. The message's writes count as "outcome
    /// unknown" until etcd responds.
    void encode_grpc_message(std::string& out) {
        if (_requests.method != Method::range) {
            for_each_selected_row([](Row& row) { DatabaseRequest::mark_write_sent({&row, 1}); });
        }
        if (_requests.size() == 1) {
            out += _requests.body(0);
            return;
        }
        for (std::size_t at = _first; at < _end; ++at) {
            append_to_txn(out, _requests.method, _requests.body(at));
        }
    }

    // ---- results of the current message

    void on_response(std::string_view response) {
        expect(has_response_header(response), "a response has no header");
        if (_requests.size() == 1) {
            return on_row_response(_requests.items[0].row_index, response);
        }
        std::size_t count = 0;
        for_each_txn_response(response, _requests.method, [&](std::string_view) { ++count; });
        expect(has_succeeded(response) && count == _end - _first, "a transaction lacks a response to a request");
        std::size_t at = _first;
        for_each_txn_response(response, _requests.method,
                              [&](std::string_view one) { on_row_response(_requests.items[at++].row_index, one); });
    }

    /// Called when etcd responds with an error, to set the outcome of each record in the failed request.
    ///
    /// `message` is etcd's error text. `error` is the same text, prefixed with the name of the gRPC status.
    void on_error(std::string_view error, std::string_view message) {
        if (_call->verb == Verb::update && method() == Method::put && message == _table.no_such_key) {
            return _call->mark_not_found(_call->rows[0]);
        }
        for_each_selected_row([&](Row& row) { _call->on_error({&row, 1}, error, message); });
    }

    void mark_writes_not_applied() {
        for_each_selected_row([](Row& row) { DatabaseRequest::mark_not_applied_by_server({&row, 1}); });
    }

  private:
    /// A list of encoded etcd requests of the same kind, such as puts.
    struct Requests {
        struct Item {
            std::uint32_t row_index;  ///< index of the request's first row
            std::size_t end;          ///< end offset in `bodies`
        };

        void restart(Method next) noexcept {
            method = next;
            bodies.clear();
            items.clear();
        }
        /// Add an entry for the etcd request that the caller has just appended to `bodies`. `row_index` identifies the
        /// record that the request reads or writes.
        void register_request(std::uint32_t row_index) { items.push_back({row_index, bodies.size()}); }
        [[nodiscard]] std::size_t size() const noexcept { return items.size(); }
        [[nodiscard]] std::string_view body(std::size_t at) const noexcept {
            const std::size_t start = at == 0 ? 0 : items[at - 1].end;
            return {bodies.data() + start, items[at].end - start};
        }

        Method method = Method::range;
        std::string bodies;
        std::vector<Item> items;
    };

    [[nodiscard]] Method initial_rpc_method() const noexcept {
        if (_call->verb == Verb::insert) {
            return Method::put;
        }
        return _call->verb == Verb::remove ? Method::delete_range : Method::range;
    }

    /// Return the indexes of all batch rows that are sent in the same etcd request as the row `row_index`.
    ///
    /// Inserts or updates of the same key share one request, because an etcd transaction may put a key only once.
    ///
    /// The result may point to `row_index`, so do not pass a temporary.
    [[nodiscard]] std::span<const std::uint32_t> rows_merged_with_row(const std::uint32_t& row_index) const {
        if (_call->rows.size() > 1 && (_call->verb == Verb::insert || _call->verb == Verb::update)) {
            return _call->rows_with_key(_call->rows[row_index].key);
        }
        return {&row_index, 1};
    }

    template <class Use>
    void for_each_row_of_request(std::uint32_t row_index, Use&& use) {
        for (const std::uint32_t each : rows_merged_with_row(row_index)) {
            use(_call->rows[each]);
        }
    }

    /// Call `use(row)` for each record that the current gRPC message reads or writes.
    template <class Use>
    void for_each_selected_row(Use&& use) {
        for (std::size_t at = _first; at < _end; ++at) {
            for_each_row_of_request(_requests.items[at].row_index, use);
        }
    }

    void add_request(std::uint32_t row_index) {
        Row& row = _call->rows[rows_merged_with_row(row_index).back()];
        const std::string_view key = _table.prefixed_key(row);
        std::string& out = _requests.bodies;
        switch (_call->verb) {
            case Verb::read:
                append_range(out, key, _table.is_serializable);
                break;
            case Verb::scan:
                if (row.op->scan_length == 0) {  // in etcd, a limit of 0 means unlimited
                    return _call->mark_not_found(row);
                }
                append_range(out, key, _table.is_serializable, _table.end, row.op->scan_length);
                break;
            case Verb::insert:
                append_put(out, key, _table.json.encode_new_record(*_call, row));
                break;
            case Verb::update:
                append_range(out, key, false);
                break;
            case Verb::remove:
                append_delete(out, key);
                break;
        }
        _requests.register_request(row_index);
    }

    void on_row_response(std::uint32_t row_index, std::string_view response) {
        switch (_requests.method) {
            case Method::range:
                return _call->verb == Verb::scan ? on_scan_response(_call->rows[row_index], response)
                                                 : on_read_response(row_index, response);
            case Method::put:
                return mark_succeeded_or_not_found(row_index, true);
            case Method::delete_range:
                return mark_succeeded_or_not_found(row_index, has_deleted_keys(response));
            case Method::txn: {
                const bool is_missing = has_succeeded(response);
                std::size_t puts = 0;
                for_each_txn_response(response, Method::put, [&](std::string_view) { ++puts; });
                expect(puts == (is_missing ? 0 : 1), "a transaction lacks the response to its put");
                return mark_succeeded_or_not_found(row_index, !is_missing);
            }
        }
    }

    void mark_succeeded_or_not_found(std::uint32_t row_index, bool record_exists) {
        for_each_row_of_request(
            row_index, [&](Row& row) { record_exists ? _call->mark_succeeded(row) : _call->mark_not_found(row); });
    }

    void on_scan_response(Row& row, std::string_view response) {
        const std::string_view first = _table.prefixed_key(row);
        std::uint64_t count = 0;
        bool are_records = true;
        for_each_record(response, [&](std::string_view key, std::string_view value) {
            expect(first <= key && key < _table.end && ++count <= row.op->scan_length, "a scan has other records");
            are_records = are_records && _table.json.parse(value);
        });
        return are_records ? _call->mark_scanned(row, count) : _call->fail_undecodable(row);
    }

    void on_read_response(std::uint32_t row_index, std::string_view response) {
        const std::string_view key = _table.prefixed_key(_call->rows[row_index]);
        std::string_view stored;
        bool is_found = false;
        for_each_record(response, [&](std::string_view found, std::string_view value) {
            expect(found == key && !std::exchange(is_found, true), "a read has found another record");
            stored = value;
        });
        if (!is_found) {
            mark_succeeded_or_not_found(row_index, false);
        } else if (!_table.json.parse(stored)) {
            for_each_row_of_request(row_index, [&](Row& row) { _call->fail_undecodable(row); });
        } else if (_call->verb == Verb::update) {
            queue_put_of_updated_record(row_index, key);
        } else {
            _table.json.finish_read(*_call, _call->rows[row_index]);
        }
    }

    /// Queue the etcd put that writes back an updated record.
    ///
    /// If a batch updates the same key several times, all those changes are merged into this one put.
    void queue_put_of_updated_record(std::uint32_t row_index, std::string_view key) {
        std::string_view value;
        for_each_row_of_request(row_index, [&](const Row& row) {
            if (!value.empty()) {
                static_cast<void>(_table.json.parse(_table.copy.assign(value)));
            }
            value = _table.json.encode_updated_record(*_call, row);
        });
        if (_writes.method == Method::put) {
            append_put(_writes.bodies, key, value, true);
        } else {
            append_put_if_key_exists(_writes.bodies, key, value);
        }
        _writes.register_request(row_index);
    }

    TableSettingsAndBuffers& _table;
    DatabaseRequest* _call = nullptr;
    Requests _requests;
    Requests _writes;        ///< the puts that an update collects while it reads
    std::size_t _first = 0;  ///< start of the current message's range in `_requests`
    std::size_t _end = 0;
};

}  // namespace ycsbpy::etcd
