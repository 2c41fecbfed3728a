// A cache of Regions, their leaders, and the addresses of stores. All threads share one map.
//
// Regions are sorted by start key, do not overlap, and are stored in leaves of up to `RegionTreeLeaf::kMaxRegions`.
// Published data is immutable: a writer copies the leaves that change and publishes a new snapshot, which shares the
// other leaves with the previous one. Each thread reads its own reference to a snapshot without locks, and fetches the
// latest snapshot when the version has changed (`RegionCacheReader`).
//
// A Region stays cached until PD or a store reports a newer one, or a store reports that it does not have the Region
// (`evict_region`). An unreachable store does not invalidate its Regions.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "tikv/kvproto/context.hpp"
#include "tikv/kvproto/meta.hpp"
#include "tikv/regions/key_heads.hpp"
#include "tikv/regions/key_range.hpp"
#include "tikv/regions/memcomparable.hpp"

namespace ycsbpy::tikv {

using kvproto::RegionWithLeader;

/// A voting peer of a Region that stores data (neither a learner nor a witness).
struct Replica {
    std::uint64_t peer_id;
    std::uint64_t store_id;
};

/// A cached Region and its leader. The fields that route a request fit in the first cache line. The boundary keys are
/// stored in the `RegionTreeLeaf`.
struct alignas(64) CachedRegion {
    std::uint64_t store_id = 0;  ///< store of the leader
    std::uint64_t revision = 0;  ///< changes with each update of this entry
    std::uint32_t end_size = 0;
    std::uint16_t context_size = 0;
    bool adjoins_next = false;             ///< the next Region in the leaf starts where this one ends
    std::array<char, 41> short_context{};  ///< a copy of the context, if it fits

    const char* text = nullptr;  ///< start key, end key, context and replicas, concatenated
    std::uint64_t id = 0;
    std::uint64_t version = 0;
    std::uint64_t conf_ver = 0;
    std::uint32_t start_size = 0;
    std::uint32_t replicas = 0;  ///< number of replicas, including the leader; 0 unless the map keeps replicas

    /// Set the buffer that holds this Region's start key, end key and encoded request context. Set `start_size`,
    /// `end_size` and `context_size` first.
    void set_bounds_and_rpc_context(const char* from) noexcept {
        text = from;
        if (context_size <= short_context.size()) {
            std::memcpy(short_context.data(), text + start_size + end_size, context_size);
        }
    }
    [[nodiscard]] std::string_view start_key() const noexcept { return {text, start_size}; }
    /// Exclusive end key; empty if the Region is unbounded.
    [[nodiscard]] std::string_view end_key() const noexcept { return {text + start_size, end_size}; }
    /// An encoded kvrpcpb.Context that addresses the leader.
    [[nodiscard]] std::string_view rpc_context() const noexcept {
        const bool is_short = context_size <= short_context.size();
        return {is_short ? short_context.data() : text + start_size + end_size, context_size};
    }
    [[nodiscard]] std::string_view encoded_replica_list() const noexcept {
        return {text + start_size + end_size + context_size, replicas * sizeof(Replica)};
    }
    [[nodiscard]] Replica replica(std::size_t i) const noexcept {
        Replica one{};
        std::memcpy(&one, encoded_replica_list().data() + i * sizeof one, sizeof one);
        return one;
    }
    [[nodiscard]] std::size_t routing_data_size() const noexcept {
        return std::size_t{start_size} + end_size + context_size + replicas * sizeof(Replica);
    }
    [[nodiscard]] bool contains(std::string_view key) const noexcept {
        return key >= start_key() && (end_size == 0 || key < end_key());
    }
};
static_assert(offsetof(CachedRegion, text) == 64);

/// A leaf of the Region cache's two-level search tree. It holds 1 to 64 sorted Regions, and owns their boundary keys
/// and encoded request contexts.
class RegionTreeLeaf {
  public:
    static constexpr std::size_t kMaxRegions = 64;

