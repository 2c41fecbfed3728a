// Finds the Regions of a worker's keys: queries PD for unknown Regions, and updates the cache from Region errors.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "network/loop/clock.hpp"
#include "tikv/kvproto/region_error.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/regions/retry_verdict.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/shared.hpp"

namespace ycsbpy::engine {

/// Looks up unknown Regions, and handles Region errors. A CRTP base of `Worker`.
template <class Worker>
class RegionLookup {
  protected:
    /// Query PD for the Regions in the uncached key range around a key.
    void query_regions_around(std::string_view key) {
        tikv::KeyRange gap = worker()._regions.snapshot()->uncached_range_around(key);
        const tikv::KeyRange table = table_range_of(key);
        gap.start = std::max(gap.start, table.start);
        gap.end = gap.end.empty() ? table.end : std::min(gap.end, table.end);
        worker()._shared.pd_queries.request_region_lookup(std::move(gap));
    }

    /// Query PD again for the Region that holds a key. The cached Region stays in use until PD responds.
    void refresh_region(std::string_view key) {
        if (const tikv::CachedRegion* const region = worker()._regions.find(key); region != nullptr) {
            worker()._shared.pd_queries.request_region_lookup(
                {std::string(region->start_key()), std::string(region->end_key())});
        } else {
            query_regions_around(key);
        }
    }

    void process_pd_results() {
        const std::int64_t now = loop::now_ns();
        const auto responses = worker()._shared.inboxes[worker()._number].take();
        for (std::uint32_t index = 0; !responses.empty() && index < worker()._clients.size(); ++index) {
            Client& client = worker()._clients[index];
            if (client.wait != Wait::region) {
                continue;
            }
            const std::string_view key = worker().prefixed_key(client);
            const auto response =
                std::ranges::find_if(responses, [&](const auto& one) { return one->has_no_leader_for(key); });
            if (response == responses.end() || worker()._regions.snapshot()->can_route(key)) {
                client.sent_ns = now;
                worker().queue_request(index);
                continue;
            }
            ++client.attempts;  // makes the next pause longer
            const std::string_view problem = (*response)->problem;
            worker().on_attempt_failed(client, index, "no_region",
                                       problem.empty() ? "PD knows no leader of the Region" : problem,
                                       {tikv::WriteOutcome::not_applied, tikv::RetryAction::pause}, now);
        }
    }

    void handle_region_error(Client& client, std::uint32_t index, const kvproto::Response& response, std::int64_t now) {
        kvproto::RegionError error;
        if (!kvproto::read_region_error(response.region_error, error)) {
            worker().on_attempt_failed(client, index, "region_error", "it cannot be read",
                                       {tikv::WriteOutcome::nothing, tikv::RetryAction::relocate}, now);
            return;
        }
        if (error.kind == kvproto::RegionErrorKind::store_not_match) {  // another store has this address by now
            worker()._shared.pd_queries.poll_pd_about_store(client.store_id);
            worker()._connections.connection_by_id(client.connection).close_when_idle();
        }
        auto [name, verdict] = tikv::classify_region_error(error);
        if (verdict.next == tikv::RetryAction::at_once && !update_regions(client, error)) {
            verdict.next = tikv::RetryAction::relocate;
            if (error.kind == kvproto::RegionErrorKind::not_leader) {
                // The Region exists, but its new leader is unknown. PD may learn of it before this store does.
                refresh_region(worker().prefixed_key(client));
                verdict.next = tikv::RetryAction::pause;
            }
        }
        worker().on_attempt_failed(client, index, name, error.message, verdict, now, error.backoff_ms);
    }

    /// Update the Region cache with the new leader or Regions that a Region error reports.
    ///
    /// Returns true if the request can be retried without backoff, because the cache now has a new route for its key.
    /// After `kMaxImmediateAttempts` attempts, the result is always false.
    bool update_regions(const Client& client, kvproto::RegionError& error) {
        const std::string_view key = worker().prefixed_key(client);
        if (error.kind == kvproto::RegionErrorKind::not_leader && error.leader.id != 0) {
            worker()._shared.regions.set_leader(key, client.revision, error.leader);
        }
        std::vector<tikv::RegionWithLeader> reported;
        for (kvproto::Region& region : error.current) {
            if (const kvproto::Peer* const here = region.peer_on_store(client.store_id); here != nullptr) {
                const kvproto::Peer leader = *here;
                reported.push_back({std::move(region), leader});
            }
        }
        worker()._shared.regions.update_regions(std::move(reported));
        const tikv::CachedRegion* const region = worker()._regions.find(key);
        return client.attempts < kMaxImmediateAttempts && region != nullptr && region->revision != client.revision;
    }

  private:
    static constexpr std::uint32_t kMaxImmediateAttempts = 8;  ///< attempts of one request without a pause

    /// Return the key range of the table that contains `key`.
    ///
    /// A YCSB workload has only one table. A user's script may have several, so the table's name is then parsed from
    /// the key: `<keyspace prefix><table>:<rest>`.
    [[nodiscard]] tikv::KeyRange table_range_of(std::string_view key) {
        const TikvPhasePlan& plan = worker()._plan;
        if (plan.calls == nullptr) {
            return {plan.key_prefix, plan.key_end};
        }
        const std::string name(key.substr(0, key.find(':', plan.api_version >= 2 ? 4 : 0)));
        return {name + ':', name + ';'};
    }

    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }
};

}  // namespace ycsbpy::engine
