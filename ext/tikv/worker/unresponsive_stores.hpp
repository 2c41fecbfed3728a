// How a worker handles stores that do not respond: it detects them, reconnects, and redirects waiting requests to new
// leaders.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "network/loop/clock.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/regions/retry_verdict.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/store_health.hpp"

namespace ycsbpy::engine {

/// Detects unresponsive stores, and redirects their requests. A CRTP base of `Worker`.
template <class Worker>
class UnresponsiveStoreHandler {
  protected:
    [[nodiscard]] const StoreHealthTracker& store_health() const noexcept { return _stores; }

    /// Called when a new connection to a store completes its HTTP/2 handshake. Marks the store as reachable.
    void on_store_ready(std::uint64_t store_id, std::int64_t now) { on_data_received(store_id, now); }

    /// When `check_for_stalls` should be called next.
    [[nodiscard]] std::int64_t next_check_ns() const noexcept { return _next_check_ns; }

    /// Check which stores do not respond. Does nothing unless `next_check_ns` has passed.
    void check_for_stalls(std::int64_t now) {
        if (now < _next_check_ns) {
            return;
        }
        const bool was_delayed = _next_check_ns != 0 && now > _next_check_ns + 4 * kCheckIntervalNs;
        _next_check_ns = now + kCheckIntervalNs;
        if (was_delayed) {
            return;  // this thread was delayed: read waiting responses before judging the stores
        }
        worker()._timestamps.check_for_stalls(now);
        _stores.reset_waiting_operation_counts();
        const std::uint32_t oldest_client_index = worker()._operations.oldest_client_index();
        bool some_are_late =
            oldest_client_index != kNoClient &&
            worker()._clients[oldest_client_index].deadline_ns - worker()._plan.timeout_ns <= now - kOverdueNs;
        worker()._connections.check_for_stalls(now, [&](const auto& connection) {
            some_are_late = some_are_late || connection.has_stalled(now);
            on_data_received(connection.store_id(), connection.received_ns());
            if (connection.has_stalled(now) && !connection.is_lost()) {
                _stores.record_stalled_operations(connection.store_id(), connection.address(),
                                                  connection.stalled_since_ns(), connection.in_flight());
            }
        });
        if (some_are_late) {
            redirect_to_new_leaders(now);
        }
        for (const std::uint64_t store_id :
             _stores.stores_to_reconnect(now)) {  // also if no operation waits for the store
            if (const std::string* const address = worker()._regions.snapshot()->address(store_id);
                address != nullptr) {
                worker()._connections.try_reconnect(store_id, *address);
            } else {
                _stores.remove_store(store_id);  // it was removed from the cluster
            }
        }
    }

    /// Remove lost connections, and retry or fail the requests that were in flight on them.
    void handle_lost_connections(std::int64_t now) {
        while (const auto connection = worker()._connections.take_lost_connection()) {
            std::vector<std::pair<std::uint32_t, bool>> waiting;
            connection->drain_in_flight_commands(
                [&](std::uint32_t client, bool unsent) { waiting.emplace_back(client, unsent); });
            _stores.on_data_received(connection->store_id(), connection->received_ns());
            const std::string_view name =
                connection->is_ready() ? "connection_lost" : connection->disconnect_error_name();
            if (!waiting.empty() || connection->is_unresponsive()) {
                const auto first_attempts = std::ranges::count_if(  // an operation is affected only once
                    waiting, [&](const auto& each) { return worker()._clients[each.first].last_error.empty(); });
                _stores.record_lost_connection(connection->store_id(), connection->address(), now,
                                               static_cast<std::uint64_t>(first_attempts));
            }
            if (connection->is_unresponsive()) {  // otherwise, the next connection shows whether the store is reachable
                worker()._shared.pd_queries.poll_pd_about_store(connection->store_id());
                _stores.record_connection_failure(connection->store_id(), now, name, connection->disconnect_message());
            }
            for (const auto& [index, unsent] : waiting) {
                const bool is_unapplied = unsent || !connection->is_ready();
                worker().on_attempt_failed(
                    worker()._clients[index], index, name, connection->disconnect_message(),
                    {is_unapplied ? tikv::WriteOutcome::not_applied : tikv::WriteOutcome::nothing,
                     tikv::RetryAction::pause},
                    now);
            }
        }
    }

    /// Handle a request whose Region leader is unreachable: try to reconnect, query PD for a new leader, and back off.
    void handle_unreachable_leader(Client& client, std::uint32_t index, const std::string& address) {
        const std::int64_t now = loop::now_ns();
        if (client.last_error.empty()) {
            _stores.count_waiting_operation(client.store_id);
        }
        if (_stores.may_reconnect(client.store_id, now)) {
            worker()._connections.try_reconnect(client.store_id, address);
        }
        worker()._shared.pd_queries.poll_pd_about_store(client.store_id);
        ++client.attempts;
        const auto [name, detail] = _stores.last_connection_error(client.store_id);
        worker().on_attempt_failed(client, index, name, detail,
                                   {tikv::WriteOutcome::not_applied, tikv::RetryAction::pause}, now);
    }

  private:
    static constexpr std::int64_t kCheckIntervalNs = 250'000'000;
    static constexpr std::int64_t kOverdueNs = 1'000'000'000;  ///< a request is late after this time without a response

    void on_data_received(std::uint64_t store_id, std::int64_t at) {
        _stores.on_data_received(store_id, at);
        worker()._shared.pd_queries.on_store_responded(store_id, at);
    }

    /// Redirect overdue requests whose Region has a new leader, and query PD for further leader changes.
    ///
    /// Requests on healthy connections are checked too. A store with a hung disk, for example, still responds to PINGs
    /// while some of its requests never finish.
    void redirect_to_new_leaders(std::int64_t now) {
        for (std::uint32_t index = 0; index < worker()._clients.size(); ++index) {
            Client& client = worker()._clients[index];
            if (client.wait != Wait::response) {
                continue;
            }
            auto& connection = worker()._connections.connection_by_id(client.connection);
            const bool is_stalled = connection.has_stalled(now);
            if (connection.is_lost() || (!is_stalled && now - client.sent_ns < kOverdueNs)) {
                continue;  // `handle_lost_connections` handles the requests of lost connections
            }
            const std::string_view key = worker().prefixed_key(client);
            const tikv::CachedRegion* const region = worker()._regions.find(key);
            const bool has_moved = region != nullptr && region->store_id != client.store_id;
            if (has_moved && !is_stalled && !worker().is_safe_to_resend(client) &&
                worker()._connections.has_recent_successful_write(client.store_id, now)) {
                continue;  // a store still responds to the writes that it proposed before it lost the leadership
            }
            if (is_stalled || has_moved) {  // all Regions of the store may have new leaders
                worker()._shared.pd_queries.poll_pd_about_store(client.store_id);
            } else {
                worker().refresh_region(key);
            }
            if (!has_moved) {
                continue;
            }
            const bool may_be_sent = connection.abandon_command(client.slot);
            worker().on_attempt_failed(client, index, "store_silent",
                                       "the store did not respond, and another one is now the leader",
                                       {may_be_sent ? tikv::WriteOutcome::nothing : tikv::WriteOutcome::not_applied,
                                        tikv::RetryAction::at_once},
                                       now);
        }
    }

    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }

    StoreHealthTracker _stores;
    std::int64_t _next_check_ns = 0;
};

}  // namespace ycsbpy::engine