    explicit RegionTreeLeaf(std::span<const CachedRegion> regions)
        : _common_prefix(regions[regions.size() > 1 ? 1 : 0].start_key(), regions.back().start_key()),
          _regions(regions.begin(), regions.end()) {
        std::size_t size = 0;
        for (const CachedRegion& region : regions) {
            size += region.routing_data_size();
        }
        _texts = std::make_unique_for_overwrite<char[]>(size);
        char* out = _texts.get();
        for (std::size_t i = 0; i != _regions.size(); ++i) {
            if (i != 0) {
                _heads[i - 1] = _common_prefix.eight_bytes_after_prefix(_regions[i].start_key());
            }
            std::memcpy(out, _regions[i].text, _regions[i].routing_data_size());
            _regions[i].set_bounds_and_rpc_context(out);
            out += _regions[i].routing_data_size();
            _regions[i].adjoins_next = i + 1 != _regions.size() && regions[i].end_key() == regions[i + 1].start_key();
        }
    }

    [[nodiscard]] std::span<const CachedRegion> regions() const noexcept { return _regions; }
    /// The start key of the first Region.
    [[nodiscard]] std::string_view start_key() const noexcept { return _regions.front().start_key(); }

    /// Index of the last Region that starts at or before the key. The key must not be less than `start_key()`.
    [[nodiscard]] std::size_t region_index_for_key(std::string_view key) const {
        return count_keys_up_to(key, _common_prefix, std::span(_heads).first(_regions.size() - 1), *this);
    }
    /// Separator key `i` for the binary search, as in a B-tree node: the start key of Region `i + 1`.
    [[nodiscard]] std::string_view separator_key(std::size_t i) const noexcept { return _regions[i + 1].start_key(); }

    /// Prefetch this leaf's search keys into the CPU cache, ahead of a lookup.
    void prefetch() const noexcept {
        __builtin_prefetch(this);
        for (std::size_t i = 0; i < kMaxRegions; i += 64 / sizeof _heads[0]) {
            __builtin_prefetch(&_heads[i]);
        }
    }

  private:
    CommonPrefix _common_prefix;  ///< common prefix of all start keys but the first, which is often empty
    std::vector<CachedRegion> _regions;
    alignas(64) std::array<std::uint64_t, kMaxRegions> _heads{};
    std::unique_ptr<char[]> _texts;
};

/// An immutable snapshot of the Region cache.
class RegionSnapshot {
  public:
    using Leaves = std::vector<std::shared_ptr<const RegionTreeLeaf>>;
    using Addresses = std::map<std::uint64_t, std::string>;

    RegionSnapshot() : _addresses(std::make_shared<Addresses>()) {}
    RegionSnapshot(Leaves leaves, std::shared_ptr<const Addresses> addresses)
        : _leaves(std::move(leaves)), _addresses(std::move(addresses)) {
        if (_leaves.size() > 1) {
            _common_prefix = CommonPrefix(separator_key(0), separator_key(_leaves.size() - 2));
        }
        _heads.reserve(_leaves.size());
        for (std::size_t i = 1; i < _leaves.size(); ++i) {
            _heads.push_back(_common_prefix.eight_bytes_after_prefix(separator_key(i - 1)));
        }
    }

    /// The Region that holds a key; null if it is unknown.
    [[nodiscard]] const CachedRegion* find(std::string_view key) const {
        const CachedRegion* region = nullptr;
        find({&key, 1}, {&region, 1});
        return region;
    }

    /// Find the Regions of several keys. The lookups are interleaved, so that their CPU cache misses overlap.
    void find(std::span<const std::string_view> keys, std::span<const CachedRegion*> regions) const {
        std::ranges::fill(regions, nullptr);
        for (std::size_t from = 0; from < keys.size() && !_leaves.empty(); from += kLookupBatchSize) {
            const std::size_t count = std::min(kLookupBatchSize, keys.size() - from);
            find_regions_interleaved(keys.subspan(from, count), regions.subspan(from, count));
        }
    }

    /// The uncached key range around a key. It extends to the nearest cached Regions.
    [[nodiscard]] KeyRange uncached_range_around(std::string_view key) const {
        KeyRange gap;
        if (_leaves.empty()) {
            return gap;
        }
        const std::size_t position = search_tree_leaf_index_for(key);
        const RegionTreeLeaf& leaf = *_leaves[position];
        const std::size_t count = count_regions_up_to(position, key);
        if (count != 0) {
            gap.start = leaf.regions()[count - 1].end_key();
        }
        if (count != leaf.regions().size()) {
            gap.end = leaf.regions()[count].start_key();
        } else if (position + 1 != _leaves.size()) {
            gap.end = separator_key(position);
        }
        return gap;
    }

