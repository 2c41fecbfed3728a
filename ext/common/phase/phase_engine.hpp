// Runs one phase: starts and stops the worker threads and merges their results.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/phase/phase_plan.hpp"
#include "common/phase/reports.hpp"

namespace ycsbpy {
class OperationSource;
class LatencyRecorder;
}  // namespace ycsbpy

namespace ycsbpy::engine {

class LoopThread;
class SharedPhaseState;

/// Base class of the native engines, which run one benchmark phase on several threads. A derived class owns the
/// threads' event loops, so its destructor must call `stop` and `join`.
class LoadGeneratorBase {
  public:
    LoadGeneratorBase(const LoadGeneratorBase&) = delete;
    LoadGeneratorBase& operator=(const LoadGeneratorBase&) = delete;
    virtual ~LoadGeneratorBase();

    /// Open the connections of all threads. Returns when every connection is established or has failed, when the time
    /// `until` is reached, or after `stop`.
    void connect(std::int64_t until);

    /// Start the phase. Operation 0 is due at `origin_ns`; no operation begins after `deadline_ns` (-1: no limit).
    /// With `turns`, operations begin only while that gate is open.
    void start(std::int64_t origin_ns, std::int64_t deadline_ns, TurnGate* turns = nullptr);

    /// Let the threads see that the gate has opened.
    void wake() noexcept;

    [[nodiscard]] bool is_running() const noexcept;
    void stop(bool at_once) noexcept;
    void join();

    // ---- results, also during the phase

    [[nodiscard]] PhaseTotals totals();

    /// CPU use of each thread; zeros for threads that are still running.
    [[nodiscard]] std::vector<ThreadCpuUsage> thread_cpu_times();

    [[nodiscard]] std::vector<ErrorReportEntry> errors();

    /// Number of failed attempts by the name of their error.
    [[nodiscard]] std::map<std::string, std::uint64_t> attempts();

    /// Move the latencies recorded since the last call into `recorder`, which must cover all of the plan's operation
    /// kinds.
    void merge_into(LatencyRecorder& recorder);

    /// Move the latencies of the reads and updates inside read-modify-writes into `recorder`.
    void merge_rmw_latencies_into(LatencyRecorder& recorder);

    /// The message of the exception that ended an engine thread; empty if no thread has failed.
    [[nodiscard]] std::string thread_error();

  protected:
    /// Validate the phase's plan. Throws std::invalid_argument if the batch size is 0, or if a batched workload has
    /// scans.
    LoadGeneratorBase(const PhasePlan& plan, const OperationSource& source);

    /// Return the size of part number `part` when `all` is split evenly into `parts`.
    [[nodiscard]] static std::uint64_t even_split_size(std::uint64_t all, std::uint32_t parts,
                                                       std::uint32_t part) noexcept {
        return all / parts + (part < all % parts ? 1 : 0);
    }

  private:
    [[nodiscard]] virtual PhasePlan& plan() noexcept = 0;
    [[nodiscard]] virtual SharedPhaseState& shared() const noexcept = 0;
    /// Create the event loop of each thread. Called once, by the first `connect` or `start`.
    [[nodiscard]] virtual std::vector<LoopThread*> make_workers() = 0;
    /// Called when all threads have finished the phase, on the thread that finished last.
    virtual void on_all_threads_ended() {}

    struct Threads;
    std::unique_ptr<Threads> _threads;
};

}  // namespace ycsbpy::engine
