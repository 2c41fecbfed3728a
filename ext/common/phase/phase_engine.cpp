#include "common/phase/phase_engine.hpp"

#include <algorithm>
#include <exception>
#include <mutex>
#include <numeric>
#include <stdexcept>
#include <thread>
#include <utility>

#include "common/generators/operation_source.hpp"
#include "common/phase/loop_thread.hpp"

namespace ycsbpy::engine {

struct LoadGeneratorBase::Threads {
    void create_workers_if_needed(LoadGeneratorBase& engine) {
        if (workers.empty()) {
            workers = engine.make_workers();
        }
    }

    /// Run `work`. If it throws, stop the phase and keep the error message.
    template <class Work>
    void run_and_abort_phase_on_error(SharedPhaseState& shared, Work&& work) {
        try {
            work();
        } catch (const std::exception& error) {
            const std::lock_guard lock(failure_mutex);
            thread_error = error.what();
            shared.request_stop(Stop::at_once);
        }
    }

    /// Call `use(worker)` for each worker, between two passes of its event loop.
    template <class Use>
    void for_each_worker_locked(Use&& use) {
        for (LoopThread* const worker : workers) {
            worker->with_stats_locked([&] { use(*worker); });
        }
    }

    template <class RecorderOf>
    void move_latencies_into(LatencyRecorder& recorder, std::size_t operation_kind_count, bool paced,
                             RecorderOf&& recorder_of) {
        if (recorder.operation_kind_count() < operation_kind_count) {
            throw std::invalid_argument("the recorder has not all kinds of operations that are recorded");
        }
        for (LoopThread* const worker : workers) {
            LatencyRecorder taken(operation_kind_count, kOutcomeCount, paced);
            worker->with_stats_locked([&] {
                recorder_of(*worker).swap(taken);
                recorder_of(*worker).flush_samples();
            });
            recorder.add(taken);
        }
    }

    std::vector<LoopThread*> workers;
    std::vector<std::thread> threads;
    std::mutex failure_mutex;
    std::string thread_error;
};

LoadGeneratorBase::LoadGeneratorBase(const PhasePlan& plan, const OperationSource& source)
    : _threads(std::make_unique<Threads>()) {
    if (plan.batch_size == 0) {
        throw std::invalid_argument("batch_size: an operation has one row at the least");
    }
    const auto& shares = source.spec().proportions;
    const bool has_scans = plan.phase != PhaseKind::load && shares[std::to_underlying(OpKind::scan)] > 0;
    if (plan.batch_size > 1 && has_scans) {
        throw std::invalid_argument("batch_size: a scan is one request by itself; it cannot be part of a batch");
    }
    const bool only_reads = plan.phase == PhaseKind::run && std::accumulate(shares.begin(), shares.end(), 0.0) ==
                                                                shares[std::to_underlying(OpKind::read)];
    if (plan.reads_per_batch != 1 && (!only_reads || plan.batch_size > 1 || plan.queue != nullptr)) {
        throw std::invalid_argument(
            "reads_per_batch: the phase must consist of single reads that the engine generates");
    }
}

LoadGeneratorBase::~LoadGeneratorBase() = default;

void LoadGeneratorBase::connect(std::int64_t until) {
    _threads->create_workers_if_needed(*this);
    for (LoopThread* const worker : _threads->workers) {
        _threads->threads.emplace_back([this, worker, until] {
            _threads->run_and_abort_phase_on_error(shared(), [&] { worker->connect(until); });
        });
    }
    join();
    _threads->threads.clear();
}

void LoadGeneratorBase::start(std::int64_t origin_ns, std::int64_t deadline_ns, TurnGate* turns) {
    _threads->create_workers_if_needed(*this);
    plan().origin_ns = origin_ns;
    plan().deadline_ns = deadline_ns;
    plan().turns = turns;
    shared().running.store(static_cast<std::uint32_t>(_threads->workers.size()));
    for (LoopThread* const worker : _threads->workers) {
        _threads->threads.emplace_back([this, worker] {
            _threads->run_and_abort_phase_on_error(shared(), [&] { worker->run(); });
            if (shared().running.fetch_sub(1) == 1) {
                on_all_threads_ended();
            }
        });
    }
}

void LoadGeneratorBase::wake() noexcept {
    shared().wake_threads();
}

bool LoadGeneratorBase::is_running() const noexcept {
    return shared().running.load() != 0;
}

void LoadGeneratorBase::stop(bool at_once) noexcept {
    shared().request_stop(at_once ? Stop::at_once : Stop::graceful);
}

void LoadGeneratorBase::join() {
    for (std::thread& thread : _threads->threads) {
        if (thread.joinable()) {
            thread.join();
        }
    }
}

// ---- results

PhaseTotals LoadGeneratorBase::totals() {
    PhaseTotals all;
    std::uint64_t violation_number = kNoCount;
    _threads->for_each_worker_locked([&](const LoopThread& one) {
        all.begun += one.started_operation_count();
        all.dropped += one.dropped_operation_count();
        all.requests += one.sent_request_count();
        all.recorded += one.recorder().operation_count();
        all.errors += one.errors().total();
        if (one.integrity_violations().first_number < violation_number) {
            violation_number = one.integrity_violations().first_number;
            all.violation = one.integrity_violations().first;
        }
        all.violations += one.integrity_violations().count;
        all.missing_records += one.integrity_violations().missing_records;
        all.scanned_rows += one.returned_data().scanned_rows;
        all.read_bytes += one.returned_data().read_bytes;
        all.ended_ns = std::max(all.ended_ns, one.ended_ns());
        all.worst_lag_ns = std::max(all.worst_lag_ns, one.max_schedule_lag_ns());
        all.clients += one.client_count();
        all.has_lacked_clients = all.has_lacked_clients || one.has_lacked_clients();
    });
    return all;
}

std::vector<ThreadCpuUsage> LoadGeneratorBase::thread_cpu_times() {
    std::vector<ThreadCpuUsage> all;
    _threads->for_each_worker_locked([&](const LoopThread& one) { all.push_back(one.cpu_usage()); });
    return all;
}

std::vector<ErrorReportEntry> LoadGeneratorBase::errors() {
    ErrorCounts all;
    _threads->for_each_worker_locked([&](const LoopThread& one) { all.add(one.errors()); });
    return all.rows();
}

std::map<std::string, std::uint64_t> LoadGeneratorBase::attempts() {
    std::map<std::string, std::uint64_t> all;
    _threads->for_each_worker_locked([&](const LoopThread& one) {
        for (const auto& [name, count] : one.failed_attempts().counts()) {
            all[name] += count;
        }
    });
    return all;
}

void LoadGeneratorBase::merge_into(LatencyRecorder& recorder) {
    _threads->move_latencies_into(recorder, plan().operation_kind_count(), plan().paced,
                                  [](LoopThread& worker) -> LatencyRecorder& { return worker.recorder(); });
}

void LoadGeneratorBase::merge_rmw_latencies_into(LatencyRecorder& recorder) {
    _threads->move_latencies_into(
        recorder, kReadModifyWriteStepCount, plan().paced,
        [](LoopThread& worker) -> LatencyRecorder& { return worker.rmw_step_latency_recorder(); });
}

std::string LoadGeneratorBase::thread_error() {
    const std::lock_guard lock(_threads->failure_mutex);
    return _threads->thread_error;
}

}  // namespace ycsbpy::engine
