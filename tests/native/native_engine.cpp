// Runs the engine with several threads against null stores in the same process while other threads read its counts. For
// the memory and thread sanitizers.
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <string>
#include <thread>

#include "check.hpp"
#include "common/phase/phase_engine.cpp"
#include "engine_kit.hpp"
#include "network/loop/reactor.hpp"
#include "slow_names.hpp"
#include "tikv/nullstore/null_stores.hpp"
#include "tikv/worker/engine.cpp"

using namespace ycsbpy;
using namespace ycsbpy::engine;

namespace {

std::atomic<std::uint64_t> writes{0};  ///< system calls of all threads except those of the stores
thread_local bool is_store = false;

}  // namespace

// These replace the functions of the C library. The engine uses no others to write.

extern "C" ssize_t send(int fd, const void* bytes, size_t size, int flags) {
    writes.fetch_add(is_store ? 0 : 1, std::memory_order_relaxed);
    return syscall(SYS_sendto, fd, bytes, size, flags, nullptr, 0);
}

extern "C" ssize_t sendmsg(int fd, const msghdr* message, int flags) {
    writes.fetch_add(is_store ? 0 : 1, std::memory_order_relaxed);
    return syscall(SYS_sendmsg, fd, message, flags);
}

namespace {

constexpr std::uint64_t kRecords = 1000;

WorkloadSpec workload() {
    WorkloadSpec spec;
    spec.seed = 7;
    spec.recordcount = spec.insertcount = kRecords;
    spec.operationcount = 20'000;
    spec.requestdistribution = RequestDistribution::latest;
    spec.proportions = {0.4, 0.3, 0.1, 0.1, 0.1, 0};
    spec.maxscanlength = 10;
    spec.fieldlength = 10;
    spec.fieldnames = {"field0", "field1"};
    return spec;
}

TikvPhasePlan plan_of(std::uint64_t count) {
    TikvPhasePlan plan;
    plan.threads = 3;
    plan.clients = 24;
    plan.connections = 6;
    plan.max_operations = count;
    plan.key_prefix = "usertable:";
    plan.key_end = "usertable;";
    return plan;
}

struct Outcomes {
    PhaseTotals totals;
    std::uint64_t moved = 0;
};

/// Run the plan, with one thread that answers questions and one that keeps asking for counts. `disturb(engine)` is
/// called once, while it runs.
template <class Disturb>
Outcomes run(const TikvPhasePlan& plan, const std::string& address, Disturb&& disturb,
             const WorkloadSpec& spec = workload()) {
    const OperationSource source = plan.queue == nullptr ? OperationSource(spec) : plan.queue->source();
    TikvLoadGenerator engine(plan, source);
    Outcomes outcomes;
    LatencyRecorder all(kOpKinds, kOutcomeCount, plan.paced);
    engine.start(loop::now_ns(), -1);
    std::thread guide([&] {
        while (engine.is_running()) {
            if (!engine.dequeue_pd_queries_to_send(10'000'000).empty()) {
                tell(engine.regions(), address);
                engine.set_pd_leader(address, 1);
                engine.notify_pd_queries_finished("");
            }
        }
    });
    disturb(engine);
    wait_until([&] {
        static_cast<void>(engine.totals());
        static_cast<void>(engine.attempts());
        static_cast<void>(engine.errors());
        engine.merge_into(all);
        return !engine.is_running();
    });
    engine.join();
    guide.join();
    engine.merge_into(all);
    outcomes.totals = engine.totals();
    outcomes.moved = all.operation_count();
    CHECK(engine.thread_error().empty());
    for (const ThreadCpuUsage& load : engine.thread_cpu_times()) {
        CHECK(load.lifetime_ns > 0 && load.cpu_ns > 0);
    }
    return outcomes;
}

void all_operations_are_done_once() {
    nullstore::FakeTikvStores stores(1, row_of_two());
    std::thread server([&] { stores.run(); });
    constexpr std::uint64_t kCount = 20'000;
    const Outcomes done = run(plan_of(kCount), local(stores.ports()[0]), [](TikvLoadGenerator&) {});
    CHECK(done.totals.begun == kCount && done.totals.errors == 0 && done.totals.violations == 0);
    CHECK(done.moved == kCount);
    CHECK(done.totals.requests >= kCount);
    stores.stop();
    server.join();
}

/// The queue is filled while the engine runs, with all kinds of operations on a few keys, whose order is kept.
void given_operations_are_done_once(std::uint64_t rows) {
    nullstore::FakeTikvStores stores(1, row_of_two());
    std::thread server([&] { stores.run(); });
    constexpr std::uint64_t kCount = 1000;
    constexpr OpKind kKinds[] = {OpKind::read, OpKind::update, OpKind::insert, OpKind::read_modify_write,
                                 OpKind::remove};
    OperationQueue queue({.fields = {"field0", "field1"}, .keeps_key_order = rows == 1});
    TikvPhasePlan plan = plan_of(kCount * rows);
    plan.queue = &queue;
    plan.batch_size = rows;
    const Outcomes done = run(plan, local(stores.ports()[0]), [&](TikvLoadGenerator&) {
        OperationBlock block;
        for (std::uint64_t number = 0; number < kCount; ++number) {
            for (std::uint64_t row = 0; row < rows; ++row) {
                block.add_row_with_key(kKinds[number % std::size(kKinds)], "key" + std::to_string((number + row) % 7),
                                       0, 0);
                block.add_value(1, "configured");
                block.add_named_value("other", std::string(number % 50, 'x'));
            }
            block.finish_adding_operation({.number = number, .rows = rows});
            if (number % 10 == 9) {
                queue.put(block);
                std::this_thread::yield();
            }
        }
        queue.close();
    });
    CHECK(done.totals.begun == kCount && done.totals.errors == 0 && done.moved == kCount);
    stores.stop();
    server.join();
}

/// With each kind of commit, for single operations and for batches. The stores also give out the timestamps.
void all_transactions_are_done_once(bool one_pc, bool async_commit, std::uint64_t rows) {
    nullstore::FakeTikvStores stores(1, row_of_two(), 2'000);  // connections are lost in between
    std::thread server([&] { stores.run(); });
    constexpr std::uint64_t kCount = 20'000;
    TikvPhasePlan plan = plan_of(kCount);
    plan.transactions = {true, one_pc, async_commit, 0};
    plan.batch_size = rows;
    WorkloadSpec spec = workload();
    if (rows != 1) {
        spec.proportions = {0.4, 0.3, 0.1, 0, 0.1, 0.1};
    }
    const Outcomes done = run(plan, local(stores.ports()[0]), [](TikvLoadGenerator&) {}, spec);
    CHECK(done.totals.begun == kCount / rows && done.totals.errors == 0 && done.totals.violations == 0);
    CHECK(done.moved == kCount / rows);
    stores.stop();
    server.join();
    CHECK(stores.traffic_counters().timestamps >= kCount / rows);
}

/// Everything that is ready in a pass is sent as one message, with one system call for each connection. At the start
/// there are a few more, for HTTP/2's preface and settings.
void a_pass_is_one_message_and_one_write() {
    nullstore::FakeTikvStores stores(1, row_of_two());
    std::thread server([&] {
        is_store = true;
        stores.run();
    });
    constexpr std::uint64_t kCount = 20'000;
    constexpr std::uint64_t kGreetings = 8;
    const std::uint64_t before = writes.load();
    const Outcomes done = run(plan_of(kCount), local(stores.ports()[0]), [](TikvLoadGenerator&) {});
    const std::uint64_t made = writes.load() - before;
    stores.stop();
    server.join();
    const nullstore::TrafficCounters traffic_counters = stores.traffic_counters();
    CHECK(done.totals.begun == kCount && traffic_counters.commands >= kCount);
    CHECK(made >= traffic_counters.batches);
    CHECK(made <= traffic_counters.batches + kGreetings * traffic_counters.connections);
    CHECK(traffic_counters.commands >=
          4 * traffic_counters.batches);  // of the eight that a thread's clients could make
}

/// The first operations do not wait for connections.
void connections_are_made_before_the_start() {
    nullstore::FakeTikvStores stores(1, row_of_two());
    std::thread server([&] { stores.run(); });
    const TikvPhasePlan plan = plan_of(100);
    TikvLoadGenerator engine(plan, OperationSource(workload()));
    tell(engine.regions(), local(stores.ports()[0]));
    engine.connect(loop::now_ns() + 60'000'000'000);
    wait_until(
        [&] { return stores.traffic_counters().connections >= plan.connections; });  // hangs if they are not opened
    engine.start(loop::now_ns(), -1);
    engine.join();
    CHECK(engine.totals().recorded == 100 && engine.totals().errors == 0);
    CHECK(stores.traffic_counters().connections == plan.connections);
    stores.stop();
    server.join();
}

/// Other files can still be opened if there are more connections than may be open.
void connections_leave_room_for_other_files() {
    const nullstore::FakeTikvStores stores(1, row_of_two());  // the system accepts the connections
    rlimit usual{};
    CHECK(::getrlimit(RLIMIT_NOFILE, &usual) == 0);
    const rlimit low{256, usual.rlim_max};
    CHECK(::setrlimit(RLIMIT_NOFILE, &low) == 0);
    TikvPhasePlan plan = plan_of(100);
    plan.connections = 1000;
    {
        TikvLoadGenerator engine(plan, OperationSource(workload()));
        tell(engine.regions(), local(stores.ports()[0]));
        engine.connect(0);
        CHECK(loop::open_socket(AF_INET));
    }
    CHECK(::setrlimit(RLIMIT_NOFILE, &usual) == 0);
}

void each_thread_has_a_connection() {
    for (const std::uint32_t wanted : {0, 1, 7}) {
        TikvPhasePlan plan = plan_of(100);
        plan.connections = wanted;
        TikvLoadGenerator engine(plan, OperationSource(workload()));
        engine.connect(0);
        CHECK(engine.thread_cpu_times().size() == plan.threads);
        CHECK(engine.connections_per_store() == std::max(wanted, plan.threads));
    }
}

void counts_of_stores_start_from_zero() {
    StoreRequestStats counts;
    counts.on_response(1, 5'000'000);
    counts.record_failed_request(1);
    StoreRequestStats first;
    counts.drain_into(first);
    CHECK(first.rows().size() == 1 && first.rows()[0].failed == 1);

    counts.on_response(1, 1'000);
    StoreRequestStats second;
    counts.drain_into(second);
    StoreRequestStats only;
    only.on_response(1, 1'000);
    CHECK(second.rows().size() == 1 && second.rows()[0].failed == 0);
    CHECK(second.rows()[0].service == only.rows()[0].service);

    StoreRequestStats third;
    counts.drain_into(third);
    CHECK(third.rows().empty());
}

void batches_are_done_once(std::uint64_t drop_after) {
    nullstore::FakeTikvStores stores(1, row_of_two(), drop_after);
    std::thread server([&] { stores.run(); });
    TikvPhasePlan plan = plan_of(9'999);
    plan.batch_size = 700;  // more than one request carries
    WorkloadSpec spec = workload();
    spec.proportions = {0.4, 0.3, 0.1, 0, 0.1, 0.1};
    const Outcomes done = run(plan, local(stores.ports()[0]), [](TikvLoadGenerator&) {}, spec);
    CHECK(done.totals.begun == 15 && done.moved == 15);
    CHECK(done.totals.requests > 15);  // rows of one key share a request, so how many more is a matter of timing
    CHECK(drop_after != 0 || done.totals.errors == 0);
    stores.stop();
    server.join();
}

void connections_that_are_lost_lose_no_operation() {
    nullstore::FakeTikvStores stores(1, row_of_two(), 40);
    std::thread server([&] { stores.run(); });
    constexpr std::uint64_t kCount = 3'000;
    const Outcomes done = run(plan_of(kCount), local(stores.ports()[0]), [](TikvLoadGenerator&) {});
    CHECK(done.totals.begun == kCount && done.moved == kCount);
    CHECK(stores.traffic_counters().connections > 20);
    stores.stop();
    server.join();
}

/// The next connection shows whether the store is still there. PD is asked only if it is not.
void a_lost_connection_is_no_question_for_pd() {
    nullstore::FakeTikvStores stores(1, row_of_two(), 40);
    std::thread server([&] { stores.run(); });
    TikvPhasePlan plan = plan_of(3'000);
    plan.connections = plan.threads;  // with more, commands go to another one by the time that one is closed
    TikvLoadGenerator engine(plan, OperationSource(workload()));
    tell(engine.regions(), local(stores.ports()[0]));
    engine.start(loop::now_ns(), -1);
    engine.join();
    CHECK(engine.totals().recorded == 3'000 && engine.attempts().contains("connection_lost"));
    CHECK(engine.dequeue_pd_queries_to_send(0).empty());
    stores.stop();
    server.join();
}

/// Stop the engine after `enough` operations. Returns how many had begun.
std::uint64_t begun_before_a_stop(const TikvPhasePlan& plan, std::uint64_t enough, bool at_once) {
    nullstore::FakeTikvStores stores(1, row_of_two());
    std::thread server([&] { stores.run(); });
    const Outcomes done = run(plan, local(stores.ports()[0]), [&](TikvLoadGenerator& engine) {
        wait_until([&] { return engine.totals().recorded >= enough; });
        engine.stop(at_once);
    });
    CHECK(done.moved == done.totals.begun);
    stores.stop();
    server.join();
    return done.totals.begun;
}

void a_stop_from_outside_ends_it(bool at_once) {
    TikvPhasePlan plan = plan_of(kNoCount);
    CHECK(begun_before_a_stop(plan, 1000, at_once) >= 1000);
    plan.paced = true;
    plan.schedule = pacing::Schedule(1'000'000'000'000, 1);  // the second operation is due after 1,000 s
    CHECK(begun_before_a_stop(plan, 1, at_once) == 1);
}

std::string by_name(const nullstore::FakeTikvStores& stores) {
    return "store.test:" + std::to_string(stores.ports()[0]);
}

/// A host's addresses are tried in turn, and its name is looked up again for each connection.
void all_addresses_of_a_name_are_tried() {
    nullstore::FakeTikvStores stores(1, row_of_two(), 400);
    std::thread server([&] { stores.run(); });
    const Outcomes done = run(plan_of(10'000), by_name(stores), [](TikvLoadGenerator&) {});
    CHECK(done.totals.begun == 10'000 && done.moved == 10'000);
    CHECK(stores.traffic_counters().connections > 10 && lookups.load() > 2);
    stores.stop();
    server.join();
}

/// Only connections that need a DNS lookup wait for it.
void a_slow_resolver_holds_no_thread_up() {
    nullstore::FakeTikvStores stores(1, row_of_two());
    std::thread server([&] { stores.run(); });
    const int before = lookups.load();
    names_are_slow = true;
    const Outcomes done = run(plan_of(kNoCount), by_name(stores), [&](TikvLoadGenerator& engine) {
        wait_until([&] { return lookups.load() != before; });
        engine.stop(true);
    });
    names_are_slow = false;
    CHECK(done.totals.begun > 0 && done.totals.errors == done.totals.begun);
    stores.stop();
    server.join();
}

/// Clients wait while the queue of samples is full. Counts can still be read, and a stop ends the wait.
void a_writer_that_stands_still_does_not_keep_the_run_from_ending() {
    nullstore::FakeTikvStores stores(1, row_of_two());
    std::thread server([&] { stores.run(); });
    LatencySampleQueue samples;
    while (!samples.is_full()) {
        samples.put(LatencySampleQueue::Block(1));
    }
    TikvPhasePlan plan = plan_of(kNoCount);
    plan.samples = &samples;
    const Outcomes done = run(plan, local(stores.ports()[0]), [&](TikvLoadGenerator& engine) {
        wait_until([&] { return samples.producer_wait_ns() != 0; });
        CHECK(engine.totals().recorded <= 24);
        engine.stop(false);
    });
    CHECK(done.moved == done.totals.begun);
    stores.stop();
    server.join();
}

}  // namespace

int main() {
    all_operations_are_done_once();
    given_operations_are_done_once(1);
    given_operations_are_done_once(3);
    for (const bool one_pc : {true, false}) {
        for (const bool async_commit : {true, false}) {
            all_transactions_are_done_once(one_pc, async_commit, 1);
            all_transactions_are_done_once(one_pc, async_commit, 10);
        }
    }
    a_pass_is_one_message_and_one_write();
    connections_are_made_before_the_start();
    connections_leave_room_for_other_files();
    each_thread_has_a_connection();
    batches_are_done_once(0);
    batches_are_done_once(8);
    connections_that_are_lost_lose_no_operation();
    a_lost_connection_is_no_question_for_pd();
    counts_of_stores_start_from_zero();
    a_stop_from_outside_ends_it(false);
    a_stop_from_outside_ends_it(true);
    all_addresses_of_a_name_are_tried();
    a_slow_resolver_holds_no_thread_up();
    a_writer_that_stands_still_does_not_keep_the_run_from_ending();
    std::puts("ok");
    return 0;
}