    /// The address of a store; null if it is unknown.
    [[nodiscard]] const std::string* address(std::uint64_t store_id) const {
        const auto position = _addresses->find(store_id);
        return position == _addresses->end() || position->second.empty() ? nullptr : &position->second;
    }

    /// Whether the Region of a key and the address of its leader are known.
    [[nodiscard]] bool can_route(std::string_view key) const {
        const CachedRegion* const region = find(key);
        return region != nullptr && address(region->store_id) != nullptr;
    }

    /// The key ranges of all Regions that a store leads. Adjacent ranges are merged.
    [[nodiscard]] std::vector<KeyRange> ranges_led_by(std::uint64_t store_id) const {
        std::vector<KeyRange> ranges;
        for (const auto& leaf : _leaves) {
            for (const CachedRegion& region : leaf->regions()) {
                if (region.store_id != store_id) {
                    continue;
                }
                if (!ranges.empty() && ranges.back().end == region.start_key()) {
                    ranges.back().end = region.end_key();
                } else {
                    ranges.push_back({std::string(region.start_key()), std::string(region.end_key())});
                }
            }
        }
        return ranges;
    }

    /// The index of the leaf (a group of neighbouring Regions) in which to search for a key's Region.
    [[nodiscard]] std::size_t search_tree_leaf_index_for(std::string_view key) const {
        return count_keys_up_to(key, _common_prefix, _heads, *this);
    }
    [[nodiscard]] const Leaves& search_tree_leaves() const noexcept { return _leaves; }
    /// The addresses of all stores that lead Regions; empty strings for unknown addresses.
    [[nodiscard]] const std::shared_ptr<const Addresses>& addresses_by_store_id() const noexcept { return _addresses; }

    /// Separator key `i` for the binary search, as in a B-tree node: the start key of leaf `i + 1`.
    [[nodiscard]] std::string_view separator_key(std::size_t i) const noexcept { return _leaves[i + 1]->start_key(); }

  private:
    static constexpr std::size_t kLookupBatchSize = 16;

    /// Count the Regions that start at or before `key`, within one leaf node of the cache's search tree. `leaf` must be
    /// `search_tree_leaf_index_for(key)`.
    [[nodiscard]] std::size_t count_regions_up_to(std::size_t leaf, std::string_view key) const {
        return leaf == 0 && key < _leaves[0]->start_key() ? 0 : _leaves[leaf]->region_index_for_key(key) + 1;
    }

    [[gnu::flatten]] void find_regions_interleaved(std::span<const std::string_view> keys,
                                                   std::span<const CachedRegion*> regions) const {
        std::array<std::size_t, kLookupBatchSize> leaf_indexes;
        for (std::size_t i = 0; i != keys.size(); ++i) {
            leaf_indexes[i] = search_tree_leaf_index_for(keys[i]);
            _leaves[leaf_indexes[i]]->prefetch();
        }
        for (std::size_t i = 0; i != keys.size(); ++i) {
            if (const std::size_t count = count_regions_up_to(leaf_indexes[i], keys[i]); count != 0) {
                regions[i] = &_leaves[leaf_indexes[i]]->regions()[count - 1];
                __builtin_prefetch(regions[i]);
            }
        }
        for (std::size_t i = 0; i != keys.size(); ++i) {
            const CachedRegion* const region = regions[i];
            if (region != nullptr && !region->adjoins_next && region->end_size != 0 && keys[i] >= region->end_key()) {
                regions[i] = nullptr;
            }
        }
    }

    Leaves _leaves;
    std::shared_ptr<const Addresses> _addresses;
    CommonPrefix _common_prefix;  ///< common prefix of the start keys of all leaves but the first
    std::vector<std::uint64_t> _heads;
};

/// The Region cache that all threads share. All methods are thread-safe.
class RegionMap {
  public:
    /// Create an empty Region cache.
    ///
    /// - `max_execution_ms`: the server-side time limit to send with each request.
    /// - `has_transactions`: whether the data is transactional. Region boundaries then arrive in memcomparable
    ///   encoding, as they always do with API V2.
    /// - `keeps_replicas`: whether to cache each Region's followers too, for follower reads.
    RegionMap(std::uint64_t max_execution_ms, std::uint64_t api_version, std::uint64_t keyspace_id = 0,
              bool has_transactions = false, bool keeps_replicas = false)
        : _max_execution_ms(max_execution_ms),
          _api_version(api_version),
          _keyspace_id(keyspace_id),
          _has_encoded_bounds(api_version >= 2 || has_transactions),
          _keeps_replicas(keeps_replicas) {}

