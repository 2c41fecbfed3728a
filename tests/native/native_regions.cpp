// Tests the map of Regions against a simple model, and with threads that read while others write.
#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "check.hpp"
#include "common/generators/rng.hpp"
#include "tikv/kvproto/context.hpp"
#include "tikv/regions/memcomparable.hpp"
#include "tikv/regions/region_map.hpp"

using namespace ycsbpy;
using tikv::RegionCacheReader;
using tikv::RegionMap;
using tikv::RegionWithLeader;

namespace {

RegionWithLeader region(std::uint64_t id, std::string_view start, std::string_view end, std::uint64_t version,
                        std::uint64_t conf_ver = 1, std::uint64_t store_id = 1) {
    return {{id, std::string(start), std::string(end), {conf_ver, version}, {}}, {id * 10, store_id, {}, false}};
}

std::uint64_t holder(const RegionMap& map, std::string_view key) {
    RegionCacheReader reader(map);
    const tikv::CachedRegion* const known = reader.find(key);
    return known == nullptr ? 0 : known->id;
}

std::uint64_t revision(const RegionMap& map, std::string_view key) {
    return RegionCacheReader(map).find(key)->revision;
}

void what_is_newer_stays() {
    RegionMap map(30000, 0);
    CHECK(holder(map, "a") == 0);
    CHECK(!map.update_regions({{region(1, "", "", 1).region, {}}}));  // there is no leader
    CHECK(map.update_regions({region(1, "", "", 1)}));
    CHECK(!map.update_regions({region(1, "", "", 1)}));  // no news
    CHECK(holder(map, "") == 1 && holder(map, "zzz") == 1);
    CHECK(map.update_regions({region(2, "", "m", 2)}));  // a split: the rest is not known
    CHECK(holder(map, "a") == 2 && holder(map, "m") == 0);
    CHECK((map.latest_snapshot().first->uncached_range_around("x") == tikv::KeyRange{"m", ""}));
    CHECK(map.update_regions({region(1, "m", "", 2)}));
    CHECK(holder(map, "l") == 2 && holder(map, "m") == 1);
    CHECK(!map.update_regions({region(1, "", "", 1)}));      // from before the split
    CHECK(!map.update_regions({region(1, "m", "", 2, 0)}));  // from before a change of peers
    CHECK(map.update_regions({region(3, "c", "d", 9), region(4, "b", "e", 3)}) && holder(map, "c") == 3 &&
          holder(map, "b") == 0);
}

void a_change_is_for_what_was_known() {
    RegionMap map(30000, 0);
    map.update_regions({region(1, "", "m", 1), region(2, "m", "", 1)});
    const std::uint64_t before = revision(map, "x");
    CHECK(map.set_leader("x", before, {21, 7, {}, false}));
    CHECK(RegionCacheReader(map).find("x")->store_id == 7 && RegionCacheReader(map).find("a")->store_id == 1);
    CHECK(!map.set_leader("x", before, {22, 8, {}, false}) && !map.evict_region("x", before));
    CHECK(holder(map, "x") == 2);
    CHECK((map.latest_snapshot().first->ranges_led_by(7) == std::vector<tikv::KeyRange>{{"m", ""}}));
    CHECK(map.evict_region("x", revision(map, "x")) && holder(map, "x") == 0 && holder(map, "a") == 1);
    CHECK(map.evict_region("a", revision(map, "a")) && holder(map, "a") == 0);
    RegionCacheReader reader(map);
    map.set_store_address(1, "127.0.0.1:20160");
    CHECK(reader.find("a") == nullptr && *reader.address(1) == "127.0.0.1:20160");
    map.set_store_address(1, "");
    CHECK(reader.find("a") == nullptr && reader.address(1) == nullptr);
}

/// The Regions of a store are spread over the map. The cost of an answer from PD depends only on what is new in it.
void only_news_is_copied() {
    constexpr std::uint64_t kRegions = 10'000;
    const auto reported = [](std::uint64_t i, std::uint64_t version) {
        return region(1 + i, i == 0 ? "" : std::to_string(kRegions + i),
                      i + 1 == kRegions ? "" : std::to_string(kRegions + i + 1), version);
    };
    RegionMap map(30000, 0);
    std::vector<RegionWithLeader> all;
    for (std::uint64_t i = 0; i < kRegions; ++i) {
        all.push_back(reported(i, 1));
    }
    map.update_regions(all);
    const auto before = map.latest_snapshot();
    CHECK(!map.update_regions(all) && map.latest_snapshot() == before);
    all.front() = reported(0, 2);
    all.back() = reported(kRegions - 1, 2);
    CHECK(map.update_regions(all));
    const auto after = map.latest_snapshot().first;
    const auto& old = before.first->search_tree_leaves();
    const auto copied = std::ranges::count_if(
        after->search_tree_leaves(), [&](const auto& leaf) { return std::ranges::find(old, leaf) == old.end(); });
    CHECK(copied == 2 && RegionCacheReader(map).find("0")->version == 2 &&
          RegionCacheReader(map).find("x")->version == 2);
}

/// With API V2, Regions have encoded keys. A Region with invalid keys is ignored.
void keys_of_a_keyspace_are_decoded() {
    RegionMap map(30000, 2, 7);
    const std::string start = tikv::encode_memcomparable("r...m");
    CHECK(map.update_regions({region(1, start, "", 2)}));
    CHECK(holder(map, "r...l") == 0 && holder(map, "r...m") == 1);
    CHECK(!map.update_regions({region(2, "r...a", start, 3)}));
    CHECK(holder(map, "r...b") == 0);
    CHECK(RegionCacheReader(map).find("r...m")->rpc_context().ends_with("\xa8\x01\x02\x80\x02\x07"));
}

/// A context is stored next to the Region if it is short, and with the keys if its numbers are large.
void contexts_of_any_size_are_kept() {
    constexpr std::uint64_t kLarge = std::uint64_t{1} << 60;
    RegionMap map(30000, 0);
    for (const std::uint64_t number : {std::uint64_t{3}, kLarge}) {
        CHECK(map.update_regions({region(number, "", "", number, number, number)}));
        const kvproto::RequestContextFields spec{number, {number, number}, {number * 10, number, {}, false}, 30000};
        CHECK(RegionCacheReader(map).find("k")->rpc_context() == kvproto::encode_context(spec));
        CHECK(map.set_leader("k", revision(map, "k"), {5, 6, {}, false}));
        const kvproto::RequestContextFields moved{number, {number, number}, {5, 6, {}, false}, 30000};
        CHECK(RegionCacheReader(map).find("k")->rpc_context() == kvproto::encode_context(moved));
    }
}

/// A simple model of the map.
struct Model {
    std::map<std::string, RegionWithLeader> known;

