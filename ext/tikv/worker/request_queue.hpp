// How a worker sends requests. It queues them during a pass of the event loop and sends them at the end of the pass.
//
// The Regions of several requests are looked up together, because each look-up waits for memory if there are many
// Regions.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "network/http2/buffer.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/call_writer.hpp"
#include "tikv/worker/client.hpp"

namespace ycsbpy::engine {

/// Queues requests, and routes them to their Regions. A CRTP base of `Worker`.
template <class Worker>
class RequestQueue {
  protected:
    /// Queue the current request of client `index`, to be sent at the end of this event loop iteration.
    void queue_request(std::uint32_t index) {
        Client& client = worker()._clients[index];
        client.wait = Wait::sending;
        _queue.push_back({index, ++client.turn});
    }

    /// Send all queued requests to the leaders of their Regions.
    void send_queued_requests() {
        for (std::size_t next = 0; next != _queue.size();) {  // sending may queue more requests
            std::array<QueuedRequest, kLookupBatchSize> group;
            std::array<std::string_view, kLookupBatchSize> keys;
            std::size_t count = 0;
            for (; next != _queue.size() && count != kLookupBatchSize; ++next) {
                if (should_still_send(_queue[next])) {
                    group[count] = _queue[next];
                    keys[count] = worker().prefixed_key(worker()._clients[_queue[next].client], _key_buffers[count]);
                    ++count;
                }
            }
            std::array<const tikv::CachedRegion*, kLookupBatchSize> regions;
            worker()._regions.find(std::span(keys).first(count), std::span(regions).first(count));
            for (std::size_t i = 0; i != count; ++i) {
                if (should_still_send(group[i])) {
                    route_and_send_request(group[i].client, keys[i], regions[i]);
                }
            }
        }
        _queue.clear();
    }

  private:
    static constexpr std::size_t kLookupBatchSize = 16;

    struct QueuedRequest {
        std::uint32_t client;
        std::uint64_t turn;
    };

    /// Whether a queued request should still be sent. False if, for example, its operation has timed out meanwhile.
    [[nodiscard]] bool should_still_send(const QueuedRequest& queued) {
        return worker()._clients[queued.client].turn == queued.turn;
    }

    /// Choose the replica for a request. Only the first attempt of a read may go to a follower.
    [[nodiscard]] const tikv::CachedRegion& choose_replica(const Client& client, const tikv::CachedRegion& region) {
        if (client.attempts != 0 || (client.stage != RequestType::read && client.stage != RequestType::scan)) {
            return region;
        }
        return worker()._followers.choose(region, worker()._rng.next(), [this](std::uint64_t store_id) {
            const std::string* const address = worker()._regions.address(store_id);
            return address != nullptr && !worker().store_health().is_unreachable(store_id, *address);
        });
    }

    /// Send a request to the leader of its Region. If the leader is unknown, ask PD first.
    void route_and_send_request(std::uint32_t index, std::string_view key, const tikv::CachedRegion* region) {
        Client& client = worker()._clients[index];
        if (worker()._plan.transactions.timestamps == 2 && worker().request_min_commit_ts_if_needed(client, index)) {
            return;
        }
        if (region != nullptr && region->replicas != 0) [[unlikely]] {
            region = &choose_replica(client, *region);
        }
        const std::string* const address = region == nullptr ? nullptr : worker()._regions.address(region->store_id);
        if (address == nullptr) {
            client.wait = Wait::region;
            ++client.turn;
            if (region == nullptr) {
                worker().query_regions_around(key);
            } else {
                worker()._shared.pd_queries.poll_pd_about_store(region->store_id);
            }
            return;
        }
        if (client.call != nullptr && client.stage == RequestType::scan &&
            !worker().clamp_scan_to_region(client, *region)) {
            return queue_request(index);
        }
        client.revision = region->revision;
        client.store_id = region->store_id;
        if (worker().store_health().is_unreachable(client.store_id, *address)) {
            worker().handle_unreachable_leader(client, index, *address);
            return;
        }
        if (client.attempts != 0 && worker().postpone_retry(client, index)) [[unlikely]] {
            return;
        }
        const bool is_transactional = worker()._plan.transactions.enabled;
        std::uint32_t rest = kNoClient;
        if (client.handles_part_of_batch()) {
            rest = worker().split_sub_batch(client, *region);
        } else if (is_transactional) {
            worker().limit_commit_keys_to_region(client, *region);
        }
        client.connection = worker()._connections.connection_to(client.store_id, *address);
        ++client.attempts;
        ++worker()._requests;
        worker()._key_sample.record_request(key, *region);
        client.wait = Wait::response;
        ++client.turn;
        auto& connection = worker()._connections.connection_by_id(client.connection);
        http2::Buffer& commands =
            client.call != nullptr && client.call->kind == CallKind::swap
                ? connection.buffer_for_new_cas_request(index, client.slot)
                : connection.buffer_for_new_command(index, client.slot, worker()._plan.batch_limit);
        worker()._connections.mark_for_flush(client.connection);
        if (is_transactional) {
            worker().encode_transactional_request(client, commands, *region);
        } else if (client.call != nullptr) {
            write_raw_call(client, commands, region->rpc_context(), worker()._plan.column_family);
        } else if (client.handles_part_of_batch()) {
            worker()._writer.write_sub_batch(client, worker().parent_batch_of(client), commands, region->rpc_context());
        } else {
            worker()._writer.write(client, commands, region->rpc_context());
        }
        if (rest != kNoClient) {
            queue_request(rest);  // the rows that did not fit in this request
        }
    }

    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }

    std::vector<QueuedRequest> _queue;
    std::array<http2::Buffer, kLookupBatchSize> _key_buffers;  ///< buffers for the full keys of one group of requests
};

}  // namespace ycsbpy::engine
