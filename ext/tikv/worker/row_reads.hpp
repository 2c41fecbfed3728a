// How a worker handles the rows that a read or a scan returns: it checks them, and continues with the write of an
// update or with the next Region of a scan.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tikv/kvproto/responses.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/row_check.hpp"

namespace ycsbpy::engine {

/// Processes the responses to reads and scans. A CRTP base of `Worker`.
template <class Worker>
class ReadResponseHandler {
  protected:
    void on_read_response(Client& client, std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        const std::string_view* const value = response.not_found ? nullptr : &response.value;
        const auto problem = worker().verify_read(client.op, client.stage, client.key, value, client.returned);
        if (!problem.error.empty()) {
            return worker().finish(client, index, Outcome::failed, problem.error, problem.detail, now);
        }
        if (response.not_found && !targets_nonexistent_key(client.op.record)) {
            return worker().finish(client, index, Outcome::not_found, {}, {}, now);
        }
        if (client.stage == RequestType::read) {
            if (client.op.kind == OpKind::read) {
                return worker().finish(client, index, Outcome::ok, {}, {}, now);
            }
            client.read_ns = now;
            if (!worker()._plan.transactions.enabled) {  // a transaction would read the same value again
                worker().queue_next_request(client, index, RequestType::read_for_update);
                return;
            }
        }
        client.row = response.value;
        worker().queue_next_request(client, index, RequestType::write);
    }

    void on_scan_page(Client& client, std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        std::string problem;
        std::uint64_t rows = 0;
        std::string_view last;
        const bool good = kvproto::for_each_pair(response, [&](const kvproto::KvPair& pair) {
            ++rows;
            last = pair.key;
            if (pair.has_error) {
                problem = "the store could not read a row";
            } else if (problem.empty()) {
                problem = row_decode_error(pair.value, worker()._row_layout);
            }
        });
        if (!good || !problem.empty()) {
            return worker().finish(client, index, Outcome::failed, "bad_row",
                                   good ? problem : "the response cannot be read", now);
        }
        client.returned.scanned_rows += rows;
        if (client.returned.scanned_rows >= client.op.scan_length) {
            return worker().finish(client, index, Outcome::ok, {}, {}, now);
        }
        if (rows >= kMaxScanPageRows) {  // the Region may have more
            client.key.assign(last).push_back('\0');
            return worker().queue_next_request(client, index, RequestType::scan);
        }
        const tikv::CachedRegion* const region = worker()._regions.find(client.key);
        if (region == nullptr || region->revision != client.revision) {
            // The cached Region has changed since the request was sent. Restart the scan, because rows could be missed
            // or counted twice.
            client.returned.scanned_rows = 0;
            client.key.assign(worker()._plan.key_prefix);
            client.key.append(worker()._source.key_of(client.op, worker()._key_buffer.data()));
            return worker().queue_request(index);
        }
        const std::string_view end = region->end_key();
        if (end.empty() || end >= worker()._plan.key_end) {  // a scan should find at least the record that it starts at
            return worker().finish(client, index, client.returned.scanned_rows == 0 ? Outcome::not_found : Outcome::ok,
                                   {}, {}, now);
        }
        client.key = end;
        worker().queue_next_request(client, index, RequestType::scan);
    }

  private:
    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }
};

}  // namespace ycsbpy::engine
