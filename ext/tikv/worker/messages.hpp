// The messages between the TiKV engine and its control plane in Python: queries, their results, and statistics.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/phase/reports.hpp"
#include "tikv/regions/key_range.hpp"

namespace ycsbpy::engine {

// ---- queries and their results

/// The routing information to fetch from PD: Regions of key ranges, store addresses, and PD's leader.
struct PdQueryBatch {
    std::vector<tikv::KeyRange> ranges;
    std::vector<std::uint64_t> stores;
    bool pd_leader = false;

    [[nodiscard]] bool empty() const noexcept { return ranges.empty() && stores.empty() && !pd_leader; }
};

/// Identifies the client that waits for a lock to be resolved.
struct LockWaiterId {
    std::uint32_t thread = 0;
    std::uint32_t client = 0;
    std::uint64_t turn = 0;
    std::uint64_t lock_ts = 0;  ///< start timestamp of the lock's transaction
};

/// A request to resolve a lock that blocks a client. If `lock` is empty, it requests the commit status of the client's
/// own transaction.
struct LockResolveRequest {
    LockWaiterId lock_ticket;
    std::uint64_t start_ts = 0;
    std::string lock;  ///< an encoded kvrpcpb.LockInfo
    bool is_write = false;
    std::string primary;
    std::vector<std::string> keys;
    std::int64_t deadline_ns = 0;  ///< when the client stops waiting
};

/// The result of resolving a lock. The first four values match `ycsbpy.databases.tikv.client.lock_resolver.LockState`.
enum class LockState : std::uint8_t { removed = 0, ignored = 1, committed = 2, alive = 3, unresolved = 4 };

struct LockResolution {
    LockWaiterId lock_ticket;
    LockState state = LockState::unresolved;
    std::int64_t pause_ns = 0;
    std::uint64_t commit_ts = 0;  ///< commit timestamp of the client's own transaction; 0: it was rolled back
    std::string problem;          ///< the error message for `unresolved`
};

// ---- reports

/// The number of Regions in a ScanRegions response from PD, and the key at which the next page starts. `end` is in PD's
/// key encoding, and is empty at the end of the key space.
struct RegionScanSummary {
    std::size_t count = 0;
    std::string end;
};

/// A store that does not respond to requests or refuses connections.
struct LostStore {
    std::uint64_t id = 0;
    std::string address;
    std::int64_t since_ns = 0;
    std::uint64_t operations = 0;  ///< operations that have waited for the store since then
};

/// The request statistics of one TiKV store.
///
/// - `service`: a serialised latency histogram (`PackedHistogram`). If no response arrived, the time until the client
///   gave up is recorded as the latency.
/// - `failed`: the number of failed requests, including those that were retried.
struct StoreStatsRow {
    std::uint64_t id = 0;
    std::string service;
    std::uint64_t failed = 0;
};

/// One entry of the latency breakdown (`time_breakdown.hpp`), such as the total time that updates waited for locks.
struct TimeBreakdownRow {
    std::uint32_t kind = 0;
    std::string name;
    std::uint64_t sum = 0;
};

/// A request that was sampled to find hot keys: its first key, and the Region and store that it was sent to.
struct SampledRequest {
    std::string key;
    std::uint64_t region_id = 0;
    std::uint64_t store_id = 0;
};

}  // namespace ycsbpy::engine
