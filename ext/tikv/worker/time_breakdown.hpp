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
#include "tikv/kvproto/exec_details.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/worker/messages.hpp"

namespace ycsbpy::engine {

/// Measures how long an operation is delayed by a failed attempt, and whether a lock conflict was the cause.
struct RetryStopwatch {
    static constexpr std::uint32_t kNone = 0xFFFFFFFF;

    std::uint32_t kind = kNone;   ///< the kind of operation; `kNone` for background work
    bool is_locked = false;       ///< the delay is due to another transaction
    std::int64_t delayed_ns = 0;  ///< when the last attempt was sent, if it has failed; otherwise 0
};

class TimeBreakdown {
  public:
    /// Start measuring the time lost to a failed request, including the backoff after it. The time is reported as lock
    /// wait if `is_locked` is true, and otherwise as retry time.
    void record_failed_attempt(RetryStopwatch& timing, std::int64_t sent_ns, bool is_locked = false) {
        record_retry_delay(timing, sent_ns);
        timing.delayed_ns = sent_ns;
        timing.is_locked = is_locked;
    }

    void on_response(RetryStopwatch& timing, const kvproto::Response& response, std::int64_t sent_ns,
                     std::int64_t now) {
        if (timing.kind == RetryStopwatch::kNone) {
            return;
        }
        const std::size_t type = kTypeByCommand[std::min<std::size_t>(response.command, kTypeByCommand.size() - 1)];
        if (response.has_region_error || !response.error.empty() || response.command == 0) [[unlikely]] {
            return record_failed_attempt(timing, sent_ns,
                                         !response.has_region_error && kCommandTypes[type].name.starts_with("kv_"));
        }
        record_retry_delay(timing, sent_ns);
        RequestSums& requests = latency_sums_for_operation(timing).requests[type];
        ++requests.count;
        requests.ns += elapsed_ns(sent_ns, now);
        // Sample one response in eight. Decoding all of them would cost a few per cent of a transaction.
        if (kCommandTypes[type].details != 0 && (requests.count == 1 || mix64(requests.count) % 8 == 0)) {
            add_server_side_timings(requests, kCommandTypes[type], response.body, elapsed_ns(sent_ns, now));
        }
    }

    void record_timestamp_wait(RetryStopwatch& timing, std::int64_t requested_ns, std::int64_t now) {
        record_retry_delay(timing, requested_ns);
        if (timing.kind != RetryStopwatch::kNone) {
            latency_sums_for_operation(timing).timestamps_ns += elapsed_ns(requested_ns, now);
        }
    }

    /// Record the time lost to a failed request, from when it was sent until `now`. Does nothing if no request failed.
    ///
    /// The time is reported as lock wait after a lock conflict, and otherwise as retry time.
    void record_retry_delay(RetryStopwatch& timing, std::int64_t now) {
        if (timing.delayed_ns != 0 && timing.kind != RetryStopwatch::kNone) [[unlikely]] {
            Sums& sums = latency_sums_for_operation(timing);
            (timing.is_locked ? sums.locks_ns : sums.retries_ns) +=
                elapsed_ns(std::exchange(timing.delayed_ns, 0), now);
        }
    }

    /// Append the non-zero components of the latency breakdown to `rows`, and reset them.
    void drain_into(std::vector<TimeBreakdownRow>& rows) {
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
            for (std::size_t i = 0; i != kCommandTypes.size(); ++i) {
                const RequestSums& requests = sums.requests[i];
                add(kCommandTypes[i].name, "count", requests.count);
                add(kCommandTypes[i].name, "ns", requests.ns);
                add(kCommandTypes[i].name, "detailed", requests.detailed);
                add(kCommandTypes[i].name, "detailed_ns", requests.detailed_ns);
                add(kCommandTypes[i].name, "store_ns", requests.store_ns);
                for (std::size_t stage = 0; stage != kStages.size(); ++stage) {
                    add(kCommandTypes[i].name, kStages[stage].name, requests.stages[stage]);
                }
            }
        }
    }

  private:
    using Details = kvproto::ExecDetails;

    struct CommandType {
        std::string_view name;  ///< as in TiKV's metrics
        std::uint32_t command;
        std::uint32_t details;  ///< number of the response's ExecDetailsV2 field; 0: there is none
        bool is_write_request;
    };
    static constexpr std::array<CommandType, 15> kCommandTypes{{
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
    static constexpr auto kTypeByCommand = [] {
        std::array<std::uint8_t, 258> types{};  // the last one is for all greater numbers
        for (std::uint8_t i = 0; i != kCommandTypes.size(); ++i) {
            types[kCommandTypes[i].command] = i;
        }
        return types;
    }();

    struct StoreStage {
        std::string_view name;  ///< stages with the same name are added
        Details::Submessage submessage;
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

    struct RequestSums {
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
        std::array<RequestSums, kCommandTypes.size()> requests{};
    };

    [[nodiscard]] static std::uint64_t elapsed_ns(std::int64_t from, std::int64_t to) noexcept {
        return static_cast<std::uint64_t>(std::max<std::int64_t>(0, to - from));
    }

    [[nodiscard]] Sums& latency_sums_for_operation(const RetryStopwatch& timing) {
        if (timing.kind >= _kinds.size()) [[unlikely]] {
            _kinds.resize(timing.kind + std::size_t{1});
        }
        return _kinds[timing.kind];
    }

    static void add_server_side_timings(RequestSums& requests, const CommandType& type, std::string_view response,
                                        std::uint64_t ns) {
        const Details details(response, type.details);
        if (details.total_rpc_ns() == 0) {
            return;
        }
        ++requests.detailed;
        requests.detailed_ns += ns;
        requests.store_ns += details.total_rpc_ns();
        for (std::size_t i = 0; i != kStages.size(); ++i) {
            if (!type.is_write_request || !kStages[i].only_reads) {
                requests.stages[i] += details.stage_ns(kStages[i].submessage, kStages[i].field);
            }
        }
    }

    std::vector<Sums> _kinds;
};

}  // namespace ycsbpy::engine
