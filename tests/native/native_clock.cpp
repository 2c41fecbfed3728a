// Tests the engine's timing with a virtual clock: when each operation is due, begins and ends, to the nanosecond.
//
// `expected` calculates the times independently of the engine.
#include "virtual_time.hpp"
// (must be included first, because it replaces the clock)

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <queue>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "check.hpp"
#include "common/recording/samples.hpp"
#include "slow_names.hpp"
#include "tikv/regions/backoff.hpp"
#include "tikv/worker/shared.hpp"
#include "tikv/worker/worker.hpp"

using namespace ycsbpy;
using namespace ycsbpy::engine;
using virtual_time::DeadPort;
using virtual_time::Directory;
using virtual_time::Stall;
using virtual_time::World;

namespace {

constexpr std::int64_t kUs = 1'000;
constexpr std::int64_t kMs = 1'000'000;
constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::int64_t kStart = World::kStart;

// ---- the plan

TikvPhasePlan plan_of(std::uint64_t clients, std::uint64_t count, std::uint64_t rate) {
    TikvPhasePlan plan;
    plan.clients = clients;
    plan.connections = 2;
    plan.max_operations = count;
    plan.origin_ns = kStart;
    plan.paced = rate != 0;
    plan.schedule = pacing::Schedule(kSecond, std::max<std::uint64_t>(rate, 1));
    plan.key_prefix = "usertable:";
    plan.key_end = "usertable;";
    return plan;
}

/// Reads and inserts, half each. All of them need one request.
WorkloadSpec workload() {
    WorkloadSpec spec;
    spec.seed = 7;
    spec.recordcount = spec.insertcount = 1000;
    spec.operationcount = 10'000;
    spec.proportions = {0.5, 0, 0.5, 0, 0, 0};
    spec.fieldlength = 10;
    spec.fieldnames = {"field0", "field1"};
    return spec;
}

/// The results of a run.
struct Ran {
    std::vector<Sample> samples;  ///< in the order of their intended starts, or of their starts
    HdrCounts service;
    HdrCounts response;
    std::uint64_t begun = 0;
    std::uint64_t dropped = 0;
    std::uint64_t recorded = 0;
    std::uint64_t errors = 0;
    std::int64_t worst_lag_ns = 0;
    std::int64_t ended_ns = 0;  ///< when the worker ended
    std::vector<ErrorReportEntry> error_rows;
    std::map<std::string, std::uint64_t> attempts;
    std::vector<LostStore> unresponsive_stores;
};

void put_in_order(std::vector<Sample>& samples) {
    std::ranges::sort(samples, {}, [](const Sample& one) {
        return std::tuple(one.intended, one.start, one.end, one.kind, one.outcome);
    });
}

Ran run_with(World& world, TikvPhasePlan plan, Directory directory, const WorkloadSpec& spec = workload()) {
    LatencySampleQueue queue;
    queue.close();  // it is read after the run, so it must not block
    plan.samples = &queue;
    SharedEngineState shared(plan);
    const OperationSource source(spec);
    Worker worker(shared, 0, source, plan.clients, plan.connections);
    world.run(shared, worker, std::move(directory));
    Ran ran;
    ran.ended_ns = world.now_ns();
    ran.begun = worker.started_operation_count();
    ran.dropped = worker.dropped_operation_count();
    ran.errors = worker.errors().total();
    ran.error_rows = worker.errors().rows();
    ran.attempts = worker.failed_attempts().counts();
    ran.worst_lag_ns = worker.max_schedule_lag_ns();
    ran.unresponsive_stores = worker.store_health().unresponsive_stores(ran.ended_ns);
    ran.recorded = worker.recorder().operation_count();
    worker.recorder().flush_samples();
    for (const LatencySampleQueue::Block& block : queue.take(0)) {
        ran.samples.insert(ran.samples.end(), block.begin(), block.end());
    }
    for (Sample& sample : ran.samples) {
        sample.intended = plan.paced ? sample.intended : 0;
    }
    put_in_order(ran.samples);
    for (std::size_t kind = 0; kind < worker.recorder().operation_kind_count(); ++kind) {
        for (std::size_t outcome = 0; outcome < kOutcomeCount; ++outcome) {
            for (const bool response : {false, true}) {
                if (const auto counts = worker.recorder().take_histogram(kind, outcome, response)) {
                    (response ? ran.response : ran.service).add(*counts);
                }
            }
        }
    }
    return ran;
}

/// There is one Region. At first, its leader is at the first of these ports. After each question to PD it is at the
/// next one, and finally always at the last one.
Ran run(World& world, const TikvPhasePlan& plan, std::vector<std::uint16_t> ports = {},
        const WorkloadSpec& spec = workload()) {
    if (ports.empty()) {
        ports.push_back(world.port());
    }
    std::size_t next = 0;
    const auto directory = [&](SharedEngineState& shared, const PdQueryBatch&) {
        tell(shared.regions, local(ports[next]));
        next = std::min(next + 1, ports.size() - 1);
    };
    return run_with(world, plan, directory, spec);
}

// ---- the expected times

/// The first free client takes the next operation, and begins it when it is due or as soon as possible after that.
std::vector<Sample> expected(const TikvPhasePlan& plan, const Stall& stall = {}, std::int64_t delay_ns = 0) {
    std::vector<Sample> all;
    pacing::Schedule schedule = plan.schedule;
    std::int64_t late_start = 0;
    std::priority_queue<std::int64_t, std::vector<std::int64_t>, std::greater<>> free;
    for (std::uint64_t i = 0; i < plan.clients; ++i) {
        free.push(kStart);
    }
    for (std::uint64_t n = 0; n < plan.max_operations; ++n) {
        Sample sample;
        if (plan.paced) {
            sample.intended = kStart + schedule.due_ns(n);
        }
        sample.start = std::max(sample.intended, free.top());
        if (plan.paced && plan.catch_up != pacing::CatchUp::burst && sample.start - sample.intended > 10 * kMs) {
            if (plan.catch_up == pacing::CatchUp::none) {
                continue;
            }
            const std::int64_t gap = schedule.due_ns(n) - schedule.due_ns(n - 1);
            late_start = std::max(sample.start - 10 * kMs, late_start + gap / 2);
            sample.start = std::max(sample.start, late_start);
        }
        free.pop();
        if (plan.deadline_ns >= 0 && sample.start >= plan.deadline_ns) {
            break;
        }
        const std::int64_t answered = stall.after(stall.after(sample.start) + delay_ns);
        sample.end = std::min(answered, sample.start + plan.timeout_ns);
        free.push(sample.end);
        all.push_back(sample);
    }
    return all;
}

/// Check the operations and the reported figures of a run.
void check_run(const Ran& ran, const TikvPhasePlan& plan, std::vector<Sample> wanted) {
    put_in_order(wanted);
    CHECK(ran.samples.size() == wanted.size());
    std::uint64_t late = 0;
    std::int64_t worst_lag_ns = 0;
    for (std::size_t i = 0; i < wanted.size(); ++i) {
        const Sample& sample = ran.samples[i];
        CHECK(sample.intended == wanted[i].intended);
        CHECK(sample.start == wanted[i].start);
        CHECK(sample.end == wanted[i].end);
        const bool timed_out = sample.end == sample.start + plan.timeout_ns;
        const Outcome lost = sample.kind == static_cast<int>(OpKind::insert) ? Outcome::unknown : Outcome::failed;
        CHECK(sample.outcome == static_cast<int>(timed_out ? lost : Outcome::ok));
        late += timed_out ? 1 : 0;
        worst_lag_ns = std::max(worst_lag_ns, plan.paced ? sample.start - sample.intended : 0);
    }
    CHECK(ran.begun == wanted.size() && ran.recorded == wanted.size() && ran.service.total_count() == wanted.size());
    CHECK(ran.response.total_count() == (plan.paced ? wanted.size() + ran.dropped : 0));
    CHECK(ran.errors == late);
    CHECK(ran.worst_lag_ns == worst_lag_ns);
    for (const ErrorReportEntry& row : ran.error_rows) {
        CHECK(row.name == "timeout");
    }
}

bool is_about(std::uint64_t counted, double wanted) {
    return std::abs(static_cast<double>(counted) - wanted) <= 0.02 * wanted;
}

// ---- tests

void the_schedule_is_kept_to_the_nanosecond() {
    for (const std::uint64_t clients : {1, 7}) {
        for (const std::uint64_t rate : {1, 3, 1000, 7000, 100'000}) {
            World world;
            const TikvPhasePlan plan = plan_of(clients, std::min<std::uint64_t>(rate * 10, 5000), rate);
            const Ran ran = run(world, plan);
            check_run(ran, plan, expected(plan));
            CHECK(ran.worst_lag_ns == 0 && ran.response.max() == 0);
            CHECK(ran.ended_ns == ran.samples.back().intended);
        }
    }
}

/// Operations 2, 5, 8, … of 100 are due at the same times as if one engine ran all of them.
void a_shard_keeps_the_schedule_of_the_whole() {
    World world;
    TikvPhasePlan plan = plan_of(4, 100, 1000);
    plan.shard = 2;
    plan.shards = 3;
    const Ran ran = run(world, plan);
    CHECK(ran.samples.size() == 33 && ran.worst_lag_ns == 0);
    for (std::int64_t n = 0; n < 33; ++n) {
        CHECK(ran.samples[static_cast<std::size_t>(n)].intended == kStart + (2 + 3 * n) * kMs);
    }
}

void stages_and_random_arrivals_are_kept_to_the_nanosecond() {
    for (const std::uint64_t clients : {1, 7}) {
        for (const bool random : {false, true}) {
            World world;
            TikvPhasePlan plan = plan_of(clients, 0, 1000);
            plan.schedule = pacing::Schedule(std::vector<pacing::RateStage>{{1, 0, 1000}, {2, 0, 0}, {1, 500, 500}});
            if (random) {
                plan.schedule.use_poisson_arrivals(7);
            }
            plan.max_operations = pacing::Schedule(plan.schedule).count_operations_due_before(4 * kSecond);
            CHECK(random ? plan.max_operations > 900 && plan.max_operations < 1100 : plan.max_operations == 1000);
            const Ran ran = run(world, plan);
            check_run(ran, plan, expected(plan));
            CHECK(ran.worst_lag_ns == 0 && ran.ended_ns == ran.samples.back().intended);
        }
    }
}

/// After a stall of 2 s, operations follow at twice the planned rate: 2 s later, none is late any more.
void late_operations_can_be_paced(std::uint64_t clients) {
    const Stall stall{kStart + 1 * kSecond, kStart + 3 * kSecond};
    World world(stall);
    TikvPhasePlan plan = plan_of(clients, 6000, 1000);
    plan.catch_up = pacing::CatchUp::paced;
    const Ran ran = run(world, plan);
    check_run(ran, plan, expected(plan, stall));
    const auto begun_before = [&ran](std::int64_t at) {
        return std::ranges::count_if(ran.samples, [at](const Sample& sample) { return sample.start < at; });
    };
    CHECK(is_about(static_cast<std::uint64_t>(begun_before(stall.to + kSecond) - begun_before(stall.to + 1)), 2000));
    CHECK(is_about(static_cast<std::uint64_t>(begun_before(kStart + 5 * kSecond)), 5000));
    CHECK(ran.dropped == 0 && ran.ended_ns == kStart + 5999 * kMs);
}

/// Operations that are more than 10 ms late after a stall are not sent, and their waiting is counted.
void late_operations_can_be_dropped(std::uint64_t clients) {
    const Stall stall{kStart + 1 * kSecond, kStart + 3 * kSecond};
    World world(stall);
    TikvPhasePlan plan = plan_of(clients, 6000, 1000);
    plan.catch_up = pacing::CatchUp::none;
    const Ran ran = run(world, plan);
    check_run(ran, plan, expected(plan, stall));
    CHECK(ran.dropped == 2000 - clients - 10 && ran.begun == 6000 - ran.dropped);
    CHECK(is_about(ran.response.value_at_percentile(95), 1.7 * kSecond));
}

/// Nobody can read the counts during a pass, so a pass must end also if more operations are late than can be dropped.
void a_client_drops_a_limited_number_at_a_time() {
    World world(Stall{kStart + 1 * kMs, kStart + 1 * kSecond});
    TikvPhasePlan plan = plan_of(1, 100'000, 100'000);
    plan.catch_up = pacing::CatchUp::none;
    const Ran ran = run(world, plan);
    CHECK(ran.begun + ran.dropped == 100'000);
    const auto is_late = [](const Sample& sample) { return sample.start - sample.intended > 10 * kMs; };
    CHECK(std::ranges::count_if(ran.samples, is_late) == 9);
}

/// 1,000 operations per second for 10 s, with a store that does not respond for 2 s. Operations that were due in this
/// time waited up to 2 s.
void waiting_counts_one_stall(std::uint64_t clients) {
    const Stall stall{kStart + 4 * kSecond, kStart + 6 * kSecond};
    World world(stall);
    const TikvPhasePlan plan = plan_of(clients, 10'000, 1000);
    const Ran ran = run(world, plan);
    for (std::int64_t n = 0; n < 10'000; ++n) {
        CHECK(ran.samples[static_cast<std::size_t>(n)].intended == kStart + n * kMs);
    }
    check_run(ran, plan, expected(plan, stall));
    CHECK(is_about(ran.response.value_at_percentile(90), 1.0 * kSecond));
    CHECK(is_about(ran.response.value_at_percentile(99), 1.9 * kSecond));
    CHECK(ran.response.max() == 2 * kSecond);
    // What leaves the waiting out sees nothing but an operation of each client that took long.
    CHECK(ran.service.value_at_percentile(50) == 0 && ran.service.value_at_percentile(99) == 0);
    CHECK(ran.service.max() == 2 * kSecond);
    CHECK(ran.ended_ns == kStart + 9'999 * kMs);
}

/// The target is 1,000 operations per second, but the client can do only 500. Each operation waits a millisecond longer
/// than the one before.
void too_few_clients_for_the_rate_show_as_waiting() {
    World world({}, {2 * kMs, 0, 0, 0});
    TikvPhasePlan plan = plan_of(1, 100'000, 1000);
    plan.deadline_ns = kStart + 10 * kSecond;
    const Ran ran = run(world, plan);
    check_run(ran, plan, expected(plan, {}, 2 * kMs));
    CHECK(ran.begun == 5000);
    CHECK(ran.response.max() == 5'001 * kMs && ran.service.max() == 2 * kMs);
}

void without_a_target_clients_go_on_at_once() {
    const Stall stall{kStart + 300 * kMs, kStart + 2300 * kMs};
    World world(stall, {250 * kUs, 0, 0, 0});
    TikvPhasePlan plan = plan_of(8, 100'000, 0);
    plan.deadline_ns = kStart + 2800 * kMs;
    const Ran ran = run(world, plan);
    check_run(ran, plan, expected(plan, stall, 250 * kUs));
    CHECK(ran.begun == 8 * (1200 + 2000));
    CHECK(ran.ended_ns == plan.deadline_ns);
}

void a_timeout_is_at_its_time() {
    const Stall stall{kStart + 1 * kSecond, kStart + 3 * kSecond};
    World world(stall);
    TikvPhasePlan plan = plan_of(16, 4000, 1000);
    plan.timeout_ns = 300 * kMs + 1;
    const Ran ran = run(world, plan);
    check_run(ran, plan, expected(plan, stall));
    CHECK(ran.errors == 16 * 6);  // each client six times, and the seventh is answered after the stall
    CHECK(ran.service.max() == static_cast<std::uint64_t>(plan.timeout_ns));
    std::uint64_t unknown = 0;
    for (const ErrorReportEntry& row : ran.error_rows) {
        unknown += row.outcome == static_cast<int>(Outcome::unknown) ? row.count : 0;
    }
    CHECK(unknown > 0 && unknown < ran.errors);
}

/// The pauses between the attempts of an operation that fails this often, with the jitter of the first worker.
std::int64_t pauses_ns(std::uint32_t attempts) {
    SplitMix64 chance(mix64(1), kGoldenGamma);
    std::int64_t all = 0;
    for (std::uint32_t number = 1; number <= attempts; ++number) {
        all += tikv::pause_ns(tikv::BackoffKind::region, number, chance.next());
    }
    return all;
}

void attempts_come_after_their_pauses() {
    for (const std::uint32_t failing : {1U, 2U, 6U, 12U}) {
        const DeadPort dead;
        World world;
        std::vector<std::uint16_t> ports(failing, dead.port());
        ports.push_back(world.port());
        const Ran ran = run(world, plan_of(1, 1, 0), ports);
        CHECK(ran.samples.size() == 1 && ran.errors == 0);
        CHECK(ran.attempts.size() == 1);
        const auto failed = static_cast<std::uint32_t>(ran.attempts.at("store_unreachable"));
        CHECK(failed >= std::min(failing, 3U));  // the engine asks PD in the meantime
        CHECK(ran.samples[0].outcome == static_cast<int>(Outcome::ok));
        CHECK(ran.samples[0].start == kStart);
        CHECK(ran.samples[0].end == kStart + pauses_ns(failed));
        CHECK(ran.ended_ns == ran.samples[0].end);
    }
}

void attempts_end_with_the_time_of_the_operation() {
    const DeadPort dead;
    World world;
    TikvPhasePlan plan = plan_of(1, 1, 0);
    plan.timeout_ns = 1 * kSecond + 1;
    const Ran ran = run(world, plan, {dead.port()});
    std::uint32_t attempts = 1;  // as many as fit
    while (pauses_ns(attempts) < plan.timeout_ns) {
        ++attempts;
    }
    CHECK(ran.samples.size() == 1 && ran.error_rows.size() == 1 && ran.error_rows[0].name == "store_unreachable");
    CHECK(ran.attempts == std::map<std::string, std::uint64_t>{{"store_unreachable", attempts}});
    CHECK(ran.samples[0].outcome == static_cast<int>(Outcome::failed));  // nothing was sent
    CHECK(ran.samples[0].end == kStart + plan.timeout_ns);
    CHECK(ran.unresponsive_stores.size() == 1 && ran.unresponsive_stores[0].id == 3 &&
          ran.unresponsive_stores[0].since_ns == kStart);
    CHECK(ran.unresponsive_stores[0].address == "127.0.0.1:" + std::to_string(dead.port()) &&
          ran.unresponsive_stores[0].operations >= 1);
}

/// A store that does not respond is reported as lost since then, until it responds again.
void a_store_that_does_not_answer_is_lost() {
    const Stall stall{kStart + 1 * kSecond, kStart + 3 * kSecond};
    for (const std::int64_t limit_ns : {2800 * kMs, 5000 * kMs}) {
        World world(stall);
        TikvPhasePlan plan = plan_of(16, kNoCount, 1000);
        plan.timeout_ns = 300 * kMs;
        plan.deadline_ns = kStart + limit_ns;
        const Ran ran = run(world, plan);
        if (plan.deadline_ns > stall.to) {
            CHECK(ran.unresponsive_stores.empty());
            continue;
        }
        CHECK(ran.unresponsive_stores.size() == 1 && ran.unresponsive_stores[0].operations == 16 * 6);
        CHECK(ran.unresponsive_stores[0].since_ns >= stall.from &&
              ran.unresponsive_stores[0].since_ns <= stall.from + 250 * kMs);
    }
}

void the_time_limit_ends_the_run_at_its_time() {
    for (const std::int64_t limit_ns : {3500 * kMs, 3499 * kMs + 500 * kUs + 1}) {
        World world;
        TikvPhasePlan plan = plan_of(8, kNoCount, 1000);
        plan.deadline_ns = kStart + limit_ns;
        const Ran ran = run(world, plan);
        check_run(ran, plan, expected(plan));
        CHECK(ran.begun == 3500);
        CHECK(ran.ended_ns == plan.deadline_ns);
    }
}

/// At the time limit, running operations are completed, and no new ones begin.
void operations_under_way_outlive_the_time_limit() {
    const Stall stall{kStart + 3 * kSecond, kStart + 5 * kSecond};
    World world(stall);
    TikvPhasePlan plan = plan_of(4, kNoCount, 1000);
    plan.deadline_ns = kStart + 3500 * kMs;
    const Ran ran = run(world, plan);
    check_run(ran, plan, expected(plan, stall));
    CHECK(ran.begun == 3004);
    CHECK(ran.ended_ns == stall.to);
}

/// A store does not respond for 8 s, as if its process was stopped. The engine detects this, sends nothing more to it,
/// and continues as soon as the store responds.
void a_store_that_stands_still_is_left_alone() {
    const Stall stall{kStart + 2 * kSecond, kStart + 10 * kSecond};
    World world(stall);
    TikvPhasePlan plan = plan_of(16, 14'000, 1000);
    const Ran ran = run(world, plan);
    std::uint64_t unknown = 0;
    for (const Sample& sample : ran.samples) {
        const auto outcome = static_cast<Outcome>(sample.outcome);
        unknown += outcome == Outcome::unknown ? 1 : 0;
        if (outcome == Outcome::unknown) {  // a write that had been sent
            CHECK(sample.start <= stall.from + 16 * kMs && sample.end <= stall.from + 5 * kSecond);
        } else {
            CHECK(outcome == Outcome::ok && sample.end <= std::max(sample.start, stall.to) + 1 * kSecond);
        }
    }
    CHECK(unknown > 0 && unknown < 16 && ran.errors == unknown);
    CHECK(ran.samples.size() == 14'000 && ran.samples.back().end == ran.samples.back().intended);
    CHECK(ran.unresponsive_stores.empty());
}

/// Only a part of a write was sent before the store stopped responding. So it was not applied, and is sent again.
void a_write_of_which_a_part_was_sent_is_sent_again() {
    const Stall stall{kStart + kSecond / 2, kStart + 10 * kSecond};
    World world(stall);
    WorkloadSpec spec = workload();
    spec.proportions = {0, 0, 1, 0, 0, 0};
    spec.fieldlength = 48U << 20;
    spec.fieldnames = {"field0"};
    TikvPhasePlan plan = plan_of(1, 2, 1);
    plan.connections = 1;
    const Ran ran = run(world, plan, {}, spec);
    CHECK(ran.samples.size() == 2 && ran.errors == 0);
    CHECK(ran.attempts.contains("connection_lost"));
    CHECK(ran.ended_ns >= stall.to && ran.ended_ns < stall.to + kSecond);
}

/// The kernel accepts connections for a stopped process. No command is sent there, so all can be sent to the Region's
/// next leader.
void nothing_is_sent_to_a_store_that_says_nothing() {
    const DeadPort stopped(true);
    World world;
    const TikvPhasePlan plan = plan_of(16, 1000, 0);
    const Ran ran = run(world, plan, {stopped.port(), world.port()});
    CHECK(ran.samples.size() == 1000 && ran.errors == 0);
    CHECK(ran.attempts == std::map<std::string, std::uint64_t>{{"store_unreachable", 16}});
    CHECK(ran.ended_ns > kStart + 5 * kSecond && ran.ended_ns < kStart + 6 * kSecond);
}

/// There are more clients than operations in the remaining time. A client that is free after the time limit does not
/// begin an operation that is due later.
void clients_that_end_after_the_time_limit_take_nothing_more() {
    const Stall stall{kStart + 2 * kSecond, kStart + 4 * kSecond};
    World world(stall);
    TikvPhasePlan plan = plan_of(100, kNoCount, 20);
    plan.deadline_ns = kStart + 3 * kSecond;
    const Ran ran = run(world, plan);
    check_run(ran, plan, expected(plan, stall));
    CHECK(ran.begun == 60);
    CHECK(ran.ended_ns == stall.to);
}

// ---- several Regions and stores

/// A store that leads Regions.
struct Leader {
    std::uint64_t store_id;
    std::string address;
};

/// There are ten Regions, one for each first digit of the records' keys. Like PD, tell the leaders of those that were
/// asked about.
template <class LeaderOf>
void tell_some(SharedEngineState& shared, const PdQueryBatch& wanted, LeaderOf&& leader_of) {
    const auto bound = [](std::uint64_t digit) {
        return digit == 0 || digit == 10 ? std::string() : "usertable:user" + std::to_string(digit);
    };
    for (std::uint64_t digit = 0; digit != 10; ++digit) {
        const std::string start = bound(digit);
        const std::string end = bound(digit + 1);
        if (std::ranges::any_of(wanted.ranges, [&](const tikv::KeyRange& range) {
                return (range.end.empty() || start < range.end) && (end.empty() || range.start < end);
            })) {
            const Leader leader = leader_of(digit);
            const kvproto::Peer peer{2, leader.store_id, kvproto::PeerRole::voter, false};
            shared.regions.update_regions({{{digit + 1, start, end, {1, 1}, {peer}}, peer}});
            shared.regions.set_store_address(leader.store_id, leader.address);
        }
    }
}

/// A store answers PINGs, but no requests, as if its disk hung. Its requests are sent to other stores soon after PD
/// knows that these lead the Regions. The other Regions are not discovered one by one.
void a_store_that_answers_only_pings_is_left(std::uint64_t clients) {
    World world;
    const std::string hung = local(world.add_store({3600 * kSecond, 0, 0, 0}));
    const std::int64_t moved_ns = kStart + 10 * kSecond;
    const Ran ran =
        run_with(world, plan_of(clients, 1000, 0), [&](SharedEngineState& shared, const PdQueryBatch& wanted) {
            const bool has_moved = world.now_ns() >= moved_ns;
            tell_some(shared, wanted,
                      [&](auto) { return has_moved ? Leader{4, local(world.port())} : Leader{3, hung}; });
        });
    CHECK(ran.samples.size() == 1000 && ran.ended_ns >= moved_ns && ran.ended_ns < moved_ns + 3 * kSecond);
    CHECK(ran.errors <= 2 * clients);
    for (const ErrorReportEntry& row : ran.error_rows) {  // writes that had been sent
        CHECK(row.name == "store_silent" && row.outcome == static_cast<int>(Outcome::unknown));
    }
}

/// After PD has told a Region, and before the waiting clients learn of that, another client may forget the Region. They
/// then ask again, and do not report that PD knows no leader.
void a_forgotten_region_is_no_failed_attempt() {
    World world;
    int pd_queries = 0;
    const Ran ran = run_with(world, plan_of(4, 20, 0), [&](SharedEngineState& shared, const PdQueryBatch&) {
        tell(shared.regions, local(world.port()));
        if (++pd_queries <= 2) {  // the first one comes before the clients start
            const std::string key = "usertable:user1";
            CHECK(shared.regions.evict_region(key, shared.regions.latest_snapshot().first->find(key)->revision));
        }
    });
    CHECK(pd_queries == 3 && ran.samples.size() == 20 && ran.errors == 0 && ran.attempts.empty());
}

/// A store takes longer than a second for each request. It answers PINGs, so it is not reported as lost, and PD is not
/// asked for all of its Regions.
void a_slow_store_is_not_lost() {
    World world({}, {2100 * kMs, 0, 0, 0});
    TikvPhasePlan plan = plan_of(2, 2, 1);
    plan.schedule = pacing::Schedule(1200 * kMs, 1);
    const Ran ran = run_with(world, plan, [&](SharedEngineState& shared, const PdQueryBatch& wanted) {
        CHECK(wanted.stores.empty());
        tell(shared.regions, local(world.port()));
    });
    CHECK(ran.ended_ns == kStart + 3300 * kMs &&
          ran.unresponsive_stores.empty());  // between the PING and the next check
}

/// The Regions of a slow store get new leaders. The store still answers the writes that it has received.
void writes_to_a_slow_store_are_waited_for() {
    World world;
    const std::string slow = local(world.add_store({2 * kSecond, 0, 0, 0}));
    WorkloadSpec spec = workload();
    spec.proportions = {0, 0, 1, 0, 0, 0};
    const auto directory = [&](SharedEngineState& shared, const PdQueryBatch& wanted) {
        const bool has_moved = world.now_ns() >= kStart + 5 * kSecond;
        tell_some(shared, wanted, [&](auto) { return has_moved ? Leader{4, local(world.port())} : Leader{3, slow}; });
    };
    const Ran ran = run_with(world, plan_of(16, 100, 0), directory, spec);
    CHECK(ran.samples.size() == 100 && ran.errors == 0 && ran.attempts.empty());
}

/// Commands wait for a store that accepts connections, but says nothing. When another store leads their Regions, they
/// are sent there, also writes, because nothing was sent before.
void commands_that_were_held_back_go_to_the_new_leader() {
    const DeadPort stopped(true);
    World world;
    const Ran ran = run_with(world, plan_of(16, 1000, 0), [&](SharedEngineState& shared, const PdQueryBatch& wanted) {
        const bool has_moved = world.now_ns() != kStart;
        tell_some(shared, wanted,
                  [&](auto) { return has_moved ? Leader{4, local(world.port())} : Leader{3, local(stopped.port())}; });
    });
    CHECK(ran.samples.size() == 1000 && ran.errors == 0);
    CHECK(ran.attempts.size() == 1 && ran.attempts.at("store_silent") == 16);
    CHECK(ran.ended_ns < kStart + 2 * kSecond);
}

/// A store fails, and loses its Regions to another one. It is lost only until it is back at another address, or was
/// removed from the cluster, although no operation needs it any more.
void a_store_without_regions_can_be_found_again(bool is_removed) {
    const DeadPort dead;
    World world;
    const std::string other_address = is_removed ? "" : local(world.add_store({}));
    const Ran ran = run_with(world, plan_of(4, 5000, 1000), [&](SharedEngineState& shared, const PdQueryBatch& wanted) {
        const bool has_moved = world.now_ns() >= kStart + 2 * kSecond;
        tell_some(shared, wanted,
                  [&](auto) { return has_moved ? Leader{4, local(world.port())} : Leader{3, local(dead.port())}; });
        if (has_moved && std::ranges::count(wanted.stores, 3U) != 0) {
            shared.regions.set_store_address(3, other_address);
        }
    });
    CHECK(ran.samples.size() == 5000 && ran.errors == 0);
    CHECK(ran.unresponsive_stores.empty());
}

/// A connection was lost, and no operation has needed the store since.
void a_store_is_tried_again_while_it_is_reported_as_lost() {
    StoreHealthTracker stores;
    stores.record_lost_connection(3, "127.0.0.1:1", kStart, 1);
    CHECK(stores.unresponsive_stores(kStart + kSecond - 1).empty() &&
          stores.stores_to_reconnect(kStart + kSecond - 1).empty());
    CHECK(stores.unresponsive_stores(kStart + kSecond).size() == 1 &&
          stores.stores_to_reconnect(kStart + kSecond).size() == 1);
}

std::string by_name(const World& world) {
    return "store.test:" + std::to_string(world.port());
}

/// Operations on other stores neither wait nor fail.
void a_slow_name_delays_only_its_store() {
    World world;
    names_are_slow = true;
    TikvPhasePlan plan = plan_of(16, 500, 0);
    plan.timeout_ns = 300 * kMs;
    const Ran ran = run_with(world, plan, [&](SharedEngineState& shared, const PdQueryBatch& wanted) {
        tell_some(shared, wanted, [&](std::uint64_t digit) {
            return digit < 5 ? Leader{3, by_name(world)} : Leader{4, local(world.port())};
        });
    });
    names_are_slow = false;
    CHECK(ran.samples.size() == 500 && ran.errors > 100 && ran.errors < 400);
    for (const Sample& sample : ran.samples) {
        const bool is_ok = sample.outcome == static_cast<int>(Outcome::ok);
        CHECK(is_ok || sample.outcome == static_cast<int>(Outcome::failed));
        CHECK(sample.end == sample.start + (is_ok ? 0 : plan.timeout_ns));
    }
}

/// Writes whose time has ended during a DNS lookup have failed, and are not sent after it.
void nothing_is_sent_after_its_time() {
    World world;
    names_are_slow = true;
    TikvPhasePlan plan = plan_of(16, 1000, 0);
    plan.connections = 1;  // the clock does not stand still during a later lookup
    plan.timeout_ns = 300 * kMs;
    const Ran ran = run_with(world, plan, [&](SharedEngineState& shared, const PdQueryBatch&) {
        tell(shared.regions, by_name(world));
        if (world.now_ns() >= kStart + 2 * kSecond && names_are_slow.exchange(false)) {
            const auto lookup = shared.resolver.look_up(by_name(world), std::make_shared<const loop::Waker>());
            for (std::vector<loop::Endpoint> found;
                 !lookup->try_get_endpoints(found);) {  // the clock stands still meanwhile
                std::this_thread::yield();
            }
        }
    });
    CHECK(ran.samples.size() == 1000 && ran.errors >= 16 && ran.errors < 200);
    for (const ErrorReportEntry& row : ran.error_rows) {
        CHECK(row.outcome == static_cast<int>(Outcome::failed));
    }
    CHECK(world.requests() == 1000 - ran.errors);
}

}  // namespace

int main() {
    the_schedule_is_kept_to_the_nanosecond();
    a_shard_keeps_the_schedule_of_the_whole();
    stages_and_random_arrivals_are_kept_to_the_nanosecond();
    for (const std::uint64_t clients : {1, 16}) {
        late_operations_can_be_paced(clients);
        late_operations_can_be_dropped(clients);
        waiting_counts_one_stall(clients);
    }
    a_client_drops_a_limited_number_at_a_time();
    too_few_clients_for_the_rate_show_as_waiting();
    without_a_target_clients_go_on_at_once();
    a_timeout_is_at_its_time();
    attempts_come_after_their_pauses();
    attempts_end_with_the_time_of_the_operation();
    a_store_that_does_not_answer_is_lost();
    the_time_limit_ends_the_run_at_its_time();
    operations_under_way_outlive_the_time_limit();
    a_store_that_stands_still_is_left_alone();
    a_write_of_which_a_part_was_sent_is_sent_again();
    nothing_is_sent_to_a_store_that_says_nothing();
    clients_that_end_after_the_time_limit_take_nothing_more();
    a_store_that_answers_only_pings_is_left(1);
    a_store_that_answers_only_pings_is_left(16);
    a_forgotten_region_is_no_failed_attempt();
    a_slow_store_is_not_lost();
    writes_to_a_slow_store_are_waited_for();
    commands_that_were_held_back_go_to_the_new_leader();
    a_store_without_regions_can_be_found_again(false);
    a_store_without_regions_can_be_found_again(true);
    a_store_is_tried_again_while_it_is_reported_as_lost();
    a_slow_name_delays_only_its_store();
    nothing_is_sent_after_its_time();
    std::puts("ok");
    return 0;
}
