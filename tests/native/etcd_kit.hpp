// The settings of etcd's codec in tests.
#pragma once

#include <memory>

#include "codec_kit.hpp"
#include "servers/etcd/codec.hpp"

namespace kit {

/// The table is "t", and a transaction has at most two requests.
inline Setup etcd_setup() {
    return {
        .codec = [](servers::WorkloadAndDriverAccess& context) { return std::make_unique<etcd::Codec>(context); },
        .response = [](const CodecArgs&) { return CodecArgs{"t:", "t;", "0", "2", "1000", "key not found"}; },
        .login = {"member:2379", "0", "secret.1", "2000", "invalid auth token"},
    };
}

}  // namespace kit
