// The interface through which other threads start an engine thread and read its counters.
#pragma once

#include <cstdint>
#include <mutex>

#include "common/phase/error_counts.hpp"
#include "common/phase/pacer.hpp"
#include "common/phase/phase_client.hpp"
#include "common/phase/violations.hpp"
#include "common/recording/recorder.hpp"

namespace ycsbpy::engine {

class LoopThread {
  public:
    LoopThread(const LoopThread&) = delete;
    LoopThread& operator=(const LoopThread&) = delete;
    virtual ~LoopThread() = default;

    /// Get the connections ready before the phase begins, and return at `until` at the latest.
    virtual void connect(std::int64_t until) = 0;
    /// Run the phase. Returns when all clients have ended.
    virtual void run() = 0;

    // ---- results; other threads may call these only inside `with_stats_locked`

    template <class Function>
    void with_stats_locked(Function&& function) {
        const std::lock_guard lock(_counts_mutex);
        function();
    }
    [[nodiscard]] LatencyRecorder& recorder() noexcept { return _recorder; }
    [[nodiscard]] const LatencyRecorder& recorder() const noexcept { return _recorder; }
    /// Recorder for the reads and updates inside read-modify-writes.
    [[nodiscard]] LatencyRecorder& rmw_step_latency_recorder() noexcept { return _inner; }
    [[nodiscard]] const ErrorCounts& errors() const noexcept { return _errors; }
    [[nodiscard]] const FailedAttemptsByError& failed_attempts() const noexcept { return _attempts; }
    /// The number of database requests that this thread has issued. One operation may need several requests.
    [[nodiscard]] std::uint64_t sent_request_count() const noexcept { return _requests; }
    [[nodiscard]] std::uint64_t started_operation_count() const noexcept { return _begun; }
    [[nodiscard]] std::uint64_t dropped_operation_count() const noexcept { return _pacer.dropped_operation_count(); }
    [[nodiscard]] const DataIntegrityViolations& integrity_violations() const noexcept { return _violations; }
    [[nodiscard]] const ReturnedData& returned_data() const noexcept { return _returned; }
    [[nodiscard]] std::int64_t ended_ns() const noexcept { return _ended_ns; }
    [[nodiscard]] std::int64_t max_schedule_lag_ns() const noexcept { return _worst_lag_ns; }
    [[nodiscard]] bool has_lacked_clients() const noexcept { return _has_lacked_clients; }
    [[nodiscard]] std::uint64_t client_count() const noexcept { return _client_count; }
    /// The thread's CPU usage, which is available after the thread has ended.
    [[nodiscard]] const ThreadCpuUsage& cpu_usage() const noexcept { return _load; }

  protected:
    LoopThread(SharedPhaseState& shared, const PhasePlan& plan)
        : _pacer(shared, plan),
          _recorder(plan.operation_kind_count(), kOutcomeCount, plan.paced, plan.samples),
          _inner(kReadModifyWriteStepCount, kOutcomeCount, plan.paced, plan.samples_inner ? plan.samples : nullptr) {}

    std::mutex _counts_mutex;
    Pacer _pacer;
    LatencyRecorder _recorder;
    LatencyRecorder _inner;
    ErrorCounts _errors;
    FailedAttemptsByError _attempts;
    DataIntegrityViolations _violations;
    ReturnedData _returned;
    std::uint64_t _requests = 0;
    std::uint64_t _begun = 0;
    std::int64_t _ended_ns = 0;
    std::int64_t _worst_lag_ns = 0;
    std::uint64_t _client_count = 0;
    bool _has_lacked_clients = false;
    ThreadCpuUsage _load;
};

}  // namespace ycsbpy::engine
