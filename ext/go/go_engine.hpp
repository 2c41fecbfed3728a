// The engine for go-ycsb's bindings, whose clients are goroutines (`ycsbpy/databases/go/bridge.go`).
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/phase/phase_engine.hpp"
#include "servers/worker/codec_args.hpp"

namespace ycsbpy::go {

struct GoPhasePlan : engine::PhasePlan {
    int wakeup_fd = -1;                   ///< a blocking pipe, through which idle goroutines are woken
    bool are_empty_reads_misses = false;  ///< if not, they succeed, and are only counted
};

class GoLoadGenerator final : public engine::LoadGeneratorBase {
  public:
    GoLoadGenerator(const GoPhasePlan& plan, const OperationSource& source, servers::QueryCallback classify_error);
    ~GoLoadGenerator() override;

    /// The number of successful calls that have returned less than one record for each key.
    [[nodiscard]] std::uint64_t empty_read_count();

  private:
    [[nodiscard]] engine::PhasePlan& plan() noexcept override;
    [[nodiscard]] engine::SharedPhaseState& shared() const noexcept override;
    [[nodiscard]] std::vector<engine::LoopThread*> make_workers() override;

    struct Impl;
    std::unique_ptr<Impl> _impl;
};

}  // namespace ycsbpy::go