    /// Add Regions reported by PD or a store. Each replaces all cached Regions that it overlaps, unless one of those is
    /// newer (by version, then by conf_ver). Returns whether the map has changed.
    bool update_regions(std::vector<RegionWithLeader> reported) {
        std::erase_if(reported, [&](RegionWithLeader& one) {
            return one.leader.id == 0 || !decode_and_check_bounds(one.region);
        });
        drop_superseded_regions(reported);
        const auto before = latest_snapshot().first;
        std::erase_if(reported, [&](const RegionWithLeader& one) { return is_already_cached(*before, one); });
        bool has_changed = false;
        for (std::span<const RegionWithLeader> rest = reported; !rest.empty();) {
            const std::lock_guard lock(_write_mutex);
            const auto some = rest.first(count_regions_for_next_update(rest));
            has_changed = merge(some) || has_changed;
            rest = rest.subspan(some.size());
        }
        return has_changed;
    }

    /// Update the cached leader of the Region that holds a key. Does nothing and returns false if the cache entry has
    /// changed since the caller saw `revision`.
    bool set_leader(std::string_view key, std::uint64_t revision, const kvproto::Peer& leader) {
        std::string text;
        return modify_cached_region(key, revision, [&](std::vector<CachedRegion>& regions, std::size_t position) {
            CachedRegion& region = regions[position];
            const std::string context = context_of(region.id, {region.conf_ver, region.version}, leader);
            text.append(region.start_key())
                .append(region.end_key())
                .append(context)
                .append(region.encoded_replica_list());
            region.context_size = static_cast<std::uint16_t>(context.size());
            region.set_bounds_and_rpc_context(text.data());
            region.store_id = leader.store_id;
            region.revision = ++_revisions;
        });
    }

    /// Evict the Region that holds a key, unless its cache entry has changed since the caller saw `revision`.
    bool evict_region(std::string_view key, std::uint64_t revision) {
        return modify_cached_region(key, revision, [this](std::vector<CachedRegion>& regions, std::size_t position) {
            _invalidated.push_back(
                {std::string(regions[position].start_key()), std::string(regions[position].end_key())});
            regions.erase(regions.begin() + static_cast<std::ptrdiff_t>(position));
        });
    }

    /// Return the key ranges of the Regions that were evicted from the cache since the last call.
    std::vector<KeyRange> take_invalidated_ranges() {
        const std::lock_guard lock(_write_mutex);
        return std::exchange(_invalidated, {});
    }

    /// Set the address of a store. An empty address removes it.
    void set_store_address(std::uint64_t store_id, const std::string& address) {
        const std::lock_guard lock(_write_mutex);
        const std::string* const known = _latest->address(store_id);
        if (known == nullptr ? address.empty() : *known == address) {
            return;
        }
        auto all = std::make_shared<RegionSnapshot::Addresses>(*_latest->addresses_by_store_id());
        if (address.empty()) {
            all->erase(store_id);
        } else {
            all->insert_or_assign(store_id, address);
        }
        publish_snapshot(std::make_shared<RegionSnapshot>(_latest->search_tree_leaves(), std::move(all)));
    }

    // ---- for readers

    /// An encoded kvrpcpb.Context for a read at a follower.
    [[nodiscard]] std::string encode_follower_read_context(const CachedRegion& region, const Replica& follower) const {
        return context_of(region.id, {region.conf_ver, region.version}, {follower.peer_id, follower.store_id}, true);
    }

    [[nodiscard]] std::uint64_t version() const noexcept { return _version.load(std::memory_order_acquire); }
    /// The latest snapshot, and its version.
    [[nodiscard]] std::pair<std::shared_ptr<const RegionSnapshot>, std::uint64_t> latest_snapshot() const {
        const std::lock_guard lock(_publish_mutex);
        return {_latest, version()};
    }