    static bool overlap(const kvproto::Region& a, const kvproto::Region& b) {
        return (a.end.empty() || b.start < a.end) && (b.end.empty() || a.start < b.end);
    }
    void update_regions(const RegionWithLeader& reported) {
        const kvproto::Region& region = reported.region;
        for (const auto& [start, other] : known) {
            const auto& [conf_ver, version] = other.region.epoch;
            if (overlap(other.region, region) &&
                (version > region.epoch.version || (version == region.epoch.version && other.region.id == region.id &&
                                                    conf_ver > region.epoch.conf_ver))) {
                return;
            }
        }
        std::erase_if(known, [&](const auto& other) { return overlap(other.second.region, region); });
        known.insert_or_assign(region.start, reported);
    }
    [[nodiscard]] std::uint64_t holder(const std::string& key) const {
        const auto behind = known.upper_bound(key);
        return behind != known.begin() && std::prev(behind)->second.region.contains(key)
                   ? std::prev(behind)->second.region.id
                   : 0;
    }
};

/// Keys of the same length with common prefixes of different lengths, so that comparing some of their bytes sometimes
/// decides the search.
std::string key_of(std::uint64_t number, std::size_t spread) {
    std::string key = "usertable:user" + std::to_string(100'000 + number);
    return key.insert(key.size() - spread, 12, '0');
}

void it_does_what_the_model_does() {
    constexpr std::uint64_t kKeys = 3000;
    SplitMix64 random_bits(7, kGoldenGamma);
    for (const std::size_t spread : {0, 2, 6}) {
        RegionMap map(1, 0);
        Model model;
        for (std::uint64_t step = 1; step <= 300; ++step) {
            std::vector<RegionWithLeader> reported;
            for (std::uint64_t at = random_bits.next() % kKeys, i = 0; i < (step % 3 == 0 ? 200 : 1) && at < kKeys;
                 ++i) {
                const std::uint64_t end = at + 1 + random_bits.next() % (step % 7 == 0 ? 500 : 9);
                reported.push_back(region(step * 1000 + i, at == 0 ? "" : key_of(at, spread),
                                          end >= kKeys ? "" : key_of(end, spread),
                                          1 + step / 20 + random_bits.next() % 3));
                at = end + random_bits.next() % 3;
            }
            for (const RegionWithLeader& one : reported) {
                model.update_regions(one);
            }
            map.update_regions(reported);
            const std::string key = key_of(random_bits.next() % kKeys, spread);
            if (step % 5 == 0 && model.holder(key) != 0) {
                CHECK(map.evict_region(key, revision(map, key)));
                model.known.erase(std::prev(model.known.upper_bound(key)));
            }
            std::vector<std::string> names;
            for (std::uint64_t i = 0; i < kKeys; i += 1 + step % 11) {
                names.push_back(key_of(i, spread));
            }
            RegionCacheReader reader(map);
            const std::vector<std::string_view> keys(names.begin(), names.end());
            std::vector<const tikv::CachedRegion*> holders(keys.size());
            reader.find(keys, holders);
            for (std::size_t i = 0; i != keys.size(); ++i) {
                CHECK((holders[i] == nullptr ? 0 : holders[i]->id) == model.holder(names[i]));
                CHECK(reader.find(keys[i]) == holders[i]);
                CHECK(holders[i] != nullptr ||
                      map.latest_snapshot().first->uncached_range_around(keys[i]).contains(keys[i]));
            }
            std::size_t count = 0;
            for (const auto& leaf : map.latest_snapshot().first->search_tree_leaves()) {
                CHECK(!leaf->regions().empty());
                count += leaf->regions().size();
            }
            CHECK(count == model.known.size());
        }
    }
}

/// The leader of each Region can be calculated from its version, so readers can check that both belong together.
void threads_read_while_others_write() {
    constexpr std::uint64_t kRegions = 500;
    constexpr std::uint64_t kRounds = 40;
    const auto reported = [](std::uint64_t i, std::uint64_t version) {
        return region(i + 1, key_of(i, 0), key_of(i + 1, 0), version, 1, version);
    };
    RegionMap map(1, 0);
    std::atomic<bool> is_over{false};
    std::vector<std::thread> threads;
    for (std::uint64_t thread = 0; thread < 3; ++thread) {
        threads.emplace_back([&, thread] {
            RegionCacheReader reader(map);
            for (std::uint64_t i = thread; !is_over.load(); i = (i + 7) % (kRegions - 1)) {
                const std::array names{key_of(i, 0), key_of(i + 1, 0)};
                const std::array<std::string_view, 2> keys{names[0], names[1]};
                std::array<const tikv::CachedRegion*, 2> holders{};
                reader.find(keys, holders);
                static_cast<void>(reader.find(keys[0]));  // may switch to a newer snapshot
                for (std::size_t place = 0; place != 2; ++place) {
                    const tikv::CachedRegion* const known = holders[place];
                    if (known != nullptr) {
                        CHECK(known->id == i + place + 1 && known->version == known->store_id);
                        CHECK(known->start_key() == keys[place] && !known->rpc_context().empty());
                    }
                }
            }
        });
    }
    for (std::uint64_t thread = 0; thread < 2; ++thread) {
        threads.emplace_back([&, thread] {
            for (std::uint64_t version = 1; version <= kRounds; ++version) {
                std::vector<RegionWithLeader> some;
                for (std::uint64_t i = thread; i < kRegions; i += 2) {
                    some.push_back(reported(i, version));
                }
                map.update_regions(std::move(some));
                map.set_store_address(thread, std::to_string(version));
            }
        });
    }
    threads[3].join();
    threads[4].join();
    is_over.store(true);
    for (std::size_t i = 0; i < 3; ++i) {
        threads[i].join();
    }
    CHECK(map.latest_snapshot().first->ranges_led_by(kRounds).size() == 1);
}

}  // namespace

int main() {
    what_is_newer_stays();
    a_change_is_for_what_was_known();
    only_news_is_copied();
    keys_of_a_keyspace_are_decoded();
    contexts_of_any_size_are_kept();
    it_does_what_the_model_does();
    threads_read_while_others_write();
    std::puts("ok");
    return 0;
}
