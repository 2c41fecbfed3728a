// Preserves the order of operations on each key, like `ycsbpy/workload/key_order.py`: a write waits for all earlier
// operations on its key, and a read for all earlier writes. Not thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <unordered_map>
#include <vector>

namespace ycsbpy::engine {

/// Keeps the operations on each key in order, with one queue per key hash. If two keys have the same hash, their
/// operations merely wait needlessly. `Waiter` identifies a blocked client.
template <class Waiter>
class PerKeyOperationQueues {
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
        OperationGroup* group = nullptr;  ///< null: in no queue
    };

    /// Queue an operation behind the unfinished operations on the same key, and return its position. `reads` marks a
    /// read-only operation; consecutive reads may run concurrently.
    [[nodiscard]] QueuePosition enqueue_operation(std::uint64_t key, bool reads) {
        std::list<OperationGroup>& groups = _groups_by_key[key];
        if (groups.empty() || !reads || !groups.back().reads) {
            groups.push_back({.reads = reads, .has_begun = groups.empty()});
        }
        ++groups.back().operations;
        return {key, &groups.back()};
    }

    [[nodiscard]] static bool can_operation_start(const QueuePosition& position) noexcept {
        return position.group->has_begun;
    }

    /// Register a client to be woken when the earlier operations on the same key have finished.
    static void add_waiter(const QueuePosition& position, const Waiter& waiter) {
        position.group->waiters.push_back(waiter);
    }

    /// Remove a finished or skipped operation from the queue of operations on its key. Calls `wake(waiter)` for each
    /// client whose operation can now start.
    template <class Wake>
    void remove_operation(QueuePosition& position, Wake&& wake) {
        OperationGroup* const group = position.group;
        position.group = nullptr;
        if (group == nullptr || --group->operations != 0 || !group->has_begun) {
            return;
        }
        const auto found = _groups_by_key.find(position.key);
        std::list<OperationGroup>& groups = found->second;
        while (!groups.empty() && groups.front().operations == 0) {
            groups.pop_front();
        }
        if (groups.empty()) {
            _groups_by_key.erase(found);
            return;
        }
        groups.front().has_begun = true;
        for (const Waiter& waiter : groups.front().waiters) {
            wake(waiter);
        }
    }

  private:
    std::unordered_map<std::uint64_t, std::list<OperationGroup>> _groups_by_key;
};

}  // namespace ycsbpy::engine
