// The codec of Redis for `codec_kit.hpp`, and replies of the server.
#pragma once

#include <memory>
#include <string>

#include "codec_kit.hpp"
#include "servers/redis/codec.hpp"

namespace kit {

/// The table is `t`. In a cluster, Python knows only the node `known:1`, as pool 7.
inline Setup redis_setup(bool is_hash, bool is_cluster = false) {
    const auto response = [=](const CodecArgs& query) {
        if (query.at(0) == "settings") {
            return CodecArgs{"t/", is_hash ? "1" : "0", "0", is_cluster ? "1" : "0", "3"};
        }
        return query.at(2) == "known:1" ? CodecArgs{"7"} : CodecArgs{};
    };
    return {[](servers::WorkloadAndDriverAccess& context) { return std::make_unique<redis::Codec>(context); },
            response,
            {"0"}};
}

}  // namespace kit
