// Measures the CPU time of a look-up in the map of Regions, for `bench_scale.py`.
//
//     lookups REGIONS GROUP
//
// Prints nanoseconds per look-up: the median of many blocks. Keys are random, so each look-up reads other memory, as in
// a run. GROUP keys are looked up at once. The time includes one read of each Region's context.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/rng.hpp"
#include "tikv/regions/region_map.hpp"

using namespace ycsbpy;

namespace {

constexpr std::uint64_t kLeast = 100'000'000'000'000;  // keys of one length
constexpr std::size_t kBlock = 1'024;
constexpr std::size_t kBlocks = 1'001;

std::string key_of(std::uint64_t part, std::uint64_t parts) {
    return "usertable:user" + std::to_string(kLeast + 9 * (kLeast / parts) * part);
}

double cpu_ns() {
    timespec cpu{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    return static_cast<double>(cpu.tv_sec) * 1e9 + static_cast<double>(cpu.tv_nsec);
}

}  // namespace

int main(int count, char** arguments) {
    if (count != 3) {
        return 2;
    }
    const std::uint64_t regions = std::strtoull(arguments[1], nullptr, 10);
    const std::size_t group = std::strtoull(arguments[2], nullptr, 10);  // a divisor of kBlock
    tikv::RegionMap map(20'000, 0);
    std::vector<tikv::RegionWithLeader> reported;
    for (std::uint64_t i = 0; i < regions; ++i) {
        const kvproto::Peer leader{1'000'000 + 3 * i, 1 + i % 100, kvproto::PeerRole::voter, false};
        reported.push_back(
            {{10 + i, i == 0 ? "" : key_of(i, regions), i + 1 == regions ? "" : key_of(i + 1, regions), {5, i + 2}, {}},
             leader});
    }
    map.update_regions(std::move(reported));
    std::vector<std::string> texts(kBlock);
    std::vector<std::string_view> keys(kBlock);
    std::vector<const tikv::CachedRegion*> holders(group);
    std::vector<double> costs;
    tikv::RegionCacheReader reader(map);
    SplitMix64 random_bits(7, kGoldenGamma);
    std::size_t seen = 0;
    for (std::size_t block = 0; block < kBlocks; ++block) {
        for (std::size_t i = 0; i != kBlock; ++i) {
            texts[i] = key_of(random_bits.next() % 1'000'000'007, 1'000'000'007);
            keys[i] = texts[i];
        }
        const double before = cpu_ns();
        for (std::size_t i = 0; i != kBlock; i += group) {
            reader.find(std::span(keys).subspan(i, group), holders);
            for (const tikv::CachedRegion* const region : holders) {
                seen += static_cast<unsigned char>(region->rpc_context().back());
            }
        }
        costs.push_back((cpu_ns() - before) / kBlock);
    }
    std::ranges::sort(costs);
    std::printf("%.1f\n", costs[kBlocks / 2]);
    return seen == 0 ? 1 : 0;
}
