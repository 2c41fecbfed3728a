// Parses the input as answers and errors of a store, and as requests to a null store.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "check.hpp"
#include "input.hpp"
#include "tikv/kvproto/region_error.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/kvproto/timestamps.hpp"
#include "tikv/kvproto/transactions.hpp"
#include "tikv/nullstore/responses.hpp"
#include "tikv/regions/memcomparable.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/regions/retry_verdict.hpp"

using namespace ycsbpy;

namespace {

void within(std::string_view all, std::string_view part) {
    CHECK(part.empty() || (part.data() >= all.data() && part.data() + part.size() <= all.data() + all.size()));
}

void check_known(const tikv::RegionMap& map, const kvproto::Region& region, const kvproto::Peer& leader) {
    tikv::RegionCacheReader reader(map);
    const tikv::CachedRegion* const known = reader.find(region.start);
    CHECK(known != nullptr && known->id == region.id && known->store_id == leader.store_id);
    CHECK(known->start_key() == region.start && known->end_key() == region.end);
    kvproto::Reader context(known->rpc_context());
    for (kvproto::Field field; context.next(field);) {
    }
    CHECK(context.good());
}

/// Handle a region error like the engine.
void region_error(std::string_view bytes, tikv::RegionMap& map) {
    kvproto::RegionError error;
    if (!kvproto::read_region_error(bytes, error)) {
        return;
    }
    CHECK(static_cast<std::size_t>(error.kind) < kvproto::kRegionErrorNames.size());
    static_cast<void>(tikv::classify_region_error(error));
    for (const kvproto::Region& region : error.current) {
        std::string key;
        CHECK(!tikv::decode_memcomparable(region.start, key) || tikv::encode_memcomparable(key) == region.start);
        tikv::RegionMap of_keyspace(1, 2, 3);
        for (const kvproto::Peer& peer : region.peers) {
            static_cast<void>(of_keyspace.update_regions({{region, peer}}));
            if (map.update_regions({{region, peer}})) {
                check_known(map, region, peer);
            }
        }
    }
    static_cast<void>(map.set_leader("k", 1, error.leader));
}

/// Parse the input as PD's answer about Regions.
void led_regions(std::string_view message, tikv::RegionMap& map) {
    std::vector<tikv::RegionWithLeader> regions;
    static_cast<void>(kvproto::read_regions_with_leaders(message, 4, regions));
    map.update_regions(std::move(regions));
    kvproto::TsoResponse timestamps;
    static_cast<void>(kvproto::read_tso_response(message, timestamps));
    static_cast<void>(map.latest_snapshot().first->ranges_led_by(1));
    static_cast<void>(map.latest_snapshot().first->uncached_range_around("k"));
}

void key_error(std::string_view all, std::string_view bytes) {
    kvproto::KeyError error;
    static_cast<void>(kvproto::read_key_error(bytes, error));
    within(all, error.body);
    CHECK(static_cast<std::size_t>(error.kind) < kvproto::kKeyErrorNames.size());
}

std::size_t responses(std::string_view message, tikv::RegionMap& map) {
    kvproto::BatchResponseReader reader;
    std::size_t seen = 0;
    static_cast<void>(reader.read(message, [&](std::uint64_t, const kvproto::Response& reply) {
        ++seen;
        within(message, reply.region_error);
        within(message, reply.error);
        within(message, reply.value);
        within(message, reply.body);
        static_cast<void>(tikv::classify_store_error(reply.error));
        key_error(message, reply.error);
        static_cast<void>(kvproto::read_prewrite_result(reply.body));
        static_cast<void>(kvproto::for_each_pair(reply, [&](const kvproto::KvPair& pair) {
            within(message, pair.key);
            within(message, pair.value);
            key_error(message, pair.error);
        }));
        region_error(reply.region_error, map);
    }));
    return seen;
}

/// The answer of a null store to any valid request must be valid.
void requests(std::string_view message) {
    const nullstore::FakeTikvResponses made("value");
    nullstore::BatchResponder answerer;
    http2::Buffer out;
    std::uint64_t seen = 0;
    if (!answerer.reply(made, message, out, seen)) {
        return;
    }
    kvproto::BatchResponseReader reader;
    std::uint64_t read = 0;
    if (reader.read(http2::as_text(out.view()), [&](std::uint64_t, const kvproto::Response&) { ++read; })) {
        CHECK(read == seen);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    fuzz::Input input(data, size);
    const unsigned what = input.byte();
    const fuzz::Exactly rest(input.bytes(size));
    const std::string_view message = http2::as_text(rest.view());
    tikv::RegionMap map(what, what % 4);
    switch (what % 4) {
        case 0:
            CHECK(responses(message, map) == responses(message, map));
            break;
        case 1:
            region_error(message, map);
            break;
        case 2:
            led_regions(message, map);
            break;
        default:
            requests(message);
    }
    return 0;
}
