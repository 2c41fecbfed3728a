// Runs one phase: starts and stops the worker threads and merges their results.
//
// This header and those that it includes are all that the bindings see. `engine.cpp` includes the rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/messages.hpp"
#include "engine/plan.hpp"

namespace ycsbpy {
class OperationSource;
class Recorder;
}  // namespace ycsbpy
namespace ycsbpy::tikv {
class RegionMap;
}

namespace ycsbpy::engine {

class Engine {
  public:
    /// Throws std::invalid_argument if the plan is inconsistent or does not fit the workload.
    Engine(Plan plan, const OperationSource& source);
    /// An engine that draws nothing, for a plan with calls.
    explicit Engine(Plan plan);
    Engine(const Engine&) = delete;
    Engine& operator=(const Engine&) = delete;
    ~Engine();

    /// Whether the engine was compiled with TLS.
    [[nodiscard]] static bool has_tls() noexcept;

    // ---- the control plane: call these from one thread, before and during the phase

    /// Add the Regions in a response from PD to the map; see `kvproto::read_led_regions`. Throws std::invalid_argument
    /// if the response cannot be decoded.
    Learnt learn(std::string_view answer, std::uint32_t field);

    /// Set the member of PD that gives out timestamps. Only for transactions.
    void set_pd_leader(const std::string& address, std::uint64_t cluster_id);

    /// Set the address of a store. An empty address removes it.
    void set_address(std::uint64_t store_id, const std::string& address);

    [[nodiscard]] tikv::RegionMap& regions() noexcept;

    /// Stores that lead Regions but whose address is unknown.
    [[nodiscard]] std::vector<std::uint64_t> stores_without_address() const;

    /// Questions of the threads to PD. Waits up to `wait_ns` for the first one. Returns at once when the phase is over.
    [[nodiscard]] Wanted questions(std::int64_t wait_ns);

    /// Tell the threads that the last questions taken have been handled and the map is up to date. `problem` says why
    /// PD could not answer, or is empty.
    void answered(std::string problem);

    /// The next question about transactions; see `LockQuestions::take`.
    [[nodiscard]] std::optional<LockQuestion> lock_question(std::int64_t wait_ns);
    void lock_answered(LockAnswer answer);

    /// Connect all threads to all known stores. Returns when each connection is established or has failed, at `until`
    /// at the latest, or after `stop`.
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

    /// Stores that do not respond to any thread.
    [[nodiscard]] std::vector<LostStore> lost_stores();

    /// Addresses of the stores that lead Regions, by their id.
    [[nodiscard]] std::map<std::uint64_t, std::string> addresses() const;

    /// What each store answered since the last call.
    [[nodiscard]] std::vector<StoreRow> take_store_counts();

    /// Where the time went since the last call. Rows with the same kind and name must be added.
    [[nodiscard]] std::vector<TimeRow> take_times();

    /// A uniform sample of the requests since the last call.
    [[nodiscard]] std::vector<SentKey> take_keys();

    /// Move everything recorded since the last call into `recorder`, which must have at least the plan's kinds.
    void merge_into(Recorder& recorder);

    /// Like `merge_into`, for the reads and updates inside read-modify-writes.
    void merge_inner_into(Recorder& recorder);

    /// Why a thread has failed; empty if none has.
    [[nodiscard]] std::string broken();

  private:
    struct Parts;
    std::unique_ptr<Parts> _parts;
};

}  // namespace ycsbpy::engine
