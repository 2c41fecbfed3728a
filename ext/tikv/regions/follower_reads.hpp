// Chooses the replica that a read is sent to (`tikv.replica_read`).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/generators/rng.hpp"
#include "tikv/regions/region_map.hpp"

namespace ycsbpy::tikv {

class ReadReplicaChooser {
  public:
    ReadReplicaChooser(const RegionMap& map, bool includes_leader) : _map(map), _includes_leader(includes_leader) {}

    /// Choose a random replica for a read, among the stores that satisfy `is_usable(store_id)`. If no store does,
    /// choose the leader. Returns the Region's routing entry for the chosen replica, which is valid until the next
    /// call.
    template <class IsUsable>
    [[nodiscard]] const CachedRegion& choose(const CachedRegion& region, std::uint64_t random_bits,
                                             IsUsable&& is_usable) {
        _usable.clear();
        for (std::size_t i = 0; i != region.replicas; ++i) {
            const Replica one = region.replica(i);
            if ((_includes_leader || one.store_id != region.store_id) && is_usable(one.store_id)) {
                _usable.push_back(one);
            }
        }
        if (_usable.empty()) {
            return region;
        }
        const Replica replica = _usable[scale_to_range(random_bits, _usable.size())];
        if (replica.store_id == region.store_id) {
            return region;
        }
        const std::string context = _map.encode_follower_read_context(region, replica);
        _chosen = region;
        _chosen.store_id = replica.store_id;
        _chosen.replicas = 0;
        _chosen.context_size = static_cast<std::uint16_t>(context.size());
        _chosen.set_bounds_and_rpc_context(
            _text.assign(region.start_key()).append(region.end_key()).append(context).data());
        return _chosen;
    }

  private:
    CachedRegion _chosen;
    const RegionMap& _map;
    bool _includes_leader;
    std::vector<Replica> _usable;
    std::string _text;
};

}  // namespace ycsbpy::tikv
