// Breaks down the latency of each kind of operation into timestamps, locks, retries, and successful requests with their
// stages inside the store. It reads no clock. The parts of a batch run concurrently, so their sums can exceed the
// operation's latency.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/rng.hpp"
#include "tikv/kvproto/answers.hpp"
#include "tikv/kvproto/exec_details.hpp"
#include "tikv/worker/messages.hpp"

namespace ycsbpy::engine {

/// The per-client state of the latency breakdown.
struct TimeAccount {
    static constexpr std::uint32_t kNone = 0xFFFFFFFF;

    std::uint32_t kind = kNone;   ///< the kind of operation; `kNone` for background work
    bool is_locked = false;       ///< the delay is due to another transaction
    std::int64_t delayed_ns = 0;  ///< when the last attempt was sent, if it has failed; otherwise 0
};

class TimeSums {
  public:
    /// Record a failed attempt. Its duration and the backoff after it count as retry or lock time.
    void failed(TimeAccount& account, std::int64_t sent_ns, bool is_locked = false) {
        end_delay(account, sent_ns);
        account.delayed_ns = sent_ns;
        account.is_locked = is_locked;
    }

    void on_response(TimeAccount& account, const kvproto::Response& response, std::int64_t sent_ns, std::int64_t now) {
        if (account.kind == TimeAccount::kNone) {
            return;
        }
        const std::size_t type = kTypeOf[std::min<std::size_t>(response.command, kTypeOf.size() - 1)];
        if (response.has_region_error || !response.error.empty() || response.command == 0) [[unlikely]] {
            return failed(account, sent_ns, !response.has_region_error && kTypes[type].name.starts_with("kv_"));
        }
        end_delay(account, sent_ns);
        Requests& requests = of(account).requests[type];
        ++requests.count;
        requests.ns += between(sent_ns, now);
        // Sample one response in eight. Decoding all of them would cost a few per cent of a transaction.
        if (kTypes[type].details != 0 && (requests.count == 1 || mix64(requests.count) % 8 == 0)) {
            add_details(requests, kTypes[type], response.body, between(sent_ns, now));
        }
    }

    void waited_for_timestamp(TimeAccount& account, std::int64_t requested_ns, std::int64_t now) {
        end_delay(account, requested_ns);
        if (account.kind != TimeAccount::kNone) {
            of(account).timestamps_ns += between(requested_ns, now);
        }
    }

    /// Add the time since the last failed attempt, if any, to the retry or lock time.
    void end_delay(TimeAccount& account, std::int64_t now) {
        if (account.delayed_ns != 0 && account.kind != TimeAccount::kNone) [[unlikely]] {
            Sums& sums = of(account);
            (account.is_locked ? sums.locks_ns : sums.retries_ns) += between(std::exchange(account.delayed_ns, 0), now);
        }
    }

    /// Append the sums that are not 0, and start from zero.
    void move_to(std::vector<TimeRow>& rows) {
        for (std::uint32_t kind = 0; kind != _kinds.size(); ++kind) {
            const Sums sums = std::exchange(_kinds[kind], {});
            const auto add = [&](std::string_view type, std::string_view name, std::uint64_t sum) {
                if (sum != 0) {
                    rows.push_back({kind, std::string(type).append(type.empty() ? "" : ".").append(name), sum});
                }
            };
            add("", "timestamps_ns", sums.timestamps_ns);
            add("", "locks_ns", sums.locks_ns);
            add("", "retries_ns", sums.retries_ns);
            for (std::size_t i = 0; i != kTypes.size(); ++i) {
                const Requests& requests = sums.requests[i];
                add(kTypes[i].name, "count", requests.count);
                add(kTypes[i].name, "ns", requests.ns);
                add(kTypes[i].name, "detailed", requests.detailed);
                add(kTypes[i].name, "detailed_ns", requests.detailed_ns);
                add(kTypes[i].name, "store_ns", requests.store_ns);
                for (std::size_t stage = 0; stage != kStages.size(); ++stage) {
                    add(kTypes[i].name, kStages[stage].name, requests.stages[stage]);
                }
            }
        }
    }