  private:
    /// Size limits for one update of the Region cache. They bound how long other writers wait for the lock.
    static constexpr std::size_t kMaxRegionsPerMerge = 1024;
    static constexpr std::size_t kMaxLeavesPerMerge = 32;

    [[nodiscard]] bool decode_and_check_bounds(kvproto::Region& region) const {
        return (!_has_encoded_bounds || (decode_region_boundary(region.start) && decode_region_boundary(region.end))) &&
               (region.end.empty() || region.start < region.end);
    }

    /// Whether the Region with the given id and epoch is more recent than `other`, which overlaps it.
    [[nodiscard]] static bool is_newer(std::uint64_t id, const kvproto::Epoch& known,
                                       const kvproto::Region& other) noexcept {
        if (known.version != other.epoch.version) {
            return known.version > other.epoch.version;
        }
        return id == other.id && known.conf_ver > other.epoch.conf_ver;
    }

    [[nodiscard]] static bool has_same_route(const CachedRegion& one, const CachedRegion& other) noexcept {
        return one.start_key() == other.start_key() && one.end_key() == other.end_key() &&
               one.rpc_context() == other.rpc_context();
    }

    /// Whether a snapshot already has this Region with this leader.
    [[nodiscard]] bool is_already_cached(const RegionSnapshot& snapshot, const RegionWithLeader& reported) const {
        const auto& [region, leader] = reported;
        const CachedRegion* const known = snapshot.find(region.start);
        return known != nullptr && known->start_key() == region.start && known->end_key() == region.end &&
               known->rpc_context() == context_of(region.id, region.epoch, leader);
    }

    /// Sort the Regions, and keep only the newest of those that overlap.
    static void drop_superseded_regions(std::vector<RegionWithLeader>& reported) {
        std::ranges::sort(reported, {},
                          [](const RegionWithLeader& one) -> const std::string& { return one.region.start; });
        std::vector<RegionWithLeader> kept;
        kept.reserve(reported.size());
        for (RegionWithLeader& one : reported) {
            const auto overlaps = [&] {
                return !kept.empty() && (kept.back().region.end.empty() || kept.back().region.end > one.region.start);
            };
            while (overlaps() && !is_newer(kept.back().region.id, kept.back().region.epoch, one.region)) {
                kept.pop_back();
            }
            if (!overlaps()) {
                kept.push_back(std::move(one));
            }
        }
        reported = std::move(kept);
    }

    [[nodiscard]] std::string context_of(std::uint64_t id, const kvproto::Epoch& epoch, const kvproto::Peer& peer,
                                         bool is_replica_read = false) const {
        kvproto::RequestContextFields spec;
        spec.region_id = id;
        spec.epoch = epoch;
        spec.peer = peer;
        spec.is_replica_read = is_replica_read;
        spec.max_execution_duration_ms = _max_execution_ms;
        spec.api_version = _api_version;
        spec.keyspace_id = _keyspace_id;
        return kvproto::encode_context(spec);
    }

    [[nodiscard]] std::string encode_replica_list(const kvproto::Region& region) const {
        std::string packed;
        for (const kvproto::Peer& peer : region.peers) {
            if (_keeps_replicas && peer.role != kvproto::PeerRole::learner && !peer.is_witness) {
                const Replica replica{peer.id, peer.store_id};
                packed.append(reinterpret_cast<const char*>(&replica), sizeof replica);
            }
        }
        return packed;
    }

    // ---- the caller must hold `_write_mutex`

    /// Return how many of the sorted `reported` Regions to merge into the cache in the next step.
    ///
    /// A step holds the write lock while it copies all cached Regions in the affected key range. To keep that short,
    /// both the number of new Regions and the width of the range are limited.
    [[nodiscard]] std::size_t count_regions_for_next_update(std::span<const RegionWithLeader> reported) const {
        const auto some = reported.first(std::min(reported.size(), kMaxRegionsPerMerge));
        const std::size_t end_leaf =
            _latest->search_tree_leaf_index_for(reported.front().region.start) + kMaxLeavesPerMerge;
        if (end_leaf >= _latest->search_tree_leaves().size()) {
            return some.size();
        }
        const auto far = std::ranges::partition_point(some, [&](const RegionWithLeader& one) {
            return one.region.start < _latest->search_tree_leaves()[end_leaf]->start_key();
        });
        return static_cast<std::size_t>(far - some.begin());
    }

