// The codec for Redis and Redis Cluster.
#pragma once

#include <cstdint>
#include <memory>

#include "servers/redis/hashes.hpp"
#include "servers/redis/strings.hpp"

namespace ycsbpy::redis {

class Codec final : public servers::Codec {
  public:
    explicit Codec(servers::WorkloadAndDriverAccess& context)
        : _common(context, context.call_python_driver({"settings"})), _json(context.source().field_names()) {}

    /// Create the protocol handler for a new Redis connection, for records stored as hashes or as JSON strings.
    ///
    /// `login` lists the connection's settings. Its first item is the index of the pool that the connection joins; each
    /// Redis node has one pool.
    [[nodiscard]] std::unique_ptr<servers::Session> create_session(const servers::CodecArgs& login) override {
        const auto pool = static_cast<std::uint32_t>(servers::parse_uint(login.at(0)));
        if (_common.is_hash) {
            return std::make_unique<HashRecordSession>(_common, pool, _table);
        }
        return std::make_unique<JsonRecordSession>(_common, pool, _json);
    }

    [[nodiscard]] std::uint32_t pool_index_for(const DatabaseRequest& call) override {
        return _common.is_cluster ? _common.slots.pool_index_for(_common.prefixed_key(call.rows.front())) : 0;
    }

    void on_routing_update(const servers::CodecArgs& ranges) override { _common.slots.update_slot_routing(ranges, 0); }

  private:
    SharedSessionState _common;
    UpdateExistenceCheckState _table;
    servers::JsonRecord _json;
};

}  // namespace ycsbpy::redis
