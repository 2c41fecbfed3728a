// Tests ext/common/generators/acknowledged_counter.hpp against a model, and with several threads (under
// ThreadSanitizer).

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <random>
#include <thread>
#include <vector>

#include "check.hpp"
#include "common/generators/acknowledged_counter.hpp"
#include "common/generators/live_keys.hpp"

using namespace ycsbpy;

namespace {

/// Inserts end in random order. Some fail, and a few take long. The count must be correct after each of them.
template <std::size_t kWords>
void follows_the_model(std::uint64_t seed, std::size_t inserts, std::size_t in_flight, bool with_stragglers) {
    BasicInsertCompletionTracker<kWords> counter;
    std::mt19937_64 random(seed);
    std::vector<char> ended;  // 0 outstanding, 1 acknowledged, 2 failed
    std::vector<std::uint64_t> outstanding;
    std::uint64_t completed_prefix_length = 0;
    const auto mark_completed = [&](std::size_t place) {
        const std::uint64_t offset = outstanding[place];
        outstanding[place] = outstanding.back();
        outstanding.pop_back();
        const bool ok = random() % 8 != 0;
        counter.mark_completed(offset, ok);
        ended[offset] = ok ? 1 : 2;
        while (completed_prefix_length < ended.size() && ended[completed_prefix_length] != 0) {
            ++completed_prefix_length;
        }
        CHECK(counter.completed_prefix_length() == completed_prefix_length);
        CHECK(counter.has_insert_failed(offset) == !ok);
    };
    while (ended.size() < inserts) {
        CHECK(counter.next_insert_number() == ended.size());
        outstanding.push_back(ended.size());
        ended.push_back(0);
        while (outstanding.size() > in_flight) {
            const bool straggling = with_stragglers && random() % 1000 != 0;  // the first ones take long
            mark_completed(straggling ? outstanding.size() / 2 + random() % (outstanding.size() / 2)
                                      : random() % outstanding.size());
        }
    }
    while (!outstanding.empty()) {
        mark_completed(random() % outstanding.size());
    }
    CHECK(counter.completed_prefix_length() == inserts && counter.issued_insert_count() == inserts);
    bool any = false;
    for (std::uint64_t offset = 0; offset < inserts; ++offset) {
        CHECK(counter.has_insert_failed(offset) == (ended[offset] == 2));
        any = any || ended[offset] == 2;
    }
    CHECK(counter.any_failed() == any);
}

void nonsense_changes_nothing() {
    BasicInsertCompletionTracker<1> counter;
    counter.mark_completed(0, true);  // never issued
    counter.mark_completed(~std::uint64_t{0}, false);
    CHECK(counter.completed_prefix_length() == 0 && !counter.any_failed());
    for (int i = 0; i < 200; ++i) {
        counter.mark_completed(counter.next_insert_number(), true);
    }
    counter.mark_completed(5, false);  // ended long ago
    CHECK(counter.completed_prefix_length() == 200 && !counter.any_failed());
}

/// Several threads begin and end inserts while another one reads. The count only grows and never includes an insert
/// that has not ended. Failed inserts below it are marked. At the end all inserts are counted.
template <std::size_t kWords>
void threads_lose_nothing(std::size_t writers, std::uint64_t inserts, std::size_t hold) {
    BasicInsertCompletionTracker<kWords> counter;
    const auto ended = std::make_unique<std::atomic<char>[]>(inserts);
    std::atomic<std::size_t> writing{writers};
    const auto write = [&](std::uint64_t seed) {
        std::mt19937_64 random(seed);
        std::deque<std::uint64_t> held;
        const auto settle_one = [&] {
            const std::size_t place = random() % held.size();
            const std::uint64_t offset = held[place];
            held.erase(held.begin() + static_cast<std::ptrdiff_t>(place));
            const bool ok = random() % 16 != 0;
            ended[offset].store(ok ? 1 : 2);
            counter.mark_completed(offset, ok);
        };
        for (;;) {
            const std::uint64_t offset = counter.next_insert_number();
            if (offset >= inserts) {
                counter.mark_completed(offset, true);
                break;
            }
            held.push_back(offset);
            if (held.size() > hold) {
                settle_one();
            }
        }
        while (!held.empty()) {
            settle_one();
        }
        writing.fetch_sub(1);
    };
    std::vector<std::thread> threads;
    for (std::size_t i = 0; i < writers; ++i) {
        threads.emplace_back(write, i + 1);
    }
    std::uint64_t seen = 0;
    for (bool last = false; !last;) {
        last = writing.load() == 0;
        const std::uint64_t completed_prefix_length = counter.completed_prefix_length();
        CHECK(completed_prefix_length >= seen);
        for (; seen < std::min(completed_prefix_length, inserts); ++seen) {
            CHECK(ended[seen].load() != 0);
            CHECK(counter.has_insert_failed(seen) == (ended[seen].load() == 2));
        }
    }
    for (std::thread& thread : threads) {
        thread.join();
    }
    CHECK(counter.issued_insert_count() == inserts + writers &&
          counter.completed_prefix_length() == counter.issued_insert_count());
    CHECK(seen == inserts || counter.completed_prefix_length() >= inserts);
}

/// Two threads end neighbouring inserts at the same time. After each pair, the count must include both. (In a longer
/// run, the next insert would hide an error.)
template <std::size_t kWords>
void neighbours_lose_nothing(std::uint64_t rounds, std::uint64_t distance) {
    BasicInsertCompletionTracker<kWords> counter;
    const std::uint64_t in_round = distance + 1;
    std::atomic<std::uint64_t> arrived{0};
    const auto meet = [&arrived](std::uint64_t meetings) {
        arrived.fetch_add(1);
        while (arrived.load() < 2 * meetings) {
            std::this_thread::yield();
        }
    };
    const auto run = [&](bool first) {
        for (std::uint64_t round = 0; round < rounds; ++round) {
            const std::uint64_t start = round * in_round;
            if (first) {
                for (std::uint64_t i = 0; i < in_round; ++i) {
                    CHECK(counter.next_insert_number() == start + i);
                }
                for (std::uint64_t i = 1; i < distance; ++i) {
                    counter.mark_completed(start + i, true);
                }
            }
            meet(3 * round + 1);
            counter.mark_completed(first ? start : start + distance, true);
            meet(3 * round + 2);
            CHECK(counter.completed_prefix_length() == start + in_round);
            meet(3 * round + 3);
        }
    };
    std::thread other(run, false);
    run(true);
    other.join();
}

/// With several deleting threads, no key is deleted twice, and the first record never passes the last one.
void threads_delete_each_key_once() {
    WorkloadSpec spec;
    spec.recordcount = spec.insertcount = 10'000;
    ExistingRecords keys(spec);
    const auto deleted = std::make_unique<std::atomic<int>[]>(10'000);
    std::vector<std::thread> threads;
    for (int i = 0; i < 4; ++i) {
        threads.emplace_back([&] {
            for (int k = 0; k < 2500; ++k) {
                deleted[keys.take_record_to_delete()].fetch_add(1);
                const ExistingRecords::Range live = keys.live_index_range();
                CHECK(live.front <= live.limit);
            }
        });
    }
    for (std::thread& thread : threads) {
        thread.join();
    }
    for (int i = 0; i < 10'000; ++i) {
        CHECK(deleted[i].load() == 1);
    }
    CHECK(keys.live_index_range().size() == 0 && keys.take_record_to_delete() == 10'000 &&
          keys.take_record_to_delete() == 10'000);
}

/// The numbers of a shard's inserts are the same for all threads, whichever of them counts a block first.
void threads_agree_on_the_inserts_of_a_shard() {
    WorkloadSpec spec;
    spec.proportions = {0.9, 0, 0.1, 0, 0, 0};
    spec.shard = 1;
    spec.shards = 3;
    constexpr std::uint64_t kInserts = 20'000;
    InsertKeyPartitioner shared(spec);
    InsertKeyPartitioner alone(spec);
    std::vector<std::uint64_t> expected;
    for (std::uint64_t local = 0; local < kInserts; ++local) {
        expected.push_back(alone.to_global_insert_number(local));
    }
    std::vector<std::thread> threads;
    for (int i = 0; i < 4; ++i) {
        threads.emplace_back([&] {
            for (std::uint64_t local_insert_number = 0; local_insert_number < kInserts; ++local_insert_number) {
                CHECK(shared.to_global_insert_number(local_insert_number) == expected[local_insert_number]);
                CHECK(shared.local_insert_number(expected[local_insert_number]) == local_insert_number);
            }
        });
    }
    for (std::thread& thread : threads) {
        thread.join();
    }
}

}  // namespace

int main() {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        follows_the_model<1>(seed, 3000, 10, false);
        follows_the_model<1>(seed, 3000, 500, true);
        follows_the_model<2>(seed, 3000, 100, true);
        follows_the_model<4>(seed, 5000, 1000, true);
    }
    follows_the_model<1024>(9, 150'000, 100, false);
    nonsense_changes_nothing();
    threads_lose_nothing<1>(4, 20'000, 8);  // always uses the map
    threads_lose_nothing<2>(4, 20'000, 100);
    threads_lose_nothing<1024>(4, 50'000, 16);  // never
    neighbours_lose_nothing<1024>(20'000, 1);
    neighbours_lose_nothing<1>(5'000, 64);   // the second one may go into the map
    neighbours_lose_nothing<1>(5'000, 130);  // does
    threads_delete_each_key_once();
    threads_agree_on_the_inserts_of_a_shard();
    std::puts("ok");
}