  private:
    using Details = kvproto::ExecDetails;

    struct Type {
        std::string_view name;  ///< as in TiKV's metrics
        std::uint32_t command;
        std::uint32_t details;  ///< number of the response's ExecDetailsV2 field; 0: there is none
        bool writes;
    };
    static constexpr std::array<Type, 15> kTypes{{
        {"other", 0, 0, false},
        {"kv_get", 1, 6, false},
        {"kv_scan", 2, 0, false},
        {"kv_prewrite", 3, 5, true},
        {"kv_commit", 4, 4, true},
        {"kv_batch_get", 7, 4, false},
        {"raw_get", 13, 0, false},
        {"raw_batch_get", 14, 0, false},
        {"raw_put", 15, 0, true},
        {"raw_batch_put", 16, 0, true},
        {"raw_delete", 17, 0, true},
        {"raw_batch_delete", 18, 0, true},
        {"raw_scan", 19, 0, false},
        {"kv_pessimistic_lock", 23, 7, true},
        {"raw_compare_and_swap", 256, 0, true},
    }};
    static constexpr auto kTypeOf = [] {
        std::array<std::uint8_t, 258> types{};  // the last one is for all greater numbers
        for (std::uint8_t i = 0; i != kTypes.size(); ++i) {
            types[kTypes[i].command] = i;
        }
        return types;
    }();

    struct StoreStage {
        std::string_view name;  ///< stages with the same name are added
        Details::Part part;
        std::uint32_t field;
        bool only_reads;  ///< counted only for reads, because it overlaps other stages in a write
    };
    static constexpr std::array<StoreStage, 13> kStages{{
        {"grpc_ns", Details::time, 7, false},
        {"read_queue_ns", Details::scan, 13, true},
        {"read_ns", Details::time, 2, true},
        {"block_read_ns", Details::scan, 9, true},
        {"latch_ns", Details::write, 14, false},
        {"latch_ns", Details::write, 17, false},
        {"scheduler_ns", Details::write, 15, false},
        {"throttle_ns", Details::write, 16, false},
        {"raft_queue_ns", Details::write, 1, false},
        {"commit_ns", Details::write, 7, false},
        {"sync_ns", Details::write, 5, false},
        {"apply_queue_ns", Details::write, 8, false},
        {"apply_ns", Details::write, 9, false},
    }};

    struct Requests {
        std::uint64_t count = 0;
        std::uint64_t ns = 0;
        std::uint64_t detailed = 0;     ///< sampled responses whose details are in the sums below
        std::uint64_t detailed_ns = 0;  ///< total latency of the sampled responses
        std::uint64_t store_ns = 0;
        std::array<std::uint64_t, kStages.size()> stages{};
    };
    struct Sums {
        std::uint64_t timestamps_ns = 0;
        std::uint64_t locks_ns = 0;
        std::uint64_t retries_ns = 0;
        std::array<Requests, kTypes.size()> requests{};
    };

    [[nodiscard]] static std::uint64_t between(std::int64_t from, std::int64_t to) noexcept {
        return static_cast<std::uint64_t>(std::max<std::int64_t>(0, to - from));
    }

    [[nodiscard]] Sums& of(const TimeAccount& account) {
        if (account.kind >= _kinds.size()) [[unlikely]] {
            _kinds.resize(account.kind + std::size_t{1});
        }
        return _kinds[account.kind];
    }

    static void add_details(Requests& requests, const Type& type, std::string_view response, std::uint64_t ns) {
        const Details details(response, type.details);
        if (details.whole_ns() == 0) {
            return;
        }
        ++requests.detailed;
        requests.detailed_ns += ns;
        requests.store_ns += details.whole_ns();
        for (std::size_t i = 0; i != kStages.size(); ++i) {
            if (!type.writes || !kStages[i].only_reads) {
                requests.stages[i] += details.stage_ns(kStages[i].part, kStages[i].field);
            }
        }
    }

    std::vector<Sums> _kinds;
};

}  // namespace ycsbpy::engine