    /// Merge Regions into the cache, and return whether it has changed. `reported` must be sorted and free of overlaps.
    bool merge(std::span<const RegionWithLeader> reported) {
        const auto& leaves = _latest->search_tree_leaves();
        const std::string& end = reported.back().region.end;
        const std::size_t first =
            leaves.empty() ? 0 : _latest->search_tree_leaf_index_for(reported.front().region.start);
        const std::size_t end_leaf =
            leaves.empty() || end.empty() ? leaves.size() : _latest->search_tree_leaf_index_for(end) + 1;
        std::vector<CachedRegion> known;
        for (std::size_t i = first; i != end_leaf; ++i) {
            known.insert(known.end(), leaves[i]->regions().begin(), leaves[i]->regions().end());
        }
        std::vector<CachedRegion> merged;
        merged.reserve(known.size() + reported.size());
        std::vector<std::string> texts;
        texts.reserve(reported.size());
        bool has_changed = false;
        auto old = known.begin();
        for (const auto& [region, leader] : reported) {
            while (old != known.end() && old->end_size != 0 && old->end_key() <= region.start) {
                merged.push_back(*old++);
            }
            const std::string context = context_of(region.id, region.epoch, leader);
            const std::string replicas = encode_replica_list(region);
            const std::string& text = texts.emplace_back(region.start + region.end + context + replicas);
            CachedRegion made;
            made.store_id = leader.store_id;
            made.revision = _revisions + 1;
            made.id = region.id;
            made.version = region.epoch.version;
            made.conf_ver = region.epoch.conf_ver;
            made.start_size = static_cast<std::uint32_t>(region.start.size());
            made.end_size = static_cast<std::uint32_t>(region.end.size());
            made.context_size = static_cast<std::uint16_t>(context.size());
            made.replicas = static_cast<std::uint32_t>(replicas.size() / sizeof(Replica));
            made.set_bounds_and_rpc_context(text.data());
            bool is_rejected = false;
            auto next = old;
            for (; next != known.end() && (region.end.empty() || next->start_key() < region.end); ++next) {
                is_rejected = is_rejected || is_newer(next->id, {next->conf_ver, next->version}, region) ||
                              has_same_route(*next, made);
            }
            if (!is_rejected) {
                merged.push_back(made);
                ++_revisions;
                old = next;
                has_changed = true;
            }
        }
        merged.insert(merged.end(), old, known.end());
        if (has_changed) {
            replace_search_tree_leaves(first, end_leaf, merged);
        }
        return has_changed;
    }

    /// Modify the cached Region that holds a key, by copy-on-write.
    ///
    /// The callback `change(regions, index)` edits or removes `regions[index]`, which is a copy of the cache entry.
    /// `revision` is the version of the entry that the caller last read. If the entry has changed since then, nothing
    /// is modified and the result is false.
    template <class Change>
    bool modify_cached_region(std::string_view key, std::uint64_t revision, Change&& change) {
        const std::lock_guard lock(_write_mutex);
        const CachedRegion* const known = _latest->find(key);
        if (known == nullptr || known->revision != revision) {
            return false;
        }
        const std::size_t leaf = _latest->search_tree_leaf_index_for(key);
        const auto present = _latest->search_tree_leaves()[leaf]->regions();
        std::vector<CachedRegion> regions(present.begin(), present.end());
        change(regions, static_cast<std::size_t>(known - present.data()));
        replace_search_tree_leaves(leaf, leaf + 1, regions);
        return true;
    }

