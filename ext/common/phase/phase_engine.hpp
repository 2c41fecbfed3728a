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
class Recorder;
}  // namespace ycsbpy

namespace ycsbpy::engine {

class LoopThread;
class SharedPhase;

/// The destructor of a derived class must `stop` and `join`, because it owns the workers.
class PhaseEngine {
  public:
    PhaseEngine(const PhaseEngine&) = delete;
    PhaseEngine& operator=(const PhaseEngine&) = delete;
    virtual ~PhaseEngine();

    /// Let all threads get their connections ready. Returns when each is established or has failed, at `until` at the
    /// latest, or after `stop`.
    void connect(std::int64_t until);

    /// Start the phase. Operation 0 is due at `origin_ns`; no operation begins after `deadline_ns` (-1: no limit).
    void start(std::int64_t origin_ns, std::int64_t deadline_ns);

    [[nodiscard]] bool is_running() const noexcept;
    void stop(bool at_once) noexcept;
    void join();

    // ---- results, also during the phase

    [[nodiscard]] Totals totals();

    /// CPU use of each thread; zeros for threads that are still running.
    [[nodiscard]] std::vector<ThreadLoad> loads();

    [[nodiscard]] std::vector<ErrorRow> errors();

    /// Number of failed attempts by the name of their error.
    [[nodiscard]] std::map<std::string, std::uint64_t> attempts();

    /// Move everything recorded since the last call into `recorder`, which must have at least the plan's kinds.
    void merge_into(Recorder& recorder);

    /// Like `merge_into`, for the reads and updates inside read-modify-writes.
    void merge_inner_into(Recorder& recorder);

    /// Why a thread has failed; empty if none has.
    [[nodiscard]] std::string broken();

  protected:
    /// Throws std::invalid_argument if the plan is inconsistent or does not fit the workload.
    PhaseEngine(const PhasePlan& plan, const OperationSource& source);

    /// What one of several parts gets, if all get about the same.
    [[nodiscard]] static std::uint64_t share(std::uint64_t all, std::uint32_t parts, std::uint32_t part) noexcept {
        return all / parts + (part < all % parts ? 1 : 0);
    }

  private:
    [[nodiscard]] virtual PhasePlan& plan() noexcept = 0;
    [[nodiscard]] virtual SharedPhase& shared() const noexcept = 0;
    /// Called once, by the first `connect` or `start`.
    [[nodiscard]] virtual std::vector<LoopThread*> make_workers() = 0;
    /// Called by the thread that ends last.
    virtual void all_ended() {}

    struct Threads;
    std::unique_ptr<Threads> _threads;
};

}  // namespace ycsbpy::engine
