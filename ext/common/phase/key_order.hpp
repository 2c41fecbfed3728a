// Preserves the order of operations on each key, like `ycsbpy/workload/key_order.py`: a write waits for all earlier
// operations on its key, and a read for all earlier writes. Not thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <unordered_map>
#include <vector>

namespace ycsbpy::engine {

/// A queue of operations for each key hash. A collision only causes a needless wait. `Waiter` identifies a client.
template <class Waiter>
class KeyOrder {
    /// Operations that may run concurrently: one write, or consecutive reads.
    struct OperationGroup {
        bool reads;
        bool has_begun;
        std::uint64_t operations = 0;
        std::vector<Waiter> waiters{};
    };

  public:
    /// An operation's position in the queue of its key.
    struct QueuePosition {
        std::uint64_t key = 0;
        OperationGroup* turn = nullptr;  ///< null: in no queue
    };

    /// Add an operation to the queue of its key, and return its position.
    [[nodiscard]] QueuePosition join(std::uint64_t key, bool reads) {
        std::list<OperationGroup>& turns = _turns[key];
        if (turns.empty() || !reads || !turns.back().reads) {
            turns.push_back({.reads = reads, .has_begun = turns.empty()});
        }
        ++turns.back().operations;
        return {key, &turns.back()};
    }

    [[nodiscard]] static bool may_begin(const QueuePosition& position) noexcept { return position.turn->has_begun; }

    /// Register a blocked client, which `leave` wakes when its operation may start.
    static void wait(const QueuePosition& position, const Waiter& waiter) { position.turn->waiters.push_back(waiter); }

    /// Remove a finished or skipped operation. Calls `wake(waiter)` for each client that this unblocks.
    template <class Wake>
    void leave(QueuePosition& position, Wake&& wake) {
        OperationGroup* const turn = position.turn;
        position.turn = nullptr;
        if (turn == nullptr || --turn->operations != 0 || !turn->has_begun) {
            return;
        }
        const auto found = _turns.find(position.key);
        std::list<OperationGroup>& turns = found->second;
        while (!turns.empty() && turns.front().operations == 0) {
            turns.pop_front();
        }
        if (turns.empty()) {
            _turns.erase(found);
            return;
        }
        turns.front().has_begun = true;
        for (const Waiter& waiter : turns.front().waiters) {
            wake(waiter);
        }
    }

  private:
    std::unordered_map<std::uint64_t, std::list<OperationGroup>> _turns;
};

}  // namespace ycsbpy::engine