    /// Replace part of the Region cache with `regions`, and publish the result as a new snapshot. The cache is a search
    /// tree, and [first, end_leaf) are the indexes of the leaf nodes to replace.
    void replace_search_tree_leaves(std::size_t first, std::size_t end_leaf, std::span<const CachedRegion> regions) {
        const auto& present = _latest->search_tree_leaves();
        const std::size_t pieces = (regions.size() + RegionTreeLeaf::kMaxRegions - 1) / RegionTreeLeaf::kMaxRegions;
        RegionSnapshot::Leaves leaves;
        leaves.reserve(present.size() + first - end_leaf + pieces);
        leaves.assign(present.begin(), present.begin() + static_cast<std::ptrdiff_t>(first));
        for (std::size_t i = 0; i != pieces; ++i) {
            const std::size_t from = regions.size() * i / pieces;
            const std::size_t to = regions.size() * (i + 1) / pieces;
            leaves.push_back(std::make_shared<const RegionTreeLeaf>(regions.subspan(from, to - from)));
        }
        leaves.insert(leaves.end(), present.begin() + static_cast<std::ptrdiff_t>(end_leaf), present.end());
        publish_snapshot(std::make_shared<RegionSnapshot>(std::move(leaves), addresses_with_new_stores(regions)));
    }

    /// Return the map of store addresses, extended by any new stores that host `regions`. A new store gets an empty
    /// address until PD supplies one.
    [[nodiscard]] std::shared_ptr<const RegionSnapshot::Addresses> addresses_with_new_stores(
        std::span<const CachedRegion> regions) const {
        std::shared_ptr<const RegionSnapshot::Addresses> all = _latest->addresses_by_store_id();
        const auto add = [&all](std::uint64_t store_id) {
            if (!all->contains(store_id)) {
                auto more = std::make_shared<RegionSnapshot::Addresses>(*all);
                more->try_emplace(store_id);
                all = std::move(more);
            }
        };
        for (const CachedRegion& region : regions) {
            add(region.store_id);
            for (std::size_t i = 0; i != region.replicas; ++i) {
                add(region.replica(i).store_id);
            }
        }
        return all;
    }

    void publish_snapshot(std::shared_ptr<const RegionSnapshot> next) {
        const std::lock_guard lock(_publish_mutex);
        _latest.swap(next);
        _version.fetch_add(1, std::memory_order_release);
    }

    std::uint64_t _max_execution_ms;
    std::uint64_t _api_version;
    std::uint64_t _keyspace_id;
    bool _has_encoded_bounds;
    bool _keeps_replicas;
    std::mutex _write_mutex;            ///< held while a new snapshot is built
    mutable std::mutex _publish_mutex;  ///< held only while `_latest` is copied or replaced
    std::shared_ptr<const RegionSnapshot> _latest = std::make_shared<RegionSnapshot>();
    std::atomic<std::uint64_t> _version{0};
    std::uint64_t _revisions = 0;
    std::vector<KeyRange> _invalidated;
};

/// One thread's view of the Region cache.
class RegionCacheReader {
  public:
    explicit RegionCacheReader(const RegionMap& map) : _map(map) { refresh(); }

    /// The Region that holds a key; null if it is unknown. The pointer is valid until the next call.
    [[nodiscard]] const CachedRegion* find(std::string_view key) {
        if (_map.version() != _version) [[unlikely]] {
            refresh();
        }
        return _snapshot->find(key);
    }

    /// Find the Regions of several keys, which takes less time than one by one. The pointers are null for unknown
    /// Regions, and valid until the next call of this method.
    void find(std::span<const std::string_view> keys, std::span<const CachedRegion*> regions) {
        if (_map.version() != _version) [[unlikely]] {
            refresh();
        }
        if (_pinned_snapshot != _snapshot) [[unlikely]] {
            _pinned_snapshot = _snapshot;
        }
        _pinned_snapshot->find(keys, regions);
    }

    /// The latest snapshot. It stays valid while the caller keeps a copy of the pointer.
    [[nodiscard]] const std::shared_ptr<const RegionSnapshot>& snapshot() {
        refresh();
        return _snapshot;
    }

    /// Return a store's address as of this thread's last Region lookup, or null if the address is unknown.
    [[nodiscard]] const std::string* address(std::uint64_t store_id) const { return _snapshot->address(store_id); }

  private:
    void refresh() { std::tie(_snapshot, _version) = _map.latest_snapshot(); }

    const RegionMap& _map;
    std::shared_ptr<const RegionSnapshot> _snapshot;
    std::shared_ptr<const RegionSnapshot> _pinned_snapshot;  ///< keeps the Regions of the last group valid
    std::uint64_t _version = 0;
};

}  // namespace ycsbpy::tikv
