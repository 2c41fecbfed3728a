// The bookkeeping of a thread whose clients start on demand, so that no operation waits for a client.
//
// Exactly one client, the "next" one, waits for the next operation. When it begins that operation, a spare or a new
// client takes its place. Spare clients have no operation and no timer, so they cost only their memory.
#pragma once

#include <cstdint>
#include <vector>

#include "common/phase/phase_client.hpp"

namespace ycsbpy::engine {

struct SpareClients {
    std::vector<std::uint32_t> idle;  ///< a stack, so that the same few clients stay in the CPU's cache
    std::uint64_t creatable = 0;      ///< how many more clients the thread may create
    std::uint32_t next = kNoClient;
    bool are_operations_left = true;

    [[nodiscard]] bool is_exhausted() const noexcept { return idle.empty() && creatable == 0; }
    [[nodiscard]] bool should_start_one() const noexcept {
        return !is_exhausted() && next == kNoClient && are_operations_left;
    }
    void on_wait_ended(std::uint32_t client) noexcept {
        if (next == client) {
            next = kNoClient;
        }
    }
};

}  // namespace ycsbpy::engine
