// Keeps the operations on each key in their order, by the rule of `ycsbpy/workload/key_order.py`: a write waits for all
// earlier operations on its key, and a read for all earlier writes. The caller locks.
#pragma once

#include <cstdint>
#include <list>
#include <unordered_map>
#include <vector>

namespace ycsbpy::engine {

/// `Waiter` names a client. Keys are hashes, so two keys may share a queue, which only makes an operation wait.
template <class Waiter>
class KeyOrder {
    /// One write, or reads that follow each other.
    struct Turn {
        bool reads;
        bool has_begun;
        std::uint64_t operations = 0;
        std::vector<Waiter> waiters{};
    };

  public:
    /// Where one operation is in the queue of its key.
    struct Place {
        std::uint64_t key = 0;
        Turn* turn = nullptr;  ///< null: in no queue
    };

    /// Queue the next operation.
    [[nodiscard]] Place join(std::uint64_t key, bool reads) {
        std::list<Turn>& turns = _turns[key];
        if (turns.empty() || !reads || !turns.back().reads) {
            turns.push_back({.reads = reads, .has_begun = turns.empty()});
        }
        ++turns.back().operations;
        return {key, &turns.back()};
    }

    [[nodiscard]] static bool may_begin(const Place& place) noexcept { return place.turn->has_begun; }

    /// Let `leave` wake a client whose operation may not begin yet.
    static void wait(const Place& place, const Waiter& waiter) { place.turn->waiters.push_back(waiter); }

    /// End an operation, whether it ran or not. Calls `wake(waiter)` for each client whose turn this begins.
    template <class Wake>
    void leave(Place& place, Wake&& wake) {
        Turn* const turn = place.turn;
        place.turn = nullptr;
        if (turn == nullptr || --turn->operations != 0 || !turn->has_begun) {
            return;
        }
        const auto found = _turns.find(place.key);
        std::list<Turn>& turns = found->second;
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
    std::unordered_map<std::uint64_t, std::list<Turn>> _turns;
};

}  // namespace ycsbpy::engine
