// Tests ext/common/phase/operation_queue.hpp with one thread that fills the queue, and several that take from it. Each
// thread sleeps until the queue wakes it, so a wake-up that is lost ends the test.

#include <poll.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "check.hpp"
#include "common/phase/operation_queue.hpp"

using namespace ycsbpy;
using namespace ycsbpy::engine;

namespace {

constexpr std::uint64_t kOperations = 4000;
constexpr std::size_t kKeys = 5;
constexpr std::size_t kThreads = 3;
constexpr std::uint32_t kClients = 4;  ///< of each thread
constexpr int kPatienceMs = 300'000;

struct Planned {
    std::size_t key = 0;
    bool reads = false;
    std::string value;                 ///< of a write
    std::uint64_t earlier_writes = 0;  ///< on the same key
    std::uint64_t earlier_reads = 0;
};

/// How many operations on one key have ended.
struct KeyState {
    std::uint64_t writes = 0;  ///< not atomic: only the queue's order protects it
    std::atomic<std::uint64_t> reads{0};
};

void sleep_until_readable(int fd) {
    pollfd wanted{fd, POLLIN, 0};
    CHECK(poll(&wanted, 1, kPatienceMs) == 1);
}

std::string key_text(std::size_t key) {
    return std::string(key, '\0');
}

class Trial {
  public:
    explicit Trial(std::uint64_t seed, std::size_t max_bytes)
        : _random(seed), _queue({.fields = {"field0"}, .max_bytes = max_bytes, .keeps_key_order = true}) {
        std::array<Planned, kKeys> next{};
        for (std::uint64_t number = 0; number < kOperations; ++number) {
            const std::size_t key = _random() % kKeys;
            Planned& planned = _planned.emplace_back(next[key]);
            planned.key = key;
            planned.reads = _random() % 3 != 0;
            planned.value.assign(_random() % 100, static_cast<char>(number));
            ++(planned.reads ? next[key].earlier_reads : next[key].earlier_writes);
        }
    }

    void run() {
        std::vector<std::jthread> threads;
        for (std::size_t thread = 0; thread < kThreads; ++thread) {
            threads.emplace_back([this, &reader = _queue.add_reader(kClients)] { take_all(reader); });
        }
        fill();
        threads.clear();
        CHECK(_queue.is_exhausted());
        for (const std::atomic<int>& times : _times_done) {
            CHECK(times == 1);
        }
    }

  private:
    struct Client : ClientStateBase {
        QueuedOperationInfo head;
    };

    void fill() {
        OperationBlock block;
        for (std::uint64_t number = 0; number < kOperations; ++number) {
            const Planned& planned = _planned[number];
            block.add_row_with_key(planned.reads ? OpKind::read : OpKind::insert, key_text(planned.key), 0, 0);
            const std::int64_t field = _queue.add_field("field of " + std::to_string(number));
            CHECK(field > 0);
            block.add_value(static_cast<std::uint32_t>(field), planned.value);
            block.finish_adding_operation({.number = number, .rows = 1});
            if (_random() % 8 == 0) {
                while (_queue.is_full()) {
                    sleep_until_readable(_queue.not_full_event_fd());
                }
                _queue.put(block);
            }
        }
        _queue.put(block);
        _queue.close();
    }

    /// Serves the clients of one thread in turns, so that several of them have an operation at the same time.
    void take_all(OperationQueue::Reader& reader) {
        std::array<Client, kClients> clients;
        std::vector<std::uint32_t> without_operation{0, 1, 2, 3};
        std::vector<std::uint32_t> idle;
        for (std::uint32_t running = kClients; running != 0;) {
            std::vector<std::uint32_t> may_begin;
            if (without_operation.empty()) {
                while (!reader.has_clients_to_resume()) {
                    sleep_until_readable(reader.waker().fd());
                    reader.waker().clear_notifications();
                }
                may_begin = reader.take_unblocked();
                without_operation.swap(idle);
            }
            for (const std::uint32_t index : without_operation) {
                const OperationQueue::TakeResult taken = reader.take(clients[index], index, clients[index].head);
                if (taken == OperationQueue::TakeResult::none_left) {
                    --running;
                } else if (taken == OperationQueue::TakeResult::none_yet) {
                    idle.push_back(index);
                } else if (!reader.must_wait(index)) {
                    may_begin.push_back(index);
                }
            }
            for (const std::uint32_t index : may_begin) {
                perform(clients[index]);
            }
            without_operation = may_begin;
        }
    }

    void perform(const Client& client) {
        const Planned& planned = _planned.at(client.head.number);
        const OperationSource& source = _queue.source();
        CHECK(source.key_of(client.op, nullptr) == key_text(planned.key));
        const FieldValueSpec& plan = client.op.values.at(0);
        std::string value(plan.length, '?');
        source.write_value(client.op, plan, {}, value.data());
        CHECK(value == planned.value);
        CHECK(source.field_names().at(plan.field) == "field of " + std::to_string(client.head.number));

        KeyState& state = _keys[planned.key];
        CHECK(state.writes == planned.earlier_writes);
        if (planned.reads) {
            state.reads.fetch_add(1, std::memory_order_relaxed);
        } else {
            CHECK(state.reads.load(std::memory_order_relaxed) == planned.earlier_reads);
            ++state.writes;
        }
        _times_done[client.head.number].fetch_add(1, std::memory_order_relaxed);
    }

    std::mt19937_64 _random;
    OperationQueue _queue;
    std::vector<Planned> _planned;
    std::array<KeyState, kKeys> _keys;
    std::array<std::atomic<int>, kOperations> _times_done{};
};

void further_fields_are_limited() {
    OperationQueue queue({.fields = {"field0", "field1"}});
    for (std::size_t added = 0; added < OperationQueue::kMaxExtraFields; ++added) {
        CHECK(queue.add_field("other") == static_cast<std::int64_t>(2 + added));
    }
    CHECK(queue.add_field("one too many") == -1);
}

}  // namespace

int main() {
    Trial(1, 1).run();  // the queue is always full or empty
    Trial(2, 10'000).run();
    Trial(3, 1 << 30).run();
    further_fields_are_limited();
    std::puts("ok");
    return 0;
}
